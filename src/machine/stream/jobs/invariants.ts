// The invariants of a queue that cost nothing to check (docs/internals/queue-invariants.md).
//
// A failed assertion stops every replica, so these cover only counts that are derived from rows. No client can store
// such a count, and a replica that loads a snapshot counts again, so a wrong one would make the replicas differ.

import { assert } from '../../../base/assert.ts'
import type { Group } from '../groups/group.ts'
import type { Stream } from '../stream.ts'

/** To be called when a command has changed `stream`. @param group the one that it has changed, if any */
export function assertCounts(stream: Stream, group: Group | null): void {
  const journals = stream.queue?.journals
  if (journals)
    assert(
      journals.parkedCount >= 0 && journals.parkedCount <= journals.size,
      'each parked job has a journal',
    )
  const lanes = group?.management?.lanes
  if (lanes)
    assert(
      lanes.readyCount >= 0 && lanes.readyCount <= lanes.passedCount,
      'a job that is next for its ordering key has not started',
    )
}
