// Members with scores that a command gathers for a new sorted set or for its reply, and the limit of that work.

import { limits } from '../../../base/limits.ts'
import type { Prng } from '../../prng.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import { failAtLimit } from '../../replies/reply.ts'
import type { VisitScored } from '../scored-entry.ts'
import { SortedSet } from '../sorted-set.ts'

export const tooMuch = failAtLimit(
  `ERR the command would go through more than ${limits.combinedMembersMax} members or ${limits.combinedBytesMax} bytes: use smaller sets or ranges`,
)

/** Whether a command that copies or looks up so many members, of `bytes` together, must be refused. */
export function isTooMuch(members: number, bytes: number): boolean {
  return members > limits.combinedMembersMax || bytes > limits.combinedBytesMax
}

export class Gathered {
  /** By the position of the member; NaN: it is left out. */
  readonly scores: number[] = []
  readonly #members = new BulksBuilder(0)

  readonly add: VisitScored = (bytes, from, to, score) => {
    this.#members.addBytes(bytes, from, to)
    this.scores.push(score)
  }

  /** Gives each member that is not left out the score that `change` returns. */
  update(change: (bytes: Buffer, from: number, to: number, score: number) => number): void {
    const { bytes, bounds } = this.#members
    for (const [i, score] of this.scores.entries())
      if (!Number.isNaN(score))
        this.scores[i] = change(bytes, bounds[2 * i] as number, bounds[2 * i + 1] as number, score)
  }

  /** Counts the members that are not left out, up to `limit`; 0: all. */
  count(limit: number): number {
    const count = this.scores.filter(score => !Number.isNaN(score)).length
    return Math.min(count, limit || count)
  }

  /** The members that are not left out. No two may be equal. */
  toSet(prng: Prng): SortedSet {
    const set = new SortedSet()
    this.update((bytes, from, to, score) => {
      set.add(bytes, from, to, score, prng)
      return score
    })
    return set
  }
}
