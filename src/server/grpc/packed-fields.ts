// Writes a slice of a block as slotcast.v1.PackedFields.

import type { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { BlockSlice } from '../../machine/stream/block.ts'

const PACKED = { count: 1, names: 2, values: 3 }
/** More than a tag and a length take. */
const TAG_BYTES = 8

/** The most bytes that `writePackedFields` writes. */
export function packedBytesMax({ names, from, to }: BlockSlice): number {
  return (3 + names.length / 2) * TAG_BYTES + (names.at(-1) as number) + to - from
}

export function writePackedFields(writer: ProtobufWriter, field: number, slice: BlockSlice): void {
  const { bytes, names, from, to } = slice
  const at = writer.open(field, to - from)
  writer.uint(PACKED.count, slice.count)
  for (let i = 0; i < names.length; i += 2)
    writer.slice(PACKED.names, bytes, names[i] as number, names[i + 1] as number)
  writer.slice(PACKED.values, bytes, from, to)
  writer.close(at)
}
