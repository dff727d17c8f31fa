// Lets only those callers in who have proved that they belong to the cluster.

import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { addressOf } from '../tls/acceptor.ts'
import { Arrival, HANDSHAKE } from '../tls/arrival.ts'
import { reasonOf } from '../tls/certificate.ts'
import { Handshakes } from '../tls/handshakes.ts'
import { HELLO_MS, type PeerCaller } from './caller.ts'
import type { PeerAuth } from './lock.ts'

type Begun = { readonly caller: PeerCaller; readonly arrival: Arrival }

export class PeerAcceptor {
  readonly #lock: PeerAuth
  readonly #entered: (socket: Socket, caller: PeerCaller) => void
  readonly #server: Server
  /** The port limits its connections itself. */
  readonly #handshakes = new Handshakes(null)
  /** Callers whose handshake has begun, by both addresses: Node.js makes another socket for TLS. */
  readonly #begun = new Map<string, Begun>()

  /** @param entered gets each caller who belongs to the cluster, or has no lock where it is optional */
  constructor(lock: PeerAuth, entered: (socket: Socket, caller: PeerCaller) => void) {
    this.#lock = lock
    this.#entered = entered
    this.#server = lock.serve()
    this.#server.on('secureConnection', (socket: TLSSocket) => this.#secured(socket))
    this.#server.on('tlsClientError', (error, socket) => {
      this.#begun.get(addressOf(socket))?.caller.reject(reasonOf(error))
      socket.destroy()
    })
  }

  enter(caller: PeerCaller): void {
    const { socket } = caller
    const arrival = new Arrival(socket, addressOf(socket), first => {
      if (first === HANDSHAKE) this.#handshakes.begin(arrival, () => this.#begin(caller, arrival))
      else if (first !== null && this.#lock.isOptional) {
        this.#leave(arrival)
        arrival.release()
        this.#entered(socket, caller)
      } else if (first === null) socket.destroy()
      else caller.reject('it does not speak TLS')
    })
    this.#handshakes.arrive(arrival)
    arrival.listen(HELLO_MS)
    socket.once('close', () => {
      this.#leave(arrival)
      arrival.stop()
    })
  }

  #begin(caller: PeerCaller, arrival: Arrival): void {
    const { address, socket } = arrival
    // TCP allows one connection between two ends, so an older one is closed, even if this process has not noticed.
    this.#begun.get(address)?.arrival.socket.destroy()
    this.#begun.set(address, { caller, arrival })
    arrival.release()
    this.#server.emit('connection', socket)
  }

  #secured(socket: TLSSocket): void {
    socket.on('error', () => {})
    const begun = this.#begun.get(addressOf(socket))
    if (begun === undefined) {
      socket.destroy()
      return
    }
    this.#leave(begun.arrival)
    const { authorizationError } = socket
    if (authorizationError) begun.caller.reject(String(authorizationError))
    else this.#entered(socket, begun.caller)
  }

  /** The handshake is over, or there is none. */
  #leave(arrival: Arrival): void {
    this.#handshakes.leave(arrival)
    const { address } = arrival
    if (this.#begun.get(address)?.arrival === arrival) this.#begun.delete(address)
  }
}
