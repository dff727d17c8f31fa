// Waits for the result of a job, in slices, so that a node that hangs is noticed.

import { type Job, JobState } from '../../gen/slotcast/v1/job.ts'
import { JobServiceService } from '../../gen/slotcast/v1/job_service.ts'
import { durationOf } from '../consume/duration.ts'
import { DeadlineError, JobError } from '../errors.ts'
import type { JobCalls } from './job-calls.ts'
import type { Selector } from './job-name.ts'
import { storedValueOf } from './payload.ts'
import { storyOf } from './status.ts'
import type { TenantOption } from './tenants.ts'

const SLICE_MS = 2_000
/** For the answer to the last slice. */
const GRACE_MS = 2_000

/**
 * The options of {@link Queue.wait}.
 *
 * @interface
 */
export type WaitOptions = TenantOption & {
  /** How many milliseconds to wait for the job. By default there is no limit. */
  readonly waitMs?: number
  /** Aborting this signal ends the wait. It does not affect the job. */
  readonly signal?: AbortSignal
}

/** @returns the job, once it is done @throws JobError */
export async function awaitDone(
  calls: JobCalls,
  queue: string,
  { by: { value: id }, tenant }: Selector,
  options: WaitOptions,
): Promise<Job> {
  const { waitMs = Infinity } = options
  const endsAt = performance.now() + waitMs
  const leftMs = (): number => Math.max(0, Math.ceil(endsAt - performance.now()))
  const late = `has not ended within ${waitMs} ms`
  const request = {
    queue,
    id,
    tenant,
    // Each attempt has less time left.
    get timeout() {
      return durationOf(Math.min(leftMs(), SLICE_MS))
    },
  }
  do {
    const call = { ...options, deadlineMs: leftMs() + GRACE_MS }
    const { job } = await calls.repeating(JobServiceService.wait, request, call).catch(error => {
      if (!(error instanceof DeadlineError)) throw error
      throw new JobError(id, 'timeout', `${late}, as far as is known: ${error.message}`, error)
    })
    if (job === undefined)
      throw new JobError(id, 'unknown', 'is unknown: it was removed, forgotten or never added')
    if (job.state === JobState.JOB_STATE_DEAD)
      throw new JobError(id, 'dead', `is dead: ${job.error}`, undefined, storyOf(job).failure)
    if (job.state === JobState.JOB_STATE_DONE) return job
  } while (leftMs() > 0)
  throw new JobError(id, 'timeout', late)
}

/** @throws JobError */
export function resultIn({ id, result, error }: Job): unknown {
  const value = storedValueOf(result)
  if (error === '' && (value !== undefined || result.length === 0)) return value
  const why = error || 'it is not JSON'
  throw new JobError(id, 'dropped', `is done, but its result was dropped: ${why}`)
}
