// One connection to PostgreSQL, which runs one query at a time.
//
// It is replaced every few seconds, since only a new connection shows where a name or a proxy leads by now. That also
// lets a pooler in the mode `session` pause.

import type pg from 'pg'
import type { QueryResult } from 'pg'
import type { Ms } from '../base/types.ts'
import type { RetryClock } from '../system/retry.ts'
import { DatabaseFailure, textOf } from './database-failure.ts'
import type { Dial } from './dial.ts'

const RENEW_MS: Ms = 5_000
/** A pooler may have no server for the new connection until the old one is closed. */
const POOLER_MS: Ms = 250
const TOO_MANY_CONNECTIONS = '53300'
/** With these settings, a server ends the backend of a relay that it cannot hear. PostgreSQL 13 lacks the first. */
const ABANDONED = `('idle_session_timeout', '90s'), ('tcp_user_timeout', '30s'), ('tcp_keepalives_idle', '15s')`

/** The values of a row, by the position of their columns. */
export type Values = readonly unknown[]
export type Result = { readonly rows: readonly Values[]; readonly rowCount: number | null }

type Link = { readonly client: pg.Client; readonly isPooled: boolean }
type Renewal = { readonly link: Promise<Link>; isOpen: boolean }

export class Connection {
  readonly #dial: Dial
  readonly #clock: RetryClock
  #link: Link | null = null
  #renewal: Renewal | null = null
  #dialedAt: Ms = 0
  /** When the first query was asked that the server has not answered. */
  #askedAt: Ms | null = null
  #last: Promise<unknown> = Promise.resolve()
  /** Why no new connection can be opened, while the old one may still work. */
  renewalFailure: DatabaseFailure | null = null

  constructor(dial: Dial, clock: RetryClock) {
    this.#dial = dial
    this.#clock = clock
  }

  /** How long queries have waited, or failed, since the server last answered one. */
  get waitingMs(): Ms {
    return this.#askedAt === null ? 0 : this.#clock.monotonic() - this.#askedAt
  }

  /** Ends the wait that a failed query has begun. No query may be under way. */
  forgetWait(): void {
    this.#askedAt = null
  }

  /**
   * Runs one or more statements, which share a transaction. The connection must not be in one already.
   *
   * @param silenceMs a server that has vanished sends no error, so the query fails after this time without a byte
   * @throws DatabaseFailure
   */
  query(text: string, silenceMs: Ms): Promise<readonly Result[]> {
    return this.#inTurn(async () => this.#run(await this.#current(), text, silenceMs))
  }

  /** Ends the transaction that a query has left open. @throws DatabaseFailure */
  async commit(silenceMs: Ms): Promise<void> {
    await this.#inTurn(async () => this.#link && this.#run(this.#link, 'COMMIT', silenceMs))
  }

  /** Fails the present query. The next one opens a new connection. */
  close(): void {
    end(this.#link)
    this.#renewal?.link.then(end, () => {})
    this.#link = null
    this.#renewal = null
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(async () => {
      this.#askedAt ??= this.#clock.monotonic()
      const value = await work()
      this.#askedAt = null
      return value
    })
    this.#last = result.catch(() => {})
    return result
  }

  async #current(): Promise<Link> {
    const old = this.#link
    if (old === null || this.#clock.monotonic() - this.#dialedAt >= RENEW_MS)
      this.#renewal ??= this.#renew()
    const renewal = this.#renewal
    if (renewal === null) return old as Link
    const isLate = old?.isPooled && this.#clock.monotonic() - this.#dialedAt >= POOLER_MS
    if (old !== null && !renewal.isOpen && !isLate) return old
    end(old)
    this.#link = null
    this.#renewal = null
    this.#link = await renewal.link
    return this.#link
  }

  #renew(): Renewal {
    this.#dialedAt = this.#clock.monotonic()
    const renewal: Renewal = { link: this.#open(), isOpen: false }
    renewal.link.then(
      () => {
        renewal.isOpen = true
        this.renewalFailure = null
      },
      (error: DatabaseFailure) => {
        if (this.#renewal !== renewal) return
        this.#renewal = null
        // The old connection itself may be what leaves no room.
        this.renewalFailure = error.state === TOO_MANY_CONNECTIONS ? null : error
      },
    )
    return renewal
  }

  async #open(): Promise<Link> {
    const client = await this.#dial()
    // A pooler makes up the process ID. Its sessions are shared, so they get no setting.
    const isDirect = `pg_backend_pid() = ${Number((client as { processID?: number }).processID ?? 0)}`
    const [settings] = await this.#run(
      { client, isPooled: false },
      `SELECT set_config(name, value, false) FROM (VALUES ${ABANDONED}) s (name, value)
      WHERE ${isDirect} AND current_setting(name, true) IS NOT NULL`,
      RENEW_MS,
    ).catch((error: unknown) => {
      end({ client })
      throw error
    })
    return { client, isPooled: settings?.rowCount === 0 }
  }

  async #run(link: Link, text: string, silenceMs: Ms): Promise<readonly Result[]> {
    const unwatch = watchSilence(link.client, silenceMs)
    try {
      const results: QueryResult | QueryResult[] = await link.client.query({
        text,
        rowMode: 'array',
      })
      return [results].flat()
    } catch (error) {
      const failure = new DatabaseFailure(textOf(error), error)
      if (failure.concernsStatement) this.#askedAt = null
      else if (link === this.#link) this.close()
      throw failure
    } finally {
      unwatch()
    }
  }
}

/** Breaks the connection once nothing has come for `silenceMs`. @returns ends the watch */
function watchSilence({ connection: { stream } }: pg.Client, silenceMs: Ms): () => void {
  let isSilent = false
  const timer = setTimeout(() => {
    isSilent = true
    // This process may have been stopped, with the answer still unread.
    setImmediate(() => isSilent && stream.destroy(new Error(`no answer within ${silenceMs} ms`)))
  }, silenceMs)
  const heard = (): void => {
    isSilent = false
    timer.refresh()
  }
  stream.on('data', heard)
  return () => {
    isSilent = false
    clearTimeout(timer)
    stream.off('data', heard)
  }
}

function end(link: Pick<Link, 'client'> | null): void {
  if (link === null) return
  const { client } = link
  client.end().catch(() => {})
  // A silent server would never close its side.
  setTimeout(() => client.connection.stream.destroy(), POOLER_MS).unref()
}
