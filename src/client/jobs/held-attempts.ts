// The attempts of a worker whose outcomes no node has confirmed yet.
//
// The attempts of a series are kept together, which saves making their tokens until the node names a single job.

import { fillPattern, type TokenSeries } from '../../base/id-series.ts'
import { TurnoverMap } from '../../base/turnover-map.ts'
import type { Attempt } from './attempt.ts'
import type { LeasedSeries } from './leased-job.ts'

/** A confirmed attempt is null, and `left` counts the others. */
type HeldSeries = { readonly first: number; readonly attempts: (Attempt | null)[]; left: number }

export class HeldAttempts {
  readonly #byToken = new TurnoverMap<string, Attempt>()
  readonly #byPattern = new TurnoverMap<string, HeldSeries>()

  get isEmpty(): boolean {
    return this.#byToken.size + this.#byPattern.size === 0
  }

  add(attempt: Attempt): void {
    this.#byToken.set(attempt.leased.token, attempt)
  }

  /** Takes over `attempts`. */
  addSeries({ common, first }: LeasedSeries, attempts: Attempt[]): void {
    this.#byPattern.set(common.token, { first, attempts, left: attempts.length })
  }

  get(token: string): Attempt | undefined {
    if (!this.#byToken.has(token)) this.#dissolveSeries()
    return this.#byToken.get(token)
  }

  all(): Attempt[] {
    return [...this.#byToken.values(), ...this.#inSeries()]
  }

  confirm(token: string): void {
    if (this.#byToken.delete(token)) return
    this.#dissolveSeries()
    this.#byToken.delete(token)
  }

  confirmSeries({ pattern, first, count }: TokenSeries): void {
    const series = this.#byPattern.get(pattern)
    for (let number = first; number < first + count; number += 1) {
      if (series === undefined) this.#byToken.delete(fillPattern(pattern, number))
      else if (series.attempts[number - series.first]) {
        series.attempts[number - series.first] = null
        series.left -= 1
      }
    }
    if (series?.left === 0) this.#byPattern.delete(pattern)
  }

  *#inSeries(): Generator<Attempt> {
    for (const { attempts } of this.#byPattern.values())
      for (const attempt of attempts) if (attempt !== null) yield attempt
  }

  #dissolveSeries(): void {
    for (const attempt of this.#inSeries()) this.add(attempt)
    this.#byPattern.clear()
  }
}
