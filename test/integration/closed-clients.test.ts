// Clients that come and go do not fill a small node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Client, connect } from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { fullTest } from '../support/full.ts'

const MiB = 1024 * 1024
const SMALL = { nodes: 1, settings: { shards: 3 }, node: { memory_bytes: '384MiB' } }
/** An eighth of that node's data limit. */
const BUDGET_BYTES = 20 * MiB
const JOBS = 1_024

async function gauge(cluster: LocalCluster, name: string): Promise<number> {
  return Number(new RegExp(`^slotcast_${name} (\\S+)`, 'm').exec(await cluster.metrics(1))?.[1])
}

/** Lets `count` clients in turn do `work` in each of the three shards. */
async function inTurn(
  cluster: LocalCluster,
  count: number,
  work: (client: Client, key: string) => Promise<void>,
): Promise<void> {
  const keys = await cluster.keyOfEachShard('key')
  assert.equal(keys.length, 3)
  for (let i = 0; i < count; i += 1) {
    const client = await connect({ seeds: [cluster.grpcAddress(1)], connectMs: 30_000 })
    await Promise.all(keys.map(key => work(client, key))).finally(() => client.close())
  }
  assert.ok((await gauge(cluster, 'producer_memory_bytes')) <= BUDGET_BYTES)
}

function addJobs(count: number): Promise<void> {
  return LocalCluster.run(SMALL, async cluster => {
    await inTurn(cluster, count, async (client, key) => {
      // Neighbours differ in their options, so each add has a reply of its own.
      const add = (_: unknown, i: number) =>
        client.queue(key, { rememberIdsMs: 60_000 + i }).add(i, { id: `job-${i}` })
      await Promise.all(Array.from({ length: JOBS }, add))
      await client.queue(key).delete()
    })
    const replyBytes = await gauge(cluster, 'producer_reply_bytes')
    assert.ok(replyBytes > 5 * MiB && replyBytes <= BUDGET_BYTES / 2, `${replyBytes} bytes`)
  })
}

test('40 clients in turn add jobs, and their replies stay within the budget', () => addJobs(40))

fullTest('5,000 clients in turn add jobs, and none is refused', () => addJobs(5_000))

test('the large replies of 260 clients leave room for data', async () => {
  await LocalCluster.run(SMALL, async cluster => {
    await inTurn(cluster, 260, async (client, key) => {
      await client.command('RPUSH', key, 'x'.repeat(16_000))
      const move = () => client.command('LMOVE', key, key, 'LEFT', 'RIGHT')
      await Promise.all(Array.from({ length: 16 }, move))
      await client.command('DEL', key)
    })
    await inTurn(cluster, 1, async (client, key) => {
      assert.match(String(await client.command('XADD', key, '*', 'f', 'v')), /^\d+-\d+$/)
    })
  })
})
