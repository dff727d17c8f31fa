// A job, as its handler sees it.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { limits } from '../../base/limits.ts'
import { checkText } from '../arguments.ts'
import { ReplyError, UsageError, VERDICT } from '../errors.ts'
import type { Attempt } from './attempt.ts'
import type { CellCall, CellKind } from './cell-call.ts'
import {
  type AddSettings,
  awaitChildren,
  type ChildQueue,
  type ChildrenOptions,
} from './children.ts'
import type { Ask } from './journal.ts'
import { jsonBytesOf } from './payload.ts'
import { awaitSignal, runStep, type Stored, sleepFor, type WaitForOptions } from './steps.ts'

/** The group that all workers of a queue share. */
export const GROUP = 'workers'
const PROGRESS_BYTES_MAX = 1024

/**
 * A job as its handler gets it. It has the job's data, and methods to report progress, record steps and wait.
 *
 * @typeParam Data The type of the job's data.
 */
export class Job<Data> {
  /** The data that the job was added with. If the queue has a schema, this is the schema's output. */
  readonly data: Data
  /** The name of the job's queue. */
  readonly queue: string
  /** The id that the job was added with, or its entry ID if it has no id. */
  readonly id: string
  /** The tenant that the job was added with, if any. */
  readonly tenant: string | undefined
  /** The job's entry ID in its queue. A delayed job gets this entry ID when it becomes due. */
  readonly entryId: string
  /** The number of this attempt, starting at 1. Attempts that have parked the job count too. */
  readonly delivery: number
  /** The trace context that the client's propagator has found in the job. It is undefined without a propagator. */
  readonly context: unknown
  readonly #attempt: Attempt
  readonly #group: string
  readonly #settings: AddSettings | null

  /** Only a worker creates jobs. In a test, use `testJob`. @internal */
  constructor(
    attempt: Attempt,
    data: Data,
    context: unknown,
    group = GROUP,
    settings: AddSettings | null = null,
  ) {
    const { queue, id, tenant, entry, delivery } = attempt.leased
    this.data = data
    this.queue = queue
    this.id = id || entry
    this.tenant = tenant || undefined
    this.entryId = entry
    this.delivery = delivery
    this.context = context
    this.#attempt = attempt
    this.#group = group
    this.#settings = settings
  }

  /**
   * A text that no other job has, and that is the same in every attempt of this one. Pass it to a service that must act
   * only once, or use it as the id of a job that this one adds.
   *
   * @throws {@link ReplyError} with the reason `NOT_UPGRADED` if the node is of release 0.6 or older.
   */
  get idempotencyKey(): string {
    const { idempotencyKey } = this.#attempt.leased
    if (idempotencyKey !== '') return idempotencyKey
    // With an empty key, a service would take all jobs for one.
    throw new ReplyError('ERR the node sends no idempotency key; upgrade it', false, 'NOT_UPGRADED')
  }

  /** The group of the worker that runs the job. It is `workers` unless the worker has the option `group`. */
  get group(): string {
    return this.#group
  }

  /**
   * The job's additional fields as text. These are the fields that middleware has set, a trace context, and `order`.
   */
  get fields(): Readonly<Record<string, string>> {
    const fields: Record<string, string> = Object.create(null)
    for (const { name, value } of this.#attempt.leased.fields)
      fields[String(name)] ??= String(value)
    return { ...fields }
  }

  /**
   * A signal that aborts when the handler should stop. That happens when the attempt reaches its time limit, when the
   * job is removed, when its lease is lost, or when the timeout of `close` has passed. The signal's `reason` says
   * which. The outcome of the attempt is then ignored.
   */
  get signal(): AbortSignal {
    return this.#attempt.signal
  }

  /**
   * Reports the job's progress, as any JSON value of up to 1 KiB. If the job has an id, {@link Queue.get} soon returns
   * the latest value.
   *
   * @returns A promise that resolves after a turn of the event loop. Await it in a long computation, so that the
   *   worker can keep the job's lease.
   * @throws {@link UsageError} if the value is too large or is not JSON. It is thrown at once, even without `await`.
   */
  progress(value: unknown): Promise<void> {
    this.#attempt.report(jsonBytesOf('the progress', value, PROGRESS_BYTES_MAX))
    return nextTurn()
  }

  /**
   * Whether a wait has stopped this attempt. If so, the job is neither done nor failed, however the handler ends, and
   * it will run again. Check this in a `catch` block before you undo any work.
   */
  get isParked(): boolean {
    return this.#attempt.journal?.isParked === true
  }

  /**
   * Runs `work` and records its result under `name`. When the handler runs again, this call returns the recorded result
   * without running `work`. If `work` throws and the handler goes on, the call throws the same error in later runs. An
   * error that ends the attempt is not recorded.
   *
   * `work` can still run twice if a worker dies before the result is recorded. A handler may use each name only once.
   *
   * @example
   * ```ts
   * orders.work(async job => {
   *   const receipt = await job.step('charge', () => charge(job.data))
   *   await job.step('ship', () => ship(receipt))
   * })
   * ```
   * @returns The result as it is stored, which is JSON of up to 1 MiB. A `Date` is therefore a string, even the first
   *   time.
   */
  step<Result>(name: string, work: () => Result): Promise<Stored<Awaited<Result>>> {
    return this.#call(name, 'step', (ask, call) =>
      runStep(ask, this.#attempt.openJournal(), call, work),
    )
  }

  /**
   * Parks the job for `ms` milliseconds, counted from the first call with this name. A parked job holds no worker. When
   * the time is over, the handler runs again from its first line, and this call returns at once.
   *
   * @example
   * ```ts
   * mail.work(async job => {
   *   await job.sleep('cool-off', 3_600_000)
   *   await send(job.data)
   * })
   * ```
   */
  sleep(name: string, ms: number): Promise<void> {
    return this.#call(name, 'sleep', ask => sleepFor(ask, ms))
  }

  /**
   * Parks the job until {@link Queue.signal} sends it the signal with this name. The handler then runs again from its
   * first line, and this call returns the signal's value. A signal that came earlier is returned at once.
   *
   * @example
   * ```ts
   * orders.work(async job => {
   *   const approval = await job.waitFor<{ by: string }>('approval')
   *   console.log('approved by', approval.by)
   * })
   * ```
   */
  waitFor<Value = unknown>(name: string): Promise<Value>
  /**
   * Parks the job until {@link Queue.signal} sends it the signal with this name, or until `timeoutMs` has passed. The
   * handler then runs again from its first line.
   *
   * @example
   * ```ts
   * orders.work(async job => {
   *   const approval = await job.waitFor('approval', { timeoutMs: 86_400_000 })
   *   if (approval === undefined) console.log('nobody has approved the order in a day')
   * })
   * ```
   * @returns The signal's value, or undefined if the wait has timed out.
   */
  waitFor<Value = unknown>(name: string, options: WaitForOptions): Promise<Value | undefined>
  waitFor(name: string, options: WaitForOptions = {}): Promise<unknown> {
    return this.#call(name, 'signal', ask => awaitSignal(ask, options))
  }

  /**
   * Adds one child job to `queue` for each item, and parks this job until all children have ended. The handler then
   * runs again from its first line, but the children are added only once.
   *
   * @example
   * ```ts
   * orders.work(async job => {
   *   const labels = await job.children<string>('print', 'labels', job.data.parcels)
   *   console.log(labels)
   * })
   * ```
   * @param items The data of up to 10,000 children. The list must be the same in every attempt.
   * @returns The results of the children, in the order of the items.
   * @throws {@link ChildrenFailed} unless all children are done.
   */
  children<Result = unknown, Input = unknown>(
    name: string,
    queue: ChildQueue<Input>,
    items: Iterable<Input>,
    options: ChildrenOptions<Input> = {},
  ): Promise<Result[]> {
    const parent = { queue: this.queue, id: this.id }
    const children = { parent, parentFields: this.fields, queue, items, options }
    return this.#call(name, 'children', (ask, call) => {
      const { errors } = this.#attempt.openJournal()
      return awaitChildren(ask, children, this.#settings, error => errors.noteNew(call, error))
    })
  }

  #call<Result>(
    name: string,
    kind: CellKind,
    run: (ask: Ask, call: CellCall) => Promise<unknown>,
  ): Promise<Result> {
    // The broker judges the length of a name.
    if (name !== '') checkText('the name of a step or a wait', name ?? '')
    return this.#attempt.openJournal().call(name, kind, run) as Promise<Result>
  }
}

/**
 * The function that a worker calls for each job. If it returns, the job is done, and the value is the job's result. If
 * it throws, the attempt has failed.
 */
export type JobHandler<Data> = (job: Job<Data>) => unknown

/**
 * Throw this error from a handler to run the job again after a delay. The attempt does not count as a failure.
 *
 * @example
 * ```ts
 * import { RetryLater } from 'slotcast-client'
 *
 * mail.work(async job => {
 *   const response = await send(job.data)
 *   if (response.status === 429) throw new RetryLater(30_000)
 * })
 * ```
 */
export class RetryLater extends Error {
  override readonly name = 'RetryLater'
  /** How many milliseconds the job waits before it runs again. */
  readonly delayMs: number

  /** Creates the error for a delay of `delayMs` milliseconds. A step whose error is the `cause` runs again. */
  constructor(delayMs: number, options?: ErrorOptions) {
    super(`retry in ${delayMs} ms`, options)
    if (!(typeof delayMs === 'number' && delayMs >= 0 && delayMs <= limits.durationMsMax))
      throw new UsageError(`RetryLater takes 0 to ${limits.durationMsMax} ms, not ${delayMs}`)
    this.delayMs = Math.ceil(delayMs)
  }
}
Object.defineProperty(RetryLater.prototype, VERDICT, { value: 'later' })
