// The row of a pending entry (rows.ts): ID, delivery time, delivery count, and the owner's number.

import { ID_WORDS } from '../rows.ts'
import { COUNT_MAX } from './lag.ts'

/** Unix ms, two words. For a released entry: its place in the order of release. */
export const PENDING_TIME = ID_WORDS
/** Number of deliveries, two words: at most 2^63 - 1. */
export const PENDING_COUNT = ID_WORDS + 2
/** Number of the consumer; 0: none, the entry was released (XNACK). */
export const PENDING_OWNER = ID_WORDS + 4
export const PENDING_WORDS = ID_WORDS + 5
/** Largest delivery count, as in Redis. */
export const DELIVERIES_MAX = COUNT_MAX
/** A released entry of a managed group that waits for its retry has this plus the Unix ms in place of its place. */
export const RETRY_BASE = 2 ** 52
