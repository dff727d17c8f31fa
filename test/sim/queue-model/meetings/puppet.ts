// A worker whose handlers follow the plans of their jobs, stand still while the model makes a call, and check what
// they are given.

import type { Outcome } from '../../../../src/broker/jobs/work/frames.ts'
import { WORKERS } from '../../../../src/machine/stream/jobs/format.ts'
import { done, RELEASED, SimWorker } from '../../job-callers.ts'
import { isUnfinished, laneOf } from '../../queue-census.ts'
import type { Stage } from '../stage.ts'
import { type Book, QUEUE } from './book.ts'
import { type Attempt, Handler, type Leased } from './handler.ts'
import type { Dice, Job, Passage } from './jobs.ts'

/** No lease ends within a run. */
const LEASE_MS = 600_000

export class Puppet {
  readonly group: string
  /** By their tokens. */
  readonly attempts = new Map<string, Attempt>()
  /** Its handlers no longer hold or fail. */
  isMended = false
  readonly #stage: Stage
  readonly #book: Book
  readonly #dice: Dice
  /** The job of each idempotency key. */
  readonly #keys: Map<string, Job>
  /** The requests without an answer, by their call numbers. */
  readonly #open = new Map<number, { request: object; take: (answer: never) => void }>()
  #worker: SimWorker | null = null
  #frozen: (() => void)[] | null = null
  #node = 0
  #serial = 0

  constructor(stage: Stage, book: Book, dice: Dice, group: string, keys: Map<string, Job>) {
    this.group = group
    this.#stage = stage
    this.#book = book
    this.#dice = dice
    this.#keys = keys
    stage.scenario.cluster.onDeath.push(node => node === this.#node && this.#worker?.reopen())
  }

  get isOn(): boolean {
    return this.#worker !== null
  }

  /** Whether it waits for its node. */
  get isBusy(): boolean {
    return this.#open.size > 0 || (this.#worker?.unconfirmed.size ?? 0) > 0
  }

  /** The times at which its attempts reach their limits. */
  get deadlines(): number[] {
    return [...this.attempts.values()]
      .filter(each => each.leased.timeoutMs)
      .map(each => each.startedAt + each.leased.timeoutMs)
  }

  start(keepFinished?: number): void {
    const { scenario, caller } = this.#stage
    const [book, { prng }] = [this.#book, this.#dice]
    const [takesSeries, backoffMs] = [prng.chance(0.5), prng.pick([0, 150])]
    const open = {
      ...{ queues: [QUEUE], group: this.group, worker: `${this.group}${++this.#serial}` },
      ...{ concurrency: 200, partitions: [book.settings.partitions], reportsStarts: true },
      recaps: 'always' as const,
      ...{ takesCells: true, takesStepErrors: true, takesSeries, takesFullSeries: takesSeries },
      settings: {
        ...{ leaseMs: LEASE_MS, maxDeliveries: 2, keepFinished },
        backoffMs: [backoffMs, backoffMs] as const,
      },
    }
    book.tell(`a worker of ${this.group} starts, keepFinished ${keepFinished}`)
    const worker = new SimWorker(scenario.cluster, open, () => {
      this.#node = scenario.cluster.machines.some(({ up }) => up) ? caller.anyNode() : 1
      scenario.scheduler.after(0, 0, 'opened', () => this.#repeatFrames())
      return this.#node
    })
    this.#worker = worker
    worker.onJob = leased => this.#begin(leased)
    worker.onRecapped = () => book.count('cells answered from a recap')
    worker.onFrame = frame => this.#hear(frame)
    worker.onEnd = how => {
      if (how !== 'OK') book.fail('calls-succeed', `a worker has ended: ${how}`)
      this.#worker = null
    }
    scenario.until('the worker is ready', () => worker.isReady)
  }

  /** Gives its jobs back, and ends. */
  stop(): void {
    const worker = this.#worker
    if (worker === null) return
    this.#book.tell(`the worker of ${this.group} stops`)
    worker.send({ drain: true })
    worker.onJob = leased => worker.finish(leased, RELEASED)
    for (const attempt of [...this.attempts.values()]) this.finish(attempt, RELEASED)
    this.#stage.scenario.until('the worker has ended', () => this.#worker === null)
  }

  freeze(): void {
    this.#frozen ??= []
  }

  thaw(): void {
    const deferred = this.#frozen ?? []
    this.#frozen = null
    for (const work of deferred) work()
  }

  /** Lets a handler that holds go on. */
  release(attempt: Attempt): void {
    const { next } = attempt
    attempt.next = null
    next?.()
  }

  ask(
    attempt: Attempt,
    words: object,
    take: (answer: never) => void,
    call = ++this.#serial,
  ): number {
    const request = { token: attempt.leased.token, call, within: [], previous: '', ...words }
    this.#open.set(call, { request, take: answer => this.#work(attempt, () => take(answer)) })
    this.#worker?.send({ cells: [request] as never })
    return call
  }

  finish(attempt: Attempt, outcome: Outcome): void {
    const { job, leased, passage, isCancelled } = attempt
    this.attempts.delete(leased.token)
    for (const [call, { request }] of this.#open)
      if (request.token === leased.token) this.#open.delete(call)
    this.#book.tell(`${this.group} ends ${job}: ${outcome.kind} ${outcome.cells ?? ''}`)
    // The node may have ended an attempt at its time limit before the worker hears of it.
    const isOverdue =
      leased.timeoutMs > 0 && this.#book.now - attempt.startedAt >= leased.timeoutMs - 1
    if (outcome.kind === 'done') passage.isDone = !isCancelled && !isOverdue
    if (this.group === WORKERS) {
      if (outcome.kind === 'done') job.done = { at: this.#book.now, result: `${outcome.result}` }
      job.mayDie ||= outcome.kind === 'failed' || outcome.kind === 'rejected'
    }
    this.#worker?.finish(leased, outcome)
  }

  #work(attempt: Attempt, work: () => void): void {
    if (this.#frozen !== null) this.#frozen.push(() => this.#work(attempt, work))
    else if (this.attempts.has(attempt.leased.token)) work()
  }

  /** A new call knows nothing of what the last one was told. */
  #repeatFrames(): void {
    for (const { leased, startedAt } of this.attempts.values())
      if (leased.timeoutMs) this.#worker?.start(leased, Math.floor(this.#book.now - startedAt))
    this.#worker?.send({ cells: [...this.#open.values()].map(({ request }) => request as never) })
  }

  #hear({ cancelled, cells }): void {
    for (const { token, reason } of cancelled) {
      const attempt = this.attempts.get(token)
      if (attempt === undefined) continue
      this.#book.tell(`${this.group} is told to stop ${attempt.job}: ${reason}`)
      attempt.isCancelled = true
      // A time limit may have been its last attempt in that group.
      if (this.group !== WORKERS) attempt.job.isForGroup = false
      this.#work(attempt, () => this.finish(attempt, RELEASED))
    }
    for (const answer of cells) {
      const open = this.#open.get(answer.call)
      this.#open.delete(answer.call)
      open?.take(answer as never)
    }
  }

  #begin(leased): void {
    const [book, dice] = [this.#book, this.#dice]
    const job = book.jobOf(leased)
    const { id, tenant } = job.options
    book.tell(`${this.group} begins ${job}, ${leased.entry}, key ${leased.idempotencyKey}`)
    if ((leased.tenant ?? '') !== tenant || (job.parent === null && leased.id !== id))
      book.fail('values-arrive', `${job} has arrived as ${leased.tenant}/${leased.id}`)
    if (this.group === WORKERS) this.#checkStart(job, leased)
    const passage = this.#passageOf(job, leased.idempotencyKey ?? '', leased.delivery)
    const attempt: Attempt = {
      ...{ job, passage, leased, startedAt: book.now },
      ...{ next: null, isCancelled: false },
    }
    this.attempts.set(leased.token, attempt)
    if (leased.timeoutMs) this.#worker?.start(leased)
    job.mayDie ||= leased.timeoutMs > 0
    const hold = (next: () => void): void => {
      if (!this.isMended && dice.draws('hold', [0.1, 0.25, 0.4])) attempt.next = next
      else next()
    }
    const handle = (): void => new Handler(this, book, dice, attempt, hold).run()
    this.#work(attempt, () =>
      hold(this.group === WORKERS ? handle : () => this.finish(attempt, done())),
    )
  }

  #checkStart(job: Job, { entry }: Leased): void {
    const book = this.#book
    const rows = book.rows
    const own = rows.find(row => book.entryOf(row) === entry)
    if (own === undefined || book.licence.isTotal) return
    const running = [...this.attempts.values()].filter(
      each => book.rowsOf(each.job).some(row => row.state === 'running') && each.job !== job,
    )
    const rivals = running.filter(each => book.rowsOf(each.job)[0]?.key === own.key)
    const tenants = rivals.filter(each => !each.isCancelled).map(each => each.job.options.tenant)
    // The limits of tenants apply to the jobs without one only where a job has had a tenant.
    const obstacle = book.settings.obstacle(own.tenant || null, tenants, book.now)
    if (obstacle !== null) book.fail('limits-hold', `${job} has started in spite of ${obstacle}`)
    const first = rows.find(
      row => row.place === 'queue' && isUnfinished(row) && laneOf(row) === job.lane,
    )
    if (job.lane && first !== own && !job.mayRepeat && !book.jobOf(first ?? own).mayRepeat)
      book.fail('in-order', `${job} has started before job ${first?.data}`)
  }

  #passageOf(job: Job, key: string, delivery: number): Passage {
    const [book, group] = [this.#book, this.group]
    const passages = job.passages.getOrInsert(group, [])
    const owner = key === '' ? job : this.#keys.getOrInsert(key, job)
    if (owner !== job) book.fail('own-key', `${job} has the key ${key} of ${owner}`)
    const known = passages.find(each => each.key === key || (each.key === '' && !each.isDone))
    // A seek may deliver a running job again before its ack has come. Only then do its deliveries go on counting.
    if (known?.isDone && job.mayRepeat && delivery > 1) known.isDone = false
    if (known?.isDone) book.fail('own-key', `${job} runs again with the key that it was done with`)
    if (known !== undefined) return Object.assign(known, { key })
    if (passages.length > 0 && job.parent === null) {
      const replays = job.replays.get(group) ?? 0
      if (replays === 0) book.fail('own-key', `${job} has a new key, but it was not replayed`)
      job.replays.set(group, replays - 1)
      book.count('replays')
    }
    const passage = {
      key,
      learned: new Map(),
      sent: new Set<string>(),
      children: null,
      isDone: false,
    }
    passages.push(passage)
    return passage
  }
}
