// The file of an extent: consecutive blocks of one stream, and their index. Little-endian.
//
//   header  "SLOTEXT", u8 version, u32 bytes of the file, u32 blocks, u32 entries, u32 bytes of the index,
//           u32 checksum
//   blocks  back to back, each as names and entries (block.ts)
//   index   for each block: base, first and last ID as two u64 each,
//           u32 offset, u32 bytes of its names, u32 entries before it, u32 CRC-32C of the block,
//           u32 offset of its outline among the outlines; then the outlines (outline.ts), unless the entries are small
//
// The state has the checksum of the index, and the index has those of the blocks. So nothing that a disk or a peer
// returns is believed without the state's word. The file names no key, shard or node: all replicas write the same one.

import { Writer } from '../../../base/bytes.ts'
import { crc32c } from '../../../base/crc32c.ts'
import { Block, bytesOf } from '../block.ts'
import { type Half, half, type StreamId } from '../stream-id.ts'
import { OutlineCursor, writeOutline } from './outline.ts'

/** What the state knows of a file. */
export type FileFacts = {
  readonly size: number
  readonly blocks: number
  readonly entries: number
  readonly indexBytes: number
  /** CRC-32C of the index. */
  readonly checksum: number
}

const MAGIC = Buffer.from('SLOTEXT\x01', 'latin1')
const HEADER_BYTES = MAGIC.length + 20
const ROW_BYTES = 68
const ROW = {
  base: 0,
  first: 16,
  last: 32,
  offset: 48,
  names: 52,
  before: 56,
  checksum: 60,
  outline: 64,
}
/** Entries that are smaller on average are as cheap to read as an outline. It decides the bytes of the file. */
const OUTLINED_BYTES_MIN = 256
const TWO_32 = 0x1_0000_0000
/** The high word of a half that is no safe integer any more. */
const UNSAFE_HIGH = 2 ** 21

function headerOf({ size, blocks, entries, indexBytes, checksum }: FileFacts): Buffer {
  const header = Buffer.alloc(HEADER_BYTES)
  let at = MAGIC.copy(header)
  for (const value of [size, blocks, entries, indexBytes, checksum])
    at = header.writeUInt32LE(value, at)
  return header
}

function writeHalf(bytes: Buffer, at: number, value: Half): void {
  if (typeof value === 'bigint') bytes.writeBigUInt64LE(value, at)
  else bytes.writeUInt32LE(Math.floor(value / TWO_32), bytes.writeUInt32LE(value % TWO_32, at))
}

function readHalf(view: DataView, at: number): Half {
  const high = view.getUint32(at + 4, true)
  return high < UNSAFE_HIGH
    ? high * TWO_32 + view.getUint32(at, true)
    : half(view.getBigUint64(at, true))
}

/** Where the index begins, and the blocks end. */
export function indexOffset({ size, indexBytes }: FileFacts): number {
  return size - indexBytes
}

export function hasOutlines({ blocks, indexBytes }: FileFacts): boolean {
  return indexBytes > blocks * ROW_BYTES
}

/** @returns them back to back, and where each begins */
function outlinesOf(
  blocks: readonly Block[],
  bytes: number,
): { all: Uint8Array; starts: number[] } {
  const writer = new Writer()
  const starts: number[] = []
  const entries = blocks.reduce((sum, { count }) => sum + count, 0)
  for (const block of bytes >= entries * OUTLINED_BYTES_MIN ? blocks : []) {
    starts.push(writer.length)
    writeOutline(writer, block)
  }
  return { all: writer.take(), starts }
}

export function encodeFile(blocks: readonly Block[]): { facts: FileFacts; file: Buffer } {
  const bytes = blocks.reduce((sum, block) => sum + bytesOf(block), 0)
  const outlines = outlinesOf(blocks, bytes)
  const indexBytes = blocks.length * ROW_BYTES + outlines.all.length
  const size = HEADER_BYTES + bytes + indexBytes
  const file = Buffer.allocUnsafeSlow(size)
  const index = file.subarray(size - indexBytes)
  index.set(outlines.all, blocks.length * ROW_BYTES)
  let offset = HEADER_BYTES
  let entries = 0
  for (const [i, block] of blocks.entries()) {
    const row = i * ROW_BYTES
    let end = offset + block.bytes.copy(file, offset, 0, block.namesEnd)
    end += block.bytes.copy(file, end, block.start, block.end)
    for (const field of ['base', 'first', 'last'] as const) {
      writeHalf(index, row + ROW[field], block[field].ms)
      writeHalf(index, row + ROW[field] + 8, block[field].seq)
    }
    index.writeUInt32LE(offset, row + ROW.offset)
    index.writeUInt32LE(block.namesEnd, row + ROW.names)
    index.writeUInt32LE(entries, row + ROW.before)
    index.writeUInt32LE(crc32c(file.subarray(offset, end)), row + ROW.checksum)
    index.writeUInt32LE(outlines.starts[i] ?? 0, row + ROW.outline)
    offset = end
    entries += block.count
  }
  const facts = { size, blocks: blocks.length, entries, indexBytes, checksum: crc32c(index) }
  headerOf(facts).copy(file)
  return { facts, file }
}

/** Blocks are numbered from 0. Where a method takes a border, it also takes the number after the last block. */
export class ExtentIndex {
  readonly #facts: FileFacts
  readonly #rows: Buffer
  readonly #view: DataView

  private constructor(facts: FileFacts, rows: Buffer) {
    this.#facts = facts
    this.#rows = rows
    this.#view = new DataView(rows.buffer, rows.byteOffset, rows.length)
  }

  /** @param rows the file from `indexOffset` on @returns null: they are damaged */
  static of(facts: FileFacts, rows: Buffer): ExtentIndex | null {
    const isSound = rows.length === facts.indexBytes && crc32c(rows) === facts.checksum
    return isSound ? new ExtentIndex(facts, rows) : null
  }

  offsetAt(border: number): number {
    const facts = this.#facts
    return border === facts.blocks ? indexOffset(facts) : this.#word(border, ROW.offset)
  }

  entriesBefore(border: number): number {
    return border === this.#facts.blocks ? this.#facts.entries : this.#word(border, ROW.before)
  }

  first(i: number): StreamId {
    return this.#id(i, ROW.first)
  }

  last(i: number): StreamId {
    return this.#id(i, ROW.last)
  }

  /** Before the first entry of block i. The extent must have outlines. */
  outline(i: number): OutlineCursor {
    const at = this.#facts.blocks * ROW_BYTES + this.#word(i, ROW.outline)
    return new OutlineCursor(this.#rows, at, this.first(i).ms)
  }

  /** The first block that ends at or after ms-seq. */
  find(ms: Half, seq: Half): number {
    return this.#search(i => {
      const at = i * ROW_BYTES + ROW.last
      const lastMs = readHalf(this.#view, at)
      return lastMs === ms ? readHalf(this.#view, at + 8) < seq : lastMs < ms
    })
  }

  /** The first block that begins at or after `offset`. */
  blockFrom(offset: number): number {
    return this.#search(i => this.offsetAt(i) < offset)
  }

  /** Block i, as a view of `bytes`, which are the file from `from` on. Null: it is damaged. */
  blockIn(bytes: Buffer, from: number, i: number): Block | null {
    const [start, end] = [this.offsetAt(i) - from, this.offsetAt(i + 1) - from]
    const own = bytes.subarray(start, end)
    if (end > bytes.length || crc32c(own) !== this.#word(i, ROW.checksum)) return null
    const names = this.#word(i, ROW.names)
    const count = this.entriesBefore(i + 1) - this.entriesBefore(i)
    const base = this.#id(i, ROW.base)
    return new Block(own, base, names, names, own.length, count, this.first(i), this.last(i))
  }

  #search(comesEarlier: (i: number) => boolean): number {
    let low = 0
    for (let high = this.#facts.blocks; low < high;) {
      const middle = (low + high) >>> 1
      if (comesEarlier(middle)) low = middle + 1
      else high = middle
    }
    return low
  }

  #word(i: number, field: number): number {
    return this.#view.getUint32(i * ROW_BYTES + field, true)
  }

  #id(i: number, field: number): StreamId {
    const at = i * ROW_BYTES + field
    return { ms: readHalf(this.#view, at), seq: readHalf(this.#view, at + 8) }
  }
}

/** In place of a block's number: the index, without which no block can be read. */
export const INDEX = -1
/** In place of a block's number: the header, which no command needs. */
export const HEADER = -2

function indexIn(facts: FileFacts, file: Buffer): ExtentIndex | null {
  return ExtentIndex.of(facts, file.subarray(indexOffset(facts), facts.size))
}

/** The damaged parts of a whole file. */
export function flawsOf(facts: FileFacts, file: Buffer): number[] {
  const index = indexIn(facts, file)
  if (index === null) return [INDEX]
  const flaws = headerOf(facts).equals(file.subarray(0, HEADER_BYTES)) ? [] : [HEADER]
  for (let i = 0; i < facts.blocks; i += 1) if (index.blockIn(file, 0, i) === null) flaws.push(i)
  return flaws
}

/** A file made of the sound parts of `copies`. It still has the flaws that all have. Null: none has a sound index. */
export function mended(facts: FileFacts, copies: readonly Buffer[]): Buffer | null {
  const whole = copies.find(copy => flawsOf(facts, copy).length === 0)
  if (whole !== undefined) return whole.subarray(0, facts.size)
  const indexed = copies.find(copy => indexIn(facts, copy) !== null)
  if (indexed === undefined) return null
  const file = Buffer.from(indexed.subarray(0, facts.size))
  const index = indexIn(facts, file) as ExtentIndex
  headerOf(facts).copy(file)
  for (const i of flawsOf(facts, file)) {
    const sound = copies.find(copy => index.blockIn(copy, 0, i) !== null)
    sound?.copy(file, index.offsetAt(i), index.offsetAt(i), index.offsetAt(i + 1))
  }
  return file
}
