// Group commit: one write at a time, for all shards, and what happens when it fails.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GroupCommit } from '../../../../src/replica/loop/group-commit.ts'
import { DiskError } from '../../../../src/storage/disk.ts'
import type { ShardWrite } from '../../../../src/storage/storage.ts'

const commitOf = (shard: number): ShardWrite => ({
  shard,
  hardState: { term: 1, vote: 1, commit: 1 },
  entries: [],
  snapshot: null,
})

function rig() {
  const heard: string[] = []
  let done: ((error: DiskError | null) => void) | null = null
  const storage = {
    failed: false,
    isBlocked: false,
    hasChanges: false,
    get busy(): boolean {
      return done !== null
    },
    checkSpace: () => heard.push('space'),
    write: (batch: readonly ShardWrite[], end: (error: DiskError | null) => void) => {
      assert.equal(done, null, 'one write at a time')
      heard.push(`write ${batch.map(({ shard }) => shard).join('+')}`)
      done = end
    },
  }
  const conditions = { wasSlow: false }
  let turns = 0
  const schedule = (): void => {
    turns += 1
  }
  const exit = (code: number): void => {
    heard.push(`exit ${code}`)
  }
  const ports = { storage, conditions, schedule, ended: schedule, exit }
  const commit = new GroupCommit(ports, 0)
  const add = (name: string, shard: number | null): void =>
    commit.add({
      write: shard === null ? null : commitOf(shard),
      done: () => heard.push(`${name} done`),
    })
  const end = (error: DiskError | null = null): void => {
    const callback = done
    done = null
    callback?.(error)
  }
  const take = (): readonly string[] => heard.splice(0)
  return { commit, storage, conditions, add, end, take, turns: () => turns }
}

test('work of all shards is one write, and is released in order', () => {
  const { commit, add, end, take } = rig()
  add('a', 1)
  add('b', null)
  add('c', 2)
  assert.equal(commit.write(), false)
  assert.deepEqual(take(), ['write 1+2'])
  end()
  assert.deepEqual(take(), ['a done', 'b done', 'c done'])
})

test('work that comes during a write waits for the next one', () => {
  const { commit, add, end, take } = rig()
  add('a', 1)
  commit.write()
  add('b', 1)
  assert.equal(commit.write(), false)
  end()
  assert.deepEqual(take(), ['write 1', 'a done'])
  commit.write()
  assert.deepEqual(take(), ['write 1'])
})

test('work without a write is released at once if the disk is idle', () => {
  const { commit, add, take } = rig()
  add('a', null)
  assert.equal(commit.write(), true)
  assert.deepEqual(take(), ['a done'])
})

test('a full disk releases nothing, and the same work is tried again, before later work', () => {
  const { commit, add, end, take, turns } = rig()
  add('a', 1)
  commit.write()
  add('b', 2)
  end(new DiskError('no room', true))
  assert.deepEqual(take(), ['write 1'])
  assert.equal(turns(), 0)
  commit.tick(100, () => [])
  assert.equal(turns(), 1, 'the next tick asks for the turn that tries again')
  commit.write()
  end()
  assert.deepEqual(take(), ['write 1+2', 'a done', 'b done'])
})

test('a failed sync ends the process, and releases nothing', () => {
  const { commit, storage, add, end, take } = rig()
  add('a', 1)
  commit.write()
  storage.failed = true
  end(new DiskError('EIO', false))
  assert.deepEqual(take(), ['write 1', 'exit 74'])
})

test('an idle log gets one more write, which says that the last batch is durable', () => {
  const { commit, add, end, take } = rig()
  const tick = (): void => commit.tick(100, () => [])
  tick()
  assert.deepEqual(take(), [], 'there was no batch')
  add('a', 1)
  commit.write()
  tick()
  assert.deepEqual(take(), ['write 1'], 'the disk is busy')
  end()
  tick()
  tick()
  assert.deepEqual(take(), ['a done'], 'it rests for one tick, and as many as the write took')
  tick()
  assert.deepEqual(take(), ['write '])
  end()
  tick()
  assert.deepEqual(take(), [])
})

test('the mark of a damaged shard does not wait until a slow disk has rested', () => {
  const { commit, storage, add, end, take } = rig()
  add('a', 1)
  commit.write()
  for (let i = 0; i < 9; i += 1) commit.tick(100, () => [])
  end()
  assert.deepEqual(take(), ['write 1', 'a done'])
  storage.hasChanges = true
  commit.markDue()
  commit.tick(100, () => [])
  assert.deepEqual(take(), ['write '])
})

test('commit indexes are written when the log is idle', () => {
  const { commit, end, take } = rig()
  commit.tick(100, () => [commitOf(1), commitOf(2)])
  assert.deepEqual(take(), ['write 1+2'])
  end()
  commit.tick(200, () => [])
  assert.deepEqual(take(), [], 'commit indexes may be lost, so no mark follows')
})

test('a slow disk is tried once a second, as is the space on it', () => {
  const { commit, conditions, end, take } = rig()
  conditions.wasSlow = true
  for (let now = 100; now <= 2_000; now += 100) {
    commit.tick(now, () => [])
    end()
  }
  assert.deepEqual(take(), ['space', 'write ', 'space', 'write '])
})

test('nothing is released after a stop', () => {
  const { commit, add, end, take } = rig()
  add('a', 1)
  commit.write()
  commit.stop()
  end()
  assert.deepEqual(take(), ['write 1'])
})

test('a log that has found no room is tried once a second, although no work waits', () => {
  const { commit, storage, end, take } = rig()
  storage.isBlocked = true
  commit.tick(1_000, () => [])
  assert.deepEqual(take(), ['space', 'write '])
  end()
  commit.tick(1_050, () => [])
  assert.deepEqual(take(), [])
  storage.isBlocked = false
  commit.tick(2_000, () => [])
  assert.deepEqual(take(), ['space'])
})
