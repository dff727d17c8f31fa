// The relay: keeps its lock, moves rows while it has the lock, and measures how long they wait. It goes on through
// failures of either side.

import { OperationalError } from '../base/errors.ts'
import type { Metrics } from '../base/metrics.ts'
import type { Ms } from '../base/types.ts'
import type { RetryClock } from '../system/retry.ts'
import type { Connection } from './connection.ts'
import { DatabaseFailure } from './database-failure.ts'
import type { JobSender } from './job-sender.ts'
import { Mover } from './mover.ts'
import type { RelayLock } from './relay-lock.ts'
import { Settler } from './settler.ts'
import type { OutboxTable, Survey } from './table.ts'
import { type DatabaseSource, Troubles } from './troubles.ts'

const BUSY_POLL_MS: Ms = 10
const IDLE_POLL_MS: Ms = 100
/** The relay polls less often once no row has come for this long, or while so many queues are on sidings. */
const BUSY_MS: Ms = 60_000
const MANY_SIDINGS = 256
const RETRY_MS: Ms = 500
const LOCK_MS: Ms = 1_000
/** A relay that has been unable to work for this long leaves the lock to others for YIELD_MS. */
const UNABLE_MS: Ms = 8_000
const YIELD_MS: Ms = 2 * LOCK_MS
const SURVEY_MS: Ms = 2_000
/** A survey gets slower while an old transaction is open, so it is followed by a pause of so many times its length. */
const SURVEY_PAUSES = 20
const SURVEY_MS_MAX: Ms = 30_000
/** The database counts as down while a query has waited for this long. */
const OVERDUE_MS: Ms = 3_000
const BACKLOG_SECONDS = 10

export type RelayPorts = {
  readonly table: OutboxTable
  readonly lock: RelayLock
  /** The table and the lock have one each. */
  readonly connections: readonly Connection[]
  readonly sender: JobSender
  readonly clock: RetryClock
  readonly say: (text: string) => void
}

export class Relay {
  readonly #ports: RelayPorts
  readonly #troubles: Troubles
  readonly #settler: Settler
  readonly #mover: Mover
  #yieldedAt: Ms = -Infinity
  #cutOffAt: Ms = -Infinity
  #wasActive: boolean | null = null
  #survey: Survey = { oldestAgeSeconds: null, rejectedRows: 0, costMs: 0 }
  #surveyedAt: Ms

  constructor(ports: RelayPorts, metrics: Metrics) {
    const { lock, clock, say } = ports
    const jobs = metrics.counter(
      'outbox_jobs_total',
      'Rows that were deleted because their jobs are stored.',
    )
    const errors = metrics.counter(
      'outbox_errors_total',
      'Failures of the database or the cluster.',
    )
    const troubles = new Troubles(errors, clock, say)
    const settler = new Settler({ ...ports, troubles, jobs })
    this.#ports = ports
    this.#surveyedAt = clock.monotonic()
    this.#troubles = troubles
    this.#settler = settler
    this.#mover = new Mover({ ...ports, settler, troubles, hasLock: () => lock.isHeld })
    const gauge = (name: string, help: string, read: () => number | boolean): void =>
      metrics.gauge({ name: `outbox_${name}`, help, read: () => Number(read()) })
    gauge(
      'oldest_row_age_seconds',
      'How long the first waiting row has existed.',
      () => this.#ageSeconds,
    )
    gauge(
      'rejected_rows',
      'Rows that stay in the table with a reason.',
      () => this.#survey.rejectedRows,
    )
    gauge(
      'undeleted_rows',
      'Rows that are done, but locked or otherwise kept in the table.',
      () => settler.size,
    )
    gauge(
      'waiting_queues',
      'Queues for which the cluster takes no jobs.',
      () => this.#mover.heldQueues,
    )
    gauge(
      'active',
      '1 on the relay that works.',
      () => lock.isHeld && troubles.lastingMs(['read']) === null,
    )
    gauge('database_up', '0 while queries fail or are overdue.', () => this.#downMs === null)
  }

  /** How long the database has been down. Null: it is up. */
  get #downMs(): Ms | null {
    const waitingMs = this.#ports.connections.reduce((most, it) => Math.max(most, it.waitingMs), 0)
    const failingMs = this.#troubles.lastingMs()
    return failingMs === null && waitingMs < OVERDUE_MS ? null : Math.max(failingMs ?? 0, waitingMs)
  }

  /** While the database is down, a row may have waited for all that time. */
  get #ageSeconds(): number {
    const { oldestAgeSeconds } = this.#survey
    const sinceMs = this.#ports.clock.monotonic() - this.#surveyedAt
    const seen = oldestAgeSeconds === null ? 0 : oldestAgeSeconds + sinceMs / 1_000
    return Math.max(seen, (this.#downMs ?? 0) / 1_000)
  }

  /** Resolves after `signal`, once the rows on their way are settled. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([
      this.#repeat(signal, 'lock', () => this.#keepLock()),
      this.#repeat(signal, 'survey', () => this.#look()),
      this.#repeat(signal, 'strays', () => this.#findStrays()),
      this.#repeat(signal, 'read', () => this.#move()),
    ])
    await this.#mover.halt(false)
  }

  /** @param step returns the pause before the next one */
  async #repeat(
    signal: AbortSignal,
    source: DatabaseSource,
    step: () => Promise<Ms>,
  ): Promise<void> {
    while (!signal.aborted) {
      const pauseMs = await step().catch((error: unknown) => this.#failed(source, error))
      if (pauseMs > 0) await this.#ports.clock.sleep(pauseMs, signal)
    }
  }

  async #keepLock(): Promise<Ms> {
    const { lock, connections, clock, sender, say } = this.#ports
    const troubles = this.#troubles
    if (lock.isHeld && this.#isUnable()) {
      this.#yieldedAt = clock.monotonic()
      lock.release()
      troubles.begin('lock offer', 'this relay cannot work, so it offers its lock to others', false)
      await Promise.all([clock.sleep(YIELD_MS), sender.ping()])
      return 0
    }
    // A relay that cannot reach the cluster leaves the lock alone.
    await sender.connect()
    const failure = lock.isStandingBy ? await sender.ping() : null
    if (failure !== null) {
      this.#cutOffAt = clock.monotonic()
      // The lock is not tried for now, so only the surveys can tell whether the database is up.
      lock.rest()
      for (const source of ['lock', 'renewal'] as const) troubles.databaseWorked(source)
      throw new OperationalError('PEER', `the cluster: ${failure.message}`)
    }
    troubles.end('connect', 'the cluster answers again')
    // After an outage of the cluster, the other relay should go on, because it knows which queues had partitions.
    if (clock.monotonic() - this.#cutOffAt < UNABLE_MS + YIELD_MS) return LOCK_MS
    await lock.take().catch((error: DatabaseFailure) => {
      // The other connection has probably gone the same way, and might take longer to notice.
      if (error.state === '') for (const connection of connections) connection.close()
      throw error
    })
    troubles.databaseWorked('lock')
    if (lock.isHeld !== this.#wasActive)
      say(lock.isHeld ? 'this relay works' : 'another relay works, and this one stands by')
    this.#wasActive = lock.isHeld
    const renewalFailure = connections.find(it => it.renewalFailure)?.renewalFailure
    if (renewalFailure) troubles.databaseFailed('renewal', renewalFailure)
    else troubles.databaseWorked('renewal')
    return LOCK_MS
  }

  #isUnable(): boolean {
    if (this.#ports.clock.monotonic() - this.#yieldedAt < UNABLE_MS + YIELD_MS) return false
    return (
      (this.#troubles.lastingMs(['read']) ?? 0) >= UNABLE_MS || this.#mover.isCutOffFor(UNABLE_MS)
    )
  }

  async #look(): Promise<Ms> {
    const { table, lock, clock } = this.#ports
    const [last, lastAt] = [this.#survey, this.#surveyedAt]
    const survey = await table.survey()
    this.#survey = survey
    this.#surveyedAt = clock.monotonic()
    this.#troubles.databaseWorked('survey')
    const isOld = [last, survey].every(it => (it.oldestAgeSeconds ?? 0) >= BACKLOG_SECONDS)
    const cause = lock.isHeld ? 'behind a backlog' : 'for the other relay, whose log tells why'
    // A relay that moves nothing is about to learn why.
    const isCause = lock.isHeld ? this.#mover.movedAt > lastAt : lock.isStandingBy
    if (isOld && isCause && !this.#troubles.isAny)
      this.#troubles.begin('backlog', `rows wait ${cause}`, false)
    else this.#troubles.end('backlog')
    // One slow survey may only have waited for a lock.
    return pauseAfter(Math.min(last.costMs, survey.costMs))
  }

  async #findStrays(): Promise<Ms> {
    const { lock, clock } = this.#ports
    const since = clock.monotonic()
    if (lock.isHeld && this.#survey.oldestAgeSeconds !== null) await this.#mover.findStrays()
    this.#troubles.databaseWorked('strays')
    return pauseAfter(clock.monotonic() - since)
  }

  async #move(): Promise<Ms> {
    const { lock, clock } = this.#ports
    const mover = this.#mover
    if (!lock.isHeld) {
      await mover.halt(lock.isStandingBy)
      if (lock.isStandingBy) this.#troubles.databaseWorked('read')
      return IDLE_POLL_MS
    }
    const since = clock.monotonic()
    const hasMore = await mover.step()
    if (mover.movedAt > this.#yieldedAt) this.#troubles.end('lock offer')
    this.#troubles.databaseWorked('read')
    if (hasMore) return 0
    const isBusy = clock.monotonic() - mover.movedAt < BUSY_MS && mover.sidings < MANY_SIDINGS
    if (!isBusy || this.#settler.isFull) return IDLE_POLL_MS
    // Further rows have been waiting while this step moved some.
    const movingMs = mover.movedAt > since ? clock.monotonic() - since : 0
    return BUSY_POLL_MS - Math.min(Math.round(movingMs), BUSY_POLL_MS / 4)
  }

  /** @returns the pause before the next attempt */
  #failed(source: DatabaseSource, error: unknown): Ms {
    if (!(error instanceof OperationalError)) throw error
    if (error instanceof DatabaseFailure) this.#troubles.databaseFailed(source, error)
    else this.#troubles.begin('connect', `rows wait for ${error.message}`)
    return RETRY_MS
  }
}

function pauseAfter(surveyMs: Ms): Ms {
  return Math.min(Math.max(SURVEY_MS, SURVEY_PAUSES * surveyMs), SURVEY_MS_MAX)
}
