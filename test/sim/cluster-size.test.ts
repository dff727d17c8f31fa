// What a busy node does only because its cluster is large, in counts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { META_SHARD } from '../../src/base/types.ts'
import { Scenario } from './scenario.ts'

const NODES = 12
const SECONDS = 10

test('busy nodes that share no data shard exchange little more than their status', () => {
  const scenario = new Scenario('twelve nodes', { nodes: NODES, shards: NODES })
  const { cluster, scheduler } = scenario
  const client = scenario.client()
  const keys = partitionKeysOf('key', NODES)
  scenario.pass(5_000)
  const metas = cluster.machines.flatMap(({ node }) =>
    [...(node?.replicas() ?? [])].filter(({ shard }) => shard === META_SHARD),
  )
  const groups = cluster.map.allShards().map(({ voters }) => voters)
  const counts = new Map<string, number>()
  cluster.network.filters.push((from, to, envelope) => {
    if (!groups.some(voters => voters.includes(from) && voters.includes(to)))
      counts.set(`n${from} to n${to}`, (counts.get(`n${from} to n${to}`) ?? 0) + 1)
    return envelope
  })
  for (const key of keys) scenario.ask(client, ['SET', key, 'v'])
  scenario.pass(1_000)
  counts.clear()
  for (const end = scheduler.now + SECONDS * 1_000_000; scheduler.now < end; scenario.pass(30)) {
    keys.push(keys.shift() as string)
    assert.equal(scenario.ask(client, ['SET', keys[0] as string, 'v']).outcome, 'ok')
    for (const { raft, isVoter } of metas)
      assert.ok(raft.silence <= (isVoter ? 4 : 12), `${raft.silence} ticks without a heartbeat`)
  }
  assert.ok(counts.size > NODES)
  // In a second: two with the status, one for pub/sub, and two answers of a learner of the meta shard.
  for (const [link, count] of counts) assert.ok(count <= 5.5 * SECONDS, `${link}: ${count}`)
  const view = cluster.machine(1).node?.view().shards.get(META_SHARD)
  assert.equal(view?.learnersInSync.length, NODES - 5)
})
