// Whether a replica that is behind has the disk space to catch up.

import type { NodeStatus } from '../../base/node-status.ts'
import type { ShardId } from '../../base/types.ts'

/** The size of a shard, as its leader reports it. */
export type ShardSize = { readonly bytes: number; readonly diskBytes?: number }

/** What a replica grows by must fit so many times. */
const MARGIN = 1.25
/** Entries take room in the log, and again in extents or a snapshot. Data in memory takes that of two snapshots. */
const COPIES = 2

export function logFits(missingBytes: number, room: number): boolean {
  return missingBytes * COPIES * MARGIN < room
}

/** The disk space that a replica takes or reserves when it has just installed a snapshot. */
export function footprintOf({ bytes, diskBytes = 0 }: ShardSize): number {
  return diskBytes + COPIES * (bytes - diskBytes)
}

/**
 * Whether a snapshot of `shard` fits, and the node has room afterwards. Each leader decides alone, so all give the room
 * to the lower shards first.
 *
 * @param sizeOf undefined: the shard has no leader
 */
export function snapshotFits(
  status: NodeStatus,
  shard: ShardId,
  sizeOf: (shard: ShardId) => ShardSize | undefined,
): boolean {
  const size = sizeOf(shard)
  // The file is written before anything is freed.
  if (size === undefined || size.bytes - (size.diskBytes ?? 0) >= status.freeBytes) return false
  const growths = status.replicas
    .filter(each => each.isPaused || each.shard === shard)
    .sort((a, b) => a.shard - b.shard)
    .map(each => {
      const theirs = sizeOf(each.shard)
      return { id: each.shard, bytes: theirs === undefined ? 0 : footprintOf(theirs) - each.bytes }
    })
  const freed = growths.reduce((sum, { bytes }) => sum + Math.max(0, -bytes), 0)
  let { room } = status
  for (const { id, bytes } of growths) {
    const fits = bytes > 0 ? bytes * MARGIN <= room : status.room + freed > 0
    if (id === shard) return fits
    if (fits && bytes > 0) room -= bytes
  }
  return false
}
