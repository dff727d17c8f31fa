// A script that has not ended yet, and what has to follow it.

import type { Sliced } from '../../base/sliced.ts'
import type { Reply } from '../replies/reply.ts'
import type { EndedRun, UndoableRun } from './undoable-run.ts'

export class PausedScript {
  readonly #run: UndoableRun
  readonly #slices: Sliced<EndedRun>
  readonly #end: (ended: EndedRun) => Reply
  readonly #followers: ((reply: Reply) => void)[] = []

  constructor(run: UndoableRun, end: (ended: EndedRun) => Reply) {
    this.#run = run
    this.#slices = run.rest()
    this.#end = end
  }

  /** Calls `follower` with the reply, after those that were added before. */
  onEnd(follower: (reply: Reply) => void): this {
    this.#followers.push(follower)
    return this
  }

  /**
   * Runs it for a few milliseconds.
   *
   * @param isUrgent it does not wait for memory that other scripts hold
   * @returns whether it has ended
   */
  resume(isUrgent: boolean): boolean {
    if (!isUrgent && this.#run.mustWait) return false
    const slice = this.#slices.next()
    if (slice.done !== true) return false
    const reply = this.#end(slice.value)
    for (const follower of this.#followers) follower(reply)
    return true
  }

  /** Nobody will call `resume` any more, so other scripts must not wait for it. */
  abandon(): void {
    this.#run.abandon()
  }
}
