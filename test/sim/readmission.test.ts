// Nodes that lost their data directories, and operators who take them back.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { fullTest } from '../support/full.ts'
import { type FakeDisk, SHELF } from './fake-disk.ts'
import type { FaultName, Knobs } from './knobs.ts'
import { runSeed } from './run.ts'
import { Scenario } from './scenario.ts'

const SECOND = 1_000_000

function addMany(scenario: Scenario, count: number): void {
  const client = scenario.client()
  for (let i = 0; i < count; i += 1) assert.equal(scenario.add(client).outcome, 'ok')
}

function healthOf(scenario: Scenario, node: NodeId): string {
  return scenario.cluster.machine(node).node?.ready() ?? 'ready'
}

/** What each node answers an operator who wants `name` back. */
function readmit(scenario: Scenario, name: string): (string | null)[] {
  const answers: (string | null)[] = []
  const up = scenario.cluster.machines.filter(machine => machine.up)
  for (const { process, node } of up)
    process?.deliver(0, 'readmit', () => node?.readmit(name, answer => answers.push(answer)))
  scenario.until('all have answered', () => answers.length === up.length)
  return answers
}

function fail(scenario: Scenario, node: NodeId): void {
  scenario.cluster.crash(node, 'kill')
  scenario.cluster.machine(node).wipe()
  scenario.cluster.invariants.damaged(node)
}

test('readmitted: a node that lost its disk is let in again, and then the next may go', () => {
  const scenario = new Scenario('readmitted')
  const { cluster } = scenario
  const allReady = (): void =>
    scenario.until('all are ready', () =>
      cluster.nodes.every(id => healthOf(scenario, id) === 'ready'),
    )
  addMany(scenario, 10)
  for (const lost of [2, 3, 2]) {
    fail(scenario, lost)
    scenario.pass(2_000)
    addMany(scenario, 5)
    assert.ok(
      readmit(scenario, `n${lost}`).some(answer =>
        /has not asked|has the data dir/.test(answer ?? ''),
      ),
    )
    cluster.start(lost)
    scenario.until('it knows the way', () =>
      /slotcast ctl readmit n/.test(healthOf(scenario, lost)),
    )
    scenario.pass(5_000)
    assert.match(healthOf(scenario, lost), /slotcast ctl readmit n/, 'nobody takes it back unasked')
    assert.equal(readmit(scenario, `n${lost}`).filter(answer => answer === null).length, 1)
    allReady()
    // Also after a restart it is a member like any other, and is not repaired once more.
    cluster.crash(lost, 'power')
    cluster.start(lost)
    allReady()
  }
  // What it was given counts: without n1 the two that came back have everything.
  cluster.crash(1, 'kill')
  scenario.pass(3_000)
  assert.equal(scenario.read(scenario.client()).length, 25)
  cluster.start(1)
  allReady()
  scenario.finish()
})

test('readmitted-alone: who came back empty elects nobody who lacks what it had acknowledged', () => {
  const scenario = new Scenario('readmitted alone')
  const { cluster } = scenario
  addMany(scenario, 5)
  const leader = scenario.leader()
  const [behind, lost] = scenario.followers() as [NodeId, NodeId]
  let isLate = true
  cluster.network.filters.push((_from, to, envelope) => {
    if (!isLate || to !== behind) return envelope
    const messages = envelope.messages.filter(
      ({ shard, message }) => shard === 0 || message.type !== 'append',
    )
    return { ...envelope, messages }
  })
  // On the disks of the leader and of the one that is lost next.
  addMany(scenario, 5)
  fail(scenario, lost)
  cluster.start(lost)
  scenario.until('it knows the way', () => /readmit/.test(healthOf(scenario, lost)))
  scenario.until('it is taken back', () => readmit(scenario, `n${lost}`).includes(null))
  const replicasOf = (node: NodeId) => [...(cluster.machine(node).node?.replicas() ?? [])]
  scenario.until('it has a replica', () => replicasOf(lost).length === 2)
  cluster.crash(leader, 'kill')
  isLate = false
  scenario.pass(15_000)
  for (const node of [behind, lost])
    assert.ok(
      !replicasOf(node).some(({ shard, isLeader }) => shard === 1 && isLeader),
      `n${node} leads`,
    )
  cluster.start(leader)
  scenario.until('all are ready', () =>
    cluster.nodes.every(id => healthOf(scenario, id) === 'ready'),
  )
  assert.equal(scenario.read(scenario.client()).length, 10)
  scenario.finish()
})

test('readmit-refused: who is up, unknown, or not there is not let in', () => {
  const scenario = new Scenario('refused')
  const said = (name: string): string => readmit(scenario, name).join('\n')
  assert.match(said('n2'), /n2 is up, and needs no readmission/)
  assert.match(said('n2'), /n\d leads the map: ask there/)
  assert.match(said('n9'), /there is no node n9/)
  scenario.cluster.crash(2, 'kill')
  scenario.pass(2_000)
  assert.match(said('n2'), /n2 has the data directory that the cluster knows/)
})

test('readmit-majority: two nodes that both lost their directories decide nothing about the cluster', () => {
  const scenario = new Scenario('two lost')
  const { cluster } = scenario
  // Both vote as new nodes do, in terms in which they had voted. A majority of the disks is gone.
  cluster.invariants.mute()
  addMany(scenario, 10)
  const kept = cluster.machine(3).disk.clone(SHELF)
  for (const lost of [2, 3]) {
    fail(scenario, lost)
    cluster.start(lost)
  }
  scenario.pass(10_000)
  for (const answer of readmit(scenario, 'n2')) assert.match(answer ?? '', /takes a majority/)
  assert.ok(cluster.machine(1).up, 'who has everything lives')
  // One of the two is found again.
  cluster.crash(3, 'kill')
  cluster.machine(3).disk.restore(kept, 'blocks')
  cluster.start(3)
  scenario.until('n2 hears of the others', () => /empty this one/.test(healthOf(scenario, 2)))
  fail(scenario, 2)
  cluster.start(2)
  scenario.until('n2 is taken back', () => readmit(scenario, 'n2').includes(null))
  scenario.until('all are ready', () =>
    cluster.nodes.every(id => healthOf(scenario, id) === 'ready'),
  )
  assert.equal(scenario.read(scenario.client()).length, 10)
  scenario.finish()
})

test('readmit-filled: a lost directory that turns up again is not taken in place of the new one', () => {
  const scenario = new Scenario('filled')
  const { cluster } = scenario
  const { disk } = cluster.machine(2)
  const isReady = (): boolean => cluster.nodes.every(id => healthOf(scenario, id) === 'ready')
  addMany(scenario, 10)
  const lost = disk.clone(SHELF)
  fail(scenario, 2)
  cluster.start(2)
  scenario.until('it is taken back', () => readmit(scenario, 'n2').includes(null))
  scenario.until('all are ready', isReady)
  addMany(scenario, 5)
  const change = (image: FakeDisk): void => {
    disk.restore(image, 'blocks')
    cluster.invariants.damaged(2)
    cluster.start(2)
  }
  cluster.crash(2, 'kill')
  const kept = disk.clone(SHELF)
  change(lost)
  const advice = /another data directory\. Start n2 with that one\. If it is lost, empty this one/
  scenario.until('it knows better', () => advice.test(healthOf(scenario, 2)))
  const refusal = /not empty: start n2 with the right one/
  scenario.until('it is refused', () => refusal.test(readmit(scenario, 'n2').join('\n')))
  scenario.pass(5_000)
  assert.ok(cluster.machine(2).up, 'it lives')
  cluster.crash(2, 'kill')
  change(kept)
  scenario.until('all are ready again', isReady)
  scenario.finish()
})

fullTest('disks are lost again and again, and taken back, under other faults', () => {
  const faults = new Map<FaultName, number>([
    ['wipe', 2 * SECOND],
    ['kill', 3 * SECOND],
    ['partition', 3 * SECOND],
    ['transfer', SECOND],
  ])
  const adjust = (knobs: Knobs): Knobs => ({ ...knobs, nodes: 3, replicas: 3, faults })
  let wipes = 0
  for (let seed = 1; seed <= 4; seed += 1) {
    const { failure, counts, scenario } = runSeed(seed, { adjust, isOperated: false })
    assert.equal(failure, null, `seed ${seed}: ${failure}\n${scenario.slice(-30).join('\n')}`)
    wipes += counts.get('wipe') ?? 0
  }
  assert.ok(wipes > 4, `${wipes} disks were lost`)
})
