// What a donor sends to the target: one stream of frames (frames.ts), cut into fills at any byte.
//
//   fill      := u32 checksum, u8 1 if it is the last one, bytes of the stream
//
//   EXTENT    its facts (stream/extents/extent.ts), its file. They come first, and the keys only name them
//   BEGIN     varint index of the source's entry as of which the keys are cut
//   LEDGER    ranges
//   PRODUCER  a session of the last ledger
//   BUDGET    varint bytes that its sessions may take, from level 16 on
//   TOMBSTONES  rows of its retired producers (producers/tombstones.ts), from level 16 on
//   KEY       key, u8 type, varint expiry
//   PART      a part of the last key's value (machine/encoding/part.ts)
//   KEY_END   empty
//   WRITE     a command that the source applied after the cut (changes.ts)
//   OUTCOME   the reply that it kept for a producer (changes.ts)
//
// The checksum is the CRC-32C of the move's number, its ranges and all fills so far, each without its checksum. So the
// target notices fills of another export, also one of the same attempt.

import { Writer } from '../../base/bytes.ts'
import { crc32c } from '../../base/crc32c.ts'
import { type Fence, writeRanges } from '../../base/slot-ownership.ts'

export const FRAME = {
  BEGIN: 1,
  LEDGER: 2,
  PRODUCER: 3,
  KEY: 4,
  PART: 5,
  KEY_END: 6,
  WRITE: 7,
  OUTCOME: 8,
  EXTENT: 9,
  BUDGET: 10,
  TOMBSTONES: 11,
} as const

export const CHECKSUM_BYTES = 4
export const FILL_HEAD_BYTES = CHECKSUM_BYTES + 1

/** The checksum before the first fill. The ranges must be normalised. */
export function firstChecksum({ move, ranges }: Fence): number {
  const writer = new Writer()
  writer.varint(move)
  writeRanges(writer, ranges)
  return crc32c(writer.take(), 0)
}
