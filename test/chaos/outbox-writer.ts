// An application that fills an outbox through every failure, and knows which jobs must come of that.
//
// A commit may be in doubt, so each transaction also leaves a row in a ledger, where a second attempt collides with it.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type pg from 'pg'
import type { Client } from '../../src/client/index.ts'
import { jobsIn, WAIT_MS } from '../integration/outbox/relays.ts'
import { until } from '../support/until.ts'
import type { Route, Site } from './outbox-site.ts'

export const LEDGER = 'CREATE TABLE ledger (writer text, step int, PRIMARY KEY (writer, step))'

const ROWS_EACH = 8
const UNIQUE_VIOLATION = '23505'

type Job = Record<string, string>

export const queuesOf = (route: Route) => [`${route}-plain`, `${route}-wide`] as const

export class Writer {
  /** Its name is the ordering key of all its rows. */
  readonly name: string
  readonly route: Route
  readonly committed: number[] = []
  readonly #site: Site
  #connection: pg.Client | null = null

  constructor(site: Site, route: Route, index: number) {
    this.name = `${route}-${index}`
    this.route = route
    this.#site = site
  }

  /** @param ending lets the present transaction come to its end, for which `abandoned` does not wait */
  async run(ending: AbortSignal, abandoned: AbortSignal): Promise<void> {
    for (let step = 0; !ending.aborted && !abandoned.aborted; step += 1) {
      const hasEnded = async () => abandoned.aborted || (await this.#attempt(step))
      await until(hasEnded, `a transaction of ${this.name} ends`, WAIT_MS, 100)
      if (commits(step)) this.committed.push(step)
      await sleep(50)
    }
    await this.#connection?.end()
  }

  /** The jobs that this writer must have in one of its queues, without their ids. */
  jobsFor(queue: string): Job[] {
    const rows = this.committed.flatMap(step => this.#rowsOf(step))
    return rows
      .filter(row => row.queue === queue)
      .map(({ data, options }) => ({
        data: String(data),
        order: this.name,
        ...(options && { 'timeout-ms': String(options.timeoutMs), ...options.fields }),
      }))
  }

  #rowsOf(step: number) {
    return Array.from({ length: ROWS_EACH }, (_, n) => {
      const data = step * ROWS_EACH + n
      const options = { timeoutMs: 1_000 + data, fields: { tenant: this.name } }
      return { queue: queuesOf(this.route)[n % 2], data, options: data % 3 === 0 ? options : null }
    })
  }

  async #attempt(step: number): Promise<boolean> {
    try {
      this.#connection ??= await this.#site.primary.connect(this.#site.writerUrl(this.route))
      await this.#connection.query(`BEGIN; INSERT INTO ledger VALUES ('${this.name}', ${step})`)
      await this.#connection.query(
        `INSERT INTO ${this.route} (queue, data, options, order_key)
        SELECT *, $2 FROM json_to_recordset($1) AS (queue text, data json, options json)`,
        [JSON.stringify(this.#rowsOf(step)), this.name],
      )
      // A slow transaction commits after others that have later positions.
      await sleep(step % 23 === 5 ? 300 : step % 7)
      await this.#connection.query(commits(step) ? 'COMMIT' : 'ROLLBACK')
      return true
    } catch (error) {
      await this.#connection?.end().catch(() => {})
      this.#connection = null
      return (error as { code?: string }).code === UNIQUE_VIOLATION
    }
  }
}

function commits(step: number): boolean {
  return step % 10 !== 9
}

/** Checks that the queues of a route have the jobs of its writers in their order, and no others. */
export async function checkJobs(client: Client, route: Route, all: readonly Writer[]) {
  const writers = all.filter(writer => writer.route === route)
  const [plain, wide] = queuesOf(route)
  const partitions = (await client.command('LRANGE', wide, 0, -1)) as string[]
  for (const [queue, keys] of [
    [plain, [plain]],
    [wide, partitions],
  ] as const) {
    const jobs = (await Promise.all(keys.map(key => jobsIn(client, key)))).flat()
    let count = 0
    for (const writer of writers) {
      const own = jobs.filter(job => job['order'] === writer.name).map(({ id: _, ...job }) => job)
      const expected = writer.jobsFor(queue)
      for (const [i, job] of expected.entries())
        if (!isDeepStrictEqual(own[i], job))
          assert.fail(`${queue}: ${JSON.stringify(own[i])} in place of ${JSON.stringify(job)}`)
      count += expected.length
    }
    assert.equal(jobs.length, count, `the jobs of ${queue}`)
  }
}
