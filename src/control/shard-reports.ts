// What leaders announce of their shards. It gives each node a view of the cluster, without a request to any other.

import { assert } from '../base/assert.ts'
import type { Clock } from '../base/clock.ts'
import { type Level, PAUSE_LEVEL } from '../base/level.ts'
import type { NodeStatus } from '../base/node-status.ts'
import { nodeOf } from '../base/replica-id.ts'
import type { Index, Ms, NodeId, ShardId } from '../base/types.ts'
import { type Conditions, REPLAYING, UNKNOWN } from '../replica/conditions.ts'
import type { Reports } from '../replica/loop/status-exchange.ts'
import type { Lead, ShardReport } from '../replica/ports.ts'
import type { Replica } from '../replica/replica.ts'
import type { ClusterView, ShardView } from '../topology/cluster-view.ts'
import type { ShardRecord, SlotMap } from '../topology/slot-map.ts'
import { LAG_MAX } from './backlog.ts'

type Led = Pick<Replica<unknown>, 'shard' | 'raft' | 'isLeader' | 'applied' | 'commands' | 'damage'>

type Size = { readonly bytes: number; readonly diskBytes: number }

export type ShardReportsPorts = {
  readonly clock: Pick<Clock, 'monotonic'>
  readonly self: NodeId
  readonly map: () => SlotMap
  readonly replicas: ReadonlyMap<ShardId, Led>
  readonly isUp: (peer: NodeId) => boolean
  /** Monotonic. Null: never. */
  readonly lastHeard: (peer: NodeId) => Ms | null
  readonly keysOf: (shard: ShardId) => number
  /** An estimate. It may take milliseconds. */
  readonly sizeOf: (shard: ShardId) => Size
  readonly lostExtentsOf: (shard: ShardId) => number
  readonly copyOf: (shard: ShardId) => ShardReport['copy']
  /** The less of free memory and free disk space. May be infinite. */
  readonly freeBytes: () => number
  readonly freeDiskBytes: () => number
  readonly ownStatus: () => NodeStatus
  /** The shards in which this node has not caught up. */
  readonly behind: () => readonly ShardId[]
  /** The cluster version, which a node that has just started knows before it has its map. */
  readonly level: () => Level
  readonly conditions: Pick<Conditions, 'rankOf'>
  /** Asks for a turn. */
  readonly schedule: () => void
  /** Tells all peers of this node's shards in the next turn. */
  readonly announce: () => void
  /** An announcement counts for so long, and a node without one is silent. */
  readonly validMs: Ms
}

/** The commands of a replica up to one time, and their rate before it. */
type Sample = {
  readonly at: Ms
  readonly commands: number
  readonly load: number
}

type Announcement = {
  readonly from: NodeId
  readonly lead: Lead
  /** Monotonic. */
  readonly at: Ms
  /** The sender may have restarted since. */
  readonly isStale?: true
}

type Estimate = { readonly until: Ms; readonly applied: Index; readonly size: Size }

const SAMPLE_MS: Ms = 2_000
/** An estimate of bytes takes longer with more keys. So it is used for a millisecond per key, and at most so long. */
const ESTIMATE_MS_MAX: Ms = 15_000
/** Stands for no limit. */
const FREE_BYTES_MAX = 2 ** 48

export class ShardReports implements Reports {
  readonly #ports: ShardReportsPorts
  readonly #startedAt: Ms
  readonly #announced = new Map<ShardId, Announcement>()
  readonly #freeBytes = new Map<NodeId, number>()
  readonly #freeDiskBytes = new Map<NodeId, number>()
  readonly #statuses = new Map<NodeId, NodeStatus>()
  readonly #samples = new WeakMap<Led, Sample>()
  readonly #estimates = new WeakMap<Led, Estimate>()

  constructor(ports: ShardReportsPorts) {
    this.#ports = ports
    this.#startedAt = ports.clock.monotonic()
  }

  /** @param shard one that this node leads */
  make(shard: ShardId): ShardReport {
    const { replicas, isUp, keysOf, copyOf } = this.#ports
    const replica = replicas.get(shard)
    assert(replica !== undefined, 'only a node with a replica reports on its shard')
    const { raft } = replica
    const inSync: NodeId[] = []
    const learnersInSync: NodeId[] = []
    const paused: NodeId[] = []
    for (const [id, { state, match, learner }] of raft.status().progress) {
      if (raft.isSuspended(id)) paused.push(nodeOf(id))
      const follows = isUp(nodeOf(id)) && raft.hears(id) && state === 'replicate'
      const list = learner ? learnersInSync : inSync
      const hasLog = id === raft.id || (follows && raft.committed - match <= LAG_MAX)
      if (hasLog && this.isCaughtUp(nodeOf(id), shard)) list.push(nodeOf(id))
    }
    const { load } = this.#sample(replica)
    const lostExtents = this.#ports.lostExtentsOf(shard)
    const size = { ...this.#sizeOf(replica), ...(lostExtents > 0 && { lostExtents }) }
    const members = { inSync, learnersInSync, ...(paused.length > 0 && { paused }) }
    return { ...members, ...size, keys: keysOf(shard), load, copy: copyOf(shard) }
  }

  /** Whether `node` says that it has caught up in `shard`. One that has said nothing over its present link has not. */
  isCaughtUp(node: NodeId, shard: ShardId): boolean {
    const { self, behind, conditions } = this.#ports
    if (node === self) return !behind().includes(shard)
    const status = this.#statuses.get(node)
    if (status !== undefined) return !status.behind.includes(shard)
    // Below cluster version 10 nodes announce only their condition.
    const rank = conditions.rankOf(node)
    return rank !== REPLAYING && rank !== UNKNOWN
  }

  /** Whether `node` is this one, or has a link and has spoken lately. */
  isHeard(node: NodeId): boolean {
    const { clock, self, isUp, lastHeard, validMs } = this.#ports
    if (node === self) return true
    return isUp(node) && clock.monotonic() - (lastHeard(node) ?? this.#startedAt) <= validMs
  }

  /** Whether another leader has lately reported `node` as in sync, which shows that it is alive. */
  isInSyncElsewhere(node: NodeId): boolean {
    const since = this.#ports.clock.monotonic() - this.#ports.validMs
    return [...this.#announced.values()].some(
      ({ lead: { report }, at }) =>
        at >= since && (report?.inSync.includes(node) || report?.learnersInSync.includes(node)),
    )
  }

  forget(peer: NodeId): void {
    this.#statuses.delete(peer)
    for (const [shard, last] of this.#announced)
      if (last.from === peer) this.#announced.set(shard, { ...last, isStale: true })
  }

  onLead(from: NodeId, lead: Lead): void {
    const { clock, map, behind, schedule } = this.#ports
    if (map().shard(lead.shard) === undefined) return
    if (behind().includes(lead.shard)) schedule()
    if ((this.#announced.get(lead.shard)?.lead.term ?? 0) > lead.term) return
    this.#announced.set(lead.shard, { from, lead, at: clock.monotonic() })
  }

  freeBytes(): number {
    // A forked replica is never dropped, so a new one of its shard could not be made.
    for (const { damage } of this.#ports.replicas.values()) if (damage === 'forked') return 0
    return Math.ceil(Math.min(this.#ports.freeBytes(), FREE_BYTES_MAX))
  }

  freeDiskBytes(): number {
    return Math.ceil(Math.min(this.#ports.freeDiskBytes(), FREE_BYTES_MAX))
  }

  onFreeBytes(from: NodeId, bytes: number, diskBytes = bytes): void {
    this.#freeBytes.set(from, bytes)
    this.#freeDiskBytes.set(from, diskBytes)
  }

  /** As `peer` has last told. Unlike its condition, this ends as soon as it has space again. */
  isDiskFull(peer: NodeId): boolean {
    return this.#freeDiskBytes.get(peer) === 0
  }

  /** The part of its `maxmemory` that `peer` uses. 0: not known, because it has even less room on its disk. */
  usedShareOf(peer: NodeId): number {
    const free = this.#freeBytes.get(peer) ?? 0
    const limit = this.statusOf(peer)?.memoryBytesMax ?? 0
    return limit > 0 && free < (this.#freeDiskBytes.get(peer) ?? 0) ? 1 - free / limit : 0
  }

  status(): NodeStatus | undefined {
    const { self, ownStatus, level } = this.#ports
    const status = ownStatus()
    this.#statuses.set(self, status)
    // A peer's status proves the level too. A full node may have no room for the map that would tell it.
    return level() >= PAUSE_LEVEL || this.#statuses.size > 1 ? status : undefined
  }

  onStatus(from: NodeId, status: NodeStatus): void {
    // The reports of this node's shards say who has caught up.
    if (this.#statuses.get(from)?.behind.length !== status.behind.length) this.#ports.announce()
    this.#statuses.set(from, status)
  }

  /** What `node` has announced last. Undefined: it is down, or has announced none. */
  statusOf(node: NodeId): NodeStatus | undefined {
    const { self, isUp } = this.#ports
    return node === self || isUp(node) ? this.#statuses.get(node) : undefined
  }

  /** What `node` has announced last, even if it is down. */
  lastStatusOf(node: NodeId): NodeStatus | undefined {
    return this.#statuses.get(node)
  }

  get peersHaveClients(): boolean {
    const { self, isUp } = this.#ports
    for (const [node, { hasClients }] of this.#statuses)
      if (hasClients && node !== self && isUp(node)) return true
    return false
  }

  /** The newest report of another node on `shard`, however old. */
  lastReport(shard: ShardId): ShardReport | undefined {
    return this.#announced.get(shard)?.lead.report
  }

  /** The newest announcement of another node on `shard`, however old. */
  lastLead(shard: ShardId): Announcement | undefined {
    return this.#announced.get(shard)
  }

  view(): ClusterView {
    const { clock, self, isUp, lastHeard, validMs } = this.#ports
    const map = this.#ports.map()
    const now = clock.monotonic()
    const silent = new Map<NodeId, Ms>()
    const late = new Set<NodeId>()
    for (const node of map.nodes.keys()) {
      const ms = now - (lastHeard(node) ?? this.#startedAt)
      if (node !== self && (!isUp(node) || ms > validMs)) silent.set(node, ms)
      if (node !== self && ms > validMs / 2) late.add(node)
    }
    const shards = new Map<ShardId, ShardView>()
    for (const shard of map.allShards()) {
      const view = this.#viewOf(shard, now)
      if (view !== null && !silent.has(view.leader)) shards.set(shard.id, view)
    }
    const freeBytes = new Map(this.#freeBytes).set(self, this.freeBytes())
    const freeDiskBytes = new Map(this.#freeDiskBytes).set(self, this.freeDiskBytes())
    const statuses = new Map(
      [...this.#statuses].filter(([id]) => map.nodes.has(id) && !silent.has(id)),
    )
    return { shards, silent, late, freeBytes, freeDiskBytes, statuses }
  }

  #viewOf(shard: ShardRecord, now: Ms): ShardView | null {
    const { self, replicas, isUp, validMs } = this.#ports
    if (replicas.get(shard.id)?.isLeader === true) return { leader: self, ...this.make(shard.id) }
    const announced = this.#announced.get(shard.id)
    if (announced === undefined || announced.isStale || now - announced.at > validMs) return null
    const report = announced.lead.report ?? this.#guess(shard, announced.lead)
    // The report may be older than a member's restart, or from a build that goes by the logs alone.
    const counts = (node: NodeId): boolean =>
      (node !== self && !isUp(node)) || this.isCaughtUp(node, shard.id)
    return {
      leader: announced.from,
      ...report,
      inSync: report.inSync.filter(counts),
      learnersInSync: report.learnersInSync.filter(counts),
    }
  }

  /** The report for a leader whose build makes none. */
  #guess({ id, voters }: ShardRecord, { acknowledged, applied }: Lead): ShardReport {
    const { self, isUp, keysOf } = this.#ports
    const current = acknowledged.filter((node, i) => {
      const match = acknowledged[i + 1] ?? 0
      return i % 2 === 0 && (node === self || isUp(node)) && match > 0 && applied - match <= LAG_MAX
    })
    const inSync = current.filter(node => voters.includes(node))
    const learnersInSync = current.filter(node => !voters.includes(node))
    return { inSync, learnersInSync, bytes: 0, keys: keysOf(id), load: 0, copy: null }
  }

  #sizeOf(replica: Led): Size {
    const { clock, keysOf, sizeOf } = this.#ports
    const { shard, applied } = replica
    const now = clock.monotonic()
    const last = this.#estimates.get(replica)
    if (last !== undefined && (last.applied === applied || now < last.until)) return last.size
    const { bytes, diskBytes } = sizeOf(shard)
    const size = { bytes: Math.round(bytes), diskBytes }
    const until = now + Math.min(SAMPLE_MS + keysOf(shard), ESTIMATE_MS_MAX)
    this.#estimates.set(replica, { until, applied, size })
    return size
  }

  #sample(replica: Led): Sample {
    const at = this.#ports.clock.monotonic()
    const last = this.#samples.get(replica)
    if (last !== undefined && at - last.at < SAMPLE_MS) return last
    const { commands } = replica
    const load =
      last === undefined ? 0 : Math.round(((commands - last.commands) * 1_000) / (at - last.at))
    const sample = { at, commands, load }
    this.#samples.set(replica, sample)
    return sample
  }
}
