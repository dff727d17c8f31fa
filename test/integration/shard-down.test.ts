// `slotcast ctl` and the HTTP API on partitioned queues that have lost their list, or one of five shards.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { slotOfKey } from '../../src/base/slot.ts'
import { topologyOf } from '../../src/cli/ctl/calls.ts'
import { type Client, connect } from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { run, SLOTCAST } from './ctl-process.ts'

const PARTITIONS = 12
const WITHIN_MS = 60_000
/** The commands gave up after 16 and 18 s. */
const ANSWER_MS_MAX = 14_000

/** Each partition gets a dead job and a waiting one. */
async function fill(client: Client, name: string): Promise<void> {
  await client.queue(name, { partitions: PARTITIONS }).configure({ maxDeliveries: 1 })
  const fillOne = async (key: string): Promise<void> => {
    const id = await client.command('XADD', key, '*', 'data', '1')
    await client.command('XREADGROUP', 'GROUP', 'workers', 'w', 'STREAMS', key, '>')
    await client.command('XNACK', key, 'workers', 'FATAL', 'IDS', '1', `${id}`)
    await client.command('XADD', key, '*', 'data', '2')
  }
  await Promise.all(partitionKeysOf(name, PARTITIONS).map(fillOne))
}

async function siteOf(cluster: LocalCluster) {
  await cluster.awaitHome()
  const { shards } = await topologyOf(cluster.grpcAddress(1))
  const shardOf = (key: string) =>
    shards.find(({ ranges }) =>
      ranges.some(({ first, last }) => first <= slotOfKey(key) && slotOfKey(key) <= last),
    )
  // Two nodes that share only one shard. The asked node has no replica of it.
  const pairs = shards.flatMap(({ replicaNodeIds: [a, b, c] }) => [
    [a, b],
    [a, c],
    [b, c],
  ])
  const sharedBy = pair => shards.filter(each => pair.every(n => each.replicaNodeIds.includes(n)))
  const victims = pairs.find(pair => sharedBy(pair).length === 1) ?? assert.fail('no such pair')
  const [down] = sharedBy(victims)
  const asked = cluster.nodes.find(({ number }) => !down.replicaNodeIds.includes(`n${number}`))
  const address = cluster.grpcAddress(asked.number)
  const ctl = (line: string) =>
    run([SLOTCAST, 'ctl', ...line.split(' ')], { SLOTCAST_ADDRESS: address })
  const get = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${cluster.httpPort(asked.number)}/v1/${path}`)
    return { status: response.status, ...(await response.json()) }
  }
  return { shardOf, victims, down, address, ctl, get }
}

type Site = Awaited<ReturnType<typeof siteOf>>

async function checkHealth({ ctl, get }: Site): Promise<void> {
  const [health, streams] = await Promise.all([ctl('health'), ctl('streams lost*')])
  assert.notEqual(health.code, 0)
  assert.match(health.stdout, /Stuck: queue lost: The queue has 12 partitions with 12 jobs/)
  assert.match(streams.stdout, /^lost +stream +12 .* 12, no list$/m)
  const finding = { key: 'lost', cause: 'no-list', partitions: 12 }
  assert.partialDeepStrictEqual((await get('findings')).findings[0], finding)
  const [cure] = /configure-queue lost --partitions 12$/m.exec(health.stdout)
  assert.match((await ctl(cure)).stdout, /waiting +12\n/)
  assert.ok((await get('findings')).findings.every(({ cause }) => cause !== 'no-list'))
}

async function checkLists({ shardOf, down, ctl, get }: Site, name: string): Promise<void> {
  const keys = partitionKeysOf(name, PARTITIONS)
  const lost = keys.flatMap((key, index) => (shardOf(key) === down ? index : []))
  const served = keys.flatMap((_, index) => (lost.includes(index) ? [] : `${index}`))
  const why = `no answer from shard ${down.shardId}, with partitions ${lost.join(', ')}`
  const missing = lost.map(index => `partition ${index}`)
  const printed = async (line: string, isByTime = false): Promise<void> => {
    const began = performance.now()
    const { code, stdout, stderr } = await ctl(line)
    assert.ok(performance.now() - began < ANSWER_MS_MAX, line)
    assert.equal(code, 10, stderr)
    const listed = [...new Set(stdout.match(/(?<=\d@)\d+/g))]
    assert.deepEqual(isByTime ? listed.toSorted((a, b) => +a - +b) : listed, served, stdout)
    const ends = stdout.match(/(?<=^dead:)\d+/gm) ?? []
    if (isByTime) assert.deepEqual(ends, ends.toSorted().reverse(), stdout)
    assert.ok(stdout.endsWith(`\nThis list is partial: ${why}.\n`), stdout)
  }
  const fetched = async (path: string, field: string): Promise<void> => {
    const [page, whole] = await Promise.all([get(`${path}&allowPartial=true`), get(path)])
    assert.deepEqual([page[field]?.length, page.missing], [served.length, missing], page.error)
    assert.deepEqual([whole.status, whole.error.split('. ')[0]], [503, why])
  }
  await Promise.all([
    printed(`dead-letters ${name} workers`),
    printed(`jobs ${name} dead`, true),
    fetched(`streams/${name}/groups/workers/dead-letters?count=50`, 'entries'),
    fetched(`streams/${name}/jobs?state=waiting`, 'jobs'),
  ])
}

test('partitioned queues in the tools of operators', { timeout: 300_000, skip: ONLY_FULL }, t =>
  LocalCluster.run({ nodes: 5 }, async cluster => {
    const site = await siteOf(cluster)
    const { shardOf, victims, down, address, ctl, get } = site
    const names = Array.from({ length: 50 }, (_, i) => `orders${i}`)
    const [homeless, plain] = names.filter(name => shardOf(name) === down)
    const queues = [names.find(name => shardOf(name) !== down), homeless]
    const client = await connect(cluster.grpcAddress(Number(victims[0].slice(1))))
    try {
      for (const name of [...queues, 'lost']) await fill(client, name)
      await client.queue(plain).configure({ maxDeliveries: 1 })
      await client.command('DEL', 'lost')
    } finally {
      await client.close()
    }

    await t.test('health names partitions without a list, and its cure works', () =>
      checkHealth(site),
    )

    for (const name of victims) await cluster.node(Number(name.slice(1))).kill()
    const isOneDown = async () => {
      const leaders = (await topologyOf(address)).shards.map(({ leaderNodeId }) => leaderNodeId)
      return leaders.filter(leader => leader === '' || victims.includes(leader)).length === 1
    }
    await until(isOneDown, 'the other shards have leaders', WITHIN_MS, 100)

    await t.test('lists give the partitions that answer', () =>
      Promise.all(queues.map(name => checkLists(site, name))),
    )

    await t.test('the error for a plain queue names the shard, and no list is missed', async () => {
      const [letters, ...others] = await Promise.all([
        ctl(`dead-letters ${plain} workers`),
        get(`streams/${plain}/groups/workers/dead-letters`),
        get(`streams/${plain}/jobs?state=dead`),
      ])
      for (const text of [letters.stderr, ...others.map(({ error }) => error)])
        assert.match(text, new RegExp(`shard ${down.shardId}\\b`))
      assert.ok((await get('findings')).findings.every(({ cause }) => cause !== 'no-list'))
    })
  }),
)
