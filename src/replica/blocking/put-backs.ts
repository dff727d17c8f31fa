// Puts back what a blocked pop took for a client that has left.
//
// A pop takes its element on every replica when its entry is applied, a few milliseconds after it was proposed. If
// the client left meanwhile, the element would be lost. So the leader proposes, in the same turn, a command that puts
// the element back at its end of the list (docs/internals/decisions/0004).

import { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { parseMarked } from '../../base/database.ts'
import { PRODUCER_MARK } from '../../base/payload.ts'
import { TRANSACTION_MARK } from '../../base/transaction.ts'
import type { SealedBatch } from '../batch.ts'
import type { BlockingCommands, Requester } from '../ports.ts'

export class PutBacks<R> implements Requester<R> {
  readonly closed = false
  readonly #blocking: BlockingCommands<R> | null
  readonly #argv = new Argv()
  /** The commands for each pop, in the order of the pops. */
  #taken: (readonly Argv[])[] = []
  /** Commands that `take` has returned, and that are neither answered nor failed. */
  #proposed = 0

  constructor(blocking: BlockingCommands<R> | null) {
    this.#blocking = blocking
  }

  /** Whether an element is still on its way back. */
  get isOpen(): boolean {
    return this.#taken.length + this.#proposed > 0
  }

  /** Whether `take` has commands. */
  get hasNew(): boolean {
    return this.#taken.length > 0
  }

  /** Command `i` of `batch` was applied, and its requester is gone. */
  note({ payload, starts, marks }: SealedBatch<R>, i: number, reply: R): void {
    if (this.#blocking === null) return
    // A producer may send the command again, and gets this reply then.
    if (payload[marks[i] as number] === PRODUCER_MARK) return
    const start = starts[i] as number
    if (payload[start] === TRANSACTION_MARK) return
    parseMarked(this.#argv, payload, start, payload.length)
    this.add(this.#blocking.putsBack(this.#argv, reply))
  }

  /** Takes the commands of the next pop. */
  add(commands: readonly Argv[]): void {
    if (commands.length > 0) this.#taken.push(commands)
  }

  /** The commands to propose now. What was taken last was farther from the end, and goes back first. */
  take(): readonly Argv[] {
    if (this.#taken.length === 0) return NOTHING
    const commands = this.#taken.reverse().flat()
    this.#taken = []
    this.#proposed += commands.length
    return commands
  }

  answer(): void {
    assert(this.#proposed > 0, 'a put-back is answered once')
    this.#proposed -= 1
  }

  fail(): void {
    this.answer()
  }
}

const NOTHING: readonly Argv[] = []
