// What a node does about full disks, its own and those of its peers: it frees its log, pauses followers, and answers
// the commands of shards that cannot commit.

import type { Clock } from '../../base/clock.ts'
import { PAUSE_LEVEL } from '../../base/level.ts'
import type { DiskStatus, ReplicaStatus } from '../../base/node-status.ts'
import { nodeOf, type ReplicaId } from '../../base/replica-id.ts'
import { type Index, META_SHARD, type Ms, type NodeId, type ShardId } from '../../base/types.ts'
import type { ReplicaRefusal } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { SnapshotReceiver } from '../../replica/snapshots/snapshot-receiver.ts'
import type { SlotMap } from '../../topology/slot-map.ts'
import type { ShardReports } from '../shard-reports.ts'
import type { ShardSize } from './fit.ts'
import { type PausePorts, Pauses } from './pauses.ts'
import { Reclaimer, type ReclaimerPorts } from './reclaimer.ts'
import { RESULTS_SHARE, ResultFloors, type Space } from './result-floors.ts'

export type FullDisksPorts = Omit<ReclaimerPorts, 'replicas'> &
  Pick<PausePorts, 'logger' | 'sender' | 'pauseAfterMs'> & {
    readonly clock: Pick<Clock, 'monotonic'>
    readonly self: NodeId
    readonly map: () => SlotMap
    readonly replicas: ReadonlyMap<ShardId, Replica<unknown>>
    readonly reports: ShardReports
    readonly receiver: Pick<SnapshotReceiver, 'forget'>
    readonly reserveBytes: number
  }

const MiB = 1024 * 1024
const REVIEW_MS: Ms = 200
/** Ample room is this part of the node's files, within the bounds. A smaller reserve lowers the first bound. */
const AMPLE_SHARE = 1 / 8
const AMPLE_BYTES_MIN = 32 * MiB
const AMPLE_BYTES_MAX = 4096 * MiB
/** Capacities count as equal if they differ by less than this part, and these bytes. */
const EQUAL_SHARE = 1 / 16
const EQUAL_BYTES = 1024 * MiB
/** Commands wait so long for a commit that a full disk holds up. */
const STALL_MS: Ms = 5_000
/** Results and steps take at most this part of the reserve between two reviews, since news of free space comes late. */
const REVIEW_SHARE = 1 / 128
/** Stands for a disk whose free space is unknown. */
const BYTES_MAX = 2 ** 48

export class FullDisks {
  readonly #ports: FullDisksPorts
  readonly #pausePorts: PausePorts
  readonly #reclaimer: Reclaimer
  readonly #floors: ResultFloors
  /** Of the shards that this node leads. */
  readonly #pauses = new Map<ShardId, Pauses>()
  /** Since when a full disk has held up the entry after `commit`. Monotonic. */
  readonly #stalls = new WeakMap<Replica<unknown>, { readonly commit: Index; readonly since: Ms }>()
  #reviewAt: Ms = 0

  constructor(ports: FullDisksPorts) {
    this.#ports = ports
    this.#reclaimer = new Reclaimer(ports)
    this.#floors = new ResultFloors(ports.reserveBytes)
    this.#pausePorts = {
      ...ports,
      headroomBytes: Math.min(ports.reserveBytes, AMPLE_BYTES_MIN) / 4,
      isEqual: node => this.#isEqual(node),
      statusOf: node => ports.reports.statusOf(node),
      sizeOf: shard => this.#sizeOf(shard),
      isRestoring: node =>
        [...this.#pauses.values()].some(each =>
          ['preparing', 'restoring'].includes(each.phaseOn(node)),
        ),
    }
  }

  /** Runs at the end of every turn. */
  reconcile(): void {
    const { clock, replicas, storage } = this.#ports
    if (storage.isClosed) return
    const now = clock.monotonic()
    this.#reclaimer.reconcile(now)
    if (now < this.#reviewAt) return
    this.#reviewAt = now + REVIEW_MS
    this.#floors.review(this.#spaces(), now)
    for (const [shard, { term }] of this.#pauses) {
      const raft = replicas.get(shard)?.raft
      if (raft?.role !== 'leader' || raft.term !== term) this.#pauses.delete(shard)
    }
    for (const replica of replicas.values()) {
      if (replica.shard === META_SHARD) continue
      this.#pausesOf(replica, now)?.review(now)
      this.#notePause(replica)
      this.#reviewRefusals(replica, now)
    }
  }

  /** A new leader must inherit the pauses before it sends a snapshot. */
  reviewSoon(): void {
    this.#reviewAt = 0
  }

  /** Whether the disk of `peer` is full, and `shard` does not go on without it. */
  holdsUp(peer: NodeId, shard: ShardId): boolean {
    return this.#ports.reports.isDiskFull(peer) && !this.#pauses.get(shard)?.goesOnWithout(peer)
  }

  onSnapshotFailed(shard: ShardId, to: ReplicaId): void {
    const pauses = this.#pauses.get(shard)
    if (pauses?.term === this.#ports.replicas.get(shard)?.raft.term) pauses?.onSnapshotFailed(to)
  }

  get diskStatus(): DiskStatus {
    const { storage, reserveBytes } = this.#ports
    const { room, freeBytes } = storage.space
    const share = Math.min(storage.usedBytes * AMPLE_SHARE, AMPLE_BYTES_MAX)
    return {
      room: Math.ceil(Math.min(room, BYTES_MAX)),
      freeBytes: Math.min(freeBytes + storage.spareBytes, BYTES_MAX),
      capacity: Math.min(storage.capacity, BYTES_MAX),
      isAmple: room > Math.max(share, Math.min(reserveBytes, AMPLE_BYTES_MIN)),
      isCritical: storage.isBlocked || freeBytes < reserveBytes / 2,
    }
  }

  /** See `NodeStatus.replicas`. */
  get replicaStatuses(): readonly ReplicaStatus[] {
    const { storage, replicas, reports, self } = this.#ports
    return [...replicas.values()].flatMap(replica => {
      const { shard, commit, isLeader, requests } = replica
      if (shard === META_SHARD || isLeader) return []
      if (!storage.full && reports.lastReport(shard)?.inSync.includes(self) !== false) return []
      const bytes = Math.round(this.#reclaimer.bytesOf(replica))
      return { shard, commit, bytes, isPaused: requests.isPaused }
    })
  }

  #pausesOf(replica: Replica<unknown>, now: Ms): Pauses | undefined {
    const { pauseAfterMs, map } = this.#ports
    const mayPause = pauseAfterMs > 0 && map().level >= PAUSE_LEVEL
    if (mayPause && replica.raft.role === 'leader' && !this.#pauses.has(replica.shard))
      this.#pauses.set(replica.shard, new Pauses(this.#pausePorts, replica, now))
    return this.#pauses.get(replica.shard)
  }

  /** See `PausePorts.isEqual`. */
  #isEqual(node: NodeId): boolean {
    const { reports, map, self } = this.#ports
    const own = this.diskStatus.capacity
    const lack = own - (reports.statusOf(node)?.capacity ?? 0)
    if (lack > Math.min(own * EQUAL_SHARE, EQUAL_BYTES)) return false
    return [...map().shards.values()].every(
      ({ voters }) => voters.includes(self) || !voters.includes(node),
    )
  }

  /** Reports count memory. The leader knows better what its data takes on disk. */
  #sizeOf(shard: ShardId): ShardSize | undefined {
    const { replicas, reports } = this.#ports
    const replica = replicas.get(shard)
    if (replica?.isLeader !== true) return reports.lastReport(shard)
    const { bytes, diskBytes = 0 } = reports.make(shard)
    return {
      bytes: Math.min(bytes, diskBytes + this.#reclaimer.snapshotBytesMax(replica)),
      diskBytes,
    }
  }

  /** A follower learns from its leader's report that it is paused, and drops a snapshot that will not be completed. */
  #notePause({ shard, isLeader, requests }: Replica<unknown>): void {
    const { reports, receiver, self } = this.#ports
    const isPaused = !isLeader && reports.lastReport(shard)?.paused?.includes(self) === true
    if (isPaused === requests.isPaused) return
    if (!isPaused || receiver.forget(shard)) requests.setPaused(isPaused)
  }

  #reviewRefusals(replica: Replica<unknown>, now: Ms): void {
    const { shard, raft, requests, commit } = replica
    requests.isPeerDiskFull = this.#pauses.get(shard)?.fillsTogether === true
    if (replica.isLeader) this.#allow(replica)
    const cause = replica.isLeader && commit < raft.lastIndex ? this.#fullDiskIn(replica) : null
    const stall = this.#stalls.get(replica)
    if (cause === null || stall?.commit !== commit) requests.endStall()
    else if (now - stall.since >= STALL_MS) requests.stall(cause)
    else return
    if (cause === null) this.#stalls.delete(replica)
    else this.#stalls.set(replica, { commit, since: now })
  }

  #spaceOf(node: NodeId): Space | undefined {
    const { storage, reports, self } = this.#ports
    return node === self ? storage.space : (reports.statusOf(node) ?? undefined)
  }

  #spaces(): Map<NodeId, Space> {
    const spaces = new Map<NodeId, Space>()
    for (const node of this.#ports.map().nodes.keys()) {
      const space = this.#spaceOf(node)
      if (space) spaces.set(node, space)
    }
    return spaces
  }

  #allow({ shard, voters, requests }: Replica<unknown>): void {
    const { reserveBytes, self } = this.#ports
    const hasRoom = voters.map(nodeOf).every(node => {
      const space = node === self || this.holdsUp(node, shard) ? this.#spaceOf(node) : undefined
      return !space || this.#floors.hasRoom(node, space)
    })
    // Under a tiny reserve, one large result would take hours to pay off.
    const debt = Math.max(Math.min(0, requests.diskAllowance), -reserveBytes * RESULTS_SHARE)
    requests.diskAllowance = debt + (hasRoom ? Math.max(1, reserveBytes * REVIEW_SHARE) : 0)
  }

  #fullDiskIn({ shard, voters }: Replica<unknown>): ReplicaRefusal | null {
    const { storage, reports } = this.#ports
    if (storage.isBlocked) return 'disk-full'
    const isFull = (node: NodeId): boolean =>
      reports.isDiskFull(node) || this.#pauses.get(shard)?.goesOnWithout(node) === true
    return voters.map(nodeOf).some(isFull) ? 'peer-disk-full' : null
  }
}
