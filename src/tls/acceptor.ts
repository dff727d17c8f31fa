// Accepts the connections of a port that has TLS, and hands them to its server after their handshake.
//
// The first byte of a client tells whether it speaks TLS. So a port can serve both while a cluster is changed over, and
// can tell clients without TLS what to do.

import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { Arrival, HANDSHAKE } from './arrival.ts'
import type { ClientTls } from './client-tls.ts'
import type { Handshakes } from './handshakes.ts'

export type AcceptorOptions = {
  /** ALPN. Empty: whatever the client offers. */
  readonly protocols: readonly string[]
  /** Takes each connection after its handshake. @param plain the socket under it */
  secured(socket: TLSSocket, plain: Socket): void
  /** Takes a connection without TLS. */
  plain(socket: Socket): void
  /** What a client without TLS is told where TLS is required. Null: `plain` takes it and tells it. */
  readonly refusal: string | Buffer | null
  /** The server limits its connections itself, from their first byte on. Otherwise they share the quota of the node. */
  readonly hasOwnLimit?: true
}

/** How long a refused client may take to read why. */
const FAREWELL_MS = 1_000

export class Acceptor {
  readonly #tls: ClientTls
  readonly #options: AcceptorOptions
  readonly #server: Server
  readonly #handshakes: Handshakes
  /** Connections without a finished handshake, by address: Node.js makes another socket for TLS. */
  readonly #arrivals = new Map<string, Arrival>()
  #isClosed = false

  constructor(tls: ClientTls, options: AcceptorOptions) {
    this.#tls = tls
    this.#options = options
    this.#handshakes = options.hasOwnLimit ? tls.ownHandshakes : tls.handshakes
    this.#server = tls.serverFor(options.protocols, socket => {
      const arrival = this.#arrivals.get(addressOf(socket))
      if (arrival === undefined) {
        socket.destroy()
        return
      }
      this.#leave(arrival)
      options.secured(socket, arrival.socket)
    })
  }

  accept(socket: Socket): void {
    const arrival = new Arrival(socket, addressOf(socket), first => this.#judge(arrival, first))
    // Without an address, it is closed already.
    const isGone = this.#isClosed || socket.remoteAddress === undefined
    if (isGone || !this.#handshakes.arrive(arrival)) {
      socket.destroy()
      return
    }
    // TCP allows one connection between two ends, so an older one is closed, even if this process has not noticed.
    this.#arrivals.get(arrival.address)?.socket.destroy()
    this.#arrivals.set(arrival.address, arrival)
    socket.once('close', () => this.#leave(arrival))
    arrival.listen(this.#tls.handshakeMs)
  }

  /** Ends unfinished handshakes, and begins no more. */
  close(): void {
    this.#isClosed = true
    for (const { socket } of this.#arrivals.values()) socket.destroy()
  }

  /** @param first byte that the client sent. Null: time or places have run out before it did */
  #judge(arrival: Arrival, first: number | null): void {
    const { acceptsPlain, plain } = this.#tls
    const { refusal } = this.#options
    const { socket } = arrival
    if (first === HANDSHAKE) {
      this.#handshakes.begin(arrival, () => {
        arrival.release()
        this.#server.emit('connection', socket)
      })
    } else if (acceptsPlain || refusal === null) {
      // Clients of Redis may connect long before their first command.
      // The HTTP server counts requests, since health checks go on without TLS.
      if (refusal !== null) plain.add()
      this.#leave(arrival)
      arrival.release()
      this.#options.plain(socket)
    } else if (first === null) socket.destroy()
    else this.#refuse(arrival, refusal)
  }

  #refuse(arrival: Arrival, refusal: string | Buffer): void {
    const { socket } = arrival
    this.#tls.failed(socket, 'the client does not speak TLS')
    arrival.release()
    socket.end(refusal)
    // What the client has sent is read, since the system drops the answer otherwise.
    socket.resume()
    const farewell = setTimeout(() => socket.destroy(), FAREWELL_MS)
    socket.once('close', () => clearTimeout(farewell))
  }

  #leave(arrival: Arrival): void {
    const { address } = arrival
    // The client may have come back from the same port already.
    if (this.#arrivals.get(address) === arrival) this.#arrivals.delete(address)
    this.#handshakes.leave(arrival)
    arrival.stop()
  }
}

/** Names a connection by both ends, because a client can reach several addresses of the node from one port. */
export function addressOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress}:${remotePort} ${localAddress}:${localPort}`
}
