// The actors of a run, as its seed selects them, and the checks that all of them make at the end.

import type { Operation } from '../support/checkers/history.ts'
import { accountQuestions, Bidder, Tally, TallySheet, Teller } from './account-actors.ts'
import type { Actor, Stage } from './actor.ts'
import { Anyone } from './any-actor.ts'
import { BatchProducer } from './batch-actor.ts'
import { CLIENTS_FROM } from './client.ts'
import type { Cluster } from './cluster.ts'
import { Families } from './family.ts'
import { type Keys, type Question, questionOf } from './final-reads.ts'
import { Consumer } from './group-actors.ts'
import { Foreman, JobSite, JobWorker, JobWriter } from './job-actors.ts'
import type { Knobs } from './knobs.ts'
import { Follower, Reader, Trimmer, Writer } from './log-actors.ts'
import type { Crashing } from './nemesis.ts'
import { COUNT, Counter, checkPairs, PAIR, PairWriter } from './pair-actors.ts'
import { PostOffice, Receiver, Sender } from './post-actors.ts'
import type { Prng } from './prng.ts'
import { Mover, Popper, Pusher, Unblocker, type Waiting } from './queue-actors.ts'
import { Restorer } from './restore-actor.ts'
import { LongScripter, Scripter } from './script-actors.ts'
import { Collector } from './set-actors.ts'
import { Scribe } from './string-actors.ts'

export class Workloads {
  readonly actors: Actor[] = []
  /** The actors whose process may die. */
  readonly crashing: Crashing[] = []
  readonly keys: Keys
  readonly families = new Families()
  readonly stage: Stage
  /** Null: the run has no jobs. */
  readonly jobs: JobSite | null = null
  readonly #prng: Prng
  /** By value: how many entries its writer found when it added it. */
  readonly #numbers = new Map<string, number>()
  #accounts: readonly Question[] = []
  readonly #office: PostOffice | null = null
  readonly #batchProducers: BatchProducer[] = []
  #id = CLIENTS_FROM

  constructor(cluster: Cluster, prng: Prng, history: Operation[], violations: string[]) {
    const { knobs } = cluster
    const { families } = this
    this.#prng = prng
    const { actors } = knobs
    this.stage = {
      world: cluster,
      history,
      families,
      violations,
      knobs: actors,
      calmFrom: Infinity,
    }
    const { workloads } = knobs
    const more = Array.from(
      { length: knobs.moreStreams ?? 0 },
      (_, i) => `${i % 3 === 0 ? 'trimmed' : 'log'}:${i + 3}`,
    )
    this.keys = {
      logs: workloads.has('streams') ? ['log:1', 'log:2', 'trimmed:1', 'trimmed:2', ...more] : [],
      transacted: workloads.has('pairs') ? [...PAIR, COUNT] : [],
      groups: workloads.has('groups') ? ['work:1', 'work:2'] : [],
    }
    if (workloads.has('streams') || workloads.has('groups')) this.#castStreams(knobs)
    if (workloads.has('pairs')) this.#castPairs()
    if (workloads.has('groups')) this.#castConsumers(knobs)
    if (workloads.has('queues')) this.#castQueues(knobs)
    if (workloads.has('post')) this.#office = this.#castPost()
    if (workloads.has('sets'))
      for (const producer of [null, null, 'sets'])
        this.actors.push(new Collector(...this.#next(), producer))
    if (workloads.has('strings'))
      for (const producer of [null, null, 'strings'])
        this.actors.push(new Scribe(...this.#next(), producer))
    if (workloads.has('accounts')) this.#castAccounts()
    if (workloads.has('anyone'))
      for (const producer of [null, null, 'anyone'])
        this.actors.push(new Anyone(...this.#next(), cluster, producer, workloads.has('flushes')))
    if (workloads.has('jobs')) this.jobs = this.#castJobs(knobs)
    if (workloads.has('scripts'))
      for (const producer of [null, 'scripts'])
        this.actors.push(new Scripter(...this.#next(), producer))
    if (workloads.has('long-scripts')) this.actors.push(new LongScripter(...this.#next()))
    // A load would hold up an operator's moves.
    if (workloads.has('restores') && !knobs.operator)
      this.actors.push(new Restorer(...this.#next(), cluster))
    if (workloads.has('batches')) this.#castBatches(cluster)
  }

  #next(): [Stage, Prng, number] {
    this.#id += 1
    return [this.stage, this.#prng.fork(`actor${this.#id}`), this.#id]
  }

  #castStreams({ writers, padding }: Knobs): void {
    const { logs, groups } = this.keys
    const all = [...logs, ...groups]
    for (let i = 0; i < writers; i += 1) {
      // Every other writer has a producer session: its retries must come to one entry.
      const producer = i % 2 === 0 ? null : `producer-${i}`
      this.actors.push(new Writer(...this.#next(), all, producer, padding))
    }
    this.actors.push(new Reader(...this.#next(), all))
    if (logs.length === 0) return
    const trimmed = logs.filter(key => key.startsWith('trimmed'))
    this.actors.push(new Follower(...this.#next(), 'log:1'), new Follower(...this.#next(), 'log:2'))
    this.actors.push(new Trimmer(...this.#next(), trimmed))
  }

  #castPairs(): void {
    for (const producer of [null, 'pairs'])
      this.actors.push(new PairWriter(...this.#next(), producer))
    for (let i = 0; i < 2; i += 1) this.actors.push(new Counter(...this.#next(), this.#numbers))
  }

  #castConsumers({ consumers }: Knobs): void {
    for (const key of this.keys.groups) {
      for (let i = 1; i <= consumers; i += 1) {
        const consumer = new Consumer(...this.#next(), key, `c${i}`)
        this.actors.push(consumer)
        this.crashing.push(consumer)
      }
    }
  }

  #castQueues({ consumers }: Knobs): void {
    const waiting: Waiting = new Set()
    for (const producer of [null, 'pusher']) this.actors.push(new Pusher(...this.#next(), producer))
    for (let i = 0; i < consumers; i += 1) {
      const producer = i % 2 === 0 ? `popper-${i}` : null
      const popper = new Popper(...this.#next(), producer, waiting)
      this.actors.push(popper)
      this.crashing.push(popper)
    }
    this.actors.push(new Mover(...this.#next(), 'mover'))
    this.actors.push(new Unblocker(...this.#next(), waiting))
  }

  #castPost(): PostOffice {
    const office = new PostOffice(this.stage)
    for (const producer of [null, 'sender'])
      this.actors.push(new Sender(...this.#next(), office, producer))
    for (const [i, box] of office.boxes.entries()) {
      const receiver = new Receiver(...this.#next(), office, box, i === 0 ? null : 'receiver')
      this.actors.push(receiver)
      this.crashing.push(receiver)
    }
    return office
  }

  #castJobs({ consumers, memories }: Knobs): JobSite {
    const site = new JobSite(this.#prng.fork('job site'), memories !== undefined)
    this.actors.push(new Foreman(...this.#next(), site, null))
    for (const producer of [null, 'jobs'])
      this.actors.push(new JobWriter(...this.#next(), site, producer))
    for (let i = 0; i < consumers; i += 1) {
      const worker = new JobWorker(...this.#next(), site, i % 2 === 0 ? `worker-${i}` : null)
      this.actors.push(worker)
      this.crashing.push(worker)
    }
    return site
  }

  #castBatches(cluster: Cluster): void {
    const { logs, groups } = this.keys
    const shared = [...logs.slice(0, 1), ...groups.slice(0, 1)]
    this.#batchProducers.push(
      new BatchProducer(...this.#next(), cluster, shared, false),
      new BatchProducer(...this.#next(), cluster, [], true),
    )
    this.actors.push(...this.#batchProducers)
  }

  #castAccounts(): void {
    const sheet = new TallySheet(this.stage.violations)
    this.#accounts = accountQuestions(this.stage.violations, sheet)
    for (const producer of [null, 'bank']) this.actors.push(new Teller(...this.#next(), producer))
    this.actors.push(new Tally(...this.#next(), sheet), new Tally(...this.#next(), sheet))
    for (let i = 0; i < 2; i += 1) this.actors.push(new Bidder(...this.#next()))
  }

  /** What must be asked when all is over. */
  questions(): Question[] {
    return [
      ...this.families.all.map(questionOf),
      ...(this.#office?.questions() ?? []),
      ...this.#accounts,
      ...this.#batchProducers.flatMap(producer => producer.questions()),
    ]
  }

  /** What is wrong with what transactions and watches must have kept apart. */
  checkPairs(history: readonly Operation[]): string[] {
    return checkPairs(history, this.#numbers)
  }
}
