// Events per second, as a mean over the last 1.6 seconds.

import type { Ms } from '../../base/types.ts'

const SAMPLE_EVERY_MS: Ms = 100
/** As in Redis. */
const SAMPLES = 16

/** The rate of a counter. */
export class Rate {
  readonly #samples = new Float64Array(SAMPLES)
  #next = 0
  #at: Ms
  #total = 0

  constructor(now: Ms) {
    this.#at = now
  }

  /** Takes a sample every 100 ms. It may be called more often. */
  sample(now: Ms, total: number): void {
    const elapsed = now - this.#at
    if (elapsed < SAMPLE_EVERY_MS) return
    // The counter restarts with CONFIG RESETSTAT.
    this.#samples[this.#next] = (Math.max(0, total - this.#total) * 1000) / elapsed
    this.#next = (this.#next + 1) % SAMPLES
    this.#at = now
    this.#total = total
  }

  get perSecond(): number {
    let sum = 0
    for (const sample of this.#samples) sum += sample
    return sum / SAMPLES
  }
}
