// A worker whose handler takes its time, fails and gives jobs back, and all goes into the history.

import type { Outcome } from '../../../src/broker/jobs/work/frames.ts'
import { encodeFailure } from '../../../src/machine/stream/delivery/failure.ts'
import type { Cluster } from '../cluster.ts'
import { done, RELEASED, SimWorker } from '../job-callers.ts'
import type { Prng } from '../prng.ts'
import type { Caller } from './caller.ts'
import type { Attempt, Job, QueueHistory, Schedule, Settings, Span, Worker } from './history.ts'

/** A worker that has not drained by then is killed. */
const DRAIN_US = 1_500_000
const STALL_STEP_US = 15_000
/** The share of the attempts in a stall that do not end as done. */
const LATE_FAILING = 0.4

/** The error repeats the reason, so that a lookup can tell whether they belong to the same attempt. */
function failureOf(kind: 'failed' | 'rejected', reason: string): Outcome {
  const stack = '    at handler\n'.repeat(20)
  const error = { type: 'Error', message: reason, stack, causes: [], truncated: false }
  return { kind, reason, failure: encodeFailure(error) }
}

export type WorkerPlan = {
  readonly group: string
  readonly settings: Settings
  readonly partitions?: number | undefined
  readonly concurrency: number
  /** How long its handler may take, in ms. */
  readonly durations: readonly number[]
  /** The share of its attempts that do not end as done. */
  readonly failing: number
  /** It can also do the jobs that are poison to others. */
  readonly isMended?: boolean
  /** How long a job may wait for its handler, in ms. Null: as in release 0.4, the worker reports no starts. */
  readonly lags: readonly number[] | null
}

export class WorkerProcess {
  readonly record: Worker
  readonly #queue: QueueHistory
  readonly #cluster: Cluster
  readonly #caller: Caller
  readonly #prng: Prng
  readonly #plan: WorkerPlan
  readonly #worker: SimWorker
  /** The attempts without a confirmed outcome, by their tokens. */
  readonly #attempts = new Map<string, Attempt>()
  readonly #unsent: [job: unknown, Outcome][] = []
  #node = 0
  #hasJoined = false
  /** What the worker does when its stall ends. Null: it is not stalled. */
  #deferred: (() => void)[] | null = null
  /** How long it stalls at its next job; 0: it does not. */
  #nextStallMs = 0

  constructor(cluster: Cluster, caller: Caller, prng: Prng, queue: QueueHistory, plan: WorkerPlan) {
    this.#cluster = cluster
    this.#caller = caller
    this.#prng = prng
    this.#queue = queue
    this.#plan = plan
    const { group, settings, partitions, concurrency } = plan
    const name = `${queue.name}-w${queue.workers.length + 1}`
    const life = { begin: this.#now, end: Infinity }
    const join = { ...life, isAcked: false }
    const ending = { drainsAt: Infinity, hasClosed: false, error: null, openedAt: [], stalls: [] }
    this.record = { ...life, ...ending, name, group, settings, partitions, join }
    queue.workers.push(this.record)
    const reportsStarts = plan.lags !== null
    const open = { queues: [queue.name], group, worker: name, concurrency, settings, reportsStarts }
    queue.tell(`${name} starts in ${group} with ${JSON.stringify({ ...settings, partitions })}`)
    this.#worker = new SimWorker(
      cluster,
      { ...open, takesSeries: reportsStarts, takesFullSeries: true, partitions: [partitions ?? 0] },
      () => {
        this.#node = caller.anyNode()
        this.record.openedAt.push(this.#now)
        cluster.scheduler.after(0, 0, 'opened', () => this.#repeatFrames())
        return this.#node
      },
    )
    this.#worker.onJob = leased => this.#begin(leased)
    this.#worker.onFrame = frame => this.#hear(frame)
    this.#worker.onEnd = how => this.#ended(how)
    cluster.onDeath.push(node => node === this.#node && this.reconnect())
  }

  get isRunning(): boolean {
    return this.record.end === Infinity
  }

  get isStalled(): boolean {
    return this.isRunning && this.#deferred !== null
  }

  get #isDraining(): boolean {
    return this.record.drainsAt !== Infinity
  }

  get #now(): number {
    return this.#queue.timeline.now
  }

  reconnect(): void {
    if (!this.isRunning) return
    this.#queue.tell(`${this.record.name} opens a new call`)
    this.#worker.reopen()
  }

  /** Blocks the worker as a busy event loop does, once it has a job. 0 calls off a stall that has not begun. */
  stall(ms: number): void {
    if (this.#deferred !== null) return
    const begins = ms > 0 && this.#worker.running.size > 0
    this.#nextStallMs = begins ? 0 : ms
    if (!begins) return
    this.#queue.tell(`${this.record.name} stalls`)
    const stall = { begin: this.#now, end: Infinity }
    this.record.stalls.push(stall)
    this.#deferred = []
    this.#worker.answersPings = false
    const endsAt = this.#now + ms
    // An outcome does most harm while another attempt of its job runs, so most stalls end just then.
    const awaitsRival = this.#prng.chance(0.75)
    const look = (): void => {
      if (this.isRunning && this.#now < endsAt && !(awaitsRival && this.#hasRival()))
        this.#cluster.scheduler.after(STALL_STEP_US, 0, 'stalled', look)
      else this.#wake(stall)
    }
    look()
  }

  #hasRival(): boolean {
    const { record } = this
    return [...this.#attempts.values()].some(own => {
      const last = own.job.attempts.findLast(({ worker }) => worker.group === record.group)
      return last?.worker !== record && last?.end === Infinity
    })
  }

  #wake(stall: Span): void {
    const deferred = this.#deferred ?? []
    stall.end = this.#now
    this.#deferred = null
    this.#worker.answersPings = true
    if (!this.isRunning) return
    this.#queue.tell(`${this.record.name} goes on`)
    // A library may find its call silent, and then sends the outcomes by a new one.
    const reconnects = this.#prng.chance(0.3)
    if (reconnects) this.#worker.die()
    for (const work of deferred) work()
    if (reconnects) this.reconnect()
    else this.#worker.send({ running: [...this.#worker.running.keys()] })
  }

  /** A new call knows nothing of what the last one was told. */
  #repeatFrames(): void {
    for (const [token, { startsAt }] of this.#attempts) {
      const leased = this.#worker.running.get(token)
      if (leased?.timeoutMs && startsAt <= this.#now)
        this.#worker.start(leased, Math.floor(this.#now - startsAt))
    }
    if (this.#isDraining) this.#worker.send({ drain: true })
  }

  close(): void {
    this.#queue.tell(`${this.record.name} drains`)
    this.record.drainsAt = Math.min(this.record.drainsAt, this.#now)
    this.#worker.send({ drain: true })
    this.#cluster.scheduler.after(DRAIN_US, 0, 'drained', () => this.exit('is killed'))
  }

  exit(how: string): void {
    if (!this.isRunning) return
    const { record } = this
    this.#queue.tell(`${record.name} ${how}`)
    this.#worker.die()
    record.end = this.#now
    for (const attempt of this.#attempts.values()) attempt.end = Math.min(attempt.end, this.#now)
    // The node may still be at work on its behalf.
    if (!this.#worker.isReady)
      this.#cluster.scheduler.after(50_000, 0, 'joined', () => this.#caller.endInDoubt(record.join))
  }

  #ended(how: string): void {
    this.record.hasClosed = how === 'OK'
    if (how !== 'OK') this.record.error = how
    this.exit(`has ended: ${how}`)
  }

  #hear({ ready, confirmed, cancelled, warnings }): void {
    const { name, join } = this.record
    if (ready && !this.#hasJoined) {
      this.#hasJoined = true
      this.#queue.tell(`${name} is ready`)
      // Partitions whose shards are down get their settings later.
      join.isAcked = !this.#queue.timeline.hasFault(join)
      this.#caller.endInDoubt(join)
    }
    for (const warning of warnings) this.#queue.tell(`${name} logs: ${warning}`)
    for (const token of confirmed) {
      const attempt = this.#attempts.get(token)
      if (attempt?.outcome) attempt.confirmedAt = this.#now
      if (attempt?.outcome) this.#attempts.delete(token)
    }
    for (const { token, reason } of cancelled) {
      const attempt = this.#attempts.get(token)
      if (attempt === undefined || attempt.outcome !== null) continue
      attempt.cancelled ??= { reason, at: this.#now }
      this.#queue.tell(`${name} is told to stop job ${attempt.job.number}: ${reason}`)
    }
  }

  #begin(leased): void {
    const data = String(leased.data)
    const job = this.#queue.jobs.find(each => `${each.number}` === data)
    const schedule = this.#queue.schedules.find(each => each.data === data)
    if (job !== undefined) this.#beginJob(leased, job)
    else if (schedule !== undefined) this.#runScheduled(leased, schedule)
    else throw new Error(`nobody has added the job ${data}`)
  }

  /** The job of a schedule is done at once. */
  #runScheduled(leased, { data, runs }: Schedule): void {
    const { name, group } = this.record
    const order = String(leased.fields.find(field => `${field.name}` === 'order')?.value ?? '')
    const run = runs.get(leased.entry) ?? { at: this.#now, order, groups: new Set() }
    runs.set(leased.entry, run)
    run.groups.add(group)
    this.#queue.tell(`${name} (${group}) does ${data}, ${leased.entry}`)
    this.#worker.finish(leased, done())
  }

  #beginJob(leased, job: Job): void {
    const { entry, token, delivery, tenant = '' } = leased
    if (tenant !== job.tenant) throw new Error(`job ${job.number} has the tenant '${tenant}'`)
    const lag = this.#prng.pick(this.#plan.lags ?? [0])
    const span = { begin: this.#now, startsAt: this.#now + lag, end: Infinity }
    const result = `${this.#queue.attempts.length + 1}`
    const facts = { job, worker: this.record, entry, delivery, result }
    const attempt: Attempt = {
      ...span,
      ...facts,
      outcome: null,
      cancelled: null,
      confirmedAt: Infinity,
    }
    this.#queue.attempts.push(attempt)
    job.attempts.push(attempt)
    this.#attempts.set(token, attempt)
    const { name, group } = this.record
    this.#queue.tell(`${name} (${group}) begins job ${job.number}, ${entry}, delivery ${delivery}`)
    const ms = this.#isDraining ? 0 : this.#prng.pick(this.#plan.durations)
    const { scheduler } = this.#cluster
    if (leased.timeoutMs) scheduler.after(lag * 1000, 0, 'start', () => this.#worker.start(leased))
    const end = (outcome: Outcome): void => {
      attempt.end = this.#now
      attempt.outcome = outcome.kind
      const how = outcome.kind === 'done' ? `done with ${result}` : outcome.kind
      this.#queue.tell(`${name} (${group}) ends job ${job.number}: ${how}`)
      // A library sends the outcomes of one moment in one frame.
      if (this.#unsent.push([leased, outcome]) === 1)
        scheduler.after(0, 0, 'outcomes', () => this.#worker.report(this.#unsent.splice(0)))
    }
    scheduler.after((lag + ms) * 1000, 0, 'handler', () => {
      if (!this.isRunning) return
      if (this.#deferred !== null)
        this.#deferred.push(() => end(this.#drawOutcome(attempt, LATE_FAILING)))
      else end(attempt.cancelled === null ? this.#drawOutcome(attempt) : RELEASED)
    })
    if (this.#nextStallMs > 0) this.stall(this.#nextStallMs)
  }

  #drawOutcome({ job, result }: Attempt, failing = this.#plan.failing): Outcome {
    if (job.isPoison && !this.#plan.isMended) return failureOf('rejected', 'the job is poison')
    if (!this.#prng.chance(failing)) return done(result)
    return this.#prng.pick([
      failureOf('failed', 'the handler has failed'),
      failureOf('rejected', 'the handler has given up'),
      { kind: 'released', delayMs: this.#prng.pick([0, 200, 1_500]) },
    ])
  }
}
