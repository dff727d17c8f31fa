// Keeps a job's record up to date in the log entry that moves or ends the job. A record changes only if it names that
// very entry, since a later job may have its `id`.

import { FAILURES_LEVEL, JOBS_LEVEL, SHARED_QUEUES_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { attemptOf, type DeliveryAttempt } from '../delivery/attempts.ts'
import { type EntryFields, findValue } from '../delivery/notes.ts'
import { Renewals } from '../delivery/renewals.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import type { Stream } from '../stream.ts'
import { equalIds, type StreamId } from '../stream-id.ts'
import { JOB_FIELDS, jobIdOf, WORKERS } from './format.ts'
import { doneJobBytes } from './latest-done.ts'
import { writeRecord } from './queue-keys.ts'
import { queueStateOf } from './queue-state.ts'
import { decodeRecord, type JobLocation, type JobRecord, newRecord, recordKeyOf } from './record.ts'
import { Trail } from './trail.ts'

/** Latin1 text. `error` says why there is no result. */
export type JobResult = Pick<JobRecord, 'result' | 'error'>

const NO_RESULT: JobResult = { result: '', error: '' }
const NOT_SENT: JobResult = { result: '', error: 'its worker has sent none' }
const NO_MEMORY: JobResult = { result: '', error: 'memory was full' }

type Scope = Pick<DeliveryStep, 'stream' | 'at'>

/** Whether the entries of `group` are jobs. */
export function hasJobs({ stream, at }: Scope, group: Group): boolean {
  return at.level >= JOBS_LEVEL && group.management !== null && stream.groups.is(WORKERS, group)
}

/** @param step on the queue */
function update(
  { state, key, at }: DeliveryStep,
  entry: EntryFields,
  { location, entryId }: JobLocation,
  change: (record: JobRecord, id: string) => void,
  from: Ms = at.now,
): void {
  const id = jobIdOf(entry)
  const recordKey = id === '' ? null : recordKeyOf(key, id)
  if (recordKey === null) return
  const record = decodeRecord(key, state.peek(recordKey))
  if (record?.location !== location || !equalIds(record.entryId, entryId)) return
  change(record, id)
  writeRecord(state, key, recordKey, record, Math.max(from, at.now))
}

/** @returns null: the queue keeps no step of this entry, which is no job */
function trailFor({ stream, at }: Scope, entry: EntryFields): Trail | null {
  if (at.level < SHARED_QUEUES_LEVEL || findValue(entry, JOB_FIELDS.data) < 0) return null
  stream.trail ??= new Trail()
  return stream.trail
}

/** A delayed job or a dead letter has become the entry `entryId` of the queue. */
export function noteArrival(
  step: DeliveryStep,
  entry: EntryFields,
  from: JobLocation & { readonly location: 'later' | 'dead' },
  entryId: StreamId,
  recurs = false,
): void {
  // A schedule keeps its entry, and what arrives is a copy.
  if (!recurs)
    trailFor(step, entry)?.noteArrival(from.location, from.entryId, entryId, step.stream.firstId())
  if (step.at.level >= JOBS_LEVEL)
    update(step, entry, from, record =>
      Object.assign(
        record,
        newRecord({ location: 'queue', entryId }, record.rememberMs, record.addedAt),
      ),
    )
}

/** To be called before a renewal, with the cursor of `group` on the entry. */
export function noteRenewal(scope: Scope, group: Group, id: StreamId, time: Ms): void {
  const { management } = group
  if (hasJobs(scope, group)) queueStateOf(scope.stream).renewals.note(group, id, time)
  else if (management !== null && scope.at.level >= FAILURES_LEVEL) {
    management.renewals ??= new Renewals()
    management.renewals.note(group, id, time)
  }
}

/** When the leased entry `id`, which is under the cursor of `group`, was delivered. */
export function startOf(stream: Stream, group: Group, id: StreamId): Ms {
  const holder = stream.groups.is(WORKERS, group) ? stream.queue : group.management
  return holder?.renewals?.startedAt(group, id) ?? group.timeHere()
}

/** A pending job has made progress, or with '' waits until `from` for its next attempt. */
export function noteProgress(
  step: DeliveryStep,
  group: Group,
  entryId: StreamId,
  progress: string,
  from?: Ms,
): void {
  const entry = hasJobs(step, group) ? step.stream.get(entryId) : null
  const change = (record: JobRecord): void => {
    if (spares(step, progress.length - record.progress.length)) record.progress = progress
  }
  if (entry !== null) update(step, entry, { location: 'queue', entryId }, change, from)
}

/** The pending job `entryId` has become the dead letter `letterId`. */
export function noteDeath(
  step: DeliveryStep,
  group: Group,
  entry: EntryFields & { readonly id: StreamId },
  letterId: StreamId,
  attempt: DeliveryAttempt,
): void {
  if (!hasJobs(step, group) || !group.pending.seek(entry.id)) return
  trailFor(step, entry)?.noteDeath(entry.id, letterId)
  update(step, entry, { location: 'queue', entryId: entry.id }, record => {
    noteEnd(step, group, record, attempt)
    record.location = 'dead'
    record.entryId = letterId
  })
}

/** The job under the cursor of `group` is about to be acknowledged. @param entry null: it was deleted */
export function noteDone(
  step: DeliveryStep,
  group: Group,
  entryId: StreamId,
  entry: EntryFields | null,
  sent: JobResult | null,
): void {
  if (entry !== null)
    update(step, entry, { location: 'queue', entryId }, (record, id) => {
      const wanted = findValue(entry, JOB_FIELDS.keepResult) < 0 ? NO_RESULT : (sent ?? NOT_SENT)
      const { result, error } = spares(step, wanted.result.length) ? wanted : NO_MEMORY
      const attempt = attemptOf(group.ownerHere()?.name ?? '', step.at.now, error)
      noteEnd(step, group, record, attempt)
      record.location = 'done'
      record.result = result
      if (step.at.level < SHARED_QUEUES_LEVEL) return
      const { latestDone } = queueStateOf(step.stream)
      const mayGrow = !latestDone.isFull && spares(step, doneJobBytes(id))
      latestDone.add(id, record.endedAt, entryId, mayGrow)
    })
  queueStateOf(step.stream).noteDone(entryId)
}

function noteEnd(
  step: DeliveryStep,
  group: Group,
  record: JobRecord,
  { consumer, reason }: DeliveryAttempt,
): void {
  const hasRoom = spares(step, consumer.length + reason.length)
  record.startedAt = queueStateOf(step.stream).renewals.startedAt(group, record.entryId)
  record.endedAt = step.at.now
  record.deliveries = Math.min(Number(group.pending.wide(PENDING_COUNT)), Number.MAX_SAFE_INTEGER)
  record.worker = hasRoom ? consumer : ''
  record.error = hasRoom || reason === '' ? reason : NO_MEMORY.error
}

/** Reserves memory for optional data, such as a result. Returns false if there is none. */
function spares({ state }: DeliveryStep, bytes: number): boolean {
  const { growth } = state.shared
  if (bytes > 0 && !growth.spares(bytes)) return false
  growth.take(bytes)
  return true
}
