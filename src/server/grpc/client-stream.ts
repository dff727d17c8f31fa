// What the door and the streams of its clients use of each other.

import type { status as codes } from '@grpc/grpc-js'
import type { BrokerPort } from '../broker-port.ts'
import type { ArgvBuilder } from './argv-builder.ts'

/** One client's stream at the door. */
export interface ClientStream {
  /** Sends what was gathered in this turn. */
  flush(): void
  /** Ends the stream when everything is answered and sent. */
  finish(reason: string): void
  /** Ends the stream with a status. */
  fail(code: codes, details: string): void
}

/** Shared by all streams of a door. `args` keeps nothing between two commands. */
export type StreamTools = {
  readonly broker: BrokerPort
  readonly args: ArgvBuilder
  readonly nodeName: string
  /** The stream has something to do at the end of the turn. */
  gathered(stream: ClientStream): void
  /** A client is cut off because its queue is too long. */
  slow(address: string, reason: string): void
  /** Monotonic milliseconds. */
  now(): number
}
