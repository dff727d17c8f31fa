// A leader that cannot do its work hands over, and gets its shards back when it is well for a while.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { variants } from '../support/full.ts'
import type { Client } from './client.ts'
import { RedisClient } from './redis-client.ts'
import { KEY, PLAIN_KNOBS, Scenario } from './scenario.ts'

const NEVER = 1e9

/** Adds `count` entries. @returns the longest that one took, in ms */
function addAll(scenario: Scenario, client: Client, count: number): number {
  let longest = 0
  for (let i = 0; i < count; i += 1) {
    const { now } = scenario.scheduler
    const { outcome } = scenario.add(client)
    // One that was under way may end in doubt: its leader cannot know.
    if (outcome !== 'ok') assert.equal(outcome, 'info')
    longest = Math.max(longest, (scenario.scheduler.now - now) / 1_000)
  }
  return longest
}

function slow(scenario: Scenario, node: NodeId, ms: number): void {
  const { disk } = scenario.cluster.machine(node)
  disk.faults.latency = () => ms
}

for (const ms of [250, 700, 5_000, NEVER]) {
  test(`ill-leader-stays: a leader whose disk takes ${ms} ms a write hands over`, () => {
    const scenario = new Scenario(`slow disk ${ms}`)
    const client = scenario.client()
    addAll(scenario, client, 5)
    const leader = scenario.leader()
    slow(scenario, leader, ms)
    const begun = scenario.scheduler.now
    const longest = addAll(scenario, client, 30)
    const took = (scenario.scheduler.now - begun) / 1_000
    assert.notEqual(scenario.leader(), leader)
    assert.ok(took < 5_000, `30 writes took ${took} ms, the longest ${longest} ms`)
    // It does not come back while it is ill, nor at once when it is not.
    for (let i = 0; i < 20; i += 1) {
      scenario.pass(500)
      assert.notEqual(scenario.leader(), leader)
    }
    assert.ok(addAll(scenario, client, 5) < 100)
    if (ms === NEVER) {
      scenario.cluster.crash(leader, 'kill')
      scenario.cluster.machine(leader).mendDisk()
      scenario.cluster.start(leader)
    } else scenario.cluster.machine(leader).mendDisk()
    scenario.until('it leads again', () => scenario.leader() === leader, 60_000)
    addAll(scenario, client, 5)
    scenario.finish()
  })
}

for (const count of [1, 2]) {
  for (const since of variants([0, 4_000, 12_000])) {
    test(`a hung leader hands over ${since} ms after ${count} followers were slow for the second time`, () => {
      const scenario = new Scenario(`slow earlier ${count} ${since}`)
      const client = scenario.client()
      const leader = scenario.leader()
      const earlier = scenario.followers().slice(0, count)
      for (const rest of [20_000, since]) {
        for (const node of earlier) slow(scenario, node, 1_250)
        scenario.addLater(client)
        scenario.pass(2_500)
        for (const node of earlier) scenario.cluster.machine(node).mendDisk()
        scenario.pass(rest)
      }
      assert.equal(scenario.leader(), leader)
      slow(scenario, leader, NEVER)
      scenario.addLater(client)
      const within = since === 12_000 ? 2_000 : 5_000
      scenario.until('another node leads', () => scenario.leader() !== leader, within)
      assert.equal(scenario.add(scenario.client()).outcome, 'ok')
    })
  }
}

test('a hung leader steps down if no follower can get its last entries', () => {
  const storage = { ...PLAIN_KNOBS.storage, cacheBytes: 0 }
  const scenario = new Scenario('hung and ahead', { storage })
  const { network } = scenario.cluster
  const client = scenario.client()
  const leader = scenario.leader()
  network.partition([leader], scenario.followers())
  scenario.addLater(client)
  scenario.pass(100)
  slow(scenario, leader, NEVER)
  scenario.addLater(client)
  scenario.pass(100)
  network.heal()
  scenario.pass(8_000)
  assert.notEqual(scenario.leader(), leader)
  assert.ok(addAll(scenario, scenario.client(), 3) < 100)
})

test('a node that returns gets its shard back only when it has applied its log', () => {
  const scenario = new Scenario('slow replay')
  const { cluster } = scenario
  const home = scenario.leader()
  scenario.pass(2_000)
  cluster.crash(home, 'kill')
  addAll(scenario, scenario.client(), 5)
  cluster.start(home)
  const replica = () => [...cluster.machine(home).node.replicas()].find(({ shard }) => shard === 1)
  scenario.until('it has its replica', () => replica() !== undefined)
  const { machine } = replica()
  let isStalled = true
  Object.defineProperty(machine, 'isStalled', { get: () => isStalled })
  scenario.pass(10_000)
  assert.notEqual(scenario.leader(), home)
  const health = new RedisClient(scenario, scenario.leader()).ask('SLOTCAST HEALTH')
  assert.match(JSON.stringify(health), /shard 1 applies entry.*script_work_max/)
  isStalled = false
  scenario.until('it leads again', () => scenario.leader() === home, 10_000)
  scenario.finish()
})

test('a hung leader hands over to followers that are slow', () => {
  const scenario = new Scenario('hung among slow')
  const client = scenario.client()
  const leader = scenario.leader()
  for (const node of scenario.followers()) slow(scenario, node, 300)
  addAll(scenario, client, 20)
  slow(scenario, leader, NEVER)
  scenario.addLater(client)
  scenario.until('another node leads', () => scenario.leader() !== leader, 8_000)
})

for (const other of ['slow', 'down']) {
  test(`ill-leader-alone: with one follower ${other}, nobody could be elected, and a slow leader stays`, () => {
    const scenario = new Scenario(`two ill, ${other}`)
    const { cluster } = scenario
    const client = scenario.client()
    addAll(scenario, client, 5)
    const leader = scenario.leader()
    const [follower] = scenario.followers() as [NodeId]
    if (other === 'slow') slow(scenario, follower, 5_000)
    else cluster.crash(follower, 'kill')
    slow(scenario, leader, 5_000)
    const longest = addAll(scenario, client, 5)
    assert.ok(longest < 15_000, `a write took ${longest} ms`)
    assert.equal(scenario.leader(), leader)
    for (const node of cluster.nodes) cluster.machine(node).mendDisk()
    if (other === 'down') cluster.start(follower)
    scenario.pass(20_000)
    scenario.finish()
  })
}

for (const ms of variants([500, 1_200, 3_000])) {
  test(`slow-election: a leader is found although a vote takes ${ms} ms`, () => {
    const scenario = new Scenario(`slow votes ${ms}`)
    const { cluster } = scenario
    const client = scenario.client()
    addAll(scenario, client, 5)
    const leader = scenario.leader()
    for (const node of cluster.nodes) slow(scenario, node, ms)
    cluster.crash(leader, 'kill')
    // An election takes several writes on both disks, and finds out how much time it needs.
    const replicas = () => cluster.machines.flatMap(({ node }) => [...(node?.replicas() ?? [])])
    const isLed = () => replicas().some(({ shard, isLeader }) => shard === 1 && isLeader)
    scenario.until('there is another leader', isLed, 60_000)
    addAll(scenario, client, 3)
  })
}

test('nobody moves when all disks are equally slow, or for one slow write', () => {
  const scenario = new Scenario('equally slow')
  const { cluster } = scenario
  const client = scenario.client()
  const leader = scenario.leader()
  const term = (): number =>
    Math.max(...[...(cluster.machine(leader).node?.replicas() ?? [])].map(each => each.term))
  const before = term()
  for (let i = 0; i < 5; i += 1) {
    let isFirst = true
    cluster.machine(leader).disk.faults.latency = () => {
      const ms = isFirst ? 800 : 0.1
      isFirst = false
      return ms
    }
    for (let j = 0; j < 20; j += 1) {
      addAll(scenario, client, 1)
      scenario.pass(200)
    }
  }
  for (const node of cluster.nodes) slow(scenario, node, 300)
  addAll(scenario, client, 20)
  scenario.pass(20_000)
  assert.equal(scenario.leader(), leader)
  assert.equal(term(), before)
  assert.equal(scenario.read(client, KEY).length, 120)
})

test('a slow leader steps down if its followers would need many reads of its disk', () => {
  const storage = { ...PLAIN_KNOBS.storage, cacheBytes: 0 }
  const raft = { ...PLAIN_KNOBS.raft, appendBytesMax: 1 }
  const scenario = new Scenario('slow and ahead', { storage, raft })
  const { network } = scenario.cluster
  const client = scenario.client()
  const leader = scenario.leader()
  network.partition([leader], scenario.followers())
  for (let i = 0; i < 60; i += 1) {
    scenario.addLater(client)
    scenario.pass(5)
  }
  slow(scenario, leader, 700)
  network.heal()
  for (let i = 0; i < 16; i += 1) {
    scenario.addLater(client)
    scenario.pass(500)
  }
  assert.notEqual(scenario.leader(), leader)
  assert.ok(addAll(scenario, scenario.client(), 3) < 100)
})
