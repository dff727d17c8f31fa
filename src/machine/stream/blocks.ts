// Consecutive blocks of a stream that are in memory.
//
// Cuts share the blocks. So the last one, which grows, is replaced by a copy of its object whenever
// another block becomes the last.

import { type Block, BlockCursor, bytesOf, isBefore } from './block.ts'
import { type Half, MIN_ID, type StreamId } from './stream-id.ts'

/** Dropped blocks at the front before the array is compacted. */
const DROPPED_MAX = 64

/** Consecutive blocks of a stream, in memory or in an extent. Their numbers rise from `head`, perhaps with gaps. */
export interface Run {
  readonly head: number
  /** Above the number of the last block. */
  readonly end: number
  /** Of blocks. */
  readonly count: number
  /** Number of entries, and their encoded bytes: the same on every replica. */
  readonly length: number
  readonly bytes: number
  /** ID of the first entry. */
  readonly first: StreamId
  /** No entry is after this ID, and no entry of a later run is at or before it. */
  readonly limit: StreamId
  /** The block after block i, or `end`. */
  next(i: number): number
  /** The block before number i, or a number below `head`. */
  previous(i: number): number
  /** The first block that may have an entry at or after ms-seq, or `end`. */
  find(ms: Half, seq: Half): number
  /** Block i, which must exist. The four methods after it do without the block where they can. */
  at(i: number): Block
  countAt(i: number): number
  bytesAt(i: number): number
  /** No entry of block i is outside these IDs. */
  boundsAt(i: number): readonly [StreamId, StreamId]
  /** Whether all entries of block i are before `id`. */
  endsBefore(i: number, id: StreamId): boolean
  /** Entries of the blocks from number i on. */
  countFrom(i: number): number
  /** Puts `block`, which has lost entries, in the place of block i. */
  set(i: number, block: Block): void
  remove(i: number): void
  /** Puts `kept`, what is left of the blocks before `end`, in their place. */
  replaceFront(end: number, kept: readonly Block[]): void
  /** An equal run that does not see later changes of this one. */
  fork(): Run
}

export class Blocks implements Run {
  /** Places before `#head` are null: their blocks were dropped. */
  #blocks: (Block | null)[]
  #head = 0
  /** Bytes and entries of all blocks but the last one, which grows. */
  #sealedBytes = 0
  #sealedLength = 0

  constructor(blocks: Block[] = []) {
    this.#blocks = blocks
    for (const block of blocks.slice(0, -1)) this.#seal(block, 1)
  }

  /** @param sign 1: `block` is sealed from now on; -1: it no longer is */
  #seal(block: Block, sign: number): void {
    this.#sealedBytes += sign * bytesOf(block)
    this.#sealedLength += sign * block.count
  }

  get sealedBytes(): number {
    return this.#sealedBytes
  }

  get bytes(): number {
    const last = this.last()
    return this.#sealedBytes + (last === null ? 0 : bytesOf(last))
  }

  get length(): number {
    return this.#sealedLength + (this.last()?.count ?? 0)
  }

  get first(): StreamId {
    return this.#blocks[this.#head]?.first ?? MIN_ID
  }

  get limit(): StreamId {
    return this.last()?.last ?? MIN_ID
  }

  get head(): number {
    return this.#head
  }

  get end(): number {
    return this.#blocks.length
  }

  get count(): number {
    return this.#blocks.length - this.#head
  }

  next(i: number): number {
    return i + 1
  }

  previous(i: number): number {
    return i - 1
  }

  at(i: number): Block {
    return this.#blocks[i] as Block
  }

  countAt(i: number): number {
    return this.at(i).count
  }

  bytesAt(i: number): number {
    return bytesOf(this.at(i))
  }

  boundsAt(i: number): readonly [StreamId, StreamId] {
    const { first, last } = this.at(i)
    return [first, last]
  }

  endsBefore(i: number, id: StreamId): boolean {
    const { lastMs, lastSeq } = this.at(i)
    return isBefore(lastMs, lastSeq, id.ms, id.seq)
  }

  /** Counts from the nearer end. */
  countFrom(i: number): number {
    const isNearEnd = this.end - i <= i - this.#head
    const [from, to] = isNearEnd ? [i, this.end] : [this.#head, i]
    let count = 0
    for (let k = from; k < to; k += 1) count += this.at(k).count
    return isNearEnd ? count : this.length - count
  }

  /** The last block, or null if there is none. */
  last(): Block | null {
    return this.#blocks[this.#blocks.length - 1] ?? null
  }

  push(block: Block): void {
    const last = this.last()
    if (last !== null) this.#seal(last, 1)
    // `push` would make room for 17 blocks, and many streams never have a second one.
    if (this.#blocks.length === 0) this.#blocks = [block]
    else this.#blocks.push(block)
  }

  set(i: number, block: Block): void {
    if (i < this.end - 1) {
      this.#seal(this.at(i), -1)
      this.#seal(block, 1)
    }
    this.#blocks[i] = block
  }

  setLast(block: Block): void {
    this.#blocks[this.#blocks.length - 1] = block
  }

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
    if (this.count > 1) this.#seal(this.at(this.#head), -1)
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
    this.#seal(this.at(Math.min(i, this.end - 2)), -1)
    this.#blocks.splice(i, 1)
    if (i === this.#blocks.length) this.setLast(this.at(i - 1).frozen())
  }

  replaceFront(end: number, kept: readonly Block[]): void {
    const first = end - kept.length
    const hasLast = end === this.#blocks.length && kept.length > 0
    for (const [k, block] of kept.entries()) this.set(first + k, block)
    for (let dropped = first - this.#head; dropped > 0; dropped -= 1) this.drop()
    if (hasLast) this.setLast(this.at(this.#blocks.length - 1).frozen())
  }

  /** The blocks as they are now, which never change: for a cut. */
  blocks(): Block[] {
    const blocks = this.#blocks.slice(this.#head) as Block[]
    const last = blocks[blocks.length - 1]
    if (last !== undefined) blocks[blocks.length - 1] = last.frozen()
    return blocks
  }

  fork(): Blocks {
    return new Blocks(this.blocks())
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
