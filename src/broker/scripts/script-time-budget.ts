// Limits the time that one pass of the event loop spends on scripts without keys, which run outside the log, and on
// compilations. A pipeline of them would hold the node for minutes.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { Session } from '../sessions/session.ts'

/** After this time the next commands wait for the next pass. */
const SLICE_MS: Ms = 5
/** The commands of a transaction cannot wait. After this time they are refused. */
const PASS_MS_MAX: Ms = 250

/** See request.ts. */
type Request = { readonly session: Session; readonly isSetAside: boolean; hold(): void }

export class ScriptTimeBudget {
  readonly #clock: Clock
  readonly #wake: (session: Session) => void
  readonly #held = new Set<Session>()
  #spent: Ms = 0
  #timer: Timer | null = null

  /** @param wake lets a session try its held command again */
  constructor(clock: Clock, wake: (session: Session) => void) {
    this.#clock = clock
    this.#wake = wake
  }

  /** Whether even a command that cannot wait must not run now. */
  get isExceeded(): boolean {
    return this.#spent >= PASS_MS_MAX
  }

  /** Holds the request until the next pass, if the time of this one is over. @returns whether it does */
  holds(request: Request): boolean {
    if (this.#spent < SLICE_MS || request.isSetAside) return false
    request.hold()
    this.#held.add(request.session)
    return true
  }

  /** Does `work` and counts its time. */
  timed<T>(work: () => T): T {
    const since = this.#clock.monotonic()
    const result = work()
    this.#spent += this.#clock.monotonic() - since
    this.#timer ??= this.#clock.after(1, () => this.#nextPass())
    return result
  }

  #nextPass(): void {
    this.#timer = null
    this.#spent = 0
    // The first one had the last slice, so it goes last.
    const [first, ...others] = this.#held
    this.#held.clear()
    if (first !== undefined) for (const session of [...others, first]) this.#wake(session)
  }
}
