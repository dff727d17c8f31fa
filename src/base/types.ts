// Types of the numbers that all folders use: nodes, shards, slots, terms, indexes, times.
//
// They are plain numbers. Indexes and terms stay below 2^53, which lasts 285 years at a million
// entries per second. On disk and between nodes they have 64 bits; decoders assert
// Number.isSafeInteger.

/** A node's number, which is its peer id in Raft: 1 for `n1`. 0: none (NO_NODE). */
export type NodeId = number
/** A shard's number. 0 is the meta shard. */
export type ShardId = number
/** 0..16383. */
export type Slot = number
/** A Raft term. */
export type Term = number
/** An index in a shard's Raft log. The first entry is 1. */
export type Index = number
/** Version of the slot map. */
export type Epoch = number
/** Milliseconds: a Unix time, a monotonic time or a duration. */
export type Ms = number

/** The shard that stores the nodes, the shards and the slot map. */
export const META_SHARD: ShardId = 0
/** No node. As a vote: not voted yet. As a leader: unknown. */
export const NO_NODE: NodeId = 0
