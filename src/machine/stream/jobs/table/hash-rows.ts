// A multimap from hashes of 42 bits to the numbers of records, in about eight bytes a row.
//
// Rows are sorted by their hash, and cut into *buckets* by its top ten bits, the *prefix*. A bucket has an array that
// never changes, and a short list of recent changes. When that list is full, the bucket merges the two. So no step
// touches more than one bucket, and a snapshot or a savepoint shares all but the lists that change. In snapshots:
//
//   bucket := varint first prefix, varint prefixes, varint rows, varint changes, u32 start x (prefixes + 1),
//             (f64 hash, f64 number, f64 replaced number) x changes
//   rows   := (u32 rest of the hash, u32 number) x n                 (as many parts as the bucket needs)

import type { Reader, Writer } from '../../../../base/bytes.ts'
import { tileOf } from '../../../../base/tile.ts'
import type { SnapshotParts } from '../../../encoding/part.ts'

const PREFIXES = 1024
export const PREFIX_UNIT = 2 ** 32
export const HASH_END = PREFIXES * PREFIX_UNIT
/** In place of a record's number. */
export const NO_NUMBER = -1

/** These bounds decide the state, so they change only with a level. Tests lower them for all replicas alike. */
export const rowLimits = { changesMin: 256, bucketRows: 8_192 }
/** A merge copies so many rows for each change. */
const ROWS_PER_CHANGE = 32
const CHANGE = 3
const BUCKET_BYTES = 600

const NO_STARTS = new Uint32Array(PREFIXES + 1)
const NO_ROWS = new Uint32Array(0)
const NO_CHANGES = new Float64Array(0)

class Bucket {
  readonly first: number
  /** The rows of prefix `first + i` begin at row `starts[i]`. */
  readonly starts: Uint32Array
  readonly rows: Uint32Array
  changes: Float64Array = NO_CHANGES
  changeCount = 0
  /** Only the `HashRows` that has this object may add changes. */
  owner: object | null = null

  constructor(first: number, starts: Uint32Array, rows: Uint32Array) {
    this.first = first
    this.starts = starts
    this.rows = rows
  }

  get size(): number {
    return this.rows.length / 2 + this.changeCount
  }

  get memoryBytes(): number {
    const starts = this.rows.length === 0 ? 0 : this.starts.byteLength
    return BUCKET_BYTES + starts + this.rows.byteLength + this.changeCount * CHANGE * 8
  }

  get isFull(): boolean {
    return (
      this.changeCount >= Math.max(rowLimits.changesMin, this.rows.length / 2 / ROWS_PER_CHANGE)
    )
  }

  /** The position of the first change whose hash is not below `hash`. */
  #changeFrom(hash: number): number {
    const { changes, changeCount } = this
    const share = (hash / PREFIX_UNIT - this.first) / (this.starts.length - 1)
    let at = Math.floor(share * changeCount) * CHANGE
    while (at > 0 && (changes[at - CHANGE] as number) >= hash) at -= CHANGE
    while (at < changeCount * CHANGE && (changes[at] as number) < hash) at += CHANGE
    return at
  }

  /** Whether one of the changes from position `from` on replaces this row. */
  #replaces(from: number, hash: number, number: number): boolean {
    const { changes, changeCount } = this
    for (let at = from; at < changeCount * CHANGE && changes[at] === hash; at += CHANGE)
      if (changes[at + 2] === number) return true
    return false
  }

  find(hash: number, floor: number, found: number[]): void {
    const { changes, changeCount, rows, starts } = this
    const from = this.#changeFrom(hash)
    for (let at = from; at < changeCount * CHANGE && changes[at] === hash; at += CHANGE)
      if ((changes[at + 1] as number) >= floor) found.push(changes[at + 1] as number)
    const prefix = Math.floor(hash / PREFIX_UNIT)
    const rest = hash - prefix * PREFIX_UNIT
    const low = starts[prefix - this.first] as number
    const high = starts[prefix - this.first + 1] as number
    if (low === high) return
    // Hashes are spread evenly, so two guesses come within a few rows.
    const density = (high - low) / PREFIX_UNIT
    let row = low + Math.floor(rest * density)
    row = Math.min(Math.max(row + (((rest - (rows[2 * row] as number)) * density) | 0), low), high)
    while (row > low && (rows[2 * row - 2] as number) >= rest) row -= 1
    while (row < high && (rows[2 * row] as number) < rest) row += 1
    for (; row < high && rows[2 * row] === rest; row += 1) {
      const number = rows[2 * row + 1] as number
      if (number >= floor && !this.#replaces(from, hash, number)) found.push(number)
    }
  }

  put(hash: number, number: number, replaced: number): void {
    const from = this.#changeFrom(hash)
    const end = this.changeCount * CHANGE
    for (let at = from; at < end && this.changes[at] === hash; at += CHANGE)
      if (replaced !== NO_NUMBER && this.changes[at + 1] === replaced) {
        this.changes[at + 1] = number
        return
      }
    if (end === this.changes.length) {
      const grown = new Float64Array(Math.max(4, Math.ceil(this.changeCount * 1.5) + 1) * CHANGE)
      grown.set(this.changes)
      this.changes = grown
    }
    const { changes } = this
    changes.copyWithin(from + CHANGE, from, end)
    changes[from] = hash
    changes[from + 1] = number
    changes[from + 2] = replaced
    this.changeCount += 1
  }

  copy(): Bucket {
    const copy = new Bucket(this.first, this.starts, this.rows)
    copy.changes = this.changes.slice()
    copy.changeCount = this.changeCount
    return copy
  }

  /** An equal bucket without changes, and without the rows whose numbers are below `floor`. */
  merged(floor: number): Bucket {
    const { rows, changes, first } = this
    const end = this.changeCount * CHANGE
    const all = new Uint32Array(2 * this.size)
    const starts = new Uint32Array(this.starts.length)
    let [at, to] = [0, 0]
    for (let prefix = 0; prefix < starts.length - 1; prefix += 1) {
      const base = (first + prefix) * PREFIX_UNIT
      const high = 2 * (this.starts[prefix + 1] as number)
      for (let from = 2 * (this.starts[prefix] as number); ; at += CHANGE) {
        const next = at < end ? Math.min((changes[at] as number) - base, PREFIX_UNIT) : PREFIX_UNIT
        // A row comes before the changes with its hash, which may replace it.
        for (; from < high && (rows[from] as number) <= next; from += 2) {
          const number = rows[from + 1] as number
          if (number < floor || (rows[from] === next && this.#replaces(at, base + next, number)))
            continue
          all[to] = rows[from] as number
          all[to + 1] = number
          to += 2
        }
        if (next === PREFIX_UNIT) break
        if ((changes[at + 1] as number) < floor) continue
        all[to] = next
        all[to + 1] = changes[at + 1] as number
        to += 2
      }
      starts[prefix + 1] = to / 2
    }
    const isTight = (all.length - to) * ROWS_PER_CHANGE <= all.length
    return new Bucket(first, starts, isTight ? all.subarray(0, to) : all.slice(0, to))
  }

  /** The bucket, which must have no changes, or its halves if it is large. */
  split(): Bucket[] {
    const { first, starts, rows } = this
    const half = (starts.length - 1) / 2
    if (half < 1 || this.size <= rowLimits.bucketRows) return [this]
    const border = starts[half] as number
    const upper = starts.slice(half).map(start => start - border)
    return [
      new Bucket(first, starts.slice(0, half + 1), rows.slice(0, 2 * border)),
      new Bucket(first + half, upper, rows.slice(2 * border)),
    ]
  }
}

function bytesIn({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength)
}

export class HashRows {
  /** The rows and changes of all buckets. Some may be replaced, or below the floor. */
  size = 0
  memoryBytes = BUCKET_BYTES
  #buckets = [new Bucket(0, NO_STARTS, NO_ROWS)]
  /** The bucket of each prefix. It is replaced and never changed; null: there is one bucket. */
  #byPrefix: Uint16Array | null = null
  #owner = {}
  /** The bytes of rows that the last bucket of a snapshot still lacks. */
  #unread = 0

  /** Adds the numbers from `floor` on that have this hash to `found`, in any order. */
  find(hash: number, floor: number, found: number[]): void {
    const bucket = this.#buckets[this.#placeOf(hash)] as Bucket
    bucket.find(hash, floor, found)
  }

  /** Adds the row `number` in place of the row `replaced`. Either may be NO_NUMBER. */
  put(hash: number, number: number, replaced: number, floor: number): void {
    const place = this.#placeOf(hash)
    let bucket = this.#buckets[place] as Bucket
    if (bucket.owner !== this.#owner) {
      bucket = bucket.copy()
      bucket.owner = this.#owner
      this.#buckets[place] = bucket
    }
    const before = bucket.changeCount
    bucket.put(hash, number, replaced)
    this.size += bucket.changeCount - before
    this.memoryBytes += (bucket.changeCount - before) * CHANGE * 8
    if (bucket.isFull) this.#merge(place, floor)
  }

  /**
   * Merges buckets from the hash `from` on, until about `rowsMax` rows were copied.
   *
   * @returns the hash at which to go on; HASH_END: all are merged
   */
  compact(from: number, floor: number, rowsMax: number): number {
    let hash = from
    for (let left = rowsMax; left > 0 && hash < HASH_END; ) {
      const place = this.#placeOf(hash)
      const { first, starts, size } = this.#buckets[place] as Bucket
      this.#merge(place, floor)
      hash = (first + starts.length - 1) * PREFIX_UNIT
      left -= size + BUCKET_BYTES
    }
    return hash
  }

  #placeOf(hash: number): number {
    return this.#byPrefix === null ? 0 : (this.#byPrefix[Math.floor(hash / PREFIX_UNIT)] as number)
  }

  #merge(place: number, floor: number): void {
    const old = this.#buckets[place] as Bucket
    const [lower, upper] = old.merged(floor).split() as [Bucket, Bucket?]
    this.#count(old, -1)
    this.#count(lower, 1)
    this.#buckets[place] = lower
    if (upper === undefined) {
      // The list of changes is about to grow to the same size again.
      if (old.isFull) lower.changes = new Float64Array(old.changes.length)
      lower.owner = this.#owner
      return
    }
    this.#count(upper, 1)
    this.#buckets.splice(place + 1, 0, upper)
    this.#mapPrefixes()
  }

  #count(bucket: Bucket, sign: number): void {
    this.size += sign * bucket.size
    this.memoryBytes += sign * bucket.memoryBytes
  }

  #mapPrefixes(): void {
    const byPrefix = new Uint16Array(PREFIXES)
    for (const [place, { first, starts }] of this.#buckets.entries())
      byPrefix.fill(place, first, first + starts.length - 1)
    this.#byPrefix = this.#buckets.length === 1 ? null : byPrefix
  }

  /** Equal rows that share their memory. Neither sees later changes of the other. */
  fork(): HashRows {
    const fork = new HashRows()
    fork.size = this.size
    fork.memoryBytes = this.memoryBytes
    fork.#buckets = this.#buckets.slice()
    fork.#byPrefix = this.#byPrefix
    this.#owner = {}
    return fork
  }

  /** Writes a fork, which lets go of each bucket that is written. @param tag begins each part */
  *parts(tag: number): SnapshotParts {
    const buckets = this.#buckets.reverse()
    for (let bucket = buckets.pop(); bucket !== undefined; bucket = buckets.pop()) {
      writeBucket(tag, (yield).writer, bucket)
      const { rows } = bucket
      for (let at = 0; at < rows.byteLength; ) {
        const { writer, bytesMax } = yield
        const length = Math.min(bytesMax, rows.byteLength - at)
        writer.u8(tag)
        writer.tile(tileOf(rows, at, length))
        at += length
      }
    }
  }

  /** Reads a part of `parts`, after its tag. No client may have made it. */
  read(reader: Reader): void {
    if (this.#unread > 0) {
      const { rows } = this.#buckets.at(-1) as Bucket
      const tile = tileOf(rows, rows.byteLength - this.#unread, reader.left)
      reader.restInto(tile)
      this.#unread -= tile.bytes.length
      return
    }
    const [first, prefixes, rows, changes] = [
      reader.count(),
      reader.count(),
      reader.count(),
      reader.count(),
    ]
    const starts = rows === 0 && prefixes === PREFIXES ? NO_STARTS : new Uint32Array(prefixes + 1)
    const bucket = new Bucket(first, starts, new Uint32Array(2 * rows))
    if (starts !== NO_STARTS) bytesIn(starts).set(reader.raw(starts.byteLength))
    bucket.changes = new Float64Array(changes * CHANGE)
    bucket.changeCount = changes
    bytesIn(bucket.changes).set(reader.raw(bucket.changes.byteLength))
    if (first === 0) this.#count(this.#buckets.pop() as Bucket, -1)
    this.#buckets.push(bucket)
    this.#count(bucket, 1)
    this.#unread = bucket.rows.byteLength
    if (first + prefixes === PREFIXES) this.#mapPrefixes()
  }
}

function writeBucket(tag: number, writer: Writer, bucket: Bucket): void {
  const { first, starts, rows, changes, changeCount } = bucket
  writer.u8(tag)
  for (const value of [first, starts.length - 1, rows.length / 2, changeCount]) writer.varint(value)
  if (rows.length > 0 || starts.length <= PREFIXES) writer.raw(bytesIn(starts))
  writer.raw(bytesIn(changes), 0, changeCount * CHANGE * 8)
}
