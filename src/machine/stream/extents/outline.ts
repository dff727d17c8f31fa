// The outline of a block: the IDs and sizes of its entries, without their words.
//
// A replica that delivers entries to a group, but has no client for them, needs no more. So it reads the index of an
// extent, where the outlines are, and none of its blocks.
//
//   outline := for each entry: varint ms - ms of the entry before, varint seq, varint words, varint their bytes,
//              varint decimal digits of their lengths

import { Reader, type Writer } from '../../../base/bytes.ts'
import { type Block, BlockCursor, distance, type EntryOutline, sum } from '../block.ts'
import type { Half } from '../stream-id.ts'

export function writeOutline(writer: Writer, block: Block): void {
  const entry = new BlockCursor()
  entry.open(block)
  for (let ms = block.firstMs; entry.next(); ms = entry.ms) {
    writer.varint(distance(entry.ms, ms))
    writer.varint(entry.seq)
    writer.varint(entry.wordCount)
    writer.varint(entry.wordBytes)
    writer.varint(entry.lengthDigits)
  }
}

export class OutlineCursor implements EntryOutline {
  ms: Half
  seq: Half = 0
  wordCount = 0
  wordBytes = 0
  lengthDigits = 0
  readonly #reader: Reader

  /** @param firstMs of the block's first entry */
  constructor(bytes: Buffer, at: number, firstMs: Half) {
    this.#reader = new Reader(bytes, at, bytes.length)
    this.ms = firstMs
  }

  /** Moves to the next entry, which must exist. */
  next(): void {
    const reader = this.#reader
    this.ms = sum(this.ms, reader.varint())
    this.seq = reader.varint()
    this.wordCount = reader.count()
    this.wordBytes = reader.count()
    this.lengthDigits = reader.count()
  }
}
