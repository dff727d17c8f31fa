// Producers, waiters and workers of JobService at random nodes. No job may be lost or added twice, every wait must end,
// and no state may contradict what the handlers did. A further group, with other options, must get its jobs too.
// Some workers stall past their leases, and their late outcomes must not end the attempts of others.

import { BATCH_LEVEL, FENCE_LEVEL, KEPT_RESULTS_LEVEL } from '../../src/base/level.ts'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { isError } from '../../src/machine/command.ts'
import { tableKeyOf } from '../../src/machine/stream/jobs/table/table-key.ts'
import type { Cluster } from './cluster.ts'
import { callJobs, done, RELEASED, SimWorker } from './job-callers.ts'
import { JournalLoad } from './job-journal-load.ts'
import type { Prng } from './prng.ts'
import { factsOfTables } from './tables-of-ids.ts'

const PARTITIONED = 'orders'
const SECOND = 1_000_000
const JOBS_MAX = 150
/** A node gives up before. */
const ANSWER_US = 20 * SECOND
const ENDS_WITHIN = 180 * SECOND
/** Longer than any jump of the clocks. */
const REMEMBER_MS = 1_000 * 86_400_000
/** Nobody asks for these ids. They expire among the others, so that tables are swept and records copied. */
const BRIEF_MS = 300
/** Longer than a lease and a backoff. */
const STALL_US = 900_000
const SETTINGS = { leaseMs: 600, maxDeliveries: 3, backoffMs: [10, 100] } as const

const FURTHER_SETTINGS = {
  leaseMs: 900,
  maxDeliveries: 0,
  backoffMs: [0, 50],
  timeoutMs: 200,
} as const

export class JobServiceLoad {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #violations: string[]
  readonly #workers: SimWorker[] = []
  /** By their data. */
  readonly #jobs = new Map()
  readonly #queues = ['urgent', 'mail']
  /** Every node fences acks from the start. */
  readonly #isFenced: boolean
  readonly #keepsResults: boolean
  readonly #journals: JournalLoad
  #names = 0
  #isStopped = false
  #isOver = false

  constructor(cluster: Cluster, prng: Prng, violations: string[]) {
    this.#cluster = cluster
    this.#prng = prng
    this.#violations = violations
    this.#isFenced = cluster.map.level >= FENCE_LEVEL
    this.#keepsResults = cluster.map.level >= KEPT_RESULTS_LEVEL
    const ask = this.#ask.bind(this)
    this.#journals = new JournalLoad(cluster, prng.fork('journals'), violations, ask)
  }

  readonly #anyNode = () => this.#prng.pick(this.#cluster.nodes)

  get #hasBatches(): boolean {
    return this.#cluster.knobs.workloads.has('batches')
  }

  #after(us: number, work: () => void) {
    return this.#cluster.scheduler.after(us, 0, 'job service', () => this.#isOver || work())
  }

  start(): void {
    for (const place of [0, 1]) this.#startWorker(place)
    this.#produce()
    this.#journals.start()
    const settings = { groups: ['search'] }
    const request = { queue: PARTITIONED, partitions: this.#prng.between(1, 6), settings }
    const keys = [...this.#queues, ...partitionKeysOf(PARTITIONED, request.partitions)]
    this.#cluster.invariants.queues.watch(keys)
    this.#ask('configure', request, () => {
      this.#queues.push(PARTITIONED)
      for (const place of [2, 3, 4]) this.#startWorker(place)
      return true
    })
  }

  #startWorker(place: number): void {
    const isFurther = place === 4
    const open = {
      queues: [
        ['urgent', 'mail'],
        ['mail'],
        [PARTITIONED],
        [PARTITIONED, 'urgent'],
        [PARTITIONED, 'mail'],
      ][place],
      group: isFurther ? 'search' : '',
      worker: `w${++this.#names}`,
      concurrency: this.#hasBatches ? 12 : 3,
      takesSeries: true,
      takesFullSeries: true,
      settings: isFurther ? FURTHER_SETTINGS : SETTINGS,
    }
    const worker = new SimWorker(this.#cluster, open, this.#anyNode)
    this.#workers[place]?.die()
    this.#workers[place] = worker
    worker.onJob = leased => {
      const job = this.#jobs.get(String(leased.data))
      job.entries.add(leased.entry)
      if (isFurther) {
        job.isIndexed = true
        worker.finish(leased, done())
        return
      }
      if (leased.pattern !== undefined) this.#cluster.invariants.counts.add('jobs in series')
      // Progress takes a job out of its series.
      if (leased.pattern === undefined || this.#prng.chance(0.2))
        worker.send({ progress: [{ token: leased.token, value: Buffer.from('1') }] })
      const stalls = !this.#isStopped && worker.answersPings && this.#prng.chance(0.1)
      const us = this.#prng.pick([0, 0, 1_000, 30_000, this.#isStopped ? 0 : 900_000])
      job.latest = leased
      if (stalls) worker.answersPings = false
      this.#after(stalls ? STALL_US : us, () => {
        if (stalls) worker.answersPings = true
        // A stalled worker has not noticed that it was told to stop.
        const outcome = this.#outcomeOf(job, { ...leased, ...(stalls && { cancelled: null }) })
        if (stalls && job.latest !== leased) this.#cluster.invariants.counts.add('late outcomes')
        if (outcome.kind === 'done') job.results.set(leased.token, open.worker)
        worker.finish(leased, outcome)
      })
    }
  }

  #outcomeOf(job, { cancelled, token }) {
    if (cancelled || this.#prng.chance(0.05)) return RELEASED
    // Only a record could tell that a job without an id has died.
    if (job.id && this.#prng.chance(0.2)) {
      job.reasons.add(token)
      return { kind: this.#prng.pick(['failed', 'failed', 'rejected']), reason: token }
    }
    return done(token)
  }

  /** Repeats the call at other nodes until `take` accepts its outcome, or `takesError` its error. */
  #ask(method: string, request, take, takesError = _error => false): void {
    const { scheduler } = this.#cluster
    const node = this.#anyNode()
    const again = () => this.#ask(method, request, take, takesError)
    const timer = this.#after(this.#cluster.front(node) ? ANSWER_US : SECOND / 10, again)
    callJobs(this.#cluster, node, method, request, outcome => {
      if (timer.run === null) return
      scheduler.cancel(timer)
      if (!(isError(outcome) ? takesError(outcome) : take(outcome))) this.#after(SECOND / 2, again)
    })
  }

  #produce(): void {
    const prng = this.#prng
    if (this.#isStopped || this.#jobs.size >= JOBS_MAX) return
    if (prng.chance(0.1)) prng.pick(this.#workers).reopen()
    if (prng.chance(0.03)) this.#startWorker(prng.below(this.#workers.length))
    const queue = prng.pick(this.#queues)
    const sequence = this.#jobs.size + 1
    const isBrief = prng.chance(0.2)
    const isSeries = isBrief || (this.#hasBatches && prng.chance(0.2))
    const jobs = Array.from({ length: isSeries ? 8 : prng.between(1, 4) }, (_, i) => {
      const id = !isSeries && prng.chance(0.7) ? `job${sequence + i}` : ''
      const options = isSeries
        ? { id, keepResult: false, order: '' }
        : {
            id,
            keepResult: id !== '',
            order: prng.pick(['', 'a', 'b']),
            delayMs: prng.chance(0.3) ? 200 : undefined,
            timeoutMs: prng.chance(0.5) ? 500 : undefined,
          }
      const facts = {
        entries: new Set(),
        /** The worker that has returned each result. */
        results: new Map(),
        reasons: new Set(['lease', 'timeout']),
      }
      const job = { ...options, ...facts, queue, data: Buffer.from(`${sequence + i}`) }
      this.#jobs.set(String(job.data), job)
      return job
    })
    const producer = { id: 'job-service', epoch: 1, sequence }
    const isBatch = this.#hasBatches && this.#cluster.map.level >= BATCH_LEVEL && prng.chance(0.5)
    const request = {
      jobs: isBrief ? jobs.map(job => ({ ...job, id: `brief${job.data}` })) : jobs,
      rememberMs: isBrief ? BRIEF_MS : REMEMBER_MS,
      useTable: prng.chance(0.75),
    }
    this.#ask('add', { ...request, queue, producer, isBatch }, added => {
      for (const [i, each] of added.entries())
        if (!isError(each) && !jobs[i].isAdded) this.#added(jobs[i])
      return this.#isStopped || jobs.every(job => job.isAdded)
    })
    this.#after(prng.between(1_000, 600_000), () => this.#produce())
  }

  #added(job): void {
    const { queue, id } = job
    job.isAdded = true
    if (id === '') return
    this.#ask('wait', { queue, id, timeoutMs: 5_000 }, found => {
      const { state = 'unknown', result, error, worker } = found ?? {}
      job.hasEnded = ['done', 'dead', 'unknown'].includes(state)
      const isTrue = state === 'done' ? job.results.has(String(result)) : job.reasons.has(error)
      // A full node ends a job without its reason, and at earlier versions also without its result.
      const isDropped =
        this.#cluster.knobs.memories !== undefined &&
        error === 'memory was full' &&
        (state === 'dead' || (!this.#keepsResults && job.results.size > 0 && String(result) === ''))
      if (job.hasEnded && !isTrue && !isDropped)
        this.#violations.push(`${id} is ${state}: ${result} ${error}`)
      const source = job.results.get(String(result))
      // An unfenced late ack would store its result under the name of the worker that holds the job.
      if (this.#isFenced && state === 'done' && source && worker && source !== worker)
        this.#violations.push(`${id} has the result of ${source}, but ${worker} had the job`)
      if (job.hasEnded) this.#cluster.invariants.counts.add('job waits ended')
      return job.hasEnded
    })
  }

  #findDead(queue: string): void {
    this.#ask('list', { queue, listed: 'dead', pageSize: 1000 }, ({ jobs }) => {
      for (const job of jobs.map(({ data }) => this.#jobs.get(String(data))))
        if (job.id === '') job.hasEnded = true
      return false
    })
  }

  /** Lets the workers finish, and judges. */
  end(): void {
    this.#isStopped = true
    this.#journals.stop()
    const { scheduler, knobs } = this.#cluster
    // What was stamped before the clocks went back may be an hour late, and a jump makes shards forget producers.
    const clocksJump = knobs.faults.has('clock-jump')
    const jobs = [...this.#jobs.values()]
    const isUnfinished = job => !job.hasEnded && (job.id !== '' || job.results.size === 0)
    const isOpen = job =>
      job.isAdded && (isUnfinished(job) || (job.queue === PARTITIONED && !job.isIndexed))
    const deadline = scheduler.now + (clocksJump ? 5 * SECOND : ENDS_WITHIN)
    for (const queue of this.#queues) this.#findDead(queue)
    while (jobs.some(isOpen) && scheduler.now < deadline)
      scheduler.runUntil(scheduler.now + SECOND / 5)
    for (const job of jobs) {
      if (isOpen(job) && !clocksJump)
        this.#violations.push(`job ${job.data} of ${job.queue} has not ended`)
      if (job.entries.size > 1 && (job.id || !clocksJump))
        this.#violations.push(`job ${job.data} was added twice`)
    }
    this.#journals.end()
    for (const fact of factsOfTables(this.#cluster, this.#queues.map(tableKeyOf)))
      this.#cluster.invariants.counts.add(fact)
    this.#isOver = true
    for (const worker of this.#workers) {
      this.#violations.push(...worker.endings.filter(how => how.startsWith('ERR')))
      worker.die()
    }
  }
}
