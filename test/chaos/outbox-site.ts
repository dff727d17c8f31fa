// A primary with a synchronous standby, the two routes by which relays reach them, and what can happen to all these.
//
// Each route has a table of its name. `pooled` leads through PgBouncer, and `direct` is a URL with both servers.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { createTable } from '../integration/outbox/relays.ts'
import { type PgBouncer, startPgBouncer } from '../support/pgbouncer.ts'
import { PASSWORD, type Postgres, startPostgres, startStandby } from '../support/postgres.ts'
import { type Switchboard, startSwitchboard } from '../support/switchboard.ts'
import { until } from '../support/until.ts'

export const ROUTES = ['pooled', 'direct'] as const
export type Route = (typeof ROUTES)[number]

const PAUSING_MS_MAX = 5_000
const SYNCHRONOUS = { synchronous: true }

export class Site {
  primary: Postgres
  #standby: Postgres
  readonly #pooler: PgBouncer
  /** All connections of the relays pass through these. */
  readonly #lines: Readonly<Record<Route, readonly Switchboard[]>>
  #locked: { readonly route: Route; readonly position: string }[] = []
  /** A server never learns that the connections from before this time have ended. */
  silencedAt = new Date(0)

  static async start(resources: AsyncDisposableStack): Promise<Site> {
    const primary = resources.adopt(await startPostgres(), each => each.stop())
    for (const route of ROUTES) await createTable(primary, route)
    const standby = resources.adopt(await startStandby(primary, SYNCHRONOUS), each => each.stop())
    const pooler = resources.use(await startPgBouncer(primary))
    const lineTo = async ({ port }: { port: number }) => resources.use(await startSwitchboard(port))
    const pooled = [await lineTo(pooler)]
    const direct = [await lineTo(primary), await lineTo(standby)]
    return new Site(primary, standby, pooler, { pooled, direct })
  }

  constructor(
    primary: Postgres,
    standby: Postgres,
    pooler: PgBouncer,
    lines: Record<Route, readonly Switchboard[]>,
  ) {
    this.primary = primary
    this.#standby = standby
    this.#pooler = pooler
    this.#lines = lines
  }

  /** The relays' backends have the name of their route as `application_name`. */
  relayUrl(route: Route): string {
    const hosts = this.#lines[route].map(({ port }) => `127.0.0.1:${port}`)
    const target = route === 'direct' ? '&target_session_attrs=read-write' : ''
    return `postgres://postgres:${PASSWORD}@${hosts.join()}/postgres?application_name=${route}${target}`
  }

  writerUrl(route: Route): string {
    return `${route === 'pooled' ? this.#pooler.url : this.primary.url}?application_name=writer`
  }

  /** The pooler leads to the old primary for two more seconds after that has come back as a standby. */
  async failOver(): Promise<void> {
    await this.primary.kill()
    await this.#standby.promote()
    await this.#swap(2_000)
  }

  /** The old primary answers for two more seconds after the promotion, while its commits wait in vain. */
  async promoteTooEarly(): Promise<void> {
    await this.#standby.promote()
    await sleep(2_000)
    await this.primary.kill()
    await this.#swap(0)
  }

  async switchOver(): Promise<void> {
    await this.primary.shutDown()
    await this.#standby.promote()
    await this.#swap(0)
  }

  async whilePaused(action: () => Promise<void>): Promise<void> {
    const paused = this.#pooler.admin('PAUSE').then(() => true)
    const isPaused = await Promise.race([paused, sleep(PAUSING_MS_MAX, false, { ref: false })])
    assert.ok(isPaused, `PAUSE has not ended within ${PAUSING_MS_MAX} ms`)
    await action()
    await this.#pooler.admin('RESUME')
  }

  silence(): void {
    for (const line of Object.values(this.#lines).flat()) line.silence()
    this.silencedAt = new Date()
  }

  /** Locks one waiting row of each table. The transaction is prepared, so its locks outlast a failover. */
  async lockRows(): Promise<void> {
    const client = await this.primary.connect()
    await client.query('BEGIN')
    for (const route of ROUTES) {
      const isLocked = async (): Promise<boolean> => {
        const { rows } = await client.query(`SELECT position FROM ${route}
          WHERE order_key IS NOT NULL LIMIT 1 FOR UPDATE SKIP LOCKED`)
        this.#locked.push(...rows.map(({ position }) => ({ route, position })))
        return rows.length > 0
      }
      await until(isLocked, `a row of ${route} is locked before its relay deletes it`, 30_000, 1)
    }
    await client.query(`PREPARE TRANSACTION 'locks'`).finally(() => client.end())
  }

  lockedIn(table: Route): string[] {
    return this.#locked.filter(({ route }) => route === table).map(({ position }) => position)
  }

  async unlockRows(): Promise<void> {
    for (const { route, position } of this.#locked) {
      const locking = `SELECT FROM ${route} WHERE position = ${position} FOR UPDATE NOWAIT`
      await assert.rejects(this.primary.sql(locking), { code: '55P03' }, 'the row was still locked')
    }
    await this.primary.sql(`ROLLBACK PREPARED 'locks'`)
    this.#locked = []
  }

  /** The old primary follows the promoted one, and the pooler learns of that after `lateMs`. */
  async #swap(lateMs: number): Promise<void> {
    const old = this.primary
    this.primary = this.#standby
    this.#standby = old
    await old.follow(this.primary, SYNCHRONOUS)
    await sleep(lateMs)
    await this.#pooler.pointAt(this.primary)
  }
}
