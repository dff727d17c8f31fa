// Reads the done jobs of a table backwards, one batch at a time (newest-first.ts).
//
// Records are in the order in which their jobs ended, except for the copies that the sweep has made. Those are older
// than all others, so they are read in a second round.

import {
  compareIds,
  equalIds,
  laterId,
  MAX_ID,
  MIN_ID,
  previousId,
  type StreamId,
} from '../../stream-id.ts'
import type { DoneJob } from '../latest-done.ts'
import type { JobTable } from './job-table.ts'
import { recordOfEntry } from './table-record.ts'

/** Each page decodes all of a batch. */
const BATCH_RECORDS_MAX = 10_000
const BATCH_RECORDS_MIN = 500
const RECORDS_A_JOB = 2
const BATCH_BYTES_MAX = 2 * 1024 * 1024

/** The records from `first` to `last`: either the copies among them, or the others. */
export type Stretch = {
  readonly ofCopies: boolean
  readonly first: StreamId
  readonly last: StreamId
}

export const WHOLE_TABLE: Stretch = { ofCopies: false, first: MIN_ID, last: MAX_ID }

/**
 * Adds the done jobs from the end of `wanted` to `found`. A new batch that needs no sorting is as large as its page.
 *
 * @returns the part of `wanted` that the bounds have allowed
 */
export function doneRecordsIn(
  table: JobTable,
  wanted: Stretch,
  found: DoneJob[],
  pageJobs: number,
): Stretch {
  if (equalIds(wanted.first, MIN_ID) && !wanted.ofCopies && found.length === 0) {
    const read = readBatch(
      table,
      wanted,
      found,
      Math.max(BATCH_RECORDS_MIN, RECORDS_A_JOB * pageJobs),
    )
    // Small batches would pass the records of many waiting jobs in as many empty pages.
    if (found.length > 0) return read
  }
  return readBatch(table, wanted, found, BATCH_RECORDS_MAX)
}

function readBatch(
  { stream, index }: JobTable,
  wanted: Stretch,
  found: DoneJob[],
  most: number,
): Stretch {
  const { runs } = stream
  const last = compareIds(wanted.last, stream.topId()) < 0 ? wanted.last : stream.topId()
  const bounds = { count: most, bytesMax: BATCH_BYTES_MAX }
  let [first, count, bytes] = [laterId(wanted.first, stream.firstId()), 0, 0]
  stream.foresee({ from: first, to: last, ...bounds, isReverse: true })
  stream.range(first, last, Number.POSITIVE_INFINITY, true, (place, buffer, words) => {
    const record = recordOfEntry(place, { bytes: buffer, bounds: words })
    const { id, endedAt, entryId, isCopy, isGone, location } = record
    if (
      location === 'done' &&
      !isGone &&
      isCopy === wanted.ofCopies &&
      index.isNewest(runs, record)
    )
      found.push({ id, endedAt, entryId })
    count += 1
    bytes += id.length + record.result.length + record.progress.length + record.error.length
    const isFull = count >= bounds.count || bytes >= bounds.bytesMax
    if (isFull && compareIds(place, stream.firstId()) > 0 && compareIds(place, first) > 0)
      first = place
    return !isFull
  })
  return { ofCopies: wanted.ofCopies, first, last }
}

/** What is left to read after `read`. @returns null: nothing */
export function stretchAfter({ stream, index }: JobTable, read: Stretch): Stretch | null {
  const front = stream.firstId()
  if (compareIds(read.first, front) > 0)
    return { ...read, first: MIN_ID, last: previousId(read.first) as StreamId }
  const hasCopies = !read.ofCopies && compareIds(index.copiedTo, front) >= 0
  return hasCopies ? { ofCopies: true, first: MIN_ID, last: index.copiedTo } : null
}
