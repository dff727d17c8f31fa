// When keys were last removed, for transactions that watch a key which does not exist.
//
// Redis aborts such a transaction if the key was created and removed again in between. Remembering
// every removed key would grow without bound. So this keeps the index of the latest removal for each of
// 4,096 hashes. It may abort a transaction needlessly, for 1 removal in 4,096; it never misses one.
//
// It is part of the replicated state, because the result of a transaction must not depend on which
// replica has restarted.

import type { Reader, Writer } from '../base/bytes.ts'
import type { Index } from '../base/types.ts'

/** A power of two. */
const HASHES = 4096
/** FNV-1a, 32 bits. */
const FNV_OFFSET = 0x811c9dc5
const FNV_PRIME = 0x01000193

function hashOf(key: string): number {
  let hash = FNV_OFFSET
  for (let i = 0; i < key.length; i += 1) hash = Math.imul(hash ^ key.charCodeAt(i), FNV_PRIME)
  return (hash ^ (hash >>> 16)) & (HASHES - 1)
}

export class Removals {
  /** By hash; 0: no removal. Created at the first removal. */
  #indexes: Float64Array | null = null

  /** @param index entry that removed the key or, if it expired, that changed it last */
  note(key: string, index: Index): void {
    this.#indexes ??= new Float64Array(HASHES)
    const hash = hashOf(key)
    this.#indexes[hash] = Math.max(index, this.#indexes[hash] as Index)
  }

  /** Records a removal by entry `index` for every hash. */
  noteAll(index: Index): void {
    this.#indexes ??= new Float64Array(HASHES)
    for (const [hash, before] of this.#indexes.entries())
      this.#indexes[hash] = Math.max(index, before)
  }

  /** Whether `key` may have been removed by an entry after `index`. False is certain. */
  mayHave(key: string, index: Index): boolean {
    return this.#indexes !== null && (this.#indexes[hashOf(key)] as Index) > index
  }

  /** varint count, then for each hash that saw a removal: varint hash, varint index. */
  write(writer: Writer): void {
    const indexes = this.#indexes ?? []
    let count = 0
    for (const index of indexes) if (index > 0) count += 1
    writer.varint(count)
    for (const [hash, index] of indexes.entries()) {
      if (index === 0) continue
      writer.varint(hash)
      writer.varint(index)
    }
  }

  static read(reader: Reader): Removals {
    const removals = new Removals()
    let left = reader.count()
    if (left > 0) removals.#indexes = new Float64Array(HASHES)
    for (; left > 0; left -= 1) {
      const hash = reader.count() & (HASHES - 1)
      if (removals.#indexes !== null) removals.#indexes[hash] = reader.count()
    }
    return removals
  }
}
