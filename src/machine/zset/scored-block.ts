// Entries of a sorted set (scored-entry.ts) in one buffer, in the order of scores and members.

import {
  memberFrom,
  type Probe,
  readEntry,
  scoreOfEntry,
  type VisitScored,
} from './scored-entry.ts'

const GROWTH_BYTES_MIN = 64
/** A block that uses less than 1 / USED_SHARE of its buffer gets a smaller one. */
const USED_SHARE = 3

/** Number of entries before the position that `seek` returned last. */
export let skipped = 0

/** Positions of the entries that are visited backwards. */
const places: number[] = []

export class ScoredBlock {
  bytes: Buffer
  /** Bytes in use. */
  used: number
  count: number
  /** Position of the last entry, where most new ones follow; -1: not known. */
  last = -1
  /** Number of cuts of the set when the block was created. If there were cuts since, they share the block. */
  readonly epoch: number

  /** @param bytes `count` entries, and nothing else */
  constructor(bytes: Buffer, count: number, epoch: number) {
    this.bytes = bytes
    this.used = count === 0 ? 0 : bytes.length
    this.count = count
    this.epoch = epoch
  }

  /** The `count` entries in bytes [from, to), as a block with its own memory. */
  slice(from: number, to: number, count: number, epoch: number, capacity = to - from): ScoredBlock {
    const block = new ScoredBlock(Buffer.allocUnsafeSlow(capacity), count, epoch)
    block.used = this.bytes.copy(block.bytes, 0, from, to)
    return block
  }

  get firstScore(): number {
    readEntry(this.bytes, 0)
    return scoreOfEntry(this.bytes)
  }

  /** Whether the first entry is after the place of `probe`. */
  isAfter(probe: Probe): boolean {
    return probe.compare(this.bytes, readEntry(this.bytes, 0)) > 0
  }

  /** Position of the first entry that is not before the place of `probe`. Sets `skipped`. */
  seek(probe: Probe): number {
    const { bytes, used, last } = this
    // Replicas differ in whether they know `last`, so it must not change the answer.
    if (last >= 0 && probe.isOrdered && probe.compare(bytes, readEntry(bytes, last)) < 0) {
      skipped = this.count
      return used
    }
    let at = 0
    let count = 0
    for (; at < used; count += 1) {
      const end = readEntry(bytes, at)
      if (probe.compare(bytes, end) >= 0) break
      at = end
    }
    skipped = count
    return at
  }

  /** Number of entries before the place of `probe`. */
  rank(probe: Probe): number {
    this.seek(probe)
    return skipped
  }

  /** The score of the member that equals bytes [from, to) of `source`; NaN: there is none. */
  score(source: Uint8Array, from: number, to: number): number {
    const { bytes, used } = this
    const length = to - from
    for (let at = 0; at < used;) {
      at = readEntry(bytes, at)
      if (at - memberFrom !== length) continue
      // Names of jobs differ at their ends.
      let k = 1
      while (k <= length && bytes[at - k] === source[to - k]) k += 1
      if (k > length) return scoreOfEntry(bytes)
    }
    return Number.NaN
  }

  /** Position of the entry that is `count` entries after the one at `from`. */
  skip(from: number, count: number): number {
    let at = from
    for (let left = count; left > 0; left -= 1) at = readEntry(this.bytes, at)
    return at
  }

  /** Puts the entry of `probe` at position `at`. */
  insert(at: number, probe: Probe): void {
    const size = probe.entryBytes
    this.#reserve(size)
    if (at < this.used) this.bytes.copyWithin(at + size, at, this.used)
    probe.write(this.bytes, at)
    if (at === this.used) this.last = at
    else if (this.last >= 0) this.last += size
    this.used += size
    this.count += 1
  }

  /** Adds the entries of `next`, which are after all of its own. */
  append(next: ScoredBlock): void {
    this.#reserve(next.used)
    next.bytes.copy(this.bytes, this.used, 0, next.used)
    this.used += next.used
    this.count += next.count
    this.last = -1
  }

  /** Removes `count` entries from position `at` on. */
  remove(at: number, count: number): void {
    const end = this.skip(at, count)
    if (end < this.used) this.bytes.copyWithin(at, end, this.used)
    this.last = this.last >= end ? this.last - (end - at) : -1
    this.used -= end - at
    this.count -= count
  }

  /** Shrinks the buffer if much of it is unused. */
  tighten(): void {
    if (this.bytes.length > (this.used + GROWTH_BYTES_MIN * 4) * USED_SHARE) this.#resize(this.used)
  }

  /** Visits `count` entries from the one of rank `first` on; `isReverse`: the same ones, from the last to the first. */
  visit(first: number, count: number, isReverse: boolean, visit: VisitScored): void {
    const { bytes } = this
    let at = this.skip(0, first)
    for (let i = 0; isReverse && i < count; i += 1) {
      places[i] = at
      at = readEntry(bytes, at)
    }
    for (let left = count; left > 0; left -= 1) {
      at = readEntry(bytes, isReverse ? (places[left - 1] as number) : at)
      visit(bytes, memberFrom, at, scoreOfEntry(bytes))
    }
  }

  #reserve(more: number): void {
    const need = this.used + more
    if (need > this.bytes.length) this.#resize(need + Math.max(GROWTH_BYTES_MIN, this.used >> 2))
  }

  #resize(capacity: number): void {
    const bytes = Buffer.allocUnsafeSlow(capacity)
    this.bytes.copy(bytes, 0, 0, this.used)
    this.bytes = bytes
  }
}
