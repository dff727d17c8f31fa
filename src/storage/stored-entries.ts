// The entries of one shard: where each one is on disk, and the data of those in memory.
//
// The place, term and size of every entry are in memory (entry-index.ts), so that Raft gets any term at
// once. Data is in memory for the newest entries and for those that were fetched (entry-cache.ts).
//
// Invariant: the entries have consecutive indexes, and their terms never decrease.

import { assert } from '../base/assert.ts'
import { crc32c } from '../base/crc32c.ts'
import type { Index, ShardId, Term } from '../base/types.ts'
import type { Entry } from '../raft/message.ts'
import { DiskError, type DiskFile } from './disk.ts'
import { EntryCache } from './entry-cache.ts'
import { ABSENT, EntryIndex } from './entry-index.ts'
import { ownedEntries } from './owned-entries.ts'
import { kindOf, packSize, sizeOf } from './record.ts'

/** Bytes of entry data that recovery copies into one buffer. */
const CHUNK_BYTES = 256 * 1024

/** Bytes of the newest entries that `release` keeps. After a change of the leader a spare follower may lack them. */
const TAIL_BYTES = 256 * 1024

/** Longest range of a segment that one fetch reads, records of other shards included. */
const FETCH_BYTES_MAX = 4 * 1024 * 1024

/** Entries whose data is contiguous in a segment. */
export type PlacedEntries = {
  readonly entries: readonly Entry[]
  /** CRC-32C of each entry's data. */
  readonly checksums: readonly number[]
  /** Number of the segment. */
  readonly segment: number
  /** Offset in the segment of the first entry's data. */
  readonly offset: number
}

export class StoredEntries {
  readonly #shard: ShardId
  readonly #index = new EntryIndex()
  readonly #cache: EntryCache
  readonly #segmentFile: (segment: number) => DiskFile | null

  /**
   * @param cacheBytes most bytes of the newest entries to keep in memory
   * @param segmentFile gives the open file of a segment, or null if it was removed
   */
  constructor(
    shard: ShardId,
    cacheBytes: number,
    segmentFile: (segment: number) => DiskFile | null,
  ) {
    this.#shard = shard
    this.#cache = new EntryCache(cacheBytes)
    this.#segmentFile = segmentFile
  }

  /** Index of the first entry. Without entries: of the next one to come. */
  get first(): Index {
    return this.#index.first
  }

  /** Index of the last entry. Without entries: `first - 1`. */
  get last(): Index {
    return this.#index.last
  }

  has(index: Index): boolean {
    return this.#index.has(index)
  }

  /** The term of an entry that is here. */
  term(index: Index): Term {
    return this.#index.term(index)
  }

  /** Entries in [low, high) from memory: at least one, more as `bytesMax` allows. Null: `low` is only on disk. */
  cached(low: Index, high: Index, bytesMax: number): readonly Entry[] | null {
    return this.#cache.read(low, high, bytesMax)
  }

  /** Entries up to `index` will hardly be read again, so most leave the cache. A log that fits stays `whole`. */
  release(index: Index): void {
    if (this.#cache.has(this.first)) return
    this.#cache.dropUpTo(Math.min(index, this.tailFrom(this.last, TAIL_BYTES) - 1))
  }

  /** Bytes that the newest entries take in memory. */
  get cacheBytes(): number {
    return this.#cache.bytes
  }

  /** The lowest index from which the entries up to `last` have at most `bytes` of data. */
  tailFrom(last: Index, bytes: number): Index {
    let index = Math.min(last, this.#index.last)
    let left = bytes
    while (this.#index.has(index)) {
      left -= sizeOf(this.#index.packedSize(index))
      if (left < 0) break
      index -= 1
    }
    return index + 1
  }

  /** Bytes of data of the entries from `from` on. */
  dataBytes(from: Index): number {
    let bytes = 0
    for (let index = Math.max(from, this.#index.first); index <= this.#index.last; index += 1) {
      bytes += sizeOf(this.#index.packedSize(index))
    }
    return bytes
  }

  /** The oldest segment that holds an entry of this shard. Null without entries. */
  get oldestSegment(): number | null {
    return this.#index.count === 0 ? null : this.#index.segment(this.#index.first)
  }

  /** All entries, if they are in memory and have at most `bytesMax` of data. Else null. */
  whole(bytesMax: number): readonly Entry[] | null {
    const { first, count } = this.#index
    if (count === 0) return null
    const entries = this.#cache.read(first, first + count, bytesMax)
    // The cache gives the first entry whatever its size.
    return entries?.length === count && (entries[0] as Entry).data.length <= bytesMax
      ? entries
      : null
  }

  /**
   * Reads entries from `low` on from disk, so that `cached(low, ...)` succeeds afterwards.
   *
   * One call reads one range of one segment: at least one entry, and more up to `bytesMax` of data and
   * FETCH_BYTES_MAX of the segment. Each entry is compared with its checksum. Entries that were replaced
   * or compacted meanwhile are left out without an error.
   */
  fetch(low: Index, high: Index, bytesMax: number, done: (error: DiskError | null) => void): void {
    assert(
      this.#index.has(low) && high > low && high <= this.#index.last + 1,
      () => `${this.#name}: fetch of ${low}..${high}, the log has ${this.first}..${this.last}`,
    )
    const segment = this.#index.segment(low)
    const from = this.#index.offset(low)
    const file = this.#segmentFile(segment)
    assert(
      file !== null,
      () => `${this.#name}: entry ${low} is in segment ${segment}, which is gone`,
    )
    let end = low
    let to = from
    let dataBytes = 0
    while (end < high && this.#index.segment(end) === segment) {
      const size = sizeOf(this.#index.packedSize(end))
      const next = this.#index.offset(end) + size
      dataBytes += size
      if (end > low && (dataBytes > bytesMax || next - from > FETCH_BYTES_MAX)) break
      to = next
      end += 1
    }
    file.readLater(from, to - from, (error, bytes) => {
      done(error ?? this.#keepFetched(bytes, segment, from, low, end))
    })
  }

  /** Takes entries that are durable now. An entry at an index that exists replaces it and all after it. */
  append(placed: PlacedEntries): void {
    const first = placed.entries[0]
    if (first === undefined) return
    this.#truncateAt(first.index)
    let { offset } = placed
    let term = this.#index.has(first.index - 1) ? this.#index.term(first.index - 1) : 0
    for (const [i, entry] of placed.entries.entries()) {
      assert(entry.index === this.#index.last + 1, 'the entries of a log have consecutive indexes')
      assert(entry.term >= term, 'the terms of a log never decrease')
      term = entry.term
      const packed = packSize(entry.data.length, entry.kind)
      this.#index.push(entry.term, placed.segment, offset, packed, placed.checksums[i] as number)
      this.#cache.push(entry)
      offset += entry.data.length
    }
  }

  /** Notes that entries were copied into a newer segment. Entries that were replaced meanwhile stay. */
  relocate(placed: PlacedEntries): void {
    let { offset } = placed
    for (const { index, term, data } of placed.entries) {
      if (this.#index.has(index) && this.#index.term(index) === term) {
        assert(placed.segment >= this.#index.segment(index), 'entries move to newer segments only')
        this.#index.move(index, placed.segment, offset)
      }
      offset += data.length
    }
  }

  /** Removes the entries up to and including `index`. */
  dropUpTo(index: Index): void {
    this.#index.dropUpTo(index)
    this.#cache.dropUpTo(index)
  }

  /** Removes all entries. The next one will be `first`. */
  restartAt(first: Index): void {
    this.#index.reset(first)
    this.#cache.clear()
  }

  // The rest is for recovery, which reads the log's records in order and entries' data last.

  /** Notes an entry without its data. It replaces the one at its index and all after it. */
  place(
    index: Index,
    term: Term,
    segment: number,
    offset: number,
    packedSize: number,
    checksum: number,
  ): void {
    this.#truncateAt(index)
    this.#index.push(term, segment, offset, packedSize, checksum)
  }

  /** Makes `last` the last index. Entries that no record has brought yet are noted as absent. */
  resizeTo(last: Index): void {
    this.#index.truncate(last + 1)
    while (this.#index.last < last) this.#index.push(0, ABSENT, 0, 0, 0)
  }

  /** Truncates the log before its first absent entry. @returns that entry's index, or null */
  truncateAbsent(): Index | null {
    for (let index = this.#index.first; index <= this.#index.last; index += 1) {
      if (this.#index.segment(index) !== ABSENT) continue
      this.#index.truncate(index)
      return index
    }
    return null
  }

  /** The lowest index from which all entries to the end fit the cache. */
  cacheableFrom(): Index {
    let from = this.#index.last + 1
    let bytes = 0
    while (from > this.#index.first) {
      bytes += sizeOf(this.#index.packedSize(from - 1))
      if (!this.#cache.fits(this.#index.last - from + 2, bytes)) break
      from -= 1
    }
    return from
  }

  /** Number of the segment that holds an entry. */
  segmentOf(index: Index): number {
    return this.#index.segment(index)
  }

  /**
   * Copies data of the entries in [from, to) from the bytes of their segment to the front of the cache.
   * It goes backwards and takes about CHUNK_BYTES, so that each buffer can be freed on its own.
   *
   * @returns the first entry that was copied
   */
  cacheFrom(bytes: Buffer, from: Index, to: Index): Index {
    const segment = this.#index.segment(to - 1)
    let low = to
    let total = 0
    while (low > from && total < CHUNK_BYTES && this.#index.segment(low - 1) === segment) {
      low -= 1
      total += sizeOf(this.#index.packedSize(low))
    }
    const owned = Buffer.allocUnsafeSlow(total)
    const entries: Entry[] = []
    let at = 0
    for (let index = low; index < to; index += 1) {
      const packed = this.#index.packedSize(index)
      const offset = this.#index.offset(index)
      bytes.copy(owned, at, offset, offset + sizeOf(packed))
      const data = owned.subarray(at, at + sizeOf(packed))
      entries.push({ term: this.#index.term(index), index, kind: kindOf(packed), data })
      at += sizeOf(packed)
    }
    this.#cache.unshift(entries)
    return low
  }

  /** Caches the entries in [low, end) from the bytes of a segment from offset `from` on. */
  #keepFetched(
    bytes: Buffer,
    segment: number,
    from: number,
    low: Index,
    end: Index,
  ): DiskError | null {
    const found: Entry[] = []
    for (let index = low; index < end; index += 1) {
      if (!this.#index.has(index) || this.#index.segment(index) !== segment) break
      const packed = this.#index.packedSize(index)
      const at = this.#index.offset(index) - from
      if (at < 0 || at + sizeOf(packed) > bytes.length) break
      const data = bytes.subarray(at, at + sizeOf(packed))
      if (crc32c(data) !== this.#index.checksum(index)) {
        return new DiskError(
          `${this.#name}: entry ${index} in segment ${segment} is corrupt`,
          false,
        )
      }
      found.push({ term: this.#index.term(index), index, kind: kindOf(packed), data })
    }
    if (found.length > 0) this.#cache.addSpan(ownedEntries(found))
    return null
  }

  get #name(): string {
    return `shard ${this.#shard}`
  }

  #truncateAt(index: Index): void {
    assert(
      index >= this.#index.first && index <= this.#index.last + 1,
      () => `${this.#name}: entry ${index} does not follow ${this.first}..${this.last}`,
    )
    if (index > this.#index.last) return
    this.#index.truncate(index)
    this.#cache.truncate(index)
  }
}
