// Closes the RESP connections of a node that has stopped leading, as Sentinel does. Their clients then look again.
//
// A connection first gets the replies that are still to come, so that a write which was committed is not sent again.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { Session } from '../sessions/session.ts'

const CHECK_MS: Ms = 10
/** How long a connection may wait for its replies. A write is in doubt sooner. */
const REPLY_TIMEOUT_MS: Ms = 3_000
const REASON = 'this node is no longer the leader'

export class FormerClients {
  readonly #clock: Clock
  readonly #kill: (session: Session, reason: string) => void
  /** With the time at which they are closed at the latest. Monotonic. */
  readonly #sessions = new Map<Session, Ms>()
  #timer: Timer | null = null

  constructor(clock: Clock, kill: (session: Session, reason: string) => void) {
    this.#clock = clock
    this.#kill = kill
  }

  /** Whether `session` is about to be closed. */
  has(session: Session): boolean {
    return this.#sessions.size > 0 && this.#sessions.has(session)
  }

  add(sessions: Iterable<Session>): void {
    const until = this.#clock.monotonic() + REPLY_TIMEOUT_MS
    for (const session of sessions) if (!this.has(session)) this.#sessions.set(session, until)
    this.#closeAnswered()
  }

  #closeAnswered(): void {
    const now = this.#clock.monotonic()
    for (const [session, until] of this.#sessions) {
      if (!session.closed && session.unanswered > 0 && now < until) continue
      this.#sessions.delete(session)
      if (!session.closed) this.#kill(session, REASON)
    }
    if (this.#sessions.size === 0) return
    this.#timer ??= this.#clock.after(CHECK_MS, () => {
      this.#timer = null
      this.#closeAnswered()
    })
  }
}
