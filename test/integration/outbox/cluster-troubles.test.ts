// The relay while a part of the cluster takes no jobs: the other rows go on, and the waiting ones keep their order.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { after, describe, test } from 'node:test'
import { crc32 } from 'node:zlib'
import { partitionKeysOf } from '../../../src/base/partitions.ts'
import { type Client, connect } from '../../../src/client/client.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { fullTest } from '../../support/full.ts'
import { startPostgres } from '../../support/postgres.ts'
import { Rig } from '../backup/rig.ts'
import { createTable, drained, jobsIn, startRelay, WAIT_MS } from './relays.ts'

const database = await startPostgres()
const clients: Client[] = []
after(() => Promise.all([database.stop(), ...clients.map(client => client.close({ flushMs: 0 }))]))

async function open(cluster: LocalCluster) {
  const client = await connect({ seeds: [cluster.grpcAddress(1)], deadlineMs: WAIT_MS })
  clients.push(client)
  return client
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const insert = (table: string, queue: string, key: string, from: number, to: number) =>
  database.sql(`INSERT INTO ${table} (queue, data, order_key)
    SELECT '${queue}', to_json(n), '${key}' FROM generate_series(${from}, ${to - 1}) n`)
const numbersIn = async (client: Client, key: string) =>
  (await jobsIn(client, key)).map(job => Number(job['data']))

async function shardIsDown(cluster: LocalCluster) {
  await createTable(database, 'shards')
  const client = await open(cluster)
  const [healthy = '', , stranded = ''] = await cluster.keyOfEach('q')
  const name = await nameLedBy(cluster, 'wide', 1)
  await client.queue(name, { partitions: 6 }).describe()
  const keys = partitionKeysOf(name, 6)
  const leaders = await Promise.all(keys.map(key => cluster.leaderOf(key)))
  const partitionOf = (key: string) => crc32(key) % 6
  const keyAt = (node: number) =>
    range(0, 99)
      .map(String)
      .find(key => leaders[partitionOf(key)] === node) as string
  const [up, down] = [keyAt(2), keyAt(3)]
  await cluster.node(3).kill()
  // These backlogs take more than one read, and the relay does not know the partitions yet.
  await insert('shards', stranded, 'k', 0, 5_000)
  await insert('shards', name, down, 0, 5_000)
  await insert('shards', name, up, 0, 10)
  await insert('shards', healthy, 'k', 0, 10)
  using relay = await startRelay(database.url, [cluster.grpcAddress(1)], 'shards')
  await relay.shows({
    jobs_total: 20,
    waiting_queues: 2,
    oldest_row_age_seconds: age => age > 1,
  })
  await relay.prints([
    `rows of queue ${stranded} wait for the cluster`,
    `rows of partition ${partitionOf(down)} of queue ${name} wait`,
  ])
  await insert('shards', stranded, 'k', 5_000, 5_010)
  for (const [queue, key, from] of [
    [name, down, 5_000],
    [name, up, 10],
    [healthy, 'k', 10],
  ] as const)
    await insert('shards', queue, key, from, from + 10)
  await relay.shows({ jobs_total: 40, active: 1, database_up: 1 })

  // Both ids alone would lead to the partition that is up, so only the table tells that a job is still to come.
  const [waits, passes] = range(0, 99)
    .map(n => `job-${n}`)
    .filter(id => partitionOf(id) === partitionOf(up)) as [string, string]
  const delayed = '{"delayMs": 3600000}'
  await database.sql(`INSERT INTO shards (queue, data, id, order_key, options) VALUES
    ('${name}', '0', '${waits}', '${down}', '${delayed}'), ('${name}', '1', '${waits}', NULL, '{"signal": "go"}'),
    ('${name}', '0', '${passes}', '${up}', '${delayed}'), ('${name}', '1', '${passes}', NULL, '{"signal": "go"}'),
    ('${name}', 'null', 'unknown', NULL, '{"remove": true}'), ('${name}', '20', DEFAULT, '${up}', NULL)`)
  await relay.shows({ jobs_total: 43 })
  await relay.prints([`signals or removals of queue ${name} wait for the cluster`])

  cluster.node(3).start()
  await cluster.awaitReady()
  for (let n = 5_010; n < 5_100; n += 1) await insert('shards', stranded, 'k', n, n + 1)
  await drained(database, 'shards')
  assert.deepEqual(await numbersIn(client, stranded), range(0, 5_100))
  assert.deepEqual(await numbersIn(client, healthy), range(0, 20))
  assert.deepEqual(await numbersIn(client, keys[partitionOf(up)]), range(0, 21))
  assert.deepEqual(await numbersIn(client, keys[partitionOf(down)]), range(0, 5_010))
  for (const id of [waits, passes])
    assert.equal(await client.queue(name).signal(id, 'go', 'another value'), 'duplicate')
  await relay.shows({ waiting_queues: 0, rejected_rows: 0, oldest_row_age_seconds: 0 })
}

async function queueIsLost(cluster: LocalCluster) {
  await createTable(database, 'lost')
  const seeds = [cluster.grpcAddress(1)]
  const rig = await Rig.emptied(cluster)
  const key = partitionKeysOf('orders', 2)[crc32('ann') % 2]
  using relay = await startRelay(database.url, seeds, 'lost')
  // The first row creates the partitions.
  await database.sql(`INSERT INTO lost (queue, data, order_key, options)
        VALUES ('orders', '0', 'ann', '{"partitions": 2}')`)
  await insert('lost', 'orders', 'ann', 1, 10)
  await drained(database, 'lost')
  await rig.backUp()
  using standby = await startRelay(database.url, seeds, 'lost')
  await standby.prints(['stands by'])

  await cluster.node(1).kill()
  await insert('lost', 'orders', 'ann', 10, 15)
  await relay.shows({ waiting_queues: 1 })
  await standby.prints(['no node answers'])
  rmSync(cluster.node(1).dataDir, { recursive: true })
  cluster.node(1).start()
  await cluster.awaitReady()
  await insert('lost', 'orders', 'ann', 15, 20)
  await insert('lost', 'mail', 'ann', 0, 1)
  await relay.prints(['the partitioned queue was deleted'])
  await relay.shows({ jobs_total: 11, waiting_queues: 1, rejected_rows: 0 })
  // The standby has never sent a job to the queue, and learns from the first row that it had partitions.
  relay.child.kill('SIGTERM')
  await standby.prints(['the partitioned queue was deleted; restore the queue'])
  await rig.restore('--keys', '*')
  await insert('lost', 'orders', 'ann', 20, 30)
  await drained(database, 'lost')
  const client = await open(cluster)
  assert.deepEqual(await numbersIn(client, key), range(0, 30))

  await client.queue('orders').delete()
  await insert('lost', 'orders', 'ann', 30, 40)
  await standby.shows({ waiting_queues: 1, rejected_rows: 0 })
  await client.queue('orders').add(29)
  await drained(database, 'lost')
  assert.deepEqual(
    (await numbersIn(client, 'orders')).filter(n => n > 29),
    range(30, 40),
  )
}

async function queueHasBacklog(cluster: LocalCluster) {
  await createTable(database, 'backlog')
  await insert('backlog', 'bulk', 'k', 0, 20_000)
  await insert('backlog', 'urgent', 'k', 0, 1)
  const client = await open(cluster)
  using _ = await startRelay(database.url, [cluster.grpcAddress(1)], 'backlog')
  await drained(database, 'backlog')
  const timeOf = async (queue: string) =>
    Number.parseInt((await client.command('XREVRANGE', queue, '+', '-', 'COUNT', 1))[0][0], 10)
  assert.ok((await timeOf('urgent')) < (await timeOf('bulk')))
  assert.deepEqual(await numbersIn(client, 'bulk'), range(0, 20_000))
}

async function nameLedBy(cluster: LocalCluster, prefix: string, node: number) {
  for (let i = 0; ; i += 1) if ((await cluster.leaderOf(prefix + i)) === node) return prefix + i
}

describe('the relay and its cluster', { concurrency: 2 }, () => {
  test('a shard that is down holds up neither other queues nor other partitions', () =>
    LocalCluster.run({ settings: { replicas_per_shard: 1, shards: 3 } }, shardIsDown))
  fullTest(
    'rows wait in order for a partitioned queue that was deleted or lost, until its restore',
    () => LocalCluster.run({ nodes: 1 }, queueIsLost),
  )
  test('a row of an idle queue passes the backlog of another', () =>
    LocalCluster.run({ nodes: 1 }, queueHasBacklog))
})
