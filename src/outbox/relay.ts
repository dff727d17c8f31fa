// The relay: reads rows, adds their jobs, and then deletes the rows. It goes on through failures of either side.
//
// Each job has the id of its row, so a row that is read again adds no second job.

import { OperationalError } from '../base/errors.ts'
import type { Counter, Metrics } from '../base/metrics.ts'
import type { Ms } from '../base/types.ts'
import type { RetryClock } from '../system/retry.ts'
import { DatabaseFailure } from './database-failure.ts'
import type { JobSender } from './job-sender.ts'
import type { RelayLock } from './relay-lock.ts'
import { isUnreadableRow, type OutboxTable, type Row, type Survey } from './table.ts'

const ROWS_MAX = 4_096
/** A read asks for at most so many times the rows of a read that was cut short, which spares PostgreSQL large rows. */
const GROWTH = 4
const BUSY_POLL_MS: Ms = 10
const IDLE_POLL_MS: Ms = 100
/** The relay polls less often once no row has come for this long. */
const BUSY_MS: Ms = 60_000
const RETRY_MS: Ms = 500
const LOCK_MS: Ms = 1_000
/** After a failure of the cluster, the lock is left to relays that may reach it. */
const YIELD_MS: Ms = 2 * LOCK_MS
const SURVEY_MS: Ms = 2_000
/** A survey gets slower while an old transaction is open, so it is followed by a pause of so many times its length. */
const SURVEY_PAUSES = 20
/** A lasting failure is logged again after this time. */
const REPEAT_MS: Ms = 60_000

type Side = 'database' | 'cluster'

export type RelayPorts = {
  readonly table: OutboxTable
  readonly lock: RelayLock
  readonly sender: JobSender
  readonly clock: RetryClock
  readonly say: (text: string) => void
}

export class Relay {
  readonly #ports: RelayPorts
  readonly #jobs: Counter
  readonly #errors: Counter
  /** The failures that still last, as they were last logged. */
  readonly #failing = new Map<Side, { readonly text: string; readonly at: Ms }>()
  #count = ROWS_MAX
  #rowsAt: Ms
  #yieldsUntil: Ms = 0
  #wasActive: boolean | null = null
  #survey: Survey = { oldestAgeSeconds: null, rejectedRows: 0 }
  #surveyedAt: Ms

  constructor(ports: RelayPorts, metrics: Metrics) {
    this.#ports = ports
    this.#rowsAt = ports.clock.monotonic()
    this.#surveyedAt = this.#rowsAt
    this.#jobs = metrics.counter(
      'outbox_jobs_total',
      'Rows that were deleted because their jobs are stored.',
    )
    this.#errors = metrics.counter(
      'outbox_errors_total',
      'Failures of the database or the cluster.',
    )
    const gauge = (name: string, help: string, read: () => number | boolean): void =>
      metrics.gauge({ name, help, read: () => Number(read()) })
    gauge(
      'outbox_oldest_row_age_seconds',
      'How long the first waiting row has existed.',
      () => this.#ageSeconds,
    )
    gauge(
      'outbox_rejected_rows',
      'Rows that stay in the table with a reason.',
      () => this.#survey.rejectedRows,
    )
    gauge('outbox_active', '1 on the relay that works.', () => ports.lock.isHeld)
    gauge('outbox_database_up', '0 while queries fail.', () => !this.#failing.has('database'))
  }

  /** While the database does not answer, a row may have waited since the last survey. */
  get #ageSeconds(): number {
    const { oldestAgeSeconds } = this.#survey
    if (oldestAgeSeconds === null && !this.#failing.has('database')) return 0
    return (oldestAgeSeconds ?? 0) + (this.#ports.clock.monotonic() - this.#surveyedAt) / 1_000
  }

  /** Resolves after `signal`, once the rows on their way are settled. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([
      this.#repeat(signal, () => this.#keepLock()),
      this.#repeat(signal, () => this.#look()),
      this.#repeat(signal, () => this.#move()),
    ])
  }

  /** @param step returns the pause before the next one */
  async #repeat(signal: AbortSignal, step: () => Promise<Ms>): Promise<void> {
    while (!signal.aborted) {
      const pauseMs = await step().catch((error: unknown) => this.#failed(error))
      if (pauseMs > 0) await this.#ports.clock.sleep(pauseMs, signal)
    }
  }

  async #keepLock(): Promise<Ms> {
    const { lock, clock, sender, say } = this.#ports
    if (clock.monotonic() < this.#yieldsUntil) {
      lock.release()
      return RETRY_MS
    }
    // A relay that cannot reach the cluster leaves the lock alone.
    if (!lock.isHeld) await sender.connect()
    await lock.take()
    if (lock.isHeld !== this.#wasActive)
      say(lock.isHeld ? 'this relay works' : 'another relay works, and this one stands by')
    this.#wasActive = lock.isHeld
    return LOCK_MS
  }

  async #look(): Promise<Ms> {
    const { table, clock } = this.#ports
    const since = clock.monotonic()
    this.#survey = await table.survey()
    this.#surveyedAt = clock.monotonic()
    this.#recovered('database')
    const pauseMs = SURVEY_PAUSES * (this.#surveyedAt - since)
    return Math.min(Math.max(SURVEY_MS, pauseMs), REPEAT_MS)
  }

  async #move(): Promise<Ms> {
    const { table, lock, clock } = this.#ports
    if (!lock.isHeld || clock.monotonic() < this.#yieldsUntil) {
      table.rewind()
      return IDLE_POLL_MS
    }
    try {
      const rows = await table.read(this.#count)
      // After a long pause of this process, another relay may have moved these rows, and their ids may be forgotten.
      if (!lock.isHeld) table.rewind()
      else if (rows.length > 0) await this.#settle(rows)
      const limit = table.isCaughtUp ? ROWS_MAX : Math.max(1, GROWTH * rows.length)
      this.#count = Math.min(limit, ROWS_MAX)
    } catch (error) {
      const wasAlone = this.#count === 1
      table.rewind()
      this.#count = 1
      if (!isUnreadableRow(error)) throw error
      if (wasAlone) {
        await table.rejectFirst(error)
        this.#ports.say(`rejected a row: ${error.message}`)
      }
    }
    if (!table.isCaughtUp) return 0
    return clock.monotonic() - this.#rowsAt < BUSY_MS ? BUSY_POLL_MS : IDLE_POLL_MS
  }

  async #settle(rows: readonly Row[]): Promise<void> {
    const { table, sender, clock, say } = this.#ports
    const { stored, rejected, failure } = await sender.send(rows)
    // Were the reasons stored last, a crash could leave a rejected row waiting behind the later jobs of its key.
    await table.reject(rejected)
    await table.delete(stored)
    this.#jobs.add(stored.length)
    this.#rowsAt = clock.monotonic()
    const [first] = rejected
    if (first !== undefined) {
      const others = rejected.length > 1 ? ` and ${rejected.length - 1} more` : ''
      say(`rejected the row at position ${first.row.position}${others}: ${first.reason}`)
    }
    if (failure !== null) throw failure
    this.#recovered('cluster')
  }

  /** @returns the pause before the next attempt */
  #failed(error: unknown): Ms {
    if (!(error instanceof OperationalError)) throw error
    const now = this.#ports.clock.monotonic()
    const kind = error instanceof DatabaseFailure ? 'database' : 'cluster'
    if (kind === 'cluster') this.#yieldsUntil = now + YIELD_MS
    this.#errors.add()
    const logged = this.#failing.get(kind)
    if (logged?.text !== error.message || now - logged.at >= REPEAT_MS) {
      this.#failing.set(kind, { text: error.message, at: now })
      this.#ports.say(`rows wait for ${error.message}`)
    }
    return RETRY_MS
  }

  #recovered(kind: Side): void {
    if (this.#failing.delete(kind)) this.#ports.say(`the ${kind} works again`)
  }
}
