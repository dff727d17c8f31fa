// The memory that delivery may still take in the log entry that is being applied (base/grant.ts).
//
// All replicas begin with the same grant and count the same sizes, so they agree on what fits. That makes the sizes
// part of the cluster version.

import type { Grant } from '../../base/grant.ts'
import { outOfMemory } from '../refusals.ts'
import type { ErrorReply } from '../reply.ts'

// Approximate memory, beside names and fields.
/** A pending or held entry, with its rows in all indexes. */
export const PENDING_BYTES = 128
/** A consumer, with the first chunks of rows for its entries. */
export const CONSUMER_BYTES = 1024
/** A stream, or the settings of a stream or of a group. */
export const HOLDER_BYTES = 2048

/** What the machines of a node have taken, less what acks have freed, and how often something did not fit. */
export type Tally = { bytes: number; refusals: number }

export class Growth implements Grant {
  /** What is left. */
  bytes = Number.POSITIVE_INFINITY
  isShort = false
  /** Not part of the state. */
  tally: Tally = { bytes: 0, refusals: 0 }

  begin({ bytes, isShort }: Grant): void {
    this.bytes = bytes
    this.isShort = isShort
  }

  /** Whether `bytes` fit. */
  has(bytes: number): boolean {
    return bytes <= this.bytes
  }

  /** The same for what no consumer needs to drain a queue: copies, and the history of entries. */
  spares(bytes: number): boolean {
    return !this.isShort && bytes <= this.bytes
  }

  /** @param bytes negative: they were freed, which later grants will show */
  take(bytes: number): void {
    if (bytes > 0) this.bytes = Math.max(0, this.bytes - bytes)
    this.tally.bytes += bytes
  }

  /** Takes `bytes` if they fit. @returns the error if they do not, or null */
  ask(bytes: number): ErrorReply | null {
    if (!this.has(bytes)) return this.refuse()
    this.take(bytes)
    return null
  }

  /** Notes that something does not fit. @returns the error for its client */
  refuse(): ErrorReply {
    this.tally.refusals += 1
    return outOfMemory
  }
}
