// `slotcast outbox` between a real PostgreSQL and a real node.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { Connection } from '../../../src/outbox/connection.ts'
import { Cursor } from '../../../src/outbox/cursor.ts'
import { dialerOf } from '../../../src/outbox/dial.ts'
import { tableNameOf } from '../../../src/outbox/schema.ts'
import { verdictOf } from '../../../src/outbox/shipment.ts'
import { OutboxTable } from '../../../src/outbox/table.ts'
import { retryClock } from '../../../src/system/retry.ts'
import { startCluster } from '../../../src/testing/cluster.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { fullTest } from '../../support/full.ts'
import { startPgBouncer } from '../../support/pgbouncer.ts'
import { freePort } from '../../support/ports.ts'
import { PASSWORD, startPostgres } from '../../support/postgres.ts'
import { until } from '../../support/until.ts'
import { createTable, drained, jobsIn, runRelay, startRelay, WAIT_MS } from './relays.ts'

const tls = await makeCertificates()
const [database, cluster] = await Promise.all([
  startPostgres(tls),
  startCluster({ nodes: 1, timeoutMs: WAIT_MS }),
])
const client = await cluster.connect()
after(() => Promise.all([database.stop(), cluster.stop()]))
const schema = await createTable(database, 'slotcast_outbox')
const create = (table: string) => database.sql(schema.replaceAll('slotcast_outbox', table))
const dataIn = async (queue: string) => (await jobsIn(client, queue)).map(job => job['data'])
const soon = (holds: () => Promise<boolean>, what: string) => until(holds, what, WAIT_MS, 50)

async function fill(node: typeof client) {
  await node.command('CONFIG', 'SET', 'maxmemory', 1)
  const options = { deadlineMs: 300 }
  await soon(
    () =>
      node.streams.append('probe', { n: 1 }, options).then(
        () => false,
        () => true,
      ),
    'the node is full',
  )
}

function openTable(name: string, url = database.url) {
  const connection = new Connection(dialerOf(url, {}, assert.fail), retryClock)
  const table = new OutboxTable(connection, tableNameOf(name), retryClock)
  const cursor = new Cursor()
  const read = (count: number) => {
    cursor.count = count
    return table.read(cursor, { only: false, hashes: [] })
  }
  const remove = rows =>
    table.settle(
      rows.map(row => verdictOf(row, null)),
      false,
    )
  const take = async (count: number) => {
    const rows = await read(count)
    if (rows.length > 0) await remove(rows)
    return rows.map(row => row.columns.json)
  }
  return { table, read, remove, take, [Symbol.dispose]: () => connection.close() }
}

test('rows become jobs with their options, and bad ones stay without blocking the others', async () => {
  await database.sql(schema)
  using relay = await startRelay(database.url, cluster.seeds, 'slotcast_outbox')
  const manual = readFileSync(join(import.meta.dirname, '../../../docs/outbox.md'), 'utf8')
  await database.sql(`CREATE TABLE orders (item text); ${/```sql\n(.*?)```/s.exec(manual)?.[1]}`)
  await client.command('SET', 'text', 'x')
  await client.queue('wide', { partitions: 2 }).describe()
  const odd = `x'); DROP TABLE slotcast_outbox; -- ü😀`
  const exact = '{"n": 12345678901234567890123,  "s": "\\u0000\'; --"}'
  await database.sql('INSERT INTO slotcast_outbox (queue, data) VALUES ($1, $2)', [odd, exact])
  await database.sql(`INSERT INTO slotcast_outbox (queue, data, id, order_key, run_at) VALUES
    ('', '0', 'a', NULL, NULL), ('a}b', '0', 'b', NULL, NULL), ('text', '0', 'c', NULL, NULL),
    ('q', '0', '', NULL, NULL), ('q', '0', 'd', NULL, 'infinity'), ('q', '0', repeat('e', 70000), NULL, NULL),
    ('q', to_json(repeat('x', 17000000)), 'f', NULL, NULL),
    ('q', '1', 'one', 'ann', NULL), ('q', '2', 'one', NULL, NULL), ('q', '3', 'three', '', '2001-01-01'),
    ('q', '4', 'later', NULL, now() + '1 hour'), ('wide', '5', 'five', 'ann', NULL)`)
  await drained(database, 'slotcast_outbox')

  const [mail, ...others] = await jobsIn(client, 'mail')
  assert.deepEqual([mail?.['data'], others], ['{"to": "ann"}', []])
  assert.match(mail?.['id'] ?? '', /^[\da-f]{8}-[\da-f]{4}-4/)
  assert.deepEqual(await dataIn(odd), [exact])
  assert.deepEqual(await jobsIn(client, 'q'), [
    { data: '1', id: 'one', order: 'ann' },
    { data: '3', id: 'three' },
  ])
  assert.equal((await client.queue('q').get('later'))?.state, 'delayed')
  assert.equal((await client.queue('wide').get('five'))?.data, 5)
  const rejected = await database.sql('SELECT error FROM slotcast_outbox ORDER BY position')
  const reasons = [
    /name of a queue/,
    /hash tag/,
    /WRONGTYPE/,
    /id must/,
    /too far/,
    /too long/,
    /limit is/,
  ]
  assert.equal(rejected.length, reasons.length)
  for (const [i, reason] of reasons.entries()) assert.match(rejected[i]?.['error'], reason)
  await soon(async () => (await relay.metric('rejected_rows')) === 7, 'the metric counts them')

  await database.sql(
    `UPDATE slotcast_outbox SET queue = 'mended', error = NULL WHERE queue = 'text'`,
  )
  await drained(database, 'slotcast_outbox')
  assert.deepEqual(await dataIn('mended'), ['0'])
  relay.child.kill('SIGTERM')
  assert.equal(await relay.ended, 0)
})

test('a long transaction holds up no row, and comes before the transactions that follow it', async () => {
  await create('slow')
  using outbox = openTable('slow')
  const insert = (n: number) => `INSERT INTO slow (queue, data) VALUES ('q', '${n}')`
  const [first, second] = [await database.connect(), await database.connect()]
  await first.query(`BEGIN; SAVEPOINT s; ${insert(1)}`)
  for (const n of [2, 3, 4]) await database.sql(insert(n))
  await second.query(`BEGIN; ${insert(5)}`)
  assert.deepEqual(await outbox.take(2), ['2', '3'])
  await first.query('COMMIT')
  await database.sql(insert(6))
  assert.deepEqual(await outbox.take(9), ['1', '4', '6'])
  assert.deepEqual(await outbox.take(9), [])
  await second.query('COMMIT')
  await database.sql(insert(7))
  assert.deepEqual(await outbox.take(9), ['5', '7'])
  await Promise.all([first.end(), second.end()])
})

test('a read is bounded in bytes, and a deletion spares a new row with the same position', async () => {
  await create('large')
  using outbox = openTable('large')
  await database.sql(
    `INSERT INTO large (queue, data) SELECT 'q', to_json(repeat('x', 1500000)) FROM generate_series(1, 5)`,
  )
  assert.equal((await outbox.take(100)).length, 3)
  const rows = await outbox.read(100)
  assert.deepEqual(
    rows.map(row => row.position),
    ['4', '5'],
  )
  await database.sql(`TRUNCATE large RESTART IDENTITY; SELECT pg_sleep(0.01);
    INSERT INTO large (queue, data) SELECT 'q', to_json(n) FROM generate_series(1, 5) n`)
  await outbox.remove(rows)
  assert.deepEqual(await outbox.take(100), ['1', '2', '3', '4', '5'])
})

test('the search for a waiting row passes many known ones at once, with any work_mem', async () => {
  await create('known')
  await database.sql(`INSERT INTO known (queue, data) SELECT 'q', '1' FROM generate_series(1, 30001);
    CREATE USER frugal SUPERUSER PASSWORD '${PASSWORD}'; ALTER USER frugal SET work_mem = '64kB'`)
  using outbox = openTable('known', database.url.replace('//postgres', '//frugal'))
  const known = Array.from({ length: 30_000 }, (_, i) => ({ position: `${i + 1}`, insertedAt: '' }))
  assert.equal(await outbox.table.firstWaiting({ only: false, hashes: [] }, known), 30_001n)
})

test('a row that is not UTF-8 is rejected, and the rows around it become jobs', async () => {
  await database.sql(`CREATE DATABASE ascii ENCODING 'SQL_ASCII' TEMPLATE template0`)
  const url = database.url.replace(/postgres$/, 'ascii')
  const ascii = await database.connect(url)
  await ascii.query(`${schema} INSERT INTO slotcast_outbox (queue, data) VALUES
    ('ascii', '1'), ('ascii', E'"\\xe9"'), ('ascii', '3')`)
  using relay = await startRelay(url, cluster.seeds, 'slotcast_outbox')
  await soon(async () => (await dataIn('ascii')).length === 2, 'two jobs')
  await relay.prints(['rejected the row at position 2', 'invalid byte sequence'])
  assert.deepEqual(await dataIn('ascii'), ['1', '3'])
  const rejected = async () =>
    (await ascii.query('SELECT position::int FROM slotcast_outbox WHERE error IS NOT NULL')).rows
  // The relay logs a rejection before it marks the row.
  await soon(async () => (await rejected()).length > 0, 'a row is marked')
  assert.deepEqual(await rejected(), [{ position: 2 }])
  await ascii.end()
})

test('the start names a wrong URL, password, permission or table, and never the password', async () => {
  await database.sql(`CREATE USER reader PASSWORD '${PASSWORD}'; GRANT SELECT ON slotcast_outbox TO reader;
    CREATE TABLE other (queue text)`)
  const { url } = database
  const cases: [string[], RegExp][] = [
    [[url.replace(PASSWORD, `${PASSWORD}x`)], /password authentication failed for user "postgres"/],
    [
      [url.replace(`:${database.port}`, `:${await freePort()}`)],
      /cannot connect to 127.0.0.1:\d+.*ECONNREFUSED/,
    ],
    [
      [url.replace('//postgres', '//reader')],
      /reader lacks a permission: GRANT SELECT, UPDATE, DELETE/,
    ],
    [[url, '--table', 'absent'], /no table absent in postgres; create it/],
    [[url, '--table', 'other'], /other is not an outbox \(column .* does not exist/],
    [[url, '--table', 'a; DROP TABLE b'], /--table must be/],
  ]
  for (const [args, error] of cases) {
    using relay = runRelay([...args, '--address', cluster.seeds.join()])
    assert.notEqual(await relay.ended, 0)
    assert.match(relay.output, error)
    assert.ok(!relay.output.includes(PASSWORD))
  }
})

test('behind PgBouncer, one of two relays works, and the other takes over', async () => {
  await create('pooled')
  using pooler = await startPgBouncer(database, { poolSize: 2 })
  const { url, port } = pooler
  using first = await startRelay(url, cluster.seeds, 'pooled')
  await first.prints(['this relay works'])
  const variables = [
    'PGHOST=127.0.0.1',
    `PGPORT=${port}`,
    'PGUSER=postgres',
    `PGPASSWORD=${PASSWORD}`,
  ]
  using second = await startRelay('', cluster.seeds, 'pooled', variables)
  await second.prints(['stands by'])
  await database.sql(`INSERT INTO pooled (queue, data) VALUES ('pooled', '1')`)
  await drained(database, 'pooled')
  first.child.kill('SIGKILL')
  await first.ended
  await database.sql(`INSERT INTO pooled (queue, data) VALUES ('pooled', '2')`)
  await drained(database, 'pooled')
  assert.deepEqual(await dataIn('pooled'), ['1', '2'])
  assert.equal(await second.metric('active'), 1)
})

fullTest(
  'relays name a login that the cluster no longer takes, and find the new password',
  async () => {
    await create('refused')
    const file = join(database.directory, 'relay-password')
    const allow = (password: string) => {
      writeFileSync(file, password)
      return client.command('ACL', 'SETUSER', 'relay', 'on', `>${password}`, '~*', '+@all')
    }
    await allow('first-secret')
    const login = ['SLOTCAST_USER=relay', `SLOTCAST_PASSWORD_FILE=${file}`]
    using first = await startRelay(database.url, cluster.seeds, 'refused', login)
    await first.prints(['this relay works'])
    using second = await startRelay(database.url, cluster.seeds, 'refused', login)
    await client.command('ACL', 'DELUSER', 'relay')
    await second.prints(['WRONGPASS'])
    await database.sql(`INSERT INTO refused (queue, data) VALUES ('refused', '1')`)
    await first.prints(['WRONGPASS'])
    await allow('second-secret')
    await drained(database, 'refused')
    assert.deepEqual(await dataIn('refused'), ['1'])
  },
)

fullTest('another relay takes over from one that hangs', async () => {
  await create('hanging')
  using first = await startRelay(database.url, cluster.seeds, 'hanging')
  await first.prints(['this relay works'])
  using second = await startRelay(database.url, cluster.seeds, 'hanging')
  first.child.kill('SIGSTOP')
  await database.sql(`INSERT INTO hanging (queue, data) VALUES ('hanging', '1')`)
  await drained(database, 'hanging')
  first.child.kill('SIGCONT')
  await first.prints(['stands by'])
  assert.deepEqual([await dataIn('hanging'), await second.metric('active')], [['1'], 1])
})

test('rows wait in order while the cluster is full, and the log and the metrics tell', async () => {
  await create('waiting')
  using relay = await startRelay(database.url, cluster.seeds, 'waiting')
  const before = /^maxmemory:(\d+)/m.exec(String(await client.command('INFO', 'memory')))?.[1]
  await fill(client)
  await database.sql(
    `INSERT INTO waiting (queue, data, order_key) SELECT 'waiting', to_json(n), 'k' FROM generate_series(1, 2000) n`,
  )
  await relay.prints(['OOM'])
  assert.ok((await relay.metric('oldest_row_age_seconds')) > 5)
  await client.command('CONFIG', 'SET', 'maxmemory', before as string)
  await drained(database, 'waiting')
  assert.deepEqual(
    await dataIn('waiting'),
    Array.from({ length: 2000 }, (_, i) => String(i + 1)),
  )
  await soon(
    async () => (await relay.metric('oldest_row_age_seconds')) === 0,
    'the age returns to 0',
  )
})

fullTest(
  'the large rows of many waiting queues fit into the heap, and the log has the cause',
  async () => {
    await using full = await startCluster({ nodes: 1, timeoutMs: WAIT_MS })
    await fill(await full.connect())
    await create('heavy')
    await database.sql(`INSERT INTO heavy (queue, data)
    SELECT 'q' || n, to_json('€' || repeat('x', 500000)) FROM generate_series(1, 300) n`)
    using relay = await startRelay(database.url, full.seeds, 'heavy')
    await relay.shows({ waiting_queues: 300 })
    assert.match(/wait for the cluster.*/.exec(relay.output)?.[0] ?? '', /OOM/)
  },
)

fullTest('a row that exceeds the messages of the cluster is rejected', async () => {
  const env = { SLOTCAST_CLUSTER_GRPC_MESSAGE_BYTES_MAX: '2mb' }
  await using narrow = await startCluster({ nodes: 1, env, timeoutMs: WAIT_MS })
  await create('narrow')
  await database.sql(
    `INSERT INTO narrow (queue, data) VALUES ('q', to_json(repeat('x', 3000000))), ('q', '2')`,
  )
  using relay = await startRelay(database.url, narrow.seeds, 'narrow')
  await drained(database, 'narrow')
  await relay.prints(['rejected the row at position 1', 'RESOURCE_EXHAUSTED'])
  assert.deepEqual(
    (await jobsIn(await narrow.connect(), 'q')).map(job => job['data']),
    ['2'],
  )
})
