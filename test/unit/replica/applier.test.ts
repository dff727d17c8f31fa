// Entries are applied in slices of time: heartbeats and other shards come in between.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Message } from '../../../src/raft/message.ts'
import { Applier, type ApplierHost } from '../../../src/replica/applier.ts'
import type { StateMachine } from '../../../src/replica/ports.ts'
import { entry, message } from '../raft/lone.ts'

const MS_MAX = 10

/** Each command takes a millisecond; entry `i` has as many as `sizes` says. One without any throws. */
function rig(sizes: readonly number[]) {
  let now = 0
  let left = 0
  const applied: number[] = []
  const responses: Message[] = []
  const machine = {
    begin: (_payload: Buffer, index: number) => {
      assert.equal(left, 0, 'one entry at a time')
      left = sizes[index - 1] as number
      if (left === 0) throw new Error('no command')
    },
    resume: (most: number) => {
      const some = Math.min(most, left, 1)
      now += some
      left -= some
      return left === 0
    },
  }
  const host: ApplierHost<string> = {
    shard: 2,
    begin: () => ({ payload: Buffer.alloc(0), batch: null }),
    settle: () => {},
    applied: index => applied.push(index),
    respond: response => responses.push(response),
  }
  const applying = new Applier(
    machine as unknown as StateMachine<string>,
    { monotonic: () => now },
    MS_MAX,
    host,
  )
  /** Hands over entries `from` to `to`, as Raft does with a page. */
  const add = (from: number, to: number): void => {
    const entries = Array.from({ length: to - from + 1 }, (_, i) => entry(1, from + i))
    const responses = [message('storage-apply-response', 1, { index: to })]
    applying.add({ ...message('storage-apply', 1, { entries }), responses })
  }
  return { applying, applied, responses, add, time: () => now }
}

test('one large entry is applied over several turns, and later entries wait for it', () => {
  const { applying, applied, responses, add } = rig([25, 1])
  add(1, 2)
  assert.equal(applying.run(), false)
  assert.deepEqual([applying.isApplying, applied.length], [true, 0])
  assert.equal(applying.run(), false)
  assert.equal(applying.run(), true)
  assert.deepEqual([applied, applying.spentMs], [[1, 2], 26])
  assert.deepEqual([applying.isApplying, applying.hasWork, responses.length], [false, false, 1])
})

test('many messages of one entry take no longer in a turn than one message of many', () => {
  const { applying, applied, responses, add, time } = rig(Array.from({ length: 100 }, () => 1))
  for (let i = 1; i <= 100; i += 1) add(i, i)
  let turns = 0
  for (let isDone = false; !isDone; turns += 1) {
    const before = time()
    isDone = applying.run()
    assert.ok(time() - before <= MS_MAX + 1, `${time() - before} ms at once`)
  }
  assert.equal(turns, 10)
  assert.equal(responses.length, 100)
  assert.deepEqual(
    applied,
    Array.from({ length: 100 }, (_, i) => i + 1),
  )
})

test('an entry that is applied in part is finished before a snapshot replaces the state', () => {
  const { applying, applied, add } = rig([25, 30])
  add(1, 2)
  applying.run()
  applying.finish()
  assert.deepEqual(applied, [1, 2])
  assert.equal(applying.isApplying, false)
})

test('an error while an entry is applied names it as `slotcast recover` expects', () => {
  const { applying, applied, add } = rig([1, 0])
  add(1, 2)
  assert.throws(() => applying.run(), { name: 'VitalFailure', message: /^entry 2\/2 .*cannot be/ })
  assert.deepEqual(applied, [1])
})
