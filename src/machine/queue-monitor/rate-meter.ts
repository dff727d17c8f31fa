// Counts the entries that pass one place, and gives their rate. It has no timer. Not part of the state.

import type { Ms } from '../../base/types.ts'

/** Entries are counted in periods of this length. */
const PERIOD_MS: Ms = 5_000
const SECOND_MS: Ms = 1_000

/** Numbers the periods. Flows share it, so that counting reads only small integers of the flow itself. */
export class Periods {
  /** When the counting began, Unix ms. Period 0 begins there. */
  readonly origin: Ms
  #lastTime: Ms
  #lastPeriod = 0

  constructor(origin: Ms) {
    this.origin = origin
    this.#lastTime = origin
  }

  at(now: Ms): number {
    if (now !== this.#lastTime) {
      this.#lastTime = now
      this.#lastPeriod = Math.floor((now - this.origin) / PERIOD_MS) | 0
    }
    return this.#lastPeriod
  }
}

export class RateMeter {
  total = 0
  /** Entries per second between the last two calls of `endStep`. */
  stepRate = 0
  readonly #periods: Periods
  /** Number of the period that `#current` counts. */
  #period = 0
  #current = 0
  #previous = 0
  #totalAtStep = 0

  constructor(periods: Periods) {
    this.#periods = periods
  }

  add(count: number, now: Ms): void {
    const period = this.#periods.at(now)
    const ahead = period - this.#period
    // The time of an entry may be a little behind. More than a period is a clock that was set back.
    if (ahead > 0 || ahead < -1) {
      this.#previous = ahead === 1 ? this.#current : 0
      this.#current = 0
      this.#period = period
    }
    this.#current += count
    this.total += count
  }

  /** Entries per second in the last five seconds. A period that began before them counts with its share. */
  rate(now: Ms): number {
    const age = now - this.#periods.origin
    const passed = age / PERIOD_MS - this.#period
    if (passed >= 2 || passed < -1) return 0
    const count =
      passed >= 1
        ? this.#current * (2 - passed)
        : this.#current + this.#previous * (1 - Math.max(0, passed))
    return perSecond(count, Math.min(Math.abs(age), PERIOD_MS))
  }

  /** Ends a step of the history, which has lasted `elapsed`. */
  endStep(elapsed: Ms): void {
    this.stepRate = perSecond(this.total - this.#totalAtStep, elapsed)
    this.#totalAtStep = this.total
  }
}

/** Less than a second counts as one, so that the first entries do not look like a flood. */
function perSecond(count: number, elapsed: Ms): number {
  return (count * SECOND_MS) / Math.max(SECOND_MS, elapsed)
}
