// How a shard divides its budget for producers, which the leader has derived from the nodes' memory and has logged.

import { TOMBSTONE_BYTES } from './tombstones.ts'

const MiB = 1024 * 1024

export const BUDGET_BYTES_MIN = 1 * MiB
export const BUDGET_BYTES_MAX = 128 * MiB
/** Memory of a session without replies, as measured. */
export const SESSION_BYTES = 1024
/** New producers are refused while all tombstones are younger than ten minutes, so even a small shard has so many. */
const TOMBSTONES_MIN = 16_384
/** A shard without a budget takes so many producers in ten minutes. */
const YOUNG_TOMBSTONES_MAX = 65_536
/** A slot move copies all tombstones, and the target merges them in one step. */
const TOMBSTONES_MAX = 131_072

export type Bounds = {
  /** Bytes of the replies and waits of all producers. */
  readonly replyBytes: number
  /** Sessions of all users together. */
  readonly places: number
  readonly tombstones: number
  /** The limit while all tombstones are younger than ten minutes, so that none may be dropped. */
  readonly youngTombstones: number
}

/**
 * Half of a budget is for replies, a quarter for the sessions themselves, and a quarter for tombstones. Young
 * tombstones may take a whole budget, because the alternative is to refuse clients.
 */
export function boundsOf(budget: number): Bounds {
  const rows = Math.floor(budget / TOMBSTONE_BYTES)
  const tombstones = Math.min(Math.max(Math.floor(rows / 4), TOMBSTONES_MIN), TOMBSTONES_MAX)
  return {
    replyBytes: Math.floor(budget / 2),
    places: Math.floor(budget / 4 / SESSION_BYTES),
    tombstones,
    youngTombstones: Math.max(tombstones, Math.min(rows, YOUNG_TOMBSTONES_MAX)),
  }
}
