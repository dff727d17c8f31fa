// The permit of a gRPC call or an HTTP request to read one message (broker/sessions/intake.ts).

import type { Intake, Permit } from '../broker/sessions/intake.ts'

export class MessagePermit {
  readonly #intake: Intake
  readonly #take: (permit: Permit) => void
  #permit: Permit | null = null
  isWaiting = false

  /** @param resume called when a message that had to wait may be read */
  constructor(intake: Intake, resume: () => void) {
    this.#intake = intake
    this.#take = permit => {
      this.#permit = permit
      this.isWaiting = false
      resume()
    }
  }

  /** Whether the message may be read, which has at least `bytes`. */
  allows(bytes: number, isUrgent = false): boolean {
    if (this.isWaiting) return false
    const before = this.#permit
    if (before !== null && before.bytes >= bytes) return true
    const wanted = Math.max(bytes, 2 * (before?.bytes ?? 0))
    this.#permit = this.#intake.request(wanted, before, this.#take, isUrgent)
    this.isWaiting = this.#permit === null
    return !this.isWaiting
  }

  /** The message is whole, and has `bytes`. @returns its permit, which the caller releases */
  arrived(bytes: number): Permit | null {
    const permit = this.#permit
    this.#permit = null
    this.#intake.arrived(bytes)
    return permit !== null && bytes < permit.bytes ? this.#intake.shrink(permit, bytes) : permit
  }

  close(): void {
    if (this.isWaiting) this.#intake.forget(this.#take)
    if (this.#permit !== null) this.#intake.release(this.#permit)
    this.#permit = null
    this.isWaiting = false
  }
}
