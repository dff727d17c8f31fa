// A queue of jobs: a stream with the group `workers` (docs/jobs.md), or one for each partition
// (docs/order-and-limits.md#partitions).

import { JOURNAL_LEVEL, KEEPING_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import { splitEntry } from '../../base/partitions.ts'
import type * as wire from '../../gen/slotcast/v1/job.ts'
import {
  type JobServiceListRequest,
  type JobServiceRemoveRequest,
  JobServiceService as service,
} from '../../gen/slotcast/v1/job_service.ts'
import { checkFlag, checkText, checkWhole, kindOf } from '../arguments.ts'
import { durationOf } from '../consume/duration.ts'
import { DeadlineError, JobError, ReplyError, UsageError } from '../errors.ts'
import type { CallOptions, Executor } from '../executor.ts'
import { OptionNames } from '../option-names.ts'
import type { Propagator } from '../propagator.ts'
import { hasCompanions } from '../typed/companion-key.ts'
import type { DeadLetter } from '../typed/dead-letter.ts'
import type { Groups } from '../typed/groups.ts'
import type { Streams } from '../typed/streams.ts'
import type { Adder } from './adder.ts'
import type { ClusterVersion } from './cluster-version.ts'
import {
  type DeadLetterOptions,
  deadLettersOf,
  type GroupOptions,
  type RedriveOptions,
  redrive,
  warnOfSuperseded,
} from './dead-jobs.ts'
import type { JobStory } from './failure.ts'
import { GROUP, type JobHandler } from './job.ts'
import type { JobCalls } from './job-calls.ts'
import { groupOf, type JobName, type Selector, selectorOf, tenantOf } from './job-name.ts'
import type { Locator } from './locator.ts'
import {
  type AddedJob,
  type AddOptions,
  type Destination,
  ENTRY_NAMES,
  idOrRandom,
  JOB_HINTS,
  LATER,
  type NewJob,
  prepare,
} from './new-job.ts'
import type { OutboxWriter, RowOptions, Transaction, TransactionOptions } from './outbox-writer.ts'
import { type Schema, storedValueOf } from './payload.ts'
import {
  checkCount,
  type QueueSettings,
  SETTING_HINTS,
  SETTING_NAMES,
  settingsMessageOf,
  TENANT_NAMES,
  type TenantSettings,
  tenantMessageOf,
} from './queue-settings.ts'
import {
  descriptionOf,
  type JobState,
  type JobStatus,
  type QueueDescription,
  type Schedule,
  scheduleOf,
  stateNumberOf,
  statusOf,
} from './status.ts'
import { type SignalOutcome, signalBytesOf } from './steps.ts'
import {
  checkTenant,
  FILTER_NAMES,
  filterMessageOf,
  type JobFilter,
  strictFilterOf,
  type TenantOption,
  type TenantStatus,
  tenantStatusOf,
} from './tenants.ts'
import { awaitDone, resultIn, type WaitOptions } from './waiting.ts'
import type { WorkOptions } from './work-options.ts'
import type { Worker } from './worker.ts'

const RUN_WAIT_MS = 30_000
/** How much longer than its wait an `id` that `run` has made up is remembered. */
const RUN_SPARE_MS = 60_000
const PAGE_JOBS = 500
/** A call that returns an incomplete page of tenants has counted for 5 seconds. */
const COUNTING_CALLS_MAX = 60
const NAMELESS =
  'Unlike in BullMQ, a job has no name: instead of add(name, data), write add({ name, ...data }), or use a queue for each name'

let hasExplainedCancel = false

/** The options of {@link Client.queue}. */
export type QueueOptions<Data, Input = Data> = {
  /**
   * A schema that checks the data of each job. `add` refuses invalid data, and handlers get the schema's output. If a
   * worker receives invalid data, the job is dead at once.
   */
  readonly schema?: Schema<Data, Input>
  /**
   * For how many milliseconds the queue ignores duplicates of a job with an id, counted from its first `add`. The job's
   * state and result are kept for the same time after it is done.
   *
   * The default is one day. With the default, the time for duplicates of a delayed job counts from when the job is due.
   */
  readonly rememberIdsMs?: number
  /**
   * How many partitions the queue has (docs/order-and-limits.md#partitions). The first call that reaches the cluster
   * creates the queue with this many, or fails if it cannot. By default, a new queue has no partitions.
   */
  readonly partitions?: number
}

/**
 * The options of {@link Queue.run}.
 *
 * @interface
 */
export type RunOptions = Omit<AddOptions, 'every' | 'skipIfWaiting' | 'keepResult'> & {
  /** How many milliseconds to wait for the result once the job has been added. The default is 30,000. */
  readonly waitMs?: number
}

/**
 * The options of {@link Queue.get}, {@link Queue.retry} and {@link Queue.remove}.
 *
 * @interface
 */
export type LookUpOptions = GroupOptions & TenantOption
/**
 * The options of {@link Queue.signal}.
 *
 * @interface
 */
export type SignalOptions = CallOptions & TenantOption
/**
 * Chooses the jobs for {@link Queue.retryAll} and {@link Queue.removeAll}. A job must fit all parts that you pass.
 *
 * @interface
 */
export type FilterOptions = GroupOptions & JobFilter

/**
 * The options of {@link Queue.list}. A job must fit all parts of the filter that you pass.
 *
 * @interface
 */
export type ListOptions = FilterOptions & {
  /** If true, the jobs that ended last come first. This works only for dead and done jobs. The default is false. */
  readonly newestFirst?: boolean
}

/**
 * A dead job as {@link Queue.deadLetters} returns it. Its `id` is an entry ID in the stream of dead jobs, and
 * `deliveries` is its number of attempts.
 *
 * @interface
 */
export type DeadJob = DeadLetter & {
  /** The job's data, which no schema has checked. It is undefined if it is not JSON. */
  readonly data: unknown
  /** The tenant that the job was added with, if any. */
  readonly tenant?: string
}

const CALL = { deadlineMs: true, signal: true } as const
const QUEUE_NAMES = new OptionNames<QueueOptions<unknown>>('queue', {
  schema: true,
  rememberIdsMs: true,
  partitions: true,
})
const { keepResult: _, ...ONCE } = { ...ENTRY_NAMES, delayMs: true, at: true } as const
const JOB = { ...ONCE, ...ENTRY_NAMES, every: true, skipIfWaiting: true } as const
const ADD_NAMES = new OptionNames<AddOptions>('add', { ...JOB, ...CALL }, JOB_HINTS)
const ADD_ONE_NAMES = new OptionNames<AddOptions>('addOne', { ...JOB, ...CALL }, JOB_HINTS)
const TRANSACTION_NAMES = new OptionNames<TransactionOptions>(
  'addInTransaction',
  { ...JOB, table: true, ...CALL },
  JOB_HINTS,
)
const SIGNAL_NAMES = new OptionNames<SignalOptions>('signal', { tenant: true, ...CALL })
const ROW_NAMES = new OptionNames<RowOptions>('this call', { tenant: true, table: true, ...CALL })
const JOB_NAMES = new OptionNames<NewJob>('a job', { data: true, ...JOB }, JOB_HINTS)
const RUN_NAMES = new OptionNames<RunOptions>('run', { waitMs: true, ...ONCE, ...CALL }, JOB_HINTS)
const WAIT_NAMES = new OptionNames<WaitOptions>('wait', {
  waitMs: true,
  tenant: true,
  signal: true,
})
const CONFIGURE_NAMES = new OptionNames<QueueSettings>(
  'configure',
  {
    ...SETTING_NAMES,
    paused: true,
    retentionMs: true,
    groups: true,
    maxRunning: true,
    tenants: true,
  },
  SETTING_HINTS,
)
const CALL_NAMES = new OptionNames<CallOptions>('this call', CALL)
const OF_GROUP = { group: true, ...CALL } as const
const GROUP_NAMES = new OptionNames<GroupOptions>('this call', OF_GROUP)
const LOOK_UP_NAMES = new OptionNames<LookUpOptions>('this call', { tenant: true, ...OF_GROUP })
const FILTER = { ...FILTER_NAMES, ...OF_GROUP } as const
const MATCH_NAMES = new OptionNames<FilterOptions>('a filter', FILTER)
const LIST_NAMES = new OptionNames<ListOptions>('list', { newestFirst: true, ...FILTER })
const REDRIVE_NAMES = new OptionNames<RedriveOptions>(
  'redrive',
  { count: true, ...OF_GROUP },
  { tenant: 'use retryAll' },
)
const DEAD_LETTER_NAMES = new OptionNames<DeadLetterOptions>(
  'deadLetters',
  {
    ...{ count: true, after: true },
    ...OF_GROUP,
  },
  { tenant: 'use list' },
)

type JobRequest = {
  readonly queue: string
  readonly job: Selector
  readonly group: string | undefined
}

/** A field that is missing in a request's body must not become an approval. */
function signalValueIn(given: readonly unknown[]): unknown {
  if (given.length === 0) return true
  if (given[0] !== undefined) return given[0]
  throw new UsageError('the value of a signal is undefined. Pass true or null if it has no other')
}

/** What the queues of a client share. */
export type QueueHost = {
  readonly client: Executor & {
    readonly groups: Groups
    readonly streams: Streams
    work<Data>(
      queues: Queue<Data, never>[],
      handler: JobHandler<Data>,
      options: WorkOptions<Data>,
    ): Worker
  }
  readonly propagator: Propagator | null
  /** Some middleware wraps adding. */
  readonly hasMiddleware: boolean
  readonly version: ClusterVersion
  readonly adder: Adder
  readonly outbox: OutboxWriter
  readonly calls: JobCalls
  readonly locator: Locator
}

/**
 * A handle for a queue of jobs, which {@link Client.queue} returns.
 *
 * Add jobs with {@link Queue.add} or {@link Queue.addMany}, and run them with {@link Queue.work}. {@link Queue.run}
 * adds a job and waits for its result. {@link Queue.get}, {@link Queue.retry} and {@link Queue.remove} act on one job,
 * and {@link Queue.configure} changes the queue's settings.
 *
 * @typeParam Data The type of the data that a handler gets.
 * @typeParam Input The type of the data that you add. It differs from `Data` only if a schema transforms the data.
 */
export class Queue<Data = unknown, Input = Data> {
  /** The name of the queue. */
  readonly name: string
  /** The schema that this handle was created with, or null if it has none. */
  readonly schema: Schema<Data, unknown> | null
  /**
   * The option `partitions` that this handle was created with. `describe` returns the partitions that the queue has.
   */
  readonly partitions: number | undefined
  /** The option `rememberIdsMs` that this handle was created with. */
  readonly rememberIdsMs: number | undefined
  readonly #host: QueueHost
  readonly #destination: Destination
  #isDeclared = false

  /** Use `client.queue` to create a handle. @internal */
  constructor(host: QueueHost, name: string, options: QueueOptions<Data, Input>) {
    checkText('the name of a queue', name ?? '')
    if (!hasCompanions(name))
      throw new UsageError('the name of a queue may have a } only with a hash tag')
    QUEUE_NAMES.check(options)
    const { schema = null, rememberIdsMs, partitions } = options
    if (schema !== null && typeof schema['~standard']?.validate !== 'function')
      throw new UsageError('schema must be a Standard Schema, such as one of zod')
    checkWhole('rememberIdsMs', rememberIdsMs, 1)
    checkCount('partitions', partitions, 1)
    this.name = name
    this.partitions = partitions
    this.rememberIdsMs = rememberIdsMs
    this.#host = host
    this.schema = schema
    const { propagator, hasMiddleware } = host
    this.#destination = { name, partitions, schema, rememberIdsMs, propagator, hasMiddleware }
  }

  /** Creates the declared partitions, or checks their count. Adds, workers and `configure` send it themselves. */
  async #declare(options: CallOptions): Promise<void> {
    if (this.partitions === undefined || this.#isDeclared) return
    await this.#host.locator.locate(this.name, { partitions: this.partitions }, options)
    this.#isDeclared = true
  }

  /**
   * Adds a job to the queue. The job is stored exactly once, even if the client has to send it again. With the option
   * `every`, the call creates or replaces a schedule instead.
   *
   * @example
   * ```ts
   * await mail.add({ to: 'ann@example.com' })
   *
   * // This job runs in a minute, and is not added twice.
   * await mail.add({ to: 'bob@example.com' }, { id: 'welcome-bob', delayMs: 60_000 })
   *
   * // This schedule adds a job every night.
   * await mail.add({ to: 'ops@example.com' }, { every: { name: 'report', rule: '0 3 * * *' } })
   * ```
   * @param data The job's data, which can be any JSON value of up to 16 MiB.
   * @returns The job's entry ID, which you can pass to `get`, `retry` and `remove`. For a duplicate, it is the entry
   *   ID of the first job with that id. It begins with `later:` for a delayed job, and with `tenant:` for a job in a
   *   tenant's backlog.
   */
  add(data: Input, options?: AddOptions): Promise<string>
  /** @internal `more` catches BullMQ's add(name, data, options), which is an error. */
  add(data: Input, options?: AddOptions, ...more: never[]): Promise<string>
  async add(data: Input, options: AddOptions = {}, ...more: never[]): Promise<string> {
    if (more.length > 0) throw new UsageError(`add takes data and options. ${NAMELESS}`)
    ADD_NAMES.check(options, typeof data === 'string' ? NAMELESS : undefined)
    return (await this.#host.adder.add(prepare(this.#destination, data, options), options)).entryId
  }

  /**
   * Adds a job as {@link Queue.add} does, and also tells you whether the job was a duplicate or has replaced another.
   *
   * @example
   * ```ts
   * const { duplicate } = await mail.addOne({ to: 'ann@example.com' }, { id: 'welcome-ann' })
   * ```
   */
  async addOne(data: Input, options: AddOptions = {}): Promise<AddedJob> {
    ADD_ONE_NAMES.check(options, typeof data === 'string' ? NAMELESS : undefined)
    return await this.#host.adder.add(prepare(this.#destination, data, options), options)
  }

  /**
   * Inserts a job into the outbox table in PostgreSQL, as part of your transaction. The outbox's relay adds the job to
   * the queue after you commit (docs/outbox.md). The call never talks to the cluster. Await it before you commit or
   * roll back.
   *
   * @example
   * ```ts
   * await db.query('BEGIN')
   * await db.query('INSERT INTO users (name) VALUES ($1)', ['ann'])
   * await mail.addInTransaction(db, { to: 'ann@example.com' })
   * await db.query('COMMIT')
   * ```
   * @param options `deadlineMs` and `signal` apply only until the statement is sent.
   * @returns The job's id, which is a random UUID unless you pass one.
   * @throws {@link UsageError} if the job is invalid, which leaves your transaction usable. Errors of the driver
   *   reach you unchanged.
   */
  async addInTransaction(
    db: Transaction,
    data: Input,
    options: TransactionOptions = {},
  ): Promise<string> {
    return await this.#host.outbox.add(this.#destination, db, data, TRANSACTION_NAMES.take(options))
  }

  /**
   * Inserts a signal into the outbox table, so that the job gets it only if your transaction commits. See
   * {@link Queue.signal} for signals, and {@link Queue.addInTransaction} for the transaction and the errors.
   *
   * @example
   * ```ts
   * await db.query('BEGIN')
   * await orders.signalInTransaction(db, 'order-7', 'approval', { by: 'ann' })
   * await db.query('COMMIT')
   * ```
   */
  async signalInTransaction(
    db: Transaction,
    job: JobName,
    name: string,
    ...rest: [value?: unknown, options?: RowOptions]
  ): Promise<void> {
    const [, options = {}] = rest
    const json = signalBytesOf(name, signalValueIn(rest)).toString()
    const change = { job, json, action: { signal: name } }
    await this.#host.outbox.change(this.#destination, db, change, ROW_NAMES.take(options))
  }

  /**
   * Inserts a removal into the outbox table, so that the job is removed only if your transaction commits. See
   * {@link Queue.remove} for removals, and {@link Queue.addInTransaction} for the transaction and the errors.
   *
   * @example
   * ```ts
   * await db.query('BEGIN')
   * await orders.removeInTransaction(db, 'order-7')
   * await db.query('COMMIT')
   * ```
   */
  async removeInTransaction(
    db: Transaction,
    job: JobName,
    options: RowOptions = {},
  ): Promise<void> {
    const change = { job, json: 'null', action: { remove: true } } as const
    await this.#host.outbox.change(this.#destination, db, change, ROW_NAMES.take(options))
  }

  /**
   * Adds any number of jobs in batches. Each job is stored exactly once, and jobs with the same `order` are stored in
   * the order in which you pass them.
   *
   * @example
   * ```ts
   * await mail.addMany([
   *   { data: { to: 'ann@example.com' } },
   *   { data: { to: 'bob@example.com' }, delayMs: 60_000 },
   * ])
   * ```
   * @param jobs An array or a `Set` is copied at once. Any other iterable is read only as fast as the cluster accepts
   *   the jobs.
   * @param options `deadlineMs` applies to each job, not to the whole call.
   * @returns One item for each job, in the same order.
   * @throws {@link AddManyError} if a job cannot be added. The error shows which jobs were added.
   */
  async addMany(
    jobs: Iterable<NewJob<Input>> | AsyncIterable<NewJob<Input>>,
    options: CallOptions = {},
  ): Promise<AddedJob[]> {
    const call = CALL_NAMES.take(options)
    if (!(Symbol.iterator in Object(jobs) || Symbol.asyncIterator in Object(jobs)))
      throw new UsageError('addMany takes an iterable of { data, ...options }')
    return await this.#host.adder.addMany(this.name, jobs, call, job => {
      if (typeof job !== 'object' || job === null)
        throw new UsageError(
          `a job of addMany must be an object such as { data }, not ${kindOf(job)}`,
        )
      JOB_NAMES.check(job)
      return prepare(this.#destination, job.data, job)
    })
  }

  /**
   * Adds a job, waits until it is done, and returns its handler's result. The job stays in the queue if the wait times
   * out, which it does after 30 seconds by default.
   *
   * @example
   * ```ts
   * const counts = client.queue<string>('word-counts')
   * const words = await counts.run<number>('the quick brown fox', { waitMs: 5_000 })
   * ```
   * @throws {@link JobError} if there is no result. The call can also fail as `add` does.
   */
  async run<Result = unknown>(data: Input, given: RunOptions = {}): Promise<Result> {
    const options = RUN_NAMES.take(given)
    const id = idOrRandom(options)
    const { waitMs = RUN_WAIT_MS } = options
    checkWhole('waitMs', waitMs)
    const own = options.id === undefined && { rememberIdsMs: waitMs + RUN_SPARE_MS }
    const job = prepare({ ...this.#destination, ...own }, data, {
      ...options,
      id,
      keepResult: true,
    })
    await this.#host.adder.add(job, options)
    const selector = { by: { $case: 'id', value: id }, tenant: job.tenant } as const
    const done = await awaitDone(this.#host.calls, this.name, selector, { ...options, waitMs })
    if (!done.discardsResult) return resultIn(done) as Result
    throw new JobError(id, 'dropped', 'is done, but it was first added without keepResult')
  }

  /**
   * Waits until a job with an id is done. By default there is no time limit.
   *
   * @example
   * ```ts
   * await orders.add({ parcels: ['book'] }, { id: 'order-7', keepResult: true })
   * const result = await orders.wait('order-7', { waitMs: 30_000 })
   * ```
   * @returns The handler's result if the job was added with `keepResult`, and otherwise undefined.
   * @throws {@link JobError} if the job is dead or unknown, if its result was dropped, or if `waitMs` has passed.
   */
  async wait<Result = unknown>(job: JobName, given: WaitOptions = {}): Promise<Result> {
    const options = WAIT_NAMES.take(given)
    if (options.waitMs !== Infinity) checkWhole('waitMs', options.waitMs)
    const { job: selector } = await this.#select(job, { ...options, group: GROUP })
    return resultIn(await awaitDone(this.#host.calls, this.name, selector, options)) as Result
  }

  /**
   * Sends a job the value that its call of {@link Job.waitFor} with the same name returns. The job keeps a signal that
   * comes before it waits. It is safe to repeat this call.
   *
   * @example
   * ```ts
   * await orders.signal('order-7', 'approval', { by: 'ann' })
   * ```
   * @param rest The value, which is any JSON value of up to 1 MiB, and the options. A call without a value sends
   * `true`.
   * @throws {@link UsageError} if you pass `undefined` as the value.
   * @throws {@link ReplyError} with the reason `NO_SUCH_JOB` if the job is unknown or done.
   */
  async signal(
    job: JobName,
    name: string,
    ...rest: [value?: unknown, options?: SignalOptions]
  ): Promise<SignalOutcome> {
    const [, given = {}] = rest
    const options = SIGNAL_NAMES.take(given)
    const signal = { queue: this.name, name, value: signalBytesOf(name, signalValueIn(rest)) }
    const { job: selector } = await this.#select(job, { ...options, group: GROUP })
    await this.#host.version.require('signal', options, JOURNAL_LEVEL)
    const request = { ...signal, job: selector }
    const { outcome } = await this.#host.calls.changing(service.signal, request, options)
    return outcome as SignalOutcome
  }

  /**
   * Looks up a job's state, data, progress, result and failures.
   *
   * @example
   * ```ts
   * const job = await orders.get('order-7')
   * console.log(job?.state, job?.progress)
   * ```
   * @returns The job, or undefined if the queue does not know it.
   */
  async get(job: JobName, given: LookUpOptions = {}): Promise<(JobStatus & JobStory) | undefined> {
    const options = LOOK_UP_NAMES.take(given)
    const found = await this.#get(await this.#select(job, options), options)
    return found && statusOf(found)
  }

  async #get(request: JobRequest, options: CallOptions): Promise<wire.Job | undefined> {
    await this.#declare(options)
    return (await this.#host.calls.repeating(service.get, request, options)).job
  }

  async #select(name: JobName, options: LookUpOptions): Promise<JobRequest> {
    // The caller may change the object while this waits.
    const own =
      typeof name === 'object' && name !== null ? { ...name, entryId: name.entryId } : name
    const tenant = tenantOf(name, options.tenant)
    const group = await this.#furtherGroup(groupOf(name, options.group), options)
    if (tenant !== undefined) await this.#requireTenants('tenant', options)
    const requestOf = (job: Selector): JobRequest => ({ queue: this.name, job, group })
    const selector = await selectorOf(own, tenant, byId => this.#get(requestOf(byId), options))
    await this.#declare(options)
    return requestOf(selector)
  }

  /** @returns undefined for `workers`, which every node knows */
  async #furtherGroup(group: string, options: CallOptions): Promise<string | undefined> {
    if (group === GROUP) return undefined
    await this.#host.version.require('a group other than workers', options)
    return group
  }

  #requireTenants(feature: string, options: CallOptions): Promise<void> {
    return this.#host.version.require(feature, options, TENANTS_LEVEL)
  }

  /** An older node would ignore a part that it does not know, and choose other jobs. */
  #requireFilter({ parked }: wire.JobFilter, options: CallOptions): Promise<void> {
    if (parked === undefined) return this.#requireTenants('a filter', options)
    return this.#host.version.require('the filter parked', options, KEEPING_LEVEL)
  }

  /**
   * Iterates over the jobs in one state, and fetches them page by page. The options can filter the jobs. The list of
   * done jobs contains only those that have an id.
   *
   * @example
   * ```ts
   * for await (const job of mail.list('dead', { newestFirst: true })) console.log(job.id, job.error)
   * ```
   */
  list(
    state: JobState,
    options: ListOptions = {},
  ): AsyncGenerator<JobStatus & JobStory, void, void> {
    // A generator would read the options only at its first `next`.
    return this.#listIn(state, options?.constructor === Object ? { ...options } : options)
  }

  async *#listIn(
    state: JobState,
    options: ListOptions,
  ): AsyncGenerator<JobStatus & JobStory, void, void> {
    const which = { $case: 'state', value: stateNumberOf(state) } as const
    LIST_NAMES.check(options)
    const { newestFirst } = options
    checkText('group', options.group)
    checkFlag('newestFirst', newestFirst)
    const filter = filterMessageOf(options)
    if (newestFirst && state !== 'dead' && state !== 'done')
      throw new UsageError('newestFirst is only for dead and done jobs')
    if (filter) await this.#requireFilter(filter, options)
    if (newestFirst) await this.#host.version.require('newestFirst', options)
    const group = await this.#furtherGroup(options.group ?? GROUP, options)
    for await (const job of this.#list({ which, group, newestFirst, filter }, options))
      yield statusOf(job)
  }

  /**
   * Returns the schedules of the queue. To create one, pass the option `every` to {@link Queue.add}.
   *
   * @example
   * ```ts
   * for (const { name, rule } of await mail.schedules()) console.log(name, rule)
   * ```
   */
  async schedules(given: CallOptions = {}): Promise<Schedule[]> {
    const options = CALL_NAMES.take(given)
    const all: Schedule[] = []
    for await (const job of this.#list(
      { which: { $case: 'schedules', value: true }, filter: undefined },
      options,
    ))
      all.push(scheduleOf(job))
    return all
  }

  async *#list(
    query: Pick<JobServiceListRequest, 'which' | 'group' | 'newestFirst' | 'filter'>,
    options: CallOptions,
  ): AsyncGenerator<wire.Job> {
    const request = { queue: this.name, ...query, pageSize: PAGE_JOBS, pageToken: '' }
    await this.#declare(options)
    do {
      const page = await this.#host.calls.repeating(service.list, request, options)
      yield* page.jobs
      request.pageToken = page.nextPageToken
    } while (request.pageToken !== '')
  }

  /**
   * Lets a dead or delayed job run now. A dead job joins the end of the queue, and gets all its attempts again.
   *
   * @example
   * ```ts
   * await orders.retry('order-7')
   * ```
   * @returns False if the job is neither dead nor delayed.
   * @throws {@link ReplyError} with the reason `JOB_SUPERSEDED` if a newer job has taken the dead job's id.
   */
  async retry(job: JobName, given: LookUpOptions = {}): Promise<boolean> {
    const options = LOOK_UP_NAMES.take(given)
    const request = await this.#select(job, options)
    return (await this.#host.calls.once(service.retry, request, options)).retried
  }

  /**
   * Deletes a job in any state, and frees its id. If the job is running, its `job.signal` aborts within about three
   * seconds. If you name an additional group, the call deletes only a job that is dead in that group.
   *
   * @example
   * ```ts
   * await orders.remove('order-7')
   * ```
   * @returns False if the queue does not know the job.
   */
  async remove(job: JobName, given: LookUpOptions = {}): Promise<boolean> {
    const options = LOOK_UP_NAMES.take(given)
    return await this.#remove(await this.#select(job, options), options)
  }

  /**
   * Lets all dead jobs, or all delayed jobs, that fit the filter run now. Every job fits the filter `{}`.
   *
   * @example
   * ```ts
   * await mail.retryAll('dead', { errorContains: 'timeout' })
   * ```
   * @returns How many jobs were retried. A dead job whose id a newer job has taken stays dead, with a warning.
   */
  retryAll(state: 'dead' | 'delayed', filter: FilterOptions): Promise<number> {
    return this.#changeAll(service.retryMatching, state, filter)
  }

  /**
   * Deletes all jobs in one state that fit the filter, as {@link Queue.remove} does. Every job fits the filter `{}`,
   * except that parked jobs stay unless the filter has `parked: true`.
   *
   * @returns How many jobs were deleted.
   */
  removeAll(state: JobState, filter: FilterOptions): Promise<number> {
    return this.#changeAll(service.removeMatching, state, filter)
  }

  async #changeAll(
    method: typeof service.retryMatching | typeof service.removeMatching,
    state: JobState,
    given: FilterOptions,
  ): Promise<number> {
    const options = MATCH_NAMES.take(given)
    checkText('group', options.group)
    const { group = '' } = options
    const which = { state: stateNumberOf(state), filter: strictFilterOf(given) }
    const request = { queue: this.name, ...which, group, pageToken: '' }
    await this.#requireFilter(which.filter, options)
    await this.#declare(options)
    let count = 0
    let superseded = 0
    do {
      const page = await this.#host.calls.once(method, request, options)
      count += page.count
      if ('superseded' in page) superseded += Number(page.superseded)
      request.pageToken = page.nextPageToken
    } while (request.pageToken !== '')
    warnOfSuperseded(this.name, superseded)
    return count
  }

  /**
   * Deletes the schedule with this name. Jobs that it has already added stay in the queue.
   *
   * @returns False if the queue has no such schedule.
   */
  async removeSchedule(name: string, given: CallOptions = {}): Promise<boolean> {
    checkText('the name of a schedule', name ?? '')
    const options = CALL_NAMES.take(given)
    await this.#declare(options)
    return await this.#remove({ job: { by: { $case: 'schedule', value: name } } }, options)
  }

  async #remove(which: Partial<JobServiceRemoveRequest>, options: CallOptions): Promise<boolean> {
    const request = { queue: this.name, job: undefined, beforeArrival: false, ...which }
    return (await this.#host.calls.once(service.remove, request, options)).removed
  }

  /**
   * Stores settings of the queue in the cluster, where they take effect while the workers run. Settings that you leave
   * out stay as they are. A worker replaces a stored value only if you pass it that setting as an option.
   *
   * @example
   * ```ts
   * await mail.configure({ maxDeliveries: 10, rate: { count: 100, perMs: 60_000 } })
   * ```
   */
  async configure(settings: QueueSettings, given: CallOptions = {}): Promise<void> {
    CONFIGURE_NAMES.check(settings)
    const options = CALL_NAMES.take(given)
    const { name: queue, partitions } = this
    const request = { queue, partitions, settings: settingsMessageOf(settings) }
    for (const name of ['maxRunning', 'tenants'] as const)
      if (request.settings[name] !== undefined) await this.#requireTenants(name, options)
    await this.#host.calls.repeating(service.configure, request, options)
  }

  /**
   * Gives one tenant limits of its own, in place of the queue's setting `tenants`. Settings that you leave out stay as
   * they are.
   *
   * @param name The name of the tenant. The empty name stands for the jobs without a tenant.
   */
  async configureTenant(
    name: string,
    settings: TenantSettings,
    given: CallOptions = {},
  ): Promise<void> {
    if (typeof name !== 'string') throw new UsageError('the name of a tenant must be a string')
    checkTenant(name)
    TENANT_NAMES.check(settings)
    const options = CALL_NAMES.take(given)
    const { name: queue, partitions } = this
    const request = { queue, partitions, tenant: name, settings: tenantMessageOf(settings) }
    await this.#requireTenants('configureTenant', options)
    await this.#host.calls.repeating(service.configureTenant, request, options)
  }

  /** Iterates over the tenants that have jobs or settings of their own, in the order of their names. */
  tenants(options: GroupOptions = {}): AsyncGenerator<TenantStatus, void, void> {
    return this.#tenants(options?.constructor === Object ? { ...options } : options)
  }

  async *#tenants(options: GroupOptions): AsyncGenerator<TenantStatus, void, void> {
    GROUP_NAMES.check(options)
    checkText('group', options.group)
    const { group = '' } = options
    const request = { queue: this.name, group, pageSize: PAGE_JOBS, pageToken: '' }
    await this.#requireTenants('tenants', options)
    await this.#declare(options)
    for (let incomplete = 0; ;) {
      const page = await this.#host.calls.repeating(service.listTenants, request, options)
      incomplete = page.incomplete ? incomplete + 1 : 0
      if (incomplete >= COUNTING_CALLS_MAX)
        throw new DeadlineError('the cluster is still counting the jobs of the tenants; ask again')
      // A shard is still counting, and goes on with that at the next call.
      if (page.incomplete) continue
      yield* page.tenants.map(tenantStatusOf)
      if (page.nextPageToken === '') return
      request.pageToken = page.nextPageToken
    }
  }

  /** Returns the queue's settings, and how many jobs it has in each state. */
  async describe(given: CallOptions = {}): Promise<Required<QueueDescription>> {
    const options = CALL_NAMES.take(given)
    await this.#declare(options)
    const request = { queue: this.name, allowPartial: false }
    return descriptionOf(await this.#host.calls.repeating(service.describe, request, options))
  }

  /**
   * Deletes a delayed job that is not due yet, or a schedule. Unlike {@link Queue.remove}, it does not free the job's
   * id, and cannot stop a job that is waiting or running.
   *
   * @param added The entry ID that `add` has returned.
   * @returns False if the job is not delayed.
   */
  async cancel(added: string, given: CallOptions = {}): Promise<boolean> {
    const options = CALL_NAMES.take(given)
    if (await this.#cancel(added, options)) return true
    if (!hasExplainedCancel)
      process.emitWarning(
        `cancel has not removed job ${added} of queue ${this.name}, because it is not delayed. To stop a job that is waiting or running, call remove`,
        { code: 'SLOTCAST_CANCEL' },
      )
    hasExplainedCancel = true
    return false
  }

  async #cancel(added: string, options: CallOptions): Promise<boolean> {
    const { index, entry } = splitEntry(added)
    if (!/^(?:later:|tenant:.+:)?\d+-\d+$/s.test(entry))
      throw new UsageError(
        'cancel takes the entry ID that add has returned; remove takes an id, and removeSchedule a name',
      )
    await this.#declare(options)
    if (!entry.startsWith(LATER)) return false
    const { calls, client, locator } = this.#host
    try {
      const job = { by: { $case: 'entry', value: added } } as const
      const request = { queue: this.name, job, beforeArrival: true }
      // A repetition that finds nothing cannot tell whether the job was cancelled or has arrived.
      return (await calls.changing(service.remove, request, options, each => each.removed)).removed
    } catch (error) {
      // The user may have only the right to XDEL.
      if (!(error instanceof ReplyError)) throw error
    }
    const key = index === null ? this.name : (await locator.locate(this.name, {}, options))[index]
    return (
      key !== undefined && (await client.streams.cancel(key, entry.slice(LATER.length), options))
    )
  }

  /**
   * Starts a worker, which calls `handler` for each job until you close the worker or the client. If the handler
   * returns, the job is done. If it throws, the job is retried after a backoff, and is dead after five attempts by
   * default.
   *
   * @example
   * ```ts
   * const worker = mail.work(job => send(job.data), { concurrency: 5 })
   * process.once('SIGTERM', () => worker.close())
   * ```
   */
  work(handler: JobHandler<Data>, options: WorkOptions<Data> = {}): Worker {
    return this.#host.client.work([this], handler, options)
  }

  /**
   * Returns a page of the queue's dead jobs as they are stored, oldest first and partition by partition. To iterate
   * over all of them, `list('dead')` is simpler.
   */
  async deadLetters(given: DeadLetterOptions = {}): Promise<(DeadJob & JobStory)[]> {
    const options = DEAD_LETTER_NAMES.take(given)
    checkText('group', options.group)
    await this.#declare(options)
    const letters = await deadLettersOf(this.#host, this.name, options)
    return letters.map(letter => {
      const tenant = letter.entry.get('@tenant')
      const data = storedValueOf(letter.entry.bytes('data'))
      return { ...letter, data, ...(tenant && { tenant }) }
    })
  }

  /**
   * Retries the queue's dead jobs. Each joins the end of the queue, and gets all its attempts again. To retry only
   * those that fit a filter, use {@link Queue.retryAll}.
   *
   * @returns How many jobs were retried.
   */
  async redrive(given: RedriveOptions = {}): Promise<number> {
    const options = REDRIVE_NAMES.take(given)
    checkText('group', options.group)
    await this.#declare(options)
    return await redrive(this.#host, this.name, options)
  }

  /**
   * Moves a group of workers to a point in time, so that it gets all jobs since then that the queue has kept
   * (docs/topics.md). The group is created if it does not exist.
   *
   * @param time A `Date`, or a time in Unix milliseconds.
   */
  async seek(group: string, time: Date | number, given: CallOptions = {}): Promise<void> {
    const options = CALL_NAMES.take(given)
    checkText('group', group ?? '')
    const ms = time?.valueOf() ?? Number.NaN
    checkWhole('time', ms)
    await this.#declare(options)
    const request = { queue: this.name, group, time: durationOf(ms) }
    await this.#host.calls.repeating(service.seek, request, options)
  }

  /**
   * Deletes an additional group of workers. The group `workers` cannot be deleted.
   *
   * @returns False if there was no such group.
   */
  async deleteGroup(group: string, given: CallOptions = {}): Promise<boolean> {
    const options = CALL_NAMES.take(given)
    checkText('group', group ?? '')
    await this.#declare(options)
    const request = { queue: this.name, group, partitions: this.partitions }
    return (await this.#host.calls.once(service.delete, request, options)).deleted
  }

  /**
   * Deletes the queue with all its jobs and ids. Stop its workers first, because they would create it again. If the
   * call fails, repeat it.
   *
   * @returns False if there was no such queue.
   */
  async delete(given: CallOptions = {}): Promise<boolean> {
    const options = CALL_NAMES.take(given)
    const request = { queue: this.name, partitions: this.partitions }
    // A repetition could delete a new queue of the same name.
    const { deleted } = await this.#host.calls.once(service.delete, request, options)
    this.#host.locator.forget(this.name)
    // A look at the deleted queue must not make it again.
    this.#isDeclared = true
    return deleted
  }
}
