// Signals or removes a job for the relay of the outbox. Unlike a queue's methods, it passes JSON on unchanged, and
// repeats a removal at another node, since the relay adds no job with that id meanwhile.

import { JOURNAL_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import { JobServiceService } from '../../gen/slotcast/v1/job_service.ts'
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

/** A removal is accepted also if the job is unknown. @throws SlotcastError */
export async function sendChange(
  { calls, version }: Pick<QueueHost, 'calls' | 'version'>,
  { queue, id, tenant, signal }: JobChange,
  call: CallOptions,
): Promise<SignalOutcome> {
  const job = { by: { $case: 'id', value: id }, tenant } as const
  // An older node would ignore the tenant, and remove another job.
  if (tenant !== undefined) await version.require('tenant', call, TENANTS_LEVEL)
  if (signal === null) {
    await calls.changing(JobServiceService.remove, { queue, job, beforeArrival: false }, call)
    return 'accepted'
  }
  await version.require('signal', call, JOURNAL_LEVEL)
  const request = { queue, job, name: signal.name, value: Buffer.from(signal.json) }
  return (await calls.repeating(JobServiceService.signal, request, call)).outcome as SignalOutcome
}
