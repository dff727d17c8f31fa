// Repeats a forwarded command while its shard has no leader that takes it, for a bounded time.
//
// A search begins with the first refusal. Its owner decides when a later refusal begins a new search.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'

/** How long one search lasts. An election takes up to two seconds. */
export const LEADER_TIMEOUT_MS: Ms = 3_000
const RETRY_MS: Ms = 50

export class LeaderRetry {
  readonly #clock: Clock
  /** When the search ends; null: none has begun. Monotonic. */
  #deadline: Ms | null = null
  #timer: Timer | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether the search ended so long ago that the last attempt must have waited for data at a leader. */
  get isStale(): boolean {
    return this.#deadline !== null && this.#clock.monotonic() > this.#deadline + LEADER_TIMEOUT_MS
  }

  /** A leader was found, so the next refusal begins a new search. */
  reset(): void {
    this.#deadline = null
  }

  /**
   * Calls `attempt` after a pause.
   *
   * @param isRedirect the refusal has named a leader. If it is the first of the search, there is no pause
   * @returns false: the search has timed out, and `attempt` is not called
   */
  schedule(attempt: () => void, isRedirect = false): boolean {
    const now = this.#clock.monotonic()
    const delay = isRedirect && this.#deadline === null ? 0 : RETRY_MS
    this.#deadline ??= now + LEADER_TIMEOUT_MS
    if (now >= this.#deadline) return false
    this.#timer = this.#clock.after(delay, attempt)
    return true
  }

  /** Cancels the scheduled attempt. The time of the search keeps running. */
  cancel(): void {
    this.#timer?.cancel()
    this.#timer = null
  }
}
