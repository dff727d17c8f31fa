// Delayed entries in extents (docs/internals/delayed-entries.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS, STORED_DELAYS_LEVEL } from '../../src/base/level.ts'
import { levelCommand } from '../../src/control/levels.ts'
import type { Stream } from '../../src/machine/stream/stream.ts'
import { entriesOf } from './actor.ts'
import { PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import { ExtentScenario, FOLLOWER, LEADER, OTHER, STREAM, TINY_EXTENTS } from './extent-scenario.ts'
import { expectSwept } from './extent-steps.ts'
import { residentBytes } from './fake-memory.ts'
import type { Knobs } from './knobs.ts'
import { MOVING, TARGET } from './move-scenario.ts'
import { formatPlain, textOf } from './plain.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const KiB = 1024
const MiB = 1024 * KiB
const LATER = `${STREAM}:later`
const WAIT_MS = 10_000
const SHORT = { bytesMax: 8 * MiB, otherBytes: 5 * MiB, countsEntries: true }

class Delays extends ExtentScenario {
  /** The numbers of the jobs in the order of their times, and their IDs by number. */
  order: number[] = []
  readonly ids: string[] = []
  readonly memory: typeof SHORT
  #dueAt = 0

  constructor(name: string, storage: Partial<Knobs['storage']> = {}, memory = { ...SHORT }) {
    super(name, { spanBytes: 128 * KiB, ...storage }, { memories: [memory, memory, memory] })
    this.memory = memory
    this.valueBytes = 50
  }

  /** Adds jobs that arrive shuffled, `gapMs` apart. @param before runs before each */
  delay(count: number, gapMs: number, before: (n: number) => void = () => {}): void {
    const now = Number.parseInt(textOf(this.run('XADD', `${MOVING}clock`, '*', 'a', 'b')), 10)
    this.#dueAt = this.scheduler.now / 1_000 + WAIT_MS
    for (let n = 0; n < count; n += 1) {
      const rank = (n * 37) % count
      const options = ['AT', `${now + WAIT_MS + rank * gapMs}`, 'JOB', '600000']
      const fields = ['v', `${n}`.padEnd(this.valueBytes, '.'), 'id', `${n}`]
      before(n)
      const [place] = this.run('XADD', STREAM, ...options, '*', ...fields) as string[]
      this.ids.push(textOf(place).replace('later:', ''))
      this.order[gapMs === 0 ? n : rank] = n
    }
    this.pass(1_000)
    assert.ok(this.later.storedBytes > this.later.bytes * 0.7, 'most jobs are on disk')
  }

  get later(): Stream {
    return this.machineAt(this.leaderOf(this.shard)).keyspace.inspect(LATER) as Stream
  }

  /** Lets time pass until `ms` after the first job is due. */
  passDue(ms: number): void {
    this.pass(Math.ceil(this.#dueAt + ms - this.scheduler.now / 1_000))
  }

  arrived(): number[] {
    const values = entriesOf(this.run('XRANGE', STREAM, '-', '+')).map(({ value }) => value)
    return values.filter(value => value !== 'tick').map(value => Number.parseInt(value, 10))
  }

  expectClean(): void {
    this.settle()
    this.cluster.invariants.compareStates(this.running)
    assert.equal(this.later.storedBytes, 0)
    expectSwept(this.cluster, this.running)
  }
}

test('jobs on disk are found, cancelled and promoted, and arrive in order after a power cut', () => {
  const story = new Delays('shuffled')
  story.delay(100, 80)
  assert.match(formatPlain(story.run('XJOB', 'GET', STREAM, 'ID', '20')), /delayed/)
  assert.equal(story.run('XJOB', 'LIST', STREAM, 'delayed', '0', '1000')[1].length, 100)
  assert.equal(story.run('XDEL', LATER, story.ids[5], story.ids[50]), 2)
  assert.equal(story.run('XJOB', 'REMOVE', STREAM, 'ID', '30'), 1)
  assert.equal(story.run('XJOB', 'RETRY', STREAM, 'ID', '40'), 1)
  story.save([FOLLOWER])
  story.passDue(2_000)
  for (const node of story.running) story.cluster.crash(node, 'power')
  for (const node of story.cluster.members) story.cluster.start(node)
  story.passDue(9_000)
  assert.deepEqual(story.arrived(), [40, ...story.order.filter(n => ![5, 50, 30, 40].includes(n))])
  for (const node of story.running)
    assert.equal(story.node(node).extents.cache.counts.unforeseen, 0)
  story.expectClean()
})

test('jobs arrive once while their slot moves', () => {
  const story = new Delays('move')
  story.delay(100, 10)
  story.passDue(100)
  story.begin()
  story.passDue(5_000)
  assert.equal(story.shard, TARGET)
  assert.deepEqual(story.arrived(), story.order)
  story.expectClean()
})

test('schedules keep only their own blocks in memory', () => {
  const story = new Delays('schedules')
  story.delay(100, 10, n => {
    if (n % 50 === 0) story.run('XADD', STREAM, 'EVERY', `s${n}`, '700', '*', 'v', 'tick')
  })
  const names = (): string[] => story.later.runs.stored().map(({ extent }) => extent.name)
  const before = names()
  story.pass(3_000)
  assert.deepEqual(names(), before)
  assert.ok(Number(story.run('XLEN', STREAM)) >= 8)
  story.passDue(2_000)
  assert.deepEqual(story.arrived(), story.order)
})

test('a block that the leader has lost is repaired, and no job is out of order', () => {
  const story = new Delays('repaired')
  story.delay(100, 10)
  story.damage(LEADER, story.later.runs.stored()[2].extent, 'block')
  story.passDue(3_000)
  assert.deepEqual(story.arrived(), story.order)
})

for (const part of ['block', 'file'] as const)
  for (const isForGood of [true, false])
    test(`a ${part} that is lost ${isForGood ? 'for good' : 'for now'} holds up no other job`, () => {
      const story = new Delays(`lost ${part}`)
      story.delay(100, 20)
      const [{ length: first }, { extent, length }] = story.later.runs.stored()
      const isLost = (n: number): boolean =>
        n >= first && n < first + (part === 'file' ? length : 4)
      story.save()
      if (!isForGood) story.cluster.crash(OTHER, 'kill')
      for (const node of story.running) story.damage(node, extent, part)
      story.passDue(7_000)
      const sound = story.order.filter(n => !isLost(n))
      assert.deepEqual(story.arrived(), sound)
      story.run('XADD', STREAM, 'DELAY', '100', '*', 'v', '100')
      story.pass(300)
      assert.deepEqual(story.arrived(), [...sound, 100])
      if (isForGood) return
      story.cluster.start(OTHER)
      story.pass(10_000)
      assert.deepEqual(story.arrived().sort(), [...story.order, 100].sort())
      assert.equal(story.later.length, 0)
      story.expectClean()
    })

test('a sparse extent with a lost block is not rewritten, and others are', () => {
  const story = new Delays('sparse')
  story.delay(100, 600_000)
  const [{ length }, lost, sound] = story.later.runs.stored()
  for (const from of [length, 2 * length])
    story.run('XDEL', LATER, ...story.ids.slice(from + 1, from + length))
  story.pass(100)
  for (const node of story.running) story.damage(node, lost.extent, 'block')
  story.pass(4_000)
  const extents = story.later.runs.stored().map(({ extent }) => extent)
  assert.deepEqual(
    [lost, sound].map(({ extent }) => extents.includes(extent)),
    [true, false],
  )
  assert.equal(story.run('INCR', `${MOVING}count`), 1)
})

test('a sparse extent whose jobs arrive soon is not rewritten', () => {
  const story = new Delays('soon')
  story.delay(100, 10)
  const [{ length }, { extent }] = story.later.runs.stored()
  story.run('XDEL', LATER, ...story.ids.slice(length + 1, 2 * length))
  story.pass(4_000)
  assert.equal(story.later.runs.stored()[1].extent.name, extent.name)
})

test('jobs of twice the memory fall due at once without a worker', () => {
  const memory = { ...SHORT, bytesMax: 4 * MiB, otherBytes: 0 }
  const story = new Delays('at once', { extentBytes: 64 * KiB, segmentBytes: MiB }, memory)
  story.valueBytes = 40 * KiB
  story.delay(200, 0, () => story.pass(10))
  story.passDue(-100)
  let peak = 0
  story.until('all have arrived', () => {
    peak = Math.max(peak, residentBytes(story.node(LEADER)))
    return story.later.length === 0
  })
  assert.ok(peak < memory.bytesMax, `${peak} bytes`)
  assert.deepEqual(story.arrived(), story.order)
})

test('on a full node jobs leave the disk only for a group that has had all others', () => {
  const story = new Delays('full')
  story.run('XGROUP', 'CREATE', STREAM, 'g', '0', 'MKSTREAM')
  story.delay(100, 0)
  story.memory.otherBytes = SHORT.bytesMax + KiB
  story.passDue(3_000)
  assert.ok(story.later.length > 70, `${story.later.length} wait`)
  for (let round = 0; round < 30; round += 1) {
    story.run('XREADGROUP', 'GROUP', 'g', 'c', 'NOACK', 'STREAMS', STREAM, '>')
    story.pass(50)
  }
  assert.deepEqual(story.arrived(), story.order)
})

test('jobs stay in memory until the cluster is upgraded, and then leave it without a write', () => {
  const knobs = { ...PLAIN_KNOBS, storage: TINY_EXTENTS, memories: [SHORT, SHORT, SHORT] }
  const cluster = new Cluster(new Scheduler(), new Prng('upgrade'), knobs)
  const earlier: typeof PRESENT = {
    ...PRESENT,
    helloOf: (identity, to) => ({
      ...PRESENT.helloOf(identity, to),
      levelMax: STORED_DELAYS_LEVEL - 1,
    }),
  }
  for (const machine of cluster.machines) machine.installed = earlier
  const story = new Scenario('upgrade', cluster)
  const client = story.client()
  story.pass(3_000)
  for (let n = 0; n < 10; n += 1)
    story.ask(client, ['XADD', 'q', 'DELAY', '30000', '*', 'v', '.'.repeat(10 * KiB)])
  for (const node of [1, 2, 3]) {
    assert.ok(residentBytes(cluster.machine(1).node) > 100 * KiB, `before n${node}`)
    cluster.crash(node, 'kill')
    cluster.machine(node).installed = PRESENT
    cluster.start(node)
    story.pass(5_000)
  }
  for (const node of cluster.nodes)
    cluster.askMeta(
      node,
      levelCommand(cluster.map, () => LEVELS),
      () => {},
    )
  story.pass(3_000)
  assert.ok(residentBytes(cluster.machine(1).node) < 20 * KiB)
  story.pass(13_000)
  assert.equal(story.ask(client, ['XLEN', 'q'], { repeatable: true }).reply, 10)
})
