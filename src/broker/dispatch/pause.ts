// CLIENT PAUSE: until when commands are held, and which sessions hold one. The gate decides which commands to hold.
//
// A later pause may extend and widen the current one. It never shortens it.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { Session } from '../sessions/session.ts'

/** The longest single timer: timers count milliseconds in 31 bits. */
const TIMER_MS_MAX: Ms = 86_400_000

export class Pause {
  readonly #clock: Clock
  readonly #wake: (session: Session) => void
  readonly #sessions = new Set<Session>()
  #scope: 'none' | 'write' | 'all' = 'none'
  /** Monotonic. */
  #until: Ms = 0
  #timer: Timer | null = null

  /** @param wake lets a session try its held command again */
  constructor(clock: Clock, wake: (session: Session) => void) {
    this.#clock = clock
    this.#wake = wake
  }

  /** Which commands are held now. */
  get scope(): 'none' | 'write' | 'all' {
    return this.#scope
  }

  begin(duration: Ms, all: boolean): void {
    this.#until = Math.max(this.#until, this.#clock.monotonic() + duration)
    if (all) this.#scope = 'all'
    else if (this.#scope === 'none') this.#scope = 'write'
    this.#timer?.cancel()
    const left = this.#until - this.#clock.monotonic()
    this.#timer = this.#clock.after(Math.min(left, TIMER_MS_MAX), () => this.#endIfDue())
  }

  end(): void {
    this.#scope = 'none'
    this.#until = 0
    this.#timer?.cancel()
    this.#timer = null
    const sessions = [...this.#sessions]
    this.#sessions.clear()
    for (const session of sessions) this.#wake(session)
  }

  /** `session` holds a command until the end of the pause. */
  add(session: Session): void {
    this.#sessions.add(session)
  }

  has(session: Session): boolean {
    return this.#sessions.has(session)
  }

  remove(session: Session): void {
    this.#sessions.delete(session)
  }

  #endIfDue(): void {
    if (this.#clock.monotonic() >= this.#until) this.end()
    else this.begin(0, false)
  }
}
