// One delivery of a job, from its arrival until a node has confirmed its outcome.

import type { JobOutcome, LeasedJob } from '../../gen/slotcast/v1/work.ts'
import { durationOf } from '../consume/duration.ts'
import { AbortedError } from '../errors.ts'

export type Outcome = NonNullable<JobOutcome['outcome']>

export const RELEASED: Outcome = { $case: 'released', value: durationOf(0) }

export class Attempt {
  readonly leased: LeasedJob
  outcome: Outcome | null = null
  progress: Buffer | null = null
  isCancelled = false
  readonly #changed: (attempt: Attempt) => void
  /** Made on demand, since it is costly. */
  #controller: AbortController | null = null

  /** @param changed there is progress or an outcome to send */
  constructor(leased: LeasedJob, changed: (attempt: Attempt) => void) {
    this.leased = leased
    this.#changed = changed
  }

  /** For logs. An `id` may have line breaks. */
  get title(): string {
    const { id, entry, queue } = this.leased
    return `job ${id ? JSON.stringify(id) : entry} of queue ${queue}`
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController()
    return this.#controller.signal
  }

  cancel(reason: string): void {
    this.isCancelled = true
    this.#controller ??= new AbortController()
    this.#controller.abort(new AbortedError(new Error(reason)))
  }

  report(progress: Buffer): void {
    if (this.outcome !== null) return
    this.progress = progress
    this.#changed(this)
  }

  /** Only the first outcome counts. A handler may return early because of its signal, with the work undone. */
  end(outcome: Outcome): void {
    if (this.outcome !== null) return
    this.outcome = this.isCancelled ? RELEASED : outcome
    this.#changed(this)
  }
}
