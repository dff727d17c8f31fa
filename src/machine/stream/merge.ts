// Puts the entries that a stream has lost at its front back, from an old copy of it (docs/internals/load.md).
//
// It moves blocks and visits no entries, except in the one block that it cuts. What would need more is refused.

import type { Ms } from '../../base/types.ts'
import { deliveryOf } from './delivery/due-entries.ts'
import { Redrives } from './delivery/redrives.ts'
import { groupsChanged } from './delivery/reschedule.ts'
import type { DeliveryStep } from './delivery/step.ts'
import { NO_LIMIT, NO_RETENTION, type Retention } from './delivery/stream-delivery.ts'
import type { Group } from './groups/group.ts'
import { hasTombstoneFrom } from './groups/lag.ts'
import { takeRetries } from './jobs/replay.ts'
import { takeOrigins } from './jobs/restored-origins.ts'
import { joinJournals } from './journal/joining.ts'
import { Runs } from './runs.ts'
import { Stream } from './stream.ts'
import { compareIds, equalIds, type Half, half, previousId, type StreamId } from './stream-id.ts'

/** What decides a merge on the side of the live stream. A client can ask for all of it. */
export type LiveFacts = Pick<Stream, 'length' | 'bytes' | 'lastId' | 'firstId'>
export type StandingTrim = Pick<Retention, 'maxLength' | 'maxAge' | 'maxBytes'>

export type MergeObstacle = {
  readonly why: string
  /** The options of XCFGSET that cause it; none: nothing lifts it. */
  readonly options: readonly string[]
}

/** The highest ID that may be put in front; null: there is none. */
export function edgeOf(live: LiveFacts): StreamId | null {
  return live.length === 0 ? live.lastId : previousId(live.firstId())
}

/** The entries of `old` that go in front, as a stream that shares their blocks; null: there are none. */
export function frontOf(live: LiveFacts, old: Stream): Stream | null {
  const edge = edgeOf(live)
  const runs = edge === null ? [] : old.runs.upTo(edge)
  return runs.length === 0 ? null : Stream.of(old, Runs.of(runs), [], null)
}

function hasEnds({ delivery }: Stream, front: Stream): boolean {
  return delivery?.ends.hasBetween(front.firstId(), front.topId()) === true
}

/** `mergeRefusal` for those who do not have the live stream. */
export function obstacleOf(
  live: LiveFacts,
  trim: StandingTrim,
  old: Stream,
  now: Ms,
): MergeObstacle | null {
  const front = frontOf(live, old)
  if (front === null) return null
  // They may have expired or arrived already, and would do so again.
  if (hasEnds(old, front))
    return { why: 'some of the entries have a TTL, or are delayed or recurring', options: [] }
  return trimObstacle(live, trim, front, now)
}

/** The limits that `live` would exceed with `front` before it; null: none. */
export function trimObstacle(
  live: Pick<Stream, 'length' | 'bytes'>,
  { maxLength, maxAge, maxBytes }: StandingTrim,
  front: Pick<Stream, 'length' | 'bytes' | 'firstId'>,
  now: Ms,
): MergeObstacle | null {
  const limits = [
    ['MAXLEN', maxLength, live.length + front.length],
    ['MAXAGE', maxAge, now - Number(front.firstId().ms)],
    ['MAXBYTES', maxBytes, live.bytes + front.bytes],
  ] as const
  const exceeded = limits.filter(([, limit, value]) => limit !== NO_LIMIT && value > limit)
  if (exceeded.length === 0) return null
  const trim = exceeded.map(([option, limit]) => `${option} ${limit}`).join(' ')
  const why = `its standing trim ${trim} would remove the entries again`
  return { why, options: exceeded.map(([option]) => option) }
}

/** Why the entries of `old` cannot be put in front of `live`, or null. That there are none is no reason. */
export function mergeRefusal(live: Stream, old: Stream, now: Ms): string | null {
  if (live.delivery === null && old.delivery === null) return null
  const obstacle = obstacleOf(live, live.delivery?.retention ?? NO_RETENTION, old, now)
  if (obstacle !== null) return obstacle.why
  // The ends of trimmed entries are dropped in steps.
  const front = live.delivery === null ? null : frontOf(live, old)
  return front !== null && hasEnds(live, front) ? 'it still has TTLs for the same IDs' : null
}

/**
 * Merges into the stream of `step`. `mergeRefusal` must have allowed it, and `old` must not be used any more.
 *
 * @returns false: it has nothing to add
 */
export function merge(step: DeliveryStep, old: Stream): boolean {
  const { state, key, stream } = step
  const front = frontOf(stream, old)
  if (front === null) return false
  const edge = edgeOf(stream) as StreamId
  noteHoles(stream, old, edge)
  stream.prepend(front.runs.frozen())
  state.table.longStreams.note(key, stream)
  recount(stream, edge)
  const redrives = new Redrives(old.delivery?.redrives.all())
  redrives.dropBefore(front.firstId())
  redrives.dropAfter(front.topId())
  if (redrives.size > 0) deliveryOf(stream).redrives.prepend(redrives)
  // A stream that was made anew may have given an old ID above the edge to another job.
  const last = equalIds(stream.lineage.origin, old.lineage.origin) ? stream.lastId : edge
  takeRetries(stream, old, id => (compareIds(id, last) <= 0 ? id : null))
  takeOrigins(step, old, edge, false)
  joinJournals(step, old, id => (compareIds(id, edge) <= 0 ? id : null), null)
  state.touch(key)
  groupsChanged(step)
  return true
}

/** Lags are computed from counters only above `maxDeletedId`, so no entry may be missing there. */
function noteHoles(live: Stream, old: Stream, edge: StreamId): void {
  const removed = BigInt(live.entriesAdded) - BigInt(live.length)
  const hasGap = compareIds(old.lastId, edge) < 0 && BigInt(old.entriesAdded) !== removed
  const hole = hasGap || compareIds(old.maxDeletedId, edge) > 0 ? edge : old.maxDeletedId
  if (compareIds(hole, live.maxDeletedId) > 0) live.maxDeletedId = hole
}

/** Corrects the counters of a stream that has got the entries up to `edge`. */
function recount(stream: Stream, edge: StreamId): void {
  // A stream that was deleted and begun anew has never counted them.
  const uncounted = Math.max(0, stream.length - Number(stream.entriesAdded))
  if (uncounted > 0) stream.entriesAdded = stream.length
  const countAfter = stream.counter()
  const readBy = ({ lastId, entriesRead }: Group): Half | null => {
    if (entriesRead === null) return null
    if (compareIds(lastId, edge) > 0)
      return uncounted > 0 ? Math.min(Number(entriesRead) + uncounted, stream.length) : entriesRead
    // Otherwise the lag does not use the counter.
    const counts = compareIds(lastId, stream.firstId()) >= 0 && !hasTombstoneFrom(stream, lastId)
    return counts ? half(BigInt(stream.entriesAdded) - BigInt(countAfter(lastId))) : entriesRead
  }
  for (const [name, group] of stream.groups) {
    const entriesRead = readBy(group)
    // `get` tells the cuts.
    if (entriesRead !== group.entriesRead)
      (stream.groups.get(name) as Group).entriesRead = entriesRead
  }
}
