// What this node and its peers tell each other about themselves, beside Raft's messages.
//
//   facts       who a node is, when the link comes up
//   leads       the shards it leads, each with a digest of the state and a report
//   standings   how far the logs of its replicas reach, when the link comes up and for shards without a leader
//   condition   how fit it is to lead
//   free bytes  how much data it can take in new replicas
//   status      its disk, its memory and its problems
//   wall clock  for the time of the cluster
//
// All but the facts are told a few times a second, and at once when something changed.

import type { Clock } from '../../base/clock.ts'
import type { NodeStatus } from '../../base/node-status.ts'
import { generationOf, replicaId } from '../../base/replica-id.ts'
import { type Ms, NO_NODE, type NodeId, type ShardId } from '../../base/types.ts'
import { votersOf } from '../../raft/membership.ts'
import type { Storage } from '../../storage/storage.ts'
import type { PeerClocks } from '../cluster-clock.ts'
import type { Conditions } from '../conditions.ts'
import type { KnownLeaders } from '../known-leaders.ts'
import type { Envelope, Lead, ReplicaLogState, ShardReport } from '../ports.ts'
import type { Replica } from '../replica.ts'
import { acknowledgedBy } from '../voter-logs.ts'
import type { Outbox } from './outbox.ts'

/** An event loop that misses more ticks in a row has stalled, as after SIGSTOP. */
const STALL_TICKS = 4

/** Makes the reports of the shards that this node leads, and keeps what all leaders announce. */
export interface Reports {
  make(shard: ShardId): ShardReport
  onLead(from: NodeId, lead: Lead): void
  /** Size of the data that this node can take in new replicas. */
  freeBytes(): number
  /** The same for data that needs no memory. */
  freeDiskBytes(): number
  onFreeBytes(from: NodeId, bytes: number, diskBytes?: number): void
  /** Undefined: the cluster version has none. */
  status(): NodeStatus | undefined
  onStatus(from: NodeId, status: NodeStatus): void
  /** Drops what `peer` has announced. */
  forget(peer: NodeId): void
}

export type StatusPorts = {
  /** The reports need the turn, so they are made after it. */
  readonly reports?: () => Reports
  readonly clock: Clock
  readonly clocks: PeerClocks
  readonly storage: Storage
  readonly leaders: KnownLeaders
  readonly conditions: Conditions
  /** What the build of `peer` may get of this node's facts. Absent: all. */
  readonly factsFor?: (peer: NodeId, facts: Uint8Array) => Uint8Array
  /** This node's status as the build of `peer` understands it. Absent: as it is. */
  readonly statusFor?: (peer: NodeId, status: NodeStatus) => NodeStatus
}

/** What is exchanged of a replica, whatever its machine answers. */
export type Member = Pick<
  Replica<unknown>,
  | 'shard'
  | 'isLeader'
  | 'isDamaged'
  | 'damage'
  | 'applied'
  | 'term'
  | 'digestAt'
  | 'markDamaged'
  | 'repairState'
  | 'raft'
>

export class StatusExchange {
  readonly #ports: StatusPorts
  readonly #outbox: Outbox
  readonly #replicas: ReadonlyMap<ShardId, Member>
  /** Peers whose links work. */
  readonly #up = new Set<NodeId>()
  /** When each peer last said something, or its process was seen to end. Monotonic. */
  readonly #heardAt = new Map<NodeId, Ms>()
  /** This node's `NodeInfo`, in the encoding of `control`. Empty: not known yet. */
  #facts: Uint8Array = new Uint8Array(0)
  #hasNewFacts = false
  /** Something changed that all peers should know in this turn. */
  #isDue = false
  /** The event loop had stalled until the last tick. */
  #hasStalled = false
  /** Ticks since peers were last sent. */
  #ticks = 0
  /** Peers are told at least every so many ticks. */
  readonly #ticksMax: number

  constructor(
    ports: StatusPorts,
    outbox: Outbox,
    replicas: ReadonlyMap<ShardId, Member>,
    ticksMax: number,
  ) {
    this.#ports = ports
    this.#outbox = outbox
    this.#replicas = replicas
    this.#ticksMax = ticksMax
  }

  /** Peers whose links work. */
  get up(): ReadonlySet<NodeId> {
    return this.#up
  }

  lastHeard(peer: NodeId): Ms | null {
    return this.#heardAt.get(peer) ?? null
  }

  setFacts(facts: Uint8Array): void {
    this.#facts = facts
    // The facts tell that memory is full, and the status tells why, so they leave together.
    this.#hasNewFacts = this.#up.size > 0
    if (this.#hasNewFacts) this.announceSoon()
  }

  #sendFacts(peer: NodeId): void {
    this.#outbox.to(peer).facts = this.#ports.factsFor?.(peer, this.#facts) ?? this.#facts
  }

  /** All peers are to be told in this turn. */
  announceSoon(): void {
    this.#isDue = true
  }

  announceAtNextTick(): void {
    this.#ticks = this.#ticksMax
  }

  /** @param elapsed ticks since the last call: more than one when the event loop stalled */
  tick(elapsed: number): void {
    this.#hasStalled = elapsed > STALL_TICKS
    this.#ticks += 1
    if (this.#ticks >= this.#ticksMax) this.#isDue = true
    if (this.#ports.conditions.tick(elapsed)) this.#isDue = true
  }

  /** An idle node has slept for `ticks`. They say nothing about its condition: a write may just have begun. */
  skip(ticks: number): void {
    this.#ticks += ticks
  }

  /** The link to `peer` works. */
  linked(peer: NodeId): void {
    this.#up.add(peer)
    // The peer may have restarted. It repeats at once what still holds.
    this.#ports.conditions.forget(peer)
    this.#ports.reports?.().forget(peer)
    if (this.#facts.length > 0) this.#sendFacts(peer)
    this.#sendLogStates(peer, [...this.#replicas.values()])
    this.#outbox.to(peer).condition = this.#ports.conditions.announced
    this.#isDue = true
  }

  /** The link to `peer` broke. `gone`: its process has ended. */
  unlinked(peer: NodeId, gone: boolean): void {
    this.#up.delete(peer)
    if (!gone) return
    this.#heardAt.set(peer, this.#ports.clock.monotonic())
    this.#ports.leaders.forget(peer)
    this.#ports.conditions.forget(peer)
  }

  /** Takes what counts before Raft's messages of the same envelope. */
  receive(from: NodeId, envelope: Envelope, now: Ms): void {
    const { wall, standings, condition, freeBytes, freeDiskBytes } = envelope
    this.#heardAt.set(from, now)
    // After a stall, messages arrive that have waited for its end. Their clocks would seem to be behind.
    if (wall > 0 && !this.#hasStalled) this.#ports.clocks.onPeerClock(from, wall)
    for (const logState of standings) this.#onLogState(from, logState)
    if (condition !== null) this.#ports.conditions.onPeerCondition(from, condition)
    if (freeBytes !== undefined) this.#ports.reports?.().onFreeBytes(from, freeBytes, freeDiskBytes)
    if (envelope.status) this.#ports.reports?.().onStatus(from, envelope.status)
  }

  #onLogState(peer: NodeId, sent: ReplicaLogState): void {
    const replica = this.#replicas.get(sent.shard)
    if (replica === undefined) return
    const from = replicaId(peer, sent.generation ?? 0)
    const isOfThis = (sent.yourGeneration ?? 0) === generationOf(replica.raft.id)
    const logState = isOfThis ? sent : { ...sent, yours: 0 }
    const reason = replica.repairState.forgotten(peer, logState)
    if (reason !== null) replica.markDamaged('old', reason)
    replica.repairState.onLogState(from, logState)
  }

  /** Whether `from` is known to lead all of these shards. */
  knowsLeads(from: NodeId, leads: readonly Lead[]): boolean {
    return leads.every(({ shard }) => this.#ports.leaders.of(shard) === from)
  }

  /** Whether `from` tells of a new leadership, or of trouble or its end. */
  isNews(from: NodeId, { condition, leads }: Envelope): boolean {
    const staysFit = condition === 'fit' && this.#ports.conditions.rankOf(from) === 0
    return (condition !== null && !staysFit) || (leads.length > 0 && !this.knowsLeads(from, leads))
  }

  /** Takes what `from` leads, after Raft's messages of the same envelope. */
  receiveLeads(from: NodeId, leads: readonly Lead[]): void {
    for (const lead of leads) {
      this.#ports.leaders.announced(lead.shard, from, lead.term)
      this.#ports.reports?.().onLead(from, lead)
      this.#compare(from, lead)
      if (this.#replicas.get(lead.shard)?.isDamaged === false)
        this.#ports.storage.noteAcknowledged(lead.shard, lead.acknowledged)
    }
  }

  /** A replica whose state differs from its leader's serves no more. Only people can say which of the two is right. */
  #compare(from: NodeId, { shard, applied, digest }: Lead): void {
    const replica = this.#replicas.get(shard)
    const ours = replica?.digestAt(applied) ?? null
    if (replica === undefined || replica.isLeader || replica.isDamaged) return
    if (ours === null || ours === digest || digest === 0) return
    replica.markDamaged(
      'forked',
      `the state behind entry ${applied} differs from that of its leader, n${from}`,
    )
  }

  /** The end of a turn: tells all peers, if that is due. */
  announce(): void {
    if (!this.#isDue) return
    this.#isDue = false
    this.#ticks = 0
    const { leaders, clocks, conditions } = this.#ports
    const leads = this.#leads()
    const orphans = [...this.#replicas.values()].filter(
      ({ shard }) => leaders.of(shard) === NO_NODE,
    )
    const wall = Math.floor(clocks.wall())
    const freeBytes = this.#ports.reports?.().freeBytes()
    const freeDiskBytes = this.#ports.reports?.().freeDiskBytes()
    const status = this.#ports.reports?.().status()
    for (const peer of this.#up) {
      const envelope = this.#outbox.to(peer)
      envelope.condition = conditions.announced
      envelope.wall = wall
      envelope.freeBytes = freeBytes
      envelope.freeDiskBytes = freeDiskBytes
      if (status) envelope.status = this.#ports.statusFor?.(peer, status) ?? status
      envelope.leads = leads
      this.#sendLogStates(peer, orphans)
      if (this.#hasNewFacts) this.#sendFacts(peer)
    }
    this.#hasNewFacts = false
  }

  #leads(): readonly Lead[] {
    const leads: Lead[] = []
    for (const replica of this.#replicas.values()) {
      if (!replica.isLeader) continue
      const { shard, term, applied } = replica
      const acknowledged = acknowledgedBy(replica.raft)
      this.#ports.storage.noteAcknowledged(shard, acknowledged)
      const lead = { shard, term, applied, digest: replica.digestAt(applied) ?? 0, acknowledged }
      const report = this.#ports.reports?.().make(shard)
      leads.push(report === undefined ? lead : { ...lead, report })
    }
    return leads
  }

  #sendLogStates(peer: NodeId, replicas: readonly Member[]): void {
    if (replicas.length === 0) return
    const { storage } = this.#ports
    this.#outbox.to(peer).standings = replicas.map(({ shard, damage, raft }) => {
      const { term, lastTerm, lastIndex } = raft
      const log = storage.shard(shard)
      const theirs = log.newestOn(peer)
      // A forked replica remembers another history than its peers'.
      const yours = damage === 'forked' ? 0 : log.acknowledgedBy(theirs)
      const ids = { generation: generationOf(raft.id), yourGeneration: generationOf(theirs) }
      return { shard, term, lastTerm, lastIndex, yours, ...ids, voters: votersOf(raft.conf) }
    })
  }
}
