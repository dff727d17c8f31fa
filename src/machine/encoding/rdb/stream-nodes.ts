// Turns the nodes of a stream in Redis' format into our blocks (stream/block.ts).
//
//   node   := string of the raw base ID, listpack of ( head, entry x n )
//   head   := count of live entries, count of deleted ones, count of names, name x count, 0
//   entry  := flags, ms - the base's, seq - the base's, value x names | count of fields and ( field, value ) x count,
//             count of the words before
//
// A node becomes a block with the same names, so that `~` trims the same entries on both sides.

import { Writer } from '../../../base/bytes.ts'
import { limits } from '../../../base/limits.ts'
import { distance } from '../../stream/block.ts'
import { BLOCK_BYTES_MAX } from '../../stream/stream.ts'
import { PART_BLOCKS } from '../../stream/stream-cut.ts'
import { compareIds, type Half, half, MIN_ID, type StreamId } from '../../stream/stream-id.ts'
import { writeId } from '../tagged-parts.ts'
import { ListpackCursor } from './packs.ts'
import { type RdbReader, wideAt } from './reader.ts'

export const RAW_ID_BYTES = 16
const DELETED = 1
export const SAME_NAMES = 2
const DAMAGED = 'a node of a stream is damaged'

/** The ID at `at`: two big-endian numbers. */
export function rawIdAt(bytes: Buffer, at: number): StreamId {
  return { ms: wideAt(bytes, at), seq: wideAt(bytes, at + 8) }
}

/** The sum modulo 2^64. */
function plus(base: Half, delta: number | bigint): Half {
  if (typeof base === 'number' && typeof delta === 'number') {
    const sum = base + delta
    if (sum >= 0 && sum <= Number.MAX_SAFE_INTEGER) return sum
  }
  return half(BigInt.asUintN(64, BigInt(base) + BigInt(delta)))
}

export class NodeReader {
  /** Of the entries so far. */
  length = 0
  firstId = MIN_ID
  topId = MIN_ID
  blockCount = 0
  readonly #reader: RdbReader
  readonly #part = new Writer()
  #blocksInPart = 0
  readonly #names = new Writer()
  #nameCount = 0
  readonly #entries = new Writer()
  #base = MIN_ID
  #entryCount = 0

  constructor(reader: RdbReader) {
    this.#reader = reader
  }

  /** Bytes of the blocks that `takePart` would return. */
  get bytes(): number {
    return this.#part.length
  }

  /** The blocks since the last call, as a part of a stream. There must be one. */
  takePart(): Buffer {
    this.#part.patchU32(1, this.#blocksInPart)
    this.#blocksInPart = 0
    return this.#part.take()
  }

  /** Reads the next node. */
  read(): void {
    const reader = this.#reader
    const key = reader.string()
    const pack = new ListpackCursor(reader.packed())
    if (reader.flaw !== null || reader.isSkipping) return
    const flaw = key.length === RAW_ID_BYTES ? this.#readPack(pack, rawIdAt(key, 0)) : DAMAGED
    if (flaw !== null) reader.refuse(flaw)
  }

  #readPack(pack: ListpackCursor, nodeId: StreamId): string | null {
    const live = pack.nextInteger()
    pack.next()
    this.#nameCount = Number(pack.nextInteger())
    if (this.#nameCount < 1) return DAMAGED
    this.#names.clear()
    this.#names.varint(this.#nameCount)
    if (!this.#copy(pack, this.#nameCount, this.#names) || pack.nextInteger() !== 0) return DAMAGED
    const before = this.length
    while (!pack.isAtEnd) {
      const flaw = this.#readEntry(pack, nodeId)
      if (flaw !== null) return flaw
      // Each block repeats the names, so it has at least as many bytes of entries.
      if (this.#entries.length >= Math.max(BLOCK_BYTES_MAX, this.#names.length)) this.#endBlock()
    }
    this.#endBlock()
    return Number(live) === this.length - before ? null : DAMAGED
  }

  #readEntry(pack: ListpackCursor, nodeId: StreamId): string | null {
    const flags = pack.nextInteger()
    const ms = pack.nextInteger()
    const seq = pack.nextInteger()
    if (typeof flags !== 'number' || ms === null || seq === null) return DAMAGED
    const hasSameNames = (flags & SAME_NAMES) !== 0
    const fields = hasSameNames ? this.#nameCount : Number(pack.nextInteger())
    if (fields < 1) return DAMAGED
    const isLive = (flags & DELETED) === 0
    if (isLive) {
      const id = { ms: plus(nodeId.ms, ms), seq: plus(nodeId.seq, seq) }
      if (compareIds(id, this.topId) <= 0) return 'the IDs of a stream do not rise'
      this.#beginEntry(id, hasSameNames ? 0 : fields)
    }
    const words = hasSameNames ? fields : fields * 2
    const isWhole = this.#copy(pack, words, isLive ? this.#entries : null)
    return isWhole && pack.nextInteger() !== null ? null : DAMAGED
  }

  #beginEntry(id: StreamId, shape: number): void {
    if (this.length === 0) this.firstId = id
    if (this.#entryCount === 0) this.#base = id
    const { ms, seq } = this.#base
    this.#entries.varint(distance(id.ms, ms))
    this.#entries.varint(id.ms === ms ? distance(id.seq, seq) : id.seq)
    this.#entries.varint(shape)
    this.#entryCount += 1
    this.length += 1
    this.topId = id
  }

  /** Copies `count` words, or with null skips them. @returns false: there are fewer */
  #copy(pack: ListpackCursor, count: number, target: Writer | null): boolean {
    for (let left = count; left > 0; left -= 1) {
      if (!pack.next()) return false
      if (target === null) continue
      const { integer, bytes, from, to } = pack
      if (integer !== null) {
        target.latin1(String(integer))
        continue
      }
      if (to - from > limits.valueBytesMax) this.#reader.oversized ||= to - from
      target.varint(to - from)
      target.raw(bytes, from, to)
    }
    return true
  }

  #endBlock(): void {
    if (this.#entryCount === 0) return
    const part = this.#part
    const names = this.#names
    const entries = this.#entries
    if (this.#blocksInPart === 0) {
      part.u8(PART_BLOCKS)
      part.u32(0)
    }
    writeId(part, this.#base)
    part.varint(this.#entryCount)
    part.varint(names.length)
    part.varint(entries.length)
    part.raw(names.view(0, names.length))
    part.raw(entries.view(0, entries.length))
    entries.clear()
    this.#entryCount = 0
    this.#blocksInPart += 1
    this.blockCount += 1
  }
}
