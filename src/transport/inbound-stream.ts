// The receiving end of a stream: a connection of its own, which this node opens, and one call on it.

import { connect, type Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Address } from '../base/roster.ts'
import { Arrivals } from '../grpc/arrivals.ts'
import type { PeerAuth, PeerName } from './auth.ts'
import { callPeer, type Exchange, type ExchangeEvents, type PeerRequest } from './exchange.ts'
import { callLegacy, isLegacyRefusal } from './legacy-frames.ts'
import { resolver } from './resolver.ts'

/** A connection that brings no byte for this long is broken. An idle one brings the answers to pings. */
const SILENT_CONNECTION_MS = 3000
/** How often the connection is checked within that time. */
const CHECKS = 6
/**
 * An idle connection is pinged after so long. One that brings messages is pinged once in CHECKS: the peer wants bytes,
 * too.
 */
const PING_IDLE_MS = 1000

/** The open connections. One timer checks all of them, so that they wake the process together. */
const openStreams = new Set<InboundStream>()
let watch: NodeJS.Timeout | undefined

function checkAll(): void {
  for (const inbound of openStreams) inbound.closeIfSilent()
}

export type InboundStreamOptions = {
  readonly address: Address
  readonly peer: PeerName
  /** What the peer must prove before it is told anything; null: nothing. */
  readonly auth: PeerAuth | null
  /** What the peer is asked, as of now. */
  readonly request: () => PeerRequest
}

export type InboundStreamEvents = {
  /** The peer's address has accepted the connection. */
  connected(): void
  /** An encoded response: a view of a larger buffer. Nobody writes to it again. */
  message(bytes: Buffer): void
  /** The connection is closed, or could not be made. Runs once, also after `close`. */
  ended(reason: NodeJS.ErrnoException): void
}

export class InboundStream {
  /** The IP address that has accepted the connection; null: none has. */
  reached: string | null = null
  readonly #options: InboundStreamOptions
  readonly #events: InboundStreamEvents
  #socket: Socket
  #arrivals: Arrivals
  /** The call on the connection. Null until the peer has proved who it is, where it must. */
  #exchange: Exchange | null = null
  /** Why the connection ends; null: it goes on. */
  #reason: NodeJS.ErrnoException | null = null
  #checks = 0
  #isAccepted = false
  #isClosed = false

  constructor(options: InboundStreamOptions, events: InboundStreamEvents) {
    this.#options = options
    this.#events = events
    this.#socket = this.#connect(false)
    this.#arrivals = new Arrivals(this.#socket)
  }

  #connect(isLegacy: boolean): Socket {
    const { address, auth } = this.#options
    const options = { ...address, lookup: resolver.lookup }
    const socket = auth === null ? connect(options) : auth.connect(options)
    socket.setNoDelay(true)
    socket.on('error', error => {
      this.#reason ??= error
    })
    socket.on('connect', () => {
      this.reached = socket.remoteAddress ?? null
      this.#events.connected()
    })
    socket.on(auth === null ? 'connect' : 'secureConnect', () => this.#open(isLegacy))
    socket.on('close', () => this.#closed())
    return socket
  }

  #open(isLegacy: boolean): void {
    const { objection } = this
    if (objection !== null) this.close(new Error(objection))
    if (this.#isClosed) return
    const socket = this.#socket
    const { address, request } = this.#options
    const events: ExchangeEvents = {
      message: bytes => {
        if (!this.#isClosed) this.#events.message(bytes)
      },
      end: reason => {
        if (socket === this.#socket) this.#end(reason)
      },
    }
    this.#exchange = isLegacy
      ? callLegacy(socket, request(), events)
      : callPeer(socket, address, request(), events)
    if (this.#isAccepted) this.#exchange.accept()
    openStreams.add(this)
    // Bytes that came while this process itself was busy are read first.
    watch ??= setInterval(() => setImmediate(checkAll), SILENT_CONNECTION_MS / CHECKS).unref()
  }

  /** The peer has proved who it is, where it must, and was sent the request. */
  get isOpen(): boolean {
    return this.#exchange !== null
  }

  /** Why the other end may not speak for the peer, or may no longer; null: it may. */
  get objection(): string | null {
    const { auth, peer } = this.#options
    return auth?.objection(this.#socket as TLSSocket, peer) ?? null
  }

  /** The peer was accepted. Until then its messages must be small. */
  accept(): void {
    this.#isAccepted = true
    this.#exchange?.accept()
  }

  /** Ends the connection. No further message is handed on. */
  close(reason: Error = new Error('the connection closed')): void {
    this.#isClosed = true
    this.#end(reason)
  }

  /** Closes a silent connection, and pings an idle one. Runs CHECKS times in SILENT_CONNECTION_MS. */
  closeIfSilent(): void {
    if (this.#reason !== null) return
    this.#checks += 1
    const silentMs = performance.now() - this.#arrivals.at
    if (silentMs > SILENT_CONNECTION_MS) this.close(new Error('silent'))
    else if (silentMs >= PING_IDLE_MS || this.#checks % CHECKS === 0) this.#exchange?.ping()
  }

  #end(reason: Error): void {
    this.#reason ??= reason
    const socket = this.#socket
    // HTTP/2 may be reading right now, and would go on without a socket.
    setImmediate(() => socket.destroy())
  }

  #closed(): void {
    const reason = this.#reason ?? new Error('the connection closed')
    this.#forget()
    if (this.#isClosed || !isLegacyRefusal(reason)) {
      this.#isClosed = true
      this.#events.ended(reason)
      return
    }
    this.#reason = null
    this.#exchange = null
    this.#socket = this.#connect(true)
    this.#arrivals = new Arrivals(this.#socket)
  }

  #forget(): void {
    openStreams.delete(this)
    if (openStreams.size > 0) return
    clearInterval(watch)
    watch = undefined
  }
}
