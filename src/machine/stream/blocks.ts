// The blocks of a stream, in the order of their entries.
//
// Cuts share the blocks. So the last one, which grows, is replaced by a copy of its object whenever
// another block becomes the last.

import { type Block, BlockCursor, isBefore } from './block.ts'
import { compareIds, type Half, type StreamId } from './stream-id.ts'

/** Dropped blocks at the front before the array is compacted. */
const DROPPED_MAX = 64

/** Visits an entry. @returns false: stop */
export type VisitEntry = (id: StreamId, bytes: Uint8Array, bounds: readonly number[]) => unknown

function bytesOf({ namesEnd, start, end }: Block): number {
  return namesEnd + end - start
}

export class Blocks {
  /** Places before `#head` are null: their blocks were dropped. */
  #blocks: (Block | null)[]
  #head = 0
  /** Bytes of all blocks but the last one, which grows. */
  #sealedBytes = 0

  constructor(blocks: Block[] = []) {
    this.#blocks = blocks
    for (const block of blocks.slice(0, -1)) this.#sealedBytes += bytesOf(block)
  }

  /** Encoded bytes of all entries: the same on every replica. */
  get bytes(): number {
    const last = this.last()
    return this.#sealedBytes + (last === null ? 0 : bytesOf(last))
  }

  /** How many entries the oldest blocks have that must go for `bytesMax`, up to about `most`. The last block stays. */
  countOver(bytesMax: number, most: number): number {
    let count = 0
    let { bytes } = this
    for (let i = this.#head; i < this.end - 1 && bytes > bytesMax && count < most; i += 1) {
      bytes -= bytesOf(this.at(i))
      count += this.at(i).count
    }
    return count
  }

  get head(): number {
    return this.#head
  }

  /** Index after the last block. */
  get end(): number {
    return this.#blocks.length
  }

  get count(): number {
    return this.#blocks.length - this.#head
  }

  /** Block i, which must exist. */
  at(i: number): Block {
    return this.#blocks[i] as Block
  }

  /** The last block, or null if there is none. */
  last(): Block | null {
    return this.#blocks[this.#blocks.length - 1] ?? null
  }

  push(block: Block): void {
    this.#sealedBytes = this.bytes
    this.#blocks.push(block)
  }

  /** Puts `block` in the place of block i. */
  set(i: number, block: Block): void {
    if (i < this.end - 1) this.#sealedBytes += bytesOf(block) - bytesOf(this.at(i))
    this.#blocks[i] = block
  }

  setLast(block: Block): void {
    this.#blocks[this.#blocks.length - 1] = block
  }

  /** Index of the first block that ends at or after ms-seq, or `end`. */
  find(ms: Half, seq: Half): number {
    let low = this.#head
    let high = this.#blocks.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const block = this.#blocks[middle] as Block
      if (isBefore(block.lastMs, block.lastSeq, ms, seq)) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Removes the first block. Compacts the array only now and then. */
  drop(): void {
    if (this.count > 1) this.#sealedBytes -= bytesOf(this.at(this.#head))
    this.#blocks[this.#head] = null
    this.#head += 1
    if (this.#head === this.#blocks.length) {
      this.#blocks = []
      this.#head = 0
    } else if (this.#head > DROPPED_MAX && this.#head * 2 > this.#blocks.length) {
      this.#blocks.splice(0, this.#head)
      this.#head = 0
    }
  }

  remove(i: number): void {
    if (i === this.#head) {
      this.drop()
      return
    }
    this.#sealedBytes -= bytesOf(this.at(Math.min(i, this.end - 2)))
    this.#blocks.splice(i, 1)
    if (i === this.#blocks.length) this.setLast(this.at(i - 1).frozen())
  }

  /** Puts `kept` in the place of the blocks before `end`. Blocks from `end` on stay where they are. */
  replaceFront(end: number, kept: readonly Block[]): void {
    const first = end - kept.length
    const hasLast = end === this.#blocks.length && kept.length > 0
    for (const [k, block] of kept.entries()) this.set(first + k, block)
    for (let dropped = first - this.#head; dropped > 0; dropped -= 1) this.drop()
    if (hasLast) this.setLast(this.at(this.#blocks.length - 1).frozen())
  }

  /** See `Stream.range`. */
  forwards(from: StreamId, to: StreamId, count: number, visit: VisitEntry): void {
    const cursor = new BlockCursor()
    let left = count
    for (let i = this.find(from.ms, from.seq); i < this.end; i += 1) {
      const block = this.at(i)
      if (isBefore(to.ms, to.seq, block.firstMs, block.firstSeq)) return
      cursor.open(block)
      while (cursor.next()) {
        if (isBefore(cursor.ms, cursor.seq, from.ms, from.seq)) continue
        if (isBefore(to.ms, to.seq, cursor.ms, cursor.seq)) return
        const id = { ms: cursor.ms, seq: cursor.seq }
        if (visit(id, block.bytes, cursor.bounds()) === false) return
        left -= 1
        if (left === 0) return
      }
    }
  }

  backwards(from: StreamId, to: StreamId, count: number, visit: VisitEntry): void {
    const cursor = new BlockCursor()
    const starts: number[] = []
    let left = count
    for (let i = Math.min(this.find(to.ms, to.seq), this.end - 1); i >= this.head; i -= 1) {
      const block = this.at(i)
      if (isBefore(block.lastMs, block.lastSeq, from.ms, from.seq)) return
      cursor.open(block)
      // A block can only be read forwards, so collect the positions first.
      starts.length = 0
      while (cursor.next() && !isBefore(to.ms, to.seq, cursor.ms, cursor.seq))
        if (!isBefore(cursor.ms, cursor.seq, from.ms, from.seq)) starts.push(cursor.at)
      for (let k = starts.length - 1; k >= 0; k -= 1) {
        cursor.seek(starts[k] as number)
        const id = { ms: cursor.ms, seq: cursor.seq }
        if (visit(id, block.bytes, cursor.bounds()) === false) return
        left -= 1
        if (left === 0) return
      }
    }
  }

  /** The blocks as they are now, which never change: for a cut. */
  frozen(): Block[] {
    const blocks = this.#blocks.slice(this.#head) as Block[]
    const last = blocks[blocks.length - 1]
    if (last !== undefined) blocks[blocks.length - 1] = last.frozen()
    return blocks
  }

  /**
   * `countAfter` for many IDs, before anything changes. Each block is counted and read once, from the end of the
   * stream to the block of the lowest ID. Without any ID there is no work.
   *
   * @returns how many entries come after an ID
   */
  counter(): (id: StreamId) => number {
    const { end } = this
    /** At i: entries of the last i blocks. */
    const ofLast = [0]
    const countBehind = (i: number): number => {
      const blocks = end - 1 - i
      for (let n = ofLast.length; n <= blocks; n += 1)
        ofLast.push((ofLast[n - 1] as number) + this.at(end - n).count)
      return ofLast[blocks] as number
    }
    const read = new Map<Block, readonly StreamId[]>()
    return id => {
      const i = this.find(id.ms, id.seq)
      if (i === end) return 0
      const block = this.at(i)
      const ids = read.get(block) ?? idsOf(block)
      read.set(block, ids)
      const first = ids.findIndex(other => compareIds(other, id) > 0)
      return (first < 0 ? 0 : ids.length - first) + countBehind(i)
    }
  }
}

/** IDs of all entries of a block. */
export function idsOf(block: Block): StreamId[] {
  const ids: StreamId[] = []
  const cursor = new BlockCursor()
  cursor.open(block)
  while (cursor.next()) ids.push({ ms: cursor.ms, seq: cursor.seq })
  return ids
}
