// Runs a handler for the jobs of a queue. Its consumer renews the leases and follows the leaders.

import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkWhole } from '../arguments.ts'
import type { ConsumeOptions, Consumer } from '../consume/consumer.ts'
import { Delivery } from '../consume/delivery.ts'
import { AbortedError, SlotcastError, UnrecoverableError, UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import { fullJitter } from '../routes/backoff.ts'
import type { Groups } from '../typed/groups.ts'
import type { Streams } from '../typed/streams.ts'
import { GROUP, Job, type JobHandler } from './job.ts'
import { decode, reasonOf, type Schema } from './payload.ts'
import { type WorkOptions, type WorkPlan, workPlanOf } from './work-options.ts'

const AGAIN_BASE_MS = 100
const AGAIN_CAP_MS = 2_000
/** The longest delay of a timer. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1
/** The queue was deleted or is being made again, the node is full, or a load is under way. */
const PASSING =
  /^(?:NOGROUP|UNBLOCKED|OOM|LOADING|READONLY|ERR no such key|ERR The XGROUP subcommand requires the key|ERR .* a group with settings$)/

export type CloseOptions = {
  /** Jobs that still run after this time get their `signal`, and go to another worker. Default: no limit. */
  readonly timeoutMs?: number
}

const CLOSE_NAMES = new OptionNames<CloseOptions>('close', { timeoutMs: true })

/** What a worker needs of its client. */
export interface WorkerHost {
  readonly groups: Groups
  readonly streams: Streams
  consume(options: ConsumeOptions): Consumer
}

export type WorkSource = {
  readonly host: WorkerHost
  readonly name: string
  readonly schema: Schema<unknown> | null
}

export class Worker {
  /** Resolves when the worker has closed. Rejects with an error that another attempt would meet too. */
  readonly done: Promise<void>
  readonly #source: WorkSource
  readonly #handler: JobHandler<unknown>
  readonly #onFailure: WorkOptions['onFailure']
  readonly #plan: WorkPlan
  readonly #closing = new AbortController()
  readonly #running = new Set<Delivery>()
  /** Resolves when `done` settles. */
  readonly #ended: Promise<void>
  #consumer: Consumer | null = null
  /** Resolves when all earlier consumers have had their acks answered. */
  #stopped: Promise<unknown> = Promise.resolve()
  #fault: unknown = null
  #wake: () => void = () => {}

  /** Made by `queue.work`. */
  constructor(
    source: WorkSource,
    handler: JobHandler<unknown>,
    options: WorkOptions,
    ended: () => void,
  ) {
    if (typeof handler !== 'function') throw new UsageError('the handler must be a function')
    this.#plan = workPlanOf(options)
    this.#source = source
    this.#handler = handler
    this.#onFailure = options.onFailure
    this.#ended = this.#run().then(ended)
    this.done = this.#ended.then(() => {
      if (this.#fault !== null) throw this.#fault
    })
  }

  /**
   * Takes no more jobs, and resolves when the running ones are finished and acknowledged. If the cluster does not
   * answer, it gives up their acks after the client's `deadlineMs`.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    // As a listener of SIGTERM it is given the signal's name.
    const given = typeof options === 'string' ? {} : options
    CLOSE_NAMES.check(given)
    const { timeoutMs = Infinity } = given as CloseOptions
    if (timeoutMs !== Infinity) checkWhole('timeoutMs', timeoutMs)
    this.#stopTaking()
    const timer = setTimeout(() => this.#abandon(), Math.min(timeoutMs, TIMEOUT_MS_MAX))
    await this.#ended
    clearTimeout(timer)
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing
    for (let failures = 0; !signal.aborted; failures += 1) {
      try {
        await this.#prepare()
        if (!signal.aborted) await this.#take()
      } catch (error) {
        if (!(error instanceof AbortedError)) this.#failUnlessPassing(error)
        const waitMs = fullJitter(failures, AGAIN_BASE_MS, AGAIN_CAP_MS, Math.random)
        await sleep(waitMs, undefined, { signal }).catch(() => {})
      }
    }
    await this.#until(() => this.#running.size === 0)
    await this.#stopped
  }

  async #prepare(): Promise<void> {
    const { host, name } = this.#source
    const { signal } = this.#closing
    await host.groups.configure(name, GROUP, this.#plan.group, { signal })
    await host.streams.configure(name, this.#plan.retention, { signal })
  }

  /** Starts jobs until the worker closes, or its consumer fails. */
  async #take(): Promise<void> {
    const { concurrency } = this.#plan
    const consumer = this.#source.host.consume({
      group: GROUP,
      consumer: `${hostname()}-${process.pid}-${randomBytes(4).toString('hex')}`,
      streams: [this.#source.name],
      credit: concurrency,
      createFrom: null,
      maxHoldMs: Infinity,
      stopMs: Infinity,
    })
    this.#consumer = consumer
    try {
      for (;;) {
        // The credit alone is no limit: a job whose lease is lost returns its credit while its handler still runs.
        if (this.#running.size >= concurrency)
          await this.#until(() => this.#running.size < concurrency)
        const { done, value } = await consumer.next()
        if (done) break
        void this.#process(value)
      }
    } finally {
      this.#stopped = Promise.all([this.#stopped, consumer.stop()]).then(() => {})
    }
    // Only closing the client stops a consumer from outside.
    this.#closing.abort()
  }

  async #process(delivery: Delivery): Promise<void> {
    this.#running.add(delivery)
    let job: Job<unknown> | null = null
    let settled: Promise<boolean> | null = null
    try {
      job = new Job(delivery, await decode(delivery.entry, this.#source.schema))
      await this.#handler(job)
      // A handler may return early because of its signal, with the work undone.
      if (!Delivery.isLost(delivery)) settled = delivery.ack()
    } catch (error) {
      const mode = error instanceof UnrecoverableError ? 'fatal' : 'fail'
      if (!Delivery.isLost(delivery)) settled = delivery.nack({ mode, reason: reasonOf(error) })
      if (job !== null) void this.#report(error, job)
    }
    settled?.catch(error => this.#failUnlessPassing(error))
    this.#running.delete(delivery)
    this.#wake()
  }

  /** A broken log must not end the other jobs. */
  async #report(error: unknown, job: Job<unknown>): Promise<void> {
    try {
      await this.#onFailure?.(error, job)
    } catch (second) {
      process.emitWarning(`onFailure has thrown: ${reasonOf(second)}`)
    }
  }

  /** Gives the running jobs to other workers, without waiting for their handlers. */
  #abandon(): void {
    for (const delivery of this.#running) {
      if (Delivery.isLost(delivery)) continue
      void delivery.nack({ delayMs: 0, reason: 'stopped' })
      Delivery.abort(delivery, new AbortedError(new Error('the worker has closed')))
    }
    this.#running.clear()
    this.#wake()
  }

  #failUnlessPassing(error: unknown): void {
    const isPassing =
      error instanceof SlotcastError &&
      (error.retryable || error.code === 'INDOUBT' || PASSING.test(error.message))
    if (isPassing) return
    this.#fault ??= error
    this.#stopTaking()
  }

  #stopTaking(): void {
    this.#closing.abort()
    void this.#consumer?.stop()
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds())
      await new Promise<void>(resolve => {
        this.#wake = resolve
      })
  }
}
