// The receiving end of a stream: a connection of its own, which this node opens, and one call on it.

import { connect, type Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Address } from '../base/roster.ts'
import { Arrivals } from '../grpc/arrivals.ts'
import { callPeer, type Exchange, type ExchangeEvents, type PeerRequest } from './exchange.ts'
import { callLegacy, isLegacyRefusal } from './legacy-frames.ts'
import type { PeerAuth, PeerName } from './lock.ts'

/** A connection that brings no byte for this long is broken. An idle one brings the answers to pings. */
const SILENT_CONNECTION_MS = 3000
/** How often the connection is checked within that time. */
const LOOKS = 6
/**
 * An idle connection is pinged after so long. One that brings messages is pinged once in LOOKS: the peer wants bytes,
 * too.
 */
const PING_IDLE_MS = 1000

/** The open connections. One timer checks all of them, so that they wake the process together. */
const inlets = new Set<InboundStream>()
let watch: NodeJS.Timeout | undefined

function lookAtAll(): void {
  for (const inlet of inlets) inlet.look()
}

export type InboundStreamOptions = {
  readonly address: Address
  readonly peer: PeerName
  /** What the peer must prove before it is told anything; null: nothing. */
  readonly lock: PeerAuth | null
  /** What the peer is asked, as of now. */
  readonly request: () => PeerRequest
}

export type InboundStreamEvents = {
  /** The peer's address has accepted the connection. */
  connected(): void
  /** As in `ExchangeEvents`. */
  message(bytes: Buffer): void
  /** The connection is closed, or could not be made. Runs once, also after `close`. */
  ended(reason: NodeJS.ErrnoException): void
}

export class InboundStream {
  readonly #options: InboundStreamOptions
  readonly #events: InboundStreamEvents
  #socket: Socket
  #arrivals: Arrivals
  /** Null until the peer has proved who it is, where it must. */
  #exchange: Exchange | null = null
  /** Why the connection ends; null: it goes on. */
  #reason: NodeJS.ErrnoException | null = null
  #looks = 0
  #isAccepted = false
  #isClosed = false

  constructor(options: InboundStreamOptions, events: InboundStreamEvents) {
    this.#options = options
    this.#events = events
    this.#socket = this.#connect(false)
    this.#arrivals = new Arrivals(this.#socket)
  }

  #connect(isLegacy: boolean): Socket {
    const { address, lock } = this.#options
    const socket = lock === null ? connect(address) : lock.connect(address)
    socket.setNoDelay(true)
    socket.on('error', error => {
      this.#reason ??= error
    })
    socket.on('connect', () => this.#events.connected())
    socket.on(lock === null ? 'connect' : 'secureConnect', () => this.#open(isLegacy))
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
    inlets.add(this)
    // Bytes that came while this process itself was busy are read first.
    watch ??= setInterval(() => setImmediate(lookAtAll), SILENT_CONNECTION_MS / LOOKS).unref()
  }

  /** The peer has proved who it is, where it must, and was sent the request. */
  get isOpen(): boolean {
    return this.#exchange !== null
  }

  /** Why the other end may not speak for the peer, or may no longer; null: it may. */
  get objection(): string | null {
    const { lock, peer } = this.#options
    return lock?.objection(this.#socket as TLSSocket, peer) ?? null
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

  /** Closes a silent connection. Runs LOOKS times in SILENT_CONNECTION_MS. */
  look(): void {
    if (this.#reason !== null) return
    this.#looks += 1
    const silentMs = performance.now() - this.#arrivals.at
    if (silentMs > SILENT_CONNECTION_MS) this.close(new Error('silent'))
    else if (silentMs >= PING_IDLE_MS || this.#looks % LOOKS === 0) this.#exchange?.ping()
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
    inlets.delete(this)
    if (inlets.size > 0) return
    clearInterval(watch)
    watch = undefined
  }
}
