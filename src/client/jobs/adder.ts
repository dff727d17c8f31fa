// Adds jobs as appends, which are stored once and in the order of their calls.

import type { Appender, AppendLimits } from '../append/append.ts'
import { afterSending, paceResult, SLICE_RESULTS } from '../append/result-pacer.ts'
import { AbortedError, SlotcastError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import type { ClientSettings } from '../options.ts'
import { Fifo } from '../session/fifo.ts'
import { WINDOW_WEIGHT } from '../session/window.ts'
import { AddLine } from './add-line.ts'
import type { Locator } from './locator.ts'
import type { AddedJob, PreparedJob } from './new-job.ts'
import { type Add, type JobCaller, Partitioner } from './partitioner.ts'
import { reasonOf } from './payload.ts'
import { isThrown } from './thrown.ts'

/** The most data that one `addMany` has on its way. One job may exceed it. */
const OPEN_LENGTH_MAX = 4 * 1024 * 1024
/** Partitions have a window at each of their shards. So many keep one process busy. */
const WINDOWS_MAX = 2
const CROWDED_MS = 10

/** `addMany` has stopped at the error `cause`. */
export class AddManyError extends SlotcastError {
  override readonly name = 'AddManyError'
  /** One for each job up to the last that was sent, in their order. The jobs after those were not added. */
  readonly outcomes: readonly (AddedJob | Error)[]

  constructor(outcomes: readonly (AddedJob | Error)[], cause: unknown) {
    const added = outcomes.filter(each => !(each instanceof Error)).length
    super(
      'ADDMANY',
      `addMany has stopped after adding ${added} jobs: ${reasonOf(cause)}`,
      false,
      cause,
    )
    this.outcomes = outcomes
  }
}

export class Adder {
  readonly #locator: Locator
  readonly #partitioner: Partitioner
  readonly #hasRoom: () => boolean
  /** null: no middleware wraps adding. */
  readonly #line: AddLine | null

  /** @param open how many calls of the client have no result */
  constructor(appender: Appender, locator: Locator, settings: ClientSettings, open: () => number) {
    this.#locator = locator
    this.#partitioner = new Partitioner(locator, settings, appender)
    const chain = settings.middleware.add
    this.#line = chain && new AddLine(chain, settings.deadlineMs)
    // The other half is left to the application's other calls.
    this.#hasRoom = () => open() + this.#partitioner.held < settings.maxQueued / 2
  }

  add(job: PreparedJob, options: CallOptions): Promise<AddedJob> {
    const { deadlineMs, signal } = options
    if (this.#line === null) return this.#send(job, deadlineMs, signal)
    return this.#line.add(job, options, (full, waitedMs) =>
      this.#send(full, deadlineMs && Math.max(1, Math.ceil(deadlineMs - waitedMs)), signal),
    )
  }

  #send(job: PreparedJob, deadlineMs?: number, signal?: AbortSignal): Promise<AddedJob> {
    // A long line of one `order` fails only if it stands still, since a failure would leave a gap in it.
    const progress = job.order !== undefined && deadlineMs === undefined ? { at: 0 } : undefined
    return new Promise((resolve, reject) => {
      const settle = (outcome: AddedJob | Error): void =>
        'entryId' in outcome ? paceResult(resolve, outcome) : paceResult(reject, outcome)
      this.#partitioner.add(job, { deadlineMs, signal, progress }, { settle })
    })
  }

  /** The signal only stops further jobs, so that it leaves none in doubt. */
  async addMany<T>(
    jobs: Iterable<T> | AsyncIterable<T>,
    options: CallOptions,
    prepare: (job: T) => PreparedJob | Promise<PreparedJob>,
  ): Promise<AddedJob[]> {
    const run = new Run(this.#partitioner, options.deadlineMs, options.signal)
    const line = this.#line
    const mustWait = ({ to }: PreparedJob): boolean =>
      run.takesMore() && (run.isFull(this.#locator.keysOf(to.name).length) || !this.#hasRoom())
    const addLater = async (prepared: PreparedJob | Promise<PreparedJob>): Promise<void> => {
      const job = await prepared
      if (run.endsSlice) await afterSending()
      while (mustWait(job)) await run.change()
      if (line === null) run.add(job)
      else if (run.takesMore()) await run.addThrough(line, job, options)
    }
    /** @returns a promise only if the job has to wait, since an `await` costs as much as the rest */
    const add = (each: T): Promise<void> | null => {
      const job = isPromise<T>(each) ? each.then(prepare) : prepare(each)
      if (line !== null || 'then' in job || run.endsSlice || mustWait(job)) return addLater(job)
      run.add(job)
      return null
    }
    try {
      if (Symbol.asyncIterator in Object(jobs))
        for await (const each of jobs) {
          await add(each)
          if (!run.goesOn) break
        }
      else
        for (const each of jobs as Iterable<T>) {
          const waiting = add(each)
          if (waiting !== null) await waiting
          if (!run.goesOn) break
        }
    } catch (error) {
      run.stop(error, Infinity)
    }
    return await run.end()
  }
}

/** The jobs of one `addMany`. */
class Run implements JobCaller {
  readonly #partitioner: Partitioner
  readonly #limits: AppendLimits
  readonly #signal: AbortSignal | undefined
  /** null: the job has no outcome yet. */
  readonly #outcomes: (AddedJob | Error | null)[] = []
  /** The jobs from the oldest one without an outcome on. */
  readonly #open = new Fifo<Add>()
  #openLength = 0
  /** The first error, as the only item. */
  readonly #causes: unknown[] = []
  /** How many jobs at the end were taken back. */
  #withdrawn = 0
  #wake: (() => void) | null = null

  constructor(partitioner: Partitioner, deadlineMs?: number, signal?: AbortSignal) {
    this.#partitioner = partitioner
    this.#limits = { deadlineMs, signal: undefined, progress: { at: 0 } }
    this.#signal = signal
    signal?.addEventListener('abort', this.#abort)
  }

  get goesOn(): boolean {
    return this.#causes.length === 0
  }

  /** Whether the jobs so far should leave before the next one, so that the cluster works while more are made. */
  get endsSlice(): boolean {
    return this.#outcomes.length > WINDOW_WEIGHT && this.#outcomes.length % SLICE_RESULTS === 0
  }

  /** An abort is an error only if it keeps a job from being added. */
  takesMore(): boolean {
    if (this.#signal?.aborted) this.stop(new AbortedError(this.#signal.reason), 0)
    return this.goesOn
  }

  isFull(partitions: number): boolean {
    const most = WINDOW_WEIGHT * Math.min(partitions || 1, WINDOWS_MAX)
    return this.#open.length >= most || this.#openLength >= OPEN_LENGTH_MAX
  }

  /** @returns null: the run has stopped */
  add(job: PreparedJob, caller: JobCaller = this): Add | null {
    if (!this.takesMore()) return null
    const position = this.#outcomes.push(null) - 1
    const add = this.#partitioner.add(job, this.#limits, caller, position)
    this.#open.push(add)
    this.#openLength += job.dataLength
    return add
  }

  /** Resolves once the job is sent. It stays open until its middleware has ended, so the bounds cover that too. */
  addThrough(line: AddLine, job: PreparedJob, options: CallOptions): Promise<void> {
    return new Promise((taken, refused) => {
      let add: Add | null = null
      const send = (full: PreparedJob): Promise<AddedJob> =>
        new Promise((resolve, reject) => {
          const settle = (outcome: AddedJob | Error, { position }: Add): void => {
            if ('entryId' in outcome) resolve(outcome)
            else {
              this.stop(outcome, position + 1)
              reject(outcome)
            }
          }
          add = this.add(full, { settle })
          if (add === null) reject(new AbortedError(this.#causes[0]))
          else taken()
        })
      line.add(job, options, send).then(
        added => this.settle(added, add as Add),
        error => {
          if (add === null) refused(error)
          else this.settle(isThrown(error, Error) ? error : new Error(reasonOf(error)), add)
        },
      )
    })
  }

  settle(outcome: AddedJob | Error, { position }: Add): void {
    this.#outcomes[position] = outcome
    if (!('entryId' in outcome)) this.stop(outcome, position + 1)
    this.#wake?.()
    this.#wake = null
  }

  /** Sends no more jobs, and takes back those from `position` on that it can. */
  stop(cause: unknown, position: number): void {
    if (!this.goesOn) return
    this.#causes.push(cause)
    // The other jobs of a reply get their outcomes first.
    queueMicrotask(() => this.#withdraw(position))
  }

  /** Waits until a job gets its outcome, or for a moment if none is on its way. */
  async change(): Promise<void> {
    if (this.#collect()) return
    await new Promise<void>(resolve => {
      if (this.#open.length === 0) setTimeout(resolve, CROWDED_MS)
      else this.#wake = resolve
    })
    this.#collect()
  }

  /** Waits for all outcomes. @throws AddManyError */
  async end(): Promise<AddedJob[]> {
    while (this.#open.length > 0) await this.change()
    this.#signal?.removeEventListener('abort', this.#abort)
    const outcomes = this.#outcomes as AddedJob[]
    if (this.goesOn) return outcomes
    throw new AddManyError(outcomes.slice(0, outcomes.length - this.#withdrawn), this.#causes[0])
  }

  /** Forgets the oldest jobs that have their outcomes. @returns whether there were any */
  #collect(): boolean {
    const open = this.#open
    const before = open.length
    for (let add = open.peek(); add && this.#outcomes[add.position] !== null; add = open.peek()) {
      this.#openLength -= add.job.dataLength
      open.shift()
    }
    return open.length < before
  }

  readonly #abort = (): void => this.#withdraw(0)

  /** Takes back the newest jobs, up to one that may be stored. So no job follows a gap that this has made. */
  #withdraw(from: number): void {
    const error = new AbortedError(this.#signal?.reason)
    for (const add of this.#open.toArray().reverse()) {
      if (add.position >= this.#outcomes.length - this.#withdrawn) continue
      if (add.position < from || !this.#partitioner.withdraw(add, error)) return
      this.#withdrawn += 1
    }
  }
}

function isPromise<T>(value: unknown): value is Promise<T> {
  return typeof (value as Promise<T> | null | undefined)?.then === 'function'
}
