// The storage of one node: the write-ahead log of all its shards, their snapshots and extents, and its identity.
//
// The host gathers what all shards of a turn want to make durable and calls `write` once. When `done` runs,
// all of it survives a crash, and the ShardLogs show it. After an error with `failed` the process must exit.
// The next start reads what the disk really has (raft.md 4.3).
//
// Damage (raft.md 8). If acknowledged records may be lost, every shard that they may have belonged to is
// `damaged`. It keeps its term, its vote as far as known, and the good part of its log. It must not vote or
// acknowledge until it is repaired. The host repairs it and calls `clearDamage`. The mark is in the log, so it
// outlives restarts. It is removed in a batch after the one with the repair: in the same batch a torn write
// could keep the removal and lose the repair.

import { assert } from '../base/assert.ts'
import { EXTENTS_LEVEL, FIRST_LEVEL, type Level } from '../base/level.ts'
import type { Logger } from '../base/log.ts'
import type { Counter, Histogram, Metrics } from '../base/metrics.ts'
import type { Roster } from '../base/roster.ts'
import type { RunMark, RunMarks } from '../base/run-mark.ts'
import type { Index, Ms, ShardId } from '../base/types.ts'
import type { BatchItem } from './batch-encoder.ts'
import { Birthmark } from './birthmark.ts'
import { type DataDir, type DirectoryLock, lockDataDir } from './data-dir.ts'
import { asDiskError, asOperationalError, type Disk, type DiskError } from './disk.ts'
import { DiskSpace, fittingSegmentBytes } from './disk-space.ts'
import type { ExtentStore } from './extent-store.ts'
import { type Doubt, LEVELS_FORMAT, writeIdentity } from './identity.ts'
import { KnownPeers } from './known-peers.ts'
import { openStorage, type StorageOptions } from './open-storage.ts'
import { readBelonging, writeRoster } from './roster-file.ts'
import type { ShardLog } from './shard-log.ts'
import type { Damage } from './shard-state.ts'
import { CARRY_SEGMENTS_MIN, Shards } from './shards.ts'
import type { SnapshotStore } from './snapshot-store.ts'
import { type ShardWrite, type StagedWrite, showWrite, stageWrite } from './staged-write.ts'
import { Wal } from './wal.ts'

export type { ShardWrite } from './staged-write.ts'

const MiB = 1024 * 1024
/** Inodes for the extents that are under way, and for the log and the snapshots that let others go. */
const FILE_RESERVE_MAX = 2_048
/** The reserve grows with the extents, because streams that have many can fill a disk between two checks. */
const EXTENT_RESERVE_SHARE = 1 / 8
const EXTENT_RESERVE_MAX = 1024 * MiB
/** Old segments are kept for reuse only while so many new ones would fit. */
const RECYCLING_ROOM = 4
/** And only while the log begins a segment in this time. A slower one makes new files cheaply. */
const RECYCLING_MS = 20_000

/** Shortest time between two batches that contain acknowledgements of other nodes (raft.md 8). */
const ACKNOWLEDGED_EVERY_MS: Ms = 1_000

export class Storage {
  readonly snapshots: SnapshotStore
  readonly extents: ExtentStore
  readonly space: DiskSpace
  /** The free space and this node's files, as of the last checks. */
  capacity = 0
  #lastCapacity = 0
  /** When a check of the space first saw the current segment. Monotonic. */
  #rotated = { segment: 0, at: 0 }
  readonly #disk: Disk
  readonly #options: StorageOptions
  readonly #lock: DirectoryLock
  readonly #logger: Logger
  readonly #shards: Shards
  readonly #wal: Wal
  readonly #knownPeers: KnownPeers
  readonly #birthmark: Birthmark
  readonly #syncSeconds: Histogram
  readonly #bytesTotal: Counter
  readonly #dropping = new Set<ShardId>()
  #dataDir: DataDir
  /** The cluster version in the stored roster. */
  #level: Level
  /**
   * Damaged shards that are repaired, each with the number of the write that contains the last of the
   * repair. The mark is removed when that write is durable.
   */
  readonly #repaired = new Map<ShardId, number>()
  /**
   * Segments before this one are removed when the next batch is durable. Not sooner: the next batch's synced
   * mark proves that the newest segment's head was synced. Until then damage to that head would look like a
   * torn tail, and the older segments are the only other place that names some shards.
   */
  #retirable = 0
  /** Monotonic time of the last batch with acknowledgements of other nodes. */
  #acknowledgedAt: Ms = 0
  /** Segments before this one are to go without waiting for the shards' next writes. */
  #released = 0
  #isBlocked = false
  #isBusy = false
  /** Number of the last write that was begun, from 1 on. */
  #writes = 0
  #isClosed = false

  /**
   * Locks the directory, recovers all shards, and continues where the log ends.
   *
   * @throws OperationalError LOCKED, CONFIG (another node, cluster or format), CORRUPT (the identity cannot
   *   be used), DISK or DISK_FULL
   */
  static open(disk: Disk, options: StorageOptions, logger: Logger, metrics: Metrics): Storage {
    const { directory, processes } = options
    let lock: DirectoryLock | null = null
    try {
      lock = lockDataDir(disk, directory, processes)
      if (lock.failure !== null) {
        const text = 'the data directory is not locked against nodes in other containers'
        logger.warn({ directory, reason: lock.failure }, text)
      }
      return new Storage(disk, options, lock, logger, metrics)
    } catch (error) {
      lock?.release()
      throw asOperationalError(error, directory)
    }
  }

  private constructor(
    disk: Disk,
    options: StorageOptions,
    lock: DirectoryLock,
    logger: Logger,
    metrics: Metrics,
  ) {
    const { directory, segmentBytes, nodeId } = options
    this.#disk = disk
    this.#options = options
    this.#lock = lock
    this.#logger = logger
    this.#shards = new Shards(options, segment => this.#wal.file(segment))
    const opened = openStorage(disk, options, logger, this.#shards)
    this.#dataDir = opened.dataDir
    this.snapshots = opened.snapshots
    this.extents = opened.extents
    const { walPath, incarnation } = opened.dataDir
    this.#birthmark = new Birthmark(disk, walPath)
    this.#knownPeers = new KnownPeers(disk, directory, logger)
    this.#level = readBelonging(disk, directory).roster?.level ?? FIRST_LEVEL
    // Only builds that know extents can read a segment with old records, and no other opens such a directory.
    const mayKeepRecords = (): boolean => this.#level >= EXTENTS_LEVEL || this.extents.bytes > 0
    const fittingBytes = (): number => fittingSegmentBytes(segmentBytes, this.space.freeBytes)
    const wal = {
      directory: walPath,
      segmentBytes,
      nodeId,
      incarnation,
      mayKeepRecords,
      fittingBytes,
    }
    this.#wal = new Wal(disk, wal, opened.end)
    const reserveBytes = options.reserveBytes ?? Math.max(64 * MiB, 2 * segmentBytes)
    const reserve = (): number =>
      reserveBytes + Math.min(this.extents.bytes * EXTENT_RESERVE_SHARE, EXTENT_RESERVE_MAX)
    this.space = new DiskSpace(disk, directory, reserve, logger)
    this.space.fileReserve = () => Math.min(this.extents.count, FILE_RESERVE_MAX)
    this.#syncSeconds = metrics.histogram(
      'wal_sync_seconds',
      'Time of one durable write of the log.',
    )
    this.#bytesTotal = metrics.counter('wal_bytes_total', 'Bytes written to the log.')
    this.#addGauges(metrics)
    this.checkSpace()
  }

  get dataDir(): DataDir {
    return this.#dataDir
  }

  /**
   * Marks all shards as damaged, because of what peers know about this node. Durable when this returns.
   *
   * The node then counts as started once more than its peers have seen, so that they accept it again.
   *
   * @param known the latest start of this node that a peer has seen
   * @throws DiskError
   */
  doubt(doubt: Doubt, known: Pick<RunMark, 'boot' | 'returns'>): void {
    this.#logger.error(doubt, 'this data directory may have lost acknowledged data')
    const boot = Math.max(this.#dataDir.boot, known.boot + 1)
    const returns = Math.max(this.#dataDir.returns, known.returns)
    this.#dataDir = { ...this.#dataDir, boot, returns, doubt }
    writeIdentity(this.#disk, this.#options.directory, this.#dataDir)
    this.#repaired.clear()
    this.#shards.doubt(doubt)
  }

  /** Stores the roster. @returns false: the disk has failed, which is logged */
  rememberRoster(roster: Roster): boolean {
    const { path, incarnation, format } = this.#dataDir
    try {
      if (roster.level > 1 && format < LEVELS_FORMAT) {
        const raised = { ...this.#dataDir, format: LEVELS_FORMAT }
        writeIdentity(this.#disk, path, raised)
        this.#dataDir = raised
      }
      writeRoster(this.#disk, path, incarnation, roster)
      this.#level = roster.level
      return true
    } catch (error) {
      this.#logger.warn({ error: asDiskError(error).message }, 'cannot write the file `cluster`')
      return false
    }
  }

  /** Shards with any state on disk, in order. */
  shards(): readonly ShardId[] {
    return this.#shards.ids
  }

  /** A shard's log. It is made on first use. */
  shard(id: ShardId): ShardLog {
    return this.#shards.get(id)
  }

  /** A shard's log, if it has one. */
  find(id: ShardId): ShardLog | undefined {
    return this.#shards.find(id)
  }

  /** The last known start of each other member. */
  get knownPeers(): RunMarks {
    return this.#knownPeers.marks
  }

  /** Keeps `peers` for the next start. */
  rememberPeers(peers: RunMarks): void {
    this.#knownPeers.remember(peers)
  }

  /**
   * Notes how far nodes have acknowledged committed entries. Durable within about a second.
   *
   * @param acknowledged replica, index, replica, index, ...
   */
  noteAcknowledged(shard: ShardId, acknowledged: readonly number[]): void {
    this.#shards.find(shard)?.noteAcknowledged(acknowledged)
  }

  /** Whether a write is in flight. */
  get busy(): boolean {
    return this.#isBusy
  }

  /** Whether something changed without a write. The next write contains it, even an empty one. */
  get hasChanges(): boolean {
    return this.#shards.hasChanges || this.#released > this.#wal.oldestSegment
  }

  /** Whether the last write has found no room for a segment. */
  get isBlocked(): boolean {
    return this.#isBlocked
  }

  /** The number of the write in flight, or 0. */
  get writing(): number {
    return this.#isBusy ? this.#writes : 0
  }

  /** Number of the last write that has ended. */
  get written(): number {
    return this.#isBusy ? this.#writes - 1 : this.#writes
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether a write failed. The process must exit. */
  get failed(): boolean {
    return this.#wal.failed
  }

  /**
   * Appends a batch and reports when it is durable. At most one write is in flight.
   *
   * An empty batch writes what changed without a write. If nothing did, it still carries the synced mark. Call
   * it once when the log goes idle: until then damage to the last batch looks like a torn tail (raft.md 4.2).
   *
   * @param done runs after this returns, with null when the whole batch is durable. With an error and
   *   `failed`, the log has ended. With an error and not `failed`, there was no room for another segment:
   *   nothing was written, and the same batch may be tried again.
   */
  write(batch: readonly ShardWrite[], done: (error: DiskError | null) => void): void {
    assert(!this.#isBusy, 'a write of the log is in flight')
    assert(!this.#isClosed, 'the storage is closed')
    this.#isBusy = true
    this.#writes += 1
    const number = this.#writes
    const writes: StagedWrite[] = []
    for (const write of batch) {
      writes.push(stageWrite(this.#shards.get(write.shard), write, writes, this.snapshots))
    }
    const since = this.#options.monotonic?.() ?? 0
    // These are not worth a write of their own, so they wait for a batch with entries or hard state.
    const acknowledged = writes.length > 0 ? this.#acknowledgements(since) : []
    if (writes.length > 0) this.#birthmark.renew(since, this.#wal.currentSegment)
    const bytesBefore = this.#wal.bytesTotal
    let sent: readonly BatchItem[] = []
    let dropped: readonly ShardId[] = []
    let needed = 0
    let doubt: Doubt | null = null
    this.#wal.append({
      items: () => {
        const items = this.#shards.changes()
        for (const item of acknowledged) items.push(item)
        for (const write of writes) items.push(write)
        if (items.length === 0) items.push({ kind: 'mark' })
        return items
      },
      headItems: () => this.#shards.segmentHead(this.#wal.currentSegment),
      sent: items => {
        sent = items
        needed = this.#shards.oldestNeeded(this.#wal.currentSegment) ?? this.#released
        dropped = this.#shards.takeDropped()
        doubt = this.#dataDir.doubt
      },
      done: error => {
        if (this.#isClosed) return
        this.#isBusy = false
        this.#isBlocked = error?.full === true
        if (error === null) {
          this.#show(sent, dropped)
          this.#settleRepairs(number)
          if (doubt !== null && doubt === this.#dataDir.doubt) this.#settleDoubt()
          this.#wal.retire(this.#retirable)
          this.#retirable = Math.max(this.#retirable, needed)
          this.#bytesTotal.add(this.#wal.bytesTotal - bytesBefore)
          if (this.#options.monotonic !== undefined) {
            this.#syncSeconds.observe((this.#options.monotonic() - since) / 1000)
          }
        } else if (error.full) {
          if (!this.full) this.checkSpace()
          this.space.setLow(true)
          this.#wal.holdSpace(false)
        }
        done(error)
      },
    })
  }

  /**
   * Removes a shard's entries up to and including `index`. A durable snapshot must cover them (raft.md 4.4).
   * Durable with the next batch; segments are removed after that.
   */
  compact(shard: ShardId, index: Index): void {
    const log = this.shard(shard)
    const snapshot = log.snapshot()
    assert(
      typeof snapshot !== 'string' && snapshot.index >= index,
      () => `shard ${shard}: no durable snapshot covers ${index}`,
    )
    log.compact(index)
  }

  /** Removes a shard with the next batch, and its snapshots when that is durable. */
  dropShard(shard: ShardId): void {
    if (this.find(shard) !== undefined) this.#dropping.add(shard)
    this.#repaired.delete(shard)
    this.#shards.drop(shard)
  }

  /** Whether the removal of a shard is not durable yet. Until then it must get no new snapshot. */
  isDropping(shard: ShardId): boolean {
    return this.#dropping.has(shard)
  }

  /** Marks a shard as damaged, for a reason found while running. Durable with the next batch. */
  markDamaged(shard: ShardId, reason: string, kind: Damage): void {
    this.#logger.error({ shard, reason, kind }, 'shard is damaged')
    this.#repaired.delete(shard)
    this.shard(shard).setDamaged(reason, kind)
  }

  /**
   * Notes that a shard is repaired by what is on disk and what the next write contains. The mark is removed
   * when that write is durable. After a crash before that the shard is still damaged.
   */
  clearDamage(shard: ShardId): void {
    if (this.shard(shard).damaged === null) return
    this.#repaired.set(shard, this.#writes + 1)
  }

  /** Whether free space is low. Refuse commands that add data, so that votes and snapshots go on. */
  get full(): boolean {
    return this.space.isLow
  }

  /** Bytes that can be written before it is `full`. */
  get freeBytes(): number {
    return Math.max(0, this.space.room)
  }

  /** Bytes of the segments before the current one. */
  get oldLogBytes(): number {
    return this.#wal.bytesFrom(0)
  }

  /** Bytes of the next segment that are written ahead. */
  get spareBytes(): number {
    return this.#wal.spare.bytes
  }

  /** Gives up `spareBytes` for a snapshot that frees more. */
  releaseSpare(): void {
    this.#wal.spare.release()
  }

  /** Has the segments removed that no log needs, even if no shard writes any more. */
  releaseSegments(): void {
    // The entries of a write in flight are in the current segment or a later one.
    this.#released = this.#shards.oldestInUse(this.#wal.currentSegment)
  }

  /** Bytes of the log's segments, of the snapshots and of the extents. */
  get usedBytes(): number {
    return this.#wal.bytes + this.snapshots.bytes + this.extents.bytes
  }

  /** Bytes written to the log since the start. */
  get writtenBytes(): number {
    return this.#wal.bytesTotal
  }

  /** The number of the segment that is being written to. */
  get currentSegment(): number {
    return this.#wal.currentSegment
  }

  /** Bytes of the segments that stay because of a shard's oldest entry. 0: they are few, and it may still be copied. */
  heldBytes(shard: ShardId): number {
    const current = this.#wal.currentSegment
    const segments = current - (this.shard(shard).stored.oldestSegment ?? current)
    return segments > CARRY_SEGMENTS_MIN ? this.#wal.bytesFrom(current - segments) : 0
  }

  /** Bytes of the full segments that must stay as long as entry `index` does. */
  bytesFrom(shard: ShardId, index: Index): number {
    const { stored } = this.shard(shard)
    if (!stored.has(index)) return 0
    return this.#wal.bytesFrom(stored.segmentOf(index))
  }

  /** Updates `full`. Call it about once a second. */
  checkSpace(): void {
    this.space.check()
    const capacity = this.space.freeBytes + this.usedBytes + this.spareBytes
    // Files that are being written or removed count on neither side, so one low figure is passed over.
    this.capacity = Math.max(capacity, this.#lastCapacity)
    this.#lastCapacity = capacity
    const { currentSegment } = this.#wal
    const now = this.#options.monotonic?.() ?? 0
    if (this.#rotated.segment !== currentSegment)
      this.#rotated = { segment: currentSegment, at: now }
    const hasRoom = this.freeBytes > RECYCLING_ROOM * this.#options.segmentBytes
    this.#wal.holdSpace(hasRoom && now < this.#rotated.at + RECYCLING_MS)
  }

  /** Closes all files and releases the lock. The callback of a write in flight does not run. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#wal.close()
    this.extents.close()
    this.#lock.release()
  }

  /** Shows in the shards' logs what is durable now, and removes files that no record names any more. */
  #show(items: readonly BatchItem[], dropped: readonly ShardId[]): void {
    for (const item of items) {
      if (item.kind !== 'write') continue
      showWrite(item)
      if (item.snapshot !== null) {
        this.snapshots.dropOlder(item.log.shard, item.snapshot.meta.index)
      }
    }
    for (const shard of dropped) {
      this.snapshots.dropAll(shard)
      this.extents.dropAll(shard)
      this.#dropping.delete(shard)
    }
  }

  /** @param written number of the write that is durable now */
  #settleRepairs(written: number): void {
    for (const [shard, number] of this.#repaired) {
      if (number > written) continue
      this.#repaired.delete(shard)
      this.#logger.info({ shard }, 'shard is repaired')
      this.#shards.find(shard)?.setDamaged(null)
    }
  }

  /** Removes the doubt from the identity file: the log contains it now for each shard. */
  #settleDoubt(): void {
    const settled = { ...this.#dataDir, doubt: null }
    try {
      writeIdentity(this.#disk, this.#options.directory, settled)
      this.#dataDir = settled
    } catch (error) {
      // The next batch tries again. After a restart before that, all shards are repaired once more.
      this.#logger.warn({ error: asDiskError(error).message }, 'cannot write the identity file')
    }
  }

  #acknowledgements(now: Ms): readonly BatchItem[] {
    if (now - this.#acknowledgedAt < ACKNOWLEDGED_EVERY_MS) return []
    this.#acknowledgedAt = now
    return this.#shards.acknowledgements(false)
  }

  #addGauges(metrics: Metrics): void {
    const count = (isCounted: (log: ShardLog) => boolean): number =>
      [...this.#shards.all].filter(isCounted).length
    metrics.gauge({
      name: 'wal_segments',
      help: 'Segments of the log on disk.',
      read: () => this.#wal.segmentCount,
    })
    metrics.gauge({
      name: 'storage_full',
      help: '1 while commands that add data are refused, because the disk is nearly full.',
      read: () => (this.full ? 1 : 0),
    })
    metrics.gauge({
      name: 'storage_damaged_shards',
      help: 'Shards that may have lost acknowledged data on this node and wait for repair.',
      read: () => count(log => log.damaged !== null),
    })
    metrics.gauge({
      name: 'storage_forked_shards',
      help: "Shards whose data on this node contradicts their leaders'. They serve nothing and wait for an operator.",
      read: () => count(log => log.damage === 'forked'),
    })
  }
}
