// Slows down the commands that add data while streams move to disk more slowly than they grow.
//
// Such a command holds its session, so its server reads no further. Sessions take turns, and all others go on.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Counter } from '../../base/metrics.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import type { BrokerPorts } from '../ports.ts'
import type { Session } from '../sessions/session.ts'
import type { Request } from './request.ts'

/** Then the command goes on, to be taken or refused, well before clients give up. */
const WAIT_MS_MAX: Ms = 2_000
const CHECK_MS: Ms = 5
/** Unused time that is made up for, because timers are late. */
const BURST_MS: Ms = 20
/** The most that one command delays the next. The rate may be far higher by then. */
const COST_MS_MAX: Ms = 500

type Waiting = { readonly shard: ShardId; readonly bytes: number; readonly until: Ms }

export class WritePacer {
  readonly #clock: Clock
  readonly #bytesPerMs: (shard: ShardId) => number
  readonly #wake: (session: Session) => void
  readonly #paced: Counter
  /** In order, and at most one of each session. */
  readonly #waiting = new Map<Request, Waiting>()
  /** When the next command may go. Monotonic. */
  #nextAt: Ms = 0
  #timer: Timer | null = null

  /** @param wake lets a session try its held command again */
  constructor({ clock, metrics, writeBytesPerMs }: BrokerPorts, wake: (session: Session) => void) {
    this.#clock = clock
    this.#bytesPerMs = writeBytesPerMs ?? (() => Infinity)
    this.#wake = wake
    const help = 'Commands that waited because streams grew faster than they moved to disk.'
    this.#paced = metrics.counter('writes_paced_total', help)
  }

  /**
   * Holds `request` until it is its turn.
   *
   * @param bytes that it adds to `shard`; 0: it waits only while memory is full
   * @returns whether it does
   */
  holds(request: Request, shard: ShardId, bytes: number): boolean {
    // Its session has gone on, and may hold another command by now.
    if (request.isSetAside) return false
    const rate = this.#bytesPerMs(shard)
    // Each reply to an earlier command of its session makes it try again.
    if (!(request.isRetry && this.#waiting.has(request))) {
      if (rate === Infinity || request.isPaced) return false
      if (bytes === 0 && rate > 0) return false
      const now = this.#clock.monotonic()
      request.isPaced = this.#waiting.size === 0 && this.#admits(now, bytes, rate)
      if (request.isPaced) return false
      this.#waiting.set(request, { shard, bytes, until: now + WAIT_MS_MAX })
      this.#paced.add()
      this.#checkLater()
    }
    request.hold()
    return true
  }

  #admits(now: Ms, bytes: number, rate: number): boolean {
    if (rate === Infinity) return true
    if (rate === 0 || now < this.#nextAt) return false
    this.#nextAt = Math.max(this.#nextAt, now - BURST_MS) + Math.min(bytes / rate, COST_MS_MAX)
    return true
  }

  #checkLater(): void {
    this.#timer ??= this.#clock.after(CHECK_MS, () => {
      this.#timer = null
      this.#release()
      if (this.#waiting.size > 0) this.#checkLater()
    })
  }

  #release(): void {
    const now = this.#clock.monotonic()
    for (const [request, { shard, bytes, until }] of this.#waiting) {
      const { session } = request
      if (session.held === request) {
        if (!this.#admits(now, bytes, this.#bytesPerMs(shard)) && now < until) return
        request.isPaced = true
        this.#wake(session)
      }
      this.#waiting.delete(request)
    }
  }
}
