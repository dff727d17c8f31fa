// How long a consumer or a subscription goes on although nodes refuse its user. A node may be behind the others, and
// learn of a new password or a new right later.

import { getOrMake } from '../../base/get-or-make.ts'
import type { RefusedError } from '../errors.ts'

export class Refusals {
  readonly #limitMs: number
  /** Since when each node has refused every call. */
  readonly #since = new Map<string, number>()

  constructor(limitMs: number) {
    this.#limitMs = limitMs
  }

  /**
   * Takes the outcome of a call to the node at `address`.
   *
   * @param refusal null: the call began, or failed for another reason
   * @returns the refusal once it has lasted for `limitMs`
   */
  record(address: string, refusal: RefusedError | null): RefusedError | null {
    if (refusal === null) {
      this.#since.delete(address)
      return null
    }
    const now = performance.now()
    const since = getOrMake(this.#since, address, () => now)
    return now - since < this.#limitMs ? null : refusal
  }
}
