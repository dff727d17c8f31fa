// A worker whose handler takes its time, fails and gives jobs back, and all goes into the history.

import type { Outcome } from '../../../src/broker/jobs/work/frames.ts'
import { encodeFailure } from '../../../src/machine/stream/delivery/failure.ts'
import type { Cluster } from '../cluster.ts'
import { done, RELEASED, SimWorker } from '../job-callers.ts'
import type { Prng } from '../prng.ts'
import type { Caller } from './caller.ts'
import type { Attempt, QueueHistory, Settings, Worker } from './history.ts'

/** A worker that has not drained by then is killed. */
const DRAIN_US = 1_500_000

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
  #node = 0
  #hasJoined = false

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
    const ending = { drainsAt: Infinity, hasClosed: false, error: null, openedAt: [] }
    this.record = { ...life, ...ending, name, group, settings, partitions, join }
    queue.workers.push(this.record)
    const reportsStarts = plan.lags !== null
    const open = { queues: [queue.name], group, worker: name, concurrency, settings, reportsStarts }
    queue.tell(`${name} starts in ${group} with ${JSON.stringify({ ...settings, partitions })}`)
    this.#worker = new SimWorker(
      cluster,
      { ...open, takesSeries: reportsStarts, partitions: [partitions ?? 0] },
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
    const job = this.#queue.jobs.find(each => `${each.number}` === String(leased.data))
    if (job === undefined) throw new Error(`nobody has added the job ${leased.data}`)
    const { entry, token, delivery } = leased
    const lag = this.#prng.pick(this.#plan.lags ?? [0])
    const span = { begin: this.#now, startsAt: this.#now + lag, end: Infinity }
    const facts = { job, worker: this.record, entry, outcome: null, cancelled: null }
    const attempt: Attempt = { ...span, ...facts, confirmedAt: Infinity }
    this.#queue.attempts.push(attempt)
    job.attempts.push(attempt)
    this.#attempts.set(token, attempt)
    const { name, group } = this.record
    this.#queue.tell(`${name} (${group}) begins job ${job.number}, ${entry}, delivery ${delivery}`)
    const ms = this.#isDraining ? 0 : this.#prng.pick(this.#plan.durations)
    const { scheduler } = this.#cluster
    if (leased.timeoutMs) scheduler.after(lag * 1000, 0, 'start', () => this.#worker.start(leased))
    scheduler.after((lag + ms) * 1000, 0, 'handler', () => {
      if (!this.isRunning) return
      const outcome = attempt.cancelled === null ? this.#drawOutcome() : RELEASED
      attempt.end = this.#now
      attempt.outcome = outcome.kind
      this.#queue.tell(`${name} (${group}) ends job ${job.number}: ${outcome.kind}`)
      this.#worker.finish(leased, outcome)
    })
  }

  #drawOutcome() {
    if (!this.#prng.chance(this.#plan.failing)) return done()
    return this.#prng.pick([
      failureOf('failed', 'the handler has failed'),
      failureOf('rejected', 'the handler has given up'),
      { kind: 'released', delayMs: this.#prng.pick([0, 200, 1_500]) },
    ])
  }
}
