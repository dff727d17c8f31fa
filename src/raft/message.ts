// The values that go into and out of the Raft core: entries, messages and Ready.
//
// The names are those of the paper and of etcd/raft. A value never changes after it was handed over, so one
// process passes it by reference.

import type { Index, NodeId, Term } from '../base/types.ts'

export type EntryKind = 'normal' | 'conf-change' | 'conf-change-v2'

/** One entry of the Raft log. */
export type Entry = {
  /** The term of the leader that appended it. Never decreases from one entry to the next. */
  readonly term: Term
  /** The entry's place in the log, from 1 on, without gaps. */
  readonly index: Index
  readonly kind: EntryKind
  /**
   * Kind `normal`: a payload, or no bytes for the first entry of a leader's term. Other kinds: an encoded ConfChange.
   */
  readonly data: Uint8Array
}

/**
 * What a replica must not forget in a crash: its term, and its vote in that term. The commit index may be
 * older after a restart (raft.md 3.8).
 */
export type HardState = { readonly term: Term; readonly vote: NodeId; readonly commit: Index }

/** What the host may want to know at once, but need not keep. */
export type SoftState = { readonly leader: NodeId; readonly role: Role }

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader'

/** The members of a shard at one index. Each list is in order of id. */
export type ConfState = {
  /** The voters. In a joint configuration: those of the new half. */
  readonly voters: readonly NodeId[]
  /** The voters of the old half. Empty unless the configuration is joint. */
  readonly votersOutgoing: readonly NodeId[]
  /** Members that get the log and have no vote. */
  readonly learners: readonly NodeId[]
  /** Voters of the old half that become learners when the joint configuration is left. */
  readonly learnersNext: readonly NodeId[]
  /** Whether the leader leaves the joint configuration by itself. */
  readonly autoLeave: boolean
}

export type ConfChangeStep = {
  readonly kind: 'add-voter' | 'add-learner' | 'remove' | 'update'
  readonly node: NodeId
}

export type ConfChange = {
  /** Whether this is etcd/raft's old form with one step, which never uses a joint configuration. */
  readonly v1: boolean
  /**
   * `auto`: joint only if there is more than one step, and the leader leaves it by itself. `implicit`: always
   * joint, and left in the same way. `explicit`: always joint, and left by another change.
   */
  readonly transition: 'auto' | 'implicit' | 'explicit'
  /** The steps, in order. None: leave the joint configuration. */
  readonly steps: readonly ConfChangeStep[]
}

/** A snapshot as Raft sees it. The state itself is sent separately (raft.md 5). */
export type SnapshotMeta = {
  /** The last entry that the state includes. */
  readonly index: Index
  /** The term of that entry. */
  readonly term: Term
  /** The configuration at that entry. */
  readonly conf: ConfState
  /** Only for tests that compare state machines. The core does not look at it. */
  readonly data?: Uint8Array
}

/**
 * The receivers of a node's messages to its own storage. They stand for the threads of the asynchronous
 * interface of etcd/raft.
 */
export const APPEND_THREAD: NodeId = -1
export const APPLY_THREAD: NodeId = -2

export type MessageType =
  | 'propose'
  | 'append'
  | 'append-response'
  | 'vote'
  | 'vote-response'
  | 'pre-vote'
  | 'pre-vote-response'
  | 'snapshot'
  | 'heartbeat'
  | 'heartbeat-response'
  | 'timeout-now'
  | 'transfer-leader'
  | 'read-index'
  | 'read-index-response'
  | 'storage-append'
  | 'storage-append-response'
  | 'storage-apply'
  | 'storage-apply-response'

/** One message. Fields that its type does not use are 0, false, empty or null. */
export type Message = {
  readonly type: MessageType
  /** The sender. For transfer-leader: the node that is to become leader. */
  readonly from: NodeId
  readonly to: NodeId
  /** The sender's term. A pre-vote carries the term that it asks for. 0: a message without a term. */
  readonly term: Term
  /**
   * append: the term of the entry at `index`. append-response with `reject`: the term at `rejectHint`. vote
   * and pre-vote: the term of the candidate's last entry.
   */
  readonly logTerm: Term
  /**
   * append: the index before the first of `entries`. append-response: the last index that is acknowledged, or
   * the one that was rejected. vote and pre-vote: the candidate's last index.
   */
  readonly index: Index
  readonly entries: readonly Entry[]
  /**
   * append, heartbeat: the leader's commit index. A heartbeat's is at most the receiver's `match` (raft.md 3.4). vote
   * and pre-vote: the candidate's. Their refusal: the sender's, if it is no voter (raft.md 6).
   */
  readonly commit: Index
  /** vote, pre-vote and their refusals: the term of the entry at `commit`. */
  readonly commitTerm: Term
  /**
   * storage-append: the vote to make durable, with `term` and `commit`. All three are 0
   * if the hard state did not change.
   */
  readonly vote: NodeId
  /** Responses: whether the request was refused. */
  readonly reject: boolean
  /** append-response with `reject`: the highest index at which the logs may match (raft.md 3.5). */
  readonly rejectHint: Index
  /** snapshot: what to install. storage-append and its response: what to make durable, and what is. */
  readonly snapshot: SnapshotMeta | null
  /**
   * heartbeat and its response: the leader's number of the round (reads.ts). read-index and its response: the
   * requester's own bytes. vote: marks an election by leadership transfer.
   */
  readonly context: Uint8Array | null
  /** storage-append, storage-apply: the messages to deliver when the work is done. */
  readonly responses: readonly Message[]
}

/** A confirmed read. Serve it when `index` is applied (raft.md 7). */
export type ReadState = { readonly index: Index; readonly context: Uint8Array }

/**
 * What the host has to do. With asynchronous storage the work for the disk and the state machine is also in
 * `messages`, and the host does only what those say.
 */
export type Ready = {
  /** Null: unchanged since the last Ready. */
  readonly softState: SoftState | null
  /**
   * Null: unchanged since the last Ready. If term or vote changed, it must be durable before any of
   * `messages` leaves (raft.md 3.8).
   */
  readonly hardState: HardState | null
  /** Reads that may be served now or later. */
  readonly readStates: readonly ReadState[]
  /** Entries to make durable. An entry at an index that exists replaces it and all after it. */
  readonly entries: readonly Entry[]
  readonly snapshot: SnapshotMeta | null
  /** Entries to apply, in order. */
  readonly committedEntries: readonly Entry[]
  readonly messages: readonly Message[]
  /** Whether the write needs a sync: there are entries, or the term or the vote changed. */
  readonly mustSync: boolean
}

/**
 * Why storage has no answer. `compacted`: a snapshot replaced the entry. `unavailable`: the log does not
 * reach so far. `not-now`: the entry must first be read from disk.
 */
export type Missing = 'compacted' | 'unavailable' | 'not-now'

/**
 * The durable state that the core reads. All answers are immediate.
 *
 * After `not-now` the core sends nothing to that member for now. The host reads the entries and calls
 * `entriesFetched`.
 */
export interface LogStorage {
  initialState(): { readonly hardState: HardState; readonly conf: ConfState }
  /** Entries in [low, high): at least one, more as `bytesMax` allows. */
  entries(low: Index, high: Index, bytesMax: number): readonly Entry[] | Missing
  /** The term of the entry at `index`. Also known for firstIndex - 1. */
  term(index: Index): Term | Missing
  lastIndex(): Index
  /** The first index in the log. lastIndex + 1 if the log is empty. */
  firstIndex(): Index
  /** The newest durable snapshot. `not-now`: there is none yet. */
  snapshot(): SnapshotMeta | Missing
  /** Whether an empty learner is to get a snapshot, although the log has all entries. Absent: never. */
  isLong?(): boolean
}
