// A shard that stalls under the same leader: a healthy worker keeps its job, and that of a dead one comes back.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STALL_LEVEL } from '../../src/base/level.ts'
import { done } from './job-callers.ts'
import { jobOf, Site } from './job-site.ts'
import { RedisClient } from './redis-client.ts'

const LEASE_MS = 2_000
const OPEN = {
  concurrency: 3,
  settings: { leaseMs: LEASE_MS, backoffMs: [0, 0], maxDeliveries: 9 },
}

/** Stands for an entry that takes long on every replica, such as an endless script. */
function stallMachines(site: Site): () => void {
  const replicas = site.cluster.machines.flatMap(({ node }) => [...node.replicas()])
  const machines = replicas.filter(({ shard }) => shard > 0).map(({ machine }) => machine)
  for (const machine of machines)
    Object.defineProperty(machine, 'isStalled', { configurable: true, get: () => true })
  return () => machines.forEach(machine => void Reflect.deleteProperty(machine, 'isStalled'))
}

function hangDisks(site: Site): () => void {
  const { machines } = site.cluster
  for (const { disk } of machines) disk.faults.latency = () => Infinity
  return () => machines.forEach(machine => void machine.mendDisk())
}

function pauseProcesses(site: Site): () => void {
  const { machines } = site.cluster
  for (const { process } of machines) process.pause()
  return () => machines.forEach(({ process }) => void process.resume())
}

const ONE_NODE = { nodes: 1, replicas: 1 }
const STALLS = [
  ['a long entry', stallMachines, {}],
  ['a hung disk', hangDisks, ONE_NODE],
  ['a pause', pauseProcesses, ONE_NODE],
  ['a pause of all nodes', pauseProcesses, {}],
] as const

/** A site in which a healthy worker has one job, and a dead worker another. The election's grace is over. */
function begin(name: string, knobs: object = {}) {
  const site = new Site(name, knobs)
  site.at = site.leader()
  site.pass(11_000)
  const dead = site.worker(OPEN)
  site.put([{ data: '"of the dead"' }])
  site.nth(dead, 1)
  dead.die()
  const healthy = site.worker(OPEN)
  site.put([{ data: '"of the healthy"' }])
  site.nth(healthy, 1)
  const story = (): string[] =>
    healthy.jobs.map(job => `${job.data} ${job.cancelled ?? job.delivery}`)
  return { site, healthy, story }
}

const STORY = ['"of the healthy" 1', '"of the dead" 2']

for (const [name, stall, knobs] of STALLS)
  test(`${name} costs a healthy worker no lease, and a dead one's job comes back soon after it`, () => {
    const { site, healthy, story } = begin(name, knobs)
    const { term } = site.leaders[0]
    const end = stall(site)
    site.pass(3 * LEASE_MS)
    // The read that gets this job has a time at which both leases would be over.
    site.begin('add', { jobs: [jobOf({ data: '"late"' })] })
    site.pass(LEASE_MS)
    end()
    site.until('the job of the dead worker is back', () => healthy.jobs.length > 2, 5_500)
    site.pass(2 * LEASE_MS)
    assert.deepEqual(story(), STORY.toSpliced(1, 0, '"late" 1'))
    assert.equal(site.leaders[0].term, term)
    healthy.finishAll(healthy.jobs, done())
    site.pass(500)
    site.cluster.invariants.compareStates(site.cluster.nodes)
  })

test("a shard that stalls again and again still ends a dead worker's lease, and only that", () => {
  const { site, story } = begin('again and again')
  for (let i = 0; i < 5; i += 1) {
    const end = stallMachines(site)
    site.pass(1.5 * LEASE_MS)
    end()
    site.pass(100)
  }
  assert.deepEqual(story(), STORY)
})

test('a replica that starts from a snapshot knows the last stall', () => {
  const { site } = begin('snapshot')
  const end = stallMachines(site)
  site.pass(2 * LEASE_MS)
  end()
  site.pass(200)
  const { machine } = site.leaders[0]
  assert.equal(site.cluster.map.level >= STALL_LEVEL && machine.election.stall !== undefined, true)
  const [follower] = site.followers()
  assert.equal(new RedisClient(site, follower).ask('SAVE'), 'OK')
  site.cluster.stopGracefully(follower)
  site.until('it has stopped', () => !site.cluster.machine(follower).up)
  site.cluster.start(follower)
  site.pass(500)
  const replica = [...site.cluster.machine(follower).node.replicas()].find(({ shard }) => shard > 0)
  assert.deepEqual(replica.machine.election, machine.election)
})
