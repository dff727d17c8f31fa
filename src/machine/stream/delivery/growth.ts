// The memory that delivery may still take in the log entry that is being applied (base/grant.ts).
//
// All replicas begin with the same grant and count the same sizes, so they agree on what fits. That makes the sizes
// part of the cluster version.

import type { Grant } from '../../../base/grant.ts'
import { outOfMemory } from '../../replies/refusals.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { INDEXED_MIN } from '../groups/group.ts'

// Approximate memory, beside names and fields.
/** A pending or held entry, with its rows in all indexes. */
export const PENDING_BYTES = 128
/** A consumer, with the first chunks of rows for its entries. */
export const CONSUMER_BYTES = 1024
/** A stream, or the settings of a stream or of a group. */
export const HOLDER_BYTES = 2048
/** A row in the index of a group. */
export const INDEXED_BYTES = 40

/** The part of a grant that extras may take beside it. */
const EXTRAS_SHARE = 1 / 4
/** One XNACK can copy its error into thousands of dead letters. */
const EXTRAS_BYTES_MAX = 8 * 1024 * 1024

/** The memory of the index that a group builds when its pending entries grow from `before` to `after`. */
export function indexBytes(before: number, after: number): number {
  return before < INDEXED_MIN && after >= INDEXED_MIN ? before * INDEXED_BYTES : 0
}

/** Shared by the machines of a node. No reply and no state may depend on it. */
export type GrowthTally = {
  /** What they have taken, less what acks have freed. */
  bytes: number
  /** How often something did not fit. */
  refusals: number
  /** Memory for indexes that groups can do without. */
  spareBytes: number
}

export function newGrowthTally(): GrowthTally {
  return { bytes: 0, refusals: 0, spareBytes: Number.POSITIVE_INFINITY }
}

/** A grant, or what was left of it for a write that runs again. */
export type GrantLeft = Grant & { readonly extraBytes?: number | undefined }

export class Growth implements Grant {
  /** What is left. */
  bytes = Number.POSITIVE_INFINITY
  isShort = false
  /** What is left for extras. */
  extraBytes = EXTRAS_BYTES_MAX
  /** Not part of the state. */
  tally = newGrowthTally()

  begin({ bytes, isShort, extraBytes }: GrantLeft): void {
    this.bytes = bytes
    this.isShort = isShort
    this.extraBytes =
      extraBytes ?? (isShort ? 0 : Math.min(Math.floor(bytes * EXTRAS_SHARE), EXTRAS_BYTES_MAX))
  }

  /** Whether `bytes` fit. */
  has(bytes: number): boolean {
    return bytes <= this.bytes
  }

  /** Whether `bytes` fit for what no consumer needs to drain a queue: copies, and the history of entries. */
  spares(bytes: number): boolean {
    return !this.isShort && bytes <= this.bytes
  }

  /** Takes `bytes` for an extra, such as a stack, if they fit. It leaves the grant whole, and displaces nothing. */
  takesExtra(bytes: number): boolean {
    if (bytes > this.extraBytes) return false
    this.extraBytes -= bytes
    return true
  }

  /** @param bytes negative: they were freed, which later grants will show */
  take(bytes: number): void {
    if (bytes > 0) this.bytes = Math.max(0, this.bytes - bytes)
    this.tally.bytes += bytes
  }

  /** Takes `bytes` if they fit. @returns the error if they do not, or null */
  tryTake(bytes: number): ErrorReply | null {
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
