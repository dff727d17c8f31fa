// Opens a data directory at a start: identity, log, snapshots, and whether the last two agree.
//
// The record of a snapshot in the log decides. A file without a record was finished just before a crash, and
// is removed. A record without its file is damage: the state before the log's first entry is lost. A damaged
// shard takes the newest complete file there is, since any snapshot holds only committed entries.

import type { Logger } from '../base/log.ts'
import type { Random } from '../base/random.ts'
import type { Ms, NodeId, ShardId } from '../base/types.ts'
import { BatchEncoder } from './batch-encoder.ts'
import { type DataDir, openDataDir, type Processes, unusable } from './data-dir.ts'
import { asDiskError, type Disk } from './disk.ts'
import { fittingSegmentBytes } from './disk-space.ts'
import { ExtentStore } from './extent-store.ts'
import { type Doubt, writeIdentity } from './identity.ts'
import { readSegmentHeader, SEGMENT_HEADER_BYTES, segmentNumber } from './segment.ts'
import type { ShardLog } from './shard-log.ts'
import type { Shards } from './shards.ts'
import { parsePackName, parseSnapshotName } from './snapshot-file.ts'
import { SnapshotStore } from './snapshot-store.ts'
import { makeSegment } from './spare-segment.ts'
import type { WalEnd } from './wal.ts'
import { recoverWal } from './wal-recovery.ts'

export type StorageOptions = {
  readonly directory: string
  readonly nodeId: NodeId
  /** Fingerprint of the settings that all nodes must agree on. The data directory must have the same. */
  readonly cluster: string
  /** Size of a segment, unless one batch needs more. 64 MiB; tests go down to 4 KiB. */
  readonly segmentBytes: number
  /** Most bytes of the newest entries to keep in memory, per shard. */
  readonly cacheBytesPerShard: number
  /** Free disk space below which commands that add data are refused. Default: 64 MiB, at least two segments. */
  readonly reserveBytes?: number
  readonly random: Random
  readonly processes: Processes
  /** Monotonic time, to measure writes. Without it they are not measured. */
  readonly monotonic?: () => Ms
}

export type OpenedStorage = {
  readonly dataDir: DataDir
  readonly snapshots: SnapshotStore
  readonly extents: ExtentStore
  /** Where the write-ahead log continues. */
  readonly end: WalEnd
}

/** Recovers what `options.directory` holds, and gives the shards' logs to `shards`. */
export function openStorage(
  disk: Disk,
  options: StorageOptions,
  logger: Logger,
  shards: Shards,
): OpenedStorage {
  const opened = openDataDir(disk, options, options.random)
  if (opened.isNew) beginDataDir(disk, opened, options.segmentBytes)
  const { segmentBytes } = options
  const makeLog = (shard: ShardId): ShardLog => shards.make(shard)
  const recovered = recoverWal({ disk, dataDir: opened, segmentBytes, logger, makeLog })
  const { end, logs, copied } = recovered
  const doubt = opened.doubt ?? doubtOf(opened, copied > 0)
  const lost = recovered.lost ?? doubt
  const snapshots = new SnapshotStore(disk, opened.snapshotsPath, options.nodeId)
  for (const fault of snapshots.load()) logger.error({ fault }, 'bad snapshot file')
  for (const shard of snapshots.shards()) {
    if (logs.has(shard)) continue
    if (lost === null) {
      // The log is complete and does not name this shard: it was dropped before a crash.
      snapshots.dropAll(shard)
      continue
    }
    const log = makeLog(shard)
    log.setDamaged(lost.reason, lost.damage)
    logs.set(shard, log)
  }
  const extents = new ExtentStore(disk, opened.path)
  for (const shard of extents.shards())
    if (lost === null && !logs.has(shard)) extents.dropAll(shard)
  for (const log of logs.values()) {
    if (doubt !== null) log.setDamaged(log.damaged ?? doubt.reason, doubt.damage)
    reconcile(log, snapshots, logger)
  }
  if (doubt !== null) logger.error(doubt, 'this data directory may have lost acknowledged data')
  shards.adopt(logs, lost)
  // This start must be counted on disk before a peer hears of it. A doubt stays in the identity until the
  // log contains it for each shard.
  const dataDir = { ...opened, doubt, adopted: Math.max(opened.adopted, copied) }
  if (!opened.isNew) writeIdentity(disk, opened.path, dataDir)
  return { dataDir, snapshots, extents, end }
}

function doubtOf({ walPath }: DataDir, isCopied: boolean): Doubt | null {
  return isCopied
    ? { damage: 'old', reason: `${walPath} contains copied files, which may be old` }
    : null
}

/** Makes the first segment of a new directory. The identity comes last (data-dir.ts). */
export function beginDataDir(disk: Disk, dataDir: DataDir, usualBytes: number): void {
  refuseOrphans(disk, dataDir)
  const segmentBytes = fittingSegmentBytes(usualBytes, freeBytesOf(disk, dataDir.path))
  const { nodeId, incarnation } = dataDir
  const place = { number: 1, base: 0 }
  const header = { nodeId, incarnation, ...place, allocated: segmentBytes, mark: 0, predecessor: 0 }
  const partsOf = (born: number): readonly Uint8Array[] => {
    const encoder = new BatchEncoder()
    encoder.begin(place, 0, 0, 0, SEGMENT_HEADER_BYTES)
    encoder.putHeader({ ...header, born })
    return encoder.finish()
  }
  makeSegment(disk, dataDir.walPath, 1, segmentBytes, partsOf)
  writeIdentity(disk, dataDir.path, dataDir)
}

/** Infinite if the file system does not tell. */
function freeBytesOf(disk: Disk, directory: string): number {
  try {
    return disk.freeBytes(directory)
  } catch (error) {
    asDiskError(error)
    return Infinity
  }
}

/**
 * Without an identity, the first segment may exist. If anything was written to it, or there is a snapshot,
 * the identity was lost.
 */
function refuseOrphans(disk: Disk, dataDir: DataDir): void {
  for (const name of disk.list(dataDir.walPath)) {
    const path = `${dataDir.walPath}/${name}`
    if (segmentNumber(name) !== null) {
      const file = disk.open(path, 'read')
      const bytes = file.read(0, SEGMENT_HEADER_BYTES + 64)
      file.close()
      const isBegun = bytes.subarray(SEGMENT_HEADER_BYTES).some(byte => byte !== 0)
      const isHeaderGood = readSegmentHeader(bytes) !== null
      if (isBegun || (!isHeaderGood && bytes.some(byte => byte !== 0))) refuse(dataDir, path)
    }
    disk.remove(path)
  }
  for (const name of disk.list(dataDir.snapshotsPath)) {
    const path = `${dataDir.snapshotsPath}/${name}`
    if (parseSnapshotName(name) !== null || parsePackName(name) !== null) refuse(dataDir, path)
    disk.remove(path)
  }
}

function refuse(dataDir: DataDir, path: string): never {
  throw unusable(dataDir, `${dataDir.path}/identity is missing, but there is ${path}`)
}

/** Makes a shard's log and its snapshot files agree. */
function reconcile(log: ShardLog, snapshots: SnapshotStore, logger: Logger): void {
  const { shard } = log
  const { snapshot, start } = log.state
  const isFileLost = snapshot?.filed === true && !snapshots.has(shard, snapshot.meta)
  const isStateLost = isFileLost || (snapshot?.meta.index ?? 0) < start.index
  if (isStateLost) {
    const reason = isFileLost
      ? `snapshot ${snapshot.meta.index} is missing or bad`
      : `the log begins after ${start.index}, and no snapshot reaches that entry`
    logger.error({ shard, reason }, 'shard is damaged')
    log.setDamaged(log.damaged ?? reason)
  }
  const newest = snapshots.newest(shard)
  const isKept = log.damage === 'forked'
  const isNewer =
    !isKept && newest !== null && (isStateLost || newest.index > (snapshot?.meta.index ?? 0))
  if (log.damaged !== null && isNewer && newest.index >= start.index) {
    log.setSnapshot({ meta: newest, filed: true }, log.term(newest.index) !== newest.term)
    const { hardState } = log.state
    log.setHardState({ ...hardState, term: Math.max(hardState.term, newest.term) })
    log.clampCommit()
    log.setDamaged(log.damaged, log.damage ?? 'lost')
  } else if (isStateLost) {
    log.clear()
    log.setDamaged(log.damaged)
  } else if (snapshot !== null && snapshot.meta.index > log.lastIndex()) {
    // Entries before the snapshot's last one are missing. Raft needs a log that reaches the snapshot.
    log.setSnapshot(snapshot, true)
  }
  const kept = log.state.snapshot
  snapshots.keepOnly(shard, kept?.filed === true ? kept.meta : null)
}
