// A leader's answer to voters with full disks, in one shard and one term (raft.md 4.5).
//
// It pauses the odd one out: that voter gets only heartbeats, and keeps its log and its vote. When the disks fill
// together it pauses nobody and refuses new data, because acks need a majority too, also after another failure.

import type { Logger } from '../../base/log.ts'
import type { NodeStatus, ReplicaStatus } from '../../base/node-status.ts'
import { nodeOf, type ReplicaId } from '../../base/replica-id.ts'
import type { Index, Ms, NodeId, ShardId, Term } from '../../base/types.ts'
import type { Replica } from '../../replica/replica.ts'
import type { SnapshotSender } from '../../replica/snapshots/snapshot-sender.ts'
import type { SnapshotTaker } from '../../replica/snapshots/snapshot-taker.ts'
import type { Storage } from '../../storage/storage.ts'
import { footprintOf, logFits, type ShardSize, snapshotFits } from './fit.ts'

export type PausePorts = {
  readonly logger: Logger
  readonly storage: Storage
  readonly sender: SnapshotSender
  readonly taker: Pick<SnapshotTaker, 'want'>
  /** Also of this node. Undefined: it is down, or has told nothing. */
  readonly statusOf: (node: NodeId) => NodeStatus | undefined
  readonly sizeOf: (shard: ShardId) => ShardSize | undefined
  /** Whether this node is bringing another shard's replica on `node` up to date with a snapshot. */
  readonly isRestoring: (node: NodeId) => boolean
  /** Whether `node` has as much disk as this one, and no other shards. What fits here then fits there. */
  readonly isEqual: (node: NodeId) => boolean
  readonly pauseAfterMs: Ms
  /** Room that a voter must have left after its snapshot, so that it does not fill again at once. */
  readonly headroomBytes: number
}

/** `preparing` is paused too, until the leader can send a fresh snapshot. `restoring` gets that snapshot. */
type Phase = 'following' | 'paused' | 'preparing' | 'restoring'

/** Times are monotonic. */
type Voter = {
  readonly id: ReplicaId
  phase: Phase
  /** Since when it is full while the others have room. */
  fullSince: Ms | null
  pausedAt: Ms
  /** When it was resumed, or was last seen to receive its snapshot. */
  resumedAt: Ms
  /** How long it stays paused at least. It doubles with each snapshot, until it has followed for RELAPSE_MS. */
  backoffMs: Ms
  /** Its room and the shard's footprint when it was last sent a snapshot. */
  tried: { readonly room: number; readonly footprint: number }
  /** The least index of its snapshot. */
  snapshotIndex: Index
}

/** A voter keeps up if it has what the leader's log had between one and two such times ago. */
const KEEP_UP_MS: Ms = 1_000
const BACKOFF_MS: Ms = 2_000
const BACKOFF_MAX_MS: Ms = 300_000
/** Time to install a snapshot, remove the old files and announce the room. */
const SETTLE_MS: Ms = 3_000
/** An equal node is full earlier only until it has freed its log, so it gets this many times the wait. */
const EQUAL_WAITS = 3
/** A voter that fills within this time after it was resumed is paused without the wait. */
const RELAPSE_MS: Ms = 30_000

export class Pauses {
  readonly term: Term
  /** A voter is full, and too few others have the room to go on without it. */
  fillsTogether = false
  readonly #ports: PausePorts
  readonly #replica: Replica<unknown>
  readonly #voters = new Map<ReplicaId, Voter>()
  /** The last index of the log at the last two samples. */
  #marks: { readonly older: Index; readonly newer: Index; readonly at: Ms }
  #now: Ms

  constructor(ports: PausePorts, replica: Replica<unknown>, now: Ms) {
    this.#ports = ports
    this.#replica = replica
    this.#now = now
    this.term = replica.raft.term
    this.#marks = { older: 0, newer: replica.raft.lastIndex, at: now }
  }

  phaseOn(node: NodeId): Phase {
    for (const { id, phase } of this.#voters.values()) if (nodeOf(id) === node) return phase
    return 'following'
  }

  /** Whether the shard takes new data although the disk of `node` is full. */
  goesOnWithout(node: NodeId): boolean {
    return this.phaseOn(node) !== 'following'
  }

  /** Runs several times a second. */
  review(now: Ms): void {
    const { raft } = this.#replica
    this.#now = now
    if (now - this.#marks.at >= KEEP_UP_MS)
      this.#marks = { older: this.#marks.newer, newer: raft.lastIndex, at: now }
    const ids = this.#replica.voters.filter(id => id !== raft.id)
    for (const id of this.#voters.keys()) {
      if (ids.includes(id)) continue
      raft.resume(id, false)
      this.#voters.delete(id)
    }
    this.fillsTogether = false
    for (const id of ids) {
      const status = this.#ports.statusOf(nodeOf(id))
      if (status === undefined) continue
      const voter = this.#voters.get(id) ?? this.#meet(id, status)
      voter.fullSince = status.room > 0 ? null : (voter.fullSince ?? now)
      if (voter.phase === 'following') this.#reviewFollowing(voter, status)
      else if (voter.phase === 'paused') this.#reviewPaused(voter, status)
      else if (voter.phase === 'preparing') this.#reviewPreparing(voter)
      else this.#reviewRestoring(voter, status)
    }
  }

  /** Raft would go on with the log, which does not fit, or try again at once. */
  onSnapshotFailed(id: ReplicaId): void {
    const voter = this.#voters.get(id)
    if (voter?.phase !== 'restoring') return
    if (this.#ports.sender.hasPlace(nodeOf(id))) this.#pause(voter, 'its snapshot has failed')
    else {
      voter.phase = 'preparing'
      this.#replica.raft.suspend(id)
    }
  }

  #meet(id: ReplicaId, status: NodeStatus): Voter {
    const voter: Voter = {
      id,
      phase: 'following',
      fullSince: null,
      pausedAt: -Infinity,
      resumedAt: -Infinity,
      backoffMs: BACKOFF_MS,
      tried: { room: 0, footprint: 0 },
      snapshotIndex: 0,
    }
    this.#voters.set(id, voter)
    if (this.#replicaIn(status)?.isPaused === true) {
      this.#pause(voter, 'the last leader had paused it')
      voter.pausedAt = -Infinity
    }
    return voter
  }

  #reviewFollowing(voter: Voter, status: NodeStatus): void {
    const { id, fullSince, resumedAt } = voter
    if (this.#lacksRoomForSnapshot(voter, status) && !this.#isNeeded(voter)) {
      this.#pause(voter, 'the snapshot that it needs does not fit on its disk')
      return
    }
    const isRelapse = this.#now - resumedAt < RELAPSE_MS
    if (!isRelapse) voter.backoffMs = BACKOFF_MS
    if (fullSince === null) return
    if (!this.#othersHaveRoom(voter)) {
      this.fillsTogether = true
      voter.fullSince = this.#now
      return
    }
    const isUrgent = status.isCritical || isRelapse || !this.#keepsUp(id)
    const { pauseAfterMs, isEqual } = this.#ports
    if (isEqual(nodeOf(id)) && this.#now - fullSince < EQUAL_WAITS * pauseAfterMs) {
      this.fillsTogether = true
      return
    }
    if (!isUrgent && this.#now - fullSince < pauseAfterMs) return
    if (this.#isMajority(voter, (other, { isAmple }) => isAmple && this.#keepsUp(other)))
      this.#pause(voter, 'its disk is full')
  }

  #reviewPaused(voter: Voter, status: NodeStatus): void {
    const hasWaited = this.#now - voter.pausedAt >= BACKOFF_MS
    if (this.#isNeeded(voter)) {
      const missing = this.#missingBytes(voter, status)
      if (missing <= this.#footprint || logFits(missing, status.freeBytes))
        this.#resume(voter, 'following')
      else if (hasWaited) this.#prepare(voter)
    } else if (hasWaited) this.#resumeIfFits(voter, status)
  }

  #resumeIfFits(voter: Voter, status: NodeStatus): void {
    const { isRestoring, headroomBytes } = this.#ports
    const missing = this.#missingBytes(voter, status)
    // If the others fill too, it may use its reserve: another failure would otherwise stop the acks.
    const isOdd = this.#othersHaveRoom(voter)
    if (logFits(missing, isOdd ? status.room : status.freeBytes)) {
      this.#resume(voter, 'following')
      return
    }
    if (missing === 0 || isRestoring(nodeOf(voter.id))) return
    const { tried, pausedAt, backoffMs } = voter
    const footprint = this.#footprint
    const room = status.room - (isOdd ? headroomBytes : 0)
    const hasImproved =
      room > 2 * Math.max(tried.room, headroomBytes) || footprint < tried.footprint / 2
    if (!hasImproved && this.#now - pausedAt < backoffMs) return
    if (!this.#snapshotFits(voter, { ...status, room })) return
    voter.tried = { room, footprint }
    voter.backoffMs = Math.min(2 * backoffMs, BACKOFF_MAX_MS)
    this.#prepare(voter)
  }

  #snapshotFits({ id }: Voter, status: NodeStatus): boolean {
    const { isEqual, sizeOf } = this.#ports
    return isEqual(nodeOf(id)) || snapshotFits(status, this.#replica.shard, sizeOf)
  }

  get #footprint(): number {
    return footprintOf(this.#ports.sizeOf(this.#replica.shard) ?? { bytes: 0 })
  }

  /** An older snapshot and the log after it would take the voter through the backlog's peak again. */
  #prepare(voter: Voter): void {
    voter.phase = 'preparing'
    voter.snapshotIndex = this.#replica.applied
    this.#reviewPreparing(voter)
  }

  #reviewPreparing(voter: Voter): void {
    const { storage, taker, sender } = this.#ports
    const { shard, lacksExtent } = this.#replica
    const index = storage.shard(shard).state.snapshot?.meta.index ?? 0
    // A leader that waits for a lost block takes no snapshot, and the voter may rebuild that block from the log.
    if (lacksExtent && this.#isNeeded(voter)) this.#resume(voter, 'following')
    else if (index < voter.snapshotIndex) taker.want(shard)
    else if (sender.hasPlace(nodeOf(voter.id))) this.#resume(voter, 'restoring')
  }

  /** Its disk may be full meanwhile, with the old state and the new one. */
  #reviewRestoring(voter: Voter, status: NodeStatus): void {
    const { sender } = this.#ports
    const { shard, raft } = this.#replica
    const node = nodeOf(voter.id)
    if (sender.isSending(shard, node)) {
      voter.resumedAt = this.#now
      if (sender.keepsLongLogFor(shard, node) && !this.#isNeeded(voter))
        this.#pause(voter, 'the log grows faster than its snapshot arrives')
      return
    }
    const isDone = status.room > 0 && (raft.matchOf(voter.id) ?? 0) >= voter.snapshotIndex
    if (!isDone && this.#now - voter.resumedAt < SETTLE_MS) return
    voter.phase = 'following'
    this.#reviewFollowing(voter, status)
  }

  #pause(voter: Voter, reason: string): void {
    const { shard, raft } = this.#replica
    const peer = nodeOf(voter.id)
    voter.phase = 'paused'
    voter.pausedAt = this.#now
    raft.suspend(voter.id)
    this.#ports.logger.warn({ shard, peer, reason }, 'a replica is paused')
  }

  #resume(voter: Voter, phase: 'following' | 'restoring'): void {
    const { shard, raft } = this.#replica
    const withSnapshot = phase === 'restoring'
    voter.phase = phase
    voter.resumedAt = this.#now
    raft.resume(voter.id, withSnapshot)
    this.#ports.logger.info({ shard, peer: nodeOf(voter.id), withSnapshot }, 'a replica is resumed')
  }

  #lacksRoomForSnapshot(voter: Voter, status: NodeStatus): boolean {
    const { sender } = this.#ports
    const { shard, raft } = this.#replica
    if (this.#replicaIn(status) === undefined || raft.matchOf(voter.id) !== null) return false
    // What has arrived of a snapshot would count twice.
    if (sender.isSending(shard, nodeOf(voter.id)) && status.room > 0) return false
    return this.#missingBytes(voter, status) === Infinity && !this.#snapshotFits(voter, status)
  }

  /** Of the committed entries that the voter lacks. Infinite: the log does not have them any more. */
  #missingBytes({ id }: Voter, status: NodeStatus): number {
    const { shard, raft } = this.#replica
    const log = this.#ports.storage.shard(shard)
    const next = Math.max(this.#matchOf(id), this.#replicaIn(status)?.commit ?? 0) + 1
    if (next < log.firstIndex()) return Infinity
    return Math.max(0, log.stored.dataBytes(next) - log.stored.dataBytes(raft.committed + 1))
  }

  #replicaIn({ replicas }: NodeStatus): ReplicaStatus | undefined {
    return replicas.find(({ shard }) => shard === this.#replica.shard)
  }

  #matchOf(id: ReplicaId): Index {
    return this.#replica.raft.status().progress.get(id)?.match ?? 0
  }

  #keepsUp(id: ReplicaId): boolean {
    return !this.#replica.raft.isSuspended(id) && this.#matchOf(id) >= this.#marks.older
  }

  #isNeeded(voter: Voter): boolean {
    return !this.#isMajority(voter, other => this.#keepsUp(other))
  }

  #othersHaveRoom(voter: Voter): boolean {
    return this.#isMajority(voter, (_, { isAmple }) => isAmple)
  }

  /** Whether `holds` for a majority of voters that are up, without `voter`. */
  #isMajority(voter: Voter, holds: (id: ReplicaId, status: NodeStatus) => boolean): boolean {
    const counts = (id: ReplicaId): boolean => {
      const status = this.#ports.statusOf(nodeOf(id))
      return id !== voter.id && status !== undefined && holds(id, status)
    }
    return this.#replica.isQuorum(counts)
  }
}
