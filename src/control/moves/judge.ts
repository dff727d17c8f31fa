// What the map says of a shard's fence or import (docs/internals/slot-moves.md).
//
// The owner of the slots decides, not the record of the move. So a fence that is applied after its move was aborted and
// forgotten is lifted all the same.

import type { MoveStep } from '../../base/move-steps.ts'
import type { SlotOwnership } from '../../base/slot-ownership.ts'
import type { ShardId } from '../../base/types.ts'
import type { SlotMap, SlotRange } from '../../topology/slot-map.ts'

/** Whether the map shows that the move is committed or aborted. A map that is older than the move does not. */
export function isDecided(map: SlotMap, move: number): boolean {
  return move <= map.lastMove && map.moves.get(move)?.state !== 'copying'
}

/** The step that makes `shard` follow the map; null: there is none. */
export function judge(
  map: SlotMap,
  shard: ShardId,
  { isKnown, fence, importing }: SlotOwnership,
): MoveStep | null {
  // No move of a shard is committed before its `own`, so any map has the ranges with which it began.
  if (!isKnown) return { kind: 'own', ranges: map.shards.get(shard)?.ranges ?? [] }
  const owns = (ranges: readonly SlotRange[]): boolean =>
    ranges.some(({ first }) => map.ownerOf(first) === shard)
  if (fence !== null && isDecided(map, fence.move))
    return { kind: owns(fence.ranges) ? 'lift' : 'drop', move: fence.move }
  if (importing !== null && isDecided(map, importing.move))
    return { kind: owns(importing.ranges) ? 'take' : 'discard', move: importing.move }
  return null
}
