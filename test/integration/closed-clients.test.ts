// Clients that come and go do not fill a small node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Client, connect } from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { slotcast } from '../chaos/operator.ts'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_5 } from '../support/earlier-build.ts'
import { fullTest } from '../support/full.ts'
import { eventually } from '../support/until.ts'

const MiB = 1024 * 1024
const SMALL = { nodes: 1, settings: { shards: 3 }, node: { memory_bytes: '384MiB' } }
/** An eighth of that node's data limit. */
const BUDGET_BYTES = 20 * MiB
const JOBS = 1_024
const ADDED = /^"\d+-\d+"$/
/** With these flags, SIGUSR2 sets a node's clock eleven minutes ahead. */
const SKIPPING_CLOCK = [
  '--import',
  'data:text/javascript,const { now } = Date; process.on("SIGUSR2", () => { Date.now = () => now() + 660000 })',
]

async function gauge(cluster: LocalCluster, name: string): Promise<number> {
  return Number(new RegExp(`^slotcast_${name} (\\S+)`, 'm').exec(await cluster.metrics(1))?.[1])
}

/** Lets `count` clients in turn do `work` in each of the three shards. */
async function inTurn(
  cluster: LocalCluster,
  count: number,
  work: (client: Client, key: string) => Promise<unknown>,
): Promise<void> {
  const keys = await cluster.keyOfEachShard('key')
  assert.equal(keys.length, 3)
  for (let i = 0; i < count; i += 1) {
    const client = await connect({ seeds: [cluster.grpcAddress(1)], connectMs: 30_000 })
    await Promise.all(keys.map(key => work(client, key))).finally(() => client.close())
  }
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
    assert.ok((await gauge(cluster, 'producer_memory_bytes')) <= BUDGET_BYTES)
    const replyBytes = await gauge(cluster, 'producer_reply_bytes')
    assert.ok(replyBytes > 5 * MiB && replyBytes <= BUDGET_BYTES / 2, `${replyBytes} bytes`)
  })
}

fullTest('40 clients in turn add jobs, and their replies stay within the budget', () => addJobs(40))

fullTest('5,000 clients in turn add jobs, and none is refused', () => addJobs(5_000))

/** Leaves 780 sessions with 16 replies of 16 KB each, which is more than the node's data limit. */
async function moveLargeElements(cluster: LocalCluster): Promise<void> {
  await inTurn(cluster, 1, (client, key) => client.command('RPUSH', key, 'x'.repeat(16_000)))
  await inTurn(cluster, 260, (client, key) =>
    Promise.all(
      Array.from({ length: 16 }, () => client.command('LMOVE', key, key, 'LEFT', 'RIGHT')),
    ),
  )
}

/** The reply to a command, without the retries of a library. */
async function ask(cluster: LocalCluster, line: string): Promise<string> {
  const connection = await Connection.open(cluster.respPort(1))
  return JSON.stringify(
    await connection.ask(line.split(' '), 60_000).finally(() => connection.close()),
  )
}

function tryAdd(cluster: LocalCluster): Promise<string> {
  return ask(cluster, 'XADD stream * f v')
}

test('large replies leave room for data, and are freed on an idle node that is full', async () => {
  await LocalCluster.run({ ...SMALL, flags: SKIPPING_CLOCK }, async cluster => {
    await moveLargeElements(cluster)
    assert.ok((await gauge(cluster, 'producer_memory_bytes')) <= BUDGET_BYTES)
    assert.match(await tryAdd(cluster), ADDED)
    await ask(cluster, 'CONFIG SET maxmemory 20mb')
    await eventually(async () => /OOM/.test(await tryAdd(cluster)))
    cluster.node(1).signal('SIGUSR2')
    await eventually(async () => (await gauge(cluster, 'producers')) === 0)
    assert.equal(await gauge(cluster, 'producer_reply_bytes'), 0)
  })
})

fullTest('a node that the clients of 0.5 have filled has room after its upgrade', async t => {
  const build = earlierBuild(RELEASE_0_5)
  if (build === null) return t.skip(NO_EARLIER_BUILD)
  const options = { ...SMALL, flags: SKIPPING_CLOCK, main: programIn(build) }
  await LocalCluster.run(options, async cluster => {
    await moveLargeElements(cluster)
    await eventually(async () => /OOM/.test(await tryAdd(cluster)))
    await cluster.node(1).terminate()
    cluster.node(1).start()
    await cluster.awaitReady()
    const { code, text } = await slotcast(
      'ctl',
      'upgrade',
      '--apply',
      '--address',
      cluster.grpcAddress(1),
    )
    assert.equal(code, 0, text)
    await eventually(async () => ADDED.test(await tryAdd(cluster)))
    cluster.node(1).signal('SIGUSR2')
    await eventually(async () => (await gauge(cluster, 'producers')) === 0)
  })
})
