// Jobs with steps, a sleep, a signal and children in the general mix of faults. Each must end with its true result, and
// no step may change its result or run again once a handler has seen it stored.

import { JOURNAL_LEVEL } from '../../src/base/level.ts'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { reasonOf } from '../../src/broker/jobs/commands.ts'
import type { Cluster } from './cluster.ts'
import { SimWorker } from './job-callers.ts'
import { children, Handlers, sleep, step, waitFor } from './job-handlers.ts'
import type { Prng } from './prng.ts'

const [PARENTS, CHILDREN] = ['flows', 'parts']
const SECOND = 1_000_000
const JOBS_MAX = 12
const ENDS_WITHIN = 180 * SECOND
/** Longer than any jump of the clocks. */
const REMEMBER_MS = 1_000 * 86_400_000
const SETTINGS = { leaseMs: 600, maxDeliveries: 0, backoffMs: [10, 100] } as const

/** Repeats a call of JobService until `take` accepts its outcome, or `takesError` its error. */
type Ask = (method: string, request: object, take, takesError?) => void

export class JournalLoad {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #violations: string[]
  readonly #ask: Ask
  readonly #partitions: number | undefined
  readonly #workers: SimWorker[] = []
  /** The jobs that were added, and are not done yet. */
  readonly #open = new Set<string>()
  /** What handlers have seen of each step. */
  readonly #stored = new Map<string, number>()
  #count = 0
  #serial = 0
  #isStopped = false

  constructor(cluster: Cluster, prng: Prng, violations: string[], ask: Ask) {
    this.#cluster = cluster
    this.#prng = prng
    this.#violations = violations
    this.#ask = ask
    this.#partitions = prng.pick([0, 3]) || undefined
    const partitions = partitionKeysOf(CHILDREN, this.#partitions ?? 0)
    cluster.invariants.queues.watch([PARENTS, CHILDREN, ...partitions])
  }

  /** A jump may make a shard forget a child that is done, which then runs anew. */
  get #clocksJump(): boolean {
    return this.#cluster.knobs.faults.has('clock-jump')
  }

  start(): void {
    const prng = this.#prng
    if (this.#isStopped || this.#count === JOBS_MAX) return
    this.#cluster.scheduler.after(prng.between(1_000, SECOND), 0, 'journals', () => this.start())
    if (this.#cluster.map.level < JOURNAL_LEVEL) return
    for (const place of [0, 1])
      if (this.#workers[place] === undefined || prng.chance(0.1)) this.#startWorker(place)
      else if (prng.chance(0.2)) this.#workers[place].reopen()
    this.#add(`flow${++this.#count}`)
  }

  #startWorker(place: number): void {
    const open = {
      ...{ queues: [PARENTS, CHILDREN], partitions: [0, this.#partitions ?? 0] },
      ...{
        worker: `handler${++this.#serial}`,
        concurrency: 4,
        settings: SETTINGS,
        takesCells: true,
      },
    }
    const worker = new SimWorker(this.#cluster, open, () => this.#prng.pick(this.#cluster.nodes))
    this.#workers[place]?.die()
    this.#workers[place] = worker
    new Handlers(worker, job => (job.queue === PARENTS ? this.#parent(job) : this.#child(job)))
  }

  *#step(key: string) {
    const isExact = !this.#clocksJump || !key.includes('.')
    const wasSeen = this.#stored.has(key)
    const value = yield step('work', () => {
      if (wasSeen && isExact) this.#violations.push(`the stored step of ${key} has run again`)
      return ++this.#serial
    })
    if (isExact && (this.#stored.get(key) ?? value) !== value)
      this.#violations.push(`the step of ${key} has changed its result`)
    this.#stored.set(key, value)
  }

  *#parent({ id }) {
    const names = [0, 1, 2].map(index => `${id}.${index}`)
    yield* this.#step(id)
    const jobs = names.map(data => ({ data }))
    const [results, signal] = yield [
      children('parts', CHILDREN, jobs, { partitions: this.#partitions }),
      waitFor('go'),
      sleep('rest', 50),
    ]
    if (`${results}` !== `${names}` || signal !== id)
      this.#violations.push(`${id} has got the results ${results} and the signal ${signal}`)
  }

  *#child({ data }) {
    yield* this.#step(data)
    return data
  }

  #add(id: string): void {
    const jobs = [{ id, data: Buffer.from('0') }]
    this.#ask(
      'add',
      { queue: PARENTS, jobs, rememberMs: REMEMBER_MS, useTable: true },
      ([added]) => {
        if (added.entry === undefined) return this.#isStopped
        const signal = {
          queue: PARENTS,
          by: 'id',
          name: id,
          signal: 'go',
          value: Buffer.from(`"${id}"`),
        }
        const isAccepted = (outcome: string): boolean => {
          if (outcome !== 'accepted') this.#violations.push(`the signal of ${id} is ${outcome}`)
          return true
        }
        this.#open.add(id)
        // The job may be done when its signal is repeated.
        this.#ask('signal', signal, isAccepted, error => reasonOf(error) === 'NO_SUCH_JOB')
        this.#ask('wait', { queue: PARENTS, id, timeoutMs: 5_000 }, job => this.#hasEnded(id, job))
        return true
      },
    )
  }

  #hasEnded(id: string, job): boolean {
    const { state = 'unknown', error } = job ?? {}
    if (!['done', 'dead', 'unknown'].includes(state)) return false
    // A full node drops the result of a child, which fails its parent.
    const mayDie = this.#clocksJump || this.#cluster.knobs.memories !== undefined
    if (state === 'done') this.#cluster.invariants.counts.add('jobs with journals done')
    else if (state !== 'dead' || !mayDie) this.#violations.push(`${id} is ${state}: ${error}`)
    this.#open.delete(id)
    return true
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Lets the workers finish, and judges. What was stamped before the clocks went back may be an hour late. */
  end(): void {
    const { scheduler } = this.#cluster
    const deadline = scheduler.now + (this.#clocksJump ? 0 : ENDS_WITHIN)
    scheduler.runWhile(() => this.#open.size > 0, deadline)
    if (this.#open.size > 0 && !this.#clocksJump)
      this.#violations.push(`${[...this.#open]} have not ended`)
    for (const worker of this.#workers) {
      this.#violations.push(...worker.endings.filter(how => how.startsWith('ERR')))
      worker.die()
    }
  }
}
