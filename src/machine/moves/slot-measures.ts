// Sizes and checksums of slots. Nothing here changes the state.

import { Writer } from '../../base/bytes.ts'
import { crc32c } from '../../base/crc32c.ts'
import { type Ranges, slotsIn } from '../../base/slot-ownership.ts'
import { NOWHERE } from '../keys/key-record.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { SlotCut } from './slot-cut.ts'

/** Keys that one estimate measures. Each slot with keys gets at least one. */
const SAMPLES = 4096
/** Blocks of a stream that are measured. */
const BLOCK_SAMPLES = 2

export type SlotSize = { readonly keys: number; readonly bytes: number }

/** See `Machine.estimate`. The size of a slot is extrapolated from its oldest keys. */
export function estimate(keyspace: Keyspace, ranges: Ranges): SlotSize {
  const sum = { keys: 0, bytes: 0 }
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
  return sum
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
