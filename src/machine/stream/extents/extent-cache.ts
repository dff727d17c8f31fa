// The parts of extents that a node has in memory, and the order in which it loads more.
//
// The cache has a bound in bytes. A piece that a waiting command needs is pinned, so it is not evicted before its use.
// Commands get their pieces in the order in which they asked, so few of them hold pins at a time.

import { getOrMake } from '../../../base/get-or-make.ts'
import type { Block } from '../block.ts'
import type { Extent } from './extent.ts'
import { ExtentIndex, flawsOf, INDEX, indexOffset } from './extent-file.ts'

/** A span is the blocks that begin within so many bytes. Many network disks count such a read as one operation. */
export const SPAN_BYTES = 128 * 1024
/** In place of a span's number: the whole file, for a copy. It is not kept after its use. */
export const FILE = -2
/** In place of a span's number: block i alone, for a reader that skips about. It also maps that number back to i. */
export const alone = (i: number): number => FILE - 1 - i
/** Approximate memory of a block's objects. */
const BLOCK_OVERHEAD_BYTES = 256
const HINTS_MAX = 256
/** Pieces that stay after they were loaded ahead and then used. If a slow reader loses one, it is loaded to stay. */
const REACHED_MAX = 16
/** Part of the cache that may be on its way for commands that have not asked yet. */
const HINTED_SHARE = 1 / 4

/** The index of an extent, one of its spans or blocks, or its whole file. */
export class Piece {
  readonly extent: Extent
  readonly number: number
  readonly offset: number
  readonly length: number
  /** Of a span: the index, and its blocks by number. A damaged one is absent. */
  readonly index: ExtentIndex | null
  blocks = new Map<number, Block>()
  /** Of the index, or the file; null: it is damaged. */
  content: ExtentIndex | Buffer | null = null
  /** As they were read. */
  bytes: Buffer | null = null
  /** `gone`: it has left the cache. */
  state: 'wanted' | 'loading' | 'loaded' | 'gone' = 'wanted'
  pins = 0
  /** It was loaded ahead of a reader that goes through the stream, and that reader has not come to it yet. */
  isAhead = false
  /** The cache's count of moves when this piece last became the newest idle one. */
  movedAt = 0

  constructor(extent: Extent, number: number, index: ExtentIndex | null, spanBytes: number) {
    this.extent = extent
    this.number = number
    this.index = index
    const border = (after: number) =>
      index?.offsetAt(
        number < FILE ? alone(number) + after : index.blockFrom((number + after) * spanBytes),
      )
    this.offset = border(0) ?? (number === INDEX ? indexOffset(extent) : 0)
    this.length = (border(1) ?? extent.size) - this.offset
  }

  get isAwaited(): boolean {
    return this.state === 'wanted' || this.state === 'loading'
  }

  get memoryBytes(): number {
    return this.length + this.blocks.size * BLOCK_OVERHEAD_BYTES
  }

  /** Checks `bytes`, and keeps what is sound. @returns the damaged parts */
  take(bytes: Buffer): number[] {
    const { extent, index, offset } = this
    this.bytes = bytes
    if (index === null) {
      const isIndex = this.number === INDEX
      const flaws = isIndex ? [] : flawsOf(extent, bytes)
      if (flaws.length === 0) this.content = isIndex ? ExtentIndex.of(extent, bytes) : bytes
      return isIndex && this.content === null ? [INDEX] : flaws
    }
    const flaws: number[] = []
    for (let i = index.blockFrom(offset); index.offsetAt(i) < offset + this.length; i += 1) {
      const block = index.blockIn(bytes, offset, i)
      if (block === null) flaws.push(i)
      else this.blocks.set(i, block)
    }
    return flaws
  }
}

/** What one command waits for (fetch.ts). */
type Fetch = {
  readonly isUrgent: boolean
  readonly isLoading: boolean
  readonly wanted: Piece | undefined
}

export type CacheOptions = {
  readonly capacity: () => number
  readonly spanBytes?: number | undefined
  /** There may be something for `next`. Absent: nothing loads in the background, and every read is made at once. */
  readonly onWanted?: () => void
}

export class ExtentCache {
  readonly spanBytes: number
  readonly isLoading: boolean
  bytes = 0
  pinnedBytes = 0
  /** Pieces that commands have asked for, by whether they were here. Unforeseen ones have blocked the node. */
  readonly counts = { hits: 0, misses: 0, unforeseen: 0 }
  readonly #options: CacheOptions
  /** All that are loaded or are to be, by extent and number. */
  readonly #pieces = new Map<Extent, Map<number, Piece>>()
  /** Loaded and not pinned, the longest unused first. */
  readonly #idle = new Set<Piece>()
  #moves = 0
  /** Those that wait for pieces, in order: of entries that are being applied, and of reads. */
  readonly #urgent = new Set<Fetch>()
  readonly #waiting = new Set<Fetch>()
  /** Pieces that will probably be needed soon, and their bytes. */
  readonly #hints = new Set<Piece>()
  #hintedBytes = 0
  /** Pieces that were loaded ahead and then used, oldest first. */
  readonly #reached = new Set<Piece>()

  constructor(options: CacheOptions) {
    this.#options = options
    this.spanBytes = options.spanBytes ?? SPAN_BYTES
    this.isLoading = options.onWanted !== undefined
  }

  /** The piece, which the caller must fill, pin or hint unless it is loaded. @param index for a span */
  piece(extent: Extent, number: number, index: ExtentIndex | null): Piece {
    const pieces = getOrMake(this.#pieces, extent, () => new Map<number, Piece>())
    let piece = pieces.get(number)
    if (piece === undefined) {
      piece = new Piece(extent, number, index, this.spanBytes)
      pieces.set(number, piece)
    } else this.#noteUse(piece)
    return piece
  }

  /** A recent piece keeps its place, because a Set gets slow if one member is deleted and added again and again. */
  #noteUse(piece: Piece): void {
    const isRecent = this.#moves - piece.movedAt < this.#idle.size >>> 3
    if (!isRecent && this.#idle.delete(piece)) this.#rest(piece)
  }

  /** Makes `piece` the newest idle one, which is evicted last. */
  #rest(piece: Piece): void {
    this.#idle.add(piece)
    this.#moves += 1
    piece.movedAt = this.#moves
  }

  /** Whether the piece is loaded. */
  has(extent: Extent, number: number): boolean {
    return this.#pieces.get(extent)?.get(number)?.state === 'loaded'
  }

  /** The file of `extent` as far as it is loaded, with zeros elsewhere; null: nothing is. */
  copyOf(extent: Extent): Buffer | null {
    const pieces = this.#pieces.get(extent)
    if (pieces === undefined) return null
    const file = Buffer.alloc(extent.size)
    // Where pieces overlap the older one wins, since the file may have gone bad in between.
    for (const { bytes, offset } of [...pieces.values()].reverse()) bytes?.copy(file, offset)
    return file
  }

  pin(piece: Piece): void {
    piece.pins += 1
    if (this.#idle.delete(piece)) this.pinnedBytes += piece.memoryBytes
    if (piece.isAhead) this.#reach(piece)
  }

  /** Drops the pieces that such readers have passed. A replay then evicts nothing, and its memory is freed young. */
  #reach(piece: Piece): void {
    piece.isAhead = false
    this.#reached.add(piece)
    for (const oldest of this.#reached) {
      if (this.#reached.size <= REACHED_MAX) return
      this.#reached.delete(oldest)
      if (!this.#idle.has(oldest)) continue
      this.#remove(oldest)
      // Former tables of the sets still refer to the piece, and would keep its bytes until a full collection.
      oldest.blocks = new Map()
      oldest.bytes = null
    }
  }

  unpin(piece: Piece): void {
    piece.pins -= 1
    if (piece.pins > 0) return
    if (piece.state === 'loaded') {
      this.pinnedBytes -= piece.memoryBytes
      this.#rest(piece)
    }
    const isUseless = piece.state === 'wanted' && !this.#hints.has(piece)
    if (isUseless || piece.number === FILE) this.#remove(piece)
  }

  /** Loads `piece` when nothing else waits, if there is room. */
  hint(piece: Piece): void {
    if (piece.state !== 'wanted' || this.#hints.has(piece)) return
    const room = this.#options.capacity() * HINTED_SHARE - this.#hintedBytes
    if (piece.length <= room && this.#hints.size < HINTS_MAX) {
      piece.isAhead = piece.number >= 0 && piece.pins === 0
      this.#hints.add(piece)
      this.#hintedBytes += piece.length
    } else if (piece.pins === 0) this.#remove(piece)
  }

  enqueue(fetch: Fetch): void {
    const queue = fetch.isUrgent ? this.#urgent : this.#waiting
    queue.add(fetch)
  }

  dequeue(fetch: Fetch): void {
    this.#urgent.delete(fetch)
    this.#waiting.delete(fetch)
    this.trim()
    this.load()
  }

  /** Has the pieces read that are wanted or hinted. */
  load(): void {
    if (this.#urgent.size + this.#waiting.size + this.#hints.size > 0) this.#options.onWanted?.()
  }

  /** The piece to read now, for `fill`; null: none. */
  next(): Piece | null {
    const piece = this.#nextWanted() ?? this.#hints.values().next().value
    if (piece === undefined) return null
    this.#unhint(piece)
    piece.state = 'loading'
    return piece
  }

  #nextWanted(): Piece | undefined {
    for (const fetch of this.#urgent) {
      const { wanted } = fetch
      if (wanted === undefined) continue
      // Shards take turns, or each command of one would wait for a whole batch of another.
      this.#urgent.delete(fetch)
      this.#urgent.add(fetch)
      return wanted
    }
    const isFull = this.pinnedBytes * 2 >= this.#options.capacity()
    for (const fetch of this.#waiting) {
      const { wanted } = fetch
      // The first read goes on whatever it has pinned, so no two wait for each other.
      if (wanted !== undefined || (isFull && fetch.isLoading)) return wanted
    }
    return undefined
  }

  /** @param bytes what the disk has returned for `piece`, which may be nothing */
  fill(piece: Piece, bytes: Buffer): void {
    if (!piece.isAwaited) return
    this.#unhint(piece)
    const flaws = piece.take(bytes)
    piece.state = 'loaded'
    this.bytes += piece.memoryBytes
    if (piece.pins > 0) this.pinnedBytes += piece.memoryBytes
    else this.#rest(piece)
    const { extent, index, content } = piece
    if (flaws.length > 0) extent.owner.noteFlaws(extent, flaws)
    if (extent.flaws !== null) extent.keptIndex ??= content instanceof ExtentIndex ? content : index
    this.trim()
  }

  /** Evicts what exceeds the capacity. */
  trim(): void {
    const capacity = this.#options.capacity()
    for (const piece of this.#idle) {
      if (this.bytes <= capacity) return
      this.#remove(piece)
    }
  }

  /** Drops all pieces of `extent`, whose file was replaced or removed. Commands that wait for them ask again. */
  forget(extent: Extent): void {
    for (const piece of this.#pieces.get(extent)?.values() ?? []) this.#remove(piece)
  }

  #unhint(piece: Piece): void {
    if (this.#hints.delete(piece)) this.#hintedBytes -= piece.length
  }

  #remove(piece: Piece): void {
    if (piece.state === 'gone') return
    if (piece.state === 'loaded') {
      this.bytes -= piece.memoryBytes
      if (!this.#idle.delete(piece)) this.pinnedBytes -= piece.memoryBytes
    }
    this.#unhint(piece)
    this.#reached.delete(piece)
    piece.state = 'gone'
    const pieces = this.#pieces.get(piece.extent)
    pieces?.delete(piece.number)
    if (pieces?.size === 0) this.#pieces.delete(piece.extent)
  }
}
