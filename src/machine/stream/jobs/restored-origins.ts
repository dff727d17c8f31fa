// Lets the jobs that a restore brings back keep their origins (origins.ts).

import { JOB_KEYS_LEVEL } from '../../../base/level.ts'
import { joinedBirths, pinned } from '../births.ts'
import type { EntryFields } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import { backlogNameOf } from '../tenants/names.ts'
import { openReplays } from './group-replays.ts'
import { isQueue, leaving } from './origins.ts'

/** A copy of the stream `key` whose jobs keep their idempotency keys under any other key. */
export function underOtherKey(stream: Stream, key: string): Stream {
  const copy = stream.copy()
  const births = pinned(stream.lineage.births, key, stream.lastId)
  copy.lineage = { ...copy.lineage, births }
  return copy
}

/** The fields with which a restore appends the entry `id` of `old`, because its ID is taken. */
export function renumbering(
  { key, stream, at }: DeliveryStep,
  old: Stream,
  id: StreamId,
  entry: EntryFields,
): EntryFields {
  const hasJobs = isQueue(old) || isQueue(stream) || backlogNameOf(key) !== null
  return hasJobs ? leaving({ key, stream: old }, id, entry, at.level) : entry
}

/**
 * A restore has put the entries of `old` up to `edge` in front, and they keep their keys.
 *
 * @param isAnew the live stream was made after the loss, so it knows no replay of those entries
 */
export function takeOrigins(
  step: DeliveryStep,
  old: Stream,
  edge: StreamId,
  isAnew: boolean,
): void {
  const { key, stream, at } = step
  if (at.level < JOB_KEYS_LEVEL) return
  const births = joinedBirths(stream.lineage.births, old.lineage.births, key, edge)
  if (births !== stream.lineage.births) stream.lineage = { ...stream.lineage, births }
  const former = isAnew ? [...(old.trail?.replays.groups ?? [])] : []
  if (stream.trail === old.trail) stream.trail?.replays.groups.clear()
  for (const [name, replays] of former) openReplays(stream, name).takeIn(replays, edge)
}
