// What a restart would have to replay.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AppliedState } from '../../../src/replica/applied-state.ts'
import { FakeClock } from '../../support/clock.ts'
import { entry, message } from '../raft/lone.ts'

const ENTRY_MS = 7

test('the time of the log counts from the last snapshot on, without the time between entries', () => {
  const clock = new FakeClock()
  // The digest is taken after each entry, also after an empty one.
  const digest = (): number => {
    clock.time += ENTRY_MS
    return 0
  }
  const ports = {
    clock,
    machine: { digest },
    raft: { committed: 3 },
    log: { lastIndex: () => 3 },
    requests: { take: () => null },
  }
  const state = new AppliedState(ports as never, 0, 100)
  const apply = (index: number): number => {
    clock.time += 1_000
    const entries = [{ ...entry(1, index), data: Buffer.alloc(0) }]
    state.add(message('storage-apply', 1, { entries }))
    state.run()
    return state.msSinceSnapshot
  }
  assert.deepEqual([apply(1), apply(2)], [ENTRY_MS, 2 * ENTRY_MS])
  state.snapshotBegun()
  assert.equal(apply(3), ENTRY_MS)
})
