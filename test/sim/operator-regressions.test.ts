// Scenarios for bugs that seeds with an operator have found, and for planted ones that seeds seldom meet.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Argv } from '../../src/base/argv.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../src/base/payload.ts'
import { META_SHARD } from '../../src/base/types.ts'
import { nodeInfoOf } from '../../src/node/options.ts'
import { bootstrapCommand, MetaMachine, readmitCommand } from '../../src/topology/meta-machine.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import { MOVING, MoveScenario, SOURCE } from './move-scenario.ts'
import { configOf } from './node-config.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { openWork } from './unsettled.ts'

test('a node that is removed before its learner is reported leaves the meta shard', () => {
  const scenario = new ElasticScenario('unreported learner')
  const leader = scenario.replica(scenario.leaderOf(META_SHARD), META_SHARD)
  const node = scenario.joinLater()
  scenario.until('the learner is proposed', () => leader?.raft.hasPendingConf === true)
  scenario.meta({ kind: 'REMOVE', node })
  scenario.settle()
})

test('a node that is removed while it repeats its join is told so, and stays down', () => {
  const scenario = new ElasticScenario('removed while joining')
  const { cluster } = scenario
  const node = scenario.joinLater()
  scenario.until('the join is applied', () => scenario.map.nodes.has(node))
  cluster.crash(node, 'kill')
  scenario.pass(100)
  for (const { disk } of cluster.machines.slice(0, 3)) disk.faults.latency = () => 20
  cluster.askMeta(scenario.leaderOf(META_SHARD), { kind: 'REMOVE', node }, () => {})
  cluster.start(node)
  scenario.pass(3_000)
  const { process, lives } = cluster.machine(node)
  assert.deepEqual([process, lives], [null, 2])
})

test('a leader whose map is older than its machine writes nothing to a slot that has left', () => {
  const scenario = new MoveScenario('old map, dropped slot')
  scenario.lead(META_SHARD, 3)
  const feed = scenario.starve(META_SHARD, [1])
  scenario.begin()
  scenario.reach('dropped')
  scenario.replica(scenario.leaderOf(SOURCE), SOURCE)?.transferLeader(1)
  scenario.until('n1 leads', () => scenario.replica(1, SOURCE)?.isLeader === true)
  scenario.pass(10)
  const client = scenario.client()
  client.prefer(MOVING, 1)
  scenario.addLater(client, MOVING)
  scenario.pass(100)
  feed()
  scenario.until('the append is answered', () => client.open === 0)
  scenario.finishMove()
})

test('a learner of an idle shard gets a new snapshot, and votes only when it has that', () => {
  const storage = { ...PLAIN_KNOBS.storage, snapshotLogBytes: 1_000, logTailBytes: 0 }
  const scenario = new ElasticScenario('idle shard', { nodes: 4, storage })
  const client = scenario.client()
  while (scenario.node(scenario.leader()).storage.shard(1).firstIndex() === 1) scenario.add(client)
  scenario.cluster.machine(4).process?.pause()
  scenario.meta({ kind: 'CHANGE', shard: 1, add: 4, remove: 3, reason: 'test' })
  scenario.pass(1_000)
  scenario.cluster.machine(4).process?.resume()
  scenario.settle()
  assert.deepEqual(scenario.map.shard(1)?.voters.toSorted(), [1, 2, 4])
  scenario.finish()
})

test('a node readmitted at level 1 has the same record, byte for byte, after a snapshot', () => {
  const [applied, restored] = [new MetaMachine(), new MetaMachine()]
  const apply = ({ buffer, start, end }: Argv, index: number): void => {
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), buffer.subarray(start, end)])
    writePayloadHeader(payload, 0, 1)
    applied.begin(payload, index, null)
  }
  const nodes = [nodeInfoOf(configOf(PLAIN_KNOBS, 1, ''), 'old')]
  apply(bootstrapCommand({ clusterId: 'c', nodes, shards: [] }), 1)
  apply(readmitCommand({ id: 1, incarnation: 'new', instead: 'old' }), 2)
  const writer = restored.restore()
  writer.write(applied.snapshot().next(Infinity) as Uint8Array)
  writer.finish()
  assert.equal(JSON.stringify(restored.map.nodes.get(1)), JSON.stringify(applied.map.nodes.get(1)))
})

test('nobody-left-to-ask: a new node whose only address is that of a removed node is given others', () => {
  const scenario = new ElasticScenario('nobody left to ask', { nodes: 1, replicas: 1 })
  const { cluster } = scenario
  const late = cluster.addMachine().id
  scenario.join()
  scenario.meta({
    kind: 'STATE',
    node: 1,
    state: 'draining',
    reason: 'test',
    removeWhenEmpty: true,
  })
  scenario.until('n1 is removed', () => scenario.map.removed.has(1))
  scenario.pass(1_000)
  cluster.start(late)
  cluster.redirectJoins()
  scenario.until('it is active', () => scenario.map.nodes.get(late)?.state === 'active')
})

test('two-clocks-two-plans: placement has settled when the controller has no step, whatever another node plans', () => {
  const scenario = new ElasticScenario('two clocks', { nodes: 2, shards: 2, replicas: 1 })
  const { cluster } = scenario
  cluster.machine(1).clock.offset = -939_000
  scenario.pass(5_000)
  scenario.meta({ kind: 'CHANGE', shard: 2, add: 1, remove: 2, reason: 'test' })
  scenario.pass(5_000)
  const plans = [1, 2].map(id => scenario.node(id).control.plan(null).steps.length)
  assert.deepEqual([plans, scenario.leaderOf(META_SHARD)], [[0, 1], 1])
  assert.equal(openWork(cluster, [1, 2]), null)
})

test('refused-by-the-removed: the last voter is elected although it forgot that the other has left', () => {
  const scenario = new ElasticScenario('refused by the removed', { nodes: 2, replicas: 1 })
  const { cluster } = scenario
  const stays = scenario.leaderOf(META_SHARD)
  const leaves = stays === 1 ? 2 : 1
  const raftOn = (id: number) => scenario.replica(id, META_SHARD)?.raft
  const { faults } = cluster.machine(stays).disk
  const { latency } = faults
  faults.latency = () => 20
  scenario.meta({ kind: 'CHANGE', shard: META_SHARD, add: null, remove: leaves, reason: 'test' })
  scenario.until('the voter knows that it has left', () => raftOn(leaves)?.conf.voters.length === 1)
  const durable = () => scenario.node(stays).storage.shard(META_SHARD).lastIndex()
  scenario.until('its log is the longer one', () => (raftOn(leaves)?.lastIndex ?? 0) > durable())
  cluster.crash(stays, 'power-hard')
  faults.latency = latency
  scenario.pass(100)
  cluster.start(stays)
  scenario.until('the node has started', () => raftOn(stays) !== undefined)
  scenario.pass(1)
  assert.equal(raftOn(stays)?.conf.voters.length, 2)
  scenario.leaderOf(META_SHARD)
  scenario.settle()
})
