// Makes large reads from disk wait for memory, with the permits of incoming commands (intake.ts).
//
// A hundred such reads are a few kilobytes of commands, and their replies may be more than the node's memory.

import type { Clock } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { Request } from '../dispatch/request.ts'
import { type Intake, LONG_COMMAND_BYTES, type Permit } from './intake.ts'
import type { Session } from './session.ts'

/** A reply is copied half as often as a command. */
const REPLY_WEIGHT = 1 / 2
const UNREAD_CHECK_MS: Ms = 4

export class ReplyPermits {
  readonly #clock: Clock
  readonly #intake: Intake
  readonly #wake: (session: Session) => void
  readonly #waiting = new WeakSet<Request>()

  /** @param wake lets a session try its held command again */
  constructor(clock: Clock, intake: Intake, wake: (session: Session) => void) {
    this.#clock = clock
    this.#intake = intake
    this.#wake = wake
  }

  /** Whether `holds` has seen it before, and has asked for a permit. */
  knows(request: Request): boolean {
    return this.#waiting.has(request) || request.session.permitEnds?.has(request.position) === true
  }

  /** @param replyBytes an estimate, which counts only the first time @returns whether the read has to wait */
  holds(request: Request, replyBytes: number): boolean {
    if (request.isSetAside) return false
    const bytes = Math.ceil(replyBytes * REPLY_WEIGHT)
    if (bytes >= LONG_COMMAND_BYTES && !this.knows(request)) {
      const permit = this.#intake.request(bytes, null, later => this.#resume(request, later))
      if (permit === null) this.#waiting.add(request)
      else this.#keep(request, permit)
    }
    const waits = this.#waiting.has(request)
    if (waits) request.hold()
    return waits
  }

  #resume(request: Request, permit: Permit): void {
    const { session } = request
    this.#waiting.delete(request)
    if (session.held === request && !session.closed) {
      this.#keep(request, permit)
      this.#wake(session)
    } else this.#intake.release(permit)
  }

  /** Until the client has taken the reply. */
  #keep({ session, position }: Request, permit: Permit): void {
    const clock = this.#clock
    const check = (): void => {
      if (session.unread.bytes >= LONG_COMMAND_BYTES && clock.monotonic() < permit.until)
        clock.after(UNREAD_CHECK_MS, check)
      else this.#intake.release(permit)
    }
    session.permitEnds ??= new Map()
    session.permitEnds.set(position, () => clock.soon(check))
  }
}
