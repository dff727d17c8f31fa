// A block: consecutive entries of one stream, encoded in one buffer.
//
//   names  := varint count, count x word      (the field names of the first entry)
//   entry  := varint ms - base.ms
//             varint seq - base.seq if the times are equal, else seq
//             varint shape: 0, the fields have those names and only values follow;
//                           n, n pairs follow, field and value in turn
//             words
//   word   := varint length, bytes
//
// Most entries of a stream have the same field names, so a block stores them once, as Redis' listpacks do.
//
// Several Blocks may share one buffer. The stream's last block grows by writing after `end`, which the
// others do not read. Removing entries creates a new Block, which shares the buffer if possible. So
// snapshots and replies can keep references to the bytes.

import type { Argv } from '../../base/argv.ts'
import type { ByteCopier } from '../../base/byte-copier.ts'
import { Reader, readVarint, varintEnd, writeVarint } from '../../base/bytes.ts'
import { type IdSeries, SERIES_MIN, SERIES_SEQ_END } from '../../base/id-series.ts'
import { digitsOf, LOOP_BYTES_MAX } from '../list/element.ts'
import { HALF_MAX, type Half, half, type StreamId } from './stream-id.ts'

/** Most bytes before an entry's words: two halves of an ID, and the shape. */
const ENTRY_HEAD_BYTES_MAX = 10 + 10 + 5
const WORD_HEAD_BYTES_MAX = 5
const NO_BYTES = Buffer.alloc(0)

export class Block {
  bytes: Buffer
  /** The ID of the block's original first entry. Other IDs are relative to it. */
  readonly baseMs: Half
  readonly baseSeq: Half
  /** Where the first entry begins. The names are at 0, before `namesEnd`. */
  readonly start: number
  readonly namesEnd: number
  end: number
  count: number
  readonly firstMs: Half
  readonly firstSeq: Half
  /** V8 changes a number in place only if the field has never been undefined. */
  lastMs: Half = 0
  lastSeq: Half

  constructor(
    bytes: Buffer,
    base: StreamId,
    namesEnd: number,
    start: number,
    end: number,
    count: number,
    first: StreamId,
    last: StreamId,
  ) {
    this.bytes = bytes
    this.baseMs = base.ms
    this.baseSeq = base.seq
    this.namesEnd = namesEnd
    this.start = start
    this.end = end
    this.count = count
    this.firstMs = first.ms
    this.firstSeq = first.seq
    this.lastMs = last.ms
    this.lastSeq = last.seq
  }

  /** The block as it is now. It does not see entries that are added later. */
  frozen(): Block {
    const { bytes, base, namesEnd, start, end, count, first, last } = this
    return new Block(bytes, base, namesEnd, start, end, count, first, last)
  }

  get base(): StreamId {
    return { ms: this.baseMs, seq: this.baseSeq }
  }

  get first(): StreamId {
    return { ms: this.firstMs, seq: this.firstSeq }
  }

  get last(): StreamId {
    return { ms: this.lastMs, seq: this.lastSeq }
  }
}

/** Encoded bytes of a block's names and entries: the same on every replica. */
export function bytesOf({ namesEnd, start, end }: Block): number {
  return namesEnd + end - start
}

/** The distance between two halves, `high` not below `low`. */
export function distance(high: Half, low: Half): Half {
  if (typeof high === 'number' && typeof low === 'number') return high - low
  return half(BigInt(high) - BigInt(low))
}

export function sum(a: Half, b: Half): Half {
  if (typeof a === 'number' && typeof b === 'number') {
    const value = a + b
    if (value <= Number.MAX_SAFE_INTEGER) return value
  }
  return half(BigInt(a) + BigInt(b))
}

/** Whether a-b comes before c-d. */
export function isBefore(ms: Half, seq: Half, otherMs: Half, otherSeq: Half): boolean {
  return ms === otherMs ? seq < otherSeq : ms < otherMs
}

/** End position of the last `readLength`. */
let lengthEnd = 0

/** A varint below 2^31. */
function readLength(bytes: Uint8Array, at: number): number {
  let byte = bytes[at] as number
  if (byte < 0x80) {
    lengthEnd = at + 1
    return byte
  }
  let value = byte & 0x7f
  let position = at + 1
  for (let shift = 7; ; shift += 7) {
    byte = bytes[position] as number
    position += 1
    value |= (byte & 0x7f) << shift
    if (byte < 0x80) break
  }
  lengthEnd = position
  return value
}

function writeWord(target: Buffer, at: number, source: Buffer, from: number, to: number): number {
  const length = to - from
  let position = at
  if (length < 0x80) {
    target[position] = length
    position += 1
  } else {
    position = writeVarint(target, position, length)
  }
  if (length > LOOP_BYTES_MAX) {
    source.copy(target, position, from, to)
  } else {
    for (let i = 0; i < length; i += 1) target[position + i] = source[from + i] as number
  }
  return position + length
}

/** Whether the fields from word `first` on have the block's names. */
export function hasSameNames(block: Block, argv: Argv, first: number): boolean {
  const bytes = block.bytes
  const pairs = (argv.count - first) >> 1
  if (readLength(bytes, 0) !== pairs) return false
  const words = argv.buffer
  let at = lengthEnd
  for (let i = first; i < argv.count; i += 2) {
    const from = argv.from(i)
    const length = argv.to(i) - from
    if (readLength(bytes, at) !== length) return false
    at = lengthEnd
    for (let k = 0; k < length; k += 1) if (bytes[at + k] !== words[from + k]) return false
    at += length
  }
  return true
}

/** Most bytes of an entry with the fields from word `first` on. */
export function entryBytesMax(argv: Argv, first: number, sameNames: boolean): number {
  let bytes = ENTRY_HEAD_BYTES_MAX
  for (let i = sameNames ? first + 1 : first; i < argv.count; i += sameNames ? 2 : 1)
    bytes += argv.length(i) + WORD_HEAD_BYTES_MAX
  return bytes
}

/** Most bytes of the block's names, if they are those of the fields from word `first` on. */
export function namesBytesMax(argv: Argv, first: number): number {
  let bytes = WORD_HEAD_BYTES_MAX
  for (let i = first; i < argv.count; i += 2) bytes += argv.length(i) + WORD_HEAD_BYTES_MAX
  return bytes
}

/** Writes the block's names. @returns their end */
export function writeNames(bytes: Buffer, argv: Argv, first: number): number {
  let at = writeVarint(bytes, 0, (argv.count - first) >> 1)
  for (let i = first; i < argv.count; i += 2)
    at = writeWord(bytes, at, argv.buffer, argv.from(i), argv.to(i))
  return at
}

/** Adds an entry at the end. There must be room for it (`entryBytesMax`). */
export function appendEntry(
  block: Block,
  id: StreamId,
  argv: Argv,
  first: number,
  sameNames: boolean,
): void {
  const bytes = block.bytes
  const sameTime = id.ms === block.baseMs
  let at = writeVarint(bytes, block.end, sameTime ? 0 : distance(id.ms, block.baseMs))
  at = writeVarint(bytes, at, sameTime ? distance(id.seq, block.baseSeq) : id.seq)
  if (sameNames) {
    bytes[at] = 0
    at += 1
    for (let i = first + 1; i < argv.count; i += 2)
      at = writeWord(bytes, at, argv.buffer, argv.from(i), argv.to(i))
  } else {
    at = writeVarint(bytes, at, (argv.count - first) >> 1)
    for (let i = first; i < argv.count; i += 1)
      at = writeWord(bytes, at, argv.buffer, argv.from(i), argv.to(i))
  }
  block.end = at
  block.count += 1
  block.lastMs = id.ms
  block.lastSeq = id.seq
}

/** Entries without IDs, each from its shape on. They lie in the buffer of `entry`, and have its names. */
export type PackedRun = {
  readonly entry: Argv
  readonly firstField: number
  position: number
  readonly end: number
}

/**
 * Adds entries of `run` under the IDs after the block's last, whose sequence must stay an exact number.
 *
 * @param endMax an entry is added only if `entryBytesMax` does not take the block beyond this position
 * @returns how many it has added
 */
export function appendPacked(
  block: Block,
  run: PackedRun,
  countMax: number,
  endMax: number,
  copier: ByteCopier,
): number {
  if (!hasSameNames(block, run.entry, run.firstField)) return 0
  const source = run.entry.buffer
  const { bytes } = block
  const pairs = readLength(bytes, 0)
  const delta = distance(block.lastMs, block.baseMs)
  const lastSeq = block.lastSeq as number
  const seq = delta === 0 ? lastSeq - (block.baseSeq as number) : lastSeq
  let { position } = run
  let { end } = block
  let count = 0
  while (count < countMax && position < run.end && source[position] === 0) {
    let next = position + 1
    let bytesMax = ENTRY_HEAD_BYTES_MAX
    for (let i = 0; i < pairs; i += 1) {
      const length = readLength(source, next)
      next = lengthEnd + length
      bytesMax += length + WORD_HEAD_BYTES_MAX
    }
    if (end + bytesMax > endMax) break
    count += 1
    end = writeVarint(bytes, writeVarint(bytes, end, delta), seq + count)
    copier.copy(source, position, next, bytes, end)
    end += next - position
    position = next
  }
  run.position = position
  block.end = end
  block.count += count
  block.lastSeq = lastSeq + count
  return count
}

/** The ID of an entry, and what decides the size of its reply. */
export type EntryOutline = Pick<
  BlockCursor,
  'ms' | 'seq' | 'wordCount' | 'wordBytes' | 'lengthDigits'
>

/** Neighbours in a block whose IDs are a series, and whose fields have the block's names. */
export type BlockSlice = IdSeries & {
  readonly bytes: Buffer
  /** Begin and end of each name in `bytes`. */
  readonly names: readonly number[]
  /** Where the first entry begins, and where the last one begins and ends. */
  readonly from: number
  readonly lastAt: number
  readonly to: number
  /** These are the sums of the entries' outlines. */
  readonly wordBytes: number
  readonly lengthDigits: number
}

/** The `bounds` of each entry of `slice`. */
export function boundsIn({ bytes, names, from, to }: BlockSlice): number[][] {
  const all: number[][] = []
  for (let at = from; at < to;) {
    readVarint(bytes, at)
    readVarint(bytes, varintEnd)
    const bounds = namedBounds(bytes, varintEnd + 1, names)
    at = bounds[bounds.length - 1] as number
    all.push(bounds)
  }
  return all
}

/** The bounds of an entry that has the block's `names`, and whose values begin at `from`. */
function namedBounds(bytes: Buffer, from: number, names: readonly number[]): number[] {
  const bounds: number[] = new Array(names.length * 2)
  for (let i = 0, position = from; i < names.length; i += 2) {
    const length = readLength(bytes, position)
    position = lengthEnd + length
    bounds[i * 2] = names[i] as number
    bounds[i * 2 + 1] = names[i + 1] as number
    bounds[i * 2 + 2] = lengthEnd
    bounds[i * 2 + 3] = position
  }
  return bounds
}

/** Visits the entries of a block. A Cursor can be reused for other blocks. */
export class BlockCursor {
  /** ID of the current entry. */
  ms: Half = 0
  seq: Half = 0
  /** Begin and end of the current entry. */
  at = 0
  end = 0
  #block: Block | null = null
  #bytes: Buffer = NO_BYTES
  #limit = 0
  #baseMs: Half = 0
  #baseSeq: Half = 0
  #namePairs = 0
  #nameWords = 0
  #shape = 0
  #words = 0
  /** Bytes of the words of the current entry that are not among the block's names. */
  #wordBytes = 0
  /** Bounds of the names. Computed when first needed. */
  #names: number[] | null = null
  /** No entry before `#markAt` is after the ID of the last `skipTo`. -1: there was none in this block. */
  #markAt = -1
  #markMs: Half = 0
  #markSeq: Half = 0

  /** Moves before the first entry of `block`. */
  open(block: Block): void {
    this.#block = block
    this.at = -1
    this.#bytes = block.bytes
    this.#baseMs = block.baseMs
    this.#baseSeq = block.baseSeq
    this.#namePairs = readLength(block.bytes, 0)
    this.#nameWords = lengthEnd
    this.#names = null
    this.#markAt = -1
    this.#limit = block.end
    this.end = block.start
  }

  /** The block that it is in, or null. */
  get block(): Block | null {
    return this.#block
  }

  /** Leaves its block, which is removed or replaced, so that its memory can be freed. */
  close(): void {
    this.#block = null
    this.#bytes = NO_BYTES
  }

  /** Whether the cursor is in `block`, at or before ms-seq. If so, it also sees entries that were added since. */
  resume(block: Block, ms: Half, seq: Half): boolean {
    if (this.#block !== block || this.at < 0 || isBefore(ms, seq, this.ms, this.seq)) return false
    this.#limit = block.end
    return true
  }

  /**
   * Moves to the first entry of `block` after ms-seq. Many readers begin at the same ID, so it can go back to where the
   * last one began. @returns false: there is none
   */
  skipTo(block: Block, ms: Half, seq: Half): boolean {
    if (!this.resume(block, ms, seq)) {
      const isMarked = this.#block === block && this.#markAt >= 0
      if (isMarked && !isBefore(ms, seq, this.#markMs, this.#markSeq)) {
        this.#limit = block.end
        this.end = this.#markAt
      } else this.open(block)
    }
    while (this.next()) {
      if (!isBefore(ms, seq, this.ms, this.seq)) continue
      this.#markAt = this.at
      this.#markMs = ms
      this.#markSeq = seq
      return true
    }
    return false
  }

  /** Moves to the entry that begins at `at`. */
  seek(at: number): void {
    this.end = at
    this.next()
  }

  /** Moves to the next entry. @returns false: there is none */
  next(): boolean {
    if (this.end >= this.#limit) return false
    const bytes = this.#bytes
    this.at = this.end
    const delta = readVarint(bytes, this.at)
    const seq = readVarint(bytes, varintEnd)
    this.ms = delta === 0 ? this.#baseMs : sum(this.#baseMs, delta)
    this.seq = delta === 0 ? sum(this.#baseSeq, seq) : seq
    this.#shape = readLength(bytes, varintEnd)
    this.#words = lengthEnd
    let position = lengthEnd
    let wordBytes = 0
    const words = this.#shape === 0 ? this.#namePairs : this.#shape * 2
    for (let i = 0; i < words; i += 1) {
      const length = readLength(bytes, position)
      wordBytes += length
      position = lengthEnd + length
    }
    this.#wordBytes = wordBytes
    this.end = position
    return true
  }

  /** The longest slice of `least` to `most` entries that begins with the current one, or null. */
  slice(most: number, least = SERIES_MIN): BlockSlice | null {
    const { ms, seq, at: from } = this
    const limit = this.#limit
    if (most < least || (least > 1 && this.end === limit)) return null
    if (typeof ms !== 'number' || typeof seq !== 'number') return null
    const bytes = this.#bytes
    const pairs = this.#namePairs
    const delta = readVarint(bytes, from)
    const written = readVarint(bytes, varintEnd) as number
    const countMax = Math.min(most, SERIES_SEQ_END - seq)
    let count = 0
    let lastAt = from
    let to = from
    let wordBytes = 0
    let lengthDigits = 0
    for (; count < countMax && to < limit; count += 1) {
      if (readVarint(bytes, to) !== delta || readVarint(bytes, varintEnd) !== written + count) break
      if (bytes[varintEnd] !== 0) break
      lastAt = to
      to = varintEnd + 1
      for (let i = 0; i < pairs; i += 1) {
        const length = readLength(bytes, to)
        to = lengthEnd + length
        wordBytes += length
        lengthDigits += digitsOf(length)
      }
    }
    if (count < least) return null
    const names = this.#nameBounds()
    for (let i = 0; i < names.length; i += 2) {
      const length = (names[i + 1] as number) - (names[i] as number)
      wordBytes += count * length
      lengthDigits += count * digitsOf(length)
    }
    return { ms, seq, count, bytes, names, from, lastAt, to, wordBytes, lengthDigits }
  }

  /** The block's bytes, into which `bounds` point. */
  get bytes(): Buffer {
    return this.#bytes
  }

  /** Where the words of the current entry begin; -1: it has names of its own. */
  get valuesAt(): number {
    return this.#shape === 0 ? this.#words : -1
  }

  /** Number of fields and values of the current entry. */
  get wordCount(): number {
    return (this.#shape === 0 ? this.#namePairs : this.#shape) * 2
  }

  /** Bytes of the fields and values of the current entry. */
  get wordBytes(): number {
    if (this.#shape !== 0) return this.#wordBytes
    const names = this.#nameBounds()
    let bytes = this.#wordBytes
    for (let i = 0; i < names.length; i += 2)
      bytes += (names[i + 1] as number) - (names[i] as number)
    return bytes
  }

  /** Decimal digits of the lengths of the fields and values of the current entry. */
  get lengthDigits(): number {
    const bounds = this.bounds()
    let digits = 0
    for (let i = 0; i < bounds.length; i += 2)
      digits += digitsOf((bounds[i + 1] as number) - (bounds[i] as number))
    return digits
  }

  /** Begin and end of each field and value of the current entry in the block's bytes. */
  bounds(): number[] {
    const bytes = this.#bytes
    let position = this.#words
    if (this.#shape === 0) return namedBounds(bytes, position, this.#nameBounds())
    const bounds: number[] = new Array(this.#shape * 4)
    for (let i = 0; i < this.#shape * 2; i += 1) {
      const length = readLength(bytes, position)
      bounds[i * 2] = lengthEnd
      position = lengthEnd + length
      bounds[i * 2 + 1] = position
    }
    return bounds
  }

  #nameBounds(): number[] {
    if (this.#names !== null) return this.#names
    const bounds: number[] = []
    let position = this.#nameWords
    for (let i = 0; i < this.#namePairs; i += 1) {
      const length = readLength(this.#bytes, position)
      bounds.push(lengthEnd, lengthEnd + length)
      position = lengthEnd + length
    }
    this.#names = bounds
    return bounds
  }
}

/** The block without its first `count` entries. It must have more. Shares the buffer. */
export function withoutFirst(block: Block, count: number): Block {
  const cursor = new BlockCursor()
  cursor.open(block)
  for (let i = 0; i <= count; i += 1) cursor.next()
  const { bytes, base, namesEnd, end, last } = block
  const first = { ms: cursor.ms, seq: cursor.seq }
  return new Block(bytes, base, namesEnd, cursor.at, end, block.count - count, first, last)
}

/** The block without the entries of `slice` but its last. @param from where they begin in this copy of the block */
export function withLastOf(block: Block, slice: BlockSlice, from: number): Block {
  const { ms, seq, count } = slice
  const lastAt = from + slice.lastAt - slice.from
  if (from !== block.start) return withoutEntries(block, [from, lastAt], count - 1)
  const { bytes, base, namesEnd, end, last } = block
  const first = { ms, seq: seq + count - 1 }
  return new Block(bytes, base, namesEnd, lastAt, end, block.count - count + 1, first, last)
}

/** The entries of the block up to `id`, in a new buffer. It must have one. */
export function upTo(block: Block, id: StreamId): Block {
  const { bytes, base, namesEnd, start, first } = block
  const front = new Block(bytes, base, namesEnd, start, start, 0, first, first)
  const cursor = new BlockCursor()
  cursor.open(block)
  while (cursor.next() && !isBefore(id.ms, id.seq, cursor.ms, cursor.seq)) {
    front.end = cursor.end
    front.count += 1
    front.lastMs = cursor.ms
    front.lastSeq = cursor.seq
  }
  return compacted(front)
}

/**
 * The block without some of its entries, in a new buffer. At least one must remain.
 *
 * @param spans begin and end of each removed piece, in order
 * @param count the entries in them
 */
export function withoutEntries(
  block: Block,
  spans: readonly number[],
  count = spans.length / 2,
): Block {
  let removed = 0
  for (let i = 0; i < spans.length; i += 2)
    removed += (spans[i + 1] as number) - (spans[i] as number)
  const head = block.namesEnd
  const bytes = Buffer.allocUnsafeSlow(head + block.end - block.start - removed)
  block.bytes.copy(bytes, 0, 0, head)
  let from = block.start
  let to = head
  for (let i = 0; i < spans.length; i += 2) {
    to += block.bytes.copy(bytes, to, from, spans[i] as number)
    from = spans[i + 1] as number
  }
  block.bytes.copy(bytes, to, from, block.end)
  return measured(bytes, block.base, head, block.count - count)
}

/** The block with other words for the entry `id`, which is from `at` to `end`, in a new buffer. */
export function withEntry(block: Block, at: number, end: number, id: StreamId, argv: Argv): Block {
  const { bytes, base, namesEnd, start } = block
  const sameNames = hasSameNames(block, argv, 0)
  const entry = Buffer.allocUnsafe(entryBytesMax(argv, 0, sameNames))
  const alone = new Block(entry, base, 0, 0, 0, 0, id, id)
  appendEntry(alone, id, argv, 0, sameNames)
  const all = Buffer.allocUnsafeSlow(namesEnd + (at - start) + alone.end + (block.end - end))
  let to = bytes.copy(all, 0, 0, namesEnd)
  to += bytes.copy(all, to, start, at)
  to += entry.copy(all, to, 0, alone.end)
  bytes.copy(all, to, end, block.end)
  return new Block(all, base, namesEnd, namesEnd, all.length, block.count, block.first, block.last)
}

/** A copy of the block in a buffer of `capacity` bytes, without the space of trimmed entries. */
export function moved(block: Block, capacity: number): Block {
  const { base, namesEnd, start, end, count, first, last } = block
  const bytes = Buffer.allocUnsafeSlow(capacity)
  block.bytes.copy(bytes, 0, 0, namesEnd)
  block.bytes.copy(bytes, namesEnd, start, end)
  return new Block(bytes, base, namesEnd, namesEnd, namesEnd + end - start, count, first, last)
}

/** A copy of the block in a buffer of just its size. */
export function compacted(block: Block): Block {
  return moved(block, bytesOf(block))
}

/** A Block of `bytes`. Reads all entries to find the first and last ID. */
export function measured(bytes: Buffer, base: StreamId, namesEnd: number, count: number): Block {
  const block = new Block(bytes, base, namesEnd, namesEnd, bytes.length, count, base, base)
  const cursor = new BlockCursor()
  cursor.open(block)
  cursor.next()
  const first = { ms: cursor.ms, seq: cursor.seq }
  let more = true
  while (more) more = cursor.next()
  const last = { ms: cursor.ms, seq: cursor.seq }
  return new Block(bytes, base, namesEnd, namesEnd, bytes.length, count, first, last)
}

/** Limit for blocks from clients' dumps. It bounds the time of commands on one block. */
const ENTRIES_LIMIT = 65_536

/** As `measured`, for bytes from a client. null: they are not a valid block. */
export function checked(
  bytes: Buffer,
  base: StreamId,
  namesEnd: number,
  count: number,
): Block | null {
  const reader = new Reader(bytes, 0, bytes.length, true)
  const names = reader.things(1)
  skipWords(reader, names)
  if (names === 0 || reader.at !== namesEnd || count < 1 || count > ENTRIES_LIMIT) return null
  let first = base
  let last = base
  for (let i = 0; i < count; i += 1) {
    const delta = reader.varint()
    const seq = reader.varint()
    const id = {
      ms: delta === 0 ? base.ms : sum(base.ms, delta),
      seq: delta === 0 ? sum(base.seq, seq) : seq,
    }
    const shape = reader.things(2)
    skipWords(reader, shape === 0 ? names : shape * 2)
    if (reader.flaw !== null || id.ms > HALF_MAX || id.seq > HALF_MAX) return null
    if (i === 0) first = id
    else if (!isBefore(last.ms, last.seq, id.ms, id.seq)) return null
    last = id
  }
  if (reader.left > 0) return null
  return new Block(bytes, base, namesEnd, namesEnd, bytes.length, count, first, last)
}

function skipWords(reader: Reader, count: number): void {
  for (let left = count; left > 0 && reader.flaw === null; left -= 1) reader.skip(reader.count())
}
