// Raft as the host uses it: a state machine without I/O. Calls go in, a Ready comes out.
//
// The host calls `tick` at a steady pace and `step` for each message. When `hasReady` is true it calls
// `ready` and does what the Ready says. There are two modes, as in etcd/raft:
//
// - Asynchronous, which the product uses: work for the disk and the state machine leaves as messages to APPEND_THREAD
//   and APPLY_THREAD. Each names the responses to deliver when it is done. Several Readys may be under way.
// - Synchronous: the host writes, applies and sends everything of a Ready, then calls `advance`.

import { assert } from '../base/assert.ts'
import type { Random } from '../base/random.ts'
import { type Index, NO_NODE, type NodeId, type Term } from '../base/types.ts'
import { encodeConfChange } from './conf-change.ts'
import { Core, makeMessage } from './core.ts'
import { hup, learnCommit, tickElection } from './election.ts'
import { entriesBytes } from './entry-size.ts'
import { type Proposal, propose, takeRead, tickLeader } from './leader.ts'
import type {
  ConfChange,
  ConfState,
  Entry,
  HardState,
  LogStorage,
  Message,
  Ready,
  Role,
  SoftState,
} from './message.ts'
import type { RaftOptions } from './options.ts'
import {
  storageAppend,
  storageAppendResponse,
  storageApply,
  storageApplyResponse,
} from './ready.ts'
import { applyConfChange } from './reconfigure.ts'
import {
  handleSnapshotStatus,
  handleUnreachable,
  resumeAppends,
  resumeMember,
} from './replication.ts'
import { type RaftStatus, statusOf } from './status.ts'
import { step } from './step.ts'

const NOTHING: readonly never[] = []

export class Raft {
  readonly #core: Core
  /** Leader and role as of the last Ready that contained them. */
  #softState: SoftState
  /** Term, vote and commit index as of the last Ready that contained them. */
  #hardState: HardState
  /** Synchronous mode: responses of the disk, the state machine and this node, which advance() delivers. */
  #stepsOnAdvance: Message[] = []

  /** Starts as a follower with what storage has: nothing, a snapshot, or a log from before a restart. */
  constructor(options: RaftOptions, storage: LogStorage, random: Random) {
    this.#core = new Core(options, storage, random)
    this.#softState = this.#currentSoftState()
    this.#hardState = this.#currentHardState()
  }

  get id(): NodeId {
    return this.#core.id
  }

  get term(): Term {
    return this.#core.term
  }

  /** The leader of this node's term, or NO_NODE while it is not known. */
  get leader(): NodeId {
    return this.#core.leader
  }

  get role(): Role {
    return this.#core.role
  }

  /** The node that got this node's vote in its term, or NO_NODE. */
  get vote(): NodeId {
    return this.#core.vote
  }

  /** The configuration that was applied last. A new object after each change. */
  get conf(): ConfState {
    return this.#core.tracker.conf
  }

  /** Whether a member has needed a snapshot with `conf`. It stays true until that changes. */
  get needsSnapshot(): boolean {
    return this.#core.confWithoutSnapshot === this.#core.tracker.conf
  }

  /** For leaders: whether the log may have a configuration change that is not applied. */
  get hasPendingConf(): boolean {
    return this.#core.pendingConfIndex > this.#core.log.applied
  }

  /** The highest index known to be committed. */
  get committed(): Index {
    return this.#core.log.committed
  }

  /** The highest index that the state machine has applied. */
  get applied(): Index {
    return this.#core.log.applied
  }

  get lastIndex(): Index {
    return this.#core.log.lastIndex
  }

  get lastTerm(): Term {
    return this.#core.log.lastTerm
  }

  /** Whether the log has an entry of `term` at `index`. */
  holds(index: Index, term: Term): boolean {
    return this.#core.log.matches(index, term)
  }

  /**
   * Withholds this node's vote in all terms up to `term`, and in the current one. For a replica that may have
   * forgotten its votes (raft.md 8).
   *
   * It votes for itself instead. That is safe, because it never campaigns in a term that it is in already. A
   * leader or candidate becomes a follower.
   */
  abstain(term: Term): void {
    const core = this.#core
    if (term > core.term || core.role !== 'follower')
      core.becomeFollower(Math.max(term, core.term), NO_NODE)
    core.vote = core.id
  }

  /**
   * Advances the clock by one tick. After a pause of the process call it once or twice, not once for each
   * tick that was missed: the others' messages are waiting to be read.
   *
   * @param isReluctant whether another node should be elected if possible: this one waits one more election
   *   timeout before it campaigns
   * @param stretch factor for the election timeout, for disks that take longer than that to write a vote
   * @param isLast false: another tick follows at once. Heartbeats wait for it, so that they are sent once
   */
  tick(isReluctant = false, stretch = 1, isLast = true): void {
    const core = this.#core
    core.log.retryFetch()
    if (core.role === 'leader') tickLeader(core, isLast)
    else tickElection(core, isReluctant, stretch)
  }

  /** Whether this replica leads, or has heard its leader within an election timeout. */
  get hearsLeader(): boolean {
    const { leader, electionElapsed, options } = this.#core
    return leader !== NO_NODE && electionElapsed < options.electionTicks
  }

  /** Whether several ticks may come at once: this node leads, or has just heard its leader. */
  get isSteady(): boolean {
    const { role, leader, electionElapsed, options } = this.#core
    const { heartbeatTicks } = options
    if (role === 'leader') return heartbeatTicks % 2 === 0
    return leader !== NO_NODE && electionElapsed <= 2 * heartbeatTicks
  }

  /** Ticks since this follower heard its leader. 0: it leads. Infinite: it knows no leader. */
  get silence(): number {
    const { role, leader, electionElapsed } = this.#core
    if (role === 'leader') return 0
    return leader === NO_NODE ? Number.POSITIVE_INFINITY : electionElapsed
  }

  /** Makes heartbeats due when `ticks`, which counts on, is a multiple of their interval: for all shards at once. */
  alignHeartbeats(ticks: number): void {
    this.#core.heartbeatElapsed = ticks % this.#core.options.heartbeatTicks
  }

  /**
   * Handles a heartbeat without context, if this node follows `from` in `term` and has the entry at `commit`. The
   * answer to the leader is up to the host. @returns false: nothing was done, it must be stepped
   */
  tryIdleHeartbeat(from: NodeId, term: Term, commit: Index): boolean {
    const core = this.#core
    const isKnown = core.role === 'follower' && core.leader === from && core.term === term
    if (!isKnown || commit > core.log.lastIndex) return false
    core.electionElapsed = 0
    core.log.commitTo(commit)
    return true
  }

  /** The host has proof that the entry of `term` at `index` is committed. */
  learnCommit(index: Index, term: Term): void {
    learnCommit(this.#core, { commit: index, commitTerm: term })
  }

  /** For leaders: the last entry that `peer` has acknowledged. Null: it is probed, or gets a snapshot. */
  matchOf(peer: NodeId): Index | null {
    const progress = this.#core.tracker.get(peer)
    return progress?.state === 'replicate' && !progress.suspended ? progress.match : null
  }

  /** For leaders: whether `peer` gets no more entries until it acknowledges some. */
  isWindowFull(peer: NodeId): boolean {
    return this.#core.tracker.get(peer)?.inflights.full === true
  }

  /** The last entry that this node need not send to any member. */
  get matchMin(): Index {
    let index = this.lastIndex
    if (this.#core.role !== 'leader') return index
    for (const { match, suspended } of this.#core.tracker.all)
      if (!suspended) index = Math.min(index, match)
    return index
  }

  /** For leaders: whether `peer` has acknowledged all entries of this node. */
  hasAll(peer: NodeId): boolean {
    return this.matchOf(peer) === this.lastIndex
  }

  /** For leaders: whether `peer` has answered since the quorum check before the last one, and is not suspended. */
  hears(peer: NodeId): boolean {
    const progress = this.#core.tracker.get(peer)
    return progress?.suspended === false && (progress.recentActive || progress.wasActive)
  }

  /** For leaders: sends `peer` neither entries nor snapshots, until `resume` or the end of the term. */
  suspend(peer: NodeId): void {
    const progress = this.#core.tracker.get(peer)
    if (!progress || this.#core.role !== 'leader') return
    handleSnapshotStatus(progress, false)
    handleUnreachable(progress)
    progress.suspended = true
  }

  /** See `resumeMember`. */
  resume(peer: NodeId, withSnapshot: boolean): void {
    const progress = this.#core.tracker.get(peer)
    if (progress?.suspended) resumeMember(this.#core, progress, withSnapshot)
  }

  isSuspended(peer: NodeId): boolean {
    return this.#core.tracker.get(peer)?.suspended === true
  }

  /** Campaigns now, if this node may. */
  campaign(): void {
    hup(this.#core, false)
  }

  /**
   * Whether this candidate cannot win without the vote of `gone`. If the host knows that `gone` is dead, it
   * can start the next election at once instead of waiting for the timeout.
   */
  isLostWithout(gone: NodeId): boolean {
    const { role, tracker, votes } = this.#core
    if (role !== 'candidate') return false
    return tracker.tally(id => votes.get(id) ?? (id === gone ? false : undefined)) === 'lost'
  }

  /**
   * Proposes one entry for each payload, all or none. The core keeps the arrays.
   *
   * @returns null if accepted. A leader has then appended them, and they end at lastIndex. They may still be
   *   lost if it stops leading (raft.md 3.9). 'dropped': they were not appended and never will be.
   */
  propose(data: readonly Uint8Array[]): 'dropped' | null {
    return this.#propose(data.map(bytes => ({ kind: 'normal', data: bytes })))
  }

  /**
   * Proposes a configuration change. If it cannot be made now, an empty entry takes its place in the log. So
   * null does not mean that the change was valid.
   *
   * A configuration takes effect when it is applied. So a voter that stays may still need the votes of those
   * that leave, and they refuse it if their logs are longer. Keep a majority of the old voters, and transfer
   * leadership before the leader is removed. Otherwise the loss of one node can leave the shard without a
   * possible leader.
   */
  proposeConfChange(change: ConfChange): 'dropped' | null {
    const kind = change.v1 ? 'conf-change' : 'conf-change-v2'
    return this.#propose([{ kind, data: encodeConfChange(change) }])
  }

  /**
   * Applies a committed configuration change. Call it when its entry is applied, before the response for that
   * entry is stepped.
   */
  applyConfChange(change: ConfChange): ConfState {
    return applyConfChange(this.#core, change)
  }

  /**
   * Looks for a committed entry of this node that contradicts a leader's `message`. @returns its index, or null
   *
   * That cannot happen while all voters keep what they acknowledged. If it does, this replica is forked
   * (raft.md 3.4, rule 4, and 8).
   */
  deniedBy({ type, term, index, logTerm, entries, snapshot }: Message): Index | null {
    const { log, term: ours } = this.#core
    if (term < ours) return null
    if (type === 'snapshot') {
      return snapshot !== null && log.denies(snapshot.index, snapshot.term) ? snapshot.index : null
    }
    if (type !== 'append' || index > log.committed) return null
    if (log.denies(index, logTerm)) return index
    return entries.find(entry => log.denies(entry.index, entry.term))?.index ?? null
  }

  /**
   * Handles a message from a peer, or a response from this node's disk or state machine.
   *
   * @returns 'unknown-peer' for a response of a node that is not a member, which is ignored; 'dropped' for a
   *   proposal that was refused, and for a storage response that another node sent
   */
  step(message: Message): 'unknown-peer' | 'dropped' | null {
    const isLocal = message.from < NO_NODE
    switch (message.type) {
      case 'append-response':
      case 'vote-response':
      case 'pre-vote-response':
      case 'heartbeat-response':
      case 'read-index-response':
        if (!isLocal && !this.#core.tracker.get(message.from)) return 'unknown-peer'
        break
      case 'storage-append':
      case 'storage-append-response':
      case 'storage-apply':
      case 'storage-apply-response':
        if (!isLocal) return 'dropped'
        break
    }
    return step(this.#core, message)
  }

  /**
   * Asks for the index from which on a read is linearizable (raft.md 7). The answer is a ReadState with
   * `context` in a later Ready. There may be none, for example if the leader changes. Then ask again with
   * another context.
   */
  readIndex(context: Uint8Array): void {
    const core = this.#core
    if (core.role === 'leader') takeRead(core, core.id, context)
    else step(this.#core, makeMessage('read-index', core.id, NO_NODE, { context }))
  }

  /** Transfers leadership to `to`, or asks the leader to do it. The attempt ends after an election timeout. */
  transferLeader(to: NodeId): void {
    step(this.#core, makeMessage('transfer-leader', to, NO_NODE, {}))
  }

  /** Notes that a message to `peer` was lost, so that appends are probed again. */
  reportUnreachable(peer: NodeId): void {
    const progress = this.#core.tracker.get(peer)
    if (progress && this.#core.role === 'leader') handleUnreachable(progress)
  }

  /**
   * Notes how the transfer of a snapshot to `peer` ended. Call it for every snapshot message in a Ready:
   * until then the peer gets no appends.
   */
  reportSnapshot(peer: NodeId, ok: boolean): void {
    const progress = this.#core.tracker.get(peer)
    if (progress && this.#core.role === 'leader') handleSnapshotStatus(progress, ok)
  }

  /**
   * Notes that storage has read the entries for which it answered `not-now`. Appends would go on without this
   * call, but only with one message for each heartbeat response.
   */
  entriesFetched(): void {
    this.#core.log.retryFetch()
    if (this.#core.role === 'leader') resumeAppends(this.#core)
  }

  /**
   * Forgets the current leader. Call it when the leader's process is known to be dead, so that this node can
   * vote before the lease ends.
   */
  forgetLeader(): void {
    const core = this.#core
    if (core.role !== 'follower' || core.options.readOnly === 'lease-based') return
    core.leader = NO_NODE
  }

  /** For leaders: becomes a follower in the same term, as after a failed quorum check. */
  stepDown(): void {
    if (this.#core.role === 'leader') this.#core.becomeFollower(this.#core.term, NO_NODE)
  }

  /** Only for tests that must know when an election starts. Lasts until the next change of term or role. */
  setRandomizedElectionTimeout(ticks: number): void {
    this.#core.electionTimeout = ticks
  }

  /** Whether ready() would return anything to do. */
  hasReady(): boolean {
    const core = this.#core
    const { log } = core
    return (
      core.messages.length > 0 ||
      core.messagesAfterAppend.length > 0 ||
      core.readStates.length > 0 ||
      log.hasNextUnstableEntries ||
      log.hasNextCommitted ||
      this.#softChanged() ||
      this.#hardChanged() ||
      log.nextSnapshot() !== null
    )
  }

  /**
   * Returns what there is to do, and assumes that the host does it.
   *
   * A snapshot is installed before entries are appended, and both before the hard state that refers to them.
   *
   * If the hard state changes term or vote, the host must hold back all messages of this Ready and of later ones
   * until the change is durable. That includes vote requests. raft.md 3.8 shows how two entries can otherwise be
   * committed at one index. In an unchanged term, appends and heartbeats need not wait for the disk.
   */
  ready(): Ready {
    const core = this.#core
    const { log } = core
    assert(this.#stepsOnAdvance.length === 0, 'advance() comes before the next ready()')
    const entries = log.nextUnstableEntries()
    const committedEntries = log.nextCommitted()
    const snapshot = log.nextSnapshot()
    const mustSync =
      entries.length > 0 || core.term !== this.#hardState.term || core.vote !== this.#hardState.vote
    const softState = this.#softChanged() ? this.#currentSoftState() : null
    const hardState = this.#hardChanged() ? this.#currentHardState() : null
    if (softState) this.#softState = softState
    if (hardState) this.#hardState = hardState
    const messages = core.messages
    const readStates = core.readStates.length > 0 ? core.readStates : NOTHING
    if (readStates.length > 0) core.readStates = []

    if (core.options.asyncStorageWrites) {
      const append = storageAppend(core, entries, hardState, snapshot)
      if (append) messages.push(append)
      if (committedEntries.length > 0) messages.push(storageApply(core, committedEntries))
    } else {
      this.#deferSteps(messages, snapshot, committedEntries)
    }
    if (messages.length > 0) core.messages = []
    if (core.messagesAfterAppend.length > 0) core.messagesAfterAppend = []
    log.acceptUnstable()
    const last = committedEntries.at(-1)
    if (last) log.acceptApplying(last.index, entriesBytes(committedEntries))
    return {
      softState,
      hardState,
      readStates,
      entries,
      snapshot,
      committedEntries,
      messages,
      mustSync,
    }
  }

  /** Synchronous mode: notes that everything in the last Ready is written, applied and sent. */
  advance(): void {
    assert(!this.#core.options.asyncStorageWrites, 'advance() in asynchronous mode')
    const steps = this.#stepsOnAdvance
    this.#stepsOnAdvance = []
    for (const message of steps) step(this.#core, message)
  }

  status(): RaftStatus {
    return statusOf(this.#core)
  }

  #propose(proposals: readonly Proposal[]): 'dropped' | null {
    const core = this.#core
    if (core.role === 'leader') return propose(core, proposals)
    const entries: Entry[] = proposals.map(({ kind, data }) => ({ term: 0, index: 0, kind, data }))
    return step(this.#core, makeMessage('propose', core.id, NO_NODE, { entries }))
  }

  /** Synchronous mode: messages that wait for the disk can leave with the others, because the host writes first. */
  #deferSteps(
    messages: Message[],
    snapshot: Ready['snapshot'],
    committedEntries: readonly Entry[],
  ): void {
    const core = this.#core
    for (const message of core.messagesAfterAppend) {
      if (message.to === core.id) this.#stepsOnAdvance.push(message)
      else messages.push(message)
    }
    const stable = storageAppendResponse(core, snapshot)
    if (stable) this.#stepsOnAdvance.push(stable)
    if (committedEntries.length > 0) {
      this.#stepsOnAdvance.push(storageApplyResponse(core, committedEntries))
    }
  }

  #softChanged(): boolean {
    return this.#core.leader !== this.#softState.leader || this.#core.role !== this.#softState.role
  }

  #hardChanged(): boolean {
    const { term, vote, log } = this.#core
    const hard = this.#hardState
    return log.committed !== hard.commit || term !== hard.term || vote !== hard.vote
  }

  #currentSoftState(): SoftState {
    return { leader: this.#core.leader, role: this.#core.role }
  }

  #currentHardState(): HardState {
    const { term, vote, log } = this.#core
    return { term, vote, commit: log.committed }
  }
}
