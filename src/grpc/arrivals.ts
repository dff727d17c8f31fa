// The time at which the last bytes came from a node, also of an incomplete message.
//
// gRPC only reports complete messages. A reply of 16 MB takes 8 s at 2 MB/s. While a large write is sent, a PING waits
// behind it, and the node only sends HTTP/2 window updates or pings (server/upload-window.ts). The socket sees both.

import type { Socket } from 'node:net'

export class Arrivals {
  readonly #socket: Socket
  #bytes = 0
  #at = performance.now()

  constructor(socket: Socket) {
    this.#socket = socket
  }

  /** Time by `performance.now()`. Bytes that came since the last call count as received now. */
  get at(): number {
    const bytes = this.#socket.bytesRead
    if (bytes !== this.#bytes) {
      this.#bytes = bytes
      this.#at = performance.now()
    }
    return this.#at
  }
}
