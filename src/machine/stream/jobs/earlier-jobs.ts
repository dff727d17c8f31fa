// Searches for the unfinished jobs whose id a newer job has taken. It changes nothing, so forecasts use it too.

import type { Keyspace } from '../../keys/keyspace.ts'
import { bytesOfWords, type EntryFields, readNotes } from '../delivery/notes.ts'
import type { Stream } from '../stream.ts'
import { compareIds, earlierId, equalIds, type StreamId } from '../stream-id.ts'
import { scopedIdOf } from '../tenants/names.ts'
import type { JobLocation } from './job-record.ts'
import { hasPassed, inspectStreamAt } from './queue-keys.ts'
import { JobTable } from './table/job-table.ts'
import { namesakesOf, startsOf } from './table/namesakes.ts'
import type { EarlierJobs, TableRecord } from './table/table-record.ts'

/** The bounds of one search in one stream. They decide the state, so only a level or a test changes them. */
export const searchLimits = { entries: 8_192, bytes: 2 * 1024 * 1024, jobs: 256 }

export type EarlierSearch = {
  readonly record: TableRecord
  /** The oldest come first. */
  readonly jobs: readonly JobLocation[]
  /** What the search has left out at its bounds, or null. */
  readonly rest: EarlierJobs | null
}

/** @returns null: the id has no earlier jobs, or none that `isWanted` */
export function searchEarlier(
  state: Keyspace,
  queue: string,
  id: string,
  isWanted: (earlier: EarlierJobs) => boolean = () => true,
): EarlierSearch | null {
  const record = id === '' ? null : JobTable.of(state, queue)?.find(id, false, true)
  const earlier = record && namesakesOf(record, state.shared.now).earlier
  if (!record || !earlier || !isWanted(earlier)) return null
  const jobs: JobLocation[] = []
  let next: StreamId | null = null
  for (const { location, entryId: from } of startsOf(state, queue, id, earlier)) {
    const stream = inspectStreamAt(state, queue, location) as Stream
    const fits = (entryId: StreamId, entry: EntryFields): boolean => {
      const noted = location === 'later' ? readNotes(entry) : null
      if (scopedIdOf(noted?.own ?? entry) !== id) return false
      if (location === 'queue' && hasPassed(stream, entryId)) return false
      // The record of a job that is being replayed says that it is done.
      const own = record.location === 'done' ? 'queue' : record.location
      return own !== location || !equalIds(record.entryId, entryId)
    }
    const [found, cutAt] = search(stream, from, earlier.to, fits)
    for (const entryId of found) jobs.push({ location, entryId })
    if (cutAt !== null) next = earlierId(next ?? cutAt, cutAt)
  }
  // A job that moves gets an ID of the present, so one bound serves all streams.
  return { record, jobs, rest: next && { ...earlier, from: next } }
}

/** @returns the entries that fit, and the first one that was left out */
function search(
  stream: Stream,
  from: StreamId,
  to: StreamId,
  fits: (id: StreamId, entry: EntryFields) => boolean,
): [StreamId[], StreamId | null] {
  const found: StreamId[] = []
  let cutAt: StreamId | null = null
  let { entries, bytes: bytesLeft } = searchLimits
  if (compareIds(from, to) > 0) return [found, cutAt]
  stream.foresee({ from, to, count: entries + 1, bytesMax: bytesLeft })
  stream.range(from, to, entries + 1, false, (id, bytes, bounds) => {
    if (entries <= 0 || bytesLeft <= 0 || found.length >= searchLimits.jobs) cutAt = id
    else if (fits(id, { bytes, bounds })) found.push(id)
    entries -= 1
    bytesLeft -= bytesOfWords({ bytes, bounds })
    return cutAt === null
  })
  return [found, cutAt]
}
