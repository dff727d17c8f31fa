// What a cut keeps of a key that changes before it is written (keys-cut.ts, moves/slot-cut.ts).
//
// A small key is kept as its finished frames. Its objects would take several times the memory that it has in its page,
// so a removal of many keys during a snapshot could fill the heap.

import { Writer } from '../base/bytes.ts'
import { cutOf, type KeyCut, type KeyRecord } from './key-record.ts'
import { packer } from './packed-value.ts'

/** A string has the key's frames as latin1 text. */
export type EarlyKey = KeyCut | string

const scratch = new Writer()

/** @param writeAll writes all frames of the key */
export function cutEarly(
  record: KeyRecord,
  writeAll: (writer: Writer, record: KeyRecord, key: KeyCut) => void,
): EarlyKey {
  if (!packer.take(record.value)) return cutOf(record)
  scratch.clear()
  writeAll(scratch, record, cutOf(record))
  const { buffer, byteOffset, length } = scratch.view(0, scratch.length)
  return Buffer.from(buffer, byteOffset, length).latin1Slice()
}

export function writeEarly(writer: Writer, frames: string): void {
  writer.raw(Buffer.from(frames, 'latin1'))
}

export function closeEarly(keys: Iterable<EarlyKey>): void {
  for (const key of keys) if (typeof key !== 'string') key.cut.close?.()
}
