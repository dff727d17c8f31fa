// A group's entries-read counter and its lag (semantics.md 7.1).
//
// A stream knows how many entries were ever added, but not the number of each entry. If entries were
// deleted in between, the counter is only known at the ends of the stream. Elsewhere it is unknown (null)
// until the group reaches the end. Then Redis returns null for the lag; this server counts the entries.

import { compareIds, equalIds, type Half, half, MIN_ID, type StreamId } from '../stream-id.ts'

/** The facts of a stream that the lag depends on. */
export type Countable = {
  readonly length: number
  readonly lastId: StreamId
  readonly maxDeletedId: StreamId
  readonly entriesAdded: Half
  firstId(): StreamId
  countAfter(id: StreamId): number
}

export type ReadPosition = {
  /** The last ID delivered to the group. */
  readonly lastId: StreamId
  /** How many entries of the stream's history the group has read; null: unknown. */
  readonly entriesRead: Half | null
}

function minus(a: Half, b: Half): number | bigint {
  if (typeof a === 'number' && typeof b === 'number') return a - b
  const value = BigInt(a) - BigInt(b)
  return value < 0n ? value : half(value)
}

/** Largest counter value: as in Redis, counters are signed 64-bit numbers. */
export const COUNT_MAX = (1n << 63n) - 1n

/** `value` plus `count`, at most COUNT_MAX. */
export function increment(value: Half, count = 1): Half {
  if (typeof value === 'number' && value <= Number.MAX_SAFE_INTEGER - count) return value + count
  const sum = BigInt(value) + BigInt(count)
  return sum < COUNT_MAX ? half(sum) : COUNT_MAX
}

/** `value` minus one, at least 0. */
export function decrement(value: Half): Half {
  return typeof value === 'number' ? Math.max(0, value - 1) : half(value - 1n)
}

/** Whether an entry at or after `id` was deleted. */
export function hasTombstoneFrom(stream: Omit<Countable, 'countAfter'>, id: StreamId): boolean {
  return (
    stream.length > 0 &&
    !equalIds(stream.maxDeletedId, MIN_ID) &&
    compareIds(stream.maxDeletedId, id) >= 0
  )
}

/** Number of entries ever added up to `id`; null: unknown. */
export function countUpTo(
  stream: Omit<Countable, 'countAfter'>,
  id: StreamId,
): number | bigint | null {
  if (stream.entriesAdded === 0) return 0
  const toLast = compareIds(id, stream.lastId)
  if (stream.length === 0 && toLast <= 0) return stream.entriesAdded
  if (!equalIds(id, MIN_ID) && compareIds(id, stream.maxDeletedId) < 0) return null
  if (toLast === 0) return stream.entriesAdded
  if (toLast > 0) return null
  const first = stream.firstId()
  if (hasTombstoneFrom(stream, first)) return null
  const toFirst = compareIds(id, first)
  if (toFirst > 0) return null
  return minus(stream.entriesAdded, toFirst < 0 ? stream.length : stream.length - 1)
}

/** The group's entries-read after the delivery of `id`, its next entry. */
export function entriesReadAt(stream: Countable, group: ReadPosition, id: StreamId): Half | null {
  if (
    group.entriesRead !== null &&
    compareIds(group.lastId, stream.firstId()) >= 0 &&
    !hasTombstoneFrom(stream, group.lastId)
  )
    return increment(group.entriesRead)
  return countUpTo(stream, id)
}

/** Number of entries that the group has not read yet. @param countAfter may be `Stream.counter()` */
export function lagOf(
  stream: Countable,
  group: ReadPosition,
  countAfter = (id: StreamId): number => stream.countAfter(id),
): number | bigint {
  if (stream.entriesAdded === 0 || stream.length === 0) return 0
  const first = stream.firstId()
  if (compareIds(group.lastId, first) < 0 && compareIds(stream.maxDeletedId, first) < 0)
    return stream.length
  if (group.entriesRead !== null && !hasTombstoneFrom(stream, group.lastId))
    return minus(stream.entriesAdded, group.entriesRead)
  const read = countUpTo(stream, group.lastId)
  return read === null ? countAfter(group.lastId) : minus(stream.entriesAdded, read)
}
