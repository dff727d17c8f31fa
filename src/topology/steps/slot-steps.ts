// Cuts requests for slots into moves, and makes the shards and the requests of a rebalance.

import { limits } from '../../base/limits.ts'
import { SLOT_COUNT } from '../../base/slot.ts'
import type { Ms } from '../../base/types.ts'
import { RANGES_MAX } from '../command-shapes.ts'
import { lowest } from '../lowest.ts'
import { moveOf } from '../map-queries.ts'
import { PAUSE_MAX_MS, PIECE_SLOTS_MAX } from '../move-rules.ts'
import type { Move, ShardRecord, SlotRequest } from '../slot-map.ts'
import { countSlots, firstSlots, intersect, rangesText } from '../slot-ranges.ts'
import { firstStep, type PlacementStep, type Situation } from './situation.ts'
import { chooseSlots, crowdedSlots, type Transfer } from './slot-choice.ts'

/** Data of one move, if all slots of its source are equally large. */
const PIECE_BYTES_MAX = 64 * 1024 * 1024
/** A move is aborted when one of its shards has had no majority for so long. The other one may be fenced. */
const NO_MAJORITY_MS: Ms = 5_000
/** Shards whose numbers of slots differ by this part of the mean count as even, as for `redis-cli`. */
const SLOTS_TOLERANCE = 0.02
const RANGES_SHOWN = 4

function bytesPerSlot(situation: Situation, shard: ShardRecord): number {
  return situation.bytesOf(shard) / Math.max(1, countSlots(shard.ranges))
}

export function abortStep({ id }: Move, reason: string): PlacementStep {
  return {
    command: { kind: 'ABORT', move: id, reason },
    text: `abort move ${id}: ${reason}`,
    bytes: 0,
  }
}

export function stuckMoveStep(situation: Situation, move: Move): PlacementStep | null {
  if (move.state !== 'copying') return null
  return firstStep([move.from, move.to], id => {
    const voters = situation.map.shards.get(id)?.voters ?? []
    const down = voters.filter(node => situation.silentFor(node) >= NO_MAJORITY_MS)
    return down.length * 2 >= voters.length ? abortStep(move, `shard ${id} has no majority`) : null
  })
}

/** The next move of `request`. Each abort in a row halves it. */
export function pieceStep(situation: Situation, request: SlotRequest): PlacementStep | null {
  const { map, view, now } = situation
  const isFree = (shard: ShardRecord | undefined): boolean =>
    shard?.change === null &&
    view.shards.has(shard.id) &&
    shard.voters.filter(node => situation.isUp(node)).length * 2 > shard.voters.length &&
    moveOf(map, shard.id) === undefined
  const isPaused =
    now < request.notBefore && situation.isRecent(request.notBefore, 2 * PAUSE_MAX_MS)
  if (isPaused || !isFree(map.shards.get(request.to))) return null
  return firstStep(map.shards.values(), source => {
    const slots = isFree(source) ? intersect(source.ranges, request.left) : []
    if (slots.length === 0) return null
    const perSlot = bytesPerSlot(situation, source)
    const most = Math.min(PIECE_SLOTS_MAX, PIECE_BYTES_MAX / perSlot, countSlots(slots))
    const ranges = firstSlots(slots, Math.max(1, most >> request.aborts))
    return {
      command: { kind: 'MOVE', request: request.id, ranges },
      text: `move slots ${rangesText(ranges, RANGES_SHOWN)} from shard ${source.id} to shard ${request.to}: request ${request.id}`,
      bytes: Math.round(perSlot * countSlots(ranges)),
    }
  })
}

/** A node can lead only if there are as many shards as nodes. */
export function newShardStep({ map, view, targets, homesOn }: Situation): PlacementStep | null {
  const home = targets.find(node => homesOn(node) === 0)
  if (home === undefined || map.shards.size >= Math.min(targets.length, limits.shardsMax))
    return null
  if (targets.length < map.settings.replicas) return null
  const text = `make shard ${map.lastShard + 1}, led by n${home}: there are more nodes than shards`
  return { command: { kind: 'SHARD', home, avoid: [...view.silent.keys()] }, text, bytes: 0 }
}

/** Asks for slots of the largest shard to go to the smallest one. Once all are even, for those that crowd a shard. */
export function evenSlotsStep(situation: Situation): PlacementStep | null {
  const { shards } = situation.map
  const source = lowest(shards.values(), shard => [-countSlots(shard.ranges)])
  const target = lowest(shards.values(), shard => [countSlots(shard.ranges)])
  if (source === undefined || target === undefined) return null
  const [most, least, mean] = [
    countSlots(source.ranges),
    countSlots(target.ranges),
    SLOT_COUNT / shards.size,
  ]
  if (most - least <= Math.max(1, SLOTS_TOLERANCE * mean)) {
    const crowded = crowdedSlots([...shards.values()])
    return crowded && requestStep(situation, crowded, 'that spreads the partitions of queues')
  }
  const count = Math.max(1, Math.round(Math.min(most - mean, mean - least)))
  const ranges = chooseSlots(source.ranges, target.ranges, count, shards.size)
  return requestStep(situation, { source, target, ranges }, 'it has fewer slots')
}

function requestStep(situation: Situation, transfer: Transfer, reason: string): PlacementStep {
  const { source, target } = transfer
  const ranges = transfer.ranges.slice(-RANGES_MAX)
  return {
    command: { kind: 'REQUEST', ranges, to: target.id, isRebalance: true },
    text: `move slots ${rangesText(ranges, RANGES_SHOWN)} from shard ${source.id} to shard ${target.id}: ${reason}`,
    bytes: Math.round(bytesPerSlot(situation, source) * countSlots(ranges)),
  }
}
