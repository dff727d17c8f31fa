// What examples/spring must do, whichever way it is built.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { type AddressInfo, connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { Client } from '../../../src/client/index.ts'
import { until } from '../../support/until.ts'
import type { Watched } from '../../support/watched.ts'

export const STATUS_AFTER_SIGTERM = 143
const POST = { method: 'POST', headers: { 'content-type': 'application/json' } }

/** Starts the example before its broker can be reached, and ends it while a request and a job are under way. */
export async function checkSpringExample(
  start: (args: readonly string[]) => Watched,
  client: Client,
  address: string,
): Promise<void> {
  let hasBroker = false
  const [host, port] = address.split(':')
  const gate = createServer(socket => {
    if (hasBroker) pipeline(socket, connect(Number(port), host), socket, () => {})
    else socket.destroy()
  })
  await once(gate.listen(0, '127.0.0.1').unref(), 'listening')
  try {
    using application = start([
      `--slotcast.address=127.0.0.1:${(gate.address() as AddressInfo).port}`,
      '--slotcast.connect-lazily=true',
      '--server.port=0',
      '--logging.level.org.springframework.web.servlet.DispatcherServlet=debug',
    ])
    await application.prints(['Started Application'])
    const url = `http://127.0.0.1:${application.output.match(/started on port (\d+)/)?.[1]}`
    const health = async () => (await fetch(`${url}/actuator/health`)).status
    assert.equal(await health(), 503)
    hasBroker = true
    await until(async () => (await health()) === 200, 'the application is healthy', 60_000, 200)
    await addsAfterCommit(client, url)
    await finishesBoth(application, client, url)
  } finally {
    gate.close()
  }
}

async function place(url: string, order: object): Promise<number> {
  return (await fetch(`${url}/orders`, { ...POST, body: JSON.stringify(order) })).status
}

async function addsAfterCommit(client: Client, url: string): Promise<void> {
  assert.equal(await place(url, { id: 'rolled-back', item: null }), 500)
  assert.equal(await client.queue('shipments').get('rolled-back'), undefined)
}

async function finishesBoth(application: Watched, client: Client, url: string): Promise<void> {
  // The end of the body is held back, so the endpoint calls `run` only after the shutdown has begun.
  const quote = request(`${url}/quotes`, { ...POST, agent: false })
  const answered = once(quote, 'response') as Promise<[IncomingMessage]>
  answered.catch(() => {})
  quote.write('{"item":')
  assert.equal(await place(url, { id: 'o1', item: 'book' }), 200)
  await application.prints(['POST "/quotes"', 'packing o1'])
  application.child.kill('SIGTERM')
  await application.prints(['Commencing graceful shutdown'])
  quote.end('"book"}')
  const [response] = await answered
  assert.deepEqual([response.statusCode, await text(response)], [200, '12'], application.output)
  assert.equal(await application.ended, STATUS_AFTER_SIGTERM, application.output)
  assert.match(application.output, /shipped o1.*HikariPool-1 - Shutdown initiated/s)
  const job = await client.queue('shipments').get('o1')
  assert.partialDeepStrictEqual(job, { state: 'done', deliveries: 1 })
}
