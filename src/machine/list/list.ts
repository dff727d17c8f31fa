// A list: blocks of packed elements, like Redis' quicklist.
//
// Pushes and pops change only one block. An index is found by the counts of the blocks, from the nearer
// end. Block boundaries are not part of the state: equal lists have equal snapshots.
//
// No key has an empty list: a command that removes the last element deletes the key.

import { assert } from '../../base/assert.ts'
import { type Cut, cutOf } from '../encoding/part.ts'
import type { Value } from '../keys/value.ts'
import type { RateMeter } from '../queue-monitor/rate-meter.ts'
import type { BulksBuilder } from '../replies/bulks-builder.ts'
import { beginOf, encoded, endOf, measure, put, wordAt, wordLength } from './element.ts'
import { allocate, BLOCK_BYTES_MAX, CAPACITY_MIN, ListBlock } from './list-block.ts'
import { listParts } from './list-cut.ts'

/** Free places in the array on both sides of the first block. */
const MARGIN = 4
/** A shorter array is never shrunk. */
const ARRAY_MIN = 64
/** Neighbours with at most this many bytes together are joined. */
const JOINED_BYTES_MAX = BLOCK_BYTES_MAX / 2
/** Approximate memory of a block and of the list, besides elements. */
const BLOCK_OVERHEAD_BYTES = 224
const LIST_OVERHEAD_BYTES = 128
const NO_BLOCK = new ListBlock(Buffer.alloc(0), 0, 0, 0, -1, true)

/** Visits the element at `at` of `bytes`. @param index within the list @returns false: stop */
export type VisitElement = (bytes: Buffer, at: number, index: number) => boolean

export class List implements Value {
  readonly type = 'list'
  /** Belongs to machine/queue-monitor/queue-changes.ts. Not part of the state. */
  writes: RateMeter | null = null
  /** Blocks are from `#head` to `#tail`. The other places are free. */
  #blocks: ListBlock[] = []
  #head = 0
  #tail = 0
  #length = 0
  #bytes = 0
  /** Number of cuts so far. */
  #epoch = 0
  /** Position within its block of the element that `#seek` found. */
  #at = 0

  get length(): number {
    return this.#length
  }

  /** Bytes of all packed elements. */
  get bytes(): number {
    return this.#bytes
  }

  get encoding(): string {
    return 'quicklist'
  }

  get blockCount(): number {
    return this.#tail - this.#head
  }

  memoryBytes(): number {
    const blocks = Math.ceil(this.#bytes / BLOCK_BYTES_MAX)
    return LIST_OVERHEAD_BYTES + blocks * BLOCK_OVERHEAD_BYTES + this.#bytes
  }

  /** Approximate bytes of `count` elements. */
  bytesOf(count: number): number {
    return this.#length === 0 ? 0 : (this.#bytes * count) / this.#length
  }

  /** Makes room for more blocks on both sides. */
  #widen(): void {
    const count = this.#tail - this.#head
    const margin = MARGIN + (count >> 1)
    const blocks = new Array<ListBlock>(count + 2 * margin).fill(NO_BLOCK)
    for (let i = 0; i < count; i += 1)
      blocks[margin + i] = this.#blocks[this.#head + i] as ListBlock
    this.#blocks = blocks
    this.#head = margin
    this.#tail = margin + count
  }

  /** Block i, after copying it if a cut shares it. */
  #own(i: number): ListBlock {
    const block = this.#blocks[i] as ListBlock
    if (block.epoch === this.#epoch) return block
    const { bytes, start, end, count } = block
    const own = new ListBlock(bytes, start, end, count, this.#epoch, true)
    this.#blocks[i] = own
    return own
  }

  /** The capacity of a new block for an element of `size`. */
  #firstCapacity(size: number): number {
    // In a long list, the new block will probably become full as well.
    const blocks = this.#tail - this.#head
    if (blocks === 0) return Math.max(size, CAPACITY_MIN)
    return Math.max(size, blocks === 1 ? BLOCK_BYTES_MAX >> 2 : BLOCK_BYTES_MAX)
  }

  /** Adds the word from `from` to `to` at one end. */
  push(atHead: boolean, source: Buffer, from: number, to: number): void {
    const size = measure(source, from, to)
    let block = this.#tail > this.#head ? this.#own(atHead ? this.#head : this.#tail - 1) : null
    if (block === null || !block.makeRoom(atHead, size)) block = this.#addBlock(atHead, size)
    if (atHead) block.start -= size
    put(block.bytes, atHead ? block.start : block.end, source, from, to)
    if (!atHead) block.end += size
    block.count += 1
    this.#length += 1
    this.#bytes += size
  }

  /** Adds an empty block at one end, with room for an element of `size`. */
  #addBlock(atHead: boolean, size: number): ListBlock {
    if (atHead ? this.#head === 0 : this.#tail === this.#blocks.length) this.#widen()
    const bytes = allocate(this.#firstCapacity(size))
    const start = atHead ? bytes.length : 0
    const block = new ListBlock(bytes, start, start, 0, this.#epoch, false)
    if (atHead) this.#head -= 1
    else this.#tail += 1
    this.#blocks[atHead ? this.#head : this.#tail - 1] = block
    return block
  }

  /** Bytes of the first or the last element. The list must not be empty. */
  endLength(atHead: boolean): number {
    const { bytes, start, end } = this.#blocks[atHead ? this.#head : this.#tail - 1] as ListBlock
    return wordLength(bytes, atHead ? start : beginOf(bytes, end))
  }

  /** The word at one end, in memory of its own. The list must not be empty. */
  endWord(atHead: boolean): Buffer {
    const { bytes, start, end } = this.#blocks[atHead ? this.#head : this.#tail - 1] as ListBlock
    return wordAt(bytes, atHead ? start : beginOf(bytes, end))
  }

  /**
   * Removes `count` elements from one end. The list must have that many.
   *
   * @param words gets them in the order of their removal; null: they are dropped
   */
  take(atHead: boolean, count: number, words: BulksBuilder | null): void {
    let left = count
    while (left > 0) {
      const i = atHead ? this.#head : this.#tail - 1
      const block = this.#own(i)
      if (words === null && left >= block.count) {
        left -= block.count
        this.#drop(i)
        continue
      }
      const before = block.size
      for (; left > 0 && block.count > 0; left -= 1) {
        const at = atHead ? block.start : beginOf(block.bytes, block.end)
        if (words !== null) words.add(block.bytes, at)
        if (atHead) block.start = endOf(block.bytes, at)
        else block.end = at
        block.count -= 1
        this.#length -= 1
      }
      this.#bytes -= before - block.size
      if (block.count === 0) this.#drop(i)
      else this.#shrink(block)
    }
  }

  /** Gives up memory that the last remaining block of a shrinking list does not need. */
  #shrink(block: ListBlock): void {
    const capacity = block.bytes.length
    if (this.#tail - this.#head > 1 || capacity <= CAPACITY_MIN) return
    if (block.size * 4 < capacity)
      block.move(Math.max(CAPACITY_MIN, capacity >> 1), block.size >> 1)
  }

  /** Removes block i with its remaining elements. */
  #drop(i: number): void {
    const block = this.#blocks[i] as ListBlock
    this.#length -= block.count
    this.#bytes -= block.size
    if (block.epoch === this.#epoch) block.release()
    if (i === this.#head) {
      this.#blocks[i] = NO_BLOCK
      this.#head += 1
    } else {
      this.#blocks.copyWithin(i, i + 1, this.#tail)
      this.#tail -= 1
      this.#blocks[this.#tail] = NO_BLOCK
    }
    const count = this.#tail - this.#head
    if (count > 0 && (this.#blocks.length < ARRAY_MIN || count * 8 > this.#blocks.length)) return
    // The array is much too long, or empty: centre the blocks again.
    if (count === 0 && this.#blocks.length < ARRAY_MIN) {
      this.#head = this.#blocks.length >> 1
      this.#tail = this.#head
    } else {
      this.#widen()
    }
  }

  /** Finds element `index`, which must exist. @returns its block's index; sets `#at` */
  #seek(index: number): number {
    assert(index >= 0 && index < this.#length, 'an index within the list')
    let i: number
    let within: number
    if (index < this.#length / 2) {
      i = this.#head
      within = index
      while (within >= (this.#blocks[i] as ListBlock).count) {
        within -= (this.#blocks[i] as ListBlock).count
        i += 1
      }
    } else {
      i = this.#tail - 1
      within = index - this.#length + (this.#blocks[i] as ListBlock).count
      while (within < 0) {
        i -= 1
        within += (this.#blocks[i] as ListBlock).count
      }
    }
    const block = this.#blocks[i] as ListBlock
    this.#at = block.placeOf(within)
    return i
  }

  /** Word `index` in a new buffer, or null if there is none. */
  wordAt(index: number): Buffer | null {
    if (index < 0 || index >= this.#length) return null
    const i = this.#seek(index)
    return wordAt((this.#blocks[i] as ListBlock).bytes, this.#at)
  }

  /** Visits at most `count` elements from `index` on. `visit` must not change the list. */
  forwards(index: number, count: number, visit: VisitElement): void {
    if (count <= 0 || index >= this.#length) return
    let i = this.#seek(index)
    let at = this.#at
    const limit = Math.min(index + count, this.#length)
    for (let k = index; k < limit;) {
      const { bytes, end } = this.#blocks[i] as ListBlock
      for (; at < end && k < limit; k += 1) {
        if (!visit(bytes, at, k)) return
        at = endOf(bytes, at)
      }
      i += 1
      if (k < limit) at = (this.#blocks[i] as ListBlock).start
    }
  }

  /**
   * Visits the index of each `element` among the first `looked` of the list or, in reverse, the last.
   * `visit` returns false to stop, and must not change the list.
   */
  eachOf(
    element: Buffer,
    looked: number,
    reverse: boolean,
    visit: (index: number) => boolean,
  ): void {
    const step = reverse ? -1 : 1
    let i = reverse ? this.#tail - 1 : this.#head
    let index = reverse ? this.#length - 1 : 0
    for (let left = looked; left > 0 && i >= this.#head && i < this.#tail; i += step) {
      const block = this.#blocks[i] as ListBlock
      const first = index
      if (!block.eachOf(element, left, reverse, (_, passed) => visit(first + step * passed))) return
      index += step * block.count
      left -= block.count
    }
  }

  /** Replaces word `index`, which must exist. */
  set(index: number, source: Buffer, from: number, to: number): void {
    const i = this.#seek(index)
    const at = this.#at
    const block = this.#own(i)
    const end = endOf(block.bytes, at)
    block.count -= 1
    this.#length -= 1
    this.#place(i, at, end, source, from, to)
  }

  /** Inserts a word before word `index`, which must exist. */
  insertBefore(index: number, source: Buffer, from: number, to: number): void {
    const i = this.#seek(index)
    const at = this.#at
    this.#own(i)
    this.#place(i, at, at, source, from, to)
  }

  /** Replaces the bytes from `at` to `end` of block i by a word. `#own(i)` must have been called. */
  #place(i: number, at: number, end: number, source: Buffer, from: number, to: number): void {
    const block = this.#blocks[i] as ListBlock
    const size = measure(source, from, to)
    const more = size - (end - at)
    if (block.size + more > BLOCK_BYTES_MAX && block.count > 0) {
      this.#split(i, at, end, size, source, from, to)
    } else {
      block.splice(at, end, size, source, from, to)
    }
    this.#length += 1
    this.#bytes += more
  }

  /** As `#place` for a full block: the elements before and after the word get blocks of their own. */
  #split(
    i: number,
    at: number,
    end: number,
    size: number,
    source: Buffer,
    from: number,
    to: number,
  ): void {
    const block = this.#blocks[i] as ListBlock
    const before = block.countBefore(at)
    const parts: ListBlock[] = []
    if (before > 0) parts.push(this.#copyOf(block, block.start, at, before))
    const single = new ListBlock(allocate(size), 0, 0, 0, this.#epoch, false)
    single.splice(0, 0, size, source, from, to)
    parts.push(single)
    if (block.count > before) parts.push(this.#copyOf(block, end, block.end, block.count - before))
    block.release()
    const joined = parts.reduce<ListBlock[]>((out, part) => {
      const last = out[out.length - 1]
      if (last !== undefined && last.size + part.size <= BLOCK_BYTES_MAX) last.absorb(part)
      else out.push(part)
      return out
    }, [])
    this.#replace(i, joined)
  }

  #copyOf(block: ListBlock, from: number, to: number, count: number): ListBlock {
    const bytes = allocate(to - from)
    block.bytes.copy(bytes, 0, from, to)
    return new ListBlock(bytes, 0, to - from, count, this.#epoch, false)
  }

  #replace(i: number, blocks: readonly ListBlock[]): void {
    const place = i - this.#head
    while (this.#blocks.length - this.#tail < blocks.length) this.#widen()
    const first = this.#head + place
    this.#blocks.copyWithin(first + blocks.length, first + 1, this.#tail)
    for (const [k, block] of blocks.entries()) this.#blocks[first + k] = block
    this.#tail += blocks.length - 1
  }

  /**
   * Removes the elements that equal the word from `from` to `to`, at most `max` of them.
   *
   * @param reverse begins at the end
   * @returns the number of removed elements
   */
  remove(source: Buffer, from: number, to: number, max: number, reverse: boolean): number {
    const element = encoded(source, from, to)
    const first = reverse ? this.#tail - 1 : this.#head
    let removed = 0
    let i = first
    for (; removed < max && i >= this.#head && i < this.#tail; i += reverse ? -1 : 1) {
      const found = (this.#blocks[i] as ListBlock).find(element, max - removed, reverse)
      if (found.length === 0) continue
      removed += found.length
      this.#squeeze(i, found, element.length)
    }
    if (removed > 0) this.#tidy()
    return removed
  }

  /** Removes the elements of `size` bytes at the rising positions `found` from block i, which may become empty. */
  #squeeze(i: number, found: readonly number[], size: number): void {
    const block = this.#own(i)
    if (block.shared) block.move(block.bytes.length, block.start)
    const { bytes } = block
    let target = found[0] as number
    for (const [k, place] of found.entries()) {
      const from = place + size
      const to = found[k + 1] ?? block.end
      bytes.copyWithin(target, from, to)
      target += to - from
    }
    block.end = target
    block.count -= found.length
    this.#length -= found.length
    this.#bytes -= found.length * size
  }

  /** Drops empty blocks, and joins small ones with the block before them. */
  #tidy(): void {
    let target = this.#head
    for (let i = this.#head; i < this.#tail; i += 1) {
      const block = this.#blocks[i] as ListBlock
      const before = target > this.#head ? (this.#blocks[target - 1] as ListBlock) : null
      if (block.count === 0) {
        block.release()
      } else if (before !== null && before.size + block.size <= JOINED_BYTES_MAX) {
        this.#own(target - 1).absorb(this.#own(i))
      } else {
        if (block.epoch === this.#epoch && block.size * 4 < block.bytes.length)
          block.move(block.size, 0)
        this.#blocks[target] = block
        target += 1
      }
    }
    this.#blocks.fill(NO_BLOCK, target, this.#tail)
    this.#tail = target
  }

  /** The list as of now, to be written while it changes. */
  cut(): Cut {
    this.#epoch += 1
    const blocks = this.#blocks.slice(this.#head, this.#tail)
    return cutOf(listParts(this.#length, this.#bytes, blocks))
  }

  /** See value.ts. */
  fork(): List {
    const list = new List()
    this.#epoch += 1
    list.#epoch = this.#epoch
    list.#blocks = this.#blocks.slice(this.#head, this.#tail)
    list.#tail = list.#blocks.length
    list.#length = this.#length
    list.#bytes = this.#bytes
    return list
  }

  copy(): List {
    const list = new List()
    for (let i = this.#head; i < this.#tail; i += 1) {
      const { bytes, start, end, count } = this.#blocks[i] as ListBlock
      list.#adoptBlock(bytes, start, end, count)
    }
    return list
  }

  /** Adds `count` packed elements from `from` to `to`, as a cut writes them. */
  adopt(bytes: Buffer, from: number, to: number, count: number): void {
    let at = from
    let left = count
    while (left > 0) {
      const begin = at
      let taken = 0
      while (left > taken) {
        const end = endOf(bytes, at)
        if (taken > 0 && end - begin > BLOCK_BYTES_MAX) break
        at = end
        taken += 1
      }
      this.#adoptBlock(bytes, begin, at, taken)
      left -= taken
    }
    assert(at === to, 'elements end where their part ends')
  }

  #adoptBlock(bytes: Buffer, from: number, to: number, count: number): void {
    const last = this.#tail > this.#head ? (this.#blocks[this.#tail - 1] as ListBlock) : null
    const own = allocate(to - from)
    bytes.copy(own, 0, from, to)
    const block = new ListBlock(own, 0, to - from, count, this.#epoch, false)
    this.#length += count
    this.#bytes += to - from
    if (last !== null && last.size + block.size <= BLOCK_BYTES_MAX) {
      last.absorb(block)
      return
    }
    if (this.#tail === this.#blocks.length) this.#widen()
    this.#blocks[this.#tail] = block
    this.#tail += 1
  }
}
