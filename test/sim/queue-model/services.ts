// The services that share one queue. Each step is one random call, or the start or end of a worker.
//
// A seed leaves out some kinds of steps and makes others frequent, so that each run is narrow and all together are wide.

import { crc32 } from 'node:zlib'
import { clientErrorOf } from '../../../src/base/errors.ts'
import { partitionKeysOf } from '../../../src/base/partitions.ts'
import type { Redriven } from '../../../src/broker/jobs/job-service.ts'
import type { Cluster } from '../cluster.ts'
import { listOf, type Plain, Refused } from '../plain.ts'
import type { Prng } from '../prng.ts'
import { type Caller, mayPassLater } from './caller.ts'
import {
  type Call,
  DAY_MS,
  type Job,
  type Limits,
  type Paging,
  type QueueHistory,
  type Request,
  type Settings,
  scoped,
  unscoped,
  WORKERS,
} from './history.ts'
import { addSchedule, listSchedules, removeSchedule } from './schedule-calls.ts'
import { type WorkerPlan, WorkerProcess } from './worker-process.ts'

export const GROUPS = [WORKERS, 'search', 'audit']
export const DELAY_MS_MAX = 3 * DAY_MS
/** What a library sends if its user has given no time to remember an id. */
const REMEMBER_DEFAULT = DAY_MS + 1
const WORKERS_MAX = 5
const LATE_STEPS = 18
const FLOODING = 'big'
/** The tenants of a queue's jobs. The last names must not be mistaken for parts of an entry. */
const TENANT_MIXES = [[FLOODING], [FLOODING, FLOODING, 'b', ''], [FLOODING, 'b', 'c', 'd:1-1@0']]
const FLOODS_MAX = 2

/** Each step, the share of the seeds that have it, and its weight in those. */
const STEP_TABLE = [
  ['add', 1, 8],
  ['addBatch', 0.6, 2],
  ['addByCommand', 0.7, 5],
  ['startWorker', 1, 4],
  ['closeWorker', 0.7, 1],
  ['crashWorker', 0.5, 1],
  ['reconnectWorker', 0.5, 1],
  ['stallWorker', 0.15, 1],
  ['configure', 0.8, 2],
  ['describe', 1, 3],
  ['get', 1, 4],
  ['list', 0.6, 1.5],
  ['wait', 0.6, 1],
  ['retry', 0.6, 2],
  ['remove', 0.6, 1.5],
  ['cancel', 0.4, 1],
  ['redrive', 0.5, 1],
  ['redriveByPages', 0.3, 1],
  ['seek', 0.5, 2],
  ['addSchedule', 0.15, 2],
  ['removeSchedule', 0.15, 1],
  ['listSchedules', 0.15, 2],
  ['deleteGroup', 0.25, 0.5],
  ['delete', 0.25, 0.4],
  ['deleteList', 0.5, 0.7],
] as const

/** The steps of a queue with tenants, in the same form. */
const TENANT_STEP_TABLE = [
  ['flood', 0.8, 2],
  ['limit', 0.8, 3],
] as const

type Step = (typeof STEP_TABLE | typeof TENANT_STEP_TABLE)[number][0]

/** Some rules have a case only where several rare steps meet. A queue with a theme has its steps, at these weights. */
const THEMES = {
  none: {},
  stalls: { stallWorker: 4, startWorker: 6, wait: 2 },
  schedules: { addSchedule: 5, removeSchedule: 3, listSchedules: 5 },
  poison: { redriveByPages: 2, redrive: 0, retry: 0.5, seek: 0 },
  options: { add: 12, cancel: 1 },
  replays: { retry: 5, redrive: 1, seek: 0.3, remove: 0, delete: 0 },
} satisfies Record<string, Partial<Record<Step, number>>>

type Theme = keyof typeof THEMES
type Added = { readonly entry: string; readonly duplicate: boolean; readonly replaced: boolean }

/** A service keeps its options, and what it has learnt about the queue. */
type Producer = {
  readonly rememberMs: number | undefined
  readonly usesTable: boolean
  readonly partitions: number | undefined
  /** The keys of the partitions, as a library remembers them. Null: it has not asked yet. */
  keys: readonly string[] | null
}

export class Services {
  readonly queue: QueueHistory
  readonly #cluster: Cluster
  readonly #caller: Caller
  readonly #prng: Prng
  readonly #theme: Theme
  readonly #weights: (readonly [Step, number])[]
  /** The count that services state. Undefined: the queue stays plain. */
  readonly #partitions: number | undefined
  readonly #producers: Producer[]
  readonly #orders: readonly string[]
  /** How likely a worker or `configure` gives each option. */
  readonly #giving: number
  /** How likely a job has `unique` or `replace`, which need the table. */
  readonly #optionShare: number
  readonly #processes: WorkerProcess[] = []
  /** Which services are deployed late: the producers, so that workers meet an empty queue, or those that own it. */
  readonly #late: 'producers' | 'owners' | null
  /** The last redrive by pages. */
  #paging: Paging | null = null
  #stepCount = 0
  /** Empty: the queue has none. */
  readonly #tenants: readonly string[]
  #floods = 0

  constructor(cluster: Cluster, caller: Caller, prng: Prng, queue: QueueHistory) {
    this.queue = queue
    this.#cluster = cluster
    this.#caller = caller
    this.#prng = prng
    this.#theme = prng.pick(['none', 'none', 'stalls', ...(Object.keys(THEMES) as Theme[])])
    const themed: Partial<Record<Step, number>> = THEMES[this.#theme]
    this.#tenants = prng.fork('tenants').pick([[], [], [], [], ...TENANT_MIXES])
    const steps = [...STEP_TABLE, ...(this.#hasTenants ? TENANT_STEP_TABLE : [])]
    this.#weights = steps
      .map(([step, share, weight]) => {
        const drawn = prng.chance(share) ? weight * prng.pick([0.5, 1, 2]) : 0
        return [step, themed[step] ?? drawn] as const
      })
      .filter(([, weight]) => weight > 0)
    this.#partitions = prng.pick([0, 0, 1, 2, 3]) || undefined
    this.#orders = prng.pick([['a'], ['', 'a', 'b'], ['', '', 'a', 'b', 'c']])
    this.#late = prng.pick([null, null, null, null, 'producers', 'producers', 'owners'] as const)
    this.#giving = prng.pick([0.15, 0.35, 0.6])
    const tableShare = prng.pick([0, 0.5, 0.5, 1, 1])
    this.#optionShare = this.#theme === 'options' ? 0.6 : tableShare * prng.pick([0, 0, 0.2])
    this.#producers = [undefined, undefined, prng.pick([400, 3_600_000, 2 * DAY_MS])].map(
      rememberMs => ({
        rememberMs,
        usesTable: prng.chance(tableShare),
        partitions: this.#statedPartitions(),
        keys: null,
      }),
    )
  }

  get #hasTenants(): boolean {
    return this.#tenants.length > 0
  }

  get mayDelete(): boolean {
    return this.#weights.some(([step]) => step === 'delete')
  }

  /** The keys of all streams that the queue may have. */
  get keys(): string[] {
    return [this.queue.name, ...partitionKeysOf(this.queue.name, this.#partitions ?? 0)]
  }

  /** Whether a step is still under way, although all calls may be answered. */
  get isBusy(): boolean {
    return this.#paging?.end === Infinity || this.#processes.some(process => process.isStalled)
  }

  get running(): WorkerProcess[] {
    return this.#processes.filter(process => process.isRunning)
  }

  /** Some queues are set up before their first use. The others are made by whoever comes first. */
  setUp(): void {
    const prng = this.#prng
    const partitions = prng.chance(0.6) ? this.#partitions : undefined
    const kept = [{ keepFinished: -1 }, { retentionMs: 60 * DAY_MS }]
    const replays = this.#theme === 'replays'
    const history = prng.pick(replays ? kept : [{}, {}, ...kept])
    if (this.#awaits('owners') || (partitions === undefined && !replays && prng.chance(0.5))) return
    const groups = GROUPS.slice(1, prng.between(1, 3))
    this.call('configure', { partitions, settings: { ...history, groups } })
  }

  step(): void {
    this.#stepCount += 1
    let left = this.#prng.float() * this.#weights.reduce((sum, [, weight]) => sum + weight, 0)
    for (const [step, weight] of this.#weights) {
      left -= weight
      if (left > 0) continue
      this.#steps[step]()
      return
    }
  }

  readonly #steps: Record<Step, () => void> = {
    add: () => this.#awaits('producers') || this.#add('add'),
    addBatch: () => this.#awaits('producers') || this.#add('addBatch'),
    addByCommand: () => this.#addByCommand(this.#prng.pick(this.#producers)),
    startWorker: () => this.running.length < WORKERS_MAX && this.start(this.#drawWorker()),
    closeWorker: () => this.#anyOf(this.running)?.close(),
    crashWorker: () => this.#anyOf(this.running)?.exit('crashes'),
    reconnectWorker: () => this.#anyOf(this.running)?.reconnect(),
    stallWorker: () => this.#stallWorker(),
    configure: () => this.#awaits('owners') || this.#configure(),
    describe: () => this.#describe(this.#prng.pick([WORKERS, ...GROUPS])),
    get: () => this.#onAnyJob('get'),
    list: () => this.#list(),
    wait: () => this.#onAnyJob('wait'),
    retry: () => this.#onAnyJob('retry', job => job.attempts.at(-1)?.outcome !== 'done'),
    remove: () => this.#onAnyJob('remove'),
    cancel: () => this.#onAnyJob('cancel', job => job.delayMs > 0),
    redrive: () => this.call('redrive', { group: this.#anyGroup() }),
    redriveByPages: () => this.#redriveByPages(),
    seek: () => this.#seek(),
    addSchedule: () =>
      addSchedule(
        this.#caller,
        this.#prng,
        this.queue,
        this.#prng.pick(this.#producers).partitions,
      ),
    removeSchedule: () => removeSchedule(this.#caller, this.#prng, this.queue),
    listSchedules: () => this.listSchedules(),
    deleteGroup: () => this.call('deleteGroup', { group: this.#prng.pick(GROUPS.slice(1)) }),
    // DEL must meet the list, since it would delete the jobs of a plain queue.
    delete: () => this.#isOver('DEL') && this.call('delete'),
    deleteList: () => this.#deleteList(),
    flood: () => this.#awaits('producers') || this.#flood(),
    limit: () => this.#awaits('owners') || this.#limit(),
  }

  call(method: string, request: Request = {}): Call {
    const call = this.#caller.begin(this.queue, method, request)
    this.#caller.send(this.queue, call, `${method} ${JSON.stringify(request)}`)
    return call
  }

  start(plan: WorkerPlan): void {
    const prng = this.#prng.fork(`worker${this.#processes.length}`)
    this.#processes.push(new WorkerProcess(this.#cluster, this.#caller, prng, this.queue, plan))
  }

  /** Libraries pass any text as the `id`, and a listed job by its entry. */
  onJob(method: string, job: Job, byId: boolean): void {
    const name = byId ? unscoped(job.id) : job.entry
    const by = byId || method === 'wait' || this.#prng.chance(0.5) ? 'id' : 'entry'
    const named =
      method === 'wait' ? { id: name, timeoutMs: this.#prng.pick([20, 1_000]) } : { by, name }
    const wire = { ...named, tenant: job.tenant }
    const call = this.#caller.begin(this.queue, method, { job, byId })
    this.#caller.send(this.queue, call, `${method} ${by} ${byId ? job.id : name}`, { wire })
  }

  /** Lifts the limits that would keep the drain from ending. Concurrencies and weights stay. */
  liftLimits(): void {
    const limits: Limits = { paused: false, rate: [0, 0] }
    const { queue } = this
    if (queue.callsOf('configure').some(({ settings }) => settings?.tenants))
      this.call('configure', { settings: { tenants: limits, maxRunning: 0 } })
    for (const tenant of new Set(queue.callsOf('configureTenant').map(call => call.tenant)))
      this.#configureTenant(tenant as string, limits)
  }

  /** Replays all jobs if that is the queue's theme. @returns whether it does */
  replay(): boolean {
    if (this.#theme === 'replays') this.call('seek', { group: this.#anyGroup(), time: 0 })
    return this.#theme === 'replays'
  }

  listSchedules(): void {
    listSchedules(this.#caller, this.queue)
  }

  /** The steps of a theme must meet in one group. */
  #anyGroup(groups: readonly string[] = GROUPS): string {
    const isThemed = this.#theme !== 'none' && this.#prng.chance(0.6)
    return isThemed ? WORKERS : this.#prng.pick(groups)
  }

  #anyOf<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : this.#prng.pick(items)
  }

  #awaits(services: 'producers' | 'owners'): boolean {
    return this.#late === services && this.#stepCount <= LATE_STEPS
  }

  #isOver(method: string): boolean {
    return this.queue.callsOf(method).every(call => call.end !== Infinity)
  }

  #statedPartitions(): number | undefined {
    return this.#prng.chance(0.3) ? this.#partitions : undefined
  }

  #onAnyJob(method: string, suits = (_job: Job) => true): void {
    const jobs = this.queue.jobs.filter(job => job.entry !== '' && suits(job))
    const job = this.#anyOf(this.#prng.chance(0.5) ? jobs.slice(-6) : jobs)
    if (job !== undefined) this.onJob(method, job, job.id !== '' && this.#prng.chance(0.6))
  }

  /** @param like a job whose options it shares, so that one command can add both */
  #drawJob(add: Call, rememberMs: number | undefined, like?: Job, tenant = this.#anyTenant()): Job {
    const prng = this.#prng
    const { jobs } = this.queue
    const number = jobs.length + 1
    // An id always has the same order, since it is unique only within a partition.
    const named = jobs
      .slice(like === undefined ? 0 : -8)
      .filter(job => job.id !== '' && job.tenant === tenant)
    const hasOption = like === undefined ? prng.chance(this.#optionShare) : like.option !== null
    const repeats = like?.id !== '' && prng.chance(hasOption ? 0.7 : 0.25)
    const same = repeats ? this.#anyOf(hasOption ? named.slice(-8) : named) : undefined
    const hasId = like === undefined ? prng.chance(0.6) : like.id !== ''
    const delayMs = prng.chance(hasOption ? 0.5 : 0.25)
      ? prng.pick([100, 600, 3_600_000, DELAY_MS_MAX])
      : 0
    const id = same?.id ?? (hasId ? this.#newId(tenant) : '')
    const option =
      hasOption && id !== '' ? (like?.option ?? prng.pick(['unique', 'replace'] as const)) : null
    const order = same?.order ?? scoped(tenant, prng.pick(this.#orders))
    const job: Job = {
      number,
      tenant,
      id,
      keepResult: id !== '' && prng.chance(0.7),
      isPoison: this.#theme === 'poison' && prng.chance(0.5),
      order: order === '' && option === 'replace' ? id : order,
      delayMs: like?.delayMs ?? delayMs,
      timeoutMs: prng.chance(0.05) ? 250 : undefined,
      rememberMs,
      option,
      add,
      hasReplaced: false,
      fate: 'in doubt',
      entry: '',
      attempts: [],
    }
    jobs.push(job)
    return job
  }

  #anyTenant(): string {
    return this.#anyOf(this.#tenants) ?? ''
  }

  /** Each tenant counts its own jobs, so all have the same ids. */
  #newId(tenant: string): string {
    return scoped(tenant, `id${this.queue.jobs.filter(job => job.tenant === tenant).length + 1}`)
  }

  /** Adds more jobs than a window takes, and then one of a tenant that has had none. */
  #flood(): void {
    this.#floods += 1
    if (this.#floods > FLOODS_MAX) return
    this.#add('addBatch', FLOODING, this.#prng.pick([8, 16]))
    this.#add('add', `quiet${this.#floods}`, 1)
  }

  #limit(): void {
    const prng = this.#prng
    const all: [keyof Limits, unknown][] = [
      ['concurrency', prng.pick([0, 1, 1, 2])],
      [
        'rate',
        prng.pick([
          [0, 0],
          [1, 400],
          [2, 2_000],
        ]),
      ],
      ['weight', prng.pick([1, 3])],
      ['paused', prng.chance(0.4)],
    ]
    const limits: Limits = Object.fromEntries(all.filter(() => prng.chance(0.4)))
    const isBounded = this.#partitions === undefined && prng.chance(0.3)
    const settings = { tenants: limits, ...(isBounded && { maxRunning: prng.pick([0, 2]) }) }
    if (prng.chance(0.4)) this.call('configure', { partitions: this.#statedPartitions(), settings })
    else this.#configureTenant(this.#anyTenant() || FLOODING, limits)
  }

  #configureTenant(tenant: string, limits: Limits): void {
    const call = this.#caller.begin(this.queue, 'configureTenant', { tenant, limits })
    const wire = { tenant, settings: limits }
    this.#caller.send(this.queue, call, `configureTenant ${JSON.stringify(wire)}`, { wire })
  }

  #add(method: 'add' | 'addBatch', tenant?: string, count?: number): void {
    const { queue } = this
    const isBatch = method === 'addBatch'
    const { rememberMs, partitions, usesTable } = this.#prng.pick(this.#producers)
    const call = this.#caller.begin(queue, method, { partitions })
    const jobs: Job[] = []
    for (
      let left = count ?? this.#prng.pick(isBatch ? [1, 3, 7] : [1, 1, 2, 5]);
      left > 0;
      left -= 1
    ) {
      const like = isBatch && this.#prng.chance(0.75) ? jobs.at(-1) : undefined
      jobs.push(this.#drawJob(call, rememberMs, like, tenant))
    }
    const id = `${queue.name}${queue.calls.length}`
    const producer = this.#prng.chance(0.7) ? { id, epoch: 1, sequence: 1 } : undefined
    const options = JSON.stringify({ rememberMs, partitions, usesTable })
    this.#caller.send(queue, call, `${method} ${jobs.map(showJob).join('; ')} ${options}`, {
      wire: { jobs: jobs.map(wireOf), rememberMs, producer, isBatch, useTable: usesTable },
      ...(producer && { isIncomplete: (added: Added[]) => added.some(mayPassLater) }),
      done: () => {
        const outcomes = (call.result ?? jobs.map(() => call.error)) as (Added | Call['error'])[]
        for (const [i, outcome] of outcomes.entries()) {
          const job = jobs[i] as Job
          if (outcome === null) continue
          if ('entry' in outcome) this.#settle(job, outcome)
          else if (call.tries === 1 && clientErrorOf(outcome.text).retry !== 'unknown')
            this.#settle(job, null)
        }
      },
    })
  }

  /** Adds as the libraries do. They look at the list again only if a partition is missing, or the name is no stream. */
  #addByCommand(producer: Producer): void {
    const { keys, rememberMs, usesTable } = producer
    if (keys === null) {
      this.#locate(producer, undefined)
      return
    }
    if (this.#awaits('producers')) return
    const call = this.#caller.begin(this.queue, 'XADD', {})
    const job = this.#drawJob(call, rememberMs)
    const { number, tenant, delayMs } = job
    const { id, order, timeoutMs, unique, replace } = wireOf(job)
    const word = tenant || order || id
    const index = (word ? crc32(word) : number) % keys.length
    const key = keys[index]
    const fields = Object.entries({
      data: number,
      '@tenant': tenant,
      id,
      order,
      'timeout-ms': timeoutMs,
      'keep-result': Number(job.keepResult),
      'id-unique': unique,
      'id-replace': Number(replace),
    })
    const args = [
      ...(key === undefined ? ['XADD', this.queue.name] : ['XADD', key, 'NOMKSTREAM']),
      ...(id === '' ? [] : ['JOB', rememberMs ?? REMEMBER_DEFAULT]),
      ...(id !== '' && usesTable ? ['TABLE'] : []),
      ...(tenant === '' ? [] : ['TENANTS']),
      ...(delayMs === 0 ? [] : ['DELAY', delayMs]),
      '*',
      ...fields.filter(([, value]) => value).flat(),
    ]
    this.#caller.command(this.queue, call, args.map(String), reply => {
      if (reply === undefined) return
      if (reply === null || reply instanceof Refused) {
        if (call.tries === 1) this.#settle(job, null)
        this.#locate(producer, reply === null ? key : undefined)
        return
      }
      const [entry, code] =
        id + tenant === '' ? [`${delayMs ? 'later:' : ''}${reply}`] : listOf(reply)
      const suffix = key === undefined ? '' : `@${index}`
      this.#settle(job, { entry: `${entry}${suffix}`, duplicate: code === 1, replaced: code === 2 })
    })
  }

  /** @param added null if the add was refused */
  #settle(job: Job, added: Added | null): void {
    job.fate = added === null ? 'refused' : added.duplicate ? 'duplicate' : 'added'
    job.hasReplaced = added?.replaced ?? false
    // If the id is a string, `unique` tells where the job is now, and the model knows only where it was added.
    const isUnknown =
      job.option === 'unique' &&
      job.fate === 'duplicate' &&
      !this.queue.jobs.some(({ entry }) => entry === added?.entry)
    job.entry = isUnknown ? '' : (added?.entry ?? '')
  }

  #locate(producer: Producer, missing: string | undefined): void {
    const { partitions } = producer
    const call = this.#caller.begin(this.queue, 'locate', { partitions })
    this.#caller.send(this.queue, call, `locate ${JSON.stringify({ partitions, missing })}`, {
      wire: { missing },
      done: () => {
        producer.keys = (call.result as string[] | undefined) ?? null
      },
    })
  }

  #drawSettings(): Settings {
    const prng = this.#prng
    const choices = {
      leaseMs: [800, 2_000, 10_000],
      maxDeliveries: [0, 2, 3, 20],
      backoffMs: [
        [0, 0],
        [50, 200],
        [400, 400],
      ],
      keepFinished: this.#theme === 'replays' ? [-1] : [-1, -1, 0, 3],
      timeoutMs: [120, 350, 5_000],
      ...(this.#partitions === undefined && {
        rate: [
          [50, 1_000],
          [20, 100],
        ],
      }),
    }
    const given = Object.entries(choices).filter(() => prng.chance(this.#giving))
    return Object.fromEntries(given.map(([name, values]) => [name, prng.pick<unknown>(values)]))
  }

  #drawWorker(): WorkerPlan {
    const prng = this.#prng
    const stalls = this.#theme === 'stalls'
    const settings = this.#drawSettings()
    if (stalls) Object.assign(settings, { leaseMs: 800, backoffMs: [0, 0] })
    return {
      group: this.#awaits('owners')
        ? 'search'
        : this.#anyGroup([WORKERS, WORKERS, WORKERS, 'search', 'search', 'audit']),
      settings,
      partitions: this.#statedPartitions(),
      concurrency: prng.pick(stalls ? [1, 2, 3] : [1, 3, 8]),
      durations: prng.pick(
        stalls
          ? [[0, 80, 200]]
          : [
              [0, 5],
              [0, 20, 200],
              [5, 80, 700],
            ],
      ),
      failing: this.#theme === 'replays' ? 0.4 : prng.pick([0, 0.2, 0.5]),
      lags: prng.pick([null, [0], [0, 0, 150]]),
    }
  }

  /** One worker stalls at a time, and another one of its group is there to take its jobs over. */
  #stallWorker(): void {
    const { running } = this
    const process = this.#anyOf(running)
    if (process === undefined || running.some(each => each.isStalled)) return
    const { group } = process.record
    if (!running.some(each => each !== process && each.record.group === group))
      this.start({ ...this.#drawWorker(), group })
    for (const each of running)
      each.stall(each === process ? this.#prng.pick([300, 1_000, 1_500]) : 0)
  }

  #configure(): void {
    const prng = this.#prng
    const settings = prng.chance(0.5) ? this.#drawSettings() : {}
    if (prng.chance(0.4)) settings.groups = [prng.pick(GROUPS.slice(1))]
    if (prng.chance(0.3)) settings.paused = prng.chance(0.4)
    if (prng.chance(0.2)) settings.retentionMs = prng.pick([0, 3_600_000, 60 * DAY_MS])
    this.call('configure', {
      partitions: prng.chance(0.5) ? this.#partitions : undefined,
      settings,
    })
  }

  /** `describe` tells only of `workers`, so a further group is asked for by a command. */
  #describe(group: string): void {
    const key = this.#anyOf(this.#producers.flatMap(({ keys }) => keys ?? [])) ?? this.queue.name
    if (group === WORKERS) {
      this.call('describe')
      return
    }
    const call = this.#caller.begin(this.queue, 'XINFO', { group })
    this.#caller.command(this.queue, call, ['XINFO', 'SETTINGS', key, group], reply => {
      const items = listOf(reply)
      const field = (name: string): Plain | undefined => items[items.indexOf(name) + 1]
      // A group without a lease has not been set up yet.
      if (!call.isAcked || !field('lease')) return
      call.result = { settings: { leaseMs: field('lease'), maxDeliveries: field('maxdeliveries') } }
    })
  }

  #list(): void {
    const prng = this.#prng
    const [group, listed] = prng.chance(0.3) ? [WORKERS, 'done'] : [prng.pick(GROUPS), 'dead']
    const call = this.#caller.begin(this.queue, 'list', { group })
    const wire = { listed, newestFirst: true, pageSize: prng.pick([2, 100]) }
    this.#caller.send(this.queue, call, `list ${listed} of ${group}`, { wire })
  }

  /** The pages are small and slow, so that jobs die again between them. */
  #redriveByPages(): void {
    const { queue } = this
    if (this.#paging?.end === Infinity) return
    const group = this.#anyGroup()
    const paging: Paging = { begin: queue.timeline.now, end: Infinity, isAcked: false }
    this.#paging = paging
    const count = this.#prng.pick([1, 2, 100])
    const ask = (pageToken: string): void => {
      const call = this.#caller.begin(queue, 'redrive', { group, paging })
      const wire = { pageToken, count }
      const done = (): void => {
        const next = (call.result as Redriven | undefined)?.nextPageToken
        paging.isAcked = next === ''
        if (next)
          this.#cluster.scheduler.after(this.#prng.pick([1, 30_000]), 0, 'page', () => ask(next))
        else this.#caller.endInDoubt(paging)
      }
      this.#caller.send(queue, call, `redrive ${group} ${JSON.stringify(wire)}`, { wire, done })
    }
    ask('')
  }

  #seek(): void {
    const { timeline, jobs } = this.queue
    const at = this.#prng.pick([
      null,
      null,
      null,
      this.#anyOf(jobs)?.add.begin ?? null,
      timeline.now,
    ])
    const group = this.#anyGroup([...GROUPS, 'search', 'search', 'audit'])
    this.call('seek', { group, time: at === null ? 0 : Math.floor(timeline.wall(at)) })
  }

  #deleteList(): void {
    const { queue } = this
    if (!queue.isPartitioned({ begin: queue.timeline.now, end: Infinity })) return
    this.#caller.command(queue, this.#caller.begin(queue, 'DEL', {}), ['DEL', queue.name], () => {})
  }
}

function wireOf({ number, tenant, id, order, delayMs, timeoutMs, keepResult, option }: Job) {
  const replace = option === 'replace'
  return {
    data: Buffer.from(`${number}`),
    tenant,
    id: unscoped(id),
    // The broker itself must make the id the order.
    order: replace && order === id ? '' : unscoped(order),
    delayMs: delayMs || undefined,
    timeoutMs,
    keepResult,
    unique: option === 'unique' ? 'unfinished' : '',
    replace,
  }
}

function showJob({
  number,
  tenant,
  id,
  order,
  delayMs,
  timeoutMs,
  keepResult,
  option,
}: Job): string {
  const options = Object.entries({
    tenant,
    id,
    order,
    delayMs,
    timeoutMs,
    keepResult,
    option,
  }).filter(([, value]) => value)
  return [`job ${number}`, ...options.map(each => each.join('='))].join(' ')
}
