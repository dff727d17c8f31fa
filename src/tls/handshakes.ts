// The unfinished TLS handshakes of a node, and their limits.
//
// A client that has sent no complete message costs little. A handshake takes up to a millisecond of the event loop, and
// 60 KiB. So only a few begin in one round of the loop: when all clients reconnect at the same time, Raft must not wait
// for them. When there are too many of either kind, the oldest leaves: somebody who opens thousands of connections does
// not keep others out.

import type { Arrival } from './arrival.ts'

/** Room for connections, shared with those whose handshake is finished. */
export interface ConnectionQuota {
  /** @returns false: there is none */
  take(): boolean
  release(): void
}

/** More than the system hands over at once when all clients reconnect. */
const WAITING_MAX = 4_096
const BEGUN_MAX = 512
/** Handshakes that begin in one round of the event loop. */
const BEGUN_AT_ONCE_MAX = 4

export class Handshakes {
  readonly #room: ConnectionQuota | null
  /** The oldest first, as in `#begun`. */
  readonly #waiting = new Set<Arrival>()
  readonly #begun = new Set<Arrival>()
  /** Those of `#waiting` that may begin, and some that have left. */
  readonly #queue: { readonly arrival: Arrival; readonly start: () => void }[] = []
  readonly #onImmediate = () => this.#beginSome()

  /** @param room null: the port has limits of its own */
  constructor(room: ConnectionQuota | null) {
    this.#room = room
  }

  /** Connections without a finished handshake. */
  get size(): number {
    return this.#waiting.size + this.#begun.size
  }

  /** A connection comes, and may take the place of another one. @returns false: there is no room for it */
  arrive(arrival: Arrival): boolean {
    if (this.#waiting.size >= WAITING_MAX) this.#dismiss(this.#waiting)
    if (this.#room?.take() === false) {
      this.#dismiss(this.#waiting.size > this.#begun.size ? this.#waiting : this.#begun)
      if (!this.#room.take()) return false
    }
    this.#waiting.add(arrival)
    return true
  }

  /** The client's first message is complete. `start` runs when it is its turn. */
  begin(arrival: Arrival, start: () => void): void {
    this.#queue.push({ arrival, start })
    if (this.#queue.length === 1) setImmediate(this.#onImmediate)
  }

  /** The handshake is finished or failed, or there is none. */
  leave(arrival: Arrival): void {
    if (this.#waiting.delete(arrival) || this.#begun.delete(arrival)) this.#room?.release()
  }

  /** Ends the handshakes that have begun. Their clients can come back. */
  endBegun(): void {
    for (const arrival of this.#begun) arrival.giveUp()
  }

  #dismiss(arrivals: ReadonlySet<Arrival>): void {
    const [oldest] = arrivals
    if (oldest === undefined) return
    this.leave(oldest)
    oldest.giveUp()
  }

  #beginSome(): void {
    const queue = this.#queue
    let [next, begun] = [0, 0]
    while (next < queue.length && begun < BEGUN_AT_ONCE_MAX) {
      const { arrival, start } = queue[next] as (typeof queue)[number]
      next += 1
      if (!this.#waiting.delete(arrival)) continue
      if (this.#begun.size >= BEGUN_MAX) this.#dismiss(this.#begun)
      this.#begun.add(arrival)
      begun += 1
      start()
    }
    queue.splice(0, next)
    if (queue.length > 0) setImmediate(this.#onImmediate)
  }
}
