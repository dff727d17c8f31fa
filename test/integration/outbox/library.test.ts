// `addInTransaction` of the TypeScript library, with real PostgreSQL and the real relay.

import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, type TestContext, test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { context, SpanKind } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import pg from 'pg'
import { z } from 'zod'
import {
  type Client,
  type ClientOptions,
  connect,
  type Middleware,
  type Transaction,
  type TransactionOptions,
} from '../../../src/client/index.ts'
import { tracing } from '../../../src/client/tracing.ts'
import { startCluster } from '../../../src/testing/cluster.ts'
import { startPostgres } from '../../support/postgres.ts'
import { until } from '../../support/until.ts'
import { createTable, drained, startRelay, WAIT_MS } from './relays.ts'

const TABLE = 'slotcast_outbox'
const LIMIT = { timeout: 2 * WAIT_MS }
const [database, cluster] = await Promise.all([startPostgres(), startCluster({ nodes: 1 })])
after(() => Promise.all([database.stop(), cluster.stop()]))
await createTable(database, TABLE)

/** Returns a client that can reach no cluster, and a connection in a transaction that never commits by itself. */
async function begin(t: TestContext, options: ClientOptions = {}): Promise<[Client, pg.Client]> {
  const client = await connect({ seeds: ['127.0.0.1:1'], lazy: true, ...options })
  const db = await database.connect()
  t.after(() => Promise.all([client.close(), db.end()]))
  await db.query('BEGIN')
  return [client, db]
}

async function rows(db: pg.Client, columns: string): Promise<unknown[][]> {
  const text = `SELECT ${columns} FROM ${TABLE} ORDER BY position`
  return (await db.query({ text, rowMode: 'array' })).rows
}

function setting(fields: Record<string, string>): Middleware {
  return { add: (job, next) => Object.assign(job.fields, fields) && next() }
}

test('a signal and a removal are rows, which stay behind an earlier add', LIMIT, async t => {
  const slow: Middleware = { add: (_, next) => nextTurn().then(next) }
  const [client, db] = await begin(t, { middleware: [slow] })
  const [mail, wide] = [client.queue('mail'), client.queue('wide', { partitions: 4 })]
  await Promise.all([
    mail.addInTransaction(db, 1, { id: 'a' }),
    mail.signalInTransaction(db, 'a', 'go'),
  ])
  await wide.signalInTransaction(db, 'b', 'é', { by: 'ann' }, { tenant: 't' })
  await mail.removeInTransaction(db, { id: 'c', entryId: '1-0', tenant: 'u' })
  for (const [call, message] of [
    [() => mail.signalInTransaction(db, 'a', ''), /name of a signal/],
    [() => mail.signalInTransaction(db, 'a', 'é'.repeat(129)), /256 bytes/],
    [() => mail.signalInTransaction(db, 'a', 'go', 'x'.repeat(2 ** 20)), /limit is 1048576/],
    [() => mail.removeInTransaction(db, undefined), /id must be a string/],
    [() => mail.removeInTransaction(db, 'a\0'), /NUL/],
    [() => mail.removeInTransaction('a', 'a'), /^removeInTransaction first takes/],
  ])
    await assert.rejects(call, { code: 'USAGE', message })
  assert.deepEqual(await rows(db, 'queue, id, data::text, options'), [
    ['mail', 'a', '1', null],
    ['mail', 'a', 'true', { signal: 'go' }],
    ['wide', 'b', '{"by":"ann"}', { signal: 'é', tenant: 't', partitions: 4 }],
    ['mail', 'c', 'null', { remove: true, tenant: 'u' }],
  ])
})

test('a row has every option, and only the transaction sees it', LIMIT, async t => {
  const [client, db] = await begin(t)
  const [withFields] = await begin(t, { middleware: [setting({ tenant: 'a\0' })] })
  const mail = client.queue('mail')
  const at = new Date('2030-01-02T03:04:05.678Z')
  const every = { name: 'daily', rule: '0 9 * * *' }
  const own = { timeoutMs: 5, keepResult: true, tenant: 'ë' }
  const ids = [
    await mail.addInTransaction(db, "it's $1 \0", { id: 'a', order: 'b', at, keepResult: false }),
    await mail.addInTransaction(db, [1], { delayMs: 0, ...own }),
    await withFields.queue('mail').addInTransaction(db, null, { every, skipIfWaiting: true }),
    await withFields
      .queue('mail', { rememberIdsMs: 90_000, partitions: 4 })
      .addInTransaction(db, {}, { table: `public.${TABLE}` }),
  ]
  assert.deepEqual(await rows(db, 'id, data, order_key, run_at, options'), [
    ['a', "it's $1 \0", 'b', at, null],
    [ids[1], [1], null, null, { delayMs: 0, ...own }],
    [ids[2], null, null, null, { every, skipIfWaiting: true }],
    [ids[3], {}, null, null, { fields: { tenant: 'a\0' }, rememberIdsMs: 90_000, partitions: 4 }],
  ])
  assert.equal(new Set(ids).size, 4)
  assert.deepEqual(await database.sql(`SELECT FROM ${TABLE}`), [])
})

test('a bad job leaves the transaction usable, and errors of the driver pass', LIMIT, async t => {
  const [client, db] = await begin(t)
  const [clashing] = await begin(t, { middleware: [setting({ id: 'x' })] })
  const mail = client.queue('mail')
  const given = (options: object) => () =>
    mail.addInTransaction(db, 1, options as TransactionOptions)
  const manager = { query: db.query.bind(db), getRepository() {}, queryRunner: undefined }
  const refusals: [RegExp, () => Promise<string>][] = [
    [/^id has a NUL/, given({ id: '\0' })],
    [/at most 64 bytes/, given({ tenant: 'ë'.repeat(33) })],
    [/^order has a NUL/, given({ order: '\0' })],
    [/^at must be before/, given({ at: 2 ** 53 - 1 })],
    [/^delayMs must be at most/, given({ delayMs: 2 ** 53 - 1 })],
    [/^timeoutMs must be at most/, given({ timeoutMs: 2 ** 53 - 1 })],
    [/at most 64 partitions/, () => client.queue('a', { partitions: 65 }).addInTransaction(db, 1)],
    [/^every.rule must be/, given({ every: { name: 'a', rule: Number.NaN } })],
    [/cannot have an id/, given({ id: 'a', every: { name: 'a', rule: 1_000 } })],
    [/^table must be/, given({ table: 'a"; --' })],
    [/has no option priority/, given({ priority: 1 })],
    [/^the name of a queue has a NUL/, () => client.queue('\0').addInTransaction(db, 1)],
    [/the limit is 16777216/, () => mail.addInTransaction(db, 'x'.repeat(2 ** 24))],
    [/^invalid data/, () => client.queue('a', { schema: z.int() }).addInTransaction(db, 0.5)],
    [/cannot set the field id/, () => clashing.queue('mail').addInTransaction(db, 1)],
    [
      /A pool would/,
      () => mail.addInTransaction(new pg.Pool({ connectionString: database.url }), 1),
    ],
    [/A pool would/, () => mail.addInTransaction(manager, 1)],
    [/first takes the connection/, () => mail.addInTransaction({ to: 'ann' } as never, db)],
  ]
  for (const [message, add] of refusals) await assert.rejects(add, { code: 'USAGE', message })
  await db.query(`CREATE TABLE old AS SELECT queue, data, id, order_key, run_at FROM ${TABLE}`)
  await given({ table: 'old' })()
  assert.deepEqual(await rows(db, 'id'), [])
  await assert.rejects(given({ table: 'old', timeoutMs: 1 }), pg.DatabaseError)
})

test('rows keep the order of their calls, and none follows its transaction', LIMIT, async t => {
  const waits: Promise<unknown>[] = []
  const slow: Middleware = { add: (_, next) => (waits.shift() ?? Promise.resolve()).then(next) }
  const [client, db] = await begin(t, { middleware: [slow] })
  const mail = client.queue('mail')
  waits.push(nextTurn())
  await Promise.all([1, 2].map(data => mail.addInTransaction(db, data)))
  assert.deepEqual(await rows(db, 'data'), [[1], [2]])

  waits.push(db.query('ROLLBACK'))
  await assert.rejects(mail.addInTransaction(db, 3), /before the transaction ends: the job was not/)
  assert.deepEqual(await rows(db, 'data'), [])

  await db.query('BEGIN')
  const overtaken = assert.rejects(mail.addInTransaction(db, 4), /was added outside of it/)
  await Promise.all([db.query('ROLLBACK'), overtaken])
  assert.equal((await db.query(`DELETE FROM ${TABLE}`)).rowCount, 1)
})

test('a row that waits for an earlier one is inserted in the context of its own call', async t => {
  const slow: Middleware = { add: (job, next) => (job.data === 1 ? nextTurn().then(next) : next()) }
  const [client, first] = await begin(t, { middleware: [slow] })
  const [, second] = await begin(t)
  const current = new AsyncLocalStorage<pg.Client>()
  const db: Transaction = {
    query: (text, values) => (current.getStore() as pg.Client).query(text, values),
  }
  const add = (data: number) => client.queue('mail').addInTransaction(db, data)
  await Promise.all([current.run(first, add, 1), current.run(second, add, 2)])
  assert.deepEqual([await rows(first, 'data'), await rows(second, 'data')], [[[1]], [[2]]])
})

test('one trace runs from a web request through the outbox into a worker', LIMIT, async t => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  const exporter = new InMemorySpanExporter()
  const spanProcessors = [new SimpleSpanProcessor({ exporter })]
  const tracerProvider = new TracerProvider({ spanProcessors })
  const spans = (name: string) => exporter.getFinishedSpans().filter(span => span.name === name)
  const middleware = [tracing({ tracerProvider }), setting({ tenant: 'ann' })]
  const [client, db] = await begin(t, { seeds: cluster.seeds, middleware })
  const queue = client.queue<string>('orders')
  const server = createServer((_, response) =>
    tracerProvider
      .getTracer('web')
      .startActiveSpan('GET', { kind: SpanKind.SERVER }, async span => {
        await queue.addInTransaction(db, 'rolled back')
        await db.query('ROLLBACK; BEGIN')
        const quick = await queue.addInTransaction(db, 'quick', { keepResult: true })
        const slow = await queue.addInTransaction(db, 'slow', { timeoutMs: 50 })
        await db.query('COMMIT')
        span.end()
        response.end(JSON.stringify([quick, slow]))
      }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close())
  using _relay = await startRelay(database.url, cluster.seeds, TABLE)

  const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const ids = (await response.json()) as [string, string]
  await drained(database, TABLE)
  queue.work(
    ({ data, fields, signal }) =>
      data === 'quick' ? fields['tenant'] : once(signal, 'abort', { signal: t.signal }),
    { maxDeliveries: 1, onFailure() {} },
  )
  assert.equal(await queue.wait(ids[0]), 'ann')
  await assert.rejects(queue.wait(ids[1], { waitMs: 30_000 }), { why: 'dead' })
  await until(() => spans('process orders').length === 2, 'both attempts', WAIT_MS)

  const request = spans('GET')[0]?.spanContext()
  const sent = spans('send orders').slice(1)
  assert.deepEqual(
    sent.map(span => [span.parentSpanContext?.spanId, span.attributes['messaging.message.id']]),
    ids.map(id => [request?.spanId, id]),
  )
  assert.deepEqual(
    spans('process orders').map(span => [
      span.spanContext().traceId,
      span.parentSpanContext?.spanId,
    ]),
    sent.map(span => [request?.traceId, span.spanContext().spanId]),
  )
})
