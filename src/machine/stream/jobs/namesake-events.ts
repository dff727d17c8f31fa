// What the life of a job means for a record that does not name it (table/namesakes.ts).

import { NAMESAKES_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type EntryFields, findValue } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { compareIds, equalIds, type StreamId } from '../stream-id.ts'
import { scopedIdOf } from '../tenants/names.ts'
import { JOB_FIELDS, jobIdOf } from './format.ts'
import type { JobLocation, JobRecord } from './job-record.ts'
import { decodeRecord, recordKeyOf } from './record.ts'
import { isUniqueOrReplaces } from './superseding.ts'
import { JobTable, LOOK_MS } from './table/job-table.ts'
import { inheritedBy, namesakesOf, withDeath, withEarlier } from './table/namesakes.ts'
import { newTableRecord, type TableRecord } from './table/table-record.ts'

type OnQueue = Pick<DeliveryStep, 'state' | 'key' | 'at'>

/** A job whose record is a string is about to take `id`. A string has no notes, so the table gets them. */
export function noteStringAdd(
  { state, key, at }: OnQueue,
  id: string,
  former: TableRecord | null,
  entryId: StreamId,
): void {
  if (at.level < NAMESAKES_LEVEL) return
  const displaced = stringRecordOf(state, key, id) ?? (former?.isGone ? null : former)
  if (displaced === null && former === null) return
  const record = { ...forgottenRecordOf(id, entryId, at.now), addedAt: at.now }
  record.namesakes = inheritedBy(state, key, record, former, displaced)
  if (record.namesakes !== null)
    JobTable.open(state, key, at, at.now + LOOK_MS)?.append(record, former, at.now)
}

function stringRecordOf(state: Keyspace, queue: string, id: string): JobRecord | null {
  return decodeRecord(queue, state.peek(recordKeyOf(queue, id) ?? ''))
}

/** The job `entry` is now at `to`, and no record in the table has followed it. */
export function noteUnnamedMove(queue: OnQueue, entry: EntryFields, to: JobLocation): void {
  const { state, key, at } = queue
  if (at.level < NAMESAKES_LEVEL || jobIdOf(entry) === '') return
  const [table, id] = [JobTable.of(state, key), scopedIdOf(entry)]
  const record = table?.find(id, false, true) ?? null
  if (record === null) return
  const string = stringRecordOf(state, key, id)
  if (string?.location === to.location && equalIds(string.entryId, to.entryId)) return
  const known = namesakesOf(record, at.now)
  record.namesakes =
    to.location === 'dead'
      ? withDeath(known, to.entryId)
      : withEarlier(known, to.entryId, findValue(entry, JOB_FIELDS.replace) >= 0)
  table?.rewrite(record, at.now)
}

/**
 * The job `entry` has ended in `workers`, and no record in the table has followed it.
 *
 * A replay can kill a job whose record has expired. Without a record it would count as superseded, so it gets one that
 * has no time of an add. That is a guess, which yields when the replay comes to a newer job with the id.
 *
 * @param letterId null: it is done
 */
export function noteUnnamedEnd(
  queue: OnQueue,
  entry: EntryFields,
  entryId: StreamId,
  letterId: StreamId | null,
): void {
  const { state, key, at } = queue
  if (at.level < NAMESAKES_LEVEL || jobIdOf(entry) === '') return
  const id = scopedIdOf(entry)
  const former = JobTable.of(state, key)?.find(id, false, true) ?? null
  const needsRecord = letterId !== null && isUniqueOrReplaces(entry)
  const takesId =
    former === null
      ? needsRecord
      : former.addedAt === 0 && compareIds(former.first.entryId, entryId) < 0
  if (!takesId) {
    if (letterId !== null) noteUnnamedMove(queue, entry, { location: 'dead', entryId: letterId })
    return
  }
  const record = forgottenRecordOf(id, entryId, at.now)
  if (needsRecord) Object.assign(record, { isGone: false, location: 'dead', entryId: letterId })
  record.isUnique = isUniqueOrReplaces(entry)
  record.replaces = findValue(entry, JOB_FIELDS.replace) >= 0
  record.namesakes = inheritedBy(state, key, record, former, former?.isGone ? null : former)
  JobTable.open(state, key, at, at.now + LOOK_MS)?.append(record, former, at.now)
}

/** The job `entry` has died in an additional group. The record of its id must last as long as that dead letter. */
export function noteDeathInGroup(
  queue: OnQueue,
  entry: EntryFields,
  entryId: StreamId,
  letterId: StreamId,
): void {
  const { state, key, at } = queue
  if (at.level < NAMESAKES_LEVEL || jobIdOf(entry) === '') return
  const id = scopedIdOf(entry)
  const table = isUniqueOrReplaces(entry)
    ? JobTable.open(state, key, at, at.now + LOOK_MS)
    : JobTable.of(state, key)
  const former = table?.find(id, false, true) ?? null
  const record = former ?? forgottenRecordOf(id, entryId, at.now)
  record.namesakes = withDeath(namesakesOf(record, at.now), letterId)
  if (former === null) table?.append(record, null, at.now)
  else table?.rewrite(record, at.now)
}

/** A record that names no job, and only carries notes. */
function forgottenRecordOf(id: string, entryId: StreamId, now: Ms): TableRecord {
  const record = newTableRecord(id, { location: 'queue', entryId }, 1, now)
  return { ...record, isGone: true, takenUntil: 0, addedAt: 0 }
}
