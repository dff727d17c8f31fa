// Ranges of slots as text.

import type { SlotRange } from '../../api/schemas/cluster.ts'

export const SLOTS = 16_384

export function rangesText(ranges: readonly SlotRange[]): string {
  return ranges.map(({ first, last }) => (first === last ? first : `${first}–${last}`)).join(', ')
}

/** Reads `0-1999, 5000`. @throws an error that names the wrong part */
export function parseRanges(text: string): SlotRange[] {
  return text.split(',').map(part => {
    const [, first, last = first] = /^\s*(\d+)(?:\s*[-–]\s*(\d+))?\s*$/.exec(part) ?? []
    const range = { first: Number(first), last: Number(last) }
    if (range.first <= range.last && range.last < SLOTS) return range
    throw new Error(`"${part.trim()}" is not a slot or a range of slots from 0 to ${SLOTS - 1}`)
  })
}
