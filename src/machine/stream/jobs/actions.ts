// Retries and removes one job.

import {
  JOURNAL_LEVEL,
  NAMESAKES_LEVEL,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
} from '../../../base/level.ts'
import { type ApplyContext, type Forecasting, isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { arriveNow } from '../delivery/due-entries.ts'
import { giveBack } from '../delivery/failing.ts'
import { idOf } from '../delivery/notes.ts'
import { redrive } from '../delivery/redrive.ts'
import { entriesRemoved, trimAndReschedule } from '../delivery/reschedule.ts'
import { settle } from '../delivery/settle.ts'
import { type DeliveryStep, stepOn, TaskBudget } from '../delivery/step.ts'
import { remove, targetOf } from '../delivery/target.ts'
import { foreseeCancel, foreseeDeletion } from '../extents/forecasts.ts'
import { foreseeRecall } from '../journal/job-events.ts'
import { journalsOf } from '../journal/journal.ts'
import { placeOf } from '../journal/journals.ts'
import { linkOf } from '../journal/parent-link.ts'
import type { Stream } from '../stream.ts'
import { equalIds, MIN_ID } from '../stream-id.ts'
import { tenantAt } from '../tenants/tenant-name.ts'
import { type EarlierSearch, searchEarlier } from './earlier-jobs.ts'
import { WORKERS } from './format.ts'
import type { FoundJob, JobQueue, JobSelector } from './job-queue.ts'
import type { JobLocation } from './job-record.ts'
import { keyAt } from './queue-keys.ts'
import { queueStateOf } from './queue-state.ts'
import { isTakenInTable, readRecord, shortenId } from './records.ts'
import { removeFromFurtherGroups } from './removal.ts'
import { isSuperseded, superseded } from './superseding.ts'
import { JobTable } from './table/job-table.ts'
import { namesakesOf } from './table/namesakes.ts'
import { type EarlierJobs, newTableRecord } from './table/table-record.ts'
import { moveJob } from './transitions.ts'

/** What a removal by id replies if it has come to its bounds, and must be repeated. */
export const REMOVAL_GOES_ON = 2

const noWorkers = fail('NOGROUP the queue has no group of workers: start a worker first')

/** @param location its stream must exist */
function stepAt(
  { state, key, group, groupName }: JobQueue,
  location: JobLocation['location'],
  at: ApplyContext,
): DeliveryStep {
  const own = keyAt(key, group, location, groupName) as string
  return stepOn(state, own, state.stream(own) as Stream, at)
}

/** Lets a dead or delayed job run now. @returns false: it is neither */
export function retryJob(
  queue: JobQueue,
  selector: JobSelector,
  at: ApplyContext,
): boolean | ErrorReply {
  const job = queue.find(selector)
  if (!job?.fields || (job.state !== 'dead' && job.state !== 'delayed')) return false
  const { entryId, fields } = job
  if (job.location === 'later') {
    // Its arrival would be one for all groups.
    if (queue.groupName !== WORKERS) return false
    if (job.hasRecord && at.level >= SHARED_QUEUES_LEVEL) rememberFromNow(queue, job.id)
    return arriveNow(stepAt(queue, 'later', at), entryId)
  }
  const { group } = queue
  if (group === null) return noWorkers
  const step = stepAt(queue, 'queue', at)
  if (job.location === 'dead') {
    const letter = { id: entryId, own: fields, notes: job.notes }
    if (
      at.level >= NAMESAKES_LEVEL &&
      isSuperseded(queue.state, queue.key, queue.groupName, letter)
    )
      return superseded
    const moved = redrive(step, queue.groupName, group, letter)
    return isError(moved) ? moved : moved > 0
  }
  giveBack(step, group, entryId, job.deliveries, at.now, 0)
  trimAndReschedule(step, group)
  return true
}

/** A job that runs early is due now. Its `id` must not outlast the record by which a removal frees it. */
function rememberFromNow({ state, key, now }: JobQueue, id: string): void {
  shortenId(state, key, id, now + (readRecord(state, key, id)?.rememberMs ?? 0))
}

/**
 * Deletes the job that `id` names, and all earlier ones with that id that are unfinished. The named one goes last.
 *
 * @param named `id`, or the entry of its job if that is being replayed
 */
export function removeNamesakes(
  queue: JobQueue,
  id: string,
  named: JobSelector,
  at: ApplyContext,
): boolean | typeof REMOVAL_GOES_ON {
  const { state, key, groupName } = queue
  const search =
    at.level >= NAMESAKES_LEVEL && groupName === WORKERS ? searchEarlier(state, key, id) : null
  if (search === null) return removeJob(queue, named, at)
  const { record, jobs, rest } = search
  let hasRemoved = false
  for (const location of jobs) {
    const job = queue.find(location)
    if (!job?.fields || job.state === 'done') continue
    removeEntry(queue, job, at)
    hasRemoved = true
  }
  record.namesakes = { ...namesakesOf(record, at.now), earlier: rest }
  JobTable.of(state, key)?.rewrite(record, at.now)
  return rest !== null ? REMOVAL_GOES_ON : removeJob(queue, named, at) || hasRemoved
}

/**
 * The jobs to which an id may go back. A range that begins at 0-0 is a guess, and too wide for each of many removals.
 */
function searchHeirs(state: Keyspace, key: string, id: string): EarlierSearch | null {
  const isNoted = ({ from, isOrdered }: EarlierJobs): boolean =>
    isOrdered && !equalIds(from, MIN_ID)
  return searchEarlier(state, key, id, isNoted)
}

/** Lets `id` name the latest job that the removed one was waiting behind. @returns false: there is none */
function giveIdBack(queue: JobQueue, id: string, at: ApplyContext): boolean {
  const { state, key } = queue
  const search = at.level < NAMESAKES_LEVEL ? null : searchHeirs(state, key, id)
  const last = search?.rest === null ? search.jobs.at(-1) : undefined
  const heir = last && queue.find(last)
  if (!search || !last || !heir) return false
  const { rememberMs, namesakes, takenUntil } = search.record
  const record = newTableRecord(id, last, rememberMs, heir.addedAt)
  Object.assign(record, { isUnique: true, replaces: true, namesakes })
  record.takenUntil = Math.min(record.takenUntil, takenUntil)
  JobTable.of(state, key)?.append(record, search.record, at.now)
  return true
}

/**
 * Deletes a job, and frees its `id`. For a further group it deletes only a dead letter.
 *
 * @returns false: there was neither an entry nor a record
 */
export function removeJob(queue: JobQueue, selector: JobSelector, at: ApplyContext): boolean {
  const { state, key } = queue
  const job = queue.find(selector)
  if (queue.groupName !== WORKERS) {
    if (job?.location === 'dead') removeEntry(queue, job, at)
    return job?.location === 'dead'
  }
  // Other groups may still need the entry of a finished job.
  if (job?.fields && job.state !== 'done') removeEntry(queue, job, at)
  const ownsId = job !== null && (job.hasRecord || isReplayed(queue, job, at))
  const id = typeof selector === 'string' ? selector : ownsId ? job.id : ''
  if (readRecord(state, key, id) === null && !isTakenInTable(state, key, id)) return job !== null
  const wasUnfinished = job !== null && job.state !== 'done' && job.state !== 'dead'
  if (typeof selector === 'string' || !wasUnfinished || !giveIdBack(queue, id, at))
    moveJob({ state, key, at }, { kind: 'removal', id })
  return true
}

/** After a seek back, a job waits, runs or dies again while its record still says that it is done. */
export function isReplayed({ state, key }: JobQueue, job: FoundJob, at: ApplyContext): boolean {
  if (at.level < SHARED_QUEUES_LEVEL) return false
  const { location, notes } = job
  const origin = at.level >= TABLE_LEVEL && location === 'dead' && notes ? idOf(notes, '@id') : null
  const entryId = location === 'queue' ? job.entryId : origin
  if (entryId === null) return false
  const record = readRecord(state, key, job.id)
  return record?.location === 'done' && equalIds(record.entryId, entryId)
}

/** Deletes the delayed job whose place the job at `by` has taken. */
export function replaceEntry(
  queue: JobQueue,
  job: FoundJob,
  by: JobLocation,
  at: ApplyContext,
): void {
  if (at.level >= NAMESAKES_LEVEL && journalsOf(queue.state, queue.key)?.has(placeOf(job)))
    moveJob(stepAt(queue, 'queue', at), { kind: 'replacement', job, by })
  removeEntry(queue, job, at)
}

function removeEntry(queue: JobQueue, job: FoundJob, at: ApplyContext): void {
  const { location, entryId } = job
  noteDeletion(queue, job, at)
  const step = stepAt(queue, location, at)
  const { group } = queue
  remove(step, entryId)
  if (location === 'queue' && group?.refersTo(entryId)) {
    // A running job stays pending, so that the next one of its order waits for its handler.
    if (group.pending.seek(entryId) && group.ownerHere() !== null)
      queueStateOf(step.stream).renewals.noteRemoval(group, entryId)
    else settle(step, group, entryId)
  }
  // The leader deletes a backlog that is empty.
  if (tenantAt(location) !== null) step.state.alarms.advance(step.key, at.now)
  if (location === 'queue') removeFromFurtherGroups(step, entryId)
  entriesRemoved(step)
}

/** The queue's own stream keeps the letter to a parent, and a delayed child may be older than that stream. */
function noteDeletion({ state, key, groupName }: JobQueue, job: FoundJob, at: ApplyContext): void {
  const entry = job.fields
  if (at.level < JOURNAL_LEVEL || groupName !== WORKERS || entry === null) return
  if (linkOf(entry) === null && journalsOf(state, key)?.has(placeOf(job)) !== true) return
  const step = targetOf({ state, at, budget: new TaskBudget() }, key)
  if (!isError(step)) moveJob(step, { kind: 'deletion', job, entry })
}

/** Asks for what a removal reads of the earlier jobs with `id`. @param removesAll it names the job by that id */
export function foreseeEarlier(
  state: Keyspace,
  key: string,
  id: string,
  removesAll: boolean,
  at: Forecasting,
): void {
  if (state.shared.level < NAMESAKES_LEVEL || state.table.longStreams.stored.size === 0) return
  if (!removesAll) searchHeirs(state, key, id)
  else
    for (const job of searchEarlier(state, key, id)?.jobs ?? [])
      foreseeAction(state, key, WORKERS, job, at)
}

/** Asks for what the retry or the removal of the job at `found` reads, beside its record. @returns its stream's key */
export function foreseeAction(
  state: Keyspace,
  key: string,
  groupName: string,
  found: JobLocation,
  at: Forecasting,
): string {
  const value = state.inspect(key)
  const group = value?.type === 'stream' ? value.groups.get(groupName) : undefined
  const own = keyAt(key, group ?? null, found.location, groupName) ?? ''
  // Many removals of one batch may together empty a block, or the part of a stream that is in memory.
  foreseeCancel(state, own, found.entryId, at)
  if (found.location !== 'later') foreseeDeletion(state, own, found.entryId, at.now)
  foreseeDeletion(state, key, null, at.now)
  if (groupName === WORKERS) foreseeRecall(state, key, found)
  return own
}
