// Limits the connections of the HTTP port, and keeps room for health checks.
//
// At the limit, a new connection replaces the one that has been idle, or has been sending a request, for the longest
// time. Connections that are being answered stay, event streams included.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

export class Connections {
  readonly #max: number
  /** Connections that are not being answered. The one that came or was answered first is at the front. */
  readonly #idle = new Set<Socket>()
  readonly #answered = new Set<Socket>()

  constructor(max: number) {
    this.#max = max
  }

  get count(): number {
    return this.#idle.size + this.#answered.size
  }

  /** A connection comes. Another one may be closed for it. */
  admit(socket: Socket): void {
    if (this.count >= this.#max) {
      const [oldest] = this.#idle
      // All are being answered.
      if (oldest === undefined) {
        socket.destroy()
        return
      }
      this.#idle.delete(oldest)
      oldest.destroy()
    }
    this.#idle.add(socket)
    socket.once('close', () => {
      this.#idle.delete(socket)
      this.#answered.delete(socket)
    })
  }

  /** The connection goes on with another socket, as at the end of a TLS handshake. */
  replace(socket: Socket, next: Socket): void {
    this.#idle.delete(socket)
    this.admit(next)
  }

  /** A request came. It counts from now on, when it is complete. */
  serve(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request
    request.once('end', () => {
      if (!response.closed && this.#idle.delete(socket)) this.#answered.add(socket)
    })
    response.once('close', () => {
      if (this.#answered.delete(socket)) this.#idle.add(socket)
    })
  }
}
