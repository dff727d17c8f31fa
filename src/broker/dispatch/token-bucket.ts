// Limits a rate: so many units may pass in a second, and as many at once after a pause.

import type { Ms } from '../../base/types.ts'

export class TokenBucket {
  /** Units that may pass. Below 0: more have passed, and time has to make up for them. */
  #left = Number.POSITIVE_INFINITY
  #at: Ms = 0

  /**
   * Units that may pass now. One that is larger may pass as long as there are any.
   *
   * @param perSecond above 0
   * @param now       monotonic
   */
  left(perSecond: number, now: Ms): number {
    const gained = ((now - this.#at) / 1000) * perSecond
    this.#left = Math.min(perSecond, this.#left + gained)
    this.#at = now
    return this.#left
  }

  take(units: number): void {
    this.#left -= units
  }
}
