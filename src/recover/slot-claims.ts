// Decides which shard owns each slot after a recovery. The best copies may be from different steps of a move.
//
// A shard claims the slots whose keys it has: those that it owns, has fenced, or has imported whole. A shard that has
// missed the move of a slot has a lower last move than any later owner of it. So the claim with the highest last move
// has the newest keys. Within one move, the shard that serves the slot has. If neither does, both have the same keys.

import { ELASTIC_LEVEL } from '../base/level.ts'
import { SLOT_COUNT } from '../base/slot.ts'
import { rangesOfSlots, type SlotOwnership, slotsIn } from '../base/slot-ownership.ts'
import { META_SHARD, type ShardId, type Slot } from '../base/types.ts'
import { ReplayFiles } from '../machine/stream/extents/replay-files.ts'
import { ScratchFile } from '../system/scratch-file.ts'
import type { SlotOwners } from '../topology/meta-machine.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import type { BaseExtents } from './base-extents.ts'
import { type RecoverySurvey, replay, type SkippedEntry } from './survey.ts'

/**
 * Builds the state of one shard after the other in memory, and compares their claims.
 *
 * @param directory has room for the extents of one shard meanwhile
 * @returns null: no slot can have moved
 * @throws OperationalError CORRUPT when an entry cannot be applied
 */
export async function slotOwnersOf(
  { meta: { map }, shards }: RecoverySurvey,
  extents: BaseExtents,
  skipped: SkippedEntry | null,
  directory: string,
): Promise<SlotOwners | null> {
  // The step that assigns the slots also ends a load, in which a shard's copy may be.
  const isAsFounded = map.lastMove === 0 && map.load === undefined && shards[0]?.isServed === true
  if (map.level < ELASTIC_LEVEL || isAsFounded) return null
  const claims = new SlotClaims(map)
  for (const finding of shards) {
    const { shard, copies, base } = finding
    const [best] = copies
    if (shard === META_SHARD || best === undefined) continue
    const machine = await extents.stateOf(finding)
    const scratch = new ScratchFile(directory, 'name another --out')
    const files = new ReplayFiles(machine, scratch, extent => extents.fileOf(extent))
    machine.extents.files = files
    await replay(machine, base, best.log, skipped).finally(() => files.close())
    claims.add(shard, machine.ownership)
  }
  return claims.owners()
}

class SlotClaims {
  readonly #map: SlotMap
  /** The shard with the best claim to each slot, or else its owner in the map. */
  readonly #owners: Uint16Array
  /** The weight of that claim; -1: there is none. */
  readonly #weights = new Float64Array(SLOT_COUNT).fill(-1)
  #lastMove: number

  constructor(map: SlotMap) {
    this.#map = map
    this.#owners = map.owners.slice()
    this.#lastMove = map.lastMove
  }

  add(shard: ShardId, ownership: SlotOwnership): void {
    const { isKnown, lastMove, ranges, importing } = ownership
    if (!isKnown) return
    this.#lastMove = Math.max(this.#lastMove, lastMove)
    for (const slot of slotsIn([
      ...ranges,
      ...(importing?.phase === 'whole' ? importing.ranges : []),
    ])) {
      const serves = ownership.stateOf(slot) === 'owned'
      const weight = 4 * lastMove + 2 * Number(serves) + Number(this.#map.ownerOf(slot) === shard)
      if (weight <= (this.#weights[slot] as number)) continue
      this.#weights[slot] = weight
      this.#owners[slot] = shard
    }
  }

  owners(): SlotOwners {
    const slots = new Map([...this.#map.shards.keys()].map(shard => [shard, [] as Slot[]]))
    for (const [slot, shard] of this.#owners.entries()) slots.get(shard)?.push(slot)
    const ranges = new Map([...slots].map(([shard, own]) => [shard, rangesOfSlots(own)]))
    return { ranges, lastMove: this.#lastMove }
  }
}
