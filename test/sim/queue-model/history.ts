// What services and workers did to their queues, and what they were told. The rules judge only this record.
//
// All times are milliseconds of the simulation. Those named `wall` are readings of the cluster's clocks, which jump.

import { EPOCH_MS } from '../host.ts'
import type { Scheduler } from '../scheduler.ts'

export const DAY_MS = 86_400_000
/** A job that was leased just before a call may reach its worker this long after the call's answer. */
export const FRAME_MS = 50
export const WORKERS = 'workers'

/** `end` is Infinity while it lasts. */
export type Span = { readonly begin: number; end: number }

export type Limits = {
  concurrency?: number
  rate?: readonly [number, number]
  weight?: number
  paused?: boolean
}

export type Settings = {
  leaseMs?: number
  maxDeliveries?: number
  backoffMs?: readonly [number, number]
  rate?: readonly [number, number]
  keepFinished?: number
  timeoutMs?: number
  paused?: boolean
  retentionMs?: number
  groups?: readonly string[]
  maxRunning?: number
  tenants?: Limits
}

export type Request = {
  /** The job whose `id` or entry names the subject of the call. */
  readonly job?: Job
  /** Whether the call names the job by its `id`. Otherwise it uses the entry that the add has returned. */
  readonly byId?: boolean
  readonly group?: string
  readonly time?: number
  readonly partitions?: number
  readonly settings?: Settings
  /** The tenant that gets `limits` of its own. */
  readonly tenant?: string
  readonly limits?: Limits
  /** The name of the schedule that the call adds or removes. */
  readonly schedule?: string
  /** The redrive of which the call is a page. */
  readonly paging?: Paging
}

/** A redrive of all dead jobs, page by page. It is acknowledged when its last page is. */
export type Paging = Span & { isAcked: boolean }

/** A call takes effect within its span, if at all. The span of a call in doubt lasts until the cluster is calm again. */
export type Call = Span &
  Request & {
    /** A method of JobService, one that `SERVED_BY` lists, `XADD`, `XINFO` or `DEL`. */
    readonly method: string
    tries: number
    /** Its last try has succeeded, so it has taken effect. */
    isAcked: boolean
    result: unknown
    error: { readonly text: string; readonly reason: string } | null
  }

export type Job = {
  /** The job's data, which no other job has. */
  readonly number: number
  readonly tenant: string
  /** The `id` and the `order` belong to the tenant, so they begin with its name (`scoped`). */
  readonly id: string
  readonly order: string
  readonly delayMs: number
  readonly timeoutMs: number | undefined
  readonly keepResult: boolean
  /** It dies at each attempt, until the drain. */
  readonly isPoison: boolean
  /** Undefined: the default. */
  readonly rememberMs: number | undefined
  readonly option: 'unique' | 'replace' | null
  readonly add: Call
  /** Whether its add was answered as having replaced a job. */
  hasReplaced: boolean
  fate: 'added' | 'duplicate' | 'refused' | 'in doubt'
  /** What the add has returned. */
  entry: string
  readonly attempts: Attempt[]
}

/** What one call has made of the schedule with its name. */
export type Schedule = {
  /** No other schedule or job has this data. */
  readonly data: string
  readonly name: string
  readonly rule: string
  /** The time between two runs. */
  readonly periodMs: number
  readonly order: string
  readonly add: Call
  /** The jobs of this schedule that workers have got, by their entries. */
  readonly runs: Map<string, ScheduledRun>
}

export type ScheduledRun = {
  /** When a worker first got it. */
  readonly at: number
  readonly order: string
  readonly groups: Set<string>
}

/** The span is the life of the worker's process. */
export type Worker = Span & {
  readonly name: string
  readonly group: string
  readonly settings: Settings
  readonly partitions: number | undefined
  /** It applies its settings within this span. */
  readonly join: Span & { isAcked: boolean }
  /** It has drained, and the node has ended its call. */
  hasClosed: boolean
  drainsAt: number
  /** When it has opened each of its calls. */
  readonly openedAt: number[]
  /** Within these spans it sends no heartbeats, and its handlers notice nothing. */
  readonly stalls: Span[]
  /** The error that has ended it for good. */
  error: string | null
}

/** The span lasts from the job's delivery to the end of its handler. */
export type Attempt = Span & {
  readonly job: Job
  readonly worker: Worker
  readonly entry: string
  readonly delivery: number
  /** What its handler returns. No other attempt has the same. */
  readonly result: string
  /** The job may wait in the worker until its handler starts. */
  readonly startsAt: number
  outcome: 'done' | 'failed' | 'rejected' | 'released' | null
  confirmedAt: number
  cancelled: { readonly reason: string; readonly at: number } | null
}

export type Violation = { readonly at: number; readonly rule: string; readonly text: string }

export function overlaps(a: Span, b: Span): boolean {
  return a.begin <= b.end && b.begin <= a.end
}

/** What happens to the whole cluster. */
export class Timeline {
  /** Each lasts from a fault until the cluster is calm again. */
  readonly faults: Span[] = []
  /** After a pause or a partition, old messages arrive within these spans. */
  readonly thaws: Span[] = []
  readonly jumps: (Span & { readonly ms: number })[] = []
  /** Each lasts from the request to move a slot until the slot has its new owner. */
  readonly moves: Span[] = []
  readonly lines: { readonly at: number; readonly queue: string; readonly text: string }[] = []
  readonly counts = new Map<string, number>()
  readonly #scheduler: Scheduler

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  get now(): number {
    return this.#scheduler.now / 1000
  }

  get isCalm(): boolean {
    return this.faults.at(-1)?.end !== Infinity
  }

  wall(at: number): number {
    return this.jumps.reduce((sum, { begin, ms }) => sum + (begin <= at ? ms : 0), EPOCH_MS + at)
  }

  hasFault(span: Span): boolean {
    return this.faults.some(fault => overlaps(fault, span))
  }

  /** A fault or a jump of the clocks may end any lease. */
  isDisturbed(span: Span): boolean {
    return this.hasFault(span) || this.jumps.some(jump => overlaps(jump, span))
  }

  /** The earliest time at which a job that a worker got at `at` can have been leased. */
  leasedFrom(at: number): number {
    const fault = this.faults.find(each => overlaps(each, { begin: at, end: at }))
    return (fault?.begin ?? at) - FRAME_MS
  }

  /** Notes that a rule has had a case to decide, so that a test can tell that the rule is in use. */
  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  /** @param queue empty if the line concerns all queues */
  tell(queue: string, text: string): void {
    this.lines.push({ at: this.now, queue, text })
    this.#scheduler.tell(0, `${queue} ${text}`)
  }
}

export class QueueHistory {
  readonly name: string
  readonly timeline: Timeline
  readonly calls: Call[] = []
  readonly jobs: Job[] = []
  readonly schedules: Schedule[] = []
  readonly workers: Worker[] = []
  /** In the order in which they began. */
  readonly attempts: Attempt[] = []
  readonly #callsByMethod = new Map<string, readonly Call[]>()

  constructor(name: string, timeline: Timeline) {
    this.name = name
    this.timeline = timeline
  }

  record(call: Call): void {
    this.calls.push(call)
    this.#callsByMethod.set(call.method, [...this.callsOf(call.method), call])
  }

  callsOf(...methods: readonly string[]): readonly Call[] {
    if (methods.length > 1) return methods.flatMap(method => this.callsOf(method))
    return this.#callsByMethod.get(methods[0] as string) ?? []
  }

  /** The calls that delete the group, alone or with its queue. */
  deletionsOf(group: string): Call[] {
    return this.callsOf('delete', 'deleteGroup').filter(call => (call.group ?? group) === group)
  }

  /** The spans in which a further group was certainly created, unless it existed. */
  creationsOf(group: string): Span[] {
    const calls = this.callsOf('configure').filter(call => call.settings?.groups?.includes(group))
    const joins = this.workers.filter(worker => worker.group === group).map(worker => worker.join)
    return [...calls, ...joins, ...this.seeksOf(group)].filter(each => each.isAcked)
  }

  seeksOf(group: string): Call[] {
    return this.callsOf('seek').filter(call => call.group === group)
  }

  /** Whether the queue may be deleted, lose its list or get partitions within the span. */
  mayChangeShape(span: Span): boolean {
    const isDeleted = this.callsOf('delete', 'DEL').some(call => overlaps(call, span))
    return isDeleted || this.mayGetPartitions(span)
  }

  mayGetPartitions(span: Span): boolean {
    const asks = (step: Span, { partitions, error }: Call | Worker): boolean =>
      partitions !== undefined &&
      overlaps(step, span) &&
      (error === null || this.timeline.hasFault(step))
    const isAsked =
      this.calls.some(call => asks(call, call)) || this.workers.some(each => asks(each.join, each))
    return isAsked && !this.isPartitioned(span)
  }

  /** Whether a call or a worker has certainly created the queue before the span, and it exists throughout. */
  isCreated(span: Span): boolean {
    const creations = [...this.callsOf('configure'), ...this.workers.map(worker => worker.join)]
    return creations.some(each => this.outlasts(each, span))
  }

  /** Whether the step was done before the span, and the queue was certainly not deleted between its begin and the span's end. */
  outlasts({ isAcked, begin, end }: Span & { isAcked: boolean }, span: Span): boolean {
    const isDeleted = this.callsOf('delete').some(call => overlaps(call, { begin, end: span.end }))
    return isAcked && end < span.begin && !isDeleted
  }

  /** Whether the queue certainly has partitions throughout the span. */
  isPartitioned(span: Span): boolean {
    // While the shard of the name is down, a node answers with the list as it last saw it.
    const located = this.callsOf('locate').filter(call => !this.timeline.hasFault(call))
    return [...this.callsOf('configure'), ...located].some(
      call => call.partitions !== undefined && this.outlasts(call, span),
    )
  }

  tell(text: string): void {
    this.timeline.tell(this.name, text)
  }
}

export function scoped(tenant: string, name: string): string {
  return tenant && name ? `${tenant}/${name}` : name
}

/** The name as callers give it. */
export function unscoped(name: string): string {
  return name.slice(name.indexOf('/') + 1)
}

export function attemptsIn(job: Job, group: string): Attempt[] {
  return job.attempts.filter(attempt => attempt.worker.group === group)
}

/** The parts of an entry such as `later:1700000000000-0@3`. */
export function parseEntry(entry: string): { ms: number; sequence: number; partition: string } {
  const [, ms, sequence, partition = ''] = /(\d+)-(\d+)(?:@(\d+))?$/.exec(entry) ?? []
  return { ms: Number(ms), sequence: Number(sequence), partition }
}

export function isInBacklog(entry: string): boolean {
  return entry.startsWith('tenant:')
}

export function compareEntries(a: string, b: string): number {
  const [first, second] = [parseEntry(a), parseEntry(b)]
  return first.ms - second.ms || first.sequence - second.sequence
}
