// The time that this node may spend on searching long names of channels for patterns.
//
// One name may meet thousands of patterns, and one turn thousands of names, of which nobody can be asked to wait. So
// all of them share a budget, which grows back with time. Ordinary names take nothing from it (machine/glob.ts).

import type { Clock } from '../../base/clock.ts'
import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import type { Glob } from '../../machine/glob.ts'

/** Nanoseconds that it gains in a millisecond: a quarter of the time. */
const GAIN = 250_000

export class MatchTime {
  /** See `MatchBudget`. */
  matchLeft: number = limits.matchWorkMax
  readonly #clock: Pick<Clock, 'monotonic'>
  #gainedAt: Ms = 0

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock
  }

  /** @returns null: there is no time to find out */
  matches(glob: Glob, name: string): boolean | null {
    if (this.matchLeft < limits.matchWorkMax) this.#gain()
    const wasWhole = this.matchLeft === limits.matchWorkMax
    const matches = glob.matchesWithin(name, this)
    if (wasWhole && this.matchLeft < limits.matchWorkMax) this.#gainedAt = this.#clock.monotonic()
    return matches
  }

  #gain(): void {
    const now = this.#clock.monotonic()
    const gained = Math.max(0, this.matchLeft) + (now - this.#gainedAt) * GAIN
    this.matchLeft = Math.min(gained, limits.matchWorkMax)
    this.#gainedAt = now
  }
}
