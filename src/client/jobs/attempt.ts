// One delivery of a job, from its arrival until a node has confirmed its outcome.

import type { JobOutcome } from '../../gen/slotcast/v1/work.ts'
import { durationOf, msOf } from '../consume/duration.ts'
import { AbortedError, UsageError } from '../errors.ts'
import type { JobFailure } from './failure.ts'
import { Journal } from './journal.ts'
import type { Leased } from './leased-job.ts'

export type Outcome = NonNullable<JobOutcome['outcome']>

export const RELEASED: Outcome = { $case: 'released', value: durationOf(0) }

/** What a handler's signal says, by the reason of the cancellation. */
const CANCELLATIONS: Readonly<Record<string, string>> = {
  timeout: 'has exceeded its time limit; raise timeoutMs if it needs longer',
  removed: 'was removed',
  lost: 'has lost its lease, and may run at another worker; look for a blocked event loop or a broken network',
  'the worker has closed': 'goes to another worker, because this one has closed',
}

export class Attempt {
  readonly leased: Leased
  outcome: Outcome | null = null
  failure: JobFailure | undefined = undefined
  progress: Buffer | null = null
  /** Null until the handler asks for a step or a wait. */
  journal: Journal | null = null
  isCancelled = false
  /** The present call has not been told that the handler has begun. */
  owesStart = false
  /** The attempt has a start, progress, a request or an outcome that the present call has not sent yet. */
  isUnsent = false
  /** Its place among the running attempts of its worker; -1: it is not running. */
  runningAt = -1
  #startedAt: number | null = null
  #endedAt: number | null = null
  readonly #changed: (attempt: Attempt) => void
  /** Made on demand, since it is costly. */
  #controller: AbortController | null = null

  /** @param changed there is a start, progress, a request or an outcome to send */
  constructor(leased: Leased, changed: (attempt: Attempt) => void) {
    this.leased = leased
    this.#changed = changed
  }

  /** For logs. An `id` may have line breaks. */
  get title(): string {
    const { id, tenant, entry, queue } = this.leased
    const whose = tenant ? ` of tenant ${JSON.stringify(tenant)}` : ''
    return `job ${id ? JSON.stringify(id) : entry}${whose} of queue ${queue}`
  }

  /** The steps and children whose errors have ended it. */
  get rethrown(): string[] {
    return this.journal === null || this.isCancelled ? [] : this.journal.rethrown
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController()
    return this.#controller.signal
  }

  /** How long the handler has run. The wait of its outcome for a frame does not count. Null: no limit is running. */
  get elapsedMs(): number | null {
    if (this.#startedAt === null) return null
    return Math.floor((this.#endedAt ?? performance.now()) - this.#startedAt)
  }

  get isOverdue(): boolean {
    const { timeout } = this.leased
    return timeout !== undefined && (this.elapsedMs ?? 0) > msOf(timeout)
  }

  /** The handler begins, and so does the job's time limit. */
  start(): void {
    if (this.leased.timeout === undefined || this.outcome !== null) return
    this.#startedAt = performance.now()
    this.owesStart = true
    this.#changed(this)
  }

  cancel(reason: string): void {
    this.isCancelled = true
    this.#controller ??= new AbortController()
    const what = CANCELLATIONS[reason] ?? `is cancelled: ${reason}`
    this.#controller.abort(new AbortedError(new Error(reason), `${this.title} ${what}`))
    this.#closeJournal()
  }

  openJournal(): Journal {
    if (this.journal !== null) return this.journal
    this.journal = new Journal(this.leased.token, () => this.#changed(this), this.leased.hasRecap)
    if (this.isCancelled || this.outcome !== null) this.#closeJournal()
    return this.journal
  }

  #closeJournal(): void {
    this.journal?.close(
      this.isCancelled
        ? this.signal.reason
        : new UsageError(
            `the handler of ${this.title} has ended, so it has no more steps or waits`,
          ),
    )
  }

  report(progress: Buffer): void {
    if (this.outcome !== null) return
    this.progress = progress
    this.#changed(this)
  }

  /** Only the first outcome counts. A handler may return early because of its signal, with the work undone. */
  end(outcome: Outcome, failure?: JobFailure): void {
    if (this.outcome !== null) return
    if (this.#startedAt !== null) this.#endedAt = performance.now()
    this.outcome = this.isCancelled ? RELEASED : outcome
    if (!this.isCancelled) this.failure = failure
    this.#closeJournal()
    this.#changed(this)
  }
}
