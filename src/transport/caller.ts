// A connection at the port for peers, from its first moment on.

import type { Socket } from 'node:net'

/** From a connection to the hello of a peer, which waits 2 s for the answer. */
export const HELLO_MS = 3_000

export class PeerCaller {
  /** That of TCP. With a lock, another one on top of it is read and written. */
  readonly socket: Socket
  readonly host: string
  /** With the port. */
  readonly address: string
  #timer: NodeJS.Timeout
  /** Open streams of accepted peers. */
  #streams = 0
  /** Why it is not that of a peer, for the log when it ends. Null: it is. */
  fault: string | null = 'it has not said who it is'

  constructor(socket: Socket) {
    this.socket = socket
    this.host = socket.remoteAddress ?? 'unknown'
    this.address = `${this.host}:${socket.remotePort}`
    this.#timer = this.#closeSoon()
    socket.once('close', () => clearTimeout(this.#timer))
  }

  get isAccepted(): boolean {
    return this.#streams > 0
  }

  /** A peer was accepted on it. The connection stays open until `release`. */
  accept(): void {
    clearTimeout(this.#timer)
    this.#streams += 1
    this.fault = null
  }

  /** The stream of an accepted peer has ended. */
  release(): void {
    this.#streams -= 1
    if (this.#streams === 0 && !this.socket.destroyed) this.#timer = this.#closeSoon()
  }

  reject(fault: string): void {
    this.fault = fault
    // HTTP/2 may be reading right now, and would go on without a socket.
    setImmediate(() => this.socket.destroy())
  }

  #closeSoon(): NodeJS.Timeout {
    return setTimeout(() => this.socket.destroy(), HELLO_MS).unref()
  }
}
