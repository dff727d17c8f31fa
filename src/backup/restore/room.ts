// Whether the nodes of the target have the memory and the disk space for a restore.

import { spellBytes } from '../../base/readable.ts'
import { slotsIn } from '../../base/slot-ownership.ts'
import type { MapReply } from '../../broker/admin/backup.ts'
import type { TargetStatus } from '../../load/target.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import type { Forecast } from './forecast.ts'

/** What is in memory is also in a snapshot, and a node keeps room for the next one. */
const SNAPSHOT_COPIES = 2

export type Fit = { readonly shortages: string[]; readonly warnings: string[] }

export function fitOf(
  sizes: Forecast['sizes'],
  nodes: readonly MapReply[],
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
