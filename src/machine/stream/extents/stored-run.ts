// The blocks that a stream has in one extent. The file never changes, so the run notes what the stream has lost of it.
//
//   run := extent (extent.ts), varint head, end, blocks, entries and bytes, first and last ID,
//          u8 1 if deletions follow (deletions.ts)
//
// A block with deleted entries is read as if they had been removed in memory. So no command can tell the difference.

import type { Reader, Writer } from '../../../base/bytes.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import { type Block, BlockCursor, bytesOf, type EntryOutline, withoutEntries } from '../block.ts'
import type { Run } from '../blocks.ts'
import { compareIds, type Half, type StreamId } from '../stream-id.ts'
import { Deletions } from './deletions.ts'
import { type Extent, readFacts, writeFacts } from './extent.ts'
import type { ExtentIndex } from './extent-file.ts'
import type { ExtentTable } from './extent-table.ts'

/** Approximate memory of a run with its extent. */
const RUN_BYTES = 512

type Fields = Pick<Run, 'head' | 'end' | 'count' | 'length' | 'bytes' | 'first' | 'limit'>

/** The block with deletions that was read last. Commands often come back to it, entry by entry. */
let recent: { run: StoredRun; i: number; block: Block } | null = null

export class StoredRun implements Run {
  readonly table: ExtentTable
  readonly extent: Extent
  head: number
  end: number
  count: number
  length: number
  bytes: number
  first: StreamId
  limit: StreamId
  #deletions: Deletions | null
  /** A fork has the same deletions, so they are copied before a change. */
  #isShared = false

  constructor(table: ExtentTable, extent: Extent, fields: Fields, deletions: Deletions | null) {
    this.table = table
    this.extent = extent
    this.head = fields.head
    this.end = fields.end
    this.count = fields.count
    this.length = fields.length
    this.bytes = fields.bytes
    this.first = fields.first
    this.limit = fields.limit
    this.#deletions = deletions
    extent.noteIds(fields.first, fields.limit)
  }

  static read(reader: Reader, table: ExtentTable): StoredRun {
    const extent = table.adopt(readFacts(reader))
    const fields = {
      head: reader.count(),
      end: reader.count(),
      count: reader.count(),
      length: reader.count(),
      bytes: reader.count(),
      first: readId(reader),
      limit: readId(reader),
    }
    return new StoredRun(
      table,
      extent,
      fields,
      reader.u8() === 1 ? Deletions.read(reader, extent) : null,
    )
  }

  write(writer: Writer): void {
    writeFacts(writer, this.extent)
    for (const value of [this.head, this.end, this.count, this.length, this.bytes])
      writer.varint(value)
    writeId(writer, this.first)
    writeId(writer, this.limit)
    writer.u8(Number(this.#deletions !== null))
    this.#deletions?.write(writer)
  }

  get memoryBytes(): number {
    return RUN_BYTES + (this.#deletions?.memoryBytes ?? 0)
  }

  get hasDeletions(): boolean {
    return this.#deletions !== null
  }

  get #index(): ExtentIndex {
    return this.table.index(this.extent)
  }

  fork(): StoredRun {
    const fork = new StoredRun(this.table, this.extent, this, this.#deletions)
    this.#isShared = true
    fork.#isShared = true
    return fork
  }

  countAt(i: number, index = this.#index): number {
    return index.entriesBefore(i + 1) - index.entriesBefore(i) - (this.#deletions?.entries[i] ?? 0)
  }

  bytesAt(i: number, index = this.#index): number {
    return index.offsetAt(i + 1) - index.offsetAt(i) - (this.#deletions?.bytes[i] ?? 0)
  }

  boundsAt(i: number): readonly [StreamId, StreamId] {
    const index = this.#index
    return [index.first(i), index.last(i)]
  }

  endsBefore(i: number, id: StreamId): boolean {
    if (compareIds(this.#index.last(i), id) < 0) return true
    return this.isEdited(i) && compareIds(this.at(i).last, id) < 0
  }

  next(i: number): number {
    let next = i + 1
    while (next < this.end && this.#isGone(next)) next += 1
    return next
  }

  previous(i: number): number {
    let previous = i - 1
    while (previous >= this.head && this.#isGone(previous)) previous -= 1
    return previous
  }

  find(ms: Half, seq: Half): number {
    const i = this.#index.find(ms, seq)
    return i <= this.head ? this.head : Math.min(this.end, this.next(i - 1))
  }

  countFrom(i: number): number {
    const index = this.#index
    let count = index.entriesBefore(this.end) - index.entriesBefore(i)
    for (const deleted of this.#deletions?.entries.subarray(i, this.end) ?? []) count -= deleted
    return count
  }

  at(i: number): Block {
    if (recent?.run === this && recent.i === i) return recent.block
    const index = this.#index
    const whole = this.table.block(this.extent, index, i)
    if (!this.isEdited(i)) return whole
    const spans: number[] = []
    const cursor = new BlockCursor()
    cursor.open(whole)
    for (let entry = index.entriesBefore(i); cursor.next(); entry += 1)
      if (this.#deletions?.has(entry)) spans.push(cursor.at, cursor.end)
    recent = { run: this, i, block: withoutEntries(whole, spans) }
    return recent.block
  }

  /** Visits the entries of block i without reading it. The extent must have outlines. @returns false: `visit` did */
  outline(i: number, visit: (entry: EntryOutline) => boolean): boolean {
    const index = this.#index
    const cursor = index.outline(i)
    const end = index.entriesBefore(i + 1)
    for (let entry = index.entriesBefore(i); entry < end; entry += 1) {
      cursor.next()
      if (this.#deletions?.has(entry) !== true && !visit(cursor)) return false
    }
    return true
  }

  set(i: number, block: Block): void {
    const index = this.#index
    if (block.count === this.countAt(i, index)) return
    const deletions = this.#subtract(
      i,
      this.countAt(i) - block.count,
      this.bytesAt(i) - bytesOf(block),
    )
    const [all, kept] = [new BlockCursor(), new BlockCursor()]
    all.open(this.table.block(this.extent, index, i))
    kept.open(block)
    kept.next()
    for (let entry = index.entriesBefore(i); all.next(); entry += 1) {
      if (all.ms === kept.ms && all.seq === kept.seq) kept.next()
      else deletions.add(entry)
    }
    if (i === this.head) this.first = block.first
    recent = { run: this, i, block }
  }

  remove(i: number): void {
    this.#remove(i)
    this.#findFirst()
  }

  replaceFront(end: number, kept: readonly Block[]): void {
    let next = 0
    for (let i = this.head; i < end; i = this.next(i)) {
      const block = kept[next]
      if (block === undefined || compareIds(block.first, this.#index.last(i)) > 0) this.#remove(i)
      else {
        this.set(i, block)
        next += 1
      }
    }
    this.#findFirst()
  }

  /** Removes all blocks. */
  clear(): void {
    this.head = this.end
    this.count = 0
    this.length = 0
    this.bytes = 0
  }

  /** Removes the last block, and returns it. */
  pop(): Block {
    const i = this.previous(this.end)
    const block = this.at(i)
    this.#remove(i)
    this.end = i
    if (this.count > 0) this.limit = this.#index.last(i - 1)
    return block
  }

  #remove(i: number): void {
    const [entries, bytes] = [this.countAt(i), this.bytesAt(i)]
    this.count -= 1
    if (i !== this.head) {
      this.#subtract(i, entries, bytes)
      return
    }
    // Trims remove whole blocks at the front, and need no bitmap.
    this.length -= entries
    this.bytes -= bytes
    this.head = this.next(i)
  }

  #subtract(i: number, entries: number, bytes: number): Deletions {
    if (this.#isShared) this.#deletions = this.#deletions?.copy() ?? null
    this.#isShared = false
    this.#deletions ??= Deletions.none(this.extent)
    const deletions = this.#deletions
    deletions.entries[i] = (deletions.entries[i] as number) + entries
    deletions.bytes[i] = (deletions.bytes[i] as number) + bytes
    this.length -= entries
    this.bytes -= bytes
    return deletions
  }

  #findFirst(): void {
    const { head, count } = this
    if (count > 0 && this.#index.find(this.first.ms, this.first.seq) < head)
      this.first = this.isEdited(head) ? this.at(head).first : this.#index.first(head)
  }

  isEdited(i: number): boolean {
    return (this.#deletions?.entries[i] ?? 0) > 0
  }

  #isGone(i: number): boolean {
    return this.isEdited(i) && this.countAt(i) === 0
  }
}
