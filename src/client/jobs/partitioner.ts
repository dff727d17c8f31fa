// Sends each job to its queue or partition, and again if that was the wrong place.
//
// The jobs on their way to one stream are a route. After a miss, the route holds further jobs until all that it has
// sent are answered and the partitions are looked up. Then it places them anew, in the order of their calls.

import { performance } from 'node:perf_hooks'
import { isAscii } from '../../base/ascii.ts'
import { entryIn } from '../../base/partitions.ts'
import type { Append, Appender, AppendLimits, Effect, Receiver } from '../append/append.ts'
import { AbortedError, ClosedError, DeadlineError, QueueFullError, ReplyError } from '../errors.ts'
import type { ClientSettings } from '../options.ts'
import type { Word } from '../session/call.ts'
import { PLAIN_HEAD } from '../typed/append-options.ts'
import { isWrongType, type Locator, lateLookUp, type Question, watchLookUp } from './locator.ts'
import { type AddedJob, JOBS_VERSION, type PreparedJob } from './new-job.ts'
import type { ScheduleSender } from './schedule-sender.ts'

const LOOK_UPS_MAX = 3
const PLAIN_IN_PARTITION = ['NOMKSTREAM', ...PLAIN_HEAD]

type Limits = Pick<ClientSettings, 'deadlineMs' | 'maxQueued'>
type Answered = (add: Add, outcome: string | null | Error, effect?: Effect) => void

/** Gets the outcome of each job that it has added, once. */
export interface JobCaller {
  settle(outcome: AddedJob | Error, add: Add): void
}

/** One job on its way. */
export class Add implements Receiver {
  readonly job: PreparedJob
  readonly caller: JobCaller
  /** Its place among the jobs of its caller. */
  readonly position: number
  limits: AppendLimits
  number = 0
  /** Its deadline, by `performance.now()`. It is set when the job is first placed, which saves a look at the clock. */
  endsAt = 0
  /** Modulo the count, it is the partition. */
  hash: number | undefined = undefined
  lookUps = 0
  route: Route | null = null
  /** Its last attempt. */
  append: Append | null = null
  readonly #answered: Answered

  constructor(
    job: PreparedJob,
    limits: AppendLimits,
    caller: JobCaller,
    position: number,
    answered: Answered,
  ) {
    this.job = job
    this.limits = limits
    this.caller = caller
    this.position = position
    this.#answered = answered
  }

  get isJob(): boolean {
    return true
  }

  get tenant(): string | undefined {
    return this.job.tenant
  }

  stored(id: string | null, effect: Effect): void {
    this.#answered(this, id, effect)
  }

  failed(error: Error): void {
    this.#answered(this, error)
  }

  end(outcome: AddedJob | Error): void {
    this.caller.settle(outcome, this)
  }
}

type Route = {
  readonly queue: string
  /** The queue's partitions as they were known when the route began. */
  readonly keys: readonly string[]
  readonly index: number
  sent: number
  isLookingUp: boolean
  /** An add without a question only waits for earlier ones. */
  readonly held: Map<Add, { readonly question: Question | null; readonly unwatch: () => void }>
}

export class Partitioner {
  readonly #locator: Locator
  readonly #limits: Limits
  readonly #appender: Appender
  readonly #schedules: ScheduleSender
  /** The routes of each queue that have jobs, oldest first. */
  readonly #routes = new Map<string, Route[]>()
  #number = 0
  #held = 0

  constructor(locator: Locator, limits: Limits, appender: Appender, schedules: ScheduleSender) {
    this.#schedules = schedules
    this.#locator = locator
    this.#limits = limits
    this.#appender = appender
  }

  /** How many jobs wait here. */
  get held(): number {
    return this.#held
  }

  /** `caller` may get an error before this returns. */
  add(job: PreparedJob, limits: AppendLimits, caller: JobCaller, position = 0): Add {
    const { maxQueued } = this.#limits
    const add = new Add(job, limits, caller, position, this.#answered)
    add.number = ++this.#number
    if (this.#held >= maxQueued) add.end(new QueueFullError(maxQueued))
    else this.#place(add)
    return add
  }

  /** Fails a job with `error`, unless it may have been stored. @returns whether it did */
  withdraw(add: Add, error: Error): boolean {
    if (add.route?.held.has(add) !== true)
      return add.append !== null && this.#appender.withdraw(add.append, error)
    this.#release(add.route, add)
    add.end(error)
    return true
  }

  /** Treats a job as if its deadline had passed. */
  expire(add: Add): void {
    if (add.route?.held.has(add)) this.withdraw(add, lateLookUp(add.job.to.name))
    else if (add.append !== null) this.#appender.expire(add.append)
  }

  /** Fails the jobs that wait here. */
  close(): void {
    for (const route of [...this.#routes.values()].flat())
      for (const add of route.held.keys()) this.withdraw(add, new ClosedError())
  }

  #place(add: Add): void {
    const { name, partitions } = add.job.to
    const keys = this.#locator.keysOf(name)
    const route = this.#routeOf(add, keys)
    add.route = route
    if (route.keys !== keys || route.isLookingUp || route.held.size > 0)
      this.#hold(route, add, null)
    else if (partitions !== undefined && partitions !== keys.length)
      this.#hold(route, add, { partitions })
    else {
      this.#attempt(route, add)
      return
    }
    this.#advance(route)
  }

  /** A route of former keys comes first, since it may have earlier jobs. */
  #routeOf(add: Add, keys: readonly string[]): Route {
    const queue = add.job.to.name
    const routes = this.#routes.get(queue) ?? []
    for (const route of routes) if (route.index === this.#indexOf(add, route.keys)) return route
    const index = this.#indexOf(add, keys)
    const route = {
      queue,
      keys,
      index,
      sent: 0,
      isLookingUp: false,
      held: new Map(),
    }
    routes.push(route)
    this.#routes.set(queue, routes)
    return route
  }

  #indexOf(add: Add, keys: readonly string[]): number {
    if (keys.length === 0) return 0
    const { partitionBy, to } = add.job
    add.hash ??= partitionBy === undefined ? this.#locator.pick(to.name) : crc32(partitionBy)
    return (add.hash ?? 0) % keys.length
  }

  #attempt(route: Route, add: Add): void {
    const { to, head, fields, order } = add.job
    const key = route.keys[route.index]
    if (key !== undefined && add.job.schedule) {
      add.append = null
      const { deadlineMs = this.#limits.deadlineMs, progress, signal } = add.limits
      add.endsAt ||= performance.now() + deadlineMs
      this.#schedules.add(add.job, add.endsAt, progress && deadlineMs, signal).then(
        entryId => add.end(addedOf(add.job, entryId)),
        error => add.end(error),
      )
      // A route without jobs has to go.
      this.#advance(route)
      return
    }
    const words = key === undefined ? head : headInPartition(head)
    route.sent += 1
    add.append = this.#appender.append(key ?? to.name, words, fields, add.limits, add, order)
    add.endsAt ||= add.append?.deadlineAt ?? 0
  }

  readonly #answered: Answered = (add, outcome, effect) => {
    const route = add.route as Route
    const { job } = add
    const key = route.keys[route.index]
    if (typeof outcome === 'string') {
      const entryId = entryIn(key === undefined ? null : route.index, job.prefix + outcome)
      add.end(addedOf(job, entryId, effect))
    } else if (outcome === null)
      this.#hold(route, add, { partitions: job.to.partitions, missing: key })
    else if (key === undefined && isWrongType(outcome))
      this.#hold(route, add, { wrongType: outcome })
    else add.end(explained(outcome, job, this.#appender.clusterVersion))
    route.sent -= 1
    this.#advance(route)
  }

  #hold(route: Route, add: Add, question: Question | null): void {
    const { signal, progress, deadlineMs = this.#limits.deadlineMs } = add.limits
    add.endsAt ||= performance.now() + deadlineMs
    if (progress !== undefined) add.endsAt = Math.max(add.endsAt, progress.at + deadlineMs)
    if (signal?.aborted) add.end(new AbortedError(signal.reason))
    else if (question !== null && ++add.lookUps > LOOK_UPS_MAX) add.end(stillMissing(route))
    else {
      const unwatch = watchLookUp(route.queue, add.endsAt, signal, error => {
        this.#release(route, add)
        add.end(error)
      })
      route.held.set(add, { question, unwatch })
      this.#held += 1
    }
  }

  #release(route: Route, add: Add): void {
    route.held.get(add)?.unwatch()
    route.held.delete(add)
    this.#held -= 1
  }

  #advance(route: Route): void {
    if (route.sent > 0 || route.isLookingUp) return
    for (const [add, { question }] of route.held) {
      if (question === null) continue
      void this.#lookUp(route, question, add.endsAt)
      return
    }
    this.#dissolve(route)
  }

  async #lookUp(route: Route, question: Question, endsAt: number): Promise<void> {
    route.isLookingUp = true
    try {
      const deadlineMs = Math.max(endsAt - performance.now(), this.#limits.deadlineMs)
      await this.#locator.locate(route.queue, question, { deadlineMs, isForAdd: true })
    } catch (error) {
      // Jobs with more time, or with another declared count, may fare better.
      for (const add of error instanceof DeadlineError ? [] : route.held.keys()) {
        if (add.job.to.partitions !== question.partitions) continue
        this.#release(route, add)
        add.end(error as Error)
      }
    }
    this.#dissolve(route)
  }

  #dissolve(route: Route): void {
    const routes = this.#routes.get(route.queue) as Route[]
    routes.splice(routes.indexOf(route), 1)
    if (routes.length === 0) this.#routes.delete(route.queue)
    if (route.held.size === 0) return
    const now = performance.now()
    for (const add of [...route.held.keys()].sort((a, b) => a.number - b.number)) {
      // Its timer is about to fail it.
      if (add.endsAt <= now) continue
      this.#release(route, add)
      add.limits = { ...add.limits, deadlineMs: Math.ceil(add.endsAt - now) }
      this.#place(add)
    }
  }
}

function addedOf(job: PreparedJob, entryId: string, effect?: Effect): AddedJob {
  const { id = entryId, tenant } = job
  const duplicate = effect === 'duplicate'
  const added =
    tenant === undefined ? { id, entryId, duplicate } : { id, entryId, tenant, duplicate }
  return job.replaces ? { ...added, replaced: effect === 'replaced' } : added
}

/** Only the broker makes a partition, since it needs the queue's settings. */
function headInPartition(head: readonly Word[]): readonly Word[] {
  return head === PLAIN_HEAD ? PLAIN_IN_PARTITION : ['NOMKSTREAM', ...head]
}

function stillMissing({ queue }: Route): ReplyError {
  return new ReplyError(
    `TRYAGAIN the job was not added: its partition of ${queue} is still missing`,
    true,
  )
}

/** A node that tells no version may be of release 0.3, which takes an option that it does not know for a bad ID. */
function explained(error: Error, { head }: PreparedJob, version: number): Error {
  if (!(error instanceof ReplyError) || version >= JOBS_VERSION) return error
  const mayBeOld = error.reason === 'ERR' && (head.includes('JOB') || head.includes('SKIP'))
  if (error.reason !== 'NOT_UPGRADED' && !mayBeOld) return error
  const need = `adding jobs needs cluster version ${JOBS_VERSION} (release 0.4) or later`
  return new ReplyError(`${error.message}; ${need}`, false, error.reason)
}

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (-(crc & 1) & 0xedb8_8320)
  return crc
})

/** That of zlib, which Node.js offers only from 20.15 on. */
function crc32(text: string): number {
  const bytes = isAscii(text) ? text : Buffer.from(text).toString('latin1')
  let crc = -1
  for (let i = 0; i < bytes.length; i += 1)
    crc = (crc >>> 8) ^ (CRC_TABLE[(crc ^ bytes.charCodeAt(i)) & 0xff] as number)
  return ~crc >>> 0
}
