// One node: a connection that is made on demand, a session for calls that do not block, and one for each blocking call.
// So when the client gives up a blocking call, the leader cancels it.

import type { Credentials } from '../credentials.ts'
import { RefusedError } from '../errors.ts'
import { type Chance, fullJitter } from '../routes/backoff.ts'
import type { Call } from './call.ts'
import { Connection } from './connection.ts'
import {
  type SessionHost,
  type SessionLimits,
  SessionStream,
  type SilenceBackoff,
} from './session-stream.ts'

/** Idle sessions that are kept for the next blocking calls. */
const IDLE_LANES_MAX = 16
const TIMEOUT_DOUBLINGS = 3
const DOWN_BASE_MS = 50
const DOWN_CAP_MS = 2_000
/** Gets the results of calls. */
export interface NodeHost extends SessionHost {
  /**
   * The connection broke, so it is not known whether `calls` were done. RefusedError: they were not, because their
   * session never began. They are in the order in which they were made.
   */
  lost(node: Node, calls: readonly Call[], reason: Error): void
  /** The node has answered for the first time. */
  reached(node: Node): void
}

export type NodeOptions = SessionLimits & {
  readonly credentials: Credentials
  readonly chance: Chance
}

export class Node implements SilenceBackoff {
  readonly address: string
  readonly #host: NodeHost
  readonly #options: NodeOptions
  /** The last one takes new sessions. */
  readonly #connections: Connection[] = []
  #main: SessionStream | null = null
  readonly #lanes = new Set<SessionStream>()
  readonly #idle: SessionStream[] = []
  readonly #laneOf = new Map<Call, SessionStream>()
  #failures = 0
  #silences = 0
  #downUntil = 0
  #hasAnswered = false

  constructor(address: string, host: NodeHost, options: NodeOptions) {
    this.address = address
    this.#host = host
    this.#options = options
  }

  /**
   * The last connection or session failed, and the delay before the next attempt has not passed.
   *
   * @param blocks for a call that needs a session of its own
   */
  isDown(now: number, blocks = false): boolean {
    return now < this.#downUntil && (blocks || this.#main === null)
  }

  /**
   * An overloaded node may be silent. It gets more time after each silence, since new connections would add to its
   * load. Refused connections do not count, since the address of a pod that has ended refuses first, and then hangs.
   */
  get factor(): number {
    return 2 ** Math.min(this.#silences, TIMEOUT_DOUBLINGS)
  }

  /** Calls wait for a connection, so none of them was sent. */
  get isConnecting(): boolean {
    return this.#connections[0]?.wasMade === false
  }

  onSilence(): void {
    this.#silences += 1
  }

  /** The node has answered, so it works. */
  onAnswer(): void {
    this.#failures = 0
    this.#silences = 0
    if (!this.#hasAnswered) this.#host.reached(this)
    this.#hasAnswered = true
  }

  send(call: Call): void {
    if (call.blocks) this.#sendBlocking(call)
    else {
      this.#main ??= this.#open()
      this.#main.send(call)
    }
  }

  /** A blocking call has ended. Its session is used again, unless the call was given up while it waited. */
  settled(call: Call): void {
    const lane = this.#laneOf.get(call)
    if (lane === undefined) return
    this.#laneOf.delete(call)
    if (!call.isSent && this.#idle.length < IDLE_LANES_MAX) {
      this.#idle.push(lane)
      return
    }
    this.#lanes.delete(lane)
    lane.close()
  }

  /** Closes the node. @returns the calls without an answer */
  close(): Call[] {
    const calls = [this.#main, ...this.#lanes].flatMap(stream => stream?.close() ?? [])
    this.#main = null
    this.#lanes.clear()
    this.#laneOf.clear()
    this.#idle.length = 0
    for (const connection of this.#connections.splice(0)) connection.close()
    return calls.sort((a, b) => a.order - b.order)
  }

  #sendBlocking(call: Call): void {
    let lane = this.#idle.pop()
    if (lane === undefined) {
      lane = this.#open()
      this.#lanes.add(lane)
    }
    this.#laneOf.set(call, lane)
    lane.send(call)
  }

  #open(): SessionStream {
    let connection = this.#connections.at(-1)
    if (connection === undefined || connection.isLeaving) {
      connection = new Connection(this.address, this.#options.credentials)
      this.#connections.push(connection)
    }
    const broke = (reason: Error): void => {
      const calls = reason instanceof RefusedError ? this.#drop(stream) : this.close()
      this.#rest()
      this.#host.lost(this, calls, reason)
    }
    const stream = new SessionStream(connection, this.#host, this.#options, this, broke)
    return stream
  }

  /** Closes one session. The others go on. @returns its calls */
  #drop(stream: SessionStream): Call[] {
    if (this.#main === stream) this.#main = null
    this.#lanes.delete(stream)
    if (this.#idle.includes(stream)) this.#idle.splice(this.#idle.indexOf(stream), 1)
    const calls = stream.close()
    for (const call of calls) this.#laneOf.delete(call)
    return calls
  }

  #rest(): void {
    const wait = fullJitter(this.#failures, DOWN_BASE_MS, DOWN_CAP_MS, this.#options.chance)
    this.#failures += 1
    this.#downUntil = performance.now() + wait
  }
}
