// How much work one command may make for the rights of its user. They are asked before any other limit.
//
// A command may have a million keys, a user hundreds of patterns, and a pattern may take a while for a long key. Only
// their product matters, so it is counted.

import { limits } from '../../base/limits.ts'

export class AclBudget {
  /** A step is the comparison of a key with a pattern whose only `*` is its last character: some 15 ns. */
  #left = 0

  /** The next command. */
  begin(): void {
    this.#left = limits.rightsStepsMax
  }

  /** @returns false: it is too much, and the command must be refused */
  spend(steps: number): boolean {
    this.#left -= steps
    return this.#left >= 0
  }

  /** Steps since `begin`. */
  get spent(): number {
    return limits.rightsStepsMax - this.#left
  }

  get isSpent(): boolean {
    return this.#left < 0
  }
}

/** Of the command that is judged now. */
export const aclBudget = new AclBudget()
