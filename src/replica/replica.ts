// One shard's copy on this node: its Raft, its machine, and the requests that wait for an answer.
//
// A replica acts only when the turn calls it, and in the turn's order: receive and tick, submit, gather, apply. What
// clients ask for in between is left with the open requests.
//
// `raft` and its messages name replicas by their ids. The methods of this class take and give numbers of nodes.

import type { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import { fitsEntry } from '../base/multibulk.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../base/payload.ts'
import { nodeOf, type ReplicaId } from '../base/replica-id.ts'
import {
  type Index,
  META_SHARD,
  type Ms,
  NO_NODE,
  type NodeId,
  type ShardId,
  type Term,
} from '../base/types.ts'
import { makeMessage } from '../raft/core.ts'
import { isVoter, membersOf, votersOf } from '../raft/membership.ts'
import {
  APPEND_THREAD,
  APPLY_THREAD,
  type Entry,
  type LogStorage,
  type Message,
  type SnapshotMeta,
} from '../raft/message.ts'
import { voteResult } from '../raft/quorum.ts'
import { Raft } from '../raft/raft.ts'
import type { Damage } from '../storage/shard-state.ts'
import type { ShardWrite } from '../storage/storage.ts'
import { AppliedState } from './applied-state.ts'
import { CommitBatches } from './commit-batches.ts'
import { EagerElection } from './eager-election.ts'
import { FastFollowers } from './fast-followers.ts'
import { Leadership } from './leadership.ts'
import type { Host } from './loop/host.ts'
import { OpenRequests } from './open-requests.ts'
import { Persistence } from './persistence.ts'
import { REPAIR_CONTEXT, type Requester, type StateMachine } from './ports.ts'
import type { ReplicaOptions } from './replica-options.ts'
import { provesLoss, RepairState } from './snapshots/repair-state.ts'
import { type HandoverReason, Takeover } from './takeover.ts'

/** In election timeouts. Idle nodes speak twice in each, and no follower campaigns before a whole one. */
const CUT_OFF_AFTER = 0.75

export class Replica<R> {
  readonly shard: ShardId
  readonly id: ReplicaId
  readonly machine: StateMachine<R>
  readonly raft: Raft
  /** What this replica may do while it cannot be trusted. */
  readonly repairState: RepairState
  /** Takes what clients ask for. */
  readonly requests: OpenRequests<R>
  readonly takeover: Takeover
  readonly #host: Host
  readonly #options: ReplicaOptions
  /** What the disk has. Raft's own log may reach farther. */
  readonly #log: LogStorage
  /** The last entry that the disk had at the start. */
  readonly #foundIndex: Index
  readonly #leadership: Leadership
  readonly #state: AppliedState<R>
  readonly #persistence: Persistence
  readonly #eagerElection: EagerElection
  readonly #fastFollowers: FastFollowers
  readonly #commitBatches: CommitBatches
  #isStopped = false
  /** The snapshot that was offered since the last `Ready`. */
  #offered: SnapshotMeta | null = null
  /** Monotonic. Ticks move it on while a majority is heard, so it passes if the process is paused. */
  #cutOffAt: Ms = Infinity
  #tickedAt: Ms = Infinity

  /**
   * @param applied entry up to which `machine` has the state; 0: none
   * @param damage  what is wrong with the replica's data; null: nothing
   */
  constructor(
    host: Host,
    options: ReplicaOptions,
    shard: ShardId,
    machine: StateMachine<R>,
    log: LogStorage,
    applied: Index,
    damage: Damage | null,
  ) {
    this.#host = host
    this.#log = log
    this.#foundIndex = log.lastIndex()
    this.#options = options
    this.shard = shard
    this.id = options.self
    this.machine = machine
    this.raft = new Raft({ ...options.raft, id: options.self, applied }, log, host.random)
    this.#leadership = new Leadership(this.raft.term)
    this.takeover = new Takeover(host.clock, this.raft.term === 0)
    this.requests = new OpenRequests(
      host,
      options,
      machine,
      this.raft,
      this.#leadership,
      () => this.isApplying,
    )
    const { raft, requests } = this
    const ports = { shard, machine, raft, log, clock: host.clock, requests }
    this.#state = new AppliedState(ports, applied, options.applyMsMax)
    const { hardState } = log.initialState()
    this.#persistence = new Persistence(host, shard, hardState, messages => this.#release(messages))
    this.#eagerElection = new EagerElection(host, this.raft, options, () => host.yields(shard))
    this.#fastFollowers = new FastFollowers(raft, host.clock)
    this.#commitBatches = new CommitBatches(host.clock)
    const voteTicks = 2 * options.raft.electionTicks
    this.repairState = new RepairState(this.raft, damage, voteTicks, () => this.#foundSound())
  }

  /** Whether this replica cannot be trusted, and takes no part. */
  get isDamaged(): boolean {
    return this.repairState.damage !== null
  }

  /** What is wrong with its data (storage/shard-state.ts); null: nothing. */
  get damage(): Damage | null {
    return this.repairState.damage
  }

  get leader(): NodeId {
    return nodeOf(this.#leadership.leader)
  }

  /** False for a new replica until it has caught up, and for one that knows of its removal. */
  get isVoter(): boolean {
    return isVoter(this.raft.conf, this.id)
  }

  /** Of both halves of a joint configuration. */
  get voters(): readonly ReplicaId[] {
    return votersOf(this.raft.conf)
  }

  /** Whether the voters that `count` are a quorum. */
  isQuorum(count: (id: ReplicaId) => boolean): boolean {
    const { voters, votersOutgoing } = this.raft.conf
    return voteResult(voters, votersOutgoing, count) === 'won'
  }

  /** Whether it was removed from this node, or the node stops. */
  get isStopped(): boolean {
    return this.#isStopped
  }

  /** The member of the shard on `node`, or NO_NODE. */
  memberOn(node: NodeId): ReplicaId {
    return membersOf(this.raft.conf).findLast(id => nodeOf(id) === node) ?? NO_NODE
  }

  get isLeader(): boolean {
    return this.#leadership.isOurs
  }

  /**
   * Whether this leader has heard no majority for so long that another may be elected. Raft takes up to two election
   * timeouts to notice, and longer on a busy node, which misses ticks.
   */
  get isCutOff(): boolean {
    return this.#host.clock.monotonic() >= this.#cutOffAt
  }

  /** See `Raft.hearsLeader`. */
  get hearsLeader(): boolean {
    return this.raft.hearsLeader
  }

  /** See `Applier.author`. */
  get author(): Requester<R> | null {
    return this.#state.author
  }

  get term(): Term {
    return this.#leadership.term
  }

  /** The last entry that was given to the machine. */
  get applied(): Index {
    return this.#state.index
  }

  /** Whether entry `applied` is applied in part only. */
  get isApplying(): boolean {
    return this.#state.isApplying
  }

  /** Whether committed entries from before the start have yet to be applied. */
  get isRecovering(): boolean {
    return this.applied < Math.min(this.#foundIndex, this.commit)
  }

  get commit(): Index {
    return this.raft.committed
  }

  /** The last entry that the disk has. */
  get durableIndex(): Index {
    return this.#log.lastIndex()
  }

  /** The digest of the state after the entry at `index`; null: it is not known any more. */
  digestAt(index: Index): number | null {
    return this.#state.digestAt(index)
  }

  /** Commands that were applied, and reads that were taken, since the start. */
  get commands(): number {
    return this.#state.commands + this.requests.reads
  }

  /** How much log a restart would replay, in bytes of payload. */
  get bytesSinceSnapshot(): number {
    return this.#state.bytesSinceSnapshot
  }

  /** How long all entries since the start took to apply. */
  get applyMs(): Ms {
    return this.#state.applyMs
  }

  /** How long the log since the last snapshot took to apply. */
  get msSinceSnapshot(): Ms {
    return this.#state.msSinceSnapshot
  }

  /** Index of the last snapshot that was installed from a leader; 0: none since the start. */
  get installed(): Index {
    return this.#state.installed
  }

  /** A snapshot of the state as of now begins to be written. */
  snapshotBegun(): void {
    this.#state.snapshotBegun()
  }

  /** Work that a graceful stop waits for: writes and reads without an answer, and an entry that is applied in part. */
  get open(): number {
    return this.requests.size + (this.isApplying ? 1 : 0)
  }

  /** How many other voters have all entries up to `index`. For leaders. */
  followersAt(index: Index): number {
    const { progress } = this.raft.status()
    let count = 0
    for (const [peer, { match, learner }] of progress)
      if (peer !== this.#options.self && !learner && match >= index) count += 1
    return count
  }

  // ── called by the node ──────────────────────────────────────────────────────

  /** Entries that `peer` lacks, as its leader knows; null: it does not follow closely. */
  lagOf(peer: NodeId): number | null {
    const id = this.memberOn(peer)
    const match = this.raft.matchOf(id)
    return match === null || !this.raft.hears(id) ? null : this.raft.lastIndex - match
  }

  /** Campaigns after `delay` unless there is a leader by then. The delay decides which replica tries first. */
  seekLeader(delay: Ms): void {
    if (!this.isDamaged) this.#eagerElection.begin(delay + this.#reluctance)
  }

  /** Does nothing unless this replica leads. A follower's Raft would pass the request on, and links cannot carry it. */
  transferLeader(to: NodeId, reason: HandoverReason = 'handover'): void {
    if (this.raft.role !== 'leader') return
    this.takeover.reason = reason
    const member = this.memberOn(to)
    if (member !== NO_NODE) this.raft.transferLeader(member)
    this.#host.schedule()
  }

  /** Stops leading without a successor, so that the others elect one. */
  stepDown(): void {
    this.raft.stepDown()
    this.#host.schedule()
  }

  /**
   * Hands `command` to another node, the leader, which proposes it. It may be lost, and nobody is told its outcome. It
   * may also be committed twice, so it has to be one that takes effect once (raft.md 3.9).
   *
   * @returns false: no leader is known, or it is this node, or the command is too large for an entry
   */
  forward(command: Argv): boolean {
    const { leader } = this.raft
    if (leader === NO_NODE || leader === this.#options.self || this.isDamaged) return false
    if (!fitsEntry(command)) return false
    const bytes = command.buffer.subarray(command.start, command.end)
    const data = Buffer.allocUnsafeSlow(PAYLOAD_HEADER_BYTES + bytes.length)
    writePayloadHeader(data, this.#host.clock.now(), 1)
    bytes.copy(data, PAYLOAD_HEADER_BYTES)
    const entries = [{ term: 0, index: 0, kind: 'normal', data }] as const
    this.#host.send(this.shard, makeMessage('propose', this.#options.self, leader, { entries }))
    this.#host.schedule()
    return true
  }

  /** The next of the entries `first` to `last` that the disk has; null: they are being read, and a turn follows. */
  durableEntries(first: Index, last: Index, bytesMax: number): readonly Entry[] | null {
    const high = Math.min(last, this.durableIndex) + 1
    const entries = first < high ? this.#log.entries(first, high, bytesMax) : []
    if (entries === 'not-now') return null
    return typeof entries === 'string' ? [] : entries
  }

  /** The disk read entries that Raft asked for. */
  entriesFetched(): void {
    this.raft.entriesFetched()
    this.#host.schedule()
  }

  /** Stops trusting this replica, and notes that on disk. A forked one is kept as it is, for the operator. */
  markDamaged(damage: Damage, reason: string): void {
    this.onDamaged(damage)
    this.#host.damaged(this.shard, reason, damage)
  }

  /** Stops trusting this replica. The disk has a note of the damage already. */
  onDamaged(damage: Damage): void {
    this.repairState.begin(damage)
    this.requests.queries.follower.failAll()
    this.requests.queries.deferred.failAll('moved')
    this.#eagerElection.end()
    this.#host.schedule()
  }

  // ── called by the turn ──────────────────────────────────────────────────────

  /** A write that no batch has carried yet and that need not be durable, or null. */
  unwritten(): ShardWrite | null {
    return this.#persistence.unwritten()
  }

  /** @param isLast no further tick follows in this turn */
  tick(isLast = true): void {
    this.repairState.tick()
    if (isLast) this.#renewContact()
    if (this.isDamaged) return
    this.#eagerElection.tick(!this.#host.isFit, this.#persistence.holds, isLast)
    this.requests.tick()
  }

  receive(message: Message): void {
    // It may be for an earlier or a later replica on this node.
    if (message.to !== this.id) return
    if (this.#host.diskBlocked && this.#wouldWait(message)) return
    if (!this.repairState.admits(message)) return
    if (provesLoss(message, this.raft)) {
      const { lastIndex } = this.raft
      const reason = `its leader counts entry ${message.commit}, the log ends at ${lastIndex}`
      this.markDamaged('lost', reason)
      return
    }
    if (message.type === 'timeout-now') this.takeover.onTimeoutNow(message)
    this.#fastFollowers.note(message)
    const denied = this.raft.deniedBy(message)
    if (denied === null) this.raft.step(message)
    else
      this.markDamaged(
        'forked',
        `n${nodeOf(message.from)} leads without entry ${denied}, which was committed here`,
      )
  }

  /**
   * Handles a heartbeat that only shows that the leader is alive.
   *
   * @returns false: it says more, or this replica must be careful. It must be received as a message
   */
  tryIdleHeartbeat(from: ReplicaId, term: Term, commit: Index): boolean {
    // An answer must wait for the disk if the term or the vote is not durable yet (raft.md 3.8).
    if (this.isDamaged || this.#persistence.holds) return false
    return this.raft.tryIdleHeartbeat(from, term, commit)
  }

  /** The process of `peer` is gone. If it led, this replica looks for a new leader now. */
  peerDown(peer: NodeId): void {
    this.peerUnreachable(peer)
    // Otherwise the shard would take no writes until the transfer has timed out.
    if (nodeOf(this.raft.status().transferee) === peer) this.transferLeader(nodeOf(this.id))
    const { leader } = this.raft
    if (nodeOf(leader) !== peer || this.#isStopped) return
    this.raft.forgetLeader()
    if (!this.isDamaged) this.#eagerElection.begin(this.#reluctance, leader)
  }

  /** Messages to `peer` may have been lost. */
  peerUnreachable(peer: NodeId): void {
    this.raft.reportUnreachable(this.memberOn(peer))
  }

  /** A node that is not fit to lead lets others try first: half an election timeout. */
  get #reluctance(): Ms {
    return this.#host.isFit ? 0 : this.#options.inDoubtAfter / 2
  }

  /** Whether several ticks may come at once. */
  get isSteady(): boolean {
    return !this.isDamaged && this.requests.size === 0 && this.raft.isSteady
  }

  /** See `Raft.silence`. Infinite also while this replica is damaged or has open requests. */
  get silence(): number {
    return this.isDamaged || this.requests.size > 0 ? Number.POSITIVE_INFINITY : this.raft.silence
  }

  /** Whether there is work for a turn. */
  get isReady(): boolean {
    return this.raft.hasReady() || this.#state.isReady || this.requests.isReady
  }

  get mayApply(): boolean {
    return this.#state.hasWork
  }

  /** Whether a client may be waiting for the stages after `gather`. */
  get mayAnswer(): boolean {
    return (this.isLeader && this.mayApply) || this.requests.mayAnswer
  }

  /** Hands to Raft what clients asked for since the last turn. */
  submit(): void {
    this.#noteLeader()
    this.requests.submit()
  }

  /** Distributes the work of one `Ready`. @returns whether there was one */
  gather(): boolean {
    if (!this.raft.hasReady()) return false
    const ready = this.raft.ready()
    this.#noteLeader()
    for (const state of ready.readStates) this.requests.queries.confirm(state.context, state.index)
    if (ready.hardState !== null) this.#persistence.note(ready.hardState)
    const { holds } = this.#persistence
    const held: Message[] = []
    for (const message of ready.messages) {
      if (message.to === APPEND_THREAD)
        for (const response of message.responses) held.push(response)
      else if (message.to === APPLY_THREAD) this.#state.add(message)
      else if (holds) held.push(message)
      else this.#send(message)
    }
    if (ready.snapshot !== null) this.#state.install(ready.snapshot)
    this.#persistence.persist(ready, held)
    if (this.#offered !== null) this.#skipTo(this.#offered)
    return true
  }

  /** Applies entries that are committed, and durable here. @returns whether there were any and none is left */
  apply(): boolean {
    if (!this.#state.hasWork) {
      this.requests.idle()
      return false
    }
    const isDone = this.#state.run()
    if (this.#state.isReady) this.#host.schedule()
    if (!this.isApplying) this.requests.applied()
    return isDone
  }

  /** Answers the reads whose index is confirmed and applied. */
  serveReads(): void {
    if (!this.isApplying && !this.requests.serveReads(this.applied)) this.#host.schedule()
  }

  /** Answers the reads after READONLY whose index is confirmed and applied. */
  serveFollowerReads(): void {
    if (!this.isApplying && !this.requests.queries.serveAtFollower(this.applied))
      this.#host.schedule()
  }

  /** Stops a replica that was removed from its shard. If it was cut off, it may still take itself for the leader. */
  remove(): void {
    if (this.raft.role === 'leader') this.raft.abstain(this.raft.term)
    this.#noteLeader()
    this.stop()
  }

  /** Fails all open requests. Nothing is taken any more. */
  stop(): void {
    this.#isStopped = true
    this.#eagerElection.stop()
    this.requests.stop()
    this.#state.stop()
  }

  // ── snapshots from a leader ─────────────────────────────────────────────────

  /**
   * Offers Raft a snapshot that was received whole and is on disk. If Raft accepts it,
   * `finish` replaces the machine's state in the same turn.
   */
  offerSnapshot(message: Message, finish: () => void): void {
    assert(message.snapshot !== null, 'a snapshot message without snapshot')
    // Only a snapshot that was sent for repair is known to cover all that was acknowledged here.
    const isRepair = this.isDamaged && REPAIR_CONTEXT.equals(message.context ?? NO_CONTEXT)
    if (!isRepair && !this.repairState.admits(message)) return
    this.#state.offer(message.snapshot, finish)
    this.#offered = message.snapshot
    this.raft.step(message)
    this.#host.schedule()
    if (!isRepair || this.raft.committed < message.snapshot.index) return
    this.repairState.repaired()
    this.#host.repaired(this.shard)
  }

  /** Whether the log is intact, but its next entry needs an extent that no running replica has. */
  get lacksExtent(): boolean {
    return !this.isDamaged && (this.machine.lostExtent ?? null) !== null
  }

  /**
   * Raft ignores a snapshot whose entries the log has. If they cannot be applied, the log records it like one taken
   * here. The log stays whole, so the replica keeps its vote.
   */
  #skipTo(snapshot: SnapshotMeta): void {
    const { shard, applied, installed, raft } = this
    const { index } = snapshot
    this.#offered = null
    if (!this.lacksExtent || index <= Math.max(applied, installed) || index > raft.committed) return
    this.#host.persist({
      write: { shard, hardState: null, entries: [], snapshot },
      done: () => this.#host.snapshotKept(shard, index),
    })
    this.#state.discard(index)
  }

  // ── own steps ───────────────────────────────────────────────────────────────

  /** Whether the answer would wait in memory for the disk. The leader sends such a message again. */
  #wouldWait({ type, term }: Message): boolean {
    if (term !== this.raft.term || this.raft.leader === NO_NODE) return false
    return type === 'append' || (type === 'heartbeat' && this.#persistence.holds)
  }

  #renewContact(): void {
    const now = this.#host.clock.monotonic()
    const limit = CUT_OFF_AFTER * this.#options.inDoubtAfter
    // What a process reads first after a pause was sent long ago.
    const wasPaused = now - this.#tickedAt > limit
    const isInDoubt = this.isLeader && (wasPaused || !this.#hearsMajority(now - limit))
    this.#tickedAt = now
    this.#cutOffAt = isInDoubt ? now : now + limit
  }

  #hearsMajority(since: Ms): boolean {
    const isHeard = (id: ReplicaId): boolean =>
      id === this.id || (this.#host.lastHeard(nodeOf(id)) ?? since) > since
    return this.isQuorum(isHeard)
  }

  /** Data that might have been old turned out to be as new as that of all voters. */
  #foundSound(): void {
    this.#host.repaired(this.shard)
    if (this.raft.leader === NO_NODE) this.#eagerElection.begin(0)
  }

  #send(message: Message): void {
    const { type, context, to } = message
    if (type === 'append') this.#sendAppend(message)
    else if (type === 'snapshot') this.#host.sendSnapshot(this.shard, message)
    else if (type === 'timeout-now') this.#host.send(this.shard, this.takeover.explain(message))
    else if (type === 'heartbeat' && context === null && this.raft.hasAll(to))
      this.#host.sendHeartbeat(this.shard, message)
    else this.#host.send(this.shard, message)
  }

  #sendAppend(append: Message): void {
    const pace = this.#fastFollowers.paceOf(append.to)
    // A move counts on followers to store the commit index with the next entry.
    const isBatched =
      pace === 'fast' && this.shard !== META_SHARD && !this.machine.ownership?.importing
    this.#host.send(this.shard, isBatched ? this.#commitBatches.withhold(append) : append, pace)
  }

  /** What `messages` rest on is durable: they go to this node's own Raft, or into the next envelope. */
  #release(messages: readonly Message[]): void {
    this.repairState.durable(messages)
    for (const message of messages) {
      assert(this.#isDurable(message), 'an acknowledged entry is durable')
      if (message.to === this.#options.self) this.raft.step(message)
      else if (this.repairState.mayLeave(message)) this.#send(message)
    }
  }

  /** Whether the disk has what `message` acknowledges. A later term may have replaced it; then it binds nobody. */
  #isDurable({ type, reject, term, index }: Message): boolean {
    if (type !== 'append-response' || reject || term !== this.raft.term) return true
    return index <= this.#log.lastIndex()
  }

  /** Takes note of a new leader or term, and tells the parts of this node that depend on it. */
  #noteLeader(): void {
    const leadership = this.#leadership
    const { isOurs: led, term } = leadership
    if (!leadership.note(this.raft)) return
    this.raft.alignHeartbeats(this.#host.ticks)
    if (leadership.isKnown) {
      this.repairState.leaderKnown()
      this.#eagerElection.end()
    }
    if (leadership.isOurs) this.takeover.leadsSince = this.#host.clock.now()
    this.#host.leaderChanged(this.shard, this.leader, leadership.term)
    this.requests.leaderChanged(led, term)
  }
}

const NO_CONTEXT = new Uint8Array(0)
