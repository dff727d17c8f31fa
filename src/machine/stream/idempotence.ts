// The idempotent producers of a stream (XADD IDMP): which idempotent ID (iid) created which entry.
//
// The last iids of each producer are remembered for a limited time after their entries. The time comes
// with the commands: expired iids are dropped when their producer adds again, and each addition also drops
// a few silent producers. From RECLAIM_LEVEL on, the stream's alarm drops the others. All limits are deterministic:
// iids and bytes per producer, producers and bytes per stream.

import type { Reader } from '../../base/bytes.ts'
import { LinkedMap } from '../../base/linked-map.ts'
import { type Cut, cutOf, partsOfItems } from '../encoding/part.ts'
import { Iids } from './iids.ts'
import type { StreamId } from './stream-id.ts'

export const DURATION_DEFAULT = 100
export const MAXSIZE_DEFAULT = 100
/** Seconds: one day. */
export const DURATION_MAX = 86_400
export const MAXSIZE_MAX = 10_000
/** Per producer: ten thousand iids of a hundred bytes. */
const PRODUCER_BYTES_MAX = 1024 * 1024
/** Per stream. Beyond it, the producer that was silent for the longest is dropped first. */
const PRODUCERS_MAX = 16_384
const STREAM_BYTES_MAX = 64 * 1024 * 1024
/** Most silent producers that one addition drops. */
const SILENT_DROPPED_MAX = 4
/** The leader waits so much longer, so that one log entry drops many silent producers. */
const DROP_DELAY_MS = 10_000

export type IdempotenceFacts = {
  /** Seconds for which an iid is remembered after the time of its entry. */
  readonly duration: number
  /** Most iids remembered per producer. */
  readonly maxSize: number
  /** Number of entries ever added with an iid. */
  readonly added: number
  /** Number of additions that were duplicates. */
  readonly duplicates: number
}

type Counted = {
  /** Entries from this time on are counted, Unix ms. */
  readonly since: number
  producers: number
  iids: number
}

/** Counts may start at any value from a client's dump, and must still fit a snapshot. */
function oneMore(count: number): number {
  return Math.min(count + 1, Number.MAX_SAFE_INTEGER)
}

/** Approximate memory of a producer besides its records. */
const PRODUCER_OVERHEAD_BYTES = 256

export class Idempotence {
  // Set by `configure`.
  duration = DURATION_DEFAULT
  maxSize = MAXSIZE_DEFAULT
  added = 0
  duplicates = 0
  /** By producer (latin1), the one silent for the longest first. */
  readonly #producers = new LinkedMap<string, Iids>()
  #bytes = 0
  /** The last result of `tracked`, kept up to date while the time is the same: a transaction may ask often. */
  #counted: Counted | null = null

  memoryBytes(): number {
    return this.#bytes + this.#producers.size * PRODUCER_OVERHEAD_BYTES
  }

  /** Counts an addition whose iid `find` has found. */
  noteDuplicate(): void {
    this.duplicates = oneMore(this.duplicates)
  }

  /** Sets the limits. A change forgets all iids, as in Redis. */
  configure(duration: number, maxSize: number): void {
    if (duration === this.duration && maxSize === this.maxSize) return
    this.duration = duration
    this.maxSize = maxSize
    this.#producers.clear()
    this.#bytes = 0
    this.#counted = null
  }

  /** Iids of entries up to this time have expired. */
  #horizon(now: number): number {
    return now - this.duration * 1000
  }

  /** ID of the entry that `producer` added with an iid, or null. */
  find(
    producer: string,
    source: Uint8Array,
    from: number,
    to: number,
    now: number,
  ): StreamId | null {
    if (this.#counted?.since !== this.#horizon(now) + 1) this.#counted = null
    const iids = this.#producers.get(producer)
    if (iids === undefined) return null
    this.#count(iids, -1)
    this.#expire(producer, iids, now)
    if (iids.count > 0) this.#count(iids, 1)
    return iids.find(source, from, to)
  }

  #expire(producer: string, iids: Iids, now: number): void {
    const horizon = this.#horizon(now)
    while (iids.count > 0 && iids.firstMs <= horizon) this.#dropFirst(iids)
    if (iids.count === 0) this.#producers.delete(producer)
  }

  /** Adds `iids` to `#counted`, or subtracts them. */
  #count(iids: Iids, times: 1 | -1): void {
    const counted = this.#counted
    if (counted === null || iids.count === 0 || iids.lastMs < counted.since) return
    counted.producers += times
    const isWhole = iids.firstMs >= counted.since
    counted.iids += times * (isWhole ? iids.count : iids.count - iids.countBefore(counted.since))
  }

  #dropFirst(iids: Iids): void {
    this.#bytes -= iids.size
    iids.dropFirst()
    this.#bytes += iids.size
  }

  /** Remembers that `producer` added the entry `id` with an iid. `find` must have returned null for it. */
  remember(
    producer: string,
    source: Uint8Array,
    from: number,
    to: number,
    id: StreamId,
    now: number,
  ): void {
    if (this.#counted?.since !== this.#horizon(now) + 1) this.#counted = null
    const iids = this.#producers.get(producer) ?? new Iids()
    this.#count(iids, -1)
    while (iids.count >= this.maxSize || (iids.count > 0 && iids.size > PRODUCER_BYTES_MAX))
      this.#dropFirst(iids)
    this.#bytes -= iids.size
    iids.add(source, from, to, id)
    this.#bytes += iids.size
    this.added = oneMore(this.added)
    this.#count(iids, 1)
    this.#producers.setLast(producer, iids)
    this.#bound(now)
  }

  /** When a leader should have the silent producers dropped, Unix ms; Infinity: there are no producers. */
  get dropsAt(): number {
    const [oldest] = this.#producers.values()
    return (oldest?.lastMs ?? Number.POSITIVE_INFINITY) + this.duration * 1000 + DROP_DELAY_MS
  }

  get producerCount(): number {
    return this.#producers.size
  }

  /** Drops the producers whose iids have all expired. */
  dropSilent(now: number): void {
    const horizon = this.#horizon(now)
    for (const [producer, iids] of this.#producers) {
      if (iids.lastMs > horizon) return
      this.#drop(producer, iids)
    }
  }

  #drop(producer: string, iids: Iids): void {
    this.#producers.delete(producer)
    this.#count(iids, -1)
    this.#bytes -= iids.size
  }

  #bound(now: number): void {
    const horizon = this.#horizon(now)
    let dropped = 0
    for (const [producer, iids] of this.#producers) {
      const isFull = this.#producers.size > PRODUCERS_MAX || this.#bytes > STREAM_BYTES_MAX
      const isSilent = iids.lastMs <= horizon && dropped < SILENT_DROPPED_MAX
      if (this.#producers.size === 1 || (!isFull && !isSilent)) return
      this.#drop(producer, iids)
      dropped += 1
    }
  }

  /** Number of producers and iids at `now`, without expired ones that are not dropped yet. */
  tracked(now: number): { producers: number; iids: number } {
    const since = this.#horizon(now) + 1
    if (this.#counted?.since !== since) {
      this.#counted = { since, producers: 0, iids: 0 }
      for (const iids of this.#producers.values()) this.#count(iids, 1)
    }
    return { producers: this.#counted.producers, iids: this.#counted.iids }
  }

  /** Names and iids, the producer that was silent for the longest first. */
  producers(): (readonly [string, Iids])[] {
    return [...this.#producers]
  }

  copy(): Idempotence {
    const copy = new Idempotence()
    copy.adopt(this)
    for (const [producer, iids] of this.#producers) copy.adoptProducer(producer, iids.copy())
    return copy
  }

  /** See `readIdempotence` for the format. */
  cut(): Cut {
    const { duration, maxSize, added, duplicates } = this
    const producers = Array.from(this.#producers, ([name, iids]) => ({ name, ...iids.fixed() }))
    return cutOf(
      partsOfItems(
        producers,
        writer => {
          writer.varint(duration)
          writer.varint(maxSize)
          writer.varint(added)
          writer.varint(duplicates)
        },
        (writer, { name, count, bytes, from, to }) => {
          writer.latin1(name)
          writer.varint(count)
          writer.bytes(bytes.subarray(from, to))
        },
      ),
    )
  }

  /** Takes over the facts of a snapshot. */
  adopt(facts: IdempotenceFacts): void {
    this.duration = facts.duration
    this.maxSize = facts.maxSize
    this.added = facts.added
    this.duplicates = facts.duplicates
  }

  /** @returns false: the producer exists already */
  adoptProducer(producer: string, iids: Iids): boolean {
    if (this.#producers.has(producer)) return false
    this.#producers.setLast(producer, iids)
    this.#bytes += iids.size
    return true
  }
}

/** Fewest bytes of a producer with one record. */
const PRODUCER_BYTES_MIN = 10

/**
 * Reads a part of a snapshot.
 *
 *   part     := [head] u32 count, producer x count
 *   head     := duration, maxsize, added, duplicates           (first part only)
 *   producer := name, count of records, bytes of the records   (iids.ts)
 *
 * @param into null: it is the first part
 * @returns a text: what is wrong
 */
export function readIdempotence(reader: Reader, into: Idempotence | null): Idempotence | string {
  const idempotence = into ?? new Idempotence()
  if (into === null) {
    const duration = reader.count()
    const maxSize = reader.count()
    const added = reader.count()
    const duplicates = reader.count()
    if (duration < 1 || duration > DURATION_MAX) return 'a duration is within its limits'
    if (maxSize < 1 || maxSize > MAXSIZE_MAX) return 'a number of records is within its limits'
    idempotence.adopt({ duration, maxSize, added, duplicates })
  }
  for (let left = reader.things32(PRODUCER_BYTES_MIN); left > 0; left -= 1) {
    const producer = reader.latin1()
    const count = reader.count()
    const iids = Iids.of(reader.bytes(), count)
    if (iids === null) return 'a producer has all its records'
    if (!idempotence.adoptProducer(producer, iids)) return 'a producer name is unique'
  }
  return idempotence
}
