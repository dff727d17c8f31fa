// A writer and workers of one stream with a managed group, on a real cluster. All times are Unix ms of this machine.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { JobHistory } from '../support/checkers/job-checker.ts'
import {
  type Answer,
  answerOf,
  deliveredOf,
  type Entry,
  itemsOf,
  wordsOf,
} from '../support/delivery/answers.ts'
import { Jobs } from '../support/delivery/jobs.ts'
import { Client } from './client.ts'
import type { LocalCluster } from './cluster.ts'

export const LEASE_MS = 2000
const RENEW_MS = 400
const BLOCK_MS = 500
const BATCH = 25
const KEYS = 1000

type Asked = { t0: number; t1: number; answer: Answer; attempts: number }

/** How a worker treats a batch: how long it works on it, and whether it renews and finishes it. */
export type Manner = { readonly ms: number; readonly renews: boolean; readonly finishes: boolean }

export class JobWorkers extends Jobs {
  readonly history = new JobHistory()
  /** By ID of a job that a renewing worker had: when the last delivery or renewal that succeeded was sent. */
  readonly keptAt = new Map<string, number>()
  readonly #cluster: LocalCluster
  readonly #client: Client
  readonly #workers: Promise<void>[] = []
  #isOver = false
  #tokens = 0

  constructor(cluster: LocalCluster, key: string) {
    super(key)
    this.#cluster = cluster
    this.#client = new Client(cluster)
  }

  /** Sends a command until it is answered. */
  async ask(line: string, client = this.#client, block = 0): Promise<Asked> {
    const t0 = Date.now()
    const task = { args: wordsOf(line), key: this.key, repeatable: true, block }
    const { outcome, reply, attempts } = await client.perform(task)
    assert.equal(outcome, 'ok', `${line}: ${answerOf(reply)}`)
    return { t0, t1: Date.now(), answer: answerOf(reply), attempts }
  }

  async open(settings: string): Promise<void> {
    await this.ask(`XGROUP CREATE ${this.key} workers 0 MKSTREAM`)
    await this.ask(`XGROUP CFGSET ${this.key} workers LEASE ${LEASE_MS} BACKOFF 0 0 ${settings}`)
    await this.ask(`XCFGSET ${this.key} IDMP-DURATION 3600 IDMP-MAXSIZE 10000`)
  }

  async add(count: number): Promise<void> {
    const { adds } = this.history
    const values = Array.from({ length: count }, (_, i) => adds.length + i)
    for (const value of values) adds.push({ value: String(value), outcome: 'ok' })
    // The first one finds the leader and opens the connection.
    await this.ask(`XLEN ${this.key}`)
    await Promise.all(
      values.map(value =>
        this.ask(`XADD ${this.key} IDMP w ${value} * v ${value} k ${value % KEYS}`),
      ),
    )
  }

  hire(name: string, manner: () => Manner): void {
    const work = this.#work(name, manner)
    // `stop` reports it.
    work.catch(() => {})
    this.#workers.push(work)
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#workers)
    this.#client.close()
  }

  async #work(name: string, manner: () => Manner): Promise<void> {
    const client = new Client(this.#cluster)
    while (!this.#isOver) {
      const { t0, t1, answer } = await this.ask(this.read(name, BATCH, BLOCK_MS), client, BLOCK_MS)
      const jobs = deliveredOf(answer)
      if (jobs.length === 0) continue
      for (const job of jobs) this.history.deliveries.push({ t0, t1, job })
      const { ms, renews, finishes } = manner()
      if (renews) for (const { id } of jobs) this.keptAt.set(id, t0)
      for (const end = Date.now() + ms; Date.now() < end;) {
        await sleep(Math.min(RENEW_MS, end - Date.now()))
        if (renews) await this.#renew(name, jobs, client)
      }
      if (finishes) await Promise.all(jobs.map(job => this.#finish(job, client)))
    }
    client.close()
  }

  async #renew(name: string, jobs: readonly Entry[], client: Client): Promise<void> {
    const line = this.renew(
      name,
      jobs.map(({ id }) => id),
    )
    const { t0, t1, answer } = await this.ask(line, client)
    for (const id of itemsOf(answer).map(String)) {
      this.history.renewals.push({ t0, t1, id })
      this.keptAt.set(id, t0)
    }
  }

  async #finish(job: Entry, client: Client): Promise<void> {
    this.#tokens += 1
    const token = `result${this.#tokens}`
    const { t0, t1, answer, attempts } = await this.ask(this.finish(job, token), client)
    const refused = attempts === 1 ? 'fail' : 'info'
    this.history.finishes.push({ t0, t1, job, token, outcome: answer === null ? refused : 'ok' })
  }
}
