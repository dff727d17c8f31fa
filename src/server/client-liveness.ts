// The signs of life of a client on an HTTP/2 connection: it sends bytes, or it takes bytes that had to wait for it.
//
// A client that receives a large reply may have nothing to send, and a ping would wait behind that reply. So pings are
// put into the output, where the client answers them as it reads on, whatever buffers lie between. Node.js reads no
// answers while a write waits for the system, so output is held back when it is far ahead of a slow client.

import type { Socket } from 'node:net'

/** Bytes of output between two pings. */
export const PING_BYTES = 256 * 1024
/** Unanswered pings at which output is held back. The number grows while answers are prompt. */
const AHEAD_MIN = 4
export const AHEAD_MAX = 128

/** The counts of libuv. No public API tells how much of an unfinished write the system has taken. */
type Counted = {
  readonly _handle?: { readonly bytesWritten: number; readonly writeQueueSize: number } | null
}

/** Whether output waits because the system has no room for it. */
export function isBackedUp(socket: Socket): boolean {
  const { _handle: handle } = socket as Socket & Counted
  return (handle?.writeQueueSize ?? 0) > 0
}

/** Sends a ping. `done` gets an error if there will be no answer. */
type Ping = (done: (error: Error | null, ms: number) => void) => void

export class ClientLiveness {
  readonly #socket: Socket
  readonly #ping: Ping
  readonly #promptMs: number
  #read = 0
  /** Bytes that the system had taken at the last check. Infinity: none were waiting. */
  #taken = Number.POSITIVE_INFINITY
  #heardAt = performance.now()
  #unpinged = 0
  #unanswered = 0
  #hasAnswered = false
  /** HTTP/2 has not written the last ping yet, and would put the next one right behind it. */
  #isPinging = false
  #ahead = AHEAD_MIN
  readonly #held = new Set<() => void>()

  /**
   * @param socket that of TCP, also where there is TLS over it
   * @param promptMs time of an answer to a ping that is no reason to hold output back
   */
  constructor(socket: Socket, ping: Ping, promptMs: number) {
    this.#socket = socket
    this.#ping = ping
    this.#promptMs = promptMs
  }

  /** Checks for signs of life. @returns the milliseconds since the last check that found one */
  sampleSilence(now: number): number {
    const { bytesRead, _handle: handle } = this.#socket as Socket & Counted
    const { bytesWritten = 0, writeQueueSize = 0 } = handle ?? {}
    const taken = bytesWritten - writeQueueSize
    if (bytesRead > this.#read || taken > this.#taken) this.#heardAt = now
    this.#read = bytesRead
    // While the system has room, it takes pings and heartbeats for a dead client too.
    this.#taken = writeQueueSize > 0 ? taken : Number.POSITIVE_INFINITY
    const silentMs = now - this.#heardAt
    // A client that answers no pings can still show that it reads.
    if (this.#held.size > 0 && !this.#hasAnswered && silentMs > 0) {
      this.#ahead = Number.POSITIVE_INFINITY
      this.#release()
    }
    return silentMs
  }

  /** Output has to wait for `whenRoom`. */
  get isFull(): boolean {
    return this.#isPinging || this.#unanswered >= this.#ahead
  }

  /** Calls `write` as soon as there is room, which may be now. */
  whenRoom(write: () => void): void {
    if (this.isFull) this.#held.add(write)
    else write()
  }

  /** Undoes `whenRoom`. */
  forget(write: () => void): void {
    this.#held.delete(write)
  }

  /** Counts bytes that are about to be written, and pings when enough have passed. */
  sending(bytes: number): void {
    this.#unpinged += bytes
    if (this.#unpinged >= PING_BYTES) this.ping()
  }

  ping(): void {
    this.#unpinged = 0
    this.#unanswered += 1
    this.#isPinging = true
    setImmediate(() => {
      this.#isPinging = false
      this.#release()
    })
    this.#ping((error, ms) => {
      this.#unanswered -= 1
      if (error === null) {
        this.#hasAnswered = true
        const ahead = this.#ahead + (ms <= this.#promptMs ? 1 : -1)
        this.#ahead = Math.max(AHEAD_MIN, Math.min(ahead, AHEAD_MAX))
      }
      this.#release()
    })
  }

  #release(): void {
    for (const write of this.#held) {
      if (this.isFull) return
      this.#held.delete(write)
      write()
    }
  }
}
