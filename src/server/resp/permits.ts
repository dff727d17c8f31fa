// The permits of one connection to read long commands (broker/sessions/intake.ts). Each lasts until its command is
// answered. That of a transaction grows with it, and lasts until EXEC is answered.

import { type Intake, LONG_COMMAND_BYTES, type Permit } from '../../broker/sessions/intake.ts'

/** Shorter commands, such as reads and acks, need no permit however many they are. */
const COUNTED_BYTES_MIN = 256

/** Stands for the tag of an EXEC that has not come yet. */
const OPEN = Number.POSITIVE_INFINITY

type Queued = { readonly bytes: number }

export class Permits {
  readonly #intake: Intake
  /** The oldest first, with the tags of their commands. */
  readonly #held: { readonly tag: number; readonly permit: Permit }[] = []
  /** The tag of the command that waits for its permit; -1: none does. */
  #asking = -1
  #answered = -1
  /** Bytes of the commands that have run without a permit since the last `allow`. */
  #ranBytes = 0
  /** The session's transaction at the last `allow`. */
  #transaction: Queued | null = null
  readonly #take: (permit: Permit) => void

  /** @param resume called when a command that had to wait may be read */
  constructor(intake: Intake, resume: () => void) {
    this.#intake = intake
    this.#take = permit => {
      this.#hold(this.#asking, permit)
      this.#asking = -1
      resume()
    }
  }

  /** A command of `bytes` is about to run. Many that come at once count as one long command. */
  runs(bytes: number): void {
    if (bytes < COUNTED_BYTES_MIN) return
    if (bytes < LONG_COMMAND_BYTES) this.#ranBytes += bytes
    else this.#intake.arrived(bytes)
  }

  get isWaiting(): boolean {
    return this.#asking >= 0
  }

  /** Whether `bytes` that have just come may run, from the command with `tag` on. */
  allowChunk(tag: number, bytes: number): boolean {
    if (this.isWaiting) return false
    return this.#transaction !== null || this.#request(tag, Math.min(bytes, LONG_COMMAND_BYTES - 1))
  }

  /** Whether more may be read. The next command has `tag`, and at least `bytes`. */
  allow(tag: number, bytes: number, transaction: Queued | null): boolean {
    const ranBytes = this.#ranBytes
    this.#ranBytes = 0
    if (this.isWaiting) return false
    if (transaction !== this.#transaction) {
      this.#transaction = transaction
      const ended = this.#held.at(-1)?.tag === OPEN ? this.#held.pop() : undefined
      if (ended !== undefined) this.#hold(tag - 1, ended.permit)
    }
    const isOpen = this.#held.at(-1)?.tag === OPEN
    if (transaction !== null && (isOpen || transaction.bytes + bytes >= LONG_COMMAND_BYTES))
      return this.#request(OPEN, transaction.bytes + bytes)
    if (bytes >= LONG_COMMAND_BYTES) return this.#request(tag, bytes)
    return ranBytes < LONG_COMMAND_BYTES || this.#request(tag - 1, ranBytes)
  }

  #request(tag: number, bytes: number): boolean {
    const last = this.#held.at(-1)
    const before = last?.tag === tag ? last.permit : null
    if (before !== null && before.bytes >= bytes) return true
    if (before !== null) this.#held.pop()
    // The size of a command with many arguments shows only bit by bit.
    const wanted = Math.max(bytes, 2 * (before?.bytes ?? 0))
    const permit = this.#intake.request(wanted, before, this.#take)
    if (permit === null) this.#asking = tag
    else this.#hold(tag, permit)
    return permit !== null
  }

  #hold(tag: number, permit: Permit): void {
    if (tag <= this.#answered) this.#intake.release(permit)
    else this.#held.push({ tag, permit })
  }

  /** The commands up to `tag` are answered. */
  answered(tag: number): void {
    this.#answered = tag
    for (
      let first = this.#held[0];
      first !== undefined && first.tag <= tag;
      first = this.#held[0]
    ) {
      this.#held.shift()
      this.#intake.release(first.permit)
    }
  }

  close(): void {
    this.#intake.forget(this.#take)
    for (const { permit } of this.#held.splice(0)) this.#intake.release(permit)
  }
}
