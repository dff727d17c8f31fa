// Whether a leader can rely on the table of scripts that its shard has applied.
//
// EVAL is proposed without its text if the shard has the script. That is safe only while no entry under way can remove
// one: no SCRIPT FLUSH, no new text that takes the place of an old one, and no entry of an earlier leader. A read that
// waits for all earlier writes shows that these are applied. Until then EVAL carries its text.

import type { Term } from '../../base/types.ts'
import { afterProposed } from '../../replica/after-proposed.ts'
import type { ReplicaPort } from '../ports.ts'

export class ScriptCacheGuard {
  readonly #replica: ReplicaPort
  /** The term in which nothing under way removes a script; 0: none. */
  #validIn: Term = 0
  #invalidations = 0
  #isRevalidating = false

  constructor(replica: ReplicaPort) {
    this.#replica = replica
  }

  /** Whether a command that is proposed now finds every script that the applied state has. */
  get isValid(): boolean {
    return this.#validIn === this.#replica.term
  }

  /** To be called with each proposal that may remove a script. */
  invalidate(): void {
    this.#validIn = 0
    this.#invalidations += 1
  }

  /** Finds out whether the doubts are over. All commands for which `doubt` was called must be proposed. */
  revalidate(): void {
    if (this.#isRevalidating) return
    this.#isRevalidating = true
    const { term } = this.#replica
    const doubts = this.#invalidations
    afterProposed(this.#replica.requests, isApplied => {
      this.#isRevalidating = false
      if (isApplied && doubts === this.#invalidations) this.#validIn = term
    })
  }
}
