// Writes a sorted set into a snapshot, in parts.
//
//   small := u8 0, varint bytes, entries                              (one part; as scored-entry.ts has them)
//   large := parts of the order, parts of the table                   (member-table-cut.ts)
//   part of the order := [u8 1, varint count of blocks] u32 count, block x count      ([]: first part only)
//   block := u8 whether it begins a row, varint bytes, entries
//
// Blocks and rows are written unchanged. Their boundaries are part of the state, because MEMORY USAGE depends on them.

import { type Cut, cutOf, partsOfItems } from '../encoding/part.ts'
import type { ScoredBlock } from './scored-block.ts'

export const SMALL = 0
export const LARGE = 1

export function cutOfSmall(entries: string): Cut {
  return {
    write(writer) {
      writer.u8(SMALL)
      writer.latin1(entries)
      return true
    },
  }
}

/** @param rows must not change any more */
export function cutOfLarge(rows: readonly (readonly ScoredBlock[])[], table: Cut): Cut {
  const blocks = rows.flat()
  const firsts = new Set(rows.map(row => row[0]))
  const order = cutOf(
    partsOfItems(
      blocks,
      writer => {
        writer.u8(LARGE)
        writer.varint(blocks.length)
      },
      (writer, block) => {
        writer.u8(firsts.has(block) ? 1 : 0)
        writer.varint(block.used)
        writer.raw(block.bytes, 0, block.used)
      },
    ),
  )
  let isOrderWritten = false
  return {
    write(writer, bytesMax) {
      if (isOrderWritten) return table.write(writer, bytesMax)
      isOrderWritten = order.write(writer, bytesMax)
      return false
    },
  }
}
