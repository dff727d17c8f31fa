// Writes a list into a snapshot, in parts: its length, then its elements.
//
//   head     := 0, count of elements, bytes of elements
//   elements := 1, count, elements          (as element.ts encodes them)
//
// A part ends after the element that fills it. So lists of equal elements have equal bytes, whatever their
// blocks are.

import type { SnapshotParts } from '../encoding/part.ts'
import { endOf } from './element.ts'
import type { ListBlock } from './list-block.ts'

export const PART_HEAD = 0
export const PART_ELEMENTS = 1

/** @param blocks must not change any more */
export function* listParts(
  length: number,
  bytes: number,
  blocks: readonly ListBlock[],
): SnapshotParts {
  let { writer } = yield
  writer.u8(PART_HEAD)
  writer.varint(length)
  writer.varint(bytes)
  let countAt = 0
  let count = 0
  /** Bytes of elements that the part still takes. */
  let left = 0
  for (const block of blocks) {
    let written = 0
    for (let from = block.start; from < block.end;) {
      if (left <= 0) {
        ;({ writer, bytesMax: left } = yield)
        writer.u8(PART_ELEMENTS)
        countAt = writer.length
        writer.u32(0)
        count = 0
      }
      let to = block.end
      let more = block.count - written
      if (to - from > left)
        for (to = from, more = 0; to - from < left; more += 1) to = endOf(block.bytes, to)
      writer.raw(block.bytes, from, to)
      count += more
      writer.patchU32(countAt, count)
      written += more
      left -= to - from
      from = to
    }
  }
}
