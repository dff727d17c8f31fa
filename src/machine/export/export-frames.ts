// The data of a node on its way out, as frames (encoding/frames.ts). rdb-file.ts turns them into Redis' format.
//
//   LIBRARY   the code of a library of functions
//   SHARD     varint time of the cut, the ranges of the slots that count. Keys of other slots belong to a move
//   DATABASE  u8 number
//   KEY, PART as in a snapshot (keys/keys-cut.ts)
//   END
//
// `slotcast export` reads them from nodes, which may have another build. So the numbers never change.

import { Writer } from '../../base/bytes.ts'
import { type Ranges, writeRanges } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import { allFrames, type Frames, framesOf } from '../encoding/frames.ts'
import { KEY, KeysCut, PART } from '../keys/keys-cut.ts'
import type { Keyspace } from '../keys/keyspace.ts'

export const EXPORT_FRAME = { SHARD: 1, KEY, PART, DATABASE: 4, LIBRARY: 5, END: 6 } as const

/** The keys of all databases as they are now. */
export function cutOfShard({ databases }: Keyspace, ranges: Ranges, now: Ms): Required<Frames> {
  const head = new Writer()
  head.varint(Math.floor(now))
  writeRanges(head, ranges)
  const parts = databases.flatMap(keyspace => [
    framesOf(EXPORT_FRAME.DATABASE, [Buffer.of(keyspace.number)]),
    new KeysCut(keyspace),
  ])
  return allFrames([framesOf(EXPORT_FRAME.SHARD, [head.take()]), ...parts])
}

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
