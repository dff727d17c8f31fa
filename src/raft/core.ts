// The state of one replica's Raft, and the changes that all roles have in common.
//
// Only files of src/raft use it, except for `makeMessage`. step.ts, follower.ts, election.ts, leader.ts and
// replication.ts hold the rules that change the fields; raft.ts is the interface for the host.

import { assert } from '../base/assert.ts'
import type { Random } from '../base/random.ts'
import { type Index, NO_NODE, type NodeId, type Term } from '../base/types.ts'
import { RaftLog } from './log.ts'
import type { ConfState, LogStorage, Message, MessageType, ReadState, Role } from './message.ts'
import { checkOptions, type RaftOptions } from './options.ts'
import { ReadQueue } from './reads.ts'
import { Tracker } from './tracker.ts'

type Fields = {
  term?: Term
  logTerm?: Term
  index?: Index
  entries?: Message['entries']
  commit?: Index
  commitTerm?: Term
  vote?: NodeId
  reject?: boolean
  rejectHint?: Index
  snapshot?: Message['snapshot']
  context?: Uint8Array | null
  responses?: readonly Message[]
}

const NOTHING: readonly never[] = []

/** Makes a message with all fields in a fixed order, so that V8 gives all messages one hidden class. */
export function makeMessage(type: MessageType, from: NodeId, to: NodeId, fields: Fields): Message {
  return {
    type,
    from,
    to,
    term: fields.term ?? 0,
    logTerm: fields.logTerm ?? 0,
    index: fields.index ?? 0,
    entries: fields.entries ?? NOTHING,
    commit: fields.commit ?? 0,
    commitTerm: fields.commitTerm ?? 0,
    vote: fields.vote ?? NO_NODE,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? 0,
    snapshot: fields.snapshot ?? null,
    context: fields.context ?? null,
    responses: fields.responses ?? NOTHING,
  }
}

export class Core {
  readonly id: NodeId
  readonly options: RaftOptions
  /** The entries, and how far they are committed and applied. */
  readonly log: RaftLog
  /** The members, and a leader's progress with each of them. */
  readonly tracker: Tracker
  /** A leader's linearizable reads that are not confirmed yet (raft.md 7). */
  readonly reads: ReadQueue
  readonly #random: Random

  /** The latest term that this node has seen. Never decreases, also over restarts. */
  term: Term = 0
  /**
   * The candidate that got this node's vote in `term`, or NO_NODE. Set at most once in a term, also over
   * restarts. Only `Raft.abstain` replaces it, by a vote for this node that is never used.
   */
  vote: NodeId = NO_NODE
  /** The leader of `term`, or NO_NODE while it is not known. */
  leader: NodeId = NO_NODE
  role: Role = 'follower'

  /** A candidate's election: the first response of each voter, true if the vote was granted. */
  readonly votes = new Map<NodeId, boolean>()
  /** A leader's target of the leadership transfer under way, or NO_NODE (raft.md 3.10). */
  transferee: NodeId = NO_NODE
  /**
   * Whether this leader has sent a timeout-now in `term`. The election that it starts ignores leases, even if
   * the message arrives late. So this leader cannot rely on its lease any more.
   */
  leaseVoid = false
  /**
   * A leader accepts a configuration change only if this index is applied. It is the index of the last such change
   * in its log. On election it is the log's last index, since any entry up to there may be one (raft.md 3.3).
   */
  pendingConfIndex: Index = 0
  /**
   * The configuration that the state machine has while a snapshot waits to be installed. `tracker` has that
   * of the snapshot already, but entries from before it may still be applied. Null: no snapshot waits.
   */
  confBeforeSnapshot: ConfState | null = null
  /** The last configuration in which a member needed a snapshot, and was newer than the one there is. */
  confWithoutSnapshot: ConfState | null = null
  /**
   * Payload bytes of the entries that this leader has appended and not seen applied. An estimate that may be
   * too low: entries of earlier terms do not count.
   */
  uncommittedBytes = 0
  /** Ticks since the election timer was reset. On a leader: since the last quorum check. */
  electionElapsed = 0
  /** Ticks since a leader's last round of heartbeats. */
  heartbeatElapsed = 0
  /**
   * Ticks without a leader after which this node campaigns. Random in [electionTicks, 2 * electionTicks), and
   * drawn again at each change of term or role, so that two candidates seldom split the votes twice.
   */
  electionTimeout = 0

  /** Messages that may leave before anything else is durable. None is to this node. */
  messages: Message[] = []
  /**
   * Messages that may leave when everything that was handed to the disk before them is durable. A leader's
   * acknowledgement of its own entries and a candidate's own vote are among them.
   */
  messagesAfterAppend: Message[] = []
  /** Confirmed reads for the next Ready. */
  readStates: ReadState[] = []

  constructor(options: RaftOptions, storage: LogStorage, random: Random) {
    checkOptions(options)
    this.id = options.id
    this.options = options
    this.#random = random
    this.log = new RaftLog(storage, options.maxCommittedBytesPerReady, !options.asyncStorageWrites)
    this.tracker = new Tracker(options.maxInflightMessages, options.maxInflightBytes)
    this.reads = new ReadQueue(options.id)
    const { hardState, conf } = storage.initialState()
    this.tracker.restore(conf, this.log.lastIndex)
    this.term = hardState.term
    this.vote = hardState.vote
    // The commit index on disk may be too low, since a change of it alone is not synced (raft.md 3.8).
    // Everything in a durable snapshot, and everything that was applied, is committed as well.
    this.log.loadCommitted(Math.max(hardState.commit, this.log.committed, options.applied))
    if (options.applied > 0) this.log.appliedTo(options.applied, 0)
    this.becomeFollower(this.term, NO_NODE)
  }

  /**
   * Starts a new term, or a new role in the same term. In the same term the vote stays, also when the leader
   * is lost: a second vote could elect a second leader (raft.md 3.1).
   */
  reset(term: Term): void {
    if (term !== this.term) {
      assert(term > this.term, () => `term ${this.term} went back to ${term}`)
      this.term = term
      this.vote = NO_NODE
    }
    this.leader = NO_NODE
    this.electionElapsed = 0
    this.heartbeatElapsed = 0
    this.electionTimeout =
      this.options.electionTicks + this.#random.below(this.options.electionTicks)
    this.transferee = NO_NODE
    this.leaseVoid = false
    this.votes.clear()
    const last = this.log.lastIndex
    for (const peer of this.tracker.all) peer.restart(peer.id === this.id ? last : 0, last + 1)
    this.pendingConfIndex = 0
    this.uncommittedBytes = 0
    this.reads.clear()
  }

  becomeFollower(term: Term, leader: NodeId): void {
    this.reset(term)
    this.leader = leader
    this.role = 'follower'
  }

  /**
   * Queues a message that need not wait for this node's disk. Its term is the current one unless `fields`
   * says otherwise.
   */
  send(type: MessageType, to: NodeId, fields: Fields): void {
    assert(to !== this.id, () => `a ${type} message from a node to itself`)
    if (fields.term === undefined) fields.term = this.term
    this.messages.push(makeMessage(type, this.id, to, fields))
  }

  /**
   * Queues a response that waits for this node's disk: append, vote and pre-vote responses. Refusals wait as
   * well, since they may rest on state that is not durable yet (raft.md 3.8).
   */
  sendAfterAppend(type: MessageType, to: NodeId, fields: Fields): void {
    if (fields.term === undefined) fields.term = this.term
    this.messagesAfterAppend.push(makeMessage(type, this.id, to, fields))
  }

  /**
   * Whether this node may campaign: it is a voter of the applied configuration, and no snapshot waits to be
   * installed (raft.md 3.2).
   */
  get promotable(): boolean {
    const self = this.tracker.get(this.id)
    return self !== undefined && !self.learner && !this.log.hasSnapshot
  }

  /**
   * Whether an entry of the current term is committed. Until then a new leader's commit index may be too low,
   * and it serves no reads (Raft §8).
   */
  get committedInTerm(): boolean {
    return this.log.matches(this.log.committed, this.term)
  }
}
