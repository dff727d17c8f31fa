// The record of an id, which is either a string (record.ts) or in the queue's table (table/). The string comes first.

import type { Ms } from '../../../base/types.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { EntryFields } from '../delivery/notes.ts'
import { journalsOf } from '../journal/journal.ts'
import { placeOf } from '../journal/journals.ts'
import { scopedIdOf } from '../tenants/names.ts'
import { jobIdOf } from './format.ts'
import type { JobLocation, JobRecord } from './job-record.ts'
import { holdsLocation } from './new-job.ts'
import { decodeRecord, idKeyOf, ownedRecordOf, recordKeyOf } from './record.ts'
import { presenceOf } from './record-expiry.ts'
import { JobTable } from './table/job-table.ts'
import { cellsKeyOf } from './table/table-key.ts'
import { FORGOTTEN, type TableRecord } from './table/table-record.ts'

/** The name under which `queue` has the record of the job `entry`. Only a table tells tenants apart. */
export function recordIdOf(state: Keyspace, queue: string, entry: EntryFields): string {
  const [scoped, id] = [scopedIdOf(entry), jobIdOf(entry)]
  return scoped === id || JobTable.of(state, queue) !== null ? scoped : id
}

export function readRecord(state: Keyspace, queue: string, id: string): JobRecord | null {
  const key = id === '' ? null : recordKeyOf(queue, id)
  return key === null ? null : (decodeRecord(queue, state.peek(key)) ?? knownIn(state, queue, id))
}

/** Like `readRecord`, but it never removes an expired key, so forecasts may use it. */
export function inspectRecord(state: Keyspace, queue: string, id: string): JobRecord | null {
  const key = id === '' ? null : recordKeyOf(queue, id)
  return key === null
    ? null
    : (decodeRecord(queue, state.inspect(key)) ?? knownIn(state, queue, id))
}

function knownIn(state: Keyspace, queue: string, id: string): TableRecord | null {
  const record = JobTable.of(state, queue)?.find(id) ?? null
  return record !== null && isKnown(state, queue, record) ? record : null
}

export function hasEntry(state: Keyspace, queue: string, record: TableRecord): boolean {
  return record.location !== 'done' && presenceOf(state, { queue, id: record.id, record }) !== false
}

/** Whether the record still tells of its job. The sweep drops it some time after that has ended. */
export function isKnown(state: Keyspace, queue: string, record: TableRecord): boolean {
  if (record.isGone) return false
  return record.keptUntil > state.shared.expiryNow || hasEntry(state, queue, record)
}

/** A job with a journal keeps its `id` for as long as it exists. */
export function hasJournal(state: Keyspace, queue: string, job: JobLocation): boolean {
  return job.location !== 'done' && journalsOf(state, queue)?.has(placeOf(job)) === true
}

/** Whether the record makes another job with its id a duplicate. */
export function isTakenIn(state: Keyspace, queue: string, record: TableRecord): boolean {
  const { takenUntil, isUnique, isGone, location } = record
  if (takenUntil > state.shared.expiryNow) return true
  if (!isGone && hasJournal(state, queue, record)) return hasEntry(state, queue, record)
  return isUnique && !isGone && location !== 'dead' && hasEntry(state, queue, record)
}

/** Whether the strings of an id belong to another queue with the same companions. */
export function isOfTwin(state: Keyspace, queue: string, id: string): boolean {
  const recordKey = recordKeyOf(queue, id) as string
  return (ownedRecordOf(recordKey, state.peek(recordKey))?.queue ?? queue) !== queue
}

/** The keys of an id that are the queue's own. For a job in the table, they may hold anything else. */
export function stringsOf(
  state: Keyspace,
  queue: string,
  id: string,
): Readonly<Record<'idKey' | 'recordKey', string | null>> {
  const [idKey, recordKey] = [idKeyOf(queue, id), recordKeyOf(queue, id)] as [string, string]
  if (decodeRecord(queue, state.peek(recordKey)) !== null) return { idKey, recordKey }
  const isOwn = holdsLocation(state.peek(idKey)) && !isOfTwin(state, queue, id)
  return { idKey: isOwn ? idKey : null, recordKey: null }
}

export function isIdTaken(state: Keyspace, queue: string, id: string): boolean {
  return state.has(idKeyOf(queue, id) as string) || isTakenInTable(state, queue, id)
}

export function isTakenInTable(state: Keyspace, queue: string, id: string): boolean {
  const record = id === '' ? null : (JobTable.of(state, queue)?.find(id) ?? null)
  return record !== null && isTakenIn(state, queue, record)
}

/** Ends the time of an id at `until`, unless it ends earlier. */
export function shortenId(state: Keyspace, queue: string, id: string, until: Ms): void {
  const { idKey } = stringsOf(state, queue, id)
  if (idKey !== null && state.expiry(idKey) > until) state.setExpiry(idKey, until)
  const table = JobTable.of(state, queue)
  const record = table?.find(id) ?? null
  if (record === null || record.takenUntil <= until) return
  record.takenUntil = until
  table?.rewrite(record, state.shared.now)
}

/** Frees an id in the table, and forgets its job. @param record the newest of that id */
export function forgetInTable(table: JobTable, record: TableRecord | null, now: Ms): void {
  if (record === null || (record.isGone && record.takenUntil <= now)) return
  table.rewrite(Object.assign(record, FORGOTTEN), now)
}

/** Lets the calls of XJOB WAIT for a job in the table run again. */
export function wakeWaiters(state: Keyspace, queue: string, id: string): void {
  // A table that was renamed or restored may have ids that are too long for its queue.
  const key = state.shared.awaitsJobs ? recordKeyOf(queue, id) : null
  if (key !== null) state.wake(key)
}

/** False: the slot of `queue` has no key beside its streams, so none of its ids is a string. */
export function mayHaveStrings(state: Keyspace, table: JobTable, queue: string): boolean {
  const prefix = (idKeyOf(queue, '') as string).slice(0, -'id:'.length)
  const streams = [queue, `${prefix}later`, `${prefix}dead:workers`, cellsKeyOf(queue) ?? '']
  const known = streams.filter(key => key !== '' && state.recordOf(key) !== null).length
  return state.store.slots.count(state.recordOf(table.key)?.slot ?? 0) > known + 1
}
