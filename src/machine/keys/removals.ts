// When keys were last removed, for transactions that watch a key which does not exist.
//
// Redis aborts such a transaction if the key was created and removed again in between. Remembering every removed key
// would grow without bound. So only the latest 8,192 to 16,384 keys are kept singly, by a fingerprint of 53 bits. Older
// ones share 4,096 buckets, each with the index of its latest removal. A transaction may be aborted needlessly for 1 in
// 4,096 of these. No removal is missed. After an hour or two, only the index of the latest removal is kept
// (removal-folding.ts).
//
// It is part of the replicated state, because the result of a transaction must not depend on which
// replica has restarted.

import type { Reader, Writer } from '../../base/bytes.ts'
import { BACKLOG_LEVEL, type Level } from '../../base/level.ts'
import type { Index } from '../../base/types.ts'

/** A power of two. */
const BUCKETS = 4096
/** Keys in one generation of recent removals. There are two generations. */
export const GENERATION_KEYS = 8192
/** FNV-1a, 32 bits. */
const FNV_OFFSET = 0x811c9dc5
const FNV_PRIME = 0x01000193
/** From MurmurHash2. */
const MURMUR_FACTOR = 0x5bd1e995

/** A whole number below 2^53. Its low 32 bits are the folded FNV-1a of the key. */
type Fingerprint = number
/** The index of the latest removal of each key. */
type Generation = Map<Fingerprint, Index>

/** The parts as of a savepoint. Only `young` has changed since: `replaced` has what it had for these keys. */
type Saved = {
  readonly buckets: Float64Array | null
  readonly young: Generation
  readonly old: Generation
  readonly replaced: [Fingerprint, Index | undefined][]
}

function fingerprintOf(key: string): Fingerprint {
  let low = FNV_OFFSET
  let high = key.length
  for (let i = 0; i < key.length; i += 1) {
    const code = key.charCodeAt(i)
    low = Math.imul(low ^ code, FNV_PRIME)
    high = Math.imul(high ^ (high >>> 15) ^ code, MURMUR_FACTOR)
  }
  return (high >>> 11) * 2 ** 32 + ((low ^ (low >>> 16)) >>> 0)
}

const bucketOf = (fingerprint: Fingerprint): number => fingerprint & (BUCKETS - 1)

export class Removals {
  /** By bucket; 0: no removal. Created when it is first needed. */
  #buckets: Float64Array | null = null
  #young: Generation = new Map()
  #old: Generation = new Map()
  /** The latest of the removals that were folded; 0: none was. */
  #folded: Index = 0
  /** Null: there is no savepoint. */
  #saved: Saved | null = null

  /** A savepoint begins (undo/savepoint.ts). It ends with `release`. */
  save(): void {
    this.#saved = { buckets: this.#buckets, young: this.#young, old: this.#old, replaced: [] }
  }

  release(): void {
    this.#saved = null
  }

  /** Returns to the savepoint. */
  restore(): void {
    const { buckets, young, old, replaced } = this.#saved as Saved
    for (const [fingerprint, index] of replaced.toReversed()) {
      if (index === undefined) young.delete(fingerprint)
      else young.set(fingerprint, index)
    }
    this.#buckets = buckets
    this.#young = young
    this.#old = old
  }

  /**
   * @param index entry that removed the key or, if it expired, that changed it last
   * @param level of the entry that is being applied. Below BACKLOG_LEVEL there are only buckets
   */
  note(key: string, index: Index, level: Level): void {
    const fingerprint = fingerprintOf(key)
    if (level < BACKLOG_LEVEL) {
      this.#noteInBucket(bucketOf(fingerprint), index)
      return
    }
    const before = this.#young.get(fingerprint)
    if (before !== undefined && before >= index) return
    if (this.#saved?.young === this.#young) this.#saved.replaced.push([fingerprint, before])
    this.#young.set(fingerprint, index)
    if (this.#young.size < GENERATION_KEYS) return
    for (const [oldest, at] of this.#old) this.#noteInBucket(bucketOf(oldest), at)
    this.#old = this.#young
    this.#young = new Map()
  }

  /** Records a removal of every key by entry `index`. */
  noteAll(index: Index): void {
    for (let bucket = 0; bucket < BUCKETS; bucket += 1) this.#noteInBucket(bucket, index)
  }

  #noteInBucket(bucket: number, index: Index): void {
    this.#buckets ??= new Float64Array(BUCKETS)
    if (this.#saved?.buckets === this.#buckets) this.#buckets = this.#buckets.slice()
    this.#buckets[bucket] = Math.max(index, this.#buckets[bucket] as Index)
  }

  /** Whether `fold` would free anything. */
  hasUntil(index: Index): boolean {
    const isOld = (at: Index): boolean => at > 0 && at <= index
    return [this.#buckets ?? [], this.#old.values(), this.#young.values()].some(all =>
      [...all].some(isOld),
    )
  }

  /** Forgets which keys were removed up to entry `index`. There must be no savepoint. */
  fold(index: Index): void {
    for (const generation of [this.#old, this.#young])
      for (const [fingerprint, at] of generation) {
        if (at > index) continue
        this.#folded = Math.max(this.#folded, at)
        generation.delete(fingerprint)
      }
    const buckets = this.#buckets
    this.#buckets = null
    for (const [bucket, at] of buckets?.entries() ?? [])
      if (at > index) this.#noteInBucket(bucket, at)
      else this.#folded = Math.max(this.#folded, at)
  }

  /** Whether `key` may have been removed by an entry after `index`. False is certain. */
  mayHave(key: string, index: Index): boolean {
    const fingerprint = fingerprintOf(key)
    const latest = Math.max(
      this.#folded,
      this.#young.get(fingerprint) ?? 0,
      this.#old.get(fingerprint) ?? 0,
      this.#buckets?.[bucketOf(fingerprint)] ?? 0,
    )
    return latest > index
  }

  /** varint count, then for each bucket that saw a removal: varint bucket, varint index. */
  writeBuckets(writer: Writer): void {
    const indexes = this.#buckets ?? []
    let count = 0
    for (const index of indexes) if (index > 0) count += 1
    writer.varint(count)
    for (const [bucket, index] of indexes.entries()) {
      if (index === 0) continue
      writer.varint(bucket)
      writer.varint(index)
    }
  }

  /** Makes removals that have only the buckets. */
  static readBuckets(reader: Reader): Removals {
    const removals = new Removals()
    for (let left = reader.count(); left > 0; left -= 1)
      removals.#noteInBucket(bucketOf(reader.count()), reader.count())
    return removals
  }

  get hasRecent(): boolean {
    return this.#young.size + this.#old.size > 0 || this.#folded > 0
  }

  /**
   * For the old generation, then the young one: varint count, and for each key f64 fingerprint, varint index.
   * Then a varint with the latest removal that was folded, if one was.
   */
  writeRecent(writer: Writer): void {
    for (const generation of [this.#old, this.#young]) {
      writer.varint(generation.size)
      for (const [fingerprint, index] of generation) {
        writer.f64(fingerprint)
        writer.varint(index)
      }
    }
    if (this.#folded > 0) writer.varint(this.#folded)
  }

  readRecent(reader: Reader): void {
    for (const generation of [this.#old, this.#young])
      for (let left = reader.count(); left > 0; left -= 1)
        generation.set(reader.f64(), reader.count())
    if (reader.left > 0) this.#folded = reader.count()
  }
}
