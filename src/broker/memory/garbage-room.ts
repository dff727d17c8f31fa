// Decides how much garbage may pile up between two full collections.
//
// On its own the engine allows a small heap as little as 15 MiB. At full load that is five collections a second.

import type { Ms } from '../../base/types.ts'

const PERCENTS = [200, 100]
/** Live data is taken to be the least that was in use for one to two such periods. */
const PERIOD_MS: Ms = 1_000

export class GarbageRoom {
  #least = Number.POSITIVE_INFINITY
  #leastBefore = Number.POSITIVE_INFINITY
  #periodEnd: Ms = 0

  /**
   * @param used  bytes in use now, garbage included
   * @param limit bytes that garbage should not take memory beyond
   * @returns by how many percent of the live data; 0: there is no room to spare
   */
  percent(now: Ms, used: number, limit: number): number {
    if (now >= this.#periodEnd) {
      this.#leastBefore = now < this.#periodEnd + PERIOD_MS ? this.#least : used
      this.#least = used
      this.#periodEnd = now + PERIOD_MS
    }
    this.#least = Math.min(this.#least, used)
    const live = Math.min(this.#least, this.#leastBefore)
    if (used >= limit) return 0
    return PERCENTS.find(percent => live * (1 + percent / 100) <= limit) ?? 0
  }
}
