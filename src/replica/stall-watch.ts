// Notices when a leader's shard takes no renewals: its process is paused, or its entries wait for a disk, a majority or
// a long command. Only an entry can end a lease, so it is enough to tell the replicas before the next one.

import type { Clock } from '../base/clock.ts'
import { STALL_LEVEL } from '../base/level.ts'
import { payloadLevel } from '../base/payload.ts'
import { type Stall, stallEntry } from '../base/stall.ts'
import type { Index, Ms } from '../base/types.ts'

/** In election timeouts. An idle node ticks twice in each, so a shorter gap is no pause. */
const STALLED_AFTER = 0.75
/** After a stall, workers get as long again to renew, within these bounds. They may have to find another node. */
const GRACE_MS_MIN: Ms = 1_000
const GRACE_MS_MAX: Ms = 5_000
/** A stall that goes on is told again once it has grown by this much. */
const NEWS_MS: Ms = 250

/** Commands that wait to be proposed count as one more entry. */
type Log = { applied(): Index; end(): Index }

/** The watch keeps monotonic times, and tells the replicas Unix times. */
export class StallWatch {
  readonly #clock: Pick<Clock, 'monotonic' | 'now'>
  readonly #log: Log
  readonly #limitMs: Ms
  #lookedAt = Number.POSITIVE_INFINITY
  /** The end of the log at an earlier look, until that entry is applied. */
  #awaited: { readonly index: Index; readonly since: Ms } | null = null
  /**
   * The last stall, and those whose grace it has cut short. Earlier ones are dropped, or a shard that stalls again and
   * again would never end the lease of a dead worker.
   */
  #recent: Stall[] = []
  #toldUntil = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'monotonic' | 'now'>, log: Log, electionMs: Ms) {
    this.#clock = clock
    this.#log = log
    this.#limitMs = STALLED_AFTER * electionMs
  }

  /** The leadership has changed. An election gives leases its own grace. */
  reset(): void {
    this.#lookedAt = Number.POSITIVE_INFINITY
    this.#awaited = null
    this.#recent = []
    this.#toldUntil = Number.NEGATIVE_INFINITY
  }

  /** To be called at each tick of a leader. @returns the time */
  look(): Ms {
    const now = this.#clock.monotonic()
    const from = Math.min(this.#lookedAt, this.#awaited?.since ?? now)
    const [applied, end] = [this.#log.applied(), this.#log.end()]
    if (now - from > this.#limitMs) {
      const until = now + Math.min(Math.max(now - from, GRACE_MS_MIN), GRACE_MS_MAX)
      const earlier = this.#recent.filter(each => each.from !== from && each.until > from)
      this.#recent = [...earlier, { from, until }]
    }
    if (applied >= Math.min(end, this.#awaited?.index ?? 0))
      this.#awaited = applied < end ? { index: end, since: now } : null
    this.#lookedAt = now
    return now
  }

  /** Proposes `payload`, after the news of a stall if there is any. @param propose returns whether Raft takes them */
  propose(payload: Buffer, propose: (payloads: Buffer[]) => boolean): boolean {
    const now = this.look()
    const until = this.#recent.reduce((most, each) => Math.max(most, each.until), 0)
    const isNews = until > now && until >= this.#toldUntil + NEWS_MS
    if (!isNews || payloadLevel(payload) < STALL_LEVEL) return propose([payload])
    // The payload may have been sealed before the stall, so its time is not the present one.
    const offset = this.#clock.now() - now
    const stall = { from: (this.#recent[0] as Stall).from + offset, until: until + offset }
    if (!propose([stallEntry(payload, stall), payload])) return false
    this.#toldUntil = until
    return true
  }
}
