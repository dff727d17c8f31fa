// A job, as its handler sees it.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { limits } from '../../base/limits.ts'
import { checkText } from '../arguments.ts'
import { UsageError, VERDICT } from '../errors.ts'
import type { Attempt } from './attempt.ts'
import {
  type AddSettings,
  awaitChildren,
  type ChildQueue,
  type ChildrenOptions,
} from './children.ts'
import type { Ask, Journal } from './journal.ts'
import { jsonBytesOf } from './payload.ts'
import { awaitSignal, runStep, type Stored, sleepFor, type WaitForOptions } from './steps.ts'

/** The group that all workers of a queue share. */
export const GROUP = 'workers'
const PROGRESS_BYTES_MAX = 1024

export class Job<Data> {
  readonly data: Data
  /** The name of its queue. */
  readonly queue: string
  /** The `id` that the job was added with, or else `entryId`. */
  readonly id: string
  /** The `tenant` that the job was added with. */
  readonly tenant: string | undefined
  /** The ID of its entry in the queue's stream. A delayed job gets it on arrival. */
  readonly entryId: string
  /** 1 at the first attempt. It also counts the attempts that have parked the job. */
  readonly delivery: number
  /** The trace context that the client's propagator found. */
  readonly context: unknown
  readonly #attempt: Attempt
  readonly #group: string
  readonly #settings: AddSettings | null

  /** Made by a worker. */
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

  /** The group of its worker. */
  get group(): string {
    return this.#group
  }

  /** The further fields of its entry as text: those that middleware has set, a trace context, and `order`. */
  get fields(): Readonly<Record<string, string>> {
    const fields: Record<string, string> = Object.create(null)
    for (const { name, value } of this.#attempt.leased.fields)
      fields[String(name)] ??= String(value)
    return { ...fields }
  }

  /**
   * Fires when the job's time is over, it is removed, its lease is lost, or `close` has run out of time. The handler's
   * result then does not count. Its `reason` says what has happened.
   */
  get signal(): AbortSignal {
    return this.#attempt.signal
  }

  /**
   * Reports up to 1 KiB of JSON, which `get` soon shows for a job with an `id`.
   *
   * @returns after a turn of the event loop, so that a handler that computes keeps its lease
   * @throws UsageError at once, so that it fails the job also without `await`
   */
  progress(value: unknown): Promise<void> {
    this.#attempt.report(jsonBytesOf('the progress', value, PROGRESS_BYTES_MAX))
    return nextTurn()
  }

  /** A wait has stopped this attempt. However the handler ends, the job is neither done nor failed, and runs again. */
  get isParked(): boolean {
    return this.#attempt.journal?.isParked === true
  }

  /**
   * Runs `work` unless an earlier attempt has stored its result under `name`. If `work` throws, nothing is stored. It
   * can also run again if its worker dies.
   *
   * @returns the stored JSON, also the first time
   */
  step<Result>(name: string, work: () => Result): Promise<Stored<Awaited<Result>>> {
    return this.#call(name, (ask, journal) => runStep(ask, journal, name, work))
  }

  /** Parks the job until `ms` after the first call with this name. Then its handler runs again from the start. */
  sleep(name: string, ms: number): Promise<void> {
    return this.#call(name, ask => sleepFor(ask, ms))
  }

  /**
   * Parks the job until `queue.signal` has sent it the signal `name`, unless that has come already.
   *
   * @returns the signal's value, or undefined after the timeout
   */
  waitFor<Value = unknown>(name: string): Promise<Value>
  waitFor<Value = unknown>(name: string, options: WaitForOptions): Promise<Value | undefined>
  waitFor(name: string, options: WaitForOptions = {}): Promise<unknown> {
    return this.#call(name, ask => awaitSignal(ask, options))
  }

  /**
   * Adds a job to `queue` for each item, only once, and parks this job until all have ended.
   *
   * @param items the data of the children, which must be the same in each attempt
   * @returns their results, in the order of the items
   * @throws ChildrenFailed unless all are done
   */
  children<Result = unknown, Input = unknown>(
    name: string,
    queue: ChildQueue<Input>,
    items: Iterable<Input>,
    options: ChildrenOptions<Input> = {},
  ): Promise<Result[]> {
    const parent = { queue: this.queue, id: this.id }
    const children = { parent, parentFields: this.fields, queue, items, options }
    return this.#call(name, ask => awaitChildren(ask, children, this.#settings))
  }

  #call<Result>(
    name: string,
    run: (ask: Ask, journal: Journal) => Promise<unknown>,
  ): Promise<Result> {
    // The broker judges the length of a name.
    if (name !== '') checkText('the name of a step or a wait', name ?? '')
    return this.#attempt.openJournal().call(name, run) as Promise<Result>
  }
}

/** Returning acknowledges the job, and throwing fails it. */
export type JobHandler<Data> = (job: Job<Data>) => unknown

/** Thrown by a handler whose job should run again after `delayMs`. The attempt does not count. */
export class RetryLater extends Error {
  override readonly name = 'RetryLater'
  readonly delayMs: number

  constructor(delayMs: number) {
    super(`retry in ${delayMs} ms`)
    if (!(typeof delayMs === 'number' && delayMs >= 0 && delayMs <= limits.durationMsMax))
      throw new UsageError(`RetryLater takes 0 to ${limits.durationMsMax} ms, not ${delayMs}`)
    this.delayMs = Math.ceil(delayMs)
  }
}
Object.defineProperty(RetryLater.prototype, VERDICT, { value: 'later' })
