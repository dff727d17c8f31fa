// A queue of jobs: a stream with the group `workers`, in the format of docs/jobs.md.

import { checkWhole } from '../arguments.ts'
import { ReplyError, UsageError } from '../errors.ts'
import type { CallOptions, Executor } from '../executor.ts'
import { OptionNames } from '../option-names.ts'
import { addContextWords, type Propagator } from '../propagator.ts'
import type { Word } from '../session/call.ts'
import { type AppendOptions, addDeliveryWords } from '../typed/append-options.ts'
import { companionKeyOf, hasCompanions } from '../typed/companion-key.ts'
import type { DeadLetter } from '../typed/dead-letter.ts'
import { GROUP, type JobHandler } from './job.ts'
import { encode, type Schema } from './payload.ts'
import type { WorkOptions } from './work-options.ts'
import { Worker, type WorkerHost } from './worker.ts'

const DAY_MS = 86_400_000
/** Jobs wait in another stream, whose IDs may equal those of the queue. */
const LATER = 'later:'
/** A stream's own idempotent IDs are too few for jobs, and are kept apart for delayed entries. */
const ADD_ONCE = `local first = redis.call('GET', KEYS[2])
if first then return first end
local added = ARGV[2] .. redis.call('XADD', KEYS[1], unpack(ARGV, 3))
redis.call('SET', KEYS[2], added, 'PX', ARGV[1])
return added`

export type QueueOptions<Data, Input = Data> = {
  /** `add` refuses data that it rejects, and workers get its output. */
  readonly schema?: Schema<Data, Input>
  /** How long an `id` is remembered after its first `add`. Default: one day. */
  readonly rememberIdsMs?: number
}

export type AddOptions = CallOptions &
  Pick<AppendOptions, 'delayMs' | 'at' | 'every'> & {
    /** A job with an `id` that the queue remembers is not added again. Not with `every`. */
    readonly id?: string
    /** Jobs with the same value run one at a time, in the order of their arrival. */
    readonly order?: string
  }

type DeadLetterOptions = CallOptions & { readonly count?: number; readonly after?: string }
type RedriveOptions = CallOptions & { readonly count?: number }

const CALL = { deadlineMs: true, signal: true } as const
const QUEUE_NAMES = new OptionNames<QueueOptions<unknown>>('queue', {
  schema: true,
  rememberIdsMs: true,
})
const ADD_NAMES = new OptionNames<AddOptions>('add', {
  ...{ id: true, order: true, delayMs: true, at: true, every: true },
  ...CALL,
})
const EVERY_NAMES = new OptionNames<Required<AddOptions>['every']>('every', {
  name: true,
  rule: true,
})
const CANCEL_NAMES = new OptionNames<CallOptions>('cancel', CALL)
const REDRIVE_NAMES = new OptionNames<RedriveOptions>('redrive', { count: true, ...CALL })
const DEAD_LETTER_NAMES = new OptionNames<DeadLetterOptions>('deadLetters', {
  ...{ count: true, after: true },
  ...CALL,
})

/** Told of a queue's workers, so that the client can close them. */
export interface WorkerWatch {
  started(worker: { close(): Promise<void> }): void
  ended(worker: { close(): Promise<void> }): void
}

export class Queue<Data = unknown, Input = Data> {
  readonly name: string
  readonly #host: WorkerHost & Executor
  readonly #propagator: Propagator | null
  readonly #watch: WorkerWatch
  readonly #schema: Schema<Data, unknown> | null
  readonly #rememberIdsMs: number

  /** Made by `client.queue`. */
  constructor(
    host: WorkerHost & Executor,
    propagator: Propagator | null,
    watch: WorkerWatch,
    name: string,
    options: QueueOptions<Data, Input>,
  ) {
    checkText('the name of a queue', name ?? '')
    if (!hasCompanions(name))
      throw new UsageError('the name of a queue may have a } only with a hash tag')
    QUEUE_NAMES.check(options)
    const { schema = null, rememberIdsMs = DAY_MS } = options
    if (schema !== null && typeof schema['~standard']?.validate !== 'function')
      throw new UsageError('schema must be a Standard Schema, such as one of zod')
    checkWhole('rememberIdsMs', rememberIdsMs, 1)
    this.name = name
    this.#host = host
    this.#propagator = propagator
    this.#watch = watch
    this.#schema = schema
    this.#rememberIdsMs = rememberIdsMs
  }

  /**
   * Adds a job, exactly once.
   *
   * @returns the ID of its entry, or that of the first job with its `id`. For a job that waits, it begins with
   *   `later:`, and is only for `cancel`.
   */
  async add(data: Input, options: AddOptions = {}): Promise<string> {
    checkAddOptions(options)
    const { id, order, delayMs, at, every, ...call } = options
    const { name } = this
    const prefix = (delayMs ?? at ?? every) === undefined ? '' : LATER
    const args: Word[] =
      id === undefined
        ? ['XADD', name]
        : ['EVAL', ADD_ONCE, 2, name, companionKeyOf(name, `id:${id}`), this.#rememberIdsMs, prefix]
    addDeliveryWords(args, { delayMs, at, every })
    const json = encode(data, this.#schema)
    args.push('*', 'data', typeof json === 'string' ? json : await json)
    if (id !== undefined) args.push('id', id)
    if (order !== undefined) args.push('order', order)
    // Another context would be other fields, which replace the schedule.
    if (every === undefined) addContextWords(args, this.#propagator)
    const added = (await this.#host.execute(args, call)) as string
    return id === undefined ? prefix + added : added
  }

  /**
   * Removes a delayed job, or ends a recurring one.
   *
   * @param added what `add` returned
   * @returns false: it does not wait
   */
  async cancel(added: string, options: CallOptions = {}): Promise<boolean> {
    CANCEL_NAMES.check(options)
    if (!/^(?:later:)?\d+-\d+$/.test(added))
      throw new UsageError('cancel takes the ID that add has returned')
    if (!added.startsWith(LATER)) return false
    return await this.#host.streams.cancel(this.name, added.slice(LATER.length), options)
  }

  /** Starts a worker, which calls `handler` for each job until it is closed. */
  work(handler: JobHandler<Data>, options: WorkOptions<Data> = {}): Worker {
    const source = { host: this.#host, name: this.name, schema: this.#schema }
    const ended = (): void => this.#watch.ended(worker)
    const worker = new Worker(source, handler as JobHandler<unknown>, options as WorkOptions, ended)
    this.#watch.started(worker)
    return worker
  }

  /** The jobs that have failed for good, as `groups.deadLetters` returns them. */
  async deadLetters(options: DeadLetterOptions = {}): Promise<DeadLetter[]> {
    DEAD_LETTER_NAMES.check(options)
    return await this.#host.groups.deadLetters(this.name, GROUP, options).catch(ifUnused([]))
  }

  /** Returns dead letters to the queue, as `groups.redrive` does. @returns how many */
  async redrive(options: RedriveOptions = {}): Promise<number> {
    REDRIVE_NAMES.check(options)
    return await this.#host.groups.redrive(this.name, GROUP, options).catch(ifUnused(0))
  }
}

function checkAddOptions(options: AddOptions): void {
  ADD_NAMES.check(options)
  const { id, order, every } = options
  checkText('id', id)
  checkText('order', order)
  if (every === undefined) return
  EVERY_NAMES.check(every)
  checkText('every.name', every.name ?? '')
  if (typeof every.rule !== 'number') checkText('every.rule', every.rule ?? '')
  if (id !== undefined)
    throw new UsageError('a recurring job cannot have an id; every.name identifies it')
}

function checkText(name: string, value: string | undefined): void {
  if (value !== undefined && (typeof value !== 'string' || value === ''))
    throw new UsageError(`${name} must be a string that is not empty`)
}

/** A queue has no group until its first worker starts. */
function ifUnused<T>(nothing: T): (error: unknown) => T {
  return error => {
    if (error instanceof ReplyError && /^(?:NOGROUP|ERR no such key)/.test(error.message))
      return nothing
    throw error
  }
}
