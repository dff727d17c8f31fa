// A connection to a node for long calls, which knows when the node was last heard.
//
// It has no pings, whose answers may be late over a slow link. Every byte from the node is a sign of life instead.

import type { Socket } from 'node:net'
import { type Client, type ClientDuplexStream, connectivityState } from '@grpc/grpc-js'
import { Arrivals } from '../../grpc/arrivals.ts'
import type { Credentials } from '../credentials.ts'
import { connectChannel } from './channel-socket.ts'
import { dial } from './dial.ts'

export type Method<Q, A> = {
  readonly path: string
  readonly requestSerialize: (frame: Q) => Buffer
  readonly responseDeserialize: (bytes: Buffer) => A
}

export interface CallEvents<A> {
  /** The node has accepted the connection, so what is written from now on may reach it. */
  opened?(): void
  received(frame: A): void
  /** The call is over. May be called again, and after the call was cancelled. */
  broke(reason: Error): void
}

export class Connection {
  readonly #client: Client
  #socket: Socket | null = null
  #arrivals: Arrivals | null = null
  #receivedAt = 0
  /** Calls that wait for the connection. Null: it was made. */
  #waiting: (() => void)[] | null = []

  constructor(address: string, credentials: Credentials) {
    this.#client = dial(address, credentials, { pings: false })
    connectChannel(this.#client, socket => {
      this.#socket = socket
      this.#arrivals = socket === null ? null : new Arrivals(socket)
      const waiting = this.#waiting ?? []
      this.#waiting = null
      for (const opened of waiting) opened()
    })
  }

  /** When the last bytes came, by `performance.now()`. */
  get heardAt(): number {
    return Math.max(this.#receivedAt, this.#arrivals?.at ?? 0)
  }

  /** Nothing that is written can reach the node any more. Its calls are about to learn that. */
  get isBroken(): boolean {
    return this.#socket?.destroyed === true
  }

  /** The connection takes no more calls. Those that it has go on, unless it broke. */
  get isLeaving(): boolean {
    const state = this.#client.getChannel().getConnectivityState(false)
    return this.#waiting === null && state !== connectivityState.READY
  }

  /** Begins a call. No event comes before this returns. */
  open<Q, A>(method: Method<Q, A>, events: CallEvents<A>): ClientDuplexStream<Q, A> {
    const { path, requestSerialize, responseDeserialize } = method
    const call = this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize)
    call.on('data', (frame: A) => {
      this.#receivedAt = performance.now()
      events.received(frame)
    })
    call.on('error', error => events.broke(error))
    call.on('end', () => events.broke(new Error('the node ended the call')))
    const opened = (): void => events.opened?.()
    if (this.#waiting === null) queueMicrotask(opened)
    else this.#waiting.push(opened)
    return call
  }

  /** False: no call can have reached the node. */
  get wasMade(): boolean {
    return this.#waiting === null
  }

  /** Makes a unary call. `ended` is called later, also after a cancellation. */
  ask<Q, A>(
    { path, requestSerialize, responseDeserialize }: Method<Q, A>,
    request: Q,
    ended: (error: Error | null, answer?: A) => void,
  ): { cancel(): void } {
    return this.#client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      ended,
    )
  }

  /** Closes the connection, whose calls must have been cancelled. */
  close(): void {
    this.#client.close()
    // grpc-js would keep the socket until the node closes its side. It may be reading from it right now.
    setImmediate(() => this.#socket?.destroy())
  }
}
