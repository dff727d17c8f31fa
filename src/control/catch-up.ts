// The shards in which this node has caught up. It announces the others, so that /readyz, `ctl health`, `can-stop` and
// every choice of a leader go by one verdict (docs/internals/membership.md).
//
// A replica has caught up when it has applied its log (backlog.ts). After a start, the node also needs a link in both
// directions to every peer that is known to be alive.

import type { Clock } from '../base/clock.ts'
import { type Level, SHARED_QUEUES_LEVEL } from '../base/level.ts'
import type { NodeStatus } from '../base/node-status.ts'
import { META_SHARD, type Ms, type NodeId, type ShardId } from '../base/types.ts'
import type { Replica } from '../replica/replica.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import { nodeNames } from '../topology/steps/situation.ts'
import { Backlog } from './backlog.ts'
import type { ShardReports } from './shard-reports.ts'

export type CatchUpPorts = {
  readonly clock: Pick<Clock, 'monotonic'>
  readonly self: NodeId
  readonly map: () => SlotMap
  readonly replicas: ReadonlyMap<ShardId, Replica<unknown>>
  readonly reports: () => Pick<
    ShardReports,
    'lastLead' | 'isCaughtUp' | 'isHeard' | 'isInSyncElsewhere'
  >
  readonly isUp: (peer: NodeId) => boolean
  /** Whether the link to `peer` works in one direction only. */
  readonly isHalfUp: (peer: NodeId) => boolean
  /** Tells all peers of a new verdict. */
  readonly announce: () => void
}

type Tracked = {
  readonly replica: Replica<unknown>
  readonly backlog: Backlog
  /** When the shard was last known to have a leader, or else when the replica was loaded. Monotonic. */
  ledAt: Ms
}

/** The pause between samples while all replicas are caught up. */
const SAMPLE_EVERY_MS: Ms = 100
/** A shard that has had no leader for so long is not merely electing one. */
const ELECTION_MS: Ms = 5_000
/** Name servers forget an old address sooner. A link that is missing for longer may be the peer's fault. */
const LINKS_MS: Ms = 45_000

export class CatchUp {
  readonly #ports: CatchUpPorts
  readonly #tracked = new Map<ShardId, Tracked>()
  #behind: readonly ShardId[] = []
  #lagging: readonly ShardId[] = []
  /** Peers that are alive, and to which the start has yet to make a link. */
  #unlinked: readonly NodeId[] = []
  /** When such a peer was first seen. Monotonic. */
  #unlinkedSince: Ms | null = null
  /** Whether this node has once been caught up, among leaders that could serve. */
  #hasStarted = false
  #sampledAt: Ms = Number.NEGATIVE_INFINITY

  constructor(ports: CatchUpPorts) {
    this.#ports = ports
  }

  /** The shards whose replicas on this node have not caught up. */
  get behind(): readonly ShardId[] {
    return this.#behind
  }

  /** The part of `behind` that counts against the node as a whole. */
  get lagging(): readonly ShardId[] {
    return this.#lagging
  }

  /** Why this node has not caught up, one sentence each. */
  get sentences(): readonly string[] {
    if (this.#unlinked.length > 0)
      return [`waiting for a link in both directions to ${nodeNames(this.#unlinked)}`]
    return this.#lagging.map(shard => {
      const { applied = 0, commit = 0 } = this.#ports.replicas.get(shard) ?? {}
      const end = Math.max(commit, this.#ports.reports().lastLead(shard)?.lead.applied ?? 0)
      return applied < end
        ? `shard ${shard} applies entry ${applied} of ${end}`
        : `shard ${shard} waits to hear from its leader`
    })
  }

  /** Why this node is not ready although it may have a leader for every shard. Null: it is. */
  get obstacle(): string | null {
    const [own] = this.sentences
    if (own !== undefined || this.#hasStarted) return own ?? null
    const shard = this.#withReplayingLeader()
    return shard === null ? null : `the leader of shard ${shard} is replaying its log`
  }

  /** See `Backlog.isReplaying`. */
  isReplaying(shard: ShardId): boolean {
    return this.#tracked.get(shard)?.backlog.isReplaying === true
  }

  /** Whether the replica of `shard` has not caught up, while another voter has. */
  yields(shard: ShardId): boolean {
    if (!this.#behind.includes(shard)) return false
    const reports = this.#ports.reports()
    const voters = this.#ports.map().shard(shard)?.voters ?? []
    return voters.some(node => reports.isHeard(node) && reports.isCaughtUp(node, shard))
  }

  /**
   * `status` for a build that knows no level above `level`. Up to 14 builds do not read `behind`, and `unrepaired` is
   * the only word of a follower for which their `can-stop` refuses.
   */
  statusAt(level: Level, status: NodeStatus): NodeStatus {
    if (level >= SHARED_QUEUES_LEVEL || this.#lagging.length === 0) return status
    return { ...status, unrepaired: [...new Set([...status.unrepaired, ...this.#lagging])] }
  }

  /** Whether this node stays ready while `shard` has no leader: an election or the death of peers is not its fault. */
  excusesLeaderless(shard: ShardId): boolean {
    if (this.#isCutOff) return false
    if (!this.#hearsMost(this.#ports.map().shard(shard)?.voters ?? [])) return true
    return this.#hasStarted && this.#isLed(this.#tracked.get(shard))
  }

  /** Runs at the start, and at the end of every turn. */
  reconcile(): void {
    const { clock, replicas, announce } = this.#ports
    const now = clock.monotonic()
    const isCalm = this.#behind.length === 0 && this.#tracked.size === replicas.size
    if (isCalm && now - this.#sampledAt < SAMPLE_EVERY_MS) return
    this.#sampledAt = now
    for (const shard of this.#tracked.keys()) if (!replicas.has(shard)) this.#tracked.delete(shard)
    for (const replica of replicas.values()) this.#sample(replica, now)
    if (!this.#hasStarted) this.#unlinked = this.#findUnlinked(now)
    const all = [...this.#tracked.values()].filter(
      ({ backlog }) => !backlog.isCaughtUp || this.#unlinked.length > 0,
    )
    const behind = all.map(({ replica }) => replica.shard)
    const lagging = all.filter(each => this.#counts(each)).map(({ replica }) => replica.shard)
    const isNews = !isSame(behind, this.#behind) || !isSame(lagging, this.#lagging)
    this.#behind = behind
    this.#lagging = lagging
    this.#hasStarted ||= lagging.length === 0 && !this.#isCutOff && this.obstacle === null
    if (isNews) announce()
  }

  #sample(replica: Replica<unknown>, now: Ms): void {
    let tracked = this.#tracked.get(replica.shard)
    if (tracked?.replica !== replica) {
      const isNew = this.#hasStarted && replica.takeover.isFirst && replica.isVoter
      tracked = { replica, backlog: new Backlog(replica, isNew), ledAt: now }
      this.#tracked.set(replica.shard, tracked)
    }
    const last = this.#ports.reports().lastLead(replica.shard)
    tracked.ledAt = replica.isLeader ? now : Math.max(tracked.ledAt, last?.at ?? tracked.ledAt)
    tracked.backlog.sample(now, last?.lead)
  }

  /** A learner is not needed yet. A damaged or paused replica, or one without a leader, may stay behind for good. */
  #counts(tracked: Tracked): boolean {
    const { shard, isDamaged, requests } = tracked.replica
    const { map, self } = this.#ports
    if (shard !== META_SHARD && map().shard(shard)?.voters.includes(self) !== true) return false
    if (isDamaged || requests.isPaused) return false
    return tracked.backlog.isReplaying || this.#isLed(tracked)
  }

  #isLed(tracked: Tracked | undefined): boolean {
    return tracked !== undefined && this.#sampledAt - tracked.ledAt < ELECTION_MS
  }

  #findUnlinked(now: Ms): readonly NodeId[] {
    const { map, self, isUp, isHalfUp, reports } = this.#ports
    const unlinked = [...map().nodes.keys()].filter(
      peer => peer !== self && !isUp(peer) && (isHalfUp(peer) || reports().isInSyncElsewhere(peer)),
    )
    if (unlinked.length > 0) this.#unlinkedSince ??= now
    return now - (this.#unlinkedSince ?? now) < LINKS_MS ? unlinked : []
  }

  /** A shard whose leader has applied no entry of its own term, and so answers no write yet. Null: there is none. */
  #withReplayingLeader(): ShardId | null {
    for (const [shard, tracked] of this.#tracked) {
      const { isLeader, raft } = tracked.replica
      const lead = this.#ports.reports().lastLead(shard)?.lead
      if (isLeader || lead === undefined || !this.#counts(tracked)) continue
      if (lead.applied <= raft.lastIndex && !raft.holds(lead.applied, lead.term)) return shard
    }
    return null
  }

  get #isCutOff(): boolean {
    return !this.#hearsMost([...this.#ports.map().nodes.keys()])
  }

  #hearsMost(nodes: readonly NodeId[]): boolean {
    const reports = this.#ports.reports()
    return nodes.filter(node => reports.isHeard(node)).length > nodes.length / 2
  }
}

function isSame(a: readonly ShardId[], b: readonly ShardId[]): boolean {
  return a.length === b.length && a.every((shard, i) => shard === b[i])
}
