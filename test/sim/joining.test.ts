// Nodes join, and nodes that do not belong are refused.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OperationalError } from '../../src/base/errors.ts'
import type { JoinAnswer } from '../../src/base/roster.ts'
import type { NodeId } from '../../src/base/types.ts'
import { variants } from '../support/full.ts'
import { DATA_DIR } from './cluster.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import { SHELF } from './fake-disk.ts'
import { JOIN_TOKEN } from './node-config.ts'

const FOUNDERS = [1, 2, 3]

function healthOf({ cluster }: ElasticScenario, id: NodeId): string {
  const { node } = cluster.machine(id)
  return node === null ? 'down' : (node.ready() ?? 'ready')
}

function awaitHealth(scenario: ElasticScenario, id: NodeId, said: RegExp): void {
  scenario.until(`n${id} says ${said}`, () => said.test(healthOf(scenario, id)))
}

function readmit(scenario: ElasticScenario, name: string): void {
  const { process, node } = scenario.cluster.machine(scenario.leaderOf(0))
  process?.deliver(0, 'readmit', () => node?.readmit(name, refusal => assert.equal(refusal, null)))
}

/** n4 is active, with the directory that the map names, and no other node was added. */
function awaitJoined(scenario: ElasticScenario): void {
  awaitHealth(scenario, 4, /^ready$/)
  scenario.until('n4 is active', () => scenario.map.nodes.get(4)?.state === 'active')
  assert.deepEqual([...scenario.map.nodes.keys()], [1, 2, 3, 4])
  assert.equal(scenario.map.nodes.get(4)?.incarnation, scenario.node(4).facts.incarnation)
  assert.ok(!scenario.cluster.machine(4).disk.paths().includes(`${DATA_DIR}/joining`))
}

test('join-cut-off-at-each-step: the power of the new node fails before each change of its disk', () => {
  let step = 0
  for (let isWhole = false; !isWhole; step += 1) {
    const scenario = new ElasticScenario(`join ${step}`)
    const { cluster } = scenario
    const machine = cluster.addMachine()
    let left = step
    machine.diskTroubled = true
    machine.disk.faults.before = () => {
      if (left-- <= 0) throw new OperationalError('DISK', 'the power fails')
    }
    cluster.start(4)
    scenario.until('n4 runs or has ended', () => machine.up || machine.process === null)
    isWhole = machine.up
    machine.disk.faults.before = null
    cluster.crash(4, 'kill')
    machine.disk.crash()
    machine.diskTroubled = false
    cluster.start(4)
    awaitJoined(scenario)
  }
  assert.ok(step > 15, `only ${step} steps`)
})

test('join-cut-off-at-each-step: the asked node, the meta leader or all nodes die', () => {
  for (const victims of variants(['asked', 'all'] as const)) {
    for (const step of ['proposed', 'applied', 'answered', 'learner'] as const) {
      const scenario = new ElasticScenario(`${victims} ${step}`)
      const { cluster } = scenario
      scenario.settle()
      const leader = scenario.leaderOf(0)
      const meta = scenario.replica(leader, 0)?.raft
      const last = meta?.lastIndex
      scenario.joinLater()
      const steps = {
        proposed: () => meta?.lastIndex !== last,
        applied: () => scenario.map.nodes.has(4),
        answered: () => cluster.machine(4).up,
        learner: () => scenario.map.meta.members.learners.includes(4),
      }
      scenario.until(step, steps[step])
      const dead = victims === 'all' ? cluster.nodes : [1, leader]
      for (const id of dead) cluster.crash(id, 'power')
      scenario.pass(3_000)
      for (const id of dead) cluster.start(id)
      awaitJoined(scenario)
    }
  }
})

// A simulated machine runs one process. test/chaos/joining.test.ts starts a clone beside its original.
test('empty-disk-old-copy-clone-removed-node', () => {
  const scenario = new ElasticScenario('refusals')
  const { cluster } = scenario
  const machine = cluster.machine(scenario.join())
  const restart = (change: () => void): void => {
    cluster.crash(4, 'kill')
    change()
    cluster.invariants.damaged(4)
    cluster.start(4)
  }
  const isLinked = (): boolean => FOUNDERS.some(id => scenario.node(id).turn.isUp(4))
  scenario.drain(3)
  scenario.meta({ kind: 'STATE', node: 3, state: 'active', reason: '' })
  scenario.add(scenario.client())
  const old = machine.disk.clone(SHELF)
  restart(() => {})
  scenario.add(scenario.client())
  scenario.settle()

  restart(() => machine.disk.restore(old, 'blocks'))
  awaitHealth(scenario, 4, /is a copy or an old one/)
  scenario.settle()

  restart(() => machine.wipe())
  awaitHealth(scenario, 4, /another data directory.*ctl readmit n4/)
  scenario.pass(3_000)
  assert.ok(!isLinked())
  readmit(scenario, 'n4')
  awaitJoined(scenario)
  scenario.settle()

  const member = machine.disk.clone(SHELF)
  scenario.drain(4)
  scenario.remove(4)
  scenario.pass(3_000)
  for (const change of [
    () => {},
    () => machine.disk.restore(member, 'blocks'),
    () => machine.wipe(),
  ]) {
    restart(change)
    scenario.until('n4 has ended', () => isLinked() || machine.process === null)
    assert.ok(!isLinked())
  }
  assert.equal(scenario.read(scenario.client()).length, 2)
  scenario.finish()
})

test('a node that was away finds its cluster, although all nodes that it knew are gone', () => {
  const scenario = new ElasticScenario('all founders gone')
  const { cluster } = scenario
  scenario.add(scenario.client())
  const away = scenario.join()
  scenario.drain(away)
  cluster.crash(away, 'power')
  for (const _ of FOUNDERS) scenario.join()
  for (const founder of FOUNDERS) {
    scenario.drain(founder)
    scenario.remove(founder)
  }
  for (const id of cluster.members) cluster.crash(id, 'power')
  for (const id of cluster.members) cluster.start(id)
  scenario.settle()
  assert.deepEqual([...scenario.node(away).map().nodes.keys()], [4, 5, 6, 7])
  assert.equal(scenario.read(scenario.client()).length, 1)
})

test('the only founder returns empty, and founds no second cluster', () => {
  const scenario = new ElasticScenario('only founder', { nodes: 1, replicas: 1 })
  const { cluster } = scenario
  const others = [scenario.join(), scenario.join()]
  scenario.meta({ kind: 'SET', settings: { replicas: 3 } })
  scenario.add(scenario.client())
  scenario.settle()
  cluster.crash(1, 'kill')
  cluster.machine(1).wipe()
  cluster.invariants.damaged(1)
  cluster.start(1, others)
  awaitHealth(scenario, 1, /another data directory/)
  scenario.pass(3_000)
  assert.equal(scenario.node(1).map().epoch, 0)
  readmit(scenario, 'n1')
  scenario.settle()
  cluster.crash(2, 'kill')
  assert.equal(scenario.read(scenario.client()).length, 1)
})

test('a new node gets the address of a member only while that is down', () => {
  const scenario = new ElasticScenario('same address')
  const { facts } = scenario.node(3)
  const ask = (node: NodeId): string => {
    const answers: JoinAnswer[] = []
    const own = { node, incarnation: 'e'.repeat(32), levelMin: 1, levelMax: 255 }
    const request = { ...facts, ...own, token: JOIN_TOKEN, cluster: 'sim' }
    const admit = (): void => scenario.node(1).admit(request, answer => answers.push(answer))
    scenario.cluster.machine(1).process?.deliver(0, 'join', admit)
    scenario.until('n1 answers', () => answers.length > 0)
    const answer = answers[0] as JoinAnswer
    return answer.kind === 'admitted' ? `n${answer.node}` : answer.reason
  }
  scenario.settle()
  for (const node of [0, 3, 4]) assert.match(ask(node), /^n3 is already running/)
  scenario.cluster.crash(3, 'kill')
  scenario.pass(3_000)
  assert.equal(ask(0), 'n3')
  // The removal of n3 waits for a node that can take its replicas.
  scenario.meta({ kind: 'STATE', node: 3, state: 'lost', reason: '', removeWhenEmpty: true }, 1)
  scenario.cluster.addMachine()
  assert.equal(ask(0), 'n4')
})
