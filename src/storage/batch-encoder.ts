// Encodes a batch as the bytes of one write. record.ts has the format.
//
// Headers and small data are copied into one buffer, which each batch uses again, since only one is in
// flight. Data of REFERENCE_BYTES_MIN and more is not copied: the disk gets a reference to it.

import { crc32c } from '../base/crc32c.ts'
import type { Entry } from '../raft/message.ts'
import { ByteCursor, padded } from './cursor.ts'
import type { Doubt } from './identity.ts'
import {
  HAS_ENTRIES,
  HAS_HARD_STATE,
  HAS_SNAPSHOT,
  IS_OLD,
  packSize,
  putHardState,
  putSnapshot,
  RECORD_ACKNOWLEDGED,
  RECORD_DROP,
  RECORD_HEADER_BYTES,
  RECORD_MARK,
  RECORD_NODE,
  RECORD_STATE,
  RECORD_WRITE,
  REPLACES_LOG,
  writeHeadBytes,
} from './record.ts'
import { putSegmentHeader, SEGMENT_HEADER_BYTES, type SegmentHeader } from './segment.ts'
import { putState, putText, type StoredShardState, stateBytes } from './shard-state.ts'
import type { StagedWrite } from './staged-write.ts'

/** Below this size a copy costs less than one more buffer in the write. */
const REFERENCE_BYTES_MIN = 8192
/** Smallest size of the buffer for headers and small data. */
const SCRATCH_BYTES = 64 * 1024
/** A buffer above this size is released after the batch that needed it. */
const SCRATCH_KEPT_BYTES_MAX = 4 * 1024 * 1024

/** One record of a batch. Each kind has the same name in record.ts. */
export type BatchItem =
  | StagedWrite
  | { readonly kind: 'state'; readonly shard: number; readonly state: StoredShardState }
  | { readonly kind: 'drop'; readonly shard: number }
  | ({ readonly kind: 'node' } & Doubt)
  | {
      readonly kind: 'acknowledged'
      readonly shard: number
      /** Node, index, node, index, ...: committed entries that other nodes have acknowledged. */
      readonly acknowledged: readonly number[]
    }
  | { readonly kind: 'mark' }

/** Bytes that an item takes in the log, padding included. */
export function itemBytes(item: BatchItem): number {
  switch (item.kind) {
    case 'write': {
      let bytes = writeHeadBytes(item.hardState, item.snapshot, item.entries.length)
      for (const entry of item.entries) bytes += entry.data.length
      return padded(bytes)
    }
    case 'state':
      return padded(stateBytes(item.state))
    case 'node':
      return padded(RECORD_HEADER_BYTES + 4 + Buffer.byteLength(item.reason))
    case 'acknowledged':
      return padded(RECORD_HEADER_BYTES + 4 + item.acknowledged.length * 8)
    default:
      return RECORD_HEADER_BYTES
  }
}

export class BatchEncoder {
  /** The buffer for headers and small data, and where the next byte goes. */
  #cursor = new ByteCursor(Buffer.allocUnsafe(SCRATCH_BYTES), 0)
  /** The bytes of the batch so far, in order. Some are in the buffer, some belong to entries. */
  #parts: Uint8Array[] = []
  /** Bytes of the buffer from here up to the cursor are in no part yet. */
  #from = 0
  /** Number of the segment that the batch is for. */
  #segment = 0
  /** Log position of that segment's first byte. */
  #base = 0
  /** Offset in the segment where the next record begins. */
  #offset = 0
  /** The synced mark for all records of the batch: everything below this log position is synced. */
  #mark = 0
  /** Checksum of the last record, which the next one contains. */
  #previous = 0

  /** Offset in the segment after the last record. */
  get offset(): number {
    return this.#offset
  }

  /** Checksum of the last record. */
  get previous(): number {
    return this.#previous
  }

  /**
   * Begins a batch.
   *
   * @param offset where it begins in the segment
   * @param previous checksum of the record before it
   * @param mark everything below this log position is synced
   * @param bytes most bytes that the batch will take
   */
  begin(
    segment: { readonly number: number; readonly base: number },
    offset: number,
    previous: number,
    mark: number,
    bytes: number,
  ): void {
    const capacity = Math.max(SCRATCH_BYTES, bytes)
    const { buffer } = this.#cursor
    if (buffer.length < bytes || buffer.length > Math.max(bytes, SCRATCH_KEPT_BYTES_MAX)) {
      this.#cursor = new ByteCursor(Buffer.allocUnsafe(capacity), 0)
    }
    this.#cursor.at = 0
    this.#parts = []
    this.#from = 0
    this.#segment = segment.number
    this.#base = segment.base
    this.#offset = offset
    this.#previous = previous
    this.#mark = mark
  }

  /** Begins a new segment. Call it before the first record. */
  putHeader(header: SegmentHeader): void {
    this.#previous = putSegmentHeader(this.#cursor.buffer, header)
    this.#cursor.at = SEGMENT_HEADER_BYTES
    this.#offset = SEGMENT_HEADER_BYTES
  }

  /** Appends a record. */
  put(item: BatchItem): void {
    if (item.kind === 'write') {
      this.#putWrite(item)
      return
    }
    const at = this.#open()
    if (item.kind === 'state') {
      putState(this.#cursor, item.state)
      this.#seal(at, RECORD_STATE, 0, item.shard, 0)
    } else if (item.kind === 'drop') {
      this.#seal(at, RECORD_DROP, 0, item.shard, 0)
    } else if (item.kind === 'acknowledged') {
      this.#cursor.putU32(item.acknowledged.length)
      for (const number of item.acknowledged) this.#cursor.putU64(number)
      this.#seal(at, RECORD_ACKNOWLEDGED, 0, item.shard, 0)
    } else if (item.kind === 'node') {
      putText(this.#cursor, item.reason)
      this.#seal(at, RECORD_NODE, item.damage === 'old' ? IS_OLD : 0, 0, 0)
    } else {
      this.#seal(at, RECORD_MARK, 0, 0, 0)
    }
  }

  /** @returns the bytes of the batch, valid until the next `begin` */
  finish(): readonly Uint8Array[] {
    this.#cutPart()
    return this.#parts
  }

  #putWrite(item: StagedWrite): void {
    const { hardState, snapshot, entries, checksums } = item
    const at = this.#open()
    const cursor = this.#cursor
    let flags = 0
    let dataBytes = 0
    if (hardState !== null) {
      flags |= HAS_HARD_STATE
      putHardState(cursor, hardState)
    }
    if (snapshot !== null) {
      flags |= item.replacesLog ? HAS_SNAPSHOT | REPLACES_LOG : HAS_SNAPSHOT
      putSnapshot(cursor, snapshot)
    }
    const first = entries[0]
    if (first !== undefined) {
      flags |= HAS_ENTRIES
      cursor.putU64(first.index)
      cursor.putU32(entries.length)
    }
    checksums.length = 0
    for (const entry of entries) {
      const checksum = crc32c(entry.data)
      checksums.push(checksum)
      cursor.putU64(entry.term)
      cursor.putU32(packSize(entry.data.length, entry.kind))
      cursor.putU32(checksum)
      dataBytes += entry.data.length
    }
    item.segment = this.#segment
    item.offset = this.#offset + cursor.at - at
    this.#seal(at, RECORD_WRITE, flags, item.log.shard, dataBytes, entries)
  }

  /** Leaves room for a record's header. @returns the header's place in the buffer */
  #open(): number {
    const { at } = this.#cursor
    this.#cursor.at = at + RECORD_HEADER_BYTES
    return at
  }

  /**
   * Completes a record whose body ends at the cursor: writes its header at `at`, then
   * its entries' data and the padding.
   */
  #seal(
    at: number,
    type: number,
    flags: number,
    shard: number,
    dataBytes: number,
    entries: readonly Entry[] = [],
  ): void {
    const cursor = this.#cursor
    const end = cursor.at
    const length = end - at + dataBytes
    cursor.at = at + 4
    cursor.putU32(this.#previous)
    cursor.putU32(length)
    cursor.putU32(end - at)
    cursor.putU8(type)
    cursor.putU8(flags)
    cursor.putU16(0)
    cursor.putU32(shard)
    cursor.putU64(this.#base + this.#offset)
    cursor.putU64(this.#mark)
    const checksum = crc32c(cursor.buffer.subarray(at + 8, end), this.#previous)
    cursor.at = at
    cursor.putU32(checksum)
    cursor.at = end
    for (const entry of entries) this.#putData(entry.data)
    const padding = padded(length) - length
    cursor.buffer.fill(0, cursor.at, cursor.at + padding)
    cursor.at += padding
    this.#previous = checksum
    this.#offset += length + padding
  }

  #putData(data: Uint8Array): void {
    if (data.length < REFERENCE_BYTES_MIN) {
      this.#cursor.putBytes(data)
      return
    }
    this.#cutPart()
    this.#parts.push(data)
  }

  /** Makes a part of the bytes that are in none yet. */
  #cutPart(): void {
    const { buffer, at } = this.#cursor
    if (at > this.#from) this.#parts.push(buffer.subarray(this.#from, at))
    this.#from = at
  }
}
