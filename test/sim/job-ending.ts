// The end of a run with jobs: one worker does what is left, time must wake it, and the job checker runs.

import { checkJobs } from '../support/checkers/job-checker.ts'
import {
  type Answer,
  answerOf,
  deliveredOf,
  type Entry,
  entriesOf,
  itemsOf,
  wordsOf,
} from '../support/delivery/answers.ts'
import { CLIENTS_FROM, Client, type Ending, type Task } from './client.ts'
import type { Cluster } from './cluster.ts'
import { JOBS, type JobSite, jobTask } from './job-actors.ts'
import type { Prng } from './prng.ts'

const LAST_WORKER = CLIENTS_FROM - 2
/** Longer than the lease and the backoff, and than the time after an election in which no lease ends. */
const WAIT_MS = 15_000
/** Without any progress. An operator's work may bring further elections. */
const STUCK_MS = 60_000
const ANSWER_US = 120_000_000
/** Without a cache, the whole history may take longer to read than an impatient client waits. */
const AUDIT_PAGE = 50

export class JobEnding {
  readonly #cluster: Cluster
  readonly #site: JobSite
  readonly #client: Client
  readonly #audited: Entry[] = []
  /** What was stamped before the clocks went back may be an hour late. */
  readonly #clocksJump: boolean

  constructor(cluster: Cluster, prng: Prng, site: JobSite) {
    this.#cluster = cluster
    this.#site = site
    this.#client = new Client(cluster, prng, LAST_WORKER)
    this.#client.retryTimeout = Infinity
    this.#clocksJump = cluster.knobs.faults.has('clock-jump')
    cluster.onDeath.push(node => this.#client.lost(node))
  }

  /** @param slackMs how far the clocks of two leaders may differ, unless they jump. @returns what is wrong */
  check(slackMs: () => number): string[] {
    const site = this.#site
    const faults = [...this.#drain(), ...(this.#clocksJump ? [] : this.#awaitTime())]
    this.#audit()
    const keys = [JOBS.results, JOBS.dead, JOBS.key, JOBS.later]
    const [results = [], dead = [], ...left] = this.#together(
      keys.map(key => `XRANGE ${key} - +`),
    ).map(entriesOf)
    const { counts } = this.#cluster.invariants
    counts.add('jobs finished', results.length)
    counts.add('jobs dead', dead.length)
    counts.add(
      'jobs delivered again',
      site.history.deliveries.filter(({ job }) => job.before > 0).length,
    )
    const ending = {
      results,
      dead,
      left: left.flat(),
      ...(site.isAudited && { audited: this.#audited }),
    }
    const leaseMs = this.#clocksJump ? 0 : site.leaseMs - slackMs()
    const { maxDeliveries, isOrdered } = site
    return [...faults, ...checkJobs(site.history, ending, { leaseMs, maxDeliveries, isOrdered })]
  }

  get #now(): number {
    return this.#cluster.scheduler.now / 1000
  }

  #ask(line: string, more: Partial<Task> = {}): Ending & { answer: Answer } {
    const { scheduler } = this.#cluster
    const endings: Ending[] = []
    this.#client.begin(jobTask(line, more), ending => endings.push(ending))
    scheduler.runWhile(() => endings.length === 0, scheduler.now + ANSWER_US)
    const [ending] = endings
    if (ending === undefined) throw new Error(`no liveness: ${line} is not answered`)
    return { ...ending, answer: answerOf(ending.reply) }
  }

  #together(lines: readonly string[]): readonly Answer[] {
    return itemsOf(this.#ask('EXEC', { transaction: lines.map(wordsOf) }).answer)
  }

  #read(block: number): Entry[] {
    const ending = this.#ask(JOBS.read('last', 50, block), { block })
    return this.#site.delivered(ending, ending.answer)
  }

  #finish(job: Entry): void {
    const token = `last:${this.#site.history.finishes.length}`
    this.#site.finished(this.#ask(JOBS.finish(job, token)), job, token)
  }

  /** What it reads stays pending until it has come, because an answer may be lost. */
  #audit(): void {
    if (!this.#site.isAudited) return
    this.#ask(`XREADGROUP GROUP audit x STREAMS ${JOBS.key} >`)
    const page = `XREADGROUP GROUP audit x COUNT ${AUDIT_PAGE} STREAMS ${JOBS.key} 0`
    for (let count = AUDIT_PAGE; count === AUDIT_PAGE;) {
      const entries = deliveredOf(this.#ask(page).answer)
      count = entries.length
      this.#audited.push(...entries)
      if (count > 0) this.#ask(`XACK ${JOBS.key} audit ${entries.map(({ id }) => id).join(' ')}`)
    }
  }

  #drain(): string[] {
    let movedAt = this.#now
    for (this.#audit(); ; this.#audit()) {
      const lengths = this.#together([`XLEN ${JOBS.key}`, `XLEN ${JOBS.later}`])
      if (lengths.every(length => length === 0)) return []
      if (this.#clocksJump && this.#now > movedAt + WAIT_MS) return []
      if (this.#now > movedAt + STUCK_MS)
        return [
          `jobs-stuck: ${lengths} are left; ${this.#ask(`XINFO SETTINGS ${JOBS.key} workers`).answer}`,
        ]
      for (const job of this.#read(1000)) {
        this.#finish(job)
        movedAt = this.#now
      }
    }
  }

  /** Nothing but time serves a blocked reader: first a delay ends, then a lease. */
  #awaitTime(): string[] {
    const { outcome } = this.#ask(`XADD ${JOBS.key} DELAY 300 * v probe`, { repeatable: false })
    this.#site.history.adds.push({ value: 'probe', outcome })
    if (outcome !== 'ok') return this.#drain()
    for (const cause of ['delay', 'lease']) {
      if (this.#read(WAIT_MS).length > 0) continue
      // A further election may have put the end of the lease off.
      if (this.#read(0).length > 0)
        return [`not-woken: a reader slept through the end of a ${cause}`]
    }
    this.#finish(this.#site.history.deliveries.at(-1)?.job as Entry)
    return this.#drain()
  }
}
