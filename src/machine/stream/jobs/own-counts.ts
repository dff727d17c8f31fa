// Counts a queue's own entries in its companions. `q` and `{q}` share those, and neither may see the other's jobs.

import type { Keyspace } from '../../keys/keyspace.ts'
import { laterKeyOf, targetKeysOf } from '../delivery/companions.ts'
import { readNotes } from '../delivery/notes.ts'
import type { Stream } from '../stream.ts'
import { MAX_ID } from '../stream-id.ts'

const ENTRIES_MAX = 2_000

/** The other name that has the companions of `queue`, if there is one. */
function twinOf(queue: string): string | undefined {
  return targetKeysOf(laterKeyOf(queue) ?? '').find(key => key !== queue)
}

/** Looks at the newest entries that are in memory. */
function sampleOf(stream: Stream, twin: string, count: number): { seen: number; ofTwin: number } {
  const sample = { seen: 0, ofTwin: 0 }
  stream.range(stream.runs.tail.first, MAX_ID, count, true, (_, bytes, bounds) => {
    sample.seen += 1
    if (readNotes({ bytes, bounds })?.notes.get('@key') === twin) sample.ofTwin += 1
  })
  return sample
}

/**
 * The entries of `companion` that are not those of the twin of `queue`. Where both have entries, those beyond a bound
 * count for the queue that has most of the others. Replicas may differ in that, so a log entry gets the whole length.
 */
export function ownLengthOf(state: Keyspace, queue: string, companion: Stream | null): number {
  const length = companion?.length ?? 0
  const twin = length === 0 || state.shared.applies ? undefined : twinOf(queue)
  if (companion === null || twin === undefined) return length
  const hasBraces = queue.length > twin.length
  const isAlone = !hasBraces && state.inspect(twin) === null && !sampleOf(companion, twin, 1).ofTwin
  if (isAlone) return length
  const { seen, ofTwin } = sampleOf(companion, twin, ENTRIES_MAX)
  const ownsRest = seen === 0 ? !hasBraces || state.inspect(twin) === null : 2 * ofTwin < seen
  return seen - ofTwin + (ownsRest ? length - seen : 0)
}
