// Limits how far the writes of a producer may run ahead of the oldest one without a result.
//
// A shard keeps the last 1,024 replies of a producer session, and at most 256 KiB of them. After more writes than that,
// a repeated one would be in doubt. So later writes wait here until the oldest one has a result. Up to twice the window
// less one may come between a write and its repetition: those that entered before it while an older one held the
// window, and later ones.

import type { Call } from './call.ts'
import { Fifo } from './fifo.ts'

export const SHARD_WINDOW = 512
/** The weight of the batches in a window, which is about their entries. A reply may have an ID for each. */
export const WINDOW_WEIGHT = 4_096

export class Window {
  readonly #size: number
  readonly #enter: (call: Call) => void
  /** Calls that have entered, oldest first. Settled ones are removed when they are the oldest. */
  readonly #entered = new Fifo<Call>()
  readonly #waiting = new Fifo<Call>()
  #weight = 0

  /** @param enter called for each call that had to wait, when it may be sent */
  constructor(size: number, enter: (call: Call) => void) {
    this.#size = size
    this.#enter = enter
  }

  /** @returns false: it has to wait */
  enter(call: Call): boolean {
    if (this.#waiting.length > 0 || !this.#hasRoomFor(call)) {
      this.#waiting.push(call)
      return false
    }
    this.adopt(call)
    return true
  }

  /** Removes and returns the calls that have not entered. */
  takeWaiting(): Call[] {
    return this.#waiting.drain()
  }

  /** Removes and returns the calls that have entered, have no result, and `belongElsewhere`. */
  takeEntered(belongElsewhere: (call: Call) => boolean): Call[] {
    const taken: Call[] = []
    for (const call of this.#entered.drain()) {
      const leaves = !call.isSettled && belongElsewhere(call)
      if (leaves) taken.push(call)
      // A call that has changed its window keeps its place in this one.
      this.#entered.push(leaves ? ({ isSettled: true, weight: call.weight } as Call) : call)
    }
    this.settled()
    return taken
  }

  /** Takes a call that has entered another window, also if this one is full. */
  adopt(call: Call): void {
    this.#weight += call.weight
    this.#entered.push(call)
  }

  /** A call has a result, so the calls that waited for it may be sent. */
  settled(): void {
    while (this.#entered.peek()?.isSettled === true)
      this.#weight -= (this.#entered.shift() as Call).weight
    for (let call = this.#waiting.peek(); call !== undefined; call = this.#waiting.peek()) {
      if (!call.isSettled && !this.#hasRoomFor(call)) return
      this.#waiting.shift()
      if (call.isSettled) continue
      this.adopt(call)
      this.#enter(call)
    }
  }

  #hasRoomFor({ weight }: Call): boolean {
    if (this.#entered.length >= this.#size) return false
    return weight === 0 || this.#weight + weight <= WINDOW_WEIGHT
  }
}
