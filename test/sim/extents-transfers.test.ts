// Extents that travel: with snapshots, to new replicas, and in slot moves (docs/internals/extents.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { readEntriesOf } from './actor.ts'
import { ExtentScenario, FOLLOWER, LEADER, OTHER, STREAM } from './extent-scenario.ts'
import { MOVING, SOURCE, TARGET } from './move-scenario.ts'

function received(story: ExtentScenario, node: NodeId): number {
  return story.counter(node, 'snapshot_extents_received_total')
}

test('newcomer-changes-leaders: a follower copies 200 extents from two leaders, and none twice', () => {
  const story = new ExtentScenario('newcomer', { extentBytes: 100 }, { blockEntries: 1 })
  story.leaveBehind(() => story.append(204))
  const { length } = story.extentsAt(LEADER)
  assert.ok(length >= 200)
  story.cluster.start(FOLLOWER)
  story.until('half has arrived', () => received(story, FOLLOWER) >= 100)
  story.cluster.crash(LEADER, 'kill')
  story.awaitInstall(FOLLOWER)
  assert.equal(received(story, FOLLOWER), length)
  story.end()
})

test('short-absence: a follower receives only the extents that it lacks', () => {
  const story = new ExtentScenario('absence')
  story.append(216)
  story.leaveBehind(() => story.append(24))
  story.cluster.start(FOLLOWER)
  story.awaitInstall(FOLLOWER)
  assert.equal(received(story, FOLLOWER), 2)
  story.end()
})

test('trimmed-while-sent: the files of a transfer stay until it ends', () => {
  const story = new ExtentScenario('trimmed')
  story.leaveBehind(() => story.append(240))
  story.disk(FOLLOWER).faults.latency = () => 20
  const { length } = story.extentsAt(LEADER)
  story.cluster.start(FOLLOWER)
  story.until('the copy has begun', () => received(story, FOLLOWER) > 0)
  story.trim(10)
  story.save([LEADER, OTHER])
  assert.equal(story.filesAt(LEADER).length, length)
  story.awaitInstall(FOLLOWER)
  assert.equal(received(story, FOLLOWER), length)
  story.until('the space is free', () => story.filesAt(LEADER).length === 0, 2_000)
  story.end()
})

test('a follower that takes a snapshot of its own while one arrives keeps the extents of both', () => {
  const story = new ExtentScenario('two snapshots')
  story.append(48)
  story.leaveBehind(() => {
    story.append(48)
    story.pad(4)
  })
  let isHeld = true
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isHeld && envelope.chunks.some(({ shard, last }) => shard === SOURCE && last) ? null : envelope,
  )
  story.cluster.start(FOLLOWER)
  story.until('it runs', () => story.replica(FOLLOWER, SOURCE) !== undefined)
  const { extents } = story.machineAt(FOLLOWER)
  story.until('it knows the names', () => extents.known.size === story.extentsAt(LEADER).length)
  story.save([FOLLOWER])
  story.pass(50)
  isHeld = false
  story.end()
})

test('own snapshots that the log has not recorded do not displace the one that arrives', () => {
  const story = new ExtentScenario('many snapshots')
  story.append(48)
  story.leaveBehind(() => story.append(48))
  let isHeld = true
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isHeld && envelope.extents ? null : envelope,
  )
  story.cluster.start(FOLLOWER)
  story.until('it asks for extents', () => story.node(FOLLOWER).extents.repairs.size > 0)
  const { keeper, extents } = story.machineAt(FOLLOWER)
  for (const index of [1, 2, 3]) keeper.beginSnapshot(index, [])
  story.save([FOLLOWER])
  story.pass(50)
  assert.equal(extents.known.size, story.extentsAt(LEADER).length)
  isHeld = false
  story.end()
})

test('a new replica gets its extents at a low rate, in one transfer', () => {
  const story = new ExtentScenario('slow copy')
  story.append(204)
  story.save()
  const { length } = story.extentsAt(LEADER)
  story.meta({ kind: 'SET', settings: { copyBytesPerSecond: 1_500 } })
  const newcomer = story.join()
  const begunAt = story.scheduler.now
  story.meta({ kind: 'STATE', node: FOLLOWER, state: 'draining', reason: 'scenario' })
  story.until('the copy has begun', () => received(story, newcomer) > 0, 60_000)
  const [held] = story.machineAt(LEADER).extents.holds
  story.append(24)
  story.until('half has arrived', () => received(story, newcomer) > length / 2, 60_000)
  story.until('all have arrived', () => received(story, newcomer) === length, 60_000)
  assert.ok(held !== undefined && story.machineAt(LEADER).extents.holds.has(held))
  assert.ok(story.scheduler.now - begunAt > 12_000_000, 'the rate holds')
  story.end()
  assert.ok(story.cluster.votersOf(STREAM).includes(newcomer))
})

test('the target of a move closes no blocks of keys that it does not serve yet', () => {
  const story = new ExtentScenario('hidden keys')
  // A leader whose images pile up closes no more.
  story.cluster.machine(LEADER).diskTroubled = true
  story.disk(LEADER).faults.fails = (_operation, path) => path.includes('/extents/')
  story.append(120)
  story.pad(4)
  story.meta({ kind: 'SET', settings: { copyBytesPerSecond: 1_000_000 } })
  story.begin()
  story.reach('committed')
  story.disk(LEADER).faults.fails = null
  story.finishMove()
  story.end()
})

const FAULTS: Readonly<Record<string, (story: ExtentScenario) => void>> = {
  'no fault': () => {},
  'a power cut of the source': story => story.cluster.crash(LEADER, 'power'),
  'a power cut of the target': story => story.cluster.crash(OTHER, 'power'),
  'a snapshot and a restart of the target': story => {
    story.until('some have arrived', () => story.machineAt(FOLLOWER, TARGET).extents.known.size > 1)
    story.save([FOLLOWER])
    story.cluster.crash(FOLLOWER, 'power')
    story.cluster.start(FOLLOWER)
  },
  'a damaged block at the source': story => {
    for (const extent of story.extentsAt(LEADER).slice(-8, -4))
      story.damage(LEADER, extent, 'block')
  },
  'a trim and a sweep at the source': story => {
    story.trim(200)
    story.save([LEADER])
  },
}

for (const [name, strike] of Object.entries(FAULTS))
  test(`a slot with extents moves under writes and group reads, with ${name}`, () => {
    const story = new ExtentScenario(`move ${name}`)
    story.append(240)
    story.delete([3, 100])
    story.run('XGROUP', 'CREATE', STREAM, 'g', '120')
    const expected = story.entries(story.model.filter(number => number >= 120))
    const args = ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', '7', 'STREAMS', STREAM, '>']
    const reader = story.client()
    const read: unknown[] = []
    const readOn = (sequence: number): void => {
      const producer = { id: 'reader', epoch: 1, sequence }
      reader.begin({ args, key: STREAM, producer, repeatable: false, block: 0 }, ({ reply }) => {
        read.push(...readEntriesOf(reply))
        if (read.length < expected.length)
          story.scheduler.after(30_000, reader.id, 'read', () => readOn(sequence + 1))
      })
    }
    story.write(MOVING, 2, 15)
    story.writeBatches(`${MOVING}batches`, 50)
    story.begin()
    story.reach('filled')
    readOn(1)
    strike(story)
    story.pass(300)
    story.finishMove()
    story.until('the group has read all', () => read.length >= expected.length)
    assert.deepEqual(read, expected)
    assert.ok(story.machineAt(OTHER, TARGET).namedExtents().length >= 15)
    story.end()
  })
