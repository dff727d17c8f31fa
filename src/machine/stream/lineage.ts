// What lets a restore tell the entries that a stream has lost from those that its groups have finished (join.ts).
//
//   lineage := origin, u8 isTimed, ID of the trim, count, ( group, count, ( ID before, last ID ) x count ) x count,
//              [births]

import type { Argv } from '../../base/argv.ts'
import type { Reader, Writer } from '../../base/bytes.ts'
import { JOB_KEYS_LEVEL, JOIN_LEVEL, LEVELS, type Level } from '../../base/level.ts'
import type { Ms } from '../../base/types.ts'
import { readId, writeId } from '../encoding/tagged-parts.ts'
import type { Prng } from '../prng.ts'
import { type Births, birthsBytes, NO_BIRTHS, readBirths, writeBirths } from './births.ts'
import { fieldsOf, findValue } from './delivery/notes.ts'
import { JOB_FIELDS } from './jobs/format.ts'
import { compareIds, earlierId, type Half, laterId, MIN_ID, type StreamId } from './stream-id.ts'

/** The IDs above `after` and up to `last`. */
export type IdRange = { readonly after: StreamId; readonly last: StreamId }

/** The ID that an old entry has after a load; null: it has not come back. */
export type NewIdOf = (id: StreamId) => StreamId | null

/** It never changes, so cuts and copies share it. */
export type Lineage = {
  /** The first ID ever added; 0-0: unknown. A stream that was deleted and made again has a later one. */
  readonly origin: StreamId
  /** Whether that ID was the time, as `*` gives it. */
  readonly isTimed: boolean
  /** XTRIM has removed the entries up to this ID, whether the managed groups had finished them or not. */
  readonly trimmedTo: StreamId
  /**
   * By group, rising: the entries that it passes over. It had read them before a join set it back, or its replay gets
   * their jobs from other entries (jobs/replay.ts).
   */
  readonly skips: ReadonlyMap<string, readonly IdRange[]>
  readonly births: Births
}

type HasLineage = { lineage: Lineage; readonly entriesAdded: Half }

/** Only this object is left out of snapshots. */
export const NO_LINEAGE: Lineage = {
  origin: MIN_ID,
  isTimed: false,
  trimmedTo: MIN_ID,
  skips: new Map(),
  births: NO_BIRTHS,
}

const GROUP_BYTES_MIN = 2
const RANGE_BYTES_MIN = 4
/** Approximate memory of a range and its two IDs. */
const RANGE_MEMORY_BYTES = 160

/** To be called before the entry `id` is appended, whose fields are the words of `argv` from `first` on. */
export function noteOrigin(
  stream: HasLineage,
  id: StreamId,
  { level, now, prng }: { readonly level: Level; readonly now: Ms; readonly prng: Prng },
  argv: Argv,
  first: number,
): void {
  if (stream.entriesAdded !== 0 || level < JOIN_LEVEL) return
  const isJob = level >= JOB_KEYS_LEVEL && findValue(fieldsOf(argv, first), JOB_FIELDS.data) >= 0
  const births = isJob ? { ...NO_BIRTHS, nonce: (prng.next() ^ now) >>> 0 || 1 } : NO_BIRTHS
  stream.lineage = { ...NO_LINEAGE, origin: id, isTimed: id.ms === now, births }
}

export function isSkipped({ skips }: Lineage, group: string, id: StreamId): boolean {
  const ranges = skips.size === 0 ? undefined : skips.get(group)
  if (ranges === undefined) return false
  let low = 0
  for (let high = ranges.length; low < high;) {
    const middle = (low + high) >>> 1
    if (compareIds((ranges[middle] as IdRange).last, id) < 0) low = middle + 1
    else high = middle
  }
  return low < ranges.length && compareIds((ranges[low] as IdRange).after, id) < 0
}

/** The parts of the group's skips that are within `bounds`. */
export function skipsWithin({ skips }: Lineage, group: string, bounds: IdRange): IdRange[] {
  return clipped(skips.get(group) ?? [], bounds)
}

export function clipped<T extends IdRange>(ranges: readonly T[], bounds: IdRange): T[] {
  return ranges
    .map(range => ({
      ...range,
      after: laterId(range.after, bounds.after),
      last: earlierId(range.last, bounds.last),
    }))
    .filter(({ after, last }) => compareIds(after, last) < 0)
}

/** Whether the group may pass over the entry `id` or a later one. */
export function skipsReach({ skips }: Lineage, group: string, id: StreamId): boolean {
  const last = skips.size === 0 ? undefined : skips.get(group)?.at(-1)?.last
  return last !== undefined && compareIds(last, id) >= 0
}

/**
 * Adds ranges in any order, and forgets those that end at or before the group's position `lastId`. Neighbours stay
 * apart, because a single entry can be counted without its block (delivery/figures.ts).
 */
export function addSkips(
  stream: HasLineage,
  group: string,
  lastId: StreamId,
  more: readonly IdRange[],
): void {
  if (more.length === 0) return
  const { lineage } = stream
  const all = (lineage.skips.get(group) ?? []).filter(({ last }) => compareIds(last, lastId) > 0)
  const ranges: IdRange[] = []
  for (const range of all.concat(more).sort((a, b) => compareIds(a.after, b.after))) {
    const before = ranges.at(-1)
    if (before === undefined || compareIds(before.last, range.after) <= 0) ranges.push(range)
    else ranges[ranges.length - 1] = { after: before.after, last: laterId(before.last, range.last) }
  }
  stream.lineage = { ...lineage, skips: new Map(lineage.skips).set(group, ranges) }
}

export function lineageBytes({ skips, births }: Lineage): number {
  let count = 0
  if (skips.size > 0) for (const ranges of skips.values()) count += ranges.length
  return count * RANGE_MEMORY_BYTES + birthsBytes(births)
}

/** Forgets the skips of a group that has passed all of them, and is at `lastId` now. */
export function forgetPassedSkips(stream: HasLineage, group: string, lastId: StreamId): void {
  const last = stream.lineage.skips.get(group)?.at(-1)?.last
  if (last !== undefined && compareIds(last, lastId) <= 0) forgetSkips(stream, group)
}

/** @param group null: all groups */
export function forgetSkips(stream: HasLineage, group: string | null): void {
  const { lineage } = stream
  if (group === null ? lineage.skips.size === 0 : !lineage.skips.has(group)) return
  const others = group === null ? [] : [...lineage.skips].filter(([name]) => name !== group)
  stream.lineage = { ...lineage, skips: new Map(others) }
}

/** @param level of its reader, which gets no newer parts */
export function writeLineage(writer: Writer, lineage: Lineage, level: Level): void {
  const { origin, isTimed, trimmedTo, skips, births } = lineage
  writeId(writer, origin)
  writer.u8(Number(isTimed))
  writeId(writer, trimmedTo)
  writer.varint(skips.size)
  for (const [group, ranges] of skips) {
    writer.latin1(group)
    writer.varint(ranges.length)
    for (const { after, last } of ranges) for (const id of [after, last]) writeId(writer, id)
  }
  if (births !== NO_BIRTHS && level >= JOB_KEYS_LEVEL) writeBirths(writer, births)
}

/** @returns a text: what is wrong */
export function readLineage(reader: Reader, level: Level = LEVELS.max): Lineage | string {
  const head = { origin: readId(reader), isTimed: reader.u8() === 1, trimmedTo: readId(reader) }
  const skips = new Map<string, IdRange[]>()
  for (let groups = reader.things(GROUP_BYTES_MIN); groups > 0; groups -= 1) {
    const ranges: IdRange[] = []
    skips.set(reader.latin1(), ranges)
    for (let left = reader.things(RANGE_BYTES_MIN); left > 0; left -= 1) {
      const [after, last] = [readId(reader), readId(reader)]
      if (compareIds(after, last) >= 0 || compareIds(after, ranges.at(-1)?.last ?? MIN_ID) < 0)
        return 'skipped entries have rising IDs'
      ranges.push({ after, last })
    }
  }
  const births = reader.left > 0 && level >= JOB_KEYS_LEVEL ? readBirths(reader) : NO_BIRTHS
  if (typeof births === 'string') return births
  return { ...head, skips: skips.size === 0 ? NO_LINEAGE.skips : skips, births }
}
