// Frees the records of a table that nothing needs any more.
//
// The sweep drops records from the front, and stops at the first one that is needed. So a queue with one period copies
// nothing. It is *forced* when much garbage waits behind such records, and then appends them again.

import { NAMESAKES_LEVEL } from '../../../../base/level.ts'
import type { Ms } from '../../../../base/types.ts'
import { CellNeeds } from '../../journal/needs.ts'
import type { Stream } from '../../stream.ts'
import { compareIds, MIN_ID, previousId, type StreamId } from '../../stream-id.ts'
import { presenceOf } from '../record-expiry.ts'
import { wakeWaiters } from '../records.ts'
import type { Generation } from './generation.ts'
import { HASH_END } from './hash-rows.ts'
import type { JobIndex } from './job-index.ts'
import { type JobTable, LOOK_MS, UNSEEN_MS_MAX } from './job-table.ts'
import { renewedNamesakes } from './namesakes.ts'
import { cellsKeyOf } from './table-key.ts'
import { expiryOf, FORGOTTEN, isFinished, recordAt, type TableRecord } from './table-record.ts'

/** All bounds here decide the state, so they change only with a level. Tests lower these for all replicas alike. */
export const sweepLimits = { stepRecords: 2_048, garbageMin: 1_024 }
export const STEP_BYTES = 1024 * 1024
const STEP_ROWS = 256 * 1024
/** A sweep is forced when this share of the current records has expired, or only this share of all is current. */
const FORCING_SHARE = 1 / 4
/** Rows are compacted when they exceed the current records by this factor. */
const STALE_FACTOR = 1.125
/** Records are dropped at most this share of their period late, so that a table is swept in few log entries. */
const LATE_SHARE = 1 / 64
/** An unfinished job's record is copied after this time, since the jobs of the records behind it may be gone. */
const UNFINISHED_MS: Ms = 86_400_000
/** For so long after a load, the job of a record may still come. */
const LOAD_MS: Ms = 3_600_000
/** Copies wait while so much of a table is not on disk yet. */
const TAIL_BYTES_MAX = 16 * 1024 * 1024
/** Approximate nanoseconds (`KeyspaceShared.strain`). */
const RECORD_WORK = 1_500
const NEVER = Number.POSITIVE_INFINITY

function forcedAt(stream: Stream, index: JobIndex): Ms {
  const { currentCount, generations, shortenings } = index
  const { garbageMin } = sweepLimits
  if (shortenings.length > 0 || currentCount < (stream.length - garbageMin) * FORCING_SHARE)
    return 0
  let left = Math.min(currentCount, Math.max(garbageMin, currentCount * FORCING_SHARE))
  const expiries = generations.flatMap(each => each.expiries()).sort(([a], [b]) => a - b)
  for (const [second, count] of expiries) {
    left -= count
    if (left <= 0) return second * 1_000
  }
  return NEVER
}

function isCrowded({ runs }: Stream): boolean {
  return runs.storedBytes > 0 && runs.tail.sealedBytes > TAIL_BYTES_MAX
}

function needsCompaction(generation: Generation): boolean {
  const { rows, currentCount, floor, compactedFloor, compactsFrom } = generation
  const isStale = rows.size > currentCount * STALE_FACTOR + sweepLimits.garbageMin
  return compactsFrom < HASH_END || (isStale && floor > compactedFloor)
}

/** From when on a step has something to do. It reads no record. */
export function sweepsAt(stream: Stream, now: Ms): Ms {
  const index = stream.jobIndex as JobIndex
  if (index.generations.some(needsCompaction)) return 0
  const forced = forcedAt(stream, index)
  return Math.min(index.looksAt, isCrowded(stream) ? Math.max(forced, now + LOOK_MS) : forced)
}

/** The records that a step at `from` looks at. */
export function frontOf(stream: Stream, from: StreamId): TableRecord[] {
  const records: TableRecord[] = []
  let bytes = 0
  stream.after(previousId(from) ?? MIN_ID, cursor => {
    records.push(recordAt(cursor) as TableRecord)
    bytes += cursor.end - cursor.at
    return records.length < sweepLimits.stepRecords && bytes < STEP_BYTES
  })
  return records
}

/** Sweeps the front of the table of `queue`, and deletes the table if nothing is left. */
export function sweep(table: JobTable, queue: string, now: Ms): void {
  const { state, stream, index } = table
  const cells = table.key === cellsKeyOf(queue) ? new CellNeeds(state, queue, now) : null
  if (cells?.needsNone === true && now >= index.loadedAt + LOAD_MS) {
    state.delete(table.key)
    return
  }
  const isForced = forcedAt(stream, index) <= now
  const mayCopy = !isCrowded(stream)
  const records = frontOf(stream, stream.firstId())
  const isLive = (record: TableRecord): boolean =>
    cells?.isNeeded(record) ?? presenceOf(state, { queue, id: record.id, record }) !== false
  let swept: StreamId | null = null
  table.beforeChange(now)
  index.looksAt = 0
  for (const record of records) {
    const { place } = record
    const isCurrent = index.isCurrent(record)
    const isNewest = isCurrent && !index.isHidden(stream.runs, record)
    const need = isNewest ? needOf(index, index.shortened(record), isLive, now) : null
    if (need !== null && !(mayCopy && (isForced || need.copiedAt <= now))) {
      index.looksAt = Math.min(Math.max(need.looksAt, now + LOOK_MS), now + UNSEEN_MS_MAX)
      break
    }
    const mayBeAsked = isNewest && need === null && state.shared.level >= NAMESAKES_LEVEL
    const namesakes = mayBeAsked ? renewedNamesakes(state, queue, record, now) : null
    if (namesakes !== null) table.rewrite({ ...record, ...FORGOTTEN, namesakes }, now)
    else if (need !== null) table.rewrite(record, now)
    else if (isCurrent) index.generationOf(place as StreamId).count(record.expirySecond, -1, now)
    const isDropped = need === null && isNewest && !isFinished(record)
    if (isDropped && cells === null) wakeWaiters(state, queue, record.id)
    else if (isDropped) index.orphanCount = Math.max(0, index.orphanCount - 1)
    swept = place
  }
  state.shared.strain += records.length * RECORD_WORK
  if (swept !== null) dropUpTo(table, swept)
  if (stream.length === 0) state.delete(table.key)
  else compact(index)
}

/** When a record is looked at again, and when it is copied. @returns null: nothing needs it */
function needOf(
  index: JobIndex,
  record: TableRecord,
  isLive: (record: TableRecord) => boolean,
  now: Ms,
): { readonly looksAt: Ms; readonly copiedAt: Ms } | null {
  const { writtenAt, rememberMs } = record
  const expiry = expiryOf(record)
  const exists = !isFinished(record) && (now < index.loadedAt + LOAD_MS || isLive(record))
  if (!exists && expiry <= now) return null
  const copiedAt = isFinished(record) ? NEVER : writtenAt + UNFINISHED_MS
  const looksAt = exists
    ? Math.max(expiry, now + Math.floor((now - writtenAt) / 2))
    : expiry + Math.floor(rememberMs * LATE_SHARE)
  return { looksAt: Math.min(looksAt, copiedAt), copiedAt }
}

function dropUpTo({ stream, index }: JobTable, last: StreamId): void {
  stream.trim(0, { ms: last.ms, seq: Number(last.seq) + 1 }, false, 0)
  if (stream.length === 0) return
  const first = stream.firstId()
  index.generations = index.generations.filter(({ ms }) => ms >= first.ms)
  index.generationOf(first).floor = first.seq as number
  index.shortenings = index.shortenings.filter(each => compareIds(each.last, first) >= 0)
  index.lost = index.lost.filter(([, end]) => compareIds(end, first) >= 0)
}

/** A merge drops the rows of swept records, but a table that gets no new ones has no merges. */
function compact({ generations }: JobIndex): void {
  const generation = generations.find(needsCompaction)
  if (generation === undefined) return
  const { rows, floor, compactsFrom } = generation
  if (compactsFrom === HASH_END) generation.compactedFloor = floor
  generation.compactsFrom = rows.compact(compactsFrom % HASH_END, floor, STEP_ROWS)
}
