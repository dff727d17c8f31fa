// What the tests of the FastAPI and Django examples share: their processes, a mail server, and half-sent requests.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { request } from 'node:http'
import { type AddressInfo, createServer } from 'node:net'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { TestContext } from 'node:test'
import { until } from '../../support/until.ts'

export const WAIT_MS = 60_000

export class Application {
  output = ''
  readonly #child: ChildProcess
  readonly #closed: Promise<unknown>

  constructor(t: TestContext, command: readonly string[], cwd: string, variables: object) {
    const [file = '', ...args] = command
    const env = { ...process.env, ...variables }
    // Its own process group lets a failed test also end the processes that it has forked.
    const child = spawn(file, args, { cwd, env, detached: true })
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', chunk => {
        this.output += chunk
      })
    this.#child = child
    this.#closed = once(child, 'close')
    t.after(() => {
      if (this.#hasEnded || child.pid === undefined) return
      t.diagnostic(`${args.join(' ')}:\n${this.output}`)
      process.kill(-child.pid, 'SIGKILL')
    })
  }

  get #hasEnded(): boolean {
    return (this.#child.exitCode ?? this.#child.signalCode) !== null
  }

  /** @returns the first group of `pattern` */
  async prints(pattern: RegExp): Promise<string> {
    await until(() => pattern.test(this.output) || this.#hasEnded, `${pattern}`, WAIT_MS)
    if (this.#hasEnded) await this.#closed
    const found = pattern.exec(this.output)
    if (found === null) throw new Error(`it has ended without ${pattern}:\n${this.output}`)
    return found[1] ?? ''
  }

  terminate(): void {
    this.#child.kill('SIGTERM')
  }

  async exitCode(): Promise<number | null> {
    await until(() => this.#hasEnded, 'the end of the process', WAIT_MS)
    await this.#closed
    return this.#child.exitCode
  }
}

type MailServer = {
  readonly port: number
  /** The recipient of each mail that has begun. */
  readonly recipients: string[]
  /** Keeps further mails, and so their jobs, from ending until the result is called. */
  hold(): () => void
  begins(recipient: string): Promise<void>
}

export async function startMailServer(t: TestContext): Promise<MailServer> {
  const recipients: string[] = []
  let gate = Promise.resolve()
  const server = createServer(socket => {
    let isBody = false
    const reply = (code: number) => socket.write(`${code} fine\r\n`)
    reply(220)
    createInterface({ input: socket, crlfDelay: Infinity })
      .on('error', () => socket.destroy())
      .on('line', line => {
        if (isBody) {
          isBody = line !== '.'
          if (!isBody) void gate.then(() => reply(250))
          return
        }
        const [, recipient] = /^rcpt to:<(.*)>/i.exec(line) ?? []
        if (recipient !== undefined) recipients.push(recipient)
        isBody = /^data$/i.test(line)
        reply(isBody ? 354 : /^quit$/i.test(line) ? 221 : 250)
      })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => void server.close())
  return {
    port: (server.address() as AddressInfo).port,
    recipients,
    hold() {
      const { promise, resolve } = Promise.withResolvers<void>()
      gate = promise
      return resolve
    },
    begins: recipient => until(() => recipients.includes(recipient), recipient, WAIT_MS),
  }
}

/** Resolves once the server waits for the body. The result sends that, and resolves with the status. */
export async function beginPost(
  url: string,
  type: string,
  body: string,
): Promise<() => Promise<number>> {
  const headers = { 'content-type': type, 'content-length': body.length, expect: '100-continue' }
  const signal = AbortSignal.timeout(WAIT_MS)
  const sent = request(url, { method: 'POST', headers, agent: false, signal })
  await once(sent, 'continue')
  return async () => {
    const [response] = await once(sent.end(body), 'response')
    await text(response)
    return response.statusCode
  }
}
