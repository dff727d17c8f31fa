// Adds, retries and removes one job.

import { SHARED_QUEUES_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { Value } from '../../keys/value.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  ONE,
  type Reply,
  text,
  ZERO,
} from '../../replies/reply.ts'
import { Text } from '../../string/text.ts'
import { arriveNow } from '../delivery/due-entries.ts'
import { giveBack } from '../delivery/failing.ts'
import { redrive } from '../delivery/redrive.ts'
import { entriesRemoved, trimAndReschedule } from '../delivery/reschedule.ts'
import { settle } from '../delivery/settle.ts'
import { type DeliveryStep, stepOn } from '../delivery/step.ts'
import { remove } from '../delivery/target.ts'
import type { Stream } from '../stream.ts'
import { equalIds } from '../stream-id.ts'
import { REMEMBER_DEFAULT, REMEMBER_DEFAULT_MS, WORKERS } from './format.ts'
import { type FoundJob, type JobQueue, type JobSelector, locationText } from './job-queue.ts'
import { keyAt, readRecord, setText } from './queue-keys.ts'
import { queueStateOf } from './queue-state.ts'
import { idKeyOf, type JobLocation, recordKeyOf } from './record.ts'
import { removeFromFurtherGroups } from './removal.ts'
import { moveJob } from './transitions.ts'

const needsId = fail('ERR JOB needs a field id that is not empty')
/** Producer sessions store replies, so earlier levels keep this one. */
const noRecordKey = fail('ERR the id is too long, or the key has no companions')
const takesNoIds = fail(
  'ERR jobs of this queue cannot have an id, because its name is empty, too long, or has a } without a hash tag',
)
const noWorkers = fail('NOGROUP the queue has no group of workers: start a worker first')

export type NewJob = {
  readonly key: string
  readonly id: string
  readonly rememberMs: Ms
  /** Null: it is not delayed. */
  readonly dueAt: Ms | null
}

/**
 * Runs XADD JOB.
 *
 * @param append adds the entry
 * @returns the location of the first job with this `id`, and 1 for a duplicate
 */
export function addOnce(
  state: Keyspace,
  job: NewJob,
  at: ApplyContext,
  append: () => Reply,
): Reply {
  const { key, id, dueAt } = job
  const { now } = at
  if (id === '') return needsId
  if (recordKeyOf(key, id) === null)
    return at.level < SHARED_QUEUES_LEVEL ? noRecordKey : unfitId(key, id)
  const idKey = idKeyOf(key, id) as string
  const first = state.text(idKey)
  if (first !== null) return isError(first) ? first : array([locationIn(first), ONE])
  const added = append()
  if (added.kind !== 'id') return added
  const location: JobLocation = { location: dueAt === null ? 'queue' : 'later', entryId: added.id }
  const name = locationText(location)
  const isDefault = job.rememberMs === REMEMBER_DEFAULT && at.level >= SHARED_QUEUES_LEVEL
  const rememberMs = isDefault ? REMEMBER_DEFAULT_MS : job.rememberMs
  const readyAt = Math.max(now, dueAt ?? now)
  setText(state, idKey, new Text(name), (isDefault ? readyAt : now) + rememberMs)
  moveJob({ state, key, at }, { kind: 'add', id, to: location, rememberMs, readyAt })
  return array([text(name), ZERO])
}

function unfitId(queue: string, id: string): Reply {
  const room = limits.keyBytesMax - (recordKeyOf(queue, '')?.length ?? limits.keyBytesMax)
  if (room === 0) return takesNoIds
  return fail(`ERR the id is too long: it has ${id.length} bytes, and this queue allows ${room}`)
}

const LOCATION = /^(?:later:)?\d+-\d+$/
const LOCATION_BYTES_MAX = 64

export function holdsLocation(value: Value | null): boolean {
  if (!(value instanceof Text)) return false
  return value.length <= LOCATION_BYTES_MAX && LOCATION.test(value.view().latin1Slice())
}

/** The caller may have no right to read this key, so it gets nothing but a location. */
function locationIn(value: Text): Reply {
  return holdsLocation(value) ? bulk(value.bytes()) : text('')
}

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
    const moved = redrive(step, queue.groupName, group, {
      id: entryId,
      own: fields,
      notes: job.notes,
    })
    return isError(moved) ? moved : moved > 0
  }
  giveBack(step, group, entryId, job.deliveries, at.now, 0)
  trimAndReschedule(step, group)
  return true
}

/** A job that runs early is due now. Its `id` must not outlast the record by which a removal frees it. */
function rememberFromNow({ state, key, now }: JobQueue, id: string): void {
  const idKey = idKeyOf(key, id) as string
  const until = now + (readRecord(state, key, id)?.rememberMs ?? 0)
  if (state.expiry(idKey) > until) state.setExpiry(idKey, until)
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
  if (readRecord(state, key, id) === null) return job !== null
  moveJob({ state, key, at }, { kind: 'removal', id })
  return true
}

/** After a seek back, a job waits or runs again while its record still says that it is done. */
function isReplayed({ state, key }: JobQueue, job: FoundJob, at: ApplyContext): boolean {
  if (at.level < SHARED_QUEUES_LEVEL || job.location !== 'queue') return false
  const record = readRecord(state, key, job.id)
  return record?.location === 'done' && equalIds(record.entryId, job.entryId)
}

function removeEntry(queue: JobQueue, { location, entryId }: JobLocation, at: ApplyContext): void {
  const step = stepAt(queue, location, at)
  const { group } = queue
  remove(step, entryId)
  if (location === 'queue' && group?.refersTo(entryId)) {
    // A running job stays pending, so that the next one of its order waits for its handler.
    if (group.pending.seek(entryId) && group.ownerHere() !== null)
      queueStateOf(step.stream).renewals.noteRemoval(group, entryId)
    else settle(step, group, entryId)
  }
  if (location === 'queue') removeFromFurtherGroups(step, entryId)
  entriesRemoved(step)
}
