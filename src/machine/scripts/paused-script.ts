// A script that has not ended yet.

import type { Sliced } from '../../base/sliced.ts'
import { PausedCommand } from '../paused-command.ts'
import type { Reply } from '../replies/reply.ts'
import type { EndedRun, UndoableRun } from './undoable-run.ts'

export abstract class PausedScript extends PausedCommand<Reply> {
  /** See `UndoableRun.repair`. */
  abstract readonly repair: UndoableRun['repair']

  /**
   * Runs it for a few milliseconds.
   *
   * @param isUrgent it does not wait for memory that other scripts hold
   * @returns whether it has ended
   */
  abstract override resume(isUrgent: boolean): boolean

  /** Nobody will call `resume` any more, so other scripts must not wait for it. */
  abstract override abandon(): void
}

/** A node's first script, which begins once Lua is ready. */
export class FirstScript extends PausedScript {
  readonly #prepare: () => boolean
  readonly #begin: () => Reply | PausedScript
  #begun: PausedScript | null = null

  /** @param prepare does a slice of that work, and returns false if none was left */
  constructor(prepare: () => boolean, begin: () => Reply | PausedScript) {
    super()
    this.#prepare = prepare
    this.#begin = begin
  }

  get repair(): UndoableRun['repair'] {
    return this.#begun?.repair ?? null
  }

  resume(isUrgent: boolean): boolean {
    if (this.#begun !== null) return this.#begun.resume(isUrgent)
    if (this.#prepare()) return false
    const outcome = this.#begin()
    if (!(outcome instanceof PausedScript)) return this.end(outcome)
    this.#begun = outcome.onEnd(reply => void this.end(reply))
    return false
  }

  abandon(): void {
    this.#begun?.abandon()
  }
}

export class LongScript extends PausedScript {
  readonly #run: UndoableRun
  readonly #slices: Sliced<EndedRun>
  readonly #end: (ended: EndedRun) => Reply

  constructor(run: UndoableRun, end: (ended: EndedRun) => Reply) {
    super()
    this.#run = run
    this.#slices = run.rest()
    this.#end = end
  }

  get repair(): UndoableRun['repair'] {
    return this.#run.repair
  }

  resume(isUrgent: boolean): boolean {
    if (!isUrgent && (this.#run.mustWait || this.repair?.isReady === false)) return false
    const slice = this.#slices.next()
    return slice.done === true && this.end(this.#end(slice.value))
  }

  abandon(): void {
    this.#run.abandon()
  }
}
