// Rows of 32-bit words, sorted by stream ID. Used for pending entries.
//
//   row       := ID (four words: ms high, ms low, seq high, seq low), then the owner's words
//   timed row := time (two words), ID          sorted by time, then by ID
//
// A million pending entries must not be a million objects, so rows are packed into chunks of at most
// CHUNK_ROWS_MAX. Appending at the end and removing at the front, the usual cases, move nothing. Elsewhere the
// shorter side of one chunk moves. IDs are exact over all 64 bits.
//
// `cut` shares the chunks. After a cut, a chunk is copied before its first change.
//
// Rows has one cursor, which every lookup moves. So scans need no objects, but a scan must not look up other
// rows of the same Rows before it is done.

import { assert } from '../../base/assert.ts'
import { type IdSeries, idIn } from '../../base/id-series.ts'
import { type Half, half, type StreamId } from './stream-id.ts'

/** 256 rows of a group are 9 KiB. A removal in the middle moves at most half of that. */
const CHUNK_ROWS_MAX = 256
const CHUNK_ROWS_MIN = 4
/** A chunk with fewer rows is joined with a neighbour if both together fill at most half a chunk. */
const SPARSE_ROWS = CHUNK_ROWS_MAX / 4
/** An empty chunk with room for at most this many rows is kept for reuse: batches of 100 entries are usual. */
const SPARE_ROWS_MAX = 128
/** Approximate memory of a chunk besides its words. */
const CHUNK_OVERHEAD_BYTES = 200
const TWO_32 = 0x1_0000_0000
/** A power of two, so products are exact. */
const ONE_TWO_32TH = 1 / TWO_32
/** With a high word below this, the value fits 53 bits and is exact as a number. */
const HIGH_SAFE = 0x20_0000

/** Words of an ID. */
export const ID_WORDS = 4
/** Words of a timed row. All of them are its key. */
export const TIMED_WORDS = 2 + ID_WORDS

class Chunk {
  words: Uint32Array
  /** Rows are from `from` to `to`. */
  from: number
  to: number
  /** Number of cuts when this chunk was created. If there were cuts since, they share it. */
  readonly epoch: number

  constructor(words: Uint32Array, from: number, to: number, epoch: number) {
    this.words = words
    this.from = from
    this.to = to
    this.epoch = epoch
  }
}

/** Words of the key that was split last. An ID has four. In variables, each one above 2^31 would be a new object. */
const key = new Float64Array(TIMED_WORDS)

/** A copy of the row with which a series begins. No row is wider. */
const model = new Uint32Array(16)

export function lowWord(value: Half): number {
  return typeof value === 'number' ? value >>> 0 : Number(value & 0xffff_ffffn)
}

export function highWord(value: Half): number {
  return typeof value === 'number' ? Math.floor(value * ONE_TWO_32TH) : Number(value >> 32n)
}

function split(id: StreamId): void {
  key[0] = highWord(id.ms)
  key[1] = lowWord(id.ms)
  key[2] = highWord(id.seq)
  key[3] = lowWord(id.seq)
}

function splitTimed(timeHigh: number, timeLow: number, id: StreamId): void {
  key[0] = timeHigh
  key[1] = timeLow
  key[2] = highWord(id.ms)
  key[3] = lowWord(id.ms)
  key[4] = highWord(id.seq)
  key[5] = lowWord(id.seq)
}

function join(high: number, low: number): Half {
  if (high < HIGH_SAFE) return high * TWO_32 + low
  return half((BigInt(high) << 32n) | BigInt(low))
}

/** Compares the row at word `at` with the split key, which has four words, or six if `timed`. */
function compareToKey(words: Uint32Array, at: number, timed: boolean): number {
  if (words[at] !== key[0]) return (words[at] as number) - (key[0] as number)
  if (words[at + 1] !== key[1]) return (words[at + 1] as number) - (key[1] as number)
  if (words[at + 2] !== key[2]) return (words[at + 2] as number) - (key[2] as number)
  if (!timed || words[at + 3] !== key[3]) return (words[at + 3] as number) - (key[3] as number)
  if (words[at + 4] !== key[4]) return (words[at + 4] as number) - (key[4] as number)
  return (words[at + 5] as number) - (key[5] as number)
}

/** An immutable view of rows: a cut. */
export type FixedRows = {
  readonly width: number
  readonly size: number
  readonly chunks: readonly {
    readonly words: Uint32Array
    readonly from: number
    readonly to: number
  }[]
}

/** The 64-bit number in words `at` and `at + 1`. */
export function halfAt(words: Uint32Array, at: number): Half {
  return join(words[at] as number, words[at + 1] as number)
}

/** Approximate memory of `count` rows. Does not depend on the actual chunks, which differ between replicas. */
export function rowsBytes(count: number, width: number): number {
  const chunks = Math.ceil(count / CHUNK_ROWS_MAX)
  return chunks * CHUNK_OVERHEAD_BYTES + count * width * Uint32Array.BYTES_PER_ELEMENT
}

export class Rows {
  /** Words per row, its ID included. */
  readonly width: number
  /** Whether rows have a time before the ID. */
  readonly timed: boolean
  // In order, and never empty.
  #chunks: Chunk[] = []
  #spare: Chunk | null = null
  #size = 0
  #epoch = 0
  // The cursor: row #rank, counted from `from`, of chunk #at. #at is after the last chunk at the end.
  #at = 0
  #rank = 0

  constructor(width: number, timed = false) {
    this.width = width
    this.timed = timed
  }

  get size(): number {
    return this.#size
  }

  /** Whether the cursor is on a row. */
  get valid(): boolean {
    return this.#at < this.#chunks.length
  }

  /** Puts the cursor on the first row. */
  first(): void {
    this.#at = 0
    this.#rank = 0
  }

  /** Puts the cursor on the last row. */
  last(): void {
    const chunk = this.#chunks[this.#chunks.length - 1]
    this.#at = Math.max(0, this.#chunks.length - 1)
    this.#rank = chunk === undefined ? 0 : chunk.to - chunk.from - 1
  }

  /** Moves the cursor to the next row. */
  next(): void {
    this.#rank += 1
    this.#overflow()
  }

  /** Moves the cursor to the next chunk if it is at the end of this one. */
  #overflow(): void {
    const chunk = this.#chunks[this.#at]
    if (chunk === undefined || this.#rank < chunk.to - chunk.from) return
    this.#at += 1
    this.#rank = 0
  }

  /** Puts the cursor on `id` or, if it does not exist, on the next row. @returns whether `id` exists */
  seek(id: StreamId): boolean {
    split(id)
    return this.#seekKey()
  }

  /** As `seek`, for timed rows. */
  seekTimed(timeHigh: number, timeLow: number, id: StreamId): boolean {
    splitTimed(timeHigh, timeLow, id)
    return this.#seekKey()
  }

  /** Number of rows before the cursor. */
  get rank(): number {
    let count = this.#rank
    for (let at = 0; at < this.#at; at += 1) {
      const chunk = this.#chunks[at] as Chunk
      count += chunk.to - chunk.from
    }
    return count
  }

  /** Number of rows from `from` to `to`, both included. */
  countBetween(from: StreamId, to: StreamId): number {
    this.seek(from)
    let count = -this.#rank
    let at = this.#at
    const hasLast = this.seek(to)
    for (; at < this.#at; at += 1) {
      const chunk = this.#chunks[at] as Chunk
      count += chunk.to - chunk.from
    }
    return count + this.#rank + (hasLast ? 1 : 0)
  }

  /** Whether an ID of `series` has a row. */
  hasAnyOf(series: IdSeries): boolean {
    return this.#size > 0 && this.countBetween(idIn(series, 0), idIn(series, series.count - 1)) > 0
  }

  #seekKey(): boolean {
    const width = this.width
    const here = this.#chunks[this.#at]
    // Commands often name rows in their order, and `remove` moves the cursor to the next row.
    if (here !== undefined) {
      const row = here.from + this.#rank
      const order = row < here.to ? compareToKey(here.words, row * width, this.timed) : -1
      if (order === 0) return true
      // The key of the oldest row is often looked up again after its removal.
      if (order > 0 && this.#at === 0 && this.#rank === 0) return false
    }
    this.#at = this.#findChunk()
    this.#rank = 0
    const chunk = this.#chunks[this.#at]
    if (chunk === undefined) return false
    let low = chunk.from
    let high = chunk.to
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareToKey(chunk.words, middle * width, this.timed) < 0) low = middle + 1
      else high = middle
    }
    this.#rank = low - chunk.from
    if (low < chunk.to) return compareToKey(chunk.words, low * width, this.timed) === 0
    this.#overflow()
    return false
  }

  /** Index of the last chunk that begins at or before the key, or 0. */
  #findChunk(): number {
    const chunks = this.#chunks
    const width = this.width
    // Consecutive lookups are often in the same chunk.
    const here = chunks[this.#at]
    if (
      here !== undefined &&
      compareToKey(here.words, here.from * width, this.timed) <= 0 &&
      compareToKey(here.words, (here.to - 1) * width, this.timed) >= 0
    )
      return this.#at
    let low = 0
    let high = chunks.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const chunk = chunks[middle] as Chunk
      if (compareToKey(chunk.words, chunk.from * width, this.timed) <= 0) low = middle + 1
      else high = middle
    }
    return low > 0 ? low - 1 : 0
  }

  #here(): Chunk {
    const chunk = this.#chunks[this.#at]
    assert(chunk !== undefined, 'the cursor is on a row')
    return chunk
  }

  /** Position of word k of the row under the cursor. */
  #position(chunk: Chunk, k: number): number {
    return (chunk.from + this.#rank) * this.width + k
  }

  /** ID of the row under the cursor. */
  id(): StreamId {
    const chunk = this.#here()
    const at = this.#position(chunk, this.timed ? 2 : 0)
    return { ms: halfAt(chunk.words, at), seq: halfAt(chunk.words, at + 2) }
  }

  /** Word k of the row under the cursor. */
  word(k: number): number {
    const chunk = this.#here()
    return chunk.words[this.#position(chunk, k)] as number
  }

  setWord(k: number, value: number): void {
    const chunk = this.#own()
    chunk.words[this.#position(chunk, k)] = value
  }

  /** The 64-bit number in words k and k + 1 of the row under the cursor. */
  wide(k: number): Half {
    const chunk = this.#here()
    return halfAt(chunk.words, this.#position(chunk, k))
  }

  setWide(k: number, value: Half): void {
    const chunk = this.#own()
    const at = this.#position(chunk, k)
    chunk.words[at] = highWord(value)
    chunk.words[at + 1] = lowWord(value)
  }

  /** The chunk under the cursor, after copying it if a cut shares it. */
  #own(): Chunk {
    const chunk = this.#here()
    return chunk.epoch === this.#epoch ? chunk : this.#copy(chunk, chunk.to - chunk.from)
  }

  /** Replaces the chunk under the cursor by a copy with room for `capacity` rows. */
  #copy(chunk: Chunk, capacity: number): Chunk {
    const copy = this.#part(chunk, chunk.from, chunk.to, capacity)
    this.#chunks[this.#at] = copy
    return copy
  }

  /** A new chunk of rows `from` to `to` of `chunk`. */
  #part(chunk: Chunk, from: number, to: number, capacity: number): Chunk {
    const words = new Uint32Array(Math.max(capacity, CHUNK_ROWS_MIN) * this.width)
    words.set(chunk.words.subarray(from * this.width, to * this.width))
    return new Chunk(words, 0, to - from, this.#epoch)
  }

  /**
   * Puts the cursor on the row of `id`, and creates the row if necessary. Then the caller must set the words
   * after the ID.
   *
   * @returns whether the row is new
   */
  place(id: StreamId): boolean {
    split(id)
    return this.#placeKey()
  }

  /** As `place`, for timed rows. */
  placeTimed(timeHigh: number, timeLow: number, id: StreamId): boolean {
    splitTimed(timeHigh, timeLow, id)
    return this.#placeKey()
  }

  #placeKey(): boolean {
    const last = this.#chunks[this.#chunks.length - 1]
    if (
      last !== undefined &&
      compareToKey(last.words, (last.to - 1) * this.width, this.timed) >= 0
    ) {
      if (this.#seekKey()) return false
      if (this.#rank === 0 && this.#at > 0) this.#preferEarlier()
    } else {
      this.#at = Math.max(0, this.#chunks.length - 1)
      this.#rank = last === undefined ? 0 : last.to - last.from
    }
    const chunk = this.#roomy()
    const at = this.#position(chunk, 0)
    const end = chunk.to * this.width
    if (at < end) chunk.words.copyWithin(at + this.width, at, end)
    chunk.to += 1
    chunk.words[at] = key[0] as number
    chunk.words[at + 1] = key[1] as number
    chunk.words[at + 2] = key[2] as number
    chunk.words[at + 3] = key[3] as number
    if (this.timed) {
      chunk.words[at + 4] = key[4] as number
      chunk.words[at + 5] = key[5] as number
    }
    this.#size += 1
    return true
  }

  /** Whether the cursor is on the last row. */
  get isOnLast(): boolean {
    const chunk = this.#chunks[this.#at]
    return this.#at === this.#chunks.length - 1 && chunk?.to === (chunk?.from ?? 0) + this.#rank + 1
  }

  /** The word in which the rows of a series differ (base/id-series.ts). */
  get #seqWord(): number {
    return (this.timed ? TIMED_WORDS : ID_WORDS) - 1
  }

  /** Adds `count` copies of the last row, under the IDs that continue its series. */
  extend(count: number): void {
    const { width } = this
    for (let left = count; left > 0;) {
      this.last()
      const before = this.#here()
      const from = this.#position(before, 0)
      for (let k = 0; k < width; k += 1) model[k] = before.words[from + k] as number
      this.#rank += 1
      const chunk = this.#roomy(left)
      const { words } = chunk
      const added = Math.min(left, words.length / width - chunk.to)
      const seqWord = this.#seqWord
      const begin = chunk.to * width
      const end = begin + added * width
      for (let k = 0; k < width; k += 1) words[begin + k] = model[k] as number
      // Each copy doubles the rows that are filled.
      for (let at = begin + width; at < end; at += at - begin)
        words.copyWithin(at, begin, begin + Math.min(at - begin, end - at))
      let seq = model[seqWord] as number
      for (let at = begin + seqWord; at < end; at += width) words[at] = ++seq
      chunk.to += added
      left -= added
    }
    this.#size += count
  }

  /** How many rows from the cursor on are a series, and are equal in all other words. It stops at `most`. */
  countAlike(most: number): number {
    const { width } = this
    const seqWord = this.#seqWord
    const first = this.#here()
    const from = this.#position(first, 0)
    for (let k = 0; k < width; k += 1) model[k] = first.words[from + k] as number
    let count = 0
    for (let c = this.#at; c < this.#chunks.length; c += 1) {
      const chunk = this.#chunks[c] as Chunk
      const { words } = chunk
      const end = chunk.to * width
      for (let at = chunk === first ? from : chunk.from * width; at < end; at += width) {
        for (let k = 0; k < width; k += 1) if (words[at + k] !== model[k]) return count
        model[seqWord] = (model[seqWord] as number) + 1
        count += 1
        if (count === most) return count
      }
    }
    return count
  }

  /** The chunk under the cursor, not shared and with room for at least one of the `wanted` rows. */
  #roomy(wanted = 1): Chunk {
    const full = this.#chunks[this.#at]
    if (full === undefined) return this.#fresh(CHUNK_ROWS_MIN)
    if (full.to - full.from >= CHUNK_ROWS_MAX) {
      if (this.#rank === CHUNK_ROWS_MAX) {
        this.#at += 1
        this.#rank = 0
        return this.#fresh(CHUNK_ROWS_MAX)
      }
      this.#halve(full)
    }
    const chunk = this.#here()
    const count = chunk.to - chunk.from
    const capacity = chunk.words.length / this.width
    if (chunk.epoch === this.#epoch) {
      if (chunk.to < capacity) return chunk
      if (chunk.from * 2 >= capacity) {
        chunk.words.copyWithin(0, chunk.from * this.width, chunk.to * this.width)
        chunk.from = 0
        chunk.to = count
        return chunk
      }
    }
    return this.#copy(chunk, Math.min(CHUNK_ROWS_MAX, Math.max(count + wanted, count * 2)))
  }

  /** A row between two chunks joins the earlier one if that has room, so that rows in order fill it. */
  #preferEarlier(): void {
    const { from, to } = this.#chunks[this.#at - 1] as Chunk
    if (to - from >= CHUNK_ROWS_MAX) return
    this.#at -= 1
    this.#rank = to - from
  }

  /** Adds an empty chunk at the end. */
  #fresh(capacity: number): Chunk {
    const chunk =
      this.#spare ?? new Chunk(new Uint32Array(capacity * this.width), 0, 0, this.#epoch)
    this.#spare = null
    this.#chunks.push(chunk)
    return chunk
  }

  /** Divides the chunk under the cursor in two. The cursor stays on its row. */
  #halve(chunk: Chunk): void {
    const middle = (chunk.from + chunk.to) >>> 1
    const isLower = this.#rank <= middle - chunk.from
    // The other half gets no spare room, since rows that come in order never return to it.
    const lower = this.#part(
      chunk,
      chunk.from,
      middle,
      isLower ? CHUNK_ROWS_MAX : middle - chunk.from,
    )
    const upper = this.#part(chunk, middle, chunk.to, isLower ? chunk.to - middle : CHUNK_ROWS_MAX)
    this.#chunks.splice(this.#at, 1, lower, upper)
    if (isLower) return
    this.#at += 1
    this.#rank -= lower.to
  }

  /** Removes the row under the cursor. The cursor moves to the next row. */
  remove(): void {
    this.#removeInChunk(1)
  }

  /** Like `remove`, for `count` rows, which must exist. */
  removeMany(count: number): void {
    for (let left = count; left > 0;) {
      const { from, to } = this.#here()
      const inChunk = Math.min(left, to - from - this.#rank)
      this.#removeInChunk(inChunk)
      left -= inChunk
    }
  }

  #removeInChunk(count: number): void {
    const chunk = this.#own()
    const removed = count * this.width
    const at = this.#position(chunk, 0)
    const begin = chunk.from * this.width
    const end = chunk.to * this.width
    if (at - begin <= end - at - removed) {
      if (at > begin) chunk.words.copyWithin(begin + removed, begin, at)
      chunk.from += count
    } else {
      chunk.words.copyWithin(at, at + removed, end)
      chunk.to -= count
    }
    this.#size -= count
    if (chunk.to === chunk.from) this.#drop(chunk)
    else if (chunk.to - chunk.from < SPARSE_ROWS) this.#gather(chunk)
    this.#overflow()
  }

  /** Removes the empty chunk under the cursor. */
  #drop(chunk: Chunk): void {
    this.#chunks.splice(this.#at, 1)
    this.#rank = 0
    if (chunk.words.length > SPARE_ROWS_MAX * this.width) return
    chunk.from = 0
    chunk.to = 0
    this.#spare = chunk
  }

  /** Joins the chunk under the cursor with a neighbour if both are small; else shrinks it if necessary. */
  #gather(chunk: Chunk): void {
    const left = this.#at > 0 ? this.#at - 1 : 0
    const one = this.#chunks[left] as Chunk
    const two = this.#chunks[left + 1]
    const count = one.to - one.from
    if (two !== undefined && count + two.to - two.from <= CHUNK_ROWS_MAX / 2) {
      const joined = this.#part(one, one.from, one.to, CHUNK_ROWS_MAX)
      joined.words.set(
        two.words.subarray(two.from * this.width, two.to * this.width),
        count * this.width,
      )
      joined.to = count + two.to - two.from
      this.#chunks.splice(left, 2, joined)
      if (left < this.#at) this.#rank += count
      this.#at = left
    } else {
      const rows = chunk.to - chunk.from
      const capacity = chunk.words.length / this.width
      if (capacity > SPARE_ROWS_MAX && rows * 4 < capacity) this.#copy(chunk, rows * 2)
    }
  }

  copy(): Rows {
    const rows = new Rows(this.width, this.timed)
    rows.#size = this.#size
    rows.#chunks = this.#chunks.map(chunk =>
      rows.#part(chunk, chunk.from, chunk.to, chunk.to - chunk.from),
    )
    return rows
  }

  /** The rows as of now, which later changes do not affect. */
  cut(): FixedRows {
    this.#epoch += 1
    this.#spare = null
    return { width: this.width, size: this.#size, chunks: this.#chunks.slice() }
  }
}
