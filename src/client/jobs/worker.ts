// Runs a handler for the jobs that a node sends. The node keeps to the concurrency, and renews the leases.

import { AsyncResource } from 'node:async_hooks'
import { performance } from 'node:perf_hooks'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { checkWhole, isPromise } from '../arguments.ts'
import { durationOf } from '../consume/duration.ts'
import { Entry } from '../entry.ts'
import { UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import type { ClientSettings } from '../options.ts'
import { contextOf } from '../propagator.ts'
import { TIMER_MS_MAX } from '../session/deadlines.ts'
import { Fifo } from '../session/fifo.ts'
import { type Attempt, type Outcome, RELEASED } from './attempt.ts'
import type { JobFailure } from './failure.ts'
import { GROUP, Job, type JobHandler } from './job.ts'
import type { Journal, Thrown } from './journal.ts'
import { dataOf } from './leased-job.ts'
import {
  decode,
  jsonBytesOf,
  QUOTES_DATA,
  reasonOf,
  type Schema,
  storedValueOf,
} from './payload.ts'
import { failureOf, propertyOf, shownFailureOf, shownReasonOf, verdictOf } from './thrown.ts'
import { type LinkSource, WorkLink, warn } from './work-link.ts'
import { openOf, type WorkOptions } from './work-options.ts'

/** Handlers start one after another for this long. Then outcomes and heartbeats get their turn. */
const BURST_MS = 10
/** Of the event loop: to read a ping, to make the answer, and for HTTP/2 to write it. */
const SENDING_TURNS = 4
const RESULT_BYTES_MAX = 1024 * 1024
/** The broker keeps no more. */
const REASON_LENGTH_MAX = 256
/** The errors of bugs, whose texts say little alone. */
const BUG = /^(?:Type|Range|Reference|Syntax|URI)Error$/
/** The type of the asynchronous resources that hold the contexts of jobs. */
const SCOPE = 'SlotcastJob'
const DONE: Outcome = { $case: 'done', value: Buffer.alloc(0) }

/** The options of {@link Worker.close}. */
export type CloseOptions = {
  /**
   * How many milliseconds to wait for the running jobs. After that, their `job.signal` aborts and they go to other
   * workers. By default there is no limit.
   */
  readonly timeoutMs?: number
}

const CLOSE_NAMES = new OptionNames<CloseOptions>('close', { timeoutMs: true })

export type WorkSource = LinkSource & {
  readonly queues: readonly {
    readonly name: string
    readonly partitions: number | undefined
    readonly schema: Schema<unknown> | null
  }[]
}

/** An attempt to begin, or a function that begins a handler whose data is validated. */
type Step = Attempt | (() => void)
/** The context that middleware has given a handler, which `onFailure` and the log get too. */
type Inner = { scope: AsyncResource | null }

/** A running worker, which {@link Queue.work} and {@link Client.work} return. It keeps going when a node fails. */
export class Worker {
  /**
   * A promise that resolves when the worker has closed. It rejects if the worker ends with a permanent error, such as a
   * missing permission. That ends the process unless you catch it.
   */
  readonly done: Promise<void>
  readonly #settings: ClientSettings
  readonly #schemas: ReadonlyMap<string, Schema<unknown> | null>
  readonly #handler: JobHandler<unknown>
  readonly #group: string
  readonly #onFailure: WorkOptions['onFailure']
  readonly #link: WorkLink
  /** The asynchronous context in which the worker was started. Each job begins with a copy of it. */
  readonly #scope = new AsyncResource(SCOPE)
  readonly #steps = new Fifo<Step>()
  /** Each running attempt knows its index in this array, which is much cheaper than a Set. */
  readonly #running: Attempt[] = []
  /** Resolves when `done` settles. */
  readonly #ended: Promise<void>
  #isStarting = false
  #isClosing = false
  #isUnlinked = false
  #fault: Error | null = null
  #wake: () => void = () => {}

  /** Use `queue.work` or `client.work` to start a worker. @internal */
  constructor(
    { queues, ...source }: WorkSource,
    handler: JobHandler<unknown>,
    options: WorkOptions,
    ended: () => void,
  ) {
    if (typeof handler !== 'function') throw new UsageError('the handler must be a function')
    this.#schemas = new Map(queues.map(({ name, schema }) => [name, schema]))
    if (this.#schemas.size < queues.length) throw new UsageError('a queue is given twice')
    this.#link = new WorkLink(source, openOf(queues, options), {
      arrived: attempts => this.#start(attempts),
      ended: fault => this.#unlinked(fault),
    })
    this.#settings = source.settings
    this.#handler = handler
    this.#group = options.group ?? GROUP
    this.#onFailure = options.onFailure
    this.#ended = this.#awaitEnd().then(ended)
    this.done = this.#ended.then(() => {
      if (this.#fault !== null) throw this.#fault
    })
  }

  /** Only the library uses this member. @internal */
  static fail(worker: Worker, fault: Error): void {
    worker.#link.end(fault)
  }

  /**
   * Stops taking jobs, and waits until the running ones are finished and acknowledged. If the cluster does not answer,
   * the worker stops trying to acknowledge them after the client's `deadlineMs`.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    // As a listener of SIGTERM it is given the signal's name.
    const given = typeof options === 'string' ? {} : options
    CLOSE_NAMES.check(given)
    const { timeoutMs = Infinity } = given as CloseOptions
    if (timeoutMs !== Infinity) checkWhole('timeoutMs', timeoutMs)
    this.#isClosing = true
    this.#link.drain()
    this.#wake()
    const timer = setTimeout(() => this.#abandon(), Math.min(timeoutMs, TIMER_MS_MAX))
    await this.#ended
    clearTimeout(timer)
  }

  async #awaitEnd(): Promise<void> {
    await this.#until(() => this.#isClosing && this.#running.length === 0)
    const limitMs = Math.min(this.#settings.deadlineMs, TIMER_MS_MAX)
    const timer = setTimeout(() => this.#link.end(null), limitMs)
    await this.#until(() => this.#isUnlinked)
    clearTimeout(timer)
  }

  #unlinked(fault: Error | null): void {
    this.#fault = fault
    this.#isClosing = true
    this.#isUnlinked = true
    for (const attempt of [...this.#running]) attempt.cancel('lost')
    this.#wake()
  }

  #begin(step: Step): void {
    if (typeof step === 'function') step()
    else if (this.#isClosing || step.isCancelled) step.end(RELEASED)
    else this.#validate(step)
  }

  #start(steps: readonly Step[]): void {
    for (const step of steps) this.#steps.push(step)
    if (!this.#isStarting) void this.#scope.runInAsyncScope(this.#takeTurns, this)
  }

  async #takeTurns(): Promise<void> {
    this.#isStarting = true
    let since = performance.now()
    for (let step = this.#steps.shift(); step; step = this.#steps.shift()) {
      // What a handler sets by `enterWith` ends with this scope.
      new AsyncResource(SCOPE).runInAsyncScope(this.#begin, this, step)
      // The handler may compute only after its first `await`.
      await Promise.resolve()
      if (performance.now() - since < BURST_MS) continue
      for (let turn = 0; turn < SENDING_TURNS; turn += 1) await nextTurn()
      since = performance.now()
    }
    this.#isStarting = false
  }

  #validate(attempt: Attempt): void {
    const { leased } = attempt
    const fail = (error: unknown): void => void this.#refuse(attempt, error)
    attempt.runningAt = this.#running.push(attempt) - 1
    try {
      const value = decode(dataOf(leased), this.#schemas.get(leased.queue) ?? null)
      if (!(value instanceof Promise)) void this.#run(attempt, value)
      // Handlers whose validations end together would run back to back, and each would seem to take the time of all.
      else value.then(valid => this.#start([() => void this.#run(attempt, valid)]), fail)
    } catch (error) {
      fail(error)
    }
  }

  /** Fails a job whose data is invalid. Middleware sees the attempt, but cannot change its outcome. */
  async #refuse(attempt: Attempt, error: unknown): Promise<void> {
    const chain = this.#settings.middleware.handle
    if (chain !== null) {
      const job = new Job(attempt, storedValueOf(attempt.leased.data), undefined, this.#group)
      await chain(job, () => Promise.reject(error)).catch(() => {})
    }
    this.#fail(attempt, error, null)
  }

  async #run(attempt: Attempt, value: unknown): Promise<void> {
    const chain = this.#settings.middleware.handle
    let job: Job<unknown> | null = null
    const inner: Inner | null = chain && { scope: null }
    try {
      job = new Job(attempt, value, this.#contextOf(attempt), this.#group, this.#settings)
      attempt.start()
      let result = inner
        ? chain?.(job, this.#handleIn.bind(this, inner, attempt, job))
        : this.#handler(job)
      if (isPromise(result)) result = await result
      const isKept = attempt.leased.keepResult && result !== undefined
      const failure = attempt.journal && (await attempt.journal.settle(null))
      if (failure !== null) throw failure.error
      if (attempt.journal?.isParked) this.#park(attempt, attempt.journal)
      else this.#end(attempt, isKept ? doneWith(attempt, result) : DONE)
    } catch (error) {
      const { journal } = attempt
      const failure = journal === null ? { error } : await journal.settle({ error })
      if (failure === null) this.#park(attempt, journal as Journal)
      else if (inner?.scope)
        inner.scope.runInAsyncScope(this.#fail, this, attempt, failure.error, job)
      else this.#fail(attempt, failure.error, job)
    }
  }

  /** Middleware wraps the steps that are still running too, and gets no error of a handler whose job parks. */
  async #handleIn(inner: Inner, attempt: Attempt, job: Job<unknown>): Promise<unknown> {
    let result: unknown
    let thrown: Thrown | null = null
    try {
      result = await this.#callIn(inner, job)
    } catch (error) {
      thrown = { error }
    }
    const failure = attempt.journal === null ? thrown : await attempt.journal.settle(thrown)
    if (failure !== null) throw failure.error
    return attempt.journal?.isParked ? undefined : result
  }

  #callIn(inner: Inner, job: Job<unknown>): unknown {
    try {
      return this.#handler(job)
    } finally {
      inner.scope = new AsyncResource(SCOPE)
    }
  }

  #park(attempt: Attempt, journal: Journal): void {
    this.#end(attempt, { $case: 'parked', value: journal.takeParked() })
  }

  #fail(attempt: Attempt, error: unknown, job: Job<unknown> | null): void {
    const verdict = verdictOf(error)
    if (typeof verdict === 'number') {
      this.#end(attempt, { $case: 'released', value: durationOf(verdict) })
      return
    }
    const $case = verdict === null ? 'failed' : 'rejected'
    this.#end(attempt, { $case, value: shortReasonOf(error) }, failureOf(error))
    void this.#report(error, attempt, job)
  }

  #end(attempt: Attempt, outcome: Outcome, failure?: JobFailure): void {
    attempt.end(outcome, failure)
    if (attempt.runningAt >= 0) {
      const last = this.#running.pop() as Attempt
      if (last !== attempt) this.#running[attempt.runningAt] = last
      last.runningAt = attempt.runningAt
      attempt.runningAt = -1
    }
    if (this.#isClosing) this.#wake()
  }

  #contextOf({ leased }: Attempt): unknown {
    const { propagator } = this.#settings
    if (propagator === null) return undefined
    const words = leased.fields.flatMap(({ name, value }) => [name, value])
    return contextOf(propagator, new Entry(leased.entry, words))
  }

  /** A broken log must not end the other jobs. */
  async #report(error: unknown, attempt: Attempt, job: Job<unknown> | null): Promise<void> {
    try {
      if (job !== null && this.#onFailure !== undefined) {
        await this.#onFailure(error, job)
        return
      }
    } catch (second) {
      warn(`onFailure has thrown: ${shownReasonOf(second)}`)
    }
    if (attempt.isCancelled && isAbort(error, attempt.signal)) return
    // Node.js would print all properties of the error, such as the headers of a request.
    const failure = String(shownFailureOf(error))
    const isInvalid = job === null && propertyOf(error, QUOTES_DATA) === true
    const text = isInvalid
      ? `its data is invalid (${failure}); its stored failure says why`
      : failure
    try {
      console.error('slotcast: %s has failed:', attempt.title, text)
    } catch {
      warn(`${attempt.title} has failed: ${text}`)
    }
  }

  /** Gives the running jobs to other workers, without waiting for their handlers. */
  #abandon(): void {
    for (const attempt of this.#running.splice(0)) {
      attempt.runningAt = -1
      attempt.cancel('the worker has closed')
      attempt.end(RELEASED)
    }
    this.#wake()
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds())
      await new Promise<void>(resolve => {
        this.#wake = resolve
      })
  }
}

/** The work is done, so a result that cannot be sent must not make it run again. */
function doneWith(attempt: Attempt, result: unknown): Outcome {
  try {
    return { $case: 'done', value: jsonBytesOf('it', result, RESULT_BYTES_MAX) }
  } catch (error) {
    const value = reasonOf(error).slice(0, REASON_LENGTH_MAX)
    warn(`${attempt.title} is done, but its result is dropped: ${value}`)
    return { $case: 'doneWithoutResult', value }
  }
}

function shortReasonOf(error: unknown): string {
  const name = propertyOf(error, 'name')
  const text = reasonOf(error)
  const needsType = typeof name === 'string' && BUG.test(name) && text !== name
  return (needsType ? `${name}: ${text}` : text).slice(0, REASON_LENGTH_MAX)
}

/** Whether a handler has only obeyed its signal. */
function isAbort(error: unknown, { reason }: AbortSignal): boolean {
  const isCaused = error === reason || propertyOf(error, 'cause') === reason
  return isCaused || propertyOf(error, 'name') === 'AbortError'
}
