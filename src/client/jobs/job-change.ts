// Signals or removes a job for the relay of the outbox. Unlike a queue's methods, it passes JSON on unchanged, and
// repeats a removal at another node. That is safe, because the removal also says when its job was added.

import { JOURNAL_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import type { Ms } from '../../base/types.ts'
import { JobServiceService } from '../../gen/slotcast/v1/job_service.ts'
import { durationOf, msOf } from '../consume/duration.ts'
import type { CallOptions } from '../executor.ts'
import type { QueueHost } from './queue.ts'
import type { SignalOutcome } from './steps.ts'

export type JobChange = {
  readonly queue: string
  readonly id: string
  readonly tenant: string | undefined
  /** Null: the job is removed. */
  readonly signal: { readonly name: string; readonly json: string } | null
}

/**
 * A change takes two calls. The first only returns when its job was added, or 0, and the second must get that time.
 *
 * @returns `unknown`: the removal has found no job
 * @throws SlotcastError
 */
export async function sendChange(
  { calls, version }: Pick<QueueHost, 'calls' | 'version'>,
  { queue, id, tenant, signal }: JobChange,
  addedAt: Ms | null,
  call: CallOptions,
): Promise<SignalOutcome | 'unknown' | Ms> {
  const job = { by: { $case: 'id', value: id }, tenant } as const
  // An older node would ignore the tenant, and remove another job.
  if (tenant !== undefined) await version.require('tenant', call, TENANTS_LEVEL)
  if (signal !== null) await version.require('signal', call, JOURNAL_LEVEL)
  if (addedAt === null) {
    const found = await calls.repeating(JobServiceService.get, { queue, job }, call)
    return found.job?.addTime ? msOf(found.job.addTime) : 0
  }
  const addTime = durationOf(addedAt)
  if (signal === null) {
    const request = { queue, job, beforeArrival: false, addTime }
    const { removed } = await calls.changing(JobServiceService.remove, request, call)
    return removed ? 'accepted' : 'unknown'
  }
  const request = { queue, job, name: signal.name, value: Buffer.from(signal.json), addTime }
  return (await calls.repeating(JobServiceService.signal, request, call)).outcome as SignalOutcome
}
