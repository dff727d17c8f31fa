// The port at which peers open their streams: its connections, until they have passed the lock.
//
// A connection has a few seconds to identify its peer. When the port is full, one that has not done so is closed, so
// that others take no place from peers.

import { createServer, type Server, type Socket } from 'node:net'
import { PeerAcceptor } from './acceptor.ts'
import { PeerCaller } from './caller.ts'
import type { PeerAuth } from './lock.ts'

export type PeerListenerOptions = {
  readonly host: string
  readonly port: number
  /** Most connections at this port. */
  readonly connectionsMax: number
  /** Null: everybody is let in. */
  readonly lock: PeerAuth | null
  /** `caller` has passed the lock and sent `first`. `socket` is paused, and is read from that byte on. */
  entered(socket: Socket, caller: PeerCaller, first: number): void
  /** A connection has ended that was not that of a peer. */
  rejected(address: string, reason: string): void
  /** A connection could not be accepted. */
  failed(error: Error): void
}

export class PeerListener {
  readonly #options: PeerListenerOptions
  readonly #listener: Server
  readonly #entrance: PeerAcceptor | null
  /** The oldest first. */
  readonly #callers = new Set<PeerCaller>()
  #onEmpty: (() => void) | null = null

  constructor(options: PeerListenerOptions) {
    this.#options = options
    const { lock } = options
    const entered = (socket: Socket, caller: PeerCaller): void => this.#peek(socket, caller)
    this.#entrance = lock === null ? null : new PeerAcceptor(lock, entered)
    this.#listener = createServer({ noDelay: true }, socket => this.#enter(socket))
  }

  listen(done: (error: Error | null) => void): void {
    const { host, port, failed } = this.#options
    this.#listener.once('error', done)
    this.#listener.listen({ host, port }, () => {
      this.#listener.off('error', done)
      this.#listener.on('error', failed)
      done(null)
    })
  }

  /** Closes the connections without an identified peer. */
  endStrangers(): void {
    for (const { isAccepted, socket } of this.#callers) if (!isAccepted) socket.destroy()
  }

  /** Takes no more connections, and closes those without an identified peer. Peers have `graceMs` to close theirs. */
  close(graceMs: number, done: () => void): void {
    this.#listener.close()
    this.endStrangers()
    const timer = setTimeout(() => {
      for (const { socket } of this.#callers) socket.destroy()
    }, graceMs)
    this.#onEmpty = () => {
      clearTimeout(timer)
      done()
    }
    setImmediate(() => this.#lookIfEmpty())
  }

  #enter(socket: Socket): void {
    socket.on('error', () => {})
    if (!this.#hasRoom() || socket.remoteAddress === undefined) {
      socket.destroy()
      return
    }
    const caller = new PeerCaller(socket)
    this.#callers.add(caller)
    socket.once('close', () => this.#leave(caller))
    if (this.#entrance === null) this.#peek(socket, caller)
    else this.#entrance.enter(caller)
  }

  /** Makes room if there is none and a connection has no peer. */
  #hasRoom(): boolean {
    if (this.#callers.size < this.#options.connectionsMax) return true
    const stranger = this.#mostSuperfluous()
    stranger?.reject('there are too many connections')
    return stranger !== undefined && this.#callers.delete(stranger)
  }

  /** The oldest without a peer, of the host that has most of them: a flood takes no place from the peers on others. */
  #mostSuperfluous(): PeerCaller | undefined {
    const byHost = new Map<string, { readonly oldest: PeerCaller; count: number }>()
    let most: { readonly oldest: PeerCaller; count: number } | undefined
    for (const caller of this.#callers) {
      if (caller.isAccepted) continue
      const own = byHost.get(caller.host) ?? { oldest: caller, count: 0 }
      byHost.set(caller.host, own)
      own.count += 1
      if (most === undefined || own.count > most.count) most = own
    }
    return most?.oldest
  }

  #leave(caller: PeerCaller): void {
    this.#callers.delete(caller)
    const { address, fault } = caller
    if (fault !== null && this.#onEmpty === null) this.#options.rejected(address, fault)
    this.#lookIfEmpty()
  }

  #peek(socket: Socket, caller: PeerCaller): void {
    socket.once('data', (bytes: Buffer) => {
      socket.pause()
      socket.unshift(bytes)
      this.#options.entered(socket, caller, bytes[0] as number)
    })
  }

  #lookIfEmpty(): void {
    if (this.#callers.size > 0) return
    const done = this.#onEmpty
    this.#onEmpty = null
    done?.()
  }
}
