// Data directories that come back from the past: copies, snapshots of machines, lost disks.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { type FakeDisk, type Restoring, SHELF } from './fake-disk.ts'
import { Scenario } from './scenario.ts'

function imageOf(scenario: Scenario, node: NodeId): FakeDisk {
  return scenario.cluster.machine(node).disk.clone(SHELF)
}

function addMany(scenario: Scenario, count: number): void {
  const client = scenario.client()
  for (let i = 0; i < count; i += 1) assert.equal(scenario.add(client).outcome, 'ok')
}

/** Nodes go back to what their disks held, when `image` was taken. */
function restore(
  scenario: Scenario,
  images: ReadonlyMap<NodeId, FakeDisk>,
  by: Restoring = 'files',
): void {
  for (const [node, image] of images) {
    scenario.cluster.crash(node, 'kill')
    scenario.cluster.machine(node).disk.restore(image, by)
    scenario.cluster.invariants.damaged(node)
  }
}

function healthOf(scenario: Scenario, node: NodeId): string {
  return scenario.cluster.machine(node).node?.ready() ?? 'ready'
}

function allReady(scenario: Scenario, nodes = scenario.cluster.nodes): void {
  scenario.until('all are ready', () => nodes.every(node => healthOf(scenario, node) === 'ready'))
}

const RUNNING = 'a copy made while the node ran'
const KILLED = 'a copy made after a kill'
const STOPPED = 'a copy made after a stop in order'
const LINKED = 'hard links made while the node ran'
const WRITTEN_OVER = 'a copy written into the files that are there'
const WAYS: Readonly<Record<string, Restoring>> = { [LINKED]: 'links', [WRITTEN_OVER]: 'contents' }

for (const how of [RUNNING, KILLED, STOPPED, LINKED, WRITTEN_OVER]) {
  test(`old-copy: ${how}, and nobody who is there knows better: the shard waits for who does`, () => {
    const scenario = new Scenario(how)
    const { cluster } = scenario
    addMany(scenario, 10)
    if (how === STOPPED) {
      cluster.stopGracefully(1)
      scenario.until('it stopped', () => !cluster.machine(1).up)
    } else if (how === KILLED) {
      cluster.crash(1, 'kill')
    }
    const images = new Map([[1, imageOf(scenario, 1)]])
    cluster.start(1)
    allReady(scenario)
    cluster.crash(2, 'kill')
    scenario.pass(2_000)
    addMany(scenario, 10)
    for (const node of [1, 3]) cluster.crash(node, 'kill')
    restore(scenario, images, WAYS[how])
    cluster.start(1)
    cluster.start(2)
    scenario.pass(15_000)
    assert.match(
      healthOf(scenario, 1),
      /is a copy or an old one: waiting for a leader, or an answer from n3/,
    )
    for (const node of [1, 2])
      for (const replica of cluster.machine(node).node?.replicas() ?? [])
        assert.equal(replica.isLeader, false, `n${node} leads shard ${replica.shard}`)
    cluster.start(3)
    allReady(scenario)
    assert.equal(scenario.read(scenario.client()).length, 20)
    scenario.finish()
  })
}

test('old-copy-of-two: two nodes go back, and follow the third, which has everything', () => {
  const scenario = new Scenario('two')
  const { cluster } = scenario
  addMany(scenario, 10)
  const images = new Map([1, 2].map(node => [node, imageOf(scenario, node)]))
  addMany(scenario, 10)
  scenario.pass(500)
  restore(scenario, images)
  cluster.crash(3, 'kill')
  for (const node of [1, 2]) cluster.start(node)
  scenario.pass(10_000)
  assert.match(healthOf(scenario, 2), /an answer from n3/)
  cluster.start(3)
  allReady(scenario)
  assert.equal(scenario.read(scenario.client()).length, 20)
  scenario.finish()
})

test('cold-restore: all directories copied at the same moment serve again by themselves', () => {
  for (const behind of [0, 3]) {
    const scenario = new Scenario(`cold restore ${behind}`)
    const { cluster } = scenario
    addMany(scenario, 10)
    // One of them lags, so that not all logs are equal.
    if (behind > 0) cluster.crash(behind, 'kill')
    addMany(scenario, 10)
    const images = new Map(cluster.nodes.map(node => [node, imageOf(scenario, node)]))
    restore(scenario, images)
    for (const node of cluster.nodes) cluster.start(node)
    allReady(scenario)
    assert.equal(scenario.read(scenario.client()).length, 20)
    const replicas = cluster.machines.flatMap(({ node }) => [...node.replicas()])
    scenario.until('all are repaired', () => replicas.every(each => !each.isDamaged))
    addMany(scenario, 5)
    // The mark of the damage goes with a later write.
    scenario.pass(200)
    // And again: what was in doubt once is sound now.
    for (const node of cluster.nodes) cluster.crash(node, 'power')
    for (const node of [1, 2]) cluster.start(node)
    allReady(scenario, [1, 2])
    cluster.start(3)
    allReady(scenario)
    scenario.finish()
  }
})

test('moved: a cluster of one serves from a copy of its directory', () => {
  const scenario = new Scenario('moved', { nodes: 1, replicas: 1 })
  addMany(scenario, 10)
  restore(scenario, new Map([[1, imageOf(scenario, 1)]]))
  scenario.cluster.start(1)
  allReady(scenario)
  assert.equal(scenario.read(scenario.client()).length, 10)
  scenario.finish()
})

test('rolled-back: a machine goes back block by block, and a peer has met a later start', () => {
  const scenario = new Scenario('rolled back')
  const { cluster } = scenario
  addMany(scenario, 10)
  const images = new Map([[1, imageOf(scenario, 1)]])
  cluster.crash(1, 'kill')
  cluster.start(1)
  allReady(scenario)
  cluster.crash(2, 'kill')
  addMany(scenario, 10)
  for (const node of [1, 3]) cluster.crash(node, 'kill')
  restore(scenario, images, 'blocks')
  for (const node of [1, 2]) cluster.start(node)
  scenario.pass(10_000)
  assert.match(healthOf(scenario, 1), /an answer from n3/)
  cluster.start(3)
  allReady(scenario)
  assert.equal(scenario.read(scenario.client()).length, 20)
  scenario.finish()
})

test('rolled-back-unstarted: a peer remembers that entries were acknowledged which are not there', () => {
  const scenario = new Scenario('rolled back unstarted')
  const { cluster } = scenario
  addMany(scenario, 10)
  const images = new Map([[1, imageOf(scenario, 1)]])
  // Seen by n2, and written down with what it wrote anyway.
  for (let i = 0; i < 4; i += 1) {
    addMany(scenario, 2)
    scenario.pass(1_100)
  }
  cluster.crash(2, 'power')
  scenario.pass(2_000)
  addMany(scenario, 10)
  for (const node of [1, 3]) cluster.crash(node, 'kill')
  restore(scenario, images, 'blocks')
  for (const node of [1, 2]) cluster.start(node)
  scenario.pass(10_000)
  assert.match(healthOf(scenario, 1), /an answer from n3/)
  cluster.start(3)
  allReady(scenario)
  assert.equal(scenario.read(scenario.client()).length, 28)
  scenario.finish()
})

test('forked: who has more than a majority that forgot stops serving, keeps its files and lives', () => {
  const scenario = new Scenario('forked')
  const { cluster } = scenario
  // Two machines go back in time together, and nobody who is there knows: this is lost (docs/recovery.md).
  cluster.invariants.mute()
  addMany(scenario, 10)
  scenario.pass(500)
  const images = new Map([1, 2].map(node => [node, imageOf(scenario, node)]))
  addMany(scenario, 10)
  scenario.pass(500)
  for (const node of cluster.nodes) cluster.crash(node, 'kill')
  for (const [node, image] of images) {
    cluster.machine(node).disk.restore(image, 'blocks')
    cluster.start(node)
  }
  scenario.until('two go on', () =>
    [1, 2].every(node => cluster.machine(node).node?.ready() === null),
  )
  addMany(scenario, 5)
  const { disk } = cluster.machine(3)
  for (let life = 0; life < 2; life += 1) {
    cluster.start(3)
    const { node } = cluster.machine(3)
    scenario.until('the third says so', () => /kept and serves nothing/.test(node?.ready() ?? ''))
    scenario.pass(5_000)
    assert.equal(cluster.machine(3).node, node, 'its process lives')
    const forked = [...(node?.replicas() ?? [])].filter(({ damage }) => damage === 'forked')
    assert.ok(forked.length > 0)
    for (const { shard, applied } of forked)
      assert.ok(applied >= 20, `shard ${shard} is at ${applied}`)
    cluster.crash(3, 'kill')
  }
  assert.ok(disk.paths().length > 0)
})
