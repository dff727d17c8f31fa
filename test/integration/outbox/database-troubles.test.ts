// Each way in which PostgreSQL can hold the relay up: the metrics and the log tell, and rows flow again afterwards.
//
// The cases mostly wait for the relay's timers, so they run side by side, each with a table and a queue of its name.

import assert from 'node:assert/strict'
import { after, describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { schemaOf, tableNameOf } from '../../../src/outbox/schema.ts'
import { startCluster } from '../../../src/testing/cluster.ts'
import { fullTest } from '../../support/full.ts'
import { startPgBouncer } from '../../support/pgbouncer.ts'
import { PASSWORD, type Postgres, startPostgres, startStandby } from '../../support/postgres.ts'
import { startSwitchboard } from '../../support/switchboard.ts'
import { until } from '../../support/until.ts'
import { jobsIn, startRelay, WAIT_MS } from './relays.ts'

const [database, other, cluster] = await Promise.all([
  startPostgres(),
  startPostgres(),
  startCluster({ nodes: 1, timeoutMs: WAIT_MS }),
])
const client = await cluster.connect()
after(() => Promise.all([database.stop(), other.stop(), cluster.stop()]))

const create = (name: string, at = database) => at.sql(schemaOf(tableNameOf(name)))
const insertion = (name: string, n: number) =>
  `INSERT INTO ${name} (queue, data, order_key) VALUES ('${name}', '${n}', 'ann')`
const insert = (name: string, n: number, at: Postgres = database) => at.sql(insertion(name, n))
const numbersIn = async (queue: string) =>
  (await jobsIn(client, queue)).map(job => Number(job['data']))
const through = ({ port }: { port: number }) =>
  database.url.replace(`:${database.port}`, `:${port}`)
const STUCK = { database_up: 0, oldest_row_age_seconds: (age: number) => age > 1 }
const WELL = { database_up: 1, active: 1, oldest_row_age_seconds: 0 }

async function arrive(name: string, numbers: readonly number[]) {
  const hasAll = async () => (await numbersIn(name)).length >= numbers.length
  await until(hasAll, `the jobs of ${name}`, WAIT_MS, 100)
  assert.deepEqual(await numbersIn(name), numbers)
}

/** A relay that has moved the row 0. */
async function working(name: string, url = database.url, at = database) {
  await create(name, at)
  const relay = await startRelay(url, cluster.seeds, name)
  await insert(name, 0, at)
  await relay.shows({ jobs_total: 1 })
  return relay
}

async function userFor(name: string) {
  await create(name)
  await database.sql(`CREATE USER ${name} PASSWORD '${PASSWORD}'; GRANT ALL ON ${name} TO ${name}`)
  return database.url.replace('//postgres', `//${name}`)
}

describe('the relay follows the primary', { concurrency: true }, () => {
  test('it leaves connections that have gone silent', async () => {
    using network = await startSwitchboard(database.port)
    using relay = await working('silent', through(network))
    network.silence()
    await insert('silent', 1)
    await relay.shows(STUCK)
    await relay.prints(['no answer within'])
    await arrive('silent', [0, 1])
    await relay.shows(WELL)
  })

  test('it follows a name that leads elsewhere, although the old server goes on', async () => {
    using name = await startSwitchboard(database.port)
    using _ = await working('moved', through(name))
    await create('moved', other)
    name.pointAt(other.port)
    await insert('moved', 1, other)
    await arrive('moved', [0, 1])
  })

  test('it tells of a name that leads to a server which refuses it', async () => {
    using name = await startSwitchboard(database.port)
    const url = (await userFor('refused')).replace(`:${database.port}`, `:${name.port}`)
    using relay = await working('refused', url)
    name.pointAt(other.port)
    await relay.shows(STUCK)
    await relay.prints(['password authentication failed'])
  })

  test('it adds nothing from a standby, and finds the new primary', async t => {
    const first = await startPostgres()
    t.after(first.stop)
    await create('standby', first)
    const second = await startStandby(first)
    t.after(second.stop)
    // A pooler changes the server without any error.
    using pooler = await startPgBouncer(first)
    using relay = await working('standby', pooler.url, first)
    await pooler.pointAt(second)
    await relay.shows({ ...STUCK, active: 0 })
    await relay.prints(['read-only'])
    await insert('standby', 1, first)
    await until(
      async () => (await second.sql('SELECT FROM standby')).length === 1,
      'the copy',
      WAIT_MS,
    )
    await sleep(1_000)
    assert.deepEqual(await numbersIn('standby'), [0])
    await second.promote()
    await arrive('standby', [0, 1])
    await relay.shows(WELL)
  })

  test('a key keeps its order when a pooler switches to a server with other transactions', async () => {
    await create('switched', other)
    // Each subtransaction uses up an ID.
    await database.sql(`CREATE TABLE burnt (); DO $$ BEGIN FOR i IN 1..5000 LOOP
      BEGIN INSERT INTO burnt DEFAULT VALUES; EXCEPTION WHEN others THEN END; END LOOP; END $$`)
    using pooler = await startPgBouncer(database)
    using _ = await working('switched', pooler.url)
    const writer = await other.connect()
    await writer.query(insertion('switched', 1))
    await pooler.pointAt(other)
    const numbers = Array.from({ length: 30 }, (_, n) => n)
    for (const n of numbers.slice(2))
      await writer.query(`${insertion('switched', n)}; SELECT pg_sleep(0.01)`)
    await writer.end()
    await arrive('switched', numbers)
  })
})

describe('the relay waits for its database, and says so', { concurrency: true }, () => {
  for (const mode of ['transaction', 'session'] as const)
    test(`a pooler in the mode ${mode} can pause`, async () => {
      const name = `paused_${mode}`
      using pooler = await startPgBouncer(database, { mode, poolSize: 2 })
      using relay = await working(name, pooler.url)
      await pooler.admin('PAUSE')
      await insert(name, 1)
      await relay.shows(STUCK)
      await pooler.admin('RESUME')
      await arrive(name, [0, 1])
      await relay.shows(WELL)
    })

  const changes = [
    ['revoked', 'REVOKE DELETE ON t FROM t', 'GRANT DELETE ON t TO t', 'lacks a permission'],
    ['hidden', 'ALTER TABLE t ENABLE ROW LEVEL SECURITY', 'ALTER USER t BYPASSRLS', 'row-level'],
    ['unread', 'REVOKE SELECT ON t FROM t', 'GRANT SELECT ON t TO t', 'lacks a permission'],
    [
      'broken',
      'ALTER TABLE t RENAME run_at TO r',
      'ALTER TABLE t RENAME r TO run_at',
      'not an outbox',
    ],
  ] as const
  test('it adds nothing while it lacks a permission or a column', async () => {
    const name = 'changed'
    using relay = await working(name, await userFor(name))
    for (const [i, [, harm, cure, words]] of changes.entries()) {
      relay.output = ''
      await database.sql(`${harm.replace(/\bt\b/g, name)}; ${insertion(name, i + 1)}`)
      await relay.shows({ ...STUCK, active: 0 })
      await relay.prints([words])
      assert.equal((await numbersIn(name)).length, i + 1)
      await database.sql(cure.replace(/\bt\b/g, name))
      await relay.shows(WELL)
    }
    await arrive(name, [0, 1, 2, 3, 4])
  })

  test('it tells of a lock on the table', async () => {
    using relay = await working('barred')
    const locker = await database.connect()
    await locker.query('BEGIN; LOCK barred')
    await relay.shows(STUCK)
    await relay.prints(['another transaction has a lock on barred'])
    await locker.query(`${insertion('barred', 1)}; COMMIT`).then(() => locker.end())
    await arrive('barred', [0, 1])
  })

  fullTest('a standby sees the database return while its cluster is away', async t => {
    const url = await userFor('apart')
    using _ = await working('apart')
    const own = await startCluster({ nodes: 1, timeoutMs: WAIT_MS })
    t.after(() => own.stop())
    using standby = await startRelay(url, own.seeds, 'apart')
    await standby.prints(['stands by'])
    await database.sql('ALTER USER apart NOLOGIN')
    await database.sql(
      `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'apart'`,
    )
    await standby.shows(STUCK)
    await own.stop()
    await standby.prints(['no node answers'])
    await database.sql('ALTER USER apart LOGIN')
    await standby.shows({ ...WELL, active: 0 })
  })

  fullTest('a relay that cannot read leaves the work to one that can', async () => {
    using first = await working('handed', await userFor('handed'))
    using second = await startRelay(database.url, cluster.seeds, 'handed')
    await second.prints(['stands by'])
    await database.sql(`REVOKE DELETE ON handed FROM handed; ${insertion('handed', 1)}`)
    await arrive('handed', [0, 1])
    await first.shows({ active: 0, database_up: 0 })
  })
})

describe('the relay goes on', { concurrency: true }, () => {
  test('a locked row is one job, holds up no other, and leaves no backend waiting', async () => {
    const url = await userFor('locked')
    await insert('locked', 0)
    await database.sql(`INSERT INTO locked (queue, data) VALUES ('', '0')`)
    const locker = await database.connect()
    await locker.query('BEGIN; SELECT FROM locked FOR UPDATE')
    using relay = await startRelay(url, cluster.seeds, 'locked')
    await insert('locked', 1)
    await arrive('locked', [0, 1])
    await relay.prints([`of backend ${locker.processID}, has locked them`])
    await relay.shows({ undeleted_rows: 2, database_up: 1, oldest_row_age_seconds: age => age > 1 })
    // Without its id in the queue, a row that is sent again would show. The new backends make the relay read anew.
    await client.queue('locked').delete()
    await database.sql(
      `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'locked'`,
    )
    await insert('locked', 2)
    await arrive('locked', [2])
    const waiting = `SELECT FROM pg_stat_activity WHERE usename = 'locked' AND wait_event_type = 'Lock'
      AND query_start < now() - interval '2 s'`
    assert.deepEqual(await database.sql(waiting), [])
    await locker.query('COMMIT').then(() => locker.end())
    await relay.shows({ ...WELL, undeleted_rows: 0, rejected_rows: 1, jobs_total: 3 })
    assert.deepEqual(await numbersIn('locked'), [2])
  })

  test('a row that a constraint keeps does not keep the others', async () => {
    await create('kept')
    await database.sql(`INSERT INTO kept (queue, data) SELECT 'kept', to_json(n) FROM generate_series(1, 100) n;
      CREATE TABLE keeper (row bigint REFERENCES kept); INSERT INTO keeper VALUES (37)`)
    using relay = await startRelay(database.url, cluster.seeds, 'kept')
    await relay.prints(['violates foreign key'])
    await relay.shows({ undeleted_rows: 1, jobs_total: 99 })
    await database.sql('DROP TABLE keeper')
    await relay.shows({ ...WELL, undeleted_rows: 0 })
  })

  test('it tells of any error that only its deletions get', async () => {
    using relay = await working('audited')
    await database.sql(`CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN INSERT INTO audit DEFAULT VALUES; RETURN NULL; END';
      CREATE TRIGGER audit AFTER DELETE ON audited FOR EACH ROW EXECUTE FUNCTION audit()`)
    await insert('audited', 1)
    await relay.prints(['stay in the table: the database: relation "audit" does not exist'])
    await database.sql('CREATE TABLE audit ()')
    await relay.shows({ ...WELL, undeleted_rows: 0, jobs_total: 2 })
  })

  test('the schema of the URL decides the table', async () => {
    await create('placed')
    await database.sql('CREATE SCHEMA shop')
    await create('shop.placed')
    await database.sql(`INSERT INTO shop.placed (queue, data) VALUES ('placed', '1')`)
    using relay = await startRelay(`${database.url}?schema=shop`, cluster.seeds, 'placed')
    await relay.prints(['rows of shop.placed'])
    await arrive('placed', [1])
  })

  test('a synchronous standby that is down does not hold up the deletion of rows', async t => {
    const lone = await startPostgres()
    t.after(lone.stop)
    using relay = await working('lone', lone.url, lone)
    await lone.sql(`ALTER SYSTEM SET synchronous_standby_names = 'absent'`)
    await lone.sql('SELECT pg_reload_conf()')
    await sleep(500)
    await lone.sql(`SET synchronous_commit = local; ${insertion('lone', 1)}`)
    await relay.shows({ ...WELL, jobs_total: 2, errors_total: 0 })
  })
})
