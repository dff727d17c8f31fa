// Checks names, passwords and tokens, and makes a wrong login cost time.
//
// A refusal comes half a second late, so that guessing is slow on each connection. Right logins never wait.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Counter, Metrics } from '../../base/metrics.ts'
import type { Ms } from '../../base/types.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import type { ClientProtocol } from '../../topology/route.ts'
import type { Audit } from '../audit.ts'
import { protectedMode } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { Account } from './account.ts'
import type { AclLog, AclLogEvent } from './acl-log.ts'
import type { Users } from './users.ts'

const DELAY_MS: Ms = 500
/** Refusals that wait. Beyond it the oldest comes early. */
const DELAYED_MAX = 4096
/** Shorter passwords are no tokens: a token has no name beside it, so it must not be guessed. */
const TOKEN_BYTES_MIN = 32
/** Place of a penalty among the waits of a session. */
const PENALTY = -2

export const wrongPassword = fail('WRONGPASS invalid username-password pair or user is disabled.')

/** What a client shows of itself. */
export type Credentials =
  /** The name has one character for each byte. */
  { readonly name: string; readonly password: Uint8Array } | { readonly token: Uint8Array }

/** Where a login came from, for ACL LOG. */
export type LoginSource = {
  /** The command or the protocol. */
  readonly object: string
  readonly context?: AclLogEvent['context']
  /** The client, as in CLIENT LIST. */
  readonly client: string
  /** The client's `host:port`. */
  readonly address: string
  readonly server: ClientProtocol
}

export class Logins {
  readonly #clock: Clock
  readonly #users: Users
  readonly #log: AclLog
  readonly #audit: Audit
  readonly #wake: (session: Session) => void
  readonly #wrong: Counter
  /** Refusals that wait, the oldest first. */
  readonly #delayed = new Map<() => void, Timer>()

  /** @param wake lets a session go on that had to wait */
  constructor(
    clock: Clock,
    metrics: Metrics,
    users: Users,
    log: AclLog,
    audit: Audit,
    wake: (session: Session) => void,
  ) {
    this.#clock = clock
    this.#users = users
    this.#log = log
    this.#audit = audit
    this.#wake = wake
    this.#wrong = metrics.counter('acl_denied_auth_total', 'Logins with a wrong name or password')
  }

  /** Finds the account by `judge.find`. A wrong login is counted, and noted in ACL LOG. */
  check(
    credentials: Credentials,
    source: LoginSource,
    judge: Pick<Logins, 'find'> = this,
  ): Account | ErrorReply {
    if (this.#users.isClosedTo(source.address)) return protectedMode
    const found = judge.find(credentials)
    if (found !== wrongPassword) return found
    this.#wrong.add()
    const { object, client, context = 'toplevel' } = source
    const username = 'name' in credentials ? credentials.name : ''
    this.#log.add({ reason: 'auth', context, object, username }, this.#clock.now(), () => client)
    const known = this.#users.find(username) === null ? null : username
    this.#audit.wrongLogin(known, object, source.address, source.server)
    return wrongPassword
  }

  /** @returns the account, or the refusal. `wrongPassword` is for `delay` or `punish` */
  find(credentials: Credentials): Account | ErrorReply {
    if (this.#users.isLoading) return this.#users.refusal
    return this.#accountOf(credentials) ?? wrongPassword
  }

  #accountOf(credentials: Credentials): Account | null {
    if ('name' in credentials) {
      return this.#users.withPassword(credentials.name, credentials.password)
    }
    const { token } = credentials
    return token.length < TOKEN_BYTES_MIN ? null : this.#users.withToken(token)
  }

  /** Calls `refuse` after the time that a wrong login costs. */
  delay(refuse: () => void): void {
    const [oldest] = this.#delayed.keys()
    if (oldest !== undefined && this.#delayed.size >= DELAYED_MAX) this.#refuse(oldest)
    this.#delayed.set(
      refuse,
      this.#clock.after(DELAY_MS, () => this.#refuse(refuse)),
    )
  }

  #refuse(refuse: () => void): void {
    this.#delayed.get(refuse)?.cancel()
    this.#delayed.delete(refuse)
    refuse()
  }

  /** For refusals that do not come late: the session takes no other command for as long. */
  penalize(session: Session, ms = DELAY_MS): void {
    if (this.isPenalized(session)) return
    session.waits.set(PENALTY, null)
    this.#clock.after(ms, () => {
      session.waits.delete(PENALTY)
      if (!session.closed) this.#wake(session)
    })
  }

  isPenalized(session: Session): boolean {
    return session.waits.has(PENALTY)
  }
}
