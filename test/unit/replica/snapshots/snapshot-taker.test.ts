// When a snapshot begins.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { limits } from '../../../../src/base/limits.ts'
import { Tile } from '../../../../src/base/tile.ts'
import type { PersistWork } from '../../../../src/replica/loop/host.ts'
import { SnapshotRounds } from '../../../../src/replica/snapshots/snapshot-rounds.ts'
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
  const records: PersistWork[] = []
  const host = { clock, schedule() {}, persist: (work: PersistWork) => void records.push(work) }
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
  return { taker, takesAt, clock, replica, disk, records }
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

/** Runs turns until the snapshot that is asked for is on disk. `meanwhile` runs after each. */
function takeWhole({ taker, replica, disk }, meanwhile = () => {}) {
  taker.want(SHARD)
  do {
    taker.slice(new Map([[SHARD, replica]]), () => Number.POSITIVE_INFINITY)
    meanwhile()
    disk.loop.run()
  } while (taker.isTaking)
}

test('the time that a snapshot waits for a busy node does not put off the next one', () => {
  const made = rig()
  takeWhole(made, () => made.clock.advance(10_000))
  assert.equal(made.takesAt({ msSinceSnapshot: 2_000 }), true)
})

test('a snapshot begins earlier by the log that grew while the last one was written', () => {
  const made = rig()
  takeWhole(made, () => (made.replica.msSinceSnapshot = 700))
  const taken = [1_299, 1_300].map(ms => made.takesAt({ msSinceSnapshot: ms }))
  assert.deepEqual(taken, [false, true])
})

test('a snapshot that is quick to make still costs the time of a disk', () => {
  const made = rig({ bytes: 1024 * 1024 })
  made.replica.machine.wantsSnapshot = true
  takeWhole(made)
  const taken = [19, 20].map(ms => made.takesAt({ msSinceSnapshot: ms }))
  assert.deepEqual(taken, [false, true])
})

test('tiles are written once, so their bytes and their time do not put off the next snapshot', () => {
  for (const change of [{ bytesSinceSnapshot: LOG_BYTES }, { msSinceSnapshot: 2_000 }]) {
    const made = rig()
    made.replica.machine.snapshot = () => {
      const chunks = [Buffer.alloc(100_010)]
      made.clock.time += 1_000
      const next = (_bytes, holes) => {
        holes.push({ at: 10, tile: new Tile(randomBytes(100_000)) })
        return chunks.pop() ?? null
      }
      return { next, close() {} }
    }
    takeWhole(made)
    assert.equal(made.takesAt(change), true)
  }
})

test('a large snapshot takes more chunks a turn while they are quick to make, and its file is whole', () => {
  const made = rig()
  const { replica, clock, disk } = made
  const [chunks, totals] = [[], []]
  replica.machine.snapshot = () => ({
    next(bytes) {
      if (chunks.length === 100) return null
      clock.time += chunks.length < 95 ? 0.1 : 2
      chunks.push(randomBytes(bytes + 3))
      return chunks.at(-1)
    },
    close() {},
  })
  takeWhole(made, () => totals.push(chunks.length))
  assert.deepEqual(totals.slice(62), [62, 63, 79, 95, 97, 99, 100])
  const frames = []
  disk.storage.snapshots
    .open(SHARD, disk.storage.snapshots.newest(SHARD))
    .readAll({ write: bytes => frames.push(Buffer.from(bytes)) })
  assert.ok(frames.every(({ length }) => length <= limits.snapshotChunkBytes + 3))
  assert.ok(Buffer.concat(frames).equals(Buffer.concat(chunks)))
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

for (const turns of [1, 3])
  for (const writes of [0, 1]) {
    const phase = turns === 1 ? 'written' : 'recorded'
    test(`SAVE covers all writes, with ${writes} since a snapshot that is being ${phase}`, () => {
      const { taker, replica, clock, disk, records } = rig()
      const replicas = new Map([[SHARD, replica as unknown as Subject]])
      const rounds = new SnapshotRounds(clock, taker, replicas)
      const turn = (): void => {
        taker.slice(replicas, () => Number.POSITIVE_INFINITY)
        disk.loop.run()
      }
      taker.want(SHARD)
      for (let n = 0; n < turns; n += 1) turn()
      assert.deepEqual([taker.isBusy, taker.isTaking], [true, turns === 1])
      Object.assign(replica, { applied: 1 + writes, bytesSinceSnapshot: writes })
      let recorded = 0
      const answers: unknown[] = []
      rounds.take(ok => answers.push([ok, recorded]))
      for (let n = 0; n < 10; n += 1) {
        for (const { write, done } of records.splice(0)) {
          disk.write(write)
          recorded = write.snapshot.index
          done()
        }
        turn()
      }
      assert.deepEqual([answers, rounds.taken], [[[true, 1 + writes]], 1 + writes])
    })
  }
