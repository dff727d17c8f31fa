// Chooses the slots that a rebalance moves, so that the partitions of every queue stay spread over the shards.
//
// The 64 partitions of a queue are in the slots of one residue modulo 256 (base/partitions.ts). So a shard must have
// about as many slots of each residue. One range has that, but the many ranges of a grown cluster need not.

import { PARTITIONS_MAX } from '../../base/partitions.ts'
import { SLOT_COUNT } from '../../base/slot.ts'
import { lowest } from '../lowest.ts'
import type { ShardRecord, SlotRange } from '../slot-map.ts'
import { normalise, subtract } from '../slot-ranges.ts'

type Ranges = readonly SlotRange[]

const RESIDUES = SLOT_COUNT / PARTITIONS_MAX
/** Of a queue with the most partitions, a shard may have so many times its share. */
const SHARES_MAX = 1.5
/** Numbers of partitions, and how much their spread counts. These and the costs were found by trial. */
const WEIGHTS = [
  [PARTITIONS_MAX, 2],
  [PARTITIONS_MAX / 2, 1],
  [PARTITIONS_MAX / 4, 1],
] as const
/** Of a partition beyond a shard's share, and of a further range in the map. */
const EXCESS_COST = 10
const RANGE_COST = 200

/** For each residue, how many of a queue's partitions are in `ranges`. */
function heldIn(ranges: Ranges, partitions: number): Uint8Array {
  const held = new Uint8Array(SLOT_COUNT / partitions)
  for (const { first, last } of ranges)
    for (let slot = first; slot <= last; slot += 1) held[slot % held.length] = at(held, slot) + 1
  return held
}

/** @param byResidue its length is a power of two */
function at(byResidue: Uint8Array | Float64Array, slot: number): number {
  return byResidue[slot & (byResidue.length - 1)] as number
}

/**
 * Up to `count` slots of `source` for `target`. All are found if `source` is larger by twice as many, less one.
 *
 * @param mayMove by the partitions that both have of a queue. Since no spread gets worse, a rebalance ends
 */
export function chooseSlots(
  source: Ranges,
  target: Ranges,
  count: number,
  shards: number,
  mayMove = (from: number, to: number): boolean => from > to,
): Ranges {
  let chosen: Ranges = []
  for (let left = count; left > 0;) {
    const [rest, grown] = [subtract(source, chosen), [...target, ...chosen]]
    const gains = new Float64Array(4 * RESIDUES)
    for (const [partitions, weight] of WEIGHTS) {
      const [own, other] = [heldIn(rest, partitions), heldIn(grown, partitions)]
      const share = Math.ceil(partitions / shards)
      for (let slot = 0; slot < gains.length; slot += 1) {
        const from = at(own, slot)
        const to = at(other, slot)
        const gain = from - to + EXCESS_COST * (Number(from > share) - Number(to >= share))
        const isBarred = partitions === PARTITIONS_MAX && !mayMove(from, to)
        gains[slot] = isBarred ? -Infinity : at(gains, slot) + weight * gain
      }
    }
    // The gains hold only until a residue repeats.
    const range = bestRange(rest, grown, gains, Math.min(left, RESIDUES))
    if (range === null) break
    chosen = normalise([...chosen, range])
    left -= range.last - range.first + 1
  }
  return chosen
}

/** The range in `source` that gains most for each slot. Of equal ones, the highest. */
function bestRange(
  source: Ranges,
  target: Ranges,
  gains: Float64Array,
  slotsMax: number,
): SlotRange | null {
  const starts = new Set(target.map(({ first }) => first))
  let best: SlotRange | null = null
  let bestGain = -Infinity
  for (const own of source.toReversed()) {
    for (let last = own.last; last >= own.first; last -= 1) {
      if (last < own.last && at(gains, last) === at(gains, last + 1)) continue
      const firstMin = Math.max(own.first, last - slotsMax + 1)
      let sum = -RANGE_COST * (Number(last < own.last) + Number(!starts.has(last + 1)))
      for (let first = last; first >= firstMin && sum > -Infinity; first -= 1) {
        sum += at(gains, first)
        const gain = (first > own.first ? sum - RANGE_COST : sum) / (last - first + 1)
        if (gain <= bestGain) continue
        best = { first, last }
        bestGain = gain
      }
    }
  }
  return best
}

export type Transfer = {
  readonly source: ShardRecord
  readonly target: ShardRecord
  readonly ranges: Ranges
}

/** Slots with which a shard has too many partitions of some queues, and a shard with room for those. */
export function crowdedSlots(shards: readonly ShardRecord[]): Transfer | null {
  const share = PARTITIONS_MAX / shards.length
  const limit = Math.max(Math.ceil(share), Math.floor(SHARES_MAX * share))
  const mayMove = (from: number, to: number): boolean => from > limit && to < limit
  const all = shards.map(shard => ({ shard, held: heldIn(shard.ranges, PARTITIONS_MAX) }))
  const crowded = all.find(({ held }) => held.some(count => count > limit))
  if (crowded === undefined) return null
  const roomIn = (held: Uint8Array): number =>
    held.filter((to, slot) => mayMove(at(crowded.held, slot), to)).length
  const source = crowded.shard
  const target = lowest(all, ({ held }) => [-roomIn(held)])?.shard as ShardRecord
  const ranges = chooseSlots(source.ranges, target.ranges, SLOT_COUNT, shards.length, mayMove)
  return { source, target, ranges }
}
