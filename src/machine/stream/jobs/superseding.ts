// A dead job is *superseded* if a newer job has taken its id, and one of the two has `unique` or `replace`. From
// NAMESAKES_LEVEL on no retry takes it. Nothing here changes the state, so forecasts use it too.

import type { Keyspace } from '../../keys/keyspace.ts'
import { fail } from '../../replies/reply.ts'
import { type EntryFields, findValue, idOf, type Notes } from '../delivery/notes.ts'
import { compareIds, equalIds, MIN_ID, previousId, type StreamId } from '../stream-id.ts'
import { backlogIdOf, scopedIdOf } from '../tenants/names.ts'
import { tenantAt } from '../tenants/tenant-name.ts'
import { JOB_FIELDS, jobIdOf, WORKERS } from './format.ts'
import { inspectStreamAt } from './queue-keys.ts'
import { decodeRecord, recordKeyOf } from './record.ts'
import { JobTable } from './table/job-table.ts'
import type { TableRecord } from './table/table-record.ts'
import type { Trail } from './trail.ts'

export const superseded = fail(
  'ERR the job is superseded: a newer job has taken its id, and one of them was added with unique or replace. It stays dead',
)

export type DeadLetter = {
  readonly id: StreamId
  readonly own: EntryFields
  readonly notes: Notes | undefined
}

export function isUniqueOrReplaces(entry: EntryFields): boolean {
  return findValue(entry, JOB_FIELDS.unique) >= 0 || findValue(entry, JOB_FIELDS.replace) >= 0
}

export function isSuperseded(
  state: Keyspace,
  queue: string,
  group: string,
  letter: DeadLetter,
): boolean {
  if (jobIdOf(letter.own) === '') return false
  const id = scopedIdOf(letter.own)
  const isExclusive = isUniqueOrReplaces(letter.own)
  const string = decodeRecord(queue, state.inspect(recordKeyOf(queue, id) ?? ''))
  // A job with either option never has a string for its record.
  if (isExclusive && string !== null) return true
  const record = JobTable.of(state, queue)?.find(id, false, true) ?? null
  // The record of a job that is dead for `workers` stays until a newer job takes its place.
  if (record === null) return isExclusive && group === WORKERS
  const diedAs = (letter.notes && idOf(letter.notes, '@id')) ?? letter.id
  const trail = inspectStreamAt(state, queue, 'queue')?.trail ?? null
  // An add to the table deletes the string, so a string is the newer record.
  if (names(string ?? record, group, letter.id, diedAs, trail)) return false
  const isOther = group === WORKERS || isNewer(record, letter.own, diedAs, trail)
  const takenAt = record.namesakes?.takenAt ?? 0
  const wasTaken = takenAt > (backlogIdOf(letter.own) ?? diedAs).ms
  return isOther && (isExclusive || record.isUnique || wasTaken)
}

/** A job that a replay has killed keeps the record of the entry with which it was done. */
function names(
  { location, entryId }: Pick<TableRecord, 'location' | 'entryId'>,
  group: string,
  letterId: StreamId,
  diedAs: StreamId,
  trail: Trail | null,
): boolean {
  if (location === 'dead') return group === WORKERS && equalIds(entryId, letterId)
  if (location !== 'done' && location !== 'queue') return false
  return equalIds(firstEntryOf(entryId, trail), firstEntryOf(diedAs, trail))
}

/** The entry from which retries have led to `entryId`, as far as the queue remembers them. */
function firstEntryOf(entryId: StreamId, trail: Trail | null): StreamId {
  for (let id = entryId; ;) {
    const [retry] = trail?.retries.after(previousId(id) ?? MIN_ID) ?? []
    if (!retry || !equalIds(retry.entryId, id) || compareIds(retry.earlier, id) >= 0) return id
    id = retry.earlier
  }
}

/** Whether the job of `record` was added after the job `entry`. Records do not follow the jobs of additional groups. */
function isNewer(
  { first, location, addedAt }: TableRecord,
  entry: EntryFields,
  diedAs: StreamId,
  trail: Trail | null,
): boolean {
  const inBacklog = backlogIdOf(entry)
  const own = inBacklog ?? diedAs
  if (addedAt !== own.ms) return addedAt > own.ms
  if (first.location === 'queue') return inBacklog === null && compareIds(first.entryId, own) > 0
  if (tenantAt(first.location) !== null)
    return inBacklog === null || compareIds(first.entryId, own) > 0
  return location === 'later' || compareIds(trail?.after('later', first.entryId) ?? own, own) > 0
}
