// How much of one node's memory the tails of streams may take: the sealed blocks that could move to disk.
//
// Longer tails make fewer files, so they get what other data leaves. All figures are parts of the node's data limit.

import type { Ms } from '../../base/types.ts'

/** Below this use, no tail is closed early. */
export const ROOMY_SHARE = 1 / 2
/** Tails give way to keep the use below this. The rest is for garbage, and for writes while the disk lags. */
export const TARGET_SHARE = 3 / 4
/** A snapshot keeps the tails that are closed meanwhile, so they must not be most of the memory. */
const TAILS_MAX = 1 / 3
/** With less, even a few busy streams would make tiny files. */
const TAILS_MIN = 1 / 16
export const TAILS_WHEN_FULL = 1 / 64
/** Garbage counts as used, so other data is taken to be the least of one to two such periods. */
const PERIOD_MS: Ms = 10_000

export class TailBudget {
  #least = Infinity
  #leastBefore = Infinity
  #periodEnd: Ms = 0
  #used = -1

  /** What is in use besides tails and garbage. */
  get other(): number {
    return Math.min(this.#least, this.#leastBefore)
  }

  /** @returns what tails may take */
  update(now: Ms, used: number, tails: number, isFull: boolean): number {
    const other = Math.max(0, used - tails)
    if (now >= this.#periodEnd || isFull) {
      this.#leastBefore = isFull || now >= this.#periodEnd + PERIOD_MS ? other : this.#least
      this.#least = other
      this.#periodEnd = now + PERIOD_MS
    }
    // An old reading of the memory does not include the newest tails.
    if (used !== this.#used) this.#least = Math.min(this.#least, other)
    this.#used = used
    if (isFull) return TAILS_WHEN_FULL
    const left = Math.min(TAILS_MAX, TARGET_SHARE - this.other)
    return Math.max(TAILS_MIN, left, ROOMY_SHARE - this.other)
  }
}
