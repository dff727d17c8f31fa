// One command on its way through the broker. The broker uses one object again for all commands that are not held.

import { Argv } from '../../base/argv.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import type { ProducerMark } from '../ports.ts'
import type { HeldCommand, Session } from '../sessions/session.ts'
import type { Command } from './command-index.ts'

const NO_ARGV = new Argv()

export class Request implements HeldCommand {
  readonly #dispatch: (request: Request) => void
  session!: Session
  /** What `argv` calls. The dispatcher sets it first. */
  command!: Command
  /** The command with its arguments. It points into the server's buffer, and owns its bytes once it is held. */
  argv: Argv = NO_ARGV
  /** The place of the command's reply among those that the session waits for. */
  position = 0
  /** Null: if the client repeats the command, it is done again. */
  producer: ProducerMark | null = null
  /** The command was held and is tried again, so the limit on commands in flight does not count. */
  isRetry = false
  /** The command is already counted for the quotas of its user. */
  isCounted = false
  /** The command has had its turn among the writers that wait for the disk. */
  isPaced = false
  /** The command has waited while its session went on, so the session cannot hold it any more. */
  isSetAside = false

  constructor(dispatch: (request: Request) => void) {
    this.#dispatch = dispatch
  }

  begin(session: Session, argv: Argv, position: number, producer: ProducerMark | null): void {
    this.session = session
    this.argv = argv
    argv.database = session.transaction?.database ?? session.database
    this.position = position
    this.producer = producer
    this.isRetry = false
    this.isCounted = false
    this.isPaced = false
  }

  /** The session waits with this command and takes no other until `retry`. */
  hold(): void {
    this.#keep()
    this.session.held = this
  }

  /** The command waits until `retry`, and its unordered session takes others meanwhile. */
  setAside(): void {
    this.#keep()
    this.isSetAside = true
  }

  /** Copies what the server will use again. */
  #keep(): void {
    if (this.isRetry) return
    this.argv = this.argv.copy()
    if (this.producer !== null) this.producer = { ...this.producer }
    this.isRetry = true
  }

  retry(): void {
    this.#dispatch(this)
  }

  refuse(reply: ErrorReply): void {
    this.session.answer(this.position, reply)
  }
}
