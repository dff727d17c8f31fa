// The entry that a queue still keeps of a job that has ended. A record does not have the data, and tells nothing of a
// replay. Nothing here changes the state, so forecasts use it too.

import { JOB_KEYS_LEVEL, type Level } from '../../../base/level.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { idOf, readNotes } from '../delivery/notes.ts'
import { foreseeAlone } from '../extents/removals.ts'
import { isSkipped } from '../lineage.ts'
import type { StreamEntry } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import { WORKERS } from './format.ts'
import type { FoundJob, JobQueue, JobSelector } from './job-queue.ts'
import type { JobLocation } from './job-record.ts'
import { hasPassed, inspectStreamAt } from './queue-keys.ts'
import { inspectRecord, recordIdOf } from './records.ts'

/** A queue that was made anew may have given the entry ID to another job. */
function entryOf(state: Keyspace, key: string, id: string, entryId: StreamId): StreamEntry | null {
  const entry = inspectStreamAt(state, key, 'queue')?.get(entryId) ?? null
  return entry !== null && recordIdOf(state, key, entry) === id ? entry : null
}

/** Gives a done job its fields. A script of an earlier level must get the same reply on every replica. */
export function withKeptFields<T extends FoundJob | null>({ state, key }: JobQueue, job: T): T {
  const { applies, level } = state.shared
  if (job?.state !== 'done' || job.fields !== null || (applies && level < JOB_KEYS_LEVEL))
    return job
  const fields = entryOf(state, key, job.id, job.entryId)
  return fields === null ? job : { ...job, fields }
}

/** Asks for what `withKeptFields` reads for these jobs. */
export function foreseeKept(queue: JobQueue, jobs: readonly Pick<JobLocation, 'entryId'>[]): void {
  const stream = queue.streamAt('queue')
  if (stream?.storedBytes) for (const { entryId } of jobs) foreseeAlone(stream.runs, entryId)
}

/**
 * Lets the `id` of a job that has ended stand for its entry, as long as `workers` is replaying that.
 *
 * @param orDead false: the `id` of a dead job stands for its letter all the same
 */
export function orReplayed(
  state: Keyspace,
  key: string,
  job: JobSelector,
  level: Level,
  orDead = false,
): JobSelector {
  const stream = inspectStreamAt(state, key, 'queue')
  if (typeof job !== 'string' || level < JOB_KEYS_LEVEL || !stream?.groups.has(WORKERS)) return job
  const record = inspectRecord(state, key, job)
  const isDead = orDead && record?.location === 'dead'
  const letter = isDead ? inspectStreamAt(state, key, 'dead')?.get(record.entryId) : null
  const notes = letter && readNotes(letter)?.notes
  const entryId = record?.location === 'done' ? record.entryId : notes && idOf(notes, '@id')
  if (!entryId || hasPassed(stream, entryId) || isSkipped(stream.lineage, WORKERS, entryId))
    return job
  return entryOf(state, key, job, entryId) === null ? job : { location: 'queue', entryId }
}
