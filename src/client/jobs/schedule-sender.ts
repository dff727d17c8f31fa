// Adds the recurring jobs of partitioned queues through JobService.Add, because only the broker can replace a namesake
// in another partition.

import { setTimeout as sleep } from 'node:timers/promises'
import type { NewJob } from '../../gen/slotcast/v1/job.ts'
import {
  JobServiceAddRequest,
  JobServiceService as service,
} from '../../gen/slotcast/v1/job_service.ts'
import { AbortedError, DeadlineError, InDoubtError, ReplyError } from '../errors.ts'
import type { JobCalls } from './job-calls.ts'
import { watchWait } from './locator.ts'
import type { PreparedJob } from './new-job.ts'

const AGAIN_MS = 100

export class ScheduleSender {
  readonly #calls: JobCalls
  /**
   * The last call of each queue, which tells when a schedule was last stored. The next one waits for it, so that the
   * later of two namesakes wins.
   */
  readonly #last = new Map<string, Promise<number>>()

  constructor(calls: JobCalls) {
    this.#calls = calls
  }

  /**
   * @param endsAt its deadline, by `performance.now()`
   * @param graceMs it also has this long after an earlier schedule was stored
   * @returns its entry
   */
  add(job: PreparedJob, endsAt: number, graceMs = 0, signal?: AbortSignal): Promise<string> {
    const queue = job.to.name
    const earlier = this.#last.get(queue) ?? Promise.resolve(0)
    const entry = new Promise<number>((resolve, reject) => {
      const why = `an earlier schedule of ${queue} is still under way`
      const unwatch = watchWait(why, graceMs > 0 ? Infinity : endsAt, signal, reject)
      if (signal?.aborted) reject(new AbortedError(signal.reason))
      void earlier.then(resolve).then(unwatch)
    }).then(storedAt => this.#send(job, Math.max(endsAt, storedAt + graceMs), signal))
    const ended = entry.then(
      () => performance.now(),
      () => earlier,
    )
    this.#last.set(queue, ended)
    void ended.then(() => this.#last.get(queue) === ended && this.#last.delete(queue))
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
    let doubt: InDoubtError | null = null
    for (;;) {
      const call = { deadlineMs: endsAt - performance.now(), ...(signal && { signal }) }
      // Adding a schedule a second time changes nothing, so the call is safe to repeat.
      const { jobs } = await this.#calls
        .changing(service.add, request, call)
        .catch(error => Promise.reject(doubt ?? error))
      const { entry = '', error } = jobs[0] ?? {}
      if (error === undefined) return entry
      const reply = new ReplyError(error.text, error.retryDelay !== undefined, error.reason)
      if (reply.code === 'INDOUBT') doubt = new InDoubtError(reply.message)
      else if (!reply.retryable) throw doubt ?? reply
      if (performance.now() + AGAIN_MS >= endsAt)
        throw doubt ?? new DeadlineError(`the deadline passed: ${reply.message}`, reply)
      await sleep(AGAIN_MS)
    }
  }
}
