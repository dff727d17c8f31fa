// A transaction while it is applied: its commands run with no others between them, and each sees the changes of those
// before it. A failed command does not undo the others.

import { assert } from '../base/assert.ts'
import type { TransactionHead } from '../base/transaction.ts'
import { Wait } from '../base/wait.ts'
import type { ApplyContext } from './command.ts'
import { PausedCommand } from './paused-command.ts'
import { array, EMPTY_ARRAY, NULL_ARRAY, type Reply } from './replies/reply.ts'
import { SharedWork } from './scripts/shared-work.ts'

/** Runs the commands of a transaction. */
export interface TransactionSteps {
  /** Whether the last command may have taken long, so that the next one has to wait. */
  readonly mustPause: boolean
  /** Parses the command that begins at `position` of the entry. @returns where it ends */
  parseAt(position: number): number
  /** Runs that command, which may also be a read. */
  runParsed(at: ApplyContext): Reply | Wait | PausedCommand
}

export class TransactionRun {
  /** Keeps its reply for the producer that sent it; null: no producer. */
  keep: ((reply: Reply) => void) | null = null
  /** Null: it has met no script so far. */
  scriptWork: SharedWork | null = null
  readonly #at: ApplyContext
  readonly #replies: Reply[] = []
  /** Commands still to run, and where the next one begins. */
  #left: number
  #position: number
  readonly #end: number

  constructor({ count, start, end }: TransactionHead, at: ApplyContext) {
    this.#at = at
    this.#left = count
    this.#position = start
    this.#end = end
  }

  /** `scriptWork` for a script that comes now. */
  meetScript(): SharedWork {
    this.scriptWork ??= new SharedWork()
    return this.scriptWork
  }

  get isDone(): boolean {
    return this.#left === 0
  }

  /** Runs at most `most` commands. @returns how many fewer it ran */
  run(steps: TransactionSteps, most: number): number {
    const at = this.#at
    let more = most
    for (; this.#left > 0 && more > 0 && !steps.mustPause; more -= 1) {
      this.#position = steps.parseAt(this.#position)
      this.#left -= 1
      const reply = steps.runParsed(at)
      if (!at.asked) continue
      if (reply instanceof PausedCommand) reply.onEnd(late => this.#note(late))
      else this.#note(reply)
    }
    return more
  }

  /** A command that would wait answers as if its timeout were over. */
  #note(outcome: Reply | Wait): void {
    this.#replies.push(outcome instanceof Wait ? NULL_ARRAY : outcome)
  }

  /** @returns all replies. Those to a producer are kept as well */
  end(): Reply {
    assert(this.#position === this.#end, 'a transaction ends with its last command')
    const reply = this.#at.asked ? array(this.#replies) : EMPTY_ARRAY
    this.keep?.(reply)
    return reply
  }
}
