// Adds the recurring jobs of partitioned queues through JobService.Add, because only the broker can replace a namesake
// in another partition.

import { setTimeout as sleep } from 'node:timers/promises'
import type { NewJob } from '../../gen/slotcast/v1/job.ts'
import {
  JobServiceAddRequest,
  JobServiceService as service,
} from '../../gen/slotcast/v1/job_service.ts'
import { AbortedError, ClosedError, DeadlineError, InDoubtError, ReplyError } from '../errors.ts'
import type { JobCalls } from './job-calls.ts'
import type { PreparedJob } from './new-job.ts'

const AGAIN_MS = 100

export class ScheduleSender {
  readonly #calls: JobCalls
  /** The last call of each queue. The next one waits for it, so that the later of two namesakes wins. */
  readonly #last = new Map<string, Promise<unknown>>()

  constructor(calls: JobCalls) {
    this.#calls = calls
  }

  /** @param endsAt its deadline, by `performance.now()` @returns its entry */
  add(job: PreparedJob, endsAt: number, signal: AbortSignal | undefined): Promise<string> {
    const queue = job.to.name
    const entry = Promise.resolve(this.#last.get(queue)).then(() => this.#send(job, endsAt, signal))
    const forget = (): void => void (this.#last.get(queue) === ended && this.#last.delete(queue))
    const ended: Promise<void> = entry.then(forget, forget)
    this.#last.set(queue, ended)
    return entry
  }

  async #send(
    { to, schedule }: PreparedJob,
    endsAt: number,
    signal?: AbortSignal,
  ): Promise<string> {
    const request = JobServiceAddRequest.fromPartial({
      queue: to.name,
      jobs: [schedule as NewJob],
      partitions: to.partitions,
      wasPartitioned: true,
    })
    if (signal?.aborted) throw new AbortedError(signal.reason)
    for (;;) {
      const call = { deadlineMs: endsAt - performance.now(), ...(signal && { signal }) }
      // The same schedule again changes nothing, so the call is safe to repeat.
      const { jobs } = await this.#calls.repeating(service.add, request, call).catch(error => {
        if (![AbortedError, ClosedError, DeadlineError].some(type => error instanceof type))
          throw error
        throw new InDoubtError(`gave up while the outcome was unknown: ${error.message}`, error)
      })
      const { entry = '', error } = jobs[0] ?? {}
      if (error === undefined) return entry
      const reply = new ReplyError(error.text, error.retryDelay !== undefined, error.reason)
      const isDoubtful = reply.code === 'INDOUBT'
      if (!reply.retryable && !isDoubtful) throw reply
      if (performance.now() + AGAIN_MS >= endsAt)
        throw isDoubtful
          ? new InDoubtError(reply.message)
          : new DeadlineError(`the deadline passed: ${reply.message}`, reply)
      await sleep(AGAIN_MS)
    }
  }
}
