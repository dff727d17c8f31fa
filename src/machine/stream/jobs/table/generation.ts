// The records of a table whose entry IDs have one time. Their sequence is their *number*.
//
// A table has few generations. A new one begins when the numbers run out, and after a load or a loss of records.
// A record is *current* while it has a row, which it loses to the next record of its id.

import type { Reader, Writer } from '../../../../base/bytes.ts'
import type { Ms } from '../../../../base/types.ts'
import { furtherBits, halfSip, halfSipOfText } from '../../../encoding/half-sip.ts'
import { HASH_END, HashRows, PREFIX_UNIT } from './hash-rows.ts'

/** These decide the state, so they change only with a level. Tests lower them for all replicas alike. */
export const generationLimits = { records: 2 ** 30, hashes: HASH_END }

const OVERHEAD_BYTES = 256
const EXPIRY_BYTES = 48

/** The key of the hash. */
export type Seed = readonly [number, number]

/** A lookup and the append after it hash the same text. */
const last = { seed: [0, 0] as Seed, id: '', hash: -1 }

/** Adds a prefix to the hash that was just computed. */
function widened(rest: number): number {
  return (furtherBits >>> 22) * PREFIX_UNIT + (rest >>> 0)
}

function narrowed(hash: number): number {
  const { hashes } = generationLimits
  return hashes === HASH_END ? hash : (hash % hashes) * (HASH_END / hashes)
}

export class Generation {
  readonly ms: Ms
  readonly seed: Seed
  rows = new HashRows()
  /** The records below this number are swept. */
  floor = 0
  /** The number of the next record. */
  next = 0
  isClosed = false
  currentCount = 0
  /** The rows are being compacted, which goes on at this hash. HASH_END: they are not. */
  compactsFrom = HASH_END
  /** The floor when the last compaction began. */
  compactedFloor = 0
  /** How many current records expire by each second after `#foldedTo`, and how many up to it. */
  #expiries = new Map<number, number>()
  #foldedTo = 0
  #foldedCount = 0

  constructor(ms: Ms, seed: Seed) {
    this.ms = ms
    this.seed = seed
  }

  get takesRecords(): boolean {
    return !this.isClosed && this.next < generationLimits.records
  }

  get memoryBytes(): number {
    return OVERHEAD_BYTES + this.rows.memoryBytes + this.#expiries.size * EXPIRY_BYTES
  }

  hashOf(id: string): number {
    const { seed } = this
    if (last.id !== id || last.seed !== seed) {
      last.hash = widened(halfSipOfText(seed[0], seed[1], id))
      last.seed = seed
      last.id = id
    }
    return narrowed(last.hash)
  }

  hashOfBytes(bytes: Uint8Array, from: number, to: number): number {
    return narrowed(widened(halfSip(this.seed[0], this.seed[1], bytes, from, to)))
  }

  /** The numbers of the current records that may have `id`, newest first. */
  candidatesOf(id: string): number[] {
    const found: number[] = []
    this.rows.find(this.hashOf(id), this.floor, found)
    return found.length > 1 ? found.sort((a, b) => b - a) : found
  }

  /** @param second see `expirySecondOf` @param gained how many more records are current from now on */
  count(second: number, gained: number, now: Ms): void {
    this.currentCount += gained
    if (second === 0) return
    if (second > this.#foldedTo && !this.#expiries.has(second)) this.#fold(Math.floor(now / 1_000))
    if (second <= this.#foldedTo) {
      this.#foldedCount += gained
      return
    }
    const count = (this.#expiries.get(second) ?? 0) + gained
    if (count === 0) this.#expiries.delete(second)
    else this.#expiries.set(second, count)
  }

  /** Sums up the past, so that the map stays small. */
  #fold(upTo: number): void {
    this.#foldedTo = Math.max(this.#foldedTo, upTo)
    for (const [second, count] of this.#expiries) {
      if (second > upTo) continue
      this.#foldedCount += count
      this.#expiries.delete(second)
    }
  }

  /** Pairs of a Unix second and the number of current records that expire by then, in any order. */
  expiries(): [number, number][] {
    return [[this.#foldedTo, this.#foldedCount], ...this.#expiries]
  }

  fork(): Generation {
    const fork = Object.assign(new Generation(this.ms, this.seed), this, { rows: this.rows.fork() })
    fork.#expiries = new Map(this.#expiries)
    fork.#foldedTo = this.#foldedTo
    fork.#foldedCount = this.#foldedCount
    return fork
  }

  /** Writes all but the rows. */
  write(writer: Writer): void {
    const { ms, seed, floor, next, currentCount, compactsFrom, compactedFloor } = this
    const numbers = [ms, seed[0], seed[1], floor, next, Number(this.isClosed), currentCount]
    const expiries = this.expiries()
    for (const value of [...numbers, compactsFrom, compactedFloor, expiries.length - 1])
      writer.varint(value)
    for (const value of expiries.flat()) writer.varint(value)
  }

  static read(reader: Reader): Generation {
    const generation = new Generation(reader.count(), [reader.count(), reader.count()])
    generation.floor = reader.count()
    generation.next = reader.count()
    generation.isClosed = reader.count() === 1
    generation.currentCount = reader.count()
    generation.compactsFrom = reader.count()
    generation.compactedFloor = reader.count()
    const expiries = reader.things(2)
    generation.#foldedTo = reader.count()
    generation.#foldedCount = reader.count()
    for (let left = expiries; left > 0; left -= 1)
      generation.#expiries.set(reader.count(), reader.count())
    return generation
  }
}
