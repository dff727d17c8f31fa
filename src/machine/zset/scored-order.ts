// The entries of a large sorted set in their order: blocks, which stand in rows that know their number of entries.
//
// A place is found by binary search among the rows and then among the blocks of one. A rank is found by skipping rows,
// blocks and entries: some 300 steps at a million members. A change moves the bytes of one block.
//
// A cut shares the blocks. After a cut, a block is copied before its first change.

import { ScoredBlock, skipped } from './scored-block.ts'
import { type Probe, readEntry, type VisitScored } from './scored-entry.ts'

/** A block takes no entry beyond these, unless it is its only one. */
const BLOCK_ENTRIES_MAX = 64
const BLOCK_BYTES_MAX = 16 * 1024
const ROW_BLOCKS_MAX = 128
/** Neighbours are joined at 1 / JOINED_SHARE of these bounds, so that they are not divided again soon. */
const JOINED_SHARE = 2
/** Approximate memory of a block besides its entries. */
const BLOCK_OVERHEAD_BYTES = 288

type Row = {
  readonly blocks: ScoredBlock[]
  /** The first score of each block. A search by them reads a few cache lines, and not three for each block. */
  readonly scores: number[]
  count: number
}

function rowOf(blocks: ScoredBlock[]): Row {
  const count = blocks.reduce((sum, block) => sum + block.count, 0)
  return { blocks, scores: blocks.map(block => block.firstScore), count }
}

/** Whether block `b` of `row` begins after the place of `probe`. */
function isAfter(row: Row, b: number, probe: Probe): boolean {
  const score = row.scores[b] as number
  if (score < probe.score) return false
  return score > probe.score || (row.blocks[b] as ScoredBlock).isAfter(probe)
}

function hasRoom(block: ScoredBlock, bytes: number): boolean {
  return block.count < BLOCK_ENTRIES_MAX && block.used + bytes <= BLOCK_BYTES_MAX
}

function mayJoin(low: ScoredBlock | undefined, high: ScoredBlock | undefined): boolean {
  if (low === undefined || high === undefined) return false
  return (
    (low.count + high.count) * JOINED_SHARE <= BLOCK_ENTRIES_MAX &&
    (low.used + high.used) * JOINED_SHARE <= BLOCK_BYTES_MAX
  )
}

export class ScoredOrder {
  size = 0
  /** Bytes of all entries. */
  used = 0
  /** No row and no block is empty. */
  readonly #rows: Row[]
  #blockCount = 0
  #epoch = 0
  /** The cursor: the indexes of a row, and of a block in it. */
  #r = 0
  #b = 0

  /** Takes over blocks of epoch 0, by rows. */
  constructor(rows: readonly ScoredBlock[][] = []) {
    this.#rows = rows.map(rowOf)
    for (const block of rows.flat()) {
      this.size += block.count
      this.used += block.used
      this.#blockCount += 1
    }
  }

  get #row(): Row {
    return this.#rows[this.#r] as Row
  }

  get #block(): ScoredBlock {
    return this.#row.blocks[this.#b] as ScoredBlock
  }

  /** Moves the cursor to the last block that is not after `probe`, or to the first one. */
  #find(probe: Probe): void {
    const rows = this.#rows
    let low = 0
    for (let high = rows.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1
      if (isAfter(rows[middle] as Row, 0, probe)) high = middle - 1
      else low = middle
    }
    this.#r = low
    const row = this.#row
    low = 0
    for (let high = row.blocks.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1
      if (isAfter(row, middle, probe)) high = middle - 1
      else low = middle
    }
    this.#b = low
  }

  /** Moves the cursor to the block with the entry of `rank`. @returns the rank of the entry in that block */
  #goTo(rank: number): number {
    let left = rank
    if (rank * 2 < this.size) {
      for (this.#r = 0; left >= this.#row.count; this.#r += 1) left -= this.#row.count
    } else {
      left -= this.size
      for (this.#r = this.#rows.length; left < 0; left += this.#row.count) this.#r -= 1
    }
    const { blocks } = this.#row
    let b = 0
    for (; left >= (blocks[b] as ScoredBlock).count; b += 1)
      left -= (blocks[b] as ScoredBlock).count
    this.#b = b
    return left
  }

  /** Moves the cursor to the next block or to the one before, which must exist. */
  #step(by: 1 | -1): void {
    this.#b += by
    if (this.#b >= 0 && this.#b < this.#row.blocks.length) return
    this.#r += by
    this.#b = by > 0 ? 0 : this.#row.blocks.length - 1
  }

  /** Number of entries before the place of `probe`. */
  rank(probe: Probe): number {
    if (this.size === 0) return 0
    this.#find(probe)
    let rank = this.#block.rank(probe)
    const { blocks } = this.#row
    for (let b = this.#b - 1; b >= 0; b -= 1) rank += (blocks[b] as ScoredBlock).count
    for (let r = this.#r - 1; r >= 0; r -= 1) rank += (this.#rows[r] as Row).count
    return rank
  }

  /** Whether it has the entry of `probe`. */
  has(probe: Probe): boolean {
    if (this.size === 0) return false
    this.#find(probe)
    const { bytes, used } = this.#block
    const at = this.#block.seek(probe)
    return at < used && probe.compare(bytes, readEntry(bytes, at)) === 0
  }

  /** As `ScoredBlock.visit`. */
  visit(first: number, count: number, isReverse: boolean, visit: VisitScored): void {
    if (count === 0) return
    let index = this.#goTo(isReverse ? first + count - 1 : first)
    for (let left = count; ;) {
      const block = this.#block
      const few = Math.min(left, isReverse ? index + 1 : block.count - index)
      block.visit(isReverse ? index + 1 - few : index, few, isReverse, visit)
      left -= few
      if (left === 0) return
      this.#step(isReverse ? -1 : 1)
      index = isReverse ? this.#block.count - 1 : 0
    }
  }

  /** The block at the cursor, or a new copy in its place if a cut shares it. */
  #owned(): ScoredBlock {
    const block = this.#block
    if (block.epoch === this.#epoch) return block
    const copy = block.slice(0, block.used, block.count, this.#epoch)
    this.#row.blocks[this.#b] = copy
    return copy
  }

  /** Adds the entry of `probe`, which must be new. */
  insert(probe: Probe): void {
    const bytes = probe.entryBytes
    let at = 0
    if (this.size === 0) {
      this.#rows.push(rowOf([]))
      this.#r = 0
      this.#begin(0, bytes)
    } else {
      this.#find(probe)
      at = this.#block.seek(probe)
      if (!hasRoom(this.#block, bytes)) at = this.#makeRoom(at, skipped, bytes)
    }
    this.#owned().insert(at, probe)
    const row = this.#row
    if (at === 0) row.scores[this.#b] = probe.score
    row.count += 1
    this.size += 1
    this.used += bytes
    if (row.blocks.length <= ROW_BLOCKS_MAX) return
    const next = rowOf(row.blocks.splice(ROW_BLOCKS_MAX / 2))
    row.scores.length = row.blocks.length
    row.count -= next.count
    this.#rows.splice(this.#r + 1, 0, next)
  }

  /** Puts an empty block at index `b` of the cursor's row, and moves the cursor to it. */
  #begin(b: number, capacity: number): void {
    this.#row.blocks.splice(b, 0, new ScoredBlock(Buffer.allocUnsafeSlow(capacity), 0, this.#epoch))
    this.#row.scores.splice(b, 0, 0)
    this.#b = b
    this.#blockCount += 1
  }

  /**
   * The block at the cursor has no room for an entry of `bytes` at position `at`, after `index` entries. Moves the
   * cursor to a block that takes it.
   *
   * @returns its position there
   */
  #makeRoom(at: number, index: number, bytes: number): number {
    const block = this.#block
    if (at > 0 && at < block.used) {
      const isLong = block.used + bytes > BLOCK_BYTES_MAX
      const kept = isLong ? index : block.count >> 1
      // Halves get the room to become full again.
      const room = isLong ? undefined : block.used
      const middle = block.skip(0, kept)
      const low = block.slice(0, middle, kept, this.#epoch, room)
      const high = block.slice(middle, block.used, block.count - kept, this.#epoch, room)
      this.#row.blocks.splice(this.#b, 1, low, high)
      this.#row.scores.splice(this.#b + 1, 0, high.firstScore)
      this.#blockCount += 1
      if (at <= middle) return hasRoom(low, bytes) ? at : this.#makeRoom(at, index, bytes)
      this.#b += 1
      return at - middle
    }
    // Entries that come in their order, or against it, leave full blocks behind.
    const next = this.#row.blocks[this.#b + 1] ?? this.#rows[this.#r + 1]?.blocks[0]
    if (at > 0 && next !== undefined && hasRoom(next, bytes)) this.#step(1)
    else if (at > 0 && next === undefined)
      this.#begin(this.#b + 1, Math.min(block.used, BLOCK_BYTES_MAX))
    else this.#begin(at > 0 ? this.#b + 1 : this.#b, bytes)
    return 0
  }

  /** Removes the entry of `probe`, which must exist. */
  remove(probe: Probe): void {
    this.#find(probe)
    this.#removeAt(this.#block.seek(probe), 1)
  }

  /** Removes `count` entries from the one of rank `first` on. */
  removeRange(first: number, count: number): void {
    for (let left = count; left > 0;) {
      const index = this.#goTo(first)
      const few = Math.min(left, this.#block.count - index)
      this.#removeAt(this.#block.skip(0, index), few)
      left -= few
    }
  }

  /** Removes `count` entries from position `at` on in the block at the cursor. */
  #removeAt(at: number, count: number): void {
    const row = this.#row
    const { blocks } = row
    row.count -= count
    this.size -= count
    this.used -= this.#block.used
    if (count === this.#block.count) {
      this.#drop(this.#b)
      return
    }
    const block = this.#owned()
    block.remove(at, count)
    this.used += block.used
    if (at === 0) row.scores[this.#b] = block.firstScore
    if (this.#b > 0 && mayJoin(blocks[this.#b - 1], block)) this.#b -= 1
    else if (!mayJoin(block, blocks[this.#b + 1])) {
      block.tighten()
      return
    }
    this.#owned().append(blocks[this.#b + 1] as ScoredBlock)
    this.#drop(this.#b + 1)
  }

  /** Takes block `b` out of the cursor's row. */
  #drop(b: number): void {
    const rows = this.#rows
    const row = this.#row
    row.blocks.splice(b, 1)
    row.scores.splice(b, 1)
    this.#blockCount -= 1
    const before = this.#r > 0 ? rows[this.#r - 1] : undefined
    const together = row.blocks.length + (before?.blocks.length ?? ROW_BLOCKS_MAX)
    if (before !== undefined && together * JOINED_SHARE <= ROW_BLOCKS_MAX) {
      for (const block of row.blocks) before.blocks.push(block)
      for (const score of row.scores) before.scores.push(score)
      before.count += row.count
    } else if (row.blocks.length > 0) return
    rows.splice(this.#r, 1)
  }

  memoryBytes(): number {
    return this.#blockCount * BLOCK_OVERHEAD_BYTES + this.used
  }

  copy(): ScoredOrder {
    return new ScoredOrder(
      this.#rows.map(({ blocks }) =>
        blocks.map(block => block.slice(0, block.used, block.count, 0)),
      ),
    )
  }

  /** An equal order that shares the blocks, as a cut does. */
  fork(): ScoredOrder {
    const order = new ScoredOrder()
    this.#epoch += 1
    order.#epoch = this.#epoch
    for (const { blocks, scores, count } of this.#rows)
      order.#rows.push({ blocks: blocks.slice(), scores: scores.slice(), count })
    order.size = this.size
    order.used = this.used
    order.#blockCount = this.#blockCount
    return order
  }

  /** The blocks by rows, which do not change any more. */
  share(): readonly (readonly ScoredBlock[])[] {
    this.#epoch += 1
    return this.#rows.map(({ blocks }) => [...blocks])
  }
}
