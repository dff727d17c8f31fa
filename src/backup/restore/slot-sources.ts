// Decides from which shard each slot is restored (docs/internals/decisions/0039).
//
// The replays stop at slightly different instants, so a moving slot may be in two shards, or in none.
//
// A shard that serves the slot where it stops has it as it was then. Of two, the earlier owner counts, because the
// later one has writes from after the other's stop. If none serves it, the slot is between two owners, and the state at
// the fence of its newest move counts. The source has that until it drops the slot, and the target once it is whole.

import { SLOT_COUNT } from '../../base/slot.ts'
import {
  type Fence,
  type Ranges,
  rangesOfSlots,
  type SlotOwnership,
  slotsIn,
} from '../../base/slot-ownership.ts'
import type { Index, Slot } from '../../base/types.ts'

/** Above the weight of any slot that is not served. */
const SERVED = 2 ** 50

/** @template Source the state of a shard */
export class SlotSources<Source> {
  readonly #sources = new Array<Source | undefined>(SLOT_COUNT)
  readonly #weights = new Float64Array(SLOT_COUNT).fill(-1)

  /** @param founded the slots of a shard that has never taken part in a move */
  add(source: Source, ownership: SlotOwnership, founded: Ranges): void {
    const { isKnown, lastMove, ranges, importing } = ownership
    const whole = importing?.phase === 'whole' ? importing.ranges : []
    for (const slot of slotsIn(isKnown ? [...ranges, ...whole] : founded)) {
      const isServed = ownership.stateOf(slot) === 'owned'
      this.#claim(slot, source, isServed ? SERVED - lastMove : 2 * lastMove + 1)
    }
  }

  /** @param source the shard just before it dropped the slots. It costs another replay, so it loses a tie */
  addDropped(source: Source, { move, ranges }: Fence): void {
    for (const slot of slotsIn(ranges)) this.#claim(slot, source, 2 * move)
  }

  /** The slots of each source that has any. Null: some slot has no source. */
  assign(): Map<Source, Ranges> | null {
    if (this.#weights.includes(-1)) return null
    const slots = Map.groupBy(this.#sources.keys(), slot => this.#sources[slot] as Source)
    return new Map([...slots].map(([source, own]) => [source, rangesOfSlots(own)]))
  }

  #claim(slot: Slot, source: Source, weight: number): void {
    if (weight <= (this.#weights[slot] as number)) return
    this.#weights[slot] = weight
    this.#sources[slot] = source
  }
}

/** Watches the replay of a shard. @returns what runs after each entry */
export function watchDrops(
  ownership: SlotOwnership,
  dropped: (index: Index, fence: Fence) => void,
): (index: Index) => void {
  let fence: Fence | null = null
  return index => {
    if (fence !== null && fence.move !== ownership.fence?.move) {
      const state = ownership.stateOf(fence.ranges[0]?.first ?? 0)
      if (state !== 'owned' && state !== 'fenced') dropped(index, fence)
    }
    fence = ownership.fence
  }
}
