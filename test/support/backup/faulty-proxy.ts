// An HTTP proxy before a server of S3, which spoils the requests that a test chooses.

import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'

type Answer = { status: number; headers: IncomingMessage['headers']; body: Buffer }
export type Fault = (response: ServerResponse, forward: () => Promise<Answer>) => unknown

export const refusal =
  (status: number, code: string): Fault =>
  response =>
    response.writeHead(status).end(`<Error><Code>${code}</Code><Message>Not now</Message></Error>`)

const intact: Fault = async (response, forward) => {
  const { status, headers, body } = await forward()
  response.writeHead(status, headers).end(body)
}

/** Sends half of the body. Of an answer without one, it sends nothing. */
const halved =
  (then: (response: ServerResponse) => void): Fault =>
  async (response, forward) => {
    const { status, headers, body } = await forward()
    if (body.length === 0) return then(response)
    response
      .writeHead(status, headers)
      .write(body.subarray(0, body.length >> 1), () => then(response))
  }

/** Ends a successful answer early, in a way that is valid HTTP. */
const shortened =
  (share: number): Fault =>
  async (response, forward) => {
    const { status, headers, body } = await forward()
    delete headers['content-length']
    response
      .writeHead(status, headers)
      .end(status < 300 ? body.subarray(0, body.length * share) : body)
  }

export const stalled = halved(() => {})

export const FAULTS = {
  broken: halved(response => response.destroy()),
  slowDown: refusal(503, 'SlowDown'),
  lostAnswer: (response, forward) => forward().then(() => response.destroy()),
  reset: response => response.socket?.resetAndDestroy(),
  tooMany: response => response.writeHead(429).end(),
  short: shortened(0.5),
  empty: shortened(0),
  gateway: response => response.writeHead(502).end('<html><hr>Bad Gateway</html>'),
  internal: refusal(500, 'InternalError'),
  conflict: refusal(409, 'ConditionalRequestConflict'),
} satisfies Record<string, Fault>

/** @param choose gets the number of the request, from 1 */
export async function faultyProxy(
  target: string,
  choose: (count: number, request: IncomingMessage, body: Buffer) => Fault | false | undefined,
) {
  const requests: string[] = []
  const server = createServer(async (incoming, response) => {
    try {
      const { method, url, headers } = incoming
      const body = await buffer(incoming)
      const forward = async (): Promise<Answer> => {
        const path = url?.replace(/^http:\/\/[^/]+/, '')
        const [answer] = await once(
          request(target, { method, path, headers }).end(body),
          'response',
        )
        return { status: answer.statusCode, headers: answer.headers, body: await buffer(answer) }
      }
      await (choose(requests.push(`${method} ${url}`), incoming, body) || intact)(response, forward)
    } catch {
      response.destroy()
    }
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}
