// When a snapshot begins.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { limits } from '../../../../src/base/limits.ts'
import { SnapshotTaker, type Subject } from '../../../../src/replica/snapshots/snapshot-taker.ts'
import { FakeClock } from '../../../support/clock.ts'
import { append, CONF, entries, Rig as StorageRig } from '../../storage/rig.ts'

const SHARD = 1
const LOG_BYTES = 1_000

/** A replica whose snapshot has one chunk of `bytes`, and takes `ms`. */
function rig({ bytes = 10, ms = 0 } = {}) {
  const disk = new StorageRig()
  disk.open()
  disk.write(append(SHARD, entries(1, 100, 1)))
  const clock = new FakeClock()
  let begun = 0
  const replica = {
    shard: SHARD,
    applied: 1,
    installed: 0,
    isApplying: false,
    isRecovering: false,
    bytesSinceSnapshot: 0,
    msSinceSnapshot: 0,
    raft: { status: () => ({ conf: CONF }) },
    machine: {
      snapshot() {
        const chunks = [Buffer.alloc(bytes)]
        clock.time += ms
        return { next: () => chunks.pop() ?? null, close() {} }
      },
    },
    snapshotBegun() {
      begun += 1
      Object.assign(replica, { bytesSinceSnapshot: 0, msSinceSnapshot: 0 })
    },
  }
  const options = { logBytes: LOG_BYTES, tailBytes: 0 }
  const host = { clock, schedule() {}, persist() {} }
  const taker = new SnapshotTaker(disk.storage, options, disk.logger, host)
  /** Applies an entry, changes the replica, and runs turns. @returns whether a snapshot was taken */
  const takesAt = (change: Partial<typeof replica>): boolean => {
    const before = begun
    Object.assign(replica, { applied: replica.applied + 1 }, change)
    for (let turn = 0; turn < 3; turn += 1) {
      taker.slice(new Map([[SHARD, replica as unknown as Subject]]), () => Number.POSITIVE_INFINITY)
      disk.loop.run()
    }
    return begun > before
  }
  return { taker, takesAt, clock, replica, disk }
}

test('a snapshot is due when the log is as large as the setting, and as the last snapshot', () => {
  const { takesAt } = rig({ bytes: 3_000 })
  const taken = [999, 1_000, 2_999, 3_000].map(bytes => takesAt({ bytesSinceSnapshot: bytes }))
  assert.deepEqual(taken, [false, true, false, true])
})

test('a quarter of that log is enough after a second without writes', () => {
  const { takesAt, clock } = rig()
  const takesAfter = (ms: number, applied: number, bytesSinceSnapshot: number): boolean => {
    clock.advance(ms)
    return takesAt({ applied, bytesSinceSnapshot })
  }
  assert.deepEqual([takesAfter(0, 2, 249), takesAfter(5_000, 2, 249)], [false, false])
  assert.deepEqual([takesAfter(0, 3, 250), takesAfter(5_000, 4, 251)], [false, false])
  assert.deepEqual([takesAfter(999, 4, 251), takesAfter(1, 4, 251)], [false, true])
})

test('slow-replay: a short log that took long to apply gets a snapshot, unless snapshots take long too', () => {
  const { takesAt } = rig({ ms: 1_000 })
  const taken = [1_999, 2_000, 4_999, 5_000].map(ms => takesAt({ msSinceSnapshot: ms }))
  assert.deepEqual(taken, [false, true, false, true])
})

test('after a second without writes, a log needs to take only as long as the last snapshot', () => {
  const { takesAt, clock } = rig({ ms: 3_000 })
  assert.equal(takesAt({ msSinceSnapshot: 2_000 }), true)
  const takesAfter = (ms, msSinceSnapshot) => {
    clock.advance(ms)
    return takesAt({ applied: 5, msSinceSnapshot })
  }
  assert.deepEqual([takesAfter(0, 2_999), takesAfter(5_000, 2_999)], [false, false])
  assert.deepEqual([takesAfter(0, 3_000), takesAfter(1_000, 3_000)], [false, true])
})

test('a large snapshot takes more chunks a turn while they are quick to make, and its file is whole', () => {
  const { taker, replica, clock, disk } = rig()
  const [asked, made] = [[], []]
  replica.machine.snapshot = () => ({
    next(bytes) {
      if (asked.length === 74) return null
      asked.push(bytes / limits.snapshotChunkBytes)
      clock.time += (asked.length <= 70 ? 0.1 : 2) * asked.at(-1)
      made.push(randomBytes(bytes + 3))
      return made.at(-1)
    },
    close() {},
  })
  taker.want(SHARD)
  for (let turn = 0; turn < 80; turn += 1) {
    taker.slice(new Map([[SHARD, replica]]), () => Number.POSITIVE_INFINITY)
    disk.loop.run()
  }
  assert.deepEqual(asked.slice(62), [1, 1, 2, 4, 8, 16, 16, 16, 16, 1, 1, 1])
  const frames = []
  disk.storage.snapshots
    .open(SHARD, disk.storage.snapshots.newest(SHARD))
    .readAll(bytes => frames.push(bytes))
  assert.ok(frames.every(({ length }) => length <= limits.snapshotChunkBytes + 3))
  assert.ok(Buffer.concat(frames).equals(Buffer.concat(made)))
})

test('snapshot-amid-a-replay: after a start, a snapshot waits for the end of the log, unless it is asked for', () => {
  const { taker, takesAt } = rig()
  const long = { isRecovering: true, msSinceSnapshot: 60_000, bytesSinceSnapshot: LOG_BYTES }
  assert.deepEqual([takesAt(long), takesAt({ isRecovering: false })], [false, true])
  taker.want(SHARD)
  assert.equal(takesAt(long), true)
})

test('snapshot-amid-an-entry: a snapshot waits for the end of an entry that is applied in part', () => {
  const { taker, takesAt } = rig()
  taker.want(SHARD)
  assert.equal(takesAt({ isApplying: true, bytesSinceSnapshot: LOG_BYTES }), false)
  assert.equal(takesAt({ isApplying: false }), true)
})
