// Ends a damaged write-ahead log at its last good record, and marks every shard as damaged (raft.md 4.2).
//
// A new segment takes the place of the first one that cannot be used. It follows the last good record and
// begins with the state of every shard. It gets its name in one rename. Before and after that, the log still
// reads as damaged or as repaired. So recovery may crash at any point and run again.

import type { Logger } from '../base/log.ts'
import { BatchEncoder, type BatchItem, itemBytes } from './batch-encoder.ts'
import { dropBirthmark } from './birthmark.ts'
import type { DataDir } from './data-dir.ts'
import type { Disk, DiskFile } from './disk.ts'
import type { FoundSegments } from './found-segments.ts'
import type { LogReplay } from './log-replay.ts'
import { recordsFrom } from './record-scan.ts'
import { SEGMENT_HEADER_BYTES, segmentName } from './segment.ts'
import { makeSegment } from './spare-segment.ts'

/** Where the log cannot be read any further. */
export type Break = {
  /** Position in the list of segments of the last one that could be read. -1: not even the first. */
  readonly at: number
  /** Offset in that segment after the last good record. */
  readonly offset: number
  readonly reason: string
}

export type RepairOptions = {
  readonly disk: Disk
  readonly dataDir: DataDir
  readonly segmentBytes: number
  readonly logger: Logger
}

/**
 * @param replay what the log holds up to the break
 * @param previous checksum of the last good record
 */
export function repairWal(
  { disk, dataDir, segmentBytes, logger }: RepairOptions,
  found: FoundSegments,
  replay: LogReplay,
  broken: Break,
  previous: number,
): void {
  logger.error({ reason: broken.reason }, 'the write-ahead log is damaged')
  salvage(found, replay, broken)
  const items = damagedStates(replay, broken.reason)
  const { list } = found
  const good = list[broken.at]?.header ?? null
  const number = good === null ? (list[0]?.number ?? 1) : good.number + 1
  const base = good === null ? 0 : good.base + good.allocated
  const predecessor = good === null ? 0 : previous
  let needed = SEGMENT_HEADER_BYTES
  for (const item of items) needed += itemBytes(item)
  const allocated = Math.max(segmentBytes, needed)
  const { nodeId, incarnation } = dataDir
  const header = { nodeId, incarnation, number, base, allocated, mark: base, predecessor }
  const partsOf = (born: number): readonly Uint8Array[] => {
    const encoder = new BatchEncoder()
    encoder.begin({ number, base }, 0, 0, base, needed)
    encoder.putHeader({ ...header, born })
    for (const item of items) encoder.put(item)
    return encoder.finish()
  }
  // The old file is copied, not renamed. After a crash between a rename and the next step, its absence could
  // make the damage look like a torn tail.
  const path = `${dataDir.walPath}/${segmentName(number)}`
  const old = list.find(segment => segment.number === number)
  if (old !== undefined) copyAside(disk, old.file, path)
  makeSegment(disk, dataDir.walPath, number, allocated, partsOf)
  for (const { number: later } of list.filter(segment => segment.number > number)) {
    const name = `${dataDir.walPath}/${segmentName(later)}`
    disk.rename(name, `${name}.damaged`)
  }
  disk.syncDirectory(dataDir.walPath)
  // It may name a segment that was set aside.
  dropBirthmark(disk, dataDir.walPath)
}

/** Reads terms and votes from the good records after the break. */
function salvage(found: FoundSegments, replay: LogReplay, broken: Break): void {
  // Records below this position are from an earlier use of a file.
  const oldest = found.list[0]?.header?.base ?? 0
  for (const [at, segment] of found.list.entries()) {
    if (at < broken.at) continue
    const bytes = found.bytesOf(segment)
    for (const { record } of recordsFrom(bytes, at === broken.at ? broken.offset : 0, null)) {
      if (record.position >= oldest) replay.salvage(bytes, record)
    }
  }
}

/** Marks all shards as damaged. @returns the records that say so */
function damagedStates(replay: LogReplay, reason: string): readonly BatchItem[] {
  replay.doubt = { damage: 'lost', reason: replay.doubt?.reason ?? reason }
  const items: BatchItem[] = [{ kind: 'node', ...replay.doubt }]
  for (const log of replay.logs.values()) {
    log.stored.truncateAbsent()
    log.clampCommit()
    log.setDamaged(log.damaged ?? reason)
    items.push({ kind: 'state', shard: log.shard, state: log.state })
  }
  return items
}

function copyAside(disk: Disk, file: DiskFile, path: string): void {
  if (disk.exists(`${path}.damaged`)) disk.remove(`${path}.damaged`)
  const copy = disk.open(`${path}.damaged`, 'create')
  copy.write(file.read(0, file.size()), 0)
  copy.sync()
  copy.close()
}
