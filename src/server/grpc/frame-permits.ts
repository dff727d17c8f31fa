// The permits of a Session's frames (broker/sessions/intake.ts).
//
// Each lasts until the largest call of its frame is answered. Other calls of the frame may block for long.

import type { Intake, Permit } from '../../broker/sessions/intake.ts'

const NO_TAG = -1

export class FramePermits {
  readonly #intake: Intake
  /** Of the frames that were handed on, by the tag that ends them. */
  readonly #held = new Map<number, Permit>()
  /** Of the frame that is being handed on, with its largest call so far. NO_TAG: that is answered. */
  #permit: Permit | null = null
  #tag = NO_TAG
  #bytes = 0

  constructor(intake: Intake) {
    this.#intake = intake
  }

  begin(permit: Permit | null): void {
    this.end()
    this.#permit = permit
    this.#tag = NO_TAG
    this.#bytes = 0
  }

  /** A call of `bytes` is about to run. */
  runs(tag: number, bytes: number): void {
    if (bytes < this.#bytes) return
    this.#tag = tag
    this.#bytes = bytes
  }

  /** All calls of the frame were handed on. */
  end(): void {
    const permit = this.#permit
    if (permit === null) return
    this.#permit = null
    if (this.#tag === NO_TAG) this.#intake.release(permit)
    else this.#held.set(this.#tag, permit)
  }

  answered(tag: number): void {
    if (tag === this.#tag) this.#tag = NO_TAG
    const permit = this.#held.size === 0 ? undefined : this.#held.get(tag)
    if (permit === undefined) return
    this.#held.delete(tag)
    this.#intake.release(permit)
  }

  close(): void {
    this.end()
    for (const tag of this.#held.keys()) this.answered(tag)
  }
}
