// A script that has not ended yet.

import type { Sliced } from '../../base/sliced.ts'
import { PausedCommand } from '../paused-command.ts'
import type { Reply } from '../replies/reply.ts'
import type { EndedRun, UndoableRun } from './undoable-run.ts'

export class PausedScript extends PausedCommand<Reply> {
  readonly #run: UndoableRun
  readonly #slices: Sliced<EndedRun>
  readonly #end: (ended: EndedRun) => Reply

  constructor(run: UndoableRun, end: (ended: EndedRun) => Reply) {
    super()
    this.#run = run
    this.#slices = run.rest()
    this.#end = end
  }

  /** See `UndoableRun.repair`. */
  get repair(): UndoableRun['repair'] {
    return this.#run.repair
  }

  /**
   * Runs it for a few milliseconds.
   *
   * @param isUrgent it does not wait for memory that other scripts hold
   * @returns whether it has ended
   */
  resume(isUrgent: boolean): boolean {
    if (!isUrgent && (this.#run.mustWait || this.repair?.isReady === false)) return false
    const slice = this.#slices.next()
    return slice.done === true && this.end(this.#end(slice.value))
  }

  /** Nobody will call `resume` any more, so other scripts must not wait for it. */
  abandon(): void {
    this.#run.abandon()
  }
}
