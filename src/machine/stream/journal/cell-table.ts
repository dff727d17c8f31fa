// A queue's table of cells. It is a table like that of its ids (jobs/table/), with three kinds of records:
//
//   journal:cell         a cell, under the hash of its name (cell.ts)
//   journal:cell:index   the outcome of a child
//   @key                 a letter (letters.ts)
//
// Each record has the name of its journal, or the key of its letter, as its entry. It is needed while the queue has
// that row, so nothing is written when a job ends.

import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { digitsOf, writeDigits } from '../../list/element.ts'
import { storedTableOf } from '../jobs/table/forecasts.ts'
import { FULL_TABLE_BYTES, JobTable, LOOK_MS } from '../jobs/table/job-table.ts'
import { cellsKeyOf } from '../jobs/table/table-key.ts'
import { newTableRecord, type TableRecord } from '../jobs/table/table-record.ts'
import type { Half, StreamId } from '../stream-id.ts'
import type { JournalRow } from './journals.ts'

/** These bounds decide the state, so they change only with a level. Tests lower them for all replicas alike. */
export const cellLimits = { orphansMin: 1_024 }
/** Approximate memory of a record beside its texts, until it is on disk. */
export const RECORD_BYTES = 128

const [DASH, DOT, COLON] = [0x2d, 0x2e, 0x3a]
const idBytes = Buffer.alloc(96)

function appendNumber(at: number, separator: number, value: Half): number {
  idBytes[at] = separator
  if (typeof value === 'bigint') return at + 1 + idBytes.write(String(value), at + 1, 'latin1')
  const digits = digitsOf(value)
  writeDigits(idBytes, at + 1, value, digits)
  return at + 1 + digits
}

/** A template would put each of these numbers into V8's cache of strings, which every collection then copies. */
export function recordIdOf({ name, nonce }: JournalRow, hash: number, index = -1): string {
  const named = appendNumber(appendNumber(0, DASH, name.ms), DASH, name.seq)
  const end = appendNumber(appendNumber(named, DOT, nonce), COLON, hash)
  return idBytes.latin1Slice(1, index < 0 ? end : appendNumber(end, COLON, index))
}

export function cellTableOf(state: Keyspace, queue: string): JobTable | null {
  return JobTable.of(state, queue, cellsKeyOf(queue))
}

/** The table, if it has extents. */
export function storedCellsOf(state: Keyspace, queue: string): JobTable | null {
  return storedTableOf(state, queue, cellsKeyOf(queue))
}

/** A record must follow. @returns null: its key is not free */
export function openCellTable(state: Keyspace, queue: string, at: ApplyContext): JobTable | null {
  return JobTable.open(state, queue, at, at.now + LOOK_MS, cellsKeyOf(queue))
}

export function mayHaveCells(state: Keyspace, queue: string): boolean {
  const key = cellsKeyOf(queue)
  return key !== null && (cellTableOf(state, queue) !== null || !state.has(key))
}

/** @param owner the name of a journal, or the key of a letter */
export function newRecord(id: string, owner: StreamId, nonce: number, now: Ms): TableRecord {
  const record = newTableRecord(id, { location: 'queue', entryId: owner }, 1, now)
  record.takenUntil = 0
  record.keptUntil = 0
  record.deliveries = nonce
  return record
}

/** Whether memory is short, and too much of `table` still waits for the disk. */
export function isBehind({ shared }: Keyspace, table: JobTable | null): boolean {
  return shared.growth.isShort && (table?.stream.runs.tail.sealedBytes ?? 0) > FULL_TABLE_BYTES
}

/** Reserves memory for records. They may use the reserve, since jobs that have begun must end to free any. */
export function takesRoom(state: Keyspace, table: JobTable | null, bytes: number): boolean {
  const { growth } = state.shared
  if (!growth.has(bytes) || isBehind(state, table)) return false
  growth.take(bytes)
  return true
}

/**
 * Notes that nothing needs `count` records any more. They may be behind the cells of a job that waits for weeks, so
 * once they are half of the table, the sweep goes through all of it.
 */
export function noteOrphans(table: JobTable | null, count: number, now: Ms): void {
  if (table === null || count === 0) return
  const { index, stream } = table
  table.beforeChange(now)
  index.orphanCount += count
  if (2 * index.orphanCount < index.currentCount) return
  index.looksAt = Math.min(index.looksAt, now + LOOK_MS)
  if (index.orphanCount < cellLimits.orphansMin || index.shortenings.length > 0) return
  index.shortenings = [{ last: stream.topId(), ms: limits.durationMsMax }]
  index.orphanCount = 0
}
