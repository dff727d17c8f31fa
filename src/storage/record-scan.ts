// Searches a segment for valid records from a place on where the log cannot be read in order any more.
//
// Each record has its own position under its checksum, so it can be recognized without the record before it.

import { readU64 } from './cursor.ts'
import { type CheckedRecord, checkRecord, RECORD_HEADER_BYTES } from './record.ts'

/**
 * Looks after `offset` for a record with a synced mark above `offset`. Such a record proves that the bytes at
 * `offset` were synced, so whatever is wrong there is corruption and not a torn write (raft.md 4.2).
 *
 * @param base log position of the segment's first byte. Null if its header is lost: each record then tells where it is
 * @returns the highest such mark, or null
 */
export function findSynced(bytes: Buffer, offset: number, base: number | null): number | null {
  let highest: number | null = null
  for (const { record, at } of recordsFrom(bytes, offset, base)) {
    const bad = (base ?? record.position - at) + offset
    if (record.mark > bad && record.mark > (highest ?? 0)) highest = record.mark
  }
  return highest
}

/** Whether the first valid record from `offset` on is from an earlier use of the file, whose base is now `base`. */
export function hasOldRecords(bytes: Buffer, offset: number, base: number): boolean {
  const [first] = recordsFrom(bytes, offset, null)
  return first !== undefined && first.record.position < base
}

/** All valid records from `offset` on, whether or not they follow each other. `base` as for `findSynced`. */
export function* recordsFrom(
  bytes: Buffer,
  offset: number,
  base: number | null,
): Generator<{ readonly record: CheckedRecord; readonly at: number }> {
  let at = offset
  while (at + RECORD_HEADER_BYTES <= bytes.length) {
    const record = mayBeRecord(bytes, at)
      ? checkRecord(bytes, at, bytes.length, base === null ? readU64(bytes, at + 24) : base + at)
      : null
    if (record !== null) yield { record, at }
    // Records begin at multiples of 8.
    at = record?.next ?? at + 8
  }
}

/** Whether only zeros follow `offset`. */
export function isZero(bytes: Buffer, offset: number): boolean {
  const rest = bytes.subarray(offset)
  // Comparing the bytes with themselves, shifted by one, runs at the speed of memory.
  return rest.length === 0 || (rest[0] === 0 && rest.subarray(1).equals(rest.subarray(0, -1)))
}

/** Compares the length first: most of a segment is zeros, and checksums take time. */
function mayBeRecord(bytes: Buffer, at: number): boolean {
  const length = bytes.readUInt32LE(at + 8)
  return length >= RECORD_HEADER_BYTES && length <= bytes.length - at
}
