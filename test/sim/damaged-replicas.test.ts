// Replicas that find out at a bad moment that they cannot be counted on.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import type { NodeId } from '../../src/base/types.ts'
import type { Requester } from '../../src/replica/ports.ts'
import type { Replica } from '../../src/replica/replica.ts'
import { DATA_DIR } from './cluster.ts'
import { Scenario } from './scenario.ts'

function addMany(scenario: Scenario, count: number): void {
  const client = scenario.client()
  for (let i = 0; i < count; i += 1) assert.equal(scenario.add(client).outcome, 'ok')
}

function replicaOf(scenario: Scenario, node: NodeId): Replica<unknown> {
  const replica = [...(scenario.cluster.machine(node).node?.replicas() ?? [])].find(
    ({ shard }) => shard === 1,
  )
  assert.ok(replica !== undefined)
  return replica
}

/** Does `work` in the process of `node`. */
function within(scenario: Scenario, node: NodeId, work: () => void): void {
  let isDone = false
  scenario.cluster.machine(node).process?.deliver(0, 'test', () => {
    work()
    isDone = true
  })
  scenario.until('it is done', () => isDone)
}

for (const damage of ['old', 'lost', 'forked'] as const) {
  test(`damaged-leader: a leader that turns out to be ${damage} steps down and answers who asked it`, () => {
    const scenario = new Scenario(`leader is ${damage}`, { nodes: 5, replicas: 5 })
    const { cluster } = scenario
    addMany(scenario, 5)
    const leader = scenario.leader()
    // An old replica would wait for the word of this one.
    const away = scenario.followers()[0] as NodeId
    cluster.crash(away, 'kill')
    const replica = replicaOf(scenario, leader)
    const answers: string[] = []
    const requester: Requester<unknown> = {
      closed: false,
      answer: () => answers.push('done'),
      fail: (_tag, why) => answers.push(why),
    }
    const args = Argv.of('SADD', 'scenario-of-a-set', 'x')
    within(scenario, leader, () => {
      assert.equal(replica.requests.propose(requester, 1, args, null, true), null)
      cluster.invariants.damaged(leader)
      replica.markDamaged(damage, 'a test')
    })
    scenario.until('who asked has an answer', () => answers.length === 1, 10_000)
    assert.equal(replica.isLeader, false)
    within(scenario, leader, () =>
      assert.equal(replica.requests.propose(requester, 2, args, null, true), 'not-leader'),
    )
    addMany(scenario, 5)
    if (damage === 'forked') return
    scenario.until('it is repaired', () => replica.damage === null)
    cluster.start(away)
    assert.equal(scenario.read(scenario.client()).length, 10)
    scenario.finish()
  })
}

test('damaged-ahead: a replica that lost its log in a term above its leader is repaired', () => {
  const scenario = new Scenario('ahead')
  const { cluster } = scenario
  addMany(scenario, 5)
  const leader = scenario.leader()
  const ahead = scenario.followers()[0] as NodeId
  scenario.pass(500)
  // It stands for election, and nobody hears of it.
  let isCut = true
  cluster.network.filters.push((from, _to, envelope) =>
    isCut && from === ahead ? { ...envelope, messages: [] } : envelope,
  )
  const { term } = replicaOf(scenario, leader)
  within(scenario, leader, () => replicaOf(scenario, leader).transferLeader(ahead))
  const durable = (): number =>
    cluster.machine(ahead).node?.storage.shard(1).initialState().hardState.term ?? 0
  scenario.until('it is in a term of its own', () => durable() > term)
  cluster.crash(ahead, 'kill')
  isCut = false
  const machine = cluster.machine(ahead)
  const segment = machine.disk.paths().find(path => path.startsWith(`${DATA_DIR}/wal/`)) as string
  machine.disk.flipBit(segment, 8 * 300)
  machine.damaged = true
  cluster.invariants.damaged(ahead)
  // The leader gives up handing over.
  scenario.pass(2_000)
  addMany(scenario, 5)
  assert.equal(replicaOf(scenario, leader).term, term, 'the leader knows nothing of it')
  cluster.start(ahead)
  assert.equal(machine.node?.storage.shard(1).damage, 'lost')
  scenario.until('it is repaired', () => machine.node?.ready() === null)
  assert.equal(scenario.read(scenario.client()).length, 10)
  scenario.finish()
})
