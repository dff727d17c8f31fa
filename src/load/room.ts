// Whether the nodes of the target have the memory and the disk space for a load.

import { getOrMake } from '../base/get-or-make.ts'
import { spellBytes } from '../base/readable.ts'
import { slotsIn } from '../base/slot-ownership.ts'
import type { NodeId, ShardId, Slot } from '../base/types.ts'
import { ALL_SLOTS } from '../machine/slot-states.ts'
import type { TargetStatus } from './target.ts'

/** What is in memory is also in a snapshot, and a node keeps room for the next one. */
const SNAPSHOT_COPIES = 2

/** Of keys: their memory, the most that one takes besides while it arrives, and what they take on disk beside it. */
export type Size = { bytes: number; passing: number; stored: number }

/** What a node says of itself: a part of `MapReply` (broker/admin/backup.ts). */
type NodeRoom = {
  readonly self: NodeId
  readonly freeBytes: number | null
  readonly room?: { readonly memoryBytes: number; readonly diskBytes: number }
  readonly shards: readonly { readonly id: ShardId; readonly voters: readonly NodeId[] }[]
}

/** Asks the nodes that are up. @param collects they collect their garbage first. @throws OperationalError */
export type AskNodes = (collects: boolean) => Promise<readonly NodeRoom[]>

export type Fit = { readonly shortages: string[]; readonly warnings: string[] }

export function addSize(
  sizes: Map<Slot, Size>,
  slot: Slot,
  { bytes, passing, stored }: Size,
): void {
  const size = getOrMake(sizes, slot, () => ({ bytes: 0, passing: 0, stored: 0 }))
  size.stored += stored
  size.bytes += bytes
  size.passing = Math.max(size.passing, passing)
}

export function fitOf(
  sizes: ReadonlyMap<Slot, Size>,
  nodes: readonly NodeRoom[],
  { shards, hasSlots }: TargetStatus,
): Fit {
  const fit: Fit = { shortages: [], warnings: [] }
  for (const { self, freeBytes, room, shards: records } of nodes) {
    const own = shards.filter(({ id }) =>
      records.some(record => record.id === id && record.voters.includes(self)),
    )
    const ranges = own.flatMap(shard => (hasSlots ? shard.ranges : ALL_SLOTS))
    const held = slotsIn(ranges).flatMap(slot => sizes.get(slot) ?? [])
    if (held.length === 0) continue
    const resident = held.reduce((sum, { bytes }) => sum + bytes, 0)
    const memory = resident + held.reduce((most, { passing }) => Math.max(most, passing), 0)
    const disk = held.reduce((sum, { stored }) => sum + stored, SNAPSHOT_COPIES * resident)
    if (freeBytes !== null && memory > (room?.memoryBytes ?? freeBytes))
      fit.shortages.push(
        `n${self} needs ${spellBytes(memory)} of memory, and has ${spellBytes(freeBytes)} free`,
      )
    else if (freeBytes !== null && resident > freeBytes)
      fit.warnings.push(
        `the memory of n${self} may be full afterwards, so that it refuses new data`,
      )
    if (room === undefined)
      fit.warnings.push(`n${self} runs an older build, so its disk was not checked`)
    else if (disk > room.diskBytes)
      fit.shortages.push(
        `n${self} needs ${spellBytes(disk)} of disk space, and has ${spellBytes(room.diskBytes)} free beyond its reserve`,
      )
  }
  return fit
}
