// The table's column for options, and the way from a table and a relay of release 0.5.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { schemaOf, tableNameOf } from '../../../src/outbox/schema.ts'
import { startCluster } from '../../../src/testing/cluster.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_5,
} from '../../support/earlier-build.ts'
import { fullTest } from '../../support/full.ts'
import { startPostgres } from '../../support/postgres.ts'
import { until } from '../../support/until.ts'
import type { Watched } from '../../support/watched.ts'
import { drained, jobsIn, runRelay, startRelay, WAIT_MS } from './relays.ts'

const [database, cluster] = await Promise.all([
  startPostgres(),
  startCluster({ nodes: 1, timeoutMs: WAIT_MS }),
])
const client = await cluster.connect()
after(() => Promise.all([database.stop(), cluster.stop()]))
const upgrade = (name: string) => database.sql(schemaOf(tableNameOf(name)))

test('a row can say all that add can, and a wrong option is rejected by name', async () => {
  await upgrade('rows')
  await client.queue('plain').add(0)
  const insert = (queue: string, id: string, options: unknown) =>
    database.sql('INSERT INTO rows (queue, data, id, options) VALUES ($1, $2, $3, $4)', [
      ...[queue, '1', id],
      typeof options === 'string' ? options : JSON.stringify(options),
    ])
  const fields = { tenant: `o'brien ü`, absent: null }
  await insert('q', 'full', { timeoutMs: 5_000, keepResult: true, fields, rememberIdsMs: 1 })
  await insert('q', 'none', 'null')
  await insert('q', 'nulls', { timeoutMs: null, keepResult: false, tenant: '' })
  await insert('q', 'later', { delayMs: 3_600_000 })
  for (const queue of ['q', 'wide'])
    for (const rule of [60_000, '0 9 * * *'])
      await insert(queue, 'x', {
        every: { name: 'daily', rule },
        ...(queue === 'wide' && { partitions: 3 }),
      })
  await insert('wide', 'disagrees', { partitions: 5 })
  await insert('plain', 'disagrees', { partitions: 5 })
  const wrong: [unknown, RegExp][] = [
    [{ timeoutMS: 5 }, /no option timeoutMS; did you mean timeoutMs/],
    [{ order: 'k' }, /use the column order_key/],
    ['{"__proto__": {}}', /no option __proto__/],
    [[], /must be an object/],
    ['"{}"', /must be an object/],
    [{ timeoutMs: '5' }, /timeoutMs must be/],
    [{ timeoutMs: { toString: 1 } }, /timeoutMs cannot be an object/],
    [{ timeoutMs: `\\"${','.repeat(5_000)}` }, /timeoutMs must be.{900,990}$/],
    [{ fields: Array(5_000).fill({}) }, /more than 4096 values/],
    [{ delayMs: -1 }, /delayMs must be/],
    [{ delayMs: 2 ** 50 }, /too long/],
    [{ fields: 'x' }, /fields must be an object/],
    [{ fields: { n: 1 } }, /field n must be a string/],
    [{ fields: { data: 'x' } }, /field data/],
    [{ every: 'daily' }, /every must be an object/],
    [{ every: { name: 'x', rule: 'never' } }, /ERR/],
    [{ unique: true }, /unique must be 'unfinished'/],
    [{ unique: 'always' }, /unique must be 'unfinished'/],
    [{ replace: 'yes' }, /replace must be/],
    [{ tenant: 7 }, /tenant must be/],
    [{ tenant: 'é'.repeat(33) }, /64 bytes/],
    [{ fields: { '@tenant': 'x' } }, /field @tenant/],
    [{ partitions: 0 }, /partitions must be/],
    [{ partitions: 65 }, /partitions must be .* to 64/],
    [{ rememberIdsMs: 'long' }, /rememberIdsMs must be/],
  ]
  for (const [i, [options]] of wrong.entries()) await insert('q', `wrong ${i}`, options)
  using _ = await startRelay(database.url, cluster.seeds, 'rows')
  await drained(database, 'rows')

  const rejected = await database.sql('SELECT error FROM rows ORDER BY position')
  assert.equal(rejected.length, wrong.length, JSON.stringify(rejected))
  for (const [i, [, reason]] of wrong.entries()) assert.match(rejected[i]?.['error'], reason)
  assert.deepEqual(await jobsIn(client, 'q'), [
    { data: '1', id: 'full', 'timeout-ms': '5000', 'keep-result': '1', tenant: fields.tenant },
    { data: '1', id: 'none' },
    { data: '1', id: 'nulls' },
  ])
  const queue = client.queue('q')
  assert.equal((await queue.get('later'))?.state, 'delayed')
  const [again] = await queue.addMany([{ data: 1, id: 'full' }])
  assert.equal(again?.duplicate, true, 'an id is remembered for at least a minute')
  for (const name of ['q', 'wide'])
    assert.deepEqual(
      (await client.queue(name).schedules()).map(it => it.rule),
      ['0 9 * * *'],
    )
  assert.equal((await client.queue('wide').describe()).partitions.length, 3)
  for (const name of ['wide', 'plain'])
    assert.equal((await client.queue(name).get('disagrees'))?.state, 'waiting')
})

test('rows reach the backlog and the partition of their tenant, which has its own ids', async () => {
  await upgrade('tenants')
  const [flood, count] = [`o'brien:ü@1`, 1_200]
  const insert = (tenant: string, last: number) =>
    database.sql(
      `INSERT INTO tenants (queue, data, id, order_key, options)
      SELECT 'shared', to_json(n), n, n % 2, json_build_object('tenant', $1::text, 'partitions', 3, 'unique', CASE WHEN n = 1 THEN 'unfinished' END)
      FROM generate_series(1, $2::int) n ORDER BY n`,
      [tenant, last],
    )
  await insert(flood, count)
  await insert('quiet', 2)
  await insert(flood, count)
  using _ = await startRelay(database.url, cluster.seeds, 'tenants')
  await drained(database, 'tenants')
  assert.deepEqual(await database.sql('SELECT error FROM tenants'), [])
  const queue = client.queue<number>('shared')
  assert.equal((await queue.describe()).counts.waiting, count + 2)
  const last = await queue.get(`${count}`, { tenant: flood })
  assert.ok(last?.entryId.startsWith(`tenant:${flood}:`), last?.entryId)
  assert.equal((await queue.get('1', { tenant: 'quiet' }))?.data, 1)
})

/** A relay of 0.5 takes the lock if its first look meets a renewal by `active`. It is then started again. */
async function standingBy(start: () => Watched, active: Awaited<ReturnType<typeof startRelay>>) {
  for (;;) {
    const old = start()
    await old.prints(['relay works'])
    if (old.output.includes('stands by')) return old
    old.child.kill('SIGKILL')
    await old.ended
    await active.shows({ active: 1 })
  }
}

fullTest(
  'a table of 0.5 works, is upgraded under a running relay, and is then closed to a relay of 0.5',
  async t => {
    const build = earlierBuild(RELEASE_0_5)
    if (build === null) return t.skip(NO_EARLIER_BUILD)
    const program = programIn(build)
    const name = 'slotcast_outbox'
    await database.sql(
      execFileSync(process.execPath, [program, 'outbox', 'schema'], { encoding: 'utf8' }),
    )
    const insertion = (n: number) =>
      `INSERT INTO ${name} (queue, data, id) VALUES ('old', '0', '${n}')`
    const startOld = () => runRelay([database.url, '--address', cluster.seeds.join()], [], program)
    {
      using old = startOld()
      await old.prints(['this relay works'])
      await assert.rejects(upgrade(name), /A relay of Slotcast 0.5 works on slotcast_outbox/)
    }
    using relay = await startRelay(database.url, cluster.seeds, name)
    await database.sql(insertion(1))
    await drained(database, name)
    using old = await standingBy(startOld, relay)
    // A relay of 0.5 that gets the lock would make the upgrade refuse.
    old.child.kill('SIGSTOP')

    // Neither the upgrade nor its repetition makes an insert wait for the open transaction.
    const [open, writer] = [await database.connect(), await database.connect()]
    await open.query(`BEGIN; ${insertion(2)}`)
    const upgraded = upgrade(name)
    const isTrying = async () =>
      (await database.sql(`SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'`)).length > 0
    await Promise.race([until(isTrying, 'the upgrade waits', WAIT_MS), upgraded])
    await writer.query(insertion(3))
    await open.query('COMMIT')
    await upgraded
    await drained(database, name)
    await open.query(`BEGIN; ${insertion(4)}`)
    await upgrade(name)
    await open.query('COMMIT')
    await drained(database, name)

    relay.child.kill('SIGTERM')
    await relay.ended
    await writer.query(
      `INSERT INTO ${name} (queue, data, id, options) VALUES ('old', '0', '5', '{"timeoutMs": 9}')`,
    )
    await Promise.all([open.end(), writer.end()])
    old.child.kill('SIGCONT')
    await old.prints(['this relay works', 'column "created_at" does not exist'])
    using restarted = startOld()
    assert.notEqual(await restarted.ended, 0)
    await sleep(500)
    assert.equal((await jobsIn(client, 'old')).length, 4)
    using _ = await startRelay(database.url, cluster.seeds, name)
    await drained(database, name)
    assert.deepEqual((await jobsIn(client, 'old')).at(-1), {
      data: '0',
      id: '5',
      'timeout-ms': '9',
    })
  },
)
