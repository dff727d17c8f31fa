// What the machine of a shard tells about its slots, and how it hands some of them out (slot-moves.md).

import type { Reader, Writer } from './bytes.ts'
import type { Slot } from './types.ts'

/** Both ends are included. */
export type Ranges = readonly { readonly first: Slot; readonly last: Slot }[]

/**
 * - `owned`: the shard serves the slot.
 * - `fenced`: it has the keys and changes nothing until the move is decided.
 * - `importing`: it gets the keys, and hides them.
 * - `leaving`: the slot is another shard's, and keys are left to sweep.
 * - `foreign`: the slot is another shard's.
 */
export type SlotState = 'owned' | 'fenced' | 'importing' | 'leaving' | 'foreign'

export type Fence = { readonly move: number; readonly ranges: Ranges }

/**
 * - `sweeping`: old keys of the slots are removed. No fill is taken yet.
 * - `whole`: the last fill is applied.
 * - `broken`: this attempt cannot become whole.
 */
export type ImportPhase = 'sweeping' | 'copying' | 'whole' | 'broken'

export type Importing = {
  readonly move: number
  readonly attempt: number
  readonly ranges: Ranges
  /** Number of the last applied fill, and the bytes of all fills of this attempt. */
  readonly fills: number
  readonly bytes: number
  readonly phase: ImportPhase
  /** Those that have arrived, in order. One has an image until its file is durable on this node. */
  readonly extents: readonly { readonly image: Buffer | null }[]
}

/** Replicated state. The object stays the same when a snapshot is restored. */
export interface SlotOwnership {
  /** Whether `own` was applied. Until then every slot is `owned`, and the shard takes part in no move. */
  readonly isKnown: boolean
  /** Rises with each step that begins, decides or ends a move here. */
  readonly epoch: number
  /** For the header of an entry whose commands are all for slots that are `owned` now; 0: each must be checked. */
  readonly stamp: number
  /** The highest move that the shard took part in. */
  readonly lastMove: number
  /** The owned and the fenced slots: rising, with gaps between the ranges. */
  readonly ranges: Ranges
  readonly fence: Fence | null
  readonly importing: Importing | null
  /** Whether keys are left to sweep. */
  readonly hasLeftovers: boolean
  stateOf(slot: Slot): SlotState
}

/** The keys of some slots as of one entry, and then all their changes up to the fence. Not replicated. */
export interface SlotExport {
  /** All keys were returned: only changes follow. */
  readonly isCopied: boolean
  /** It sends extents that were closed since it began, and must be faster than the writes that make them. */
  readonly isChasing: boolean
  /** Bytes of the changes that were not returned yet. */
  readonly backlog: number
  /** The last fill was returned. */
  readonly isDone: boolean
  /** Why it cannot go on; null: it can. */
  readonly failure: string | null
  /** The bytes of the next fill, in their own memory; null: there are none now. */
  next(bytesMax?: number): Buffer | null
  close(): void
}

/** Each slot of `ranges` once, rising. */
export function slotsIn(ranges: Ranges): Slot[] {
  const slots: Slot[] = []
  let slot = 0
  for (const { first, last } of ranges.toSorted((a, b) => a.first - b.first))
    for (slot = Math.max(slot, first); slot <= last; slot += 1) slots.push(slot)
  return slots
}

/** The fewest ranges that have `slots`, which must rise. */
export function rangesOfSlots(slots: Iterable<Slot>): Ranges {
  const ranges: { first: Slot; last: Slot }[] = []
  for (const slot of slots) {
    const range = ranges.at(-1)
    if (range?.last === slot - 1) range.last = slot
    else ranges.push({ first: slot, last: slot })
  }
  return ranges
}

/** varint count, then for each range: varint first, varint last. */
export function writeRanges(writer: Writer, ranges: Ranges): void {
  writer.varint(ranges.length)
  for (const { first, last } of ranges) {
    writer.varint(first)
    writer.varint(last)
  }
}

export function readRanges(reader: Reader): Ranges {
  const length = reader.things(2)
  return Array.from({ length }, () => ({ first: reader.count(), last: reader.count() }))
}
