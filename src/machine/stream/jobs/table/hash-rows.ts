// A multimap from hashes of 42 bits to the numbers of records, in about eight bytes a row.
//
// Rows are sorted by their hash, and cut into *buckets* by its top ten bits, the *prefix*. A bucket has an array that
// never changes, and a short list of recent changes. When that list is full, the bucket merges the two. So no step
// touches more than one bucket, and a snapshot or a savepoint shares all but the lists that change. In snapshots:
//
//   bucket := varint first prefix, varint prefixes, varint rows, varint changes, u32 start x (prefixes + 1),
//             (varint step from the hash before, varint number + 1, varint replaced number + 1) x changes
//   rows   := (u32 rest of the hash, u32 number) x n                 (as many parts as the bucket needs)

import type { Reader, Writer } from '../../../../base/bytes.ts'
import { tileOf } from '../../../../base/tile.ts'
import type { SnapshotParts } from '../../../encoding/part.ts'
import { CHANGE, NO_NUMBER, RowChanges } from './row-changes.ts'

const PREFIXES = 1024
export const PREFIX_UNIT = 2 ** 32
export const HASH_END = PREFIXES * PREFIX_UNIT

/** These bounds decide the state, so they change only with a level. Tests lower them for all replicas alike. */
export const rowLimits = { changesMin: 256, bucketRows: 8_192 }
/** A merge copies so many rows for each change. */
const ROWS_PER_CHANGE = 32
const BUCKET_BYTES = 600

const NO_STARTS = new Uint32Array(PREFIXES + 1)
const NO_ROWS = new Uint32Array(0)
const NO_CHANGES = new Float64Array(0)
/** The compiler would drop reads whose values go nowhere. */
const touched = new Float64Array(1)

class Bucket {
  readonly first: number
  /** The rows of prefix `first + i` begin at row `starts[i]`. */
  readonly starts: Uint32Array
  readonly rows: Uint32Array
  changes: RowChanges
  /** The bucket merges when it has so many changes. */
  readonly changesMax: number
  /** Only the `HashRows` that has this object may add changes. */
  owner: object | null = null

  constructor(first: number, starts: Uint32Array, rows: Uint32Array) {
    this.first = first
    this.starts = starts
    this.rows = rows
    this.changes = new RowChanges(first * PREFIX_UNIT, (starts.length - 1) * PREFIX_UNIT)
    this.changesMax = Math.max(rowLimits.changesMin, Math.ceil(rows.length / 2 / ROWS_PER_CHANGE))
  }

  get size(): number {
    return this.rows.length / 2 + this.changes.count
  }

  get memoryBytes(): number {
    const starts = this.rows.length === 0 ? 0 : this.starts.byteLength
    return BUCKET_BYTES + starts + this.rows.byteLength + this.changes.count * CHANGE * 8
  }

  get isFull(): boolean {
    return this.changes.count >= this.changesMax
  }

  /** Hashes are spread evenly, so two guesses come within a few rows. */
  #rowNear(rest: number, low: number, high: number): number {
    const density = (high - low) / PREFIX_UNIT
    const row = low + ((rest * density) | 0)
    const better = row + (((rest - (this.rows[2 * row] as number)) * density) | 0)
    return Math.min(Math.max(better, low), high)
  }

  /** Reads the memory at which `find` makes its first or its second guess. */
  touch(hash: number, isFirst: boolean): number {
    const prefix = (hash / PREFIX_UNIT) | 0
    const rest = hash - prefix * PREFIX_UNIT
    const low = this.starts[prefix - this.first] as number
    const high = this.starts[prefix - this.first + 1] as number
    if (low === high) return 0
    if (!isFirst) return this.rows[2 * Math.min(this.#rowNear(rest, low, high), high - 1)] as number
    const row = low + (((rest / PREFIX_UNIT) * (high - low)) | 0)
    return (this.rows[2 * row] as number) + this.changes.touch(hash)
  }

  find(hash: number, floor: number, found: number[]): void {
    const { changes, rows, starts } = this
    changes.find(hash, floor, found)
    const prefix = (hash / PREFIX_UNIT) | 0
    const rest = hash - prefix * PREFIX_UNIT
    const low = starts[prefix - this.first] as number
    const high = starts[prefix - this.first + 1] as number
    if (low === high) return
    let row = this.#rowNear(rest, low, high)
    while (row > low && (rows[2 * row - 2] as number) >= rest) row -= 1
    while (row < high && (rows[2 * row] as number) < rest) row += 1
    for (; row < high && rows[2 * row] === rest; row += 1) {
      const number = rows[2 * row + 1] as number
      if (number >= floor && !changes.replaces(hash, number)) found.push(number)
    }
  }

  copy(): Bucket {
    const copy = new Bucket(this.first, this.starts, this.rows)
    copy.changes = this.changes.copy()
    return copy
  }

  /** An equal bucket without changes, and without the rows whose numbers are below `floor`. */
  merged(floor: number): Bucket {
    const { rows, first } = this
    const changes = this.changes.sorted()
    const end = changes.length
    const all = new Uint32Array(2 * this.size)
    const starts = new Uint32Array(this.starts.length)
    let at = 0
    let to = 0
    for (let prefix = 0; prefix < starts.length - 1; prefix += 1) {
      const base = (first + prefix) * PREFIX_UNIT
      const high = 2 * (this.starts[prefix + 1] as number)
      for (let from = 2 * (this.starts[prefix] as number); ; at += CHANGE) {
        const next = at < end ? Math.min((changes[at] as number) - base, PREFIX_UNIT) : PREFIX_UNIT
        for (; from < high && (rows[from] as number) < next; from += 2) {
          const number = rows[from + 1] as number
          all[to] = rows[from] as number
          all[to + 1] = number
          if (number >= floor) to += 2
        }
        // A row comes before the changes with its hash, which may replace it.
        for (; from < high && rows[from] === next; from += 2) {
          const number = rows[from + 1] as number
          if (number < floor || this.changes.replaces(base + next, number)) continue
          all[to] = next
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
    this.#bucketOf(hash).find(hash, floor, found)
  }

  /**
   * Brings the rows near these hashes into the processor's cache. It waits for many of them at once, which the
   * branches of `find` would prevent.
   */
  prefetch(hashes: Float64Array, count: number): void {
    let sum = 0
    for (let i = 0; i < count; i += 1)
      sum += this.#bucketOf(hashes[i] as number).touch(hashes[i] as number, true)
    for (let i = 0; i < count; i += 1)
      sum += this.#bucketOf(hashes[i] as number).touch(hashes[i] as number, false)
    touched[0] = sum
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
    const before = bucket.changes.count
    bucket.changes.put(hash, number, replaced, bucket.changesMax)
    this.size += bucket.changes.count - before
    this.memoryBytes += (bucket.changes.count - before) * CHANGE * 8
    if (bucket.isFull) this.#merge(place, floor)
  }

  /**
   * Merges buckets from the hash `from` on, until about `rowsMax` rows were copied.
   *
   * @returns the hash at which to go on; HASH_END: all are merged
   */
  compact(from: number, floor: number, rowsMax: number): number {
    let hash = from
    for (let left = rowsMax; left > 0 && hash < HASH_END;) {
      const place = this.#placeOf(hash)
      const { first, starts, size } = this.#buckets[place] as Bucket
      this.#merge(place, floor)
      hash = (first + starts.length - 1) * PREFIX_UNIT
      left -= size + BUCKET_BYTES
    }
    return hash
  }

  #bucketOf(hash: number): Bucket {
    return this.#buckets[this.#placeOf(hash)] as Bucket
  }

  #placeOf(hash: number): number {
    return this.#byPrefix === null ? 0 : (this.#byPrefix[(hash / PREFIX_UNIT) | 0] as number)
  }

  #merge(place: number, floor: number): void {
    const old = this.#buckets[place] as Bucket
    const [lower, upper] = old.merged(floor).split() as [Bucket, Bucket?]
    this.#count(old, -1)
    this.#count(lower, 1)
    this.#buckets[place] = lower
    if (upper === undefined) {
      // The list of changes is about to grow to the same size again.
      if (old.isFull) lower.changes.fill(NO_CHANGES, lower.changesMax)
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
      for (let at = 0; at < rows.byteLength;) {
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
    const sorted = new Float64Array(changes * CHANGE)
    for (let at = 0, hash = first * PREFIX_UNIT; at < sorted.length; at += CHANGE) {
      hash += reader.count()
      sorted[at] = hash
      sorted[at + 1] = reader.count() + NO_NUMBER
      sorted[at + 2] = reader.count() + NO_NUMBER
    }
    bucket.changes.fill(sorted)
    if (first === 0) this.#count(this.#buckets.pop() as Bucket, -1)
    this.#buckets.push(bucket)
    this.#count(bucket, 1)
    this.#unread = bucket.rows.byteLength
    if (first + prefixes === PREFIXES) this.#mapPrefixes()
  }
}

function writeBucket(tag: number, writer: Writer, bucket: Bucket): void {
  const { first, starts, rows, changes } = bucket
  writer.u8(tag)
  for (const value of [first, starts.length - 1, rows.length / 2, changes.count])
    writer.varint(value)
  if (rows.length > 0 || starts.length <= PREFIXES) writer.raw(bytesIn(starts))
  // Every snapshot writes the changes again, so they take as few bytes as they can.
  const sorted = changes.sorted()
  for (let at = 0, before = first * PREFIX_UNIT; at < sorted.length; at += CHANGE) {
    writer.varint((sorted[at] as number) - before)
    writer.varint((sorted[at + 1] as number) - NO_NUMBER)
    writer.varint((sorted[at + 2] as number) - NO_NUMBER)
    before = sorted[at] as number
  }
}
