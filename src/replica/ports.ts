// The ports of this folder: the state machine, the requesters, and the network with its messages.
//
// `R` is the state machine's reply. A replica passes replies on and does not read them.

import type { Argv } from '../base/argv.ts'
import type { BatchScreen, ExtentKeeper, ExtentName, PendingFetch } from '../base/extent.ts'
import type { Grants } from '../base/grant.ts'
import type { NodeStatus } from '../base/node-status.ts'
import type { Pop } from '../base/pop.ts'
import type { ProducerMark } from '../base/producer-mark.ts'
import type { ReplicaId } from '../base/replica-id.ts'
import type { SlotOwnership } from '../base/slot-ownership.ts'
import type { Hole, Tile } from '../base/tile.ts'
import type { Index, Ms, NodeId, ShardId, Slot, Term } from '../base/types.ts'
import type { Wait } from '../base/wait.ts'
import type { ConfState, Message } from '../raft/message.ts'
import type { Condition } from './conditions.ts'

/** Reads the state as of the moment when the reader was made, although it changes meanwhile. */
export interface SnapshotReader {
  /**
   * About the next `bytesMax` bytes; null: that was all. Valid until the next call.
   *
   * @param holes an empty list. With it, the reader may leave out tiles, which it lists there in order
   */
  next(bytesMax: number, holes?: Hole[]): Uint8Array | null
  /** The files that the state names. Absent: none. */
  readonly extents?: readonly ExtentName[]
  /** Frees the memory that the old state takes. */
  close(): void
}

/** Builds a state from the chunks of a snapshot. */
export interface SnapshotWriter {
  /** The caller may reuse the chunk's memory. */
  write(chunk: Uint8Array): void
  /** The tile of the new state that has the last bytes of the last chunk, if there is one. */
  readonly lastTile?: Tile | null
  /** After the last chunk: the files that the state names. Absent: none. */
  readonly extents?: readonly ExtentName[]
  /** Keeps no data from now on, so `finish` must not follow. Absent: the state is always small. */
  skim?(): void
  /** Replaces the machine's state with the new one. */
  finish(): void
}

/**
 * The replicated state of one shard. Deterministic: the same payloads in the
 * same order make the same state on every node.
 */
export interface StateMachine<R> {
  /**
   * Begins to apply an entry. `resume` runs its commands in order.
   *
   * @param payload   the entry's data (base/payload.ts); the machine copies what it keeps
   * @param outcomes  gets one outcome for each command; null where nobody waits for replies
   */
  begin(payload: Buffer, index: Index, outcomes: (R | Wait)[] | null, term: Term): void
  /**
   * Runs about `most` commands of the entry.
   *
   * @param isAlone no other shard runs until the entry is done, so it must not wait for one
   * @returns whether it is done
   */
  resume(most: number, isAlone?: boolean): boolean
  /** Gets the requesters of an entry once it is applied, before they are answered. */
  settling?(requesters: readonly unknown[]): void
  /** Neither `begin` nor `resume` should be called now, because they need the disk. A turn follows when that ends. */
  readonly isStalled?: boolean
  /** No more can be applied without it, and no replica that is up has it. Only a later snapshot helps. */
  readonly lostExtent?: ExtentName | null
  /** Such a snapshot is on its way to the log. This machine is given up, and the replica is loaded again. */
  discard?(): void
  /** Whether a restart would repeat long work that has changed nothing. */
  readonly wantsSnapshot?: boolean
  /** Absent: every batch may be proposed at once. */
  readonly screen?: BatchScreen<R>
  /** Whether it lacks data that another replica may have. Then no voter may leave. */
  readonly awaitsRepair?: boolean
  /** `resume` will not be called any more. */
  abandon?(): void
  /** A running hash over everything applied: equal index, equal digest, on every node. */
  digest(): number
  snapshot(): SnapshotReader
  restore(): SnapshotWriter
  /** Frees the data, right before a snapshot is restored. */
  dropKeys?(): void
  /**
   * A command that a leader should propose by itself now, or null. It is asked for again
   * once that is applied. Valid until the next call. Absent: there is never one.
   */
  leaderTask?(now: Ms): Argv | null
  /** Whether a key has expired by `now`, and is not removed yet. Absent: keys do not expire. */
  hasExpired?(now: Ms): boolean
  /** Absent: nothing happens by time, except in `leaderTask`. */
  readonly alarms?: MachineAlarms
  /** Bytes that one reply may take on this node; absent: it sets no bound. */
  replyBytesMax?(): number
  /** Absent or null: the memory that an entry takes has no bound. */
  readonly grants?: Grants | null
  /** Absent or null: the state names no files. */
  readonly keeper?: ExtentKeeper | null
  /** Whether the disk of another replica could not take more of its files. */
  lacksDisk?(): boolean
  /** Whether a read may need the disk, so that it should run through `tryRead`. */
  readonly mayDefer?: boolean
  /**
   * Runs `read` without the disk.
   *
   * @param earlier what its last try has returned
   * @returns its outcome, or what it lacks. It has had no effect then
   */
  tryRead?<T>(read: () => T, earlier: PendingFetch | null): T | PendingFetch
  /** Absent: no command ever answers `Wait`. */
  readonly blocking?: BlockingCommands<R>
  /** Set by a replica that keeps unanswered pops. */
  popListener?: PopListener | null
  /** Absent: the machine has no slots. */
  readonly ownership?: SlotOwnership
  /** Not null: `outcome` says that the command did not run, because the shard does not serve its slot. */
  refusalOf?(outcome: R | Wait): string | null
}

/** Hears of each blocking pop and each pop by a script. Those of producers and transactions are left out. */
export interface PopListener {
  /** @param position of the command in its entry, from 0 */
  popped(position: number, pop: Pop): void
}

/** Says that every pop up to entry `index` is answered or put back (unanswered-pops.ts). */
export type ReplyMark = {
  readonly index: Index
  /** The windows of the pops up to this entry have ended, too. At most `index`. */
  readonly ended: Index
  /** The term in which the sender leads; 0: it only passes the mark on. */
  readonly term: Term
  /** False: the sender's build knows only blocking pops. */
  readonly coversScripts: boolean
}

/** What a machine has to do at certain times, for the leader. */
export interface MachineAlarms {
  /** Unix ms of the earliest alarm; Infinity: none is set. */
  readonly next: Ms
  /** Whether the leader of `term` should call `fireDue` at once. */
  awaitsEntryOf(term: Term): boolean
  /** Handles some of the alarms that are due, and may wake waiters. @returns the commands to propose, in one entry */
  fireDue(now: Ms, term: Term): readonly Argv[]
}

/**
 * What a machine with blocking commands says about them, for the leader.
 *
 * A write that waits stands in a queue on each of its keys. The machine names the queue (`Wait.queue`);
 * a replica compares names and knows nothing of what they mean. Keys are qualified (base/database.ts).
 */
export interface BlockingCommands<R> {
  /** Keys (latin1) that changed since the last call in a way that may end a wait; `all`: any key may have. */
  takeReadyKeys(): readonly string[] | 'all'
  /** How many commands had run when `key`, one of those taken last, changed. Compares with `Wait.seen`. */
  changedAt(key: string): number
  /** The most commands of `queue` on `key` that can be served now, or told that their wait is over. */
  servable(key: string, queue: string, now: Ms): number
  /** Whether `key` has nothing for the waiting command `argv`, although it may have for others of its queue. */
  withholds(key: string, argv: Argv): boolean
  /** Whether commands of `queue` take nothing, so that a hint answers them (blocking/hints.ts). */
  takesHints(queue: string): boolean
  /** Where the caller of such a command is; null: `argv` is none. It is asked of every write. */
  asksHint(argv: Argv): 'local' | 'remote' | null
  /** The reply that `key` may have something for `count` commands. */
  hint(key: string, count: number): R
  /** Whether commands of `queue` are also answered when their key is gone. */
  endsWithKey(queue: string): boolean
  /** How `argv` would wait if it ran now, without any change of the state; null: it must run. */
  waits(argv: Argv, clock: { now(): Ms }): Wait | null
  /** Where the consumer will wait next if `argv` acknowledges all that it has, and enables nothing else. */
  rejoins(argv: Argv): { readonly key: string; readonly queue: string } | null
  /** What `argv` adds to keys if it is not refused. */
  feeds(argv: Argv): readonly Feed[]
  /** The commands that put back what `argv` took, by its reply, for a client that had left. */
  putsBack(argv: Argv, reply: R): readonly Argv[]
}

/** What a command adds to a key, for commands that wait there. */
export type Feed = {
  /** The key, as latin1 text. */
  readonly key: string
  /** How many that wait it may serve. */
  readonly count: number
  /** The queue that it may serve; a function: any for which it is true. */
  readonly queue: string | ((queue: string) => boolean)
}

/** Why a request gets no reply. The broker makes an error reply of it. */
export type FailureReason =
  /** Surely not done: the command never was in a log, or was overwritten there. */
  | 'moved'
  /** Surely not done: the slot of the command has left this shard, or is about to. */
  | 'slot-moved'
  /** A read at a follower that has a leader, and did not catch up with it in time. */
  | 'lagging'
  /** Done or not done: leadership was lost before the fate of the entry was known. */
  | 'in-doubt'
  /** A wait that ended because leadership was lost. */
  | 'unblocked'
  /** A wait that ended by its timeout. */
  | 'timeout'

/** Gets the replies. For each request either `answer` or `fail` is called, once. */
export interface Requester<R> {
  /** The client is gone. Its waits end, and its replies are dropped. */
  readonly closed: boolean
  /** Whether its reads must run in the order in which they came. */
  readonly ordered?: boolean
  /** Its requests without an answer, with the one that it makes now. */
  readonly unanswered?: number
  /** @param tag the requester's own number for the request */
  answer(tag: number, reply: R): void
  fail(tag: number, why: FailureReason): void
  /** A write is in the log and waits for its commit, or is applied now. Called only if the replica `isTraced`. */
  reaches?(tag: number, stage: 'commit' | 'apply'): void
  /** The request waits, because there is nothing for it yet. */
  blocks?(tag: number): void
  /** The slot of a request that waits has left the shard. @returns true: it waits on elsewhere, and is not failed */
  follows?(tag: number, moved: MovedWait<R>): boolean
}

/** A command that waits, on its way to another shard of this node. */
export type MovedWait<R> = {
  /** What the command waits for. The timeout is the time that is left. */
  readonly wait: Wait
  readonly work: Query<R> | { readonly argv: Argv; readonly producer: ProducerMark | null }
}

/** A read with its machine and arguments. It may be run several times, if it has to wait. */
export interface Query<R> {
  /** The slot that the shard must own when the read runs. Absent or negative: it has none. */
  slot?: Slot
  /** Without a leader, a follower fails the read instead of serving its copy as it is. */
  readonly needsLeader?: boolean
  run(now: Ms): R | Wait
  /** Whether `run` would find nothing now, and wait. */
  wouldWait?(): boolean
  /** A majority has confirmed the leader. `run` still waits until the log is applied. */
  confirmed?(): void
}

/** Why a replica does not take a request. */
export type ReplicaRefusal =
  'not-leader' | 'overloaded' | 'disk-full' | 'peer-disk-full' | 'too-large'

/** A part of the snapshot at (index, term). */
export type SnapshotChunk = {
  readonly shard: ShardId
  readonly index: Index
  readonly term: Term
  readonly conf: ConfState
  /** Where the part begins in the snapshot. */
  readonly offset: number
  readonly bytes: Uint8Array
  /** CRC-32C of `bytes`. */
  readonly checksum: number
  /** The snapshot ends with this part. */
  readonly last: boolean
}

/** What the receiver of a snapshot tells its sender. */
export type SnapshotAck = {
  readonly shard: ShardId
  readonly index: Index
  readonly term: Term
  /** Bytes that the receiver has; size + 1: the whole file is durable. The sender goes on from there. */
  readonly offset: number
  /** The receiver cannot take the snapshot. */
  readonly failed: boolean
}

/** What a leader announces. */
export type Lead = {
  readonly shard: ShardId
  readonly term: Term
  /** The last entry that it applied. */
  readonly applied: Index
  /** The digest of its state after that entry; 0: not known. */
  readonly digest: number
  /** The last committed entry that each voter has acknowledged: replica and index alternate. */
  readonly acknowledged: readonly number[]
  /** Absent: the leader's build knows only level 1. */
  readonly report?: ShardReport
}

/** What only the leader knows of its shard. Sizes and rates are estimates, and whole numbers. */
export type ShardReport = {
  /** Nodes of the voters that answer and have caught up, the leader's among them. */
  readonly inSync: readonly NodeId[]
  readonly learnersInSync: readonly NodeId[]
  /** Nodes of the voters that get no entries, for lack of disk space. Absent: none. */
  readonly paused?: readonly NodeId[]
  readonly bytes: number
  /** The part of `bytes` that is in extents. Absent: none. */
  readonly diskBytes?: number
  /** Extents with entries that are damaged on all replicas. Absent: none. */
  readonly lostExtents?: number
  readonly keys: number
  /** Commands per second. */
  readonly load: number
  /** The snapshot that is being sent to a learner. */
  readonly copy: {
    readonly node: NodeId
    readonly bytesSent: number
    readonly bytesTotal: number
    readonly bytesPerSecond: number
  } | null
}

/** How far a replica's log reaches, as it tells its peers. */
export type ReplicaLogState = {
  readonly shard: ShardId
  /** The replica's current term. */
  readonly term: Term
  readonly lastTerm: Term
  readonly lastIndex: Index
  /** The last committed entry that the receiver of this has acknowledged, as the sender remembers; 0: none is known. */
  readonly yours: Index
  /** Generation of the sender's replica. Absent: 0. */
  readonly generation?: number
  /** Generation of the replica that `yours` speaks of. Absent: 0. */
  readonly yourGeneration?: number
  /** The voters of the replica's configuration, of both halves if it is joint. Absent: those of the receiver's. */
  readonly voters?: readonly ReplicaId[]
}

/** Context of a snapshot message that a damaged replica has asked for (repairs.ts). */
export const REPAIR_CONTEXT = Buffer.from('repair', 'latin1')

/** Heartbeats of shards at rest, and answers to those of the receiver (heartbeats.ts). Numbers alternate. */
export type CoalescedHeartbeats = {
  /** The pair of replicas with their shard, the term and the commit index, for each heartbeat. */
  readonly sent: readonly number[]
  /** Pair and term, for each answer. */
  readonly answered: readonly number[]
}

/** All messages to one peer in one turn. */
export type Envelope = {
  readonly messages: readonly { readonly shard: ShardId; readonly message: Message }[]
  readonly chunks: readonly SnapshotChunk[]
  readonly acks: readonly SnapshotAck[]
  /** Shards that the sender leads. Sent on each change, and a few times a second. */
  readonly leads: readonly Lead[]
  /** The sender's replicas. Sent when the link comes up, and for shards without a leader. */
  readonly standings: readonly ReplicaLogState[]
  /** The identity of the sender, as `control` encodes it. Sent when the link comes up, otherwise empty. */
  readonly facts: Uint8Array
  /** Publications and subscriptions, as the broker encodes them. Empty: none. */
  readonly pubsub: Uint8Array
  /** How fit the sender is to lead; null: this envelope does not say. */
  readonly condition: Condition | null
  /** The sender's wall clock, Unix ms, sent a few times a second; 0: this envelope does not say. */
  readonly wall: Ms
  /** Size of the data that the sender can take in new replicas. Undefined: this envelope does not say. */
  readonly freeBytes?: number | undefined
  /** The same for data that needs no memory. Undefined: this envelope does not say. */
  readonly freeDiskBytes?: number | undefined
  /** Undefined: this envelope does not say. */
  readonly status?: NodeStatus | undefined
  /** Null or absent: none. */
  readonly heartbeats?: CoalescedHeartbeats | null
  /** Messages of slot moves, as `control` encodes them. Null or absent: none. */
  readonly moves?: readonly Uint8Array[] | null
  /** Requests for extents and their answers, as `control` encodes them. An envelope with these has nothing else. */
  readonly extents?: readonly Uint8Array[] | null
  /** Samples of the history, as the broker encodes them. They come only with a condition. Absent: none. */
  readonly history?: Uint8Array
  /** Forwarded commands and their replies, as the broker encodes them. Null or absent: none. */
  readonly forwarding?: Buffer | null
  /** The reply mark of the only shard of a cluster without slots. Absent: none. */
  readonly replyMark?: ReplyMark
}

/** The links to other nodes. Envelopes to one peer arrive in order, or not at all. */
export interface Network {
  /** @returns false: the link is down or its buffer is full, and the envelope is lost. Raft repeats what it must. */
  send(to: NodeId, envelope: Envelope): boolean
  /**
   * Sends at once what was passed to `send`, which otherwise leaves after the turn. It is too costly for every turn.
   * Absent: there is no difference.
   */
  flush?(): void
  /** Calls back when what was passed to `send` has left the process, unless its link is congested. Absent: it has. */
  afterSend?(callback: () => void): void
  /**
   * Bytes that the link to a peer can still take of messages that may be lost. Infinity, or no
   * such method: there is no bound, and nothing that was sent before this turn is still waiting.
   */
  room?(to: NodeId): number
  /** Closes the link to a peer that the handshake would now refuse. */
  part?(peer: NodeId, reason: string): void
  /** The peers or their addresses have changed: makes and closes links accordingly. */
  follow?(): void
  /** Whether the link to `peer` works in one direction only. Absent: links never do. */
  isHalfUp?(peer: NodeId): boolean
  /** Problems that operators should know of, one sentence each. */
  readonly warnings?: readonly string[]
}

/** What the network tells the turn. The calls leave work for the next turn, except as loop/channels.ts says. */
export interface NetworkListener {
  receive(from: NodeId, envelope: Envelope): void
  /** The link to a peer works. */
  up(peer: NodeId): void
  /** The peer's process is gone: its connection was closed, and a new one was refused. */
  down(peer: NodeId): void
  /** The link is broken or stuck. The peer may be alive. */
  unreachable(peer: NodeId): void
}
