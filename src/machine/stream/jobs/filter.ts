// Chooses jobs by their tenant, their `id`, their last failure, and whether they are parked. All texts are latin1.

import { fail } from '../../replies/reply.ts'
import { type EntryFields, readNotes } from '../delivery/notes.ts'
import { splitId, tenantOf } from '../tenants/names.ts'
import { type JobState, jobIdOf } from './format.ts'
import type { FoundJob } from './job-queue.ts'

export type Listed = JobState | 'recurring'

export type JobFilter = {
  /** Null: any. The empty name stands for the jobs without a tenant. */
  readonly tenant: string | null
  readonly prefix: string
  readonly error: string
  /** Null: any. */
  readonly parked: boolean | null
}

export const NO_FILTER: JobFilter = { tenant: null, prefix: '', error: '', parked: null }

export const FILTER_BYTES_MAX = 1024
export const longFilter = fail(
  `ERR the prefix of an id and the text of an error have at most ${FILTER_BYTES_MAX} bytes in a filter`,
)

export function listedAs(job: FoundJob): Listed {
  return job.location === 'later' && job.notes?.has('@name') === true ? 'recurring' : job.state
}

export function fits({ tenant, prefix, error, parked }: JobFilter, job: FoundJob): boolean {
  if (parked !== null && parked !== (job.isParked === true)) return false
  const named = splitId(job.id)
  if (!named.id.startsWith(prefix) || !job.error.includes(error)) return false
  return tenant === null || tenant === (named.tenant || (job.fields ? tenantOf(job.fields) : ''))
}

/** False: the job of this entry does not fit. That spares the read of its record, which may be on disk. */
export function mayFit(
  { tenant, prefix, error }: JobFilter,
  entry: EntryFields,
  isLetter: boolean,
): boolean {
  if (tenant !== null && tenantOf(entry) !== tenant) return false
  if (prefix !== '' && !jobIdOf(entry).startsWith(prefix)) return false
  if (error === '' || !isLetter) return true
  return readNotes(entry)?.notes.get('@reason')?.includes(error) === true
}
