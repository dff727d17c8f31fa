// A bidirectional call to one node that sends heartbeats. Its end is reported once.
//
// A node that sends nothing for two heartbeats counts as down, unless this client has stopped reading. Parts of a frame
// count as a sign of life.

import type { ClientDuplexStream } from '@grpc/grpc-js'
import type { Credentials } from '../credentials.ts'
import { Connection, type Method } from './connection.ts'

const BEATS_OF_SILENCE = 2
/** How often the call is checked in each heartbeat. */
const LISTENS_A_BEAT = 4

export interface HeartbeatCallHost<A> {
  received(frame: A): void
  /** Called once when the call has ended, unless this client closed it. */
  broke(reason: Error): void
}

export class HeartbeatCall<Q, A> {
  readonly #host: HeartbeatCallHost<A>
  readonly #stream: ClientDuplexStream<Q, A>
  readonly #connection: Connection
  #watch: NodeJS.Timeout | undefined
  #readingSince = performance.now()
  #isPaused = false
  #isOver = false

  constructor(
    address: string,
    secrets: Credentials,
    method: Method<Q, A>,
    heartbeatMs: number,
    host: HeartbeatCallHost<A>,
  ) {
    this.#host = host
    this.#connection = new Connection(address, secrets)
    this.#stream = this.#connection.open(method, {
      received: frame => {
        if (!this.#isOver) this.#host.received(frame)
      },
      broke: reason => this.#break(reason),
    })
    this.expectWithin(heartbeatMs * BEATS_OF_SILENCE)
  }

  /** From now on, a longer silence breaks the call. */
  expectWithin(limitMs: number): void {
    clearInterval(this.#watch)
    const everyMs = limitMs / BEATS_OF_SILENCE / LISTENS_A_BEAT
    this.#watch = setInterval(() => this.#listen(limitMs), everyMs)
  }

  get isOver(): boolean {
    return this.#isOver
  }

  write(frame: Q): void {
    this.#stream.write(frame)
  }

  /** Tells the node that no more frames follow. */
  halfClose(): void {
    this.#stream.end()
  }

  /** Stops reading, so that HTTP/2 holds the node back. */
  pause(): void {
    this.#isPaused = true
    this.#stream.pause()
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#readingSince = performance.now()
    this.#stream.resume()
  }

  close(): void {
    this.#isOver = true
    clearInterval(this.#watch)
    this.#stream.cancel()
    this.#connection.close()
  }

  #break(reason: Error): void {
    if (this.#isOver) return
    this.close()
    this.#host.broke(reason)
  }

  /** Milliseconds without bytes from the node while this client was reading. */
  get #silence(): number {
    return performance.now() - Math.max(this.#readingSince, this.#connection.heardAt)
  }

  #listen(limitMs: number): void {
    const silent = this.#silence
    if (silent <= limitMs) return
    // Bytes may have come while this process was busy: they are read first.
    setImmediate(() => {
      if (this.#silence > limitMs && !this.#isPaused)
        this.#break(new Error(`the node was silent for ${Math.round(silent)} ms`))
    })
  }
}
