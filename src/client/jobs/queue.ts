// A queue of jobs: a stream with the group `workers` (docs/jobs.md), or one for each partition (docs/partitions.md).

import { JOURNAL_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import { splitEntry } from '../../base/partitions.ts'
import type * as wire from '../../gen/slotcast/v1/job.ts'
import {
  type JobServiceListRequest,
  type JobServiceRemoveRequest,
  JobServiceService as service,
} from '../../gen/slotcast/v1/job_service.ts'
import { checkFlag, checkText, checkWhole, kindOf } from '../arguments.ts'
import { durationOf } from '../consume/duration.ts'
import { DeadlineError, ReplyError, UsageError } from '../errors.ts'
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
import { resultOf, type WaitOptions } from './waiting.ts'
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

export type QueueOptions<Data, Input = Data> = {
  /** `add` refuses data that it rejects, and workers get its output. */
  readonly schema?: Schema<Data, Input>
  /**
   * How long an `id` makes a duplicate after its first `add`, and how long a finished job's state is kept. Default: one
   * day, which for a delayed job counts from when it is due.
   */
  readonly rememberIdsMs?: number
  /** The first call creates the queue with so many partitions, or fails if the name is taken by anything else. */
  readonly partitions?: number
}

export type RunOptions = Omit<AddOptions, 'every' | 'skipIfWaiting' | 'keepResult'> & {
  /** How long to wait once the job is added. Default: 30,000. */
  readonly waitMs?: number
}

export type LookUpOptions = GroupOptions & TenantOption
export type SignalOptions = CallOptions & TenantOption
export type FilterOptions = GroupOptions & JobFilter

export type ListOptions = FilterOptions & {
  /** Dead or done jobs come in the reverse order of their end. */
  readonly newestFirst?: boolean
}

/** `data` is undefined if it is not JSON. No schema has checked it. */
export type DeadJob = DeadLetter & { readonly data: unknown; readonly tenant?: string }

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

export class Queue<Data = unknown, Input = Data> {
  readonly name: string
  readonly schema: Schema<Data, unknown> | null
  /** The option of that name. `describe` tells what the queue has. */
  readonly partitions: number | undefined
  readonly #host: QueueHost
  readonly #destination: Destination
  #isDeclared = false

  /** Made by `client.queue`. */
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
   * Adds a job, exactly once.
   *
   * @returns the ID of its entry, or that of the first job with its `id`. For a delayed job it begins with
   *   `later:`, and for one in a backlog with `tenant:`. `get`, `wait`, `retry` and `remove` take it.
   */
  async add(data: Input, options: AddOptions = {}, ...more: never[]): Promise<string> {
    if (more.length > 0) throw new UsageError(`add takes data and options. ${NAMELESS}`)
    ADD_NAMES.check(options, typeof data === 'string' ? NAMELESS : undefined)
    return (await this.#host.adder.add(prepare(this.#destination, data, options), options)).entryId
  }

  /** Like `add`, but it also tells whether the job was a duplicate, or has replaced another. */
  async addOne(data: Input, options: AddOptions = {}): Promise<AddedJob> {
    ADD_ONE_NAMES.check(options, typeof data === 'string' ? NAMELESS : undefined)
    return await this.#host.adder.add(prepare(this.#destination, data, options), options)
  }

  /**
   * Inserts a job into the outbox table with one statement on `db`, so that it commits or rolls back with the caller's
   * transaction. It never talks to the cluster. Await it before the transaction ends.
   *
   * @param options `deadlineMs` and `signal` apply until the statement is sent
   * @returns the job's `id`, which is a random UUID unless one is given
   * @throws UsageError before the statement is sent; the errors of the driver
   */
  async addInTransaction(
    db: Transaction,
    data: Input,
    options: TransactionOptions = {},
  ): Promise<string> {
    return await this.#host.outbox.add(this.#destination, db, data, TRANSACTION_NAMES.take(options))
  }

  /** Like `signal`, but as a row of the outbox that commits with the caller's transaction. See `addInTransaction`. */
  async signalInTransaction(
    db: Transaction,
    job: JobName,
    name: string,
    value?: unknown,
    options: RowOptions = {},
  ): Promise<void> {
    const json = signalBytesOf(name, value).toString()
    const change = { job, json, action: { signal: name } }
    await this.#host.outbox.change(this.#destination, db, change, ROW_NAMES.take(options))
  }

  /** Like `remove`, but as a row of the outbox that commits with the caller's transaction. See `addInTransaction`. */
  async removeInTransaction(
    db: Transaction,
    job: JobName,
    options: RowOptions = {},
  ): Promise<void> {
    const change = { job, json: 'null', action: { remove: true } } as const
    await this.#host.outbox.change(this.#destination, db, change, ROW_NAMES.take(options))
  }

  /**
   * Adds any number of jobs, each exactly once, and those of one `order` in their order. It copies an array or a Set at
   * once, and reads any other iterable only as fast as the cluster takes the jobs.
   *
   * @param options `deadlineMs` applies to each job
   * @throws AddManyError, which tells the jobs that were added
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

  /** Adds a job, and returns its handler's result. @throws JobError; the errors of `add` */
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
    return (await resultOf(this.#host.calls, this.name, selector, { ...options, waitMs })) as Result
  }

  /** Waits until a job is done. @returns its result, if that was kept @throws JobError */
  async wait<Result = unknown>(job: JobName, given: WaitOptions = {}): Promise<Result> {
    const options = WAIT_NAMES.take(given)
    if (options.waitMs !== Infinity) checkWhole('waitMs', options.waitMs)
    const { job: selector } = await this.#select(job, { ...options, group: GROUP })
    return (await resultOf(this.#host.calls, this.name, selector, options)) as Result
  }

  /**
   * Gives a job the value that `job.waitFor(name)` returns, also before the job waits for it. It is safe to repeat.
   *
   * @param value default: `true`
   * @throws ReplyError with the reason NO_SUCH_JOB if the job is unknown or done
   */
  async signal(
    job: JobName,
    name: string,
    value?: unknown,
    given: SignalOptions = {},
  ): Promise<SignalOutcome> {
    const options = SIGNAL_NAMES.take(given)
    const signal = { queue: this.name, name, value: signalBytesOf(name, value) }
    const { job: selector } = await this.#select(job, { ...options, group: GROUP })
    await this.#host.version.require('signal', options, JOURNAL_LEVEL)
    const request = { ...signal, job: selector }
    const { outcome } = await this.#host.calls.changing(service.signal, request, options)
    return outcome as SignalOutcome
  }

  /** @returns undefined: the queue does not know what became of it */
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

  /** The jobs in a state that fit the options, page by page. Done jobs are known only if they have an `id`. */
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
    if (filter) await this.#requireTenants('a filter', options)
    if (newestFirst) await this.#host.version.require('newestFirst', options)
    const group = await this.#furtherGroup(options.group ?? GROUP, options)
    for await (const job of this.#list({ which, group, newestFirst, filter }, options))
      yield statusOf(job)
  }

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

  /** Lets a dead or delayed job run now. @returns false: it is neither */
  async retry(job: JobName, given: LookUpOptions = {}): Promise<boolean> {
    const options = LOOK_UP_NAMES.take(given)
    const request = await this.#select(job, options)
    return (await this.#host.calls.once(service.retry, request, options)).retried
  }

  /**
   * Deletes a job, and frees its `id`. A running handler gets its signal. With a further group, it deletes only that
   * group's dead job.
   *
   * @returns false: it is unknown
   */
  async remove(job: JobName, given: LookUpOptions = {}): Promise<boolean> {
    const options = LOOK_UP_NAMES.take(given)
    return await this.#remove(await this.#select(job, options), options)
  }

  /** Lets the dead or delayed jobs that fit `filter` run now. With `{}`, all fit. @returns how many */
  retryAll(state: 'dead' | 'delayed', filter: FilterOptions): Promise<number> {
    return this.#changeAll(service.retryMatching, state, filter)
  }

  /** Deletes the jobs in a state that fit `filter`, as `remove` does. With `{}`, all fit. @returns how many */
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
    await this.#requireTenants('a filter', options)
    await this.#declare(options)
    let count = 0
    do {
      const page = await this.#host.calls.once(method, request, options)
      count += page.count
      request.pageToken = page.nextPageToken
    } while (request.pageToken !== '')
    return count
  }

  /** Ends a recurring job. @returns false: none has this name */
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

  /** Stores settings, which a worker then changes only by explicit options. Absent ones stay as they are. */
  async configure(settings: QueueSettings, given: CallOptions = {}): Promise<void> {
    CONFIGURE_NAMES.check(settings)
    const options = CALL_NAMES.take(given)
    const { name: queue, partitions } = this
    const request = { queue, partitions, settings: settingsMessageOf(settings) }
    for (const name of ['maxRunning', 'tenants'] as const)
      if (request.settings[name] !== undefined) await this.#requireTenants(name, options)
    await this.#host.calls.repeating(service.configure, request, options)
  }

  /** Gives a tenant limits in place of the queue's. Absent ones stay as they are. @param name '': jobs without one */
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

  /** The tenants that have jobs or settings, fetched page by page in the order of their names. */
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
    for (let incomplete = 0; ; ) {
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

  async describe(given: CallOptions = {}): Promise<Required<QueueDescription>> {
    const options = CALL_NAMES.take(given)
    await this.#declare(options)
    const request = { queue: this.name, allowPartial: false }
    return descriptionOf(await this.#host.calls.repeating(service.describe, request, options))
  }

  /**
   * Removes a delayed job, or ends a recurring one. Unlike `remove`, it leaves the `id` taken.
   *
   * @param added what `add` returned
   * @returns false: it is not delayed. `remove` also stops a job that has arrived or runs.
   */
  async cancel(added: string, given: CallOptions = {}): Promise<boolean> {
    const options = CALL_NAMES.take(given)
    if (await this.#cancel(added, options)) return true
    if (!hasExplainedCancel)
      process.emitWarning(
        `cancel has not removed job ${added} of queue ${this.name}, because it is not delayed. To stop a job that has arrived or runs, call remove`,
        { code: 'SLOTCAST_CANCEL' },
      )
    hasExplainedCancel = true
    return false
  }

  async #cancel(added: string, options: CallOptions): Promise<boolean> {
    const { index, entry } = splitEntry(added)
    if (!/^(?:later:|tenant:.+:)?\d+-\d+$/s.test(entry))
      throw new UsageError(
        'cancel takes the ID that add has returned; remove takes an id, and removeSchedule a name',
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
      // The user may have only the right to XDEL, or the nodes may have no JobService.
      if (!(error instanceof ReplyError)) throw error
    }
    const key = index === null ? this.name : (await locator.locate(this.name, {}, options))[index]
    return (
      key !== undefined && (await client.streams.cancel(key, entry.slice(LATER.length), options))
    )
  }

  /** Starts a worker, which calls `handler` for each job until it is closed. */
  work(handler: JobHandler<Data>, options: WorkOptions<Data> = {}): Worker {
    return this.#host.client.work([this], handler, options)
  }

  /** The jobs that have failed for good, as `groups.deadLetters` returns them, with their data. */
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

  /** Returns dead letters to the queue, as `groups.redrive` does. @returns how many */
  async redrive(given: RedriveOptions = {}): Promise<number> {
    const options = REDRIVE_NAMES.take(given)
    checkText('group', options.group)
    await this.#declare(options)
    return await redrive(this.#host, this.name, options)
  }

  /** Lets a group go on with the jobs kept since `time`, a date or Unix ms. A missing group is created. */
  async seek(group: string, time: Date | number, given: CallOptions = {}): Promise<void> {
    const options = CALL_NAMES.take(given)
    checkText('group', group ?? '')
    const ms = time?.valueOf() ?? Number.NaN
    checkWhole('time', ms)
    await this.#declare(options)
    const request = { queue: this.name, group, time: durationOf(ms) }
    await this.#host.calls.repeating(service.seek, request, options)
  }

  /** Deletes a group other than `workers`. @returns false: there was none */
  async deleteGroup(group: string, given: CallOptions = {}): Promise<boolean> {
    const options = CALL_NAMES.take(given)
    checkText('group', group ?? '')
    await this.#declare(options)
    const request = { queue: this.name, group, partitions: this.partitions }
    return (await this.#host.calls.once(service.delete, request, options)).deleted
  }

  /** Deletes the queue with all its jobs and ids. Repeat it after an error. @returns false: there was none */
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
