// The data of a node on its way out, as frames (encoding/frames.ts). rdb-file.ts turns them into Redis' format.
//
//   LIBRARY   the code of a library of functions
//   SHARD     varint time of the cut, the ranges of the slots that count. Keys of other slots belong to a move
//   DATABASE  u8 number
//   KEY, PART as in a snapshot (keys/keys-cut.ts), but with the blocks of extents in place of their names
//   END
//
// `slotcast export` reads them from nodes, which may have another build. So the numbers never change.

import { allFrames, type Frames, framesOf } from '../encoding/frames.ts'
import { KEY, PART } from '../keys/keys-cut.ts'

export const EXPORT_FRAME = { SHARD: 1, KEY, PART, DATABASE: 4, LIBRARY: 5, END: 6 } as const

/** All frames of a node. */
export function framesOfNode(
  libraries: readonly Uint8Array[],
  shards: readonly Frames[],
): Required<Frames> {
  return allFrames([
    framesOf(EXPORT_FRAME.LIBRARY, libraries),
    ...shards,
    framesOf(EXPORT_FRAME.END, [Buffer.alloc(0)]),
  ])
}
