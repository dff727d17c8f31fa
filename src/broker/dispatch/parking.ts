// Commands that wait for their shard to have a leader.
//
// Elections are short, but many clients give up when they get CLUSTERDOWN. So a command waits for a second before that.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { clusterDown } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { Request } from './request.ts'

/** How long a command waits before CLUSTERDOWN. */
const PARK_MS: Ms = 1_000
/** Parked commands are retried at this interval if no leader changes, to find those that have waited long enough. */
const RETRY_MS: Ms = 50
/** Least and most time after which a client that gets CLUSTERDOWN at once is told to try again. */
const ADVICE_MS = { min: 5, max: 100 } as const

export class Parking {
  readonly #clock: Clock
  readonly #wake: (session: Session) => void
  readonly #sessions = new Set<Session>()
  #timer: Timer | null = null
  /** When a leader or the map changed last. Monotonic. */
  #changedAt: Ms = Number.NEGATIVE_INFINITY

  /** @param wake lets a session try its held command again */
  constructor(clock: Clock, wake: (session: Session) => void) {
    this.#clock = clock
    this.#wake = wake
  }

  /**
   * Holds a command until its shard has a leader. Sessions without an order get CLUSTERDOWN at once.
   *
   * @returns null: it is held; CLUSTERDOWN: it has waited long enough
   */
  park(request: Request): ErrorReply | null {
    const { session } = request
    const now = this.#clock.monotonic()
    if (!session.ordered) {
      // A handover takes a few milliseconds. The longer there is no leader, the longer the client waits.
      const retryMs = Math.min(
        Math.max(Math.ceil(now - this.#changedAt), ADVICE_MS.min),
        ADVICE_MS.max,
      )
      return { ...clusterDown, retryMs }
    }
    session.parkedUntil ??= now + PARK_MS
    if (now >= session.parkedUntil) return clusterDown
    request.hold()
    this.#sessions.add(session)
    this.#timer ??= this.#clock.after(RETRY_MS, () => {
      this.#timer = null
      this.#retry()
    })
    return null
  }

  /** A leader or the map has changed. */
  changed(): void {
    this.#changedAt = this.#clock.monotonic()
    this.#retry()
  }

  /** Lets all parked commands try again. Those that still find no leader are parked again. */
  #retry(): void {
    for (const session of this.#sessions) this.#wake(session)
    this.#sessions.clear()
  }
}
