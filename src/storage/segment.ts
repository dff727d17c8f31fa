// One file of the write-ahead log, and the format of its header, version 1:
//
//   80 bytes, little-endian
//    0  8 bytes magic "SLOTWAL" 0
//    8  u16 version | u16 header bytes | u32 node id
//   16  u64 number        of this segment; its file is <number, 16 digits>.wal
//   24  u64 base          log position of the file's first byte
//   32  u64 allocated     size of the file; the next segment's base is base + allocated
//   40  16 bytes          incarnation of the data directory
//   56  u64 mark          everything below this position was known to be synced
//   64  u32 predecessor   checksum of the last record of the segment before, 0 for the first
//   68  u64 born          when the file was made, in us since 1970; 0: not known
//   76  u32 checksum      crc32c of bytes 0..75
//
// A file has its full size before it gets its name. So appending to it never changes its size, and a sync has no
// metadata to write. It holds zeros, or after a blank beginning the records of a retired segment.
//
// The header is written together with the first records, and those contain the state of every shard
// (shard-state.ts). So the log can be read from any segment on. A header of zeros means that nothing was
// written to the segment.

import { crc32c } from '../base/crc32c.ts'
import type { NodeId } from '../base/types.ts'
import { ByteCursor } from './cursor.ts'
import type { DiskFile } from './disk.ts'

export const WAL_VERSION = 1
export const SEGMENT_HEADER_BYTES = 80
/** A segment that begins with so many zeros is empty: its first batch holds the state of every shard. */
export const BLANK_BYTES = 1024 * 1024
const MAGIC = Buffer.from('SLOTWAL\0', 'latin1')
const NAME = /^(\d{16})\.wal$/

export type SegmentHeader = {
  readonly nodeId: NodeId
  /** Counts from 1. Consecutive. */
  readonly number: number
  /** Log position of the file's first byte. */
  readonly base: number
  /** Size of the file. */
  readonly allocated: number
  /** Random id of the data directory, 32 hex digits. */
  readonly incarnation: string
  /** Everything below this log position was known to be synced when the segment was begun. */
  readonly mark: number
  /** Checksum of the last record of the segment before. 0 for the first. */
  readonly predecessor: number
  /** When the file was made, in us since 1970. 0: not known. A copy of the file was made later. */
  readonly born: number
}

/** A segment in use. Its file stays open as long as the log needs an entry in it. */
export type Segment = {
  readonly number: number
  readonly base: number
  readonly allocated: number
  readonly file: DiskFile
}

/** The first record contains the checksum of the header, so the chain of checksums continues across files. */
export type ReadHeader = { readonly header: SegmentHeader; readonly checksum: number }

export function segmentName(number: number): string {
  return `${String(number).padStart(16, '0')}.wal`
}

/** The number in a segment's file name. Null for other files. */
export function segmentNumber(name: string): number | null {
  const digits = NAME.exec(name)?.[1]
  return digits === undefined ? null : Number(digits)
}

/** Writes the header to the first SEGMENT_HEADER_BYTES of `buffer`. @returns its checksum */
export function putSegmentHeader(buffer: Buffer, header: SegmentHeader): number {
  const cursor = new ByteCursor(buffer, 0)
  cursor.putBytes(MAGIC)
  cursor.putU16(WAL_VERSION)
  cursor.putU16(SEGMENT_HEADER_BYTES)
  cursor.putU32(header.nodeId)
  cursor.putU64(header.number)
  cursor.putU64(header.base)
  cursor.putU64(header.allocated)
  cursor.putBytes(Buffer.from(header.incarnation, 'hex'))
  cursor.putU64(header.mark)
  cursor.putU32(header.predecessor)
  cursor.putU64(header.born)
  const checksum = crc32c(buffer.subarray(0, SEGMENT_HEADER_BYTES - 4))
  cursor.putU32(checksum)
  return checksum
}

/**
 * Reads a segment's header. @returns null if it is not valid, 'version' if it is valid but of a format that
 * this build does not know: the caller must refuse the file, not repair it
 */
export function readSegmentHeader(bytes: Buffer): ReadHeader | 'version' | null {
  if (bytes.length < SEGMENT_HEADER_BYTES || !bytes.subarray(0, 8).equals(MAGIC)) return null
  const checksum = bytes.readUInt32LE(SEGMENT_HEADER_BYTES - 4)
  if (crc32c(bytes.subarray(0, SEGMENT_HEADER_BYTES - 4)) !== checksum) return null
  const cursor = new ByteCursor(bytes, 8)
  if (cursor.takeU16() !== WAL_VERSION) return 'version'
  cursor.takeU16()
  const nodeId = cursor.takeU32()
  const number = cursor.takeU64()
  const base = cursor.takeU64()
  const allocated = cursor.takeU64()
  const incarnation = cursor.takeBytes(16).toString('hex')
  const mark = cursor.takeU64()
  const predecessor = cursor.takeU32()
  const born = cursor.takeU64()
  return {
    header: { nodeId, number, base, allocated, incarnation, mark, predecessor, born },
    checksum,
  }
}
