// Frees the log early on a disk that is short of space, and reserves the room that this takes (raft.md 4.3).
//
// All shards share the segments, so those go only when every shard has a new snapshot and has dropped its log's tail.

import { type Index, META_SHARD, type Ms, type ShardId } from '../../base/types.ts'
import type { SnapshotTaker, Subject } from '../../replica/snapshots/snapshot-taker.ts'
import type { Snapshots } from '../../replica/snapshots/snapshots.ts'
import type { Storage } from '../../storage/storage.ts'
import type { ShardSize } from './fit.ts'

export type ReclaimerPorts = {
  readonly storage: Storage
  readonly taker: SnapshotTaker
  readonly snapshots: Pick<Snapshots, 'dropTails'>
  readonly replicas: ReadonlyMap<ShardId, Subject>
  /** It may take milliseconds. */
  readonly estimate: (shard: ShardId) => Required<ShardSize>
}

/** The bytes of a replica's snapshot, of the log after it, and of the snapshot that it would take now. */
type Sizes = {
  readonly replica: Subject
  readonly applied: Index
  readonly snapshotIndex: Index
  readonly snapshot: number
  readonly log: number
  readonly next: number
}

const REVIEW_MS: Ms = 1_000
/** The log stays for voters that are late by up to twice this time. */
const LATE_MS: Ms = 3_000
/** With so many times the size of log and snapshots as room, nothing is measured or reserved. */
const FAR_FACTOR = 4
/** Space is short when the room is less than so many times the full segments. */
const SHORT_FACTOR = 2
/** Snapshots are taken if they free this part of their own size, or of the free space. */
const GAIN_SHARE_MIN = 1 / 4

export class Reclaimer {
  readonly #ports: ReclaimerPorts
  readonly #sizes = new WeakMap<Subject, Sizes>()
  /** What each replica had applied at the last two samples. */
  readonly #marks = new WeakMap<Subject, { older: Index; newer: Index; at: Ms }>()
  /** The most that snapshot files take while each shard replaces its own. */
  #peakBytes = 0
  #reviewAt: Ms = 0
  #segment = 0
  #wasTaking = false

  constructor(ports: ReclaimerPorts) {
    const { storage, taker } = ports
    this.#ports = ports
    storage.space.snapshotReserve = () =>
      Math.max(0, this.#peakBytes - storage.snapshots.neededBytes - taker.writtenBytes)
  }

  /** Runs at the end of every turn. */
  reconcile(now: Ms): void {
    const { storage, taker } = this.#ports
    const hasTaken = this.#wasTaking && !taker.isBusy
    this.#wasTaking = taker.isBusy
    if (now < this.#reviewAt && this.#segment === storage.currentSegment && !hasTaken) return
    this.#reviewAt = now + REVIEW_MS
    this.#segment = storage.currentSegment
    this.#review(now, !hasTaken)
  }

  /** See `ReplicaStatus.bytes`. */
  bytesOf(replica: Subject): number {
    const { snapshot, log, next } = this.#sizesOf(replica)
    const files = this.#ports.storage.extents.filesOf(replica.shard)
    return sumOf([...files.values()], size => size) + snapshot + log + next
  }

  /** A bound for the replica's next snapshot that needs no look at its data. */
  snapshotBytesMax({ shard, bytesSinceSnapshot }: Subject): number {
    const { storage, taker } = this.#ports
    const meta = storage.snapshots.newest(shard)
    // The count starts again when a snapshot begins.
    if (taker.isBusy) return Infinity
    return bytesSinceSnapshot + (meta === null ? 0 : storage.snapshots.size(shard, meta))
  }

  /** @param maySnapshot false right after snapshots, whose segments have yet to go */
  #review(now: Ms, maySnapshot: boolean): void {
    const { storage, replicas, snapshots, taker } = this.#ports
    const isFar = storage.freeBytes > FAR_FACTOR * (storage.usedBytes - storage.extents.bytes)
    if (isFar) {
      this.#peakBytes = 0
      return
    }
    const all = [...replicas.values()].map(replica => this.#sizesOf(replica))
    this.#peakBytes = peakOf(all)
    storage.checkSpace()
    if (storage.freeBytes > SHORT_FACTOR * storage.oldLogBytes) return
    snapshots.dropTails(replica => this.#keptAfter(replica, now))
    storage.releaseSegments()
    if (maySnapshot && !taker.isBusy) this.#takeSnapshots(all)
  }

  /** Spares late voters a snapshot, for which they may lack room. Followers do so too, as they may lead soon. */
  #keptAfter(replica: Subject, now: Ms): Index {
    const { shard, raft, applied } = replica
    const log = this.#ports.storage.shard(shard)
    const last = this.#marks.get(replica) ?? { older: 0, newer: applied, at: now }
    const marks = now - last.at < LATE_MS ? last : { older: last.newer, newer: applied, at: now }
    this.#marks.set(replica, marks)
    return raft.conf.voters
      .filter(id => id !== raft.id)
      .map(id => log.acknowledgedBy(id))
      .filter(index => index >= Math.max(marks.older, log.firstIndex() - 1))
      .reduce((least, index) => Math.min(least, index), applied)
  }

  #takeSnapshots(all: readonly Sizes[]): void {
    const { storage, taker } = this.#ports
    const { freeBytes } = storage.space
    const due = all.filter(
      ({ replica, applied, snapshotIndex, next }) =>
        !replica.isDamaged && applied > snapshotIndex && next <= freeBytes + storage.spareBytes,
    )
    // A shard that can take no snapshot keeps its segments, whatever the others do.
    const logOf = (some: readonly Sizes[]): number =>
      some.reduce(
        (most, { replica, snapshotIndex }) =>
          Math.max(most, storage.bytesFrom(replica.shard, snapshotIndex + 1)),
        0,
      )
    const segments = Math.max(0, logOf(due) - logOf(all.filter(each => !due.includes(each))))
    const gain = segments + sumOf(due, ({ snapshot, next }) => Math.max(0, snapshot - next))
    const cost = sumOf(due, ({ next }) => next)
    if (gain <= Math.min(cost, freeBytes) * GAIN_SHARE_MIN) return
    if (cost >= freeBytes) storage.releaseSpare()
    for (const { replica } of due) taker.want(replica.shard)
  }

  #sizesOf(replica: Subject): Sizes {
    const { storage, estimate } = this.#ports
    const { shard, applied } = replica
    const { state, stored } = storage.shard(shard)
    const meta = state.snapshot?.meta
    const snapshotIndex = meta?.index ?? 0
    const last = this.#sizes.get(replica)
    if (last?.applied === applied && last.snapshotIndex === snapshotIndex) return last
    const snapshot = meta === undefined ? 0 : storage.snapshots.size(shard, meta)
    const log = stored.dataBytes(snapshotIndex + 1)
    const { bytes, diskBytes } = estimate(shard)
    // Data takes more memory than disk, and seldom more disk than the commands that made it.
    const next = Math.min(snapshot + log, shard === META_SHARD ? snapshot : bytes - diskBytes)
    const sizes = { replica, applied, snapshotIndex, snapshot, log, next }
    this.#sizes.set(replica, sizes)
    return sizes
  }
}

/** Snapshots are taken one at a time, and the old file stays until the new one is durable. */
function peakOf(all: readonly Sizes[]): number {
  const twice = all.reduce(
    (most, { snapshot, next }) => Math.max(most, Math.min(snapshot, next)),
    0,
  )
  return twice + sumOf(all, ({ snapshot, next }) => Math.max(snapshot, next))
}

function sumOf<T>(all: readonly T[], sizeOf: (each: T) => number): number {
  return all.reduce((sum, each) => sum + sizeOf(each), 0)
}
