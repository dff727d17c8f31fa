// Opens a connection to the first server of the URL that accepts writes.

import { once } from 'node:events'
import { connect, type NetConnectOpts } from 'node:net'
import pg from 'pg'
import type { Ms } from '../base/types.ts'
import { DatabaseFailure, textOf } from './database-failure.ts'
import { addressesOf, type Host, hostsOf } from './database-hosts.ts'
import { DatabaseLogin, LoginFailure } from './database-login.ts'
import { DatabaseTls, TlsFailure } from './database-tls.ts'
import { type Environment, type Settings, settingsOf } from './database-url.ts'
import { refuse } from './url-parameters.ts'

const LONE_HOST_MS: Ms = 10_000
/** After a failover, rows flow again soon even if the first host is silent. */
const EACH_HOST_MS: Ms = 5_000
/** The addresses of a host share its default time, but each gets this much. */
const ADDRESS_MS_MIN: Ms = 2_000
const SECONDS_MAX = 32_767
const READ_ONLY =
  "SELECT pg_catalog.pg_is_in_recovery() AS standby, pg_catalog.current_setting('transaction_read_only') AS setting"
/** These classes of SQLSTATE say that a server cannot serve now: connection, resources and intervention. */
const UNAVAILABLE = /^(?:08|53|57)/
/** PostgreSQL and PgBouncer use these classes if they want a connection with TLS, or one without. */
const NOT_ADMITTED = /^(?:28|08)/

/** Opens a new connection to a server that accepts writes. @throws DatabaseFailure */
export type Dial = (() => Promise<pg.Client>) & {
  /** The schema that the URL gives to a table whose name has none. */
  readonly schema: string | null
}

/**
 * @param url empty: only the variables count
 * @throws OperationalError CONFIG
 */
export function dialerOf(
  url: string,
  environment: Environment,
  warn: (text: string) => void,
): Dial {
  const settings = settingsOf(url, environment, warn)
  const dialer = new Dialer(settings)
  return Object.assign(() => dialer.dial(), { schema: settings.schema })
}

class Dialer {
  readonly #settings: Settings
  readonly #hosts: readonly Host[]
  readonly #login: DatabaseLogin
  readonly #tls: DatabaseTls | null
  /** 0: the default applies. */
  readonly #timeoutMs: Ms
  readonly #idleMs: Ms

  constructor(settings: Settings) {
    this.#settings = settings
    this.#hosts = hostsOf(settings)
    this.#login = new DatabaseLogin(settings)
    const isPlain = settings.sslmode === 'disable' || this.#hosts.every(host => host.isSocket)
    this.#tls = isPlain ? null : new DatabaseTls(settings)
    this.#timeoutMs = durationOf(settings, 'connect_timeout')
    this.#idleMs = durationOf(settings, 'keepalives_idle')
  }

  async dial(): Promise<pg.Client> {
    const texts: string[] = []
    let refusal: unknown
    for (const host of this.#ordered(this.#hosts)) {
      const errors: unknown[] = []
      const client = await this.#tryHost(host, errors)
      if (client !== null) return client
      refusal = errors.findLast(error => error instanceof pg.DatabaseError) ?? refusal
      const why = [...new Set(errors.map(textOf))].join('; ')
      texts.push(`cannot connect to ${host.name}:${host.port} as ${this.#settings.user}: ${why}`)
      if (isFinal(errors.at(-1))) break
    }
    throw new DatabaseFailure(texts.join('; '), refusal)
  }

  #ordered<T>(items: readonly T[]): readonly T[] {
    if (this.#settings.load_balance_hosts !== 'random') return items
    const drawn = items.map(item => ({ item, lot: Math.random() }))
    return drawn.sort((a, b) => a.lot - b.lot).map(({ item }) => item)
  }

  /** @param errors gets the failure of each attempt */
  async #tryHost(host: Host, errors: unknown[]): Promise<pg.Client | null> {
    const note = (error: unknown): null => {
      errors.push(error)
      return null
    }
    const hostMs = this.#timeoutMs || (this.#hosts.length > 1 ? EACH_HOST_MS : LONE_HOST_MS)
    const addresses = (await within(hostMs, () => addressesOf(host)).catch(note)) ?? []
    const ms = this.#timeoutMs || Math.max(ADDRESS_MS_MIN, Math.round(hostMs / addresses.length))
    for (const address of this.#ordered(addresses)) {
      const client = await within(ms, async signal => {
        const [first, second] = this.#tlsChoices(address)
        try {
          return await this.#open(host, address, first, signal)
        } catch (error) {
          if (second === undefined || signal.aborted || !(error instanceof OtherWay)) throw error
          note(error.cause)
          return await this.#open(host, address, second, signal)
        }
      }).catch(error => note(error instanceof OtherWay ? error.cause : error))
      if (client !== null) return client
      if (isFinal(errors.at(-1)) && !host.isDefault) break
    }
    return null
  }

  #tlsChoices(address: NetConnectOpts): readonly [DatabaseTls | null, (DatabaseTls | null)?] {
    if ('path' in address) return [null]
    if (this.#settings.sslmode === 'allow') return [null, this.#tls]
    return this.#settings.sslmode === 'prefer' ? [this.#tls, null] : [this.#tls]
  }

  async #open(
    host: Host,
    address: NetConnectOpts,
    tls: DatabaseTls | null,
    signal: AbortSignal,
  ): Promise<pg.Client> {
    const keepAlive = this.#settings.keepalives !== '0'
    const plain = connect({ ...address, keepAlive, keepAliveInitialDelay: this.#idleMs })
    plain.on('error', () => {})
    signal.addEventListener('abort', () => plain.destroy())
    let socket = plain
    try {
      await once(plain, 'connect', { signal })
      socket = (await tls?.secure(plain, host.name, signal)) ?? plain
      const client = await this.#login.logIn(socket, host)
      const [{ standby, setting }] = (await client.query(READ_ONLY)).rows
      if (!standby && setting === 'off') return client
      // The server logs a connection that ends without a farewell.
      await client.end()
      throw new Error(standby ? 'the server is a read-only standby' : 'the server is read-only')
    } catch (error) {
      socket.destroy()
      plain.destroy()
      const lacksTls = tls !== null && socket === plain
      const isRefused = error instanceof pg.DatabaseError && NOT_ADMITTED.test(error.code ?? '')
      throw error instanceof TlsFailure || (isRefused && !lacksTls)
        ? new OtherWay('', { cause: error })
        : error
    }
  }
}

/** The server may admit a connection with TLS instead of one without, or the reverse. */
class OtherWay extends Error {}

/** As in libpq, a server that is there but fails the login or its verification ends the search. */
function isFinal(error: unknown): boolean {
  if (error instanceof pg.DatabaseError) return !UNAVAILABLE.test(error.code ?? '')
  return error instanceof LoginFailure || error instanceof TlsFailure
}

/** The signal is aborted only if the time runs out. */
function within<T>(ms: Ms, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController()
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new Error(`no answer within ${ms} ms (connect_timeout)`))
      controller.abort()
    }, ms)
    work(controller.signal)
      .finally(() => clearTimeout(timer))
      .then(resolve, reject)
  })
}

function durationOf(settings: Settings, name: 'connect_timeout' | 'keepalives_idle'): Ms {
  const seconds = Number(settings[name])
  if (Number.isNaN(seconds)) refuse(`${name} must be a number of seconds`)
  return Math.round(1_000 * Math.min(Math.max(seconds, 0), SECONDS_MAX))
}
