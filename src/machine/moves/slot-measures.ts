// Sizes and checksums of slots. Nothing here changes the state.

import { Writer } from '../../base/bytes.ts'
import { crc32c } from '../../base/crc32c.ts'
import { sizeOfAll } from '../../base/extent.ts'
import { slotOf } from '../../base/slot.ts'
import { type Ranges, slotsIn } from '../../base/slot-ownership.ts'
import { NOWHERE } from '../keys/key-record.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { storedStreams } from '../stream/extents/named.ts'
import { SlotCut } from './slot-cut.ts'

/** Keys that one estimate measures. Each slot with keys gets at least one. */
const SAMPLES = 4096
/** Blocks of a stream that are measured. */
const BLOCK_SAMPLES = 2

export type SlotSize = {
  readonly keys: number
  readonly bytes: number
  /** The part of `bytes` that is in extents. */
  readonly diskBytes: number
}

/** See `Machine.estimate`. The memory of a slot is extrapolated from its oldest keys. */
export function estimate(keyspace: Keyspace, ranges: Ranges): SlotSize {
  const sum = { keys: 0, bytes: 0, diskBytes: 0 }
  if (keyspace.stored === 0) return sum
  const filled = slotsIn(ranges).filter(slot => keyspace.countInSlot(slot) > 0)
  const most = Math.ceil(SAMPLES / filled.length)
  const { store } = keyspace
  const { slots } = store
  for (const slot of filled) {
    let bytes = 0
    let count = 0
    for (let at = slots.oldest(slot); at !== NOWHERE && count < most; at = slots.after(at)) {
      const { key, value } = store.read(at)
      bytes += key.length + value.memoryBytes(BLOCK_SAMPLES)
      count += 1
    }
    const keys = keyspace.countInSlot(slot)
    sum.keys += keys
    sum.bytes += Math.round((bytes * keys) / count)
  }
  sum.diskBytes = extentBytes(keyspace, ranges)
  sum.bytes += sum.diskBytes
  return sum
}

/** Exact, because one stream may outweigh all samples. Copies of a stream share their files. */
function extentBytes(keyspace: Keyspace, ranges: Ranges): number {
  const streams = [...storedStreams(keyspace)]
  if (streams.length === 0) return 0
  const slots = new Set(slotsIn(ranges))
  const extents = streams
    .filter(([key]) => slots.has(slotOf(Buffer.from(key, 'latin1'))))
    .flatMap(([, { runs }]) => runs.stored().map(({ extent }) => extent))
  return sizeOfAll([...new Set(extents)])
}

/** See `Machine.slotChecksum`. */
export function slotChecksum(keyspace: Keyspace, ranges: Ranges): number {
  const cut = new SlotCut(keyspace, slotsIn(ranges))
  const writer = new Writer()
  let checksum = 0
  for (; cut.write(writer); writer.clear())
    checksum = crc32c(writer.view(0, writer.length), checksum)
  cut.close()
  return checksum
}
