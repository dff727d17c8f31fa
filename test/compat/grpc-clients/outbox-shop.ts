// What a web application with an outbox must do, in Go, Java and Spring Boot.
//
// It prints `listening PORT.`, and works the queue `parcels`, whose result is the job's `tenant`. For
// `POST /orders?end=commit` or `end=rollback` it saves an order and a job in one transaction, and answers with the job's id.
// The job has a time limit of 90 s and keeps its result. `GET /spans` has a line for each span that has ended.

import assert from 'node:assert/strict'
import type { Client } from '../../../src/client/index.ts'
import { createTable, drained, jobsIn, startRelay } from '../../integration/outbox/relays.ts'
import { PASSWORD, type Postgres, startPostgres } from '../../support/postgres.ts'
import { until } from '../../support/until.ts'
import type { Watched } from '../../support/watched.ts'

export const TABLE = 'slotcast_outbox'
export const UUID = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/
const TRACE = '0af7651916cd43dd8448eb211c80319c'
const CALLER = 'b7ad6b7169203331'
const WAIT_MS = 90_000

/** The applications log in as a user who may only insert. */
export function jdbcUrlOf({ port }: Postgres): string {
  return `jdbc:postgresql://127.0.0.1:${port}/postgres?user=app&password=${PASSWORD}`
}

export async function withOutbox(use: (database: Postgres) => Promise<void>): Promise<void> {
  const database = await startPostgres()
  try {
    await createTable(database, TABLE)
    await database.sql(`CREATE TABLE orders (item text);
      CREATE USER app PASSWORD '${PASSWORD}'; GRANT INSERT ON orders, ${TABLE} TO app`)
    await use(database)
  } finally {
    await database.stop()
  }
}

async function spansOf(url: string) {
  const lines = (await (await fetch(`${url}/spans`)).text()).split('\n')
  return lines
    .map(line => line.split('|'))
    .filter(([trace]) => trace === TRACE)
    .map(([, id, parent, kind, links, job, server]) => ({ id, parent, kind, links, job, server }))
}

export async function checkShop(
  shop: Watched,
  database: Postgres,
  client: Client,
  address: string,
  { hasLinks = true } = {},
): Promise<void> {
  await client.queue('parcels').configure({ keepFinished: 10 })
  using _relay = await startRelay(database.url, [address], TABLE)
  await shop.prints(['listening '])
  const url = `http://127.0.0.1:${/listening (\d+)\./.exec(shop.output)[1]}`
  const order = (end: string, headers = {}) =>
    fetch(`${url}/orders?end=${end}`, { method: 'POST', headers }).then(reply => reply.text())
  const rolledBack = await order('rollback')
  const id = await order('commit', { traceparent: `00-${TRACE}-${CALLER}-01` })
  for (const each of [rolledBack, id]) assert.match(each, UUID, shop.output)
  await drained(database, TABLE)
  assert.deepEqual(await database.sql(`SELECT queue, error FROM ${TABLE}`), [])
  assert.deepEqual(await database.sql('SELECT * FROM orders'), [{ item: 'commit' }])

  const queue = client.queue('parcels')
  assert.equal(await queue.wait(id, { waitMs: WAIT_MS }), 'acme')
  assert.equal(await queue.get(rolledBack), undefined)
  const [entry, ...others] = await jobsIn(client, 'parcels')
  assert.deepEqual([entry['timeout-ms'], others], ['90000', []])

  await until(async () => (await spansOf(url)).length >= 3, 'the spans have ended', WAIT_MS, 50)
  const spans = await spansOf(url)
  const [request, send, process] = ['server', 'producer', 'consumer'].map(kind =>
    spans.find(span => span.kind.toLowerCase() === kind),
  )
  assert.deepEqual([request.parent, send.parent, process.parent], [CALLER, request.id, send.id])
  for (const { job, server } of [send, process]) assert.deepEqual([job, server], [id, address])
  if (hasLinks) assert.equal(process.links, send.id)
}
