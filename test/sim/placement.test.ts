// The controller in a running cluster: repairs, drains, maintenance, the number of replicas, and a rebalance.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { countSlots } from '../../src/topology/slot-ranges.ts'
import { variants } from '../support/full.ts'
import { state } from '../unit/topology/rig.ts'
import { ElasticScenario } from './elastic-scenario.ts'

const KEYS = [...'abcdefgh']

function write(scenario: ElasticScenario): void {
  const client = scenario.client()
  for (const key of KEYS) {
    client.prefer(key, scenario.leader(key))
    assert.equal(scenario.add(client, key).outcome, 'ok')
  }
}

/** The nodes of each shard, the meta shard first. */
function voters({ map }: ElasticScenario): string {
  return map
    .allShards()
    .map(shard => shard.voters.toSorted().join(''))
    .join(' ')
}

function ledBy(scenario: ElasticScenario, node: NodeId): number[] {
  return [...scenario.node(node).replicas()]
    .filter(replica => replica.isLeader)
    .map(replica => replica.shard)
}

test('two-of-five-dead-then-three-replicas: the number follows the setting, and the dead voters go', () => {
  const scenario = new ElasticScenario('two-of-five', { nodes: 5, shards: 2, replicas: 5 })
  write(scenario)
  scenario.meta({ kind: 'SET', settings: { replaceAfterMs: 10_000 } })
  scenario.cluster.crash(1, 'kill')
  scenario.until('n1 is lost', () => scenario.map.nodes.get(1)?.state === 'lost')
  scenario.cluster.crash(4, 'kill')
  scenario.pass(3_000)
  assert.equal(voters(scenario), '12345 12345 12345')
  scenario.meta({ kind: 'SET', settings: { replicas: 3 } })
  scenario.settle()
  assert.equal(voters(scenario), '12345 235 235')
  for (const node of [1, 4]) scenario.meta({ ...state(node, 'lost'), removeWhenEmpty: true })
  scenario.settle()
  assert.deepEqual([voters(scenario), scenario.map.removed.size], ['235 235 235', 2])
  scenario.cluster.crash(2, 'kill')
  write(scenario)
  scenario.finish(KEYS)
})

test('drain-without-room-says-so: the replicas stay until a node joins', () => {
  const scenario = new ElasticScenario('drain-without-room', { shards: 2 })
  write(scenario)
  scenario.meta(state(1, 'draining'), 3)
  scenario.until('n1 leads nothing', () => ledBy(scenario, 1).length === 0)
  scenario.settle()
  assert.equal(voters(scenario), '123 123 123')
  for (const node of scenario.running) {
    const { obstacles } = scenario.node(node).control.plan(null)
    assert.deepEqual(
      obstacles.map(({ shard }) => shard),
      [0, 1, 2],
    )
    for (const { reason } of obstacles)
      assert.match(reason, /no node can take .* from n1.*add a node/)
  }
  assert.equal(scenario.tryMeta({ kind: 'REMOVE', node: 1 }).kind, 'refused')
  scenario.join()
  scenario.settle()
  assert.equal(voters(scenario), '234 234 234')
  scenario.remove(1)
  write(scenario)
  scenario.finish(KEYS)
})

test('one command replaces a machine that is gone', () => {
  const scenario = new ElasticScenario('machine-gone', { shards: 2 })
  write(scenario)
  scenario.join()
  scenario.cluster.crash(1, 'kill')
  scenario.meta({ ...state(1, 'lost'), removeWhenEmpty: true })
  scenario.until('n1 is removed', () => scenario.map.removed.has(1))
  assert.equal(voters(scenario), '234 234 234')
  scenario.finish(KEYS)
})

test('a node in maintenance keeps its replicas, and leads nothing until it is active', () => {
  const scenario = new ElasticScenario('maintenance', { shards: 4 })
  scenario.meta(state(1, 'maintenance'))
  scenario.until('n1 leads nothing', () => ledBy(scenario, 1).length === 0)
  for (let i = 0; i < 50; i += 1) {
    scenario.pass(100)
    assert.deepEqual(ledBy(scenario, 1), [])
  }
  write(scenario)
  scenario.meta(state(1, 'active'))
  scenario.until('n1 leads its shards', () => ledBy(scenario, 1).join() === '1,4')
  assert.ok(scenario.map.allShards().every(shard => shard.lastChange === 0))
  scenario.finish(KEYS)
})

test('a single node grows to five replicas, and shrinks to one on another node', () => {
  const scenario = new ElasticScenario('one-to-five', { nodes: 1, replicas: 1 })
  for (let i = 0; i < 4; i += 1) scenario.join()
  for (const replicas of [3, 5, 3, 1]) {
    write(scenario)
    scenario.meta({ kind: 'SET', settings: { replicas } })
    scenario.settle()
    assert.deepEqual(
      scenario.map.allShards().map(shard => shard.voters.length),
      [5, replicas],
    )
  }
  for (const node of [1, 2, 3, 4])
    scenario.meta({ ...state(node, 'draining'), removeWhenEmpty: true })
  scenario.settle()
  assert.equal(voters(scenario), '5 5')
  for (const key of KEYS) assert.equal(scenario.read(scenario.client(), key).length, 4)
})

for (const shards of variants([3, 10])) {
  test(`after a rebalance of ${shards} shards each of five nodes leads a fifth, although the controller died`, () => {
    const scenario = new ElasticScenario(`rebalance ${shards}`, { shards })
    write(scenario)
    scenario.join()
    scenario.join()
    scenario.meta({ kind: 'REBALANCE', movesSlots: true })
    scenario.pass(500)
    const controller = scenario.leaderOf(0)
    scenario.cluster.crash(controller, 'kill')
    scenario.cluster.start(controller)
    scenario.until('the rebalance ends', () => scenario.map.rebalance === null)
    for (const node of scenario.running) {
      const slots = countSlots(
        ledBy(scenario, node).flatMap(id => scenario.map.shard(id)?.ranges ?? []),
      )
      assert.ok(Math.abs(slots - 3_277) <= 2, `n${node} leads ${slots} slots`)
    }
    write(scenario)
    scenario.finish(KEYS)
  })
}
