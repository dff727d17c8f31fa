// A load that goes nowhere. It builds values as a node would, to find invalid ones and to measure them.

import { Reader } from '../../base/bytes.ts'
import { MAKERS, type WordsKind } from '../../machine/encoding/rdb/makers.ts'
import { Prng } from '../../machine/prng.ts'
import { StreamBuilder } from '../../machine/stream/stream-builder.ts'
import type { Inventory } from '../inventory.ts'
import { Libraries } from '../libraries.ts'
import type { FileSink } from './load-file.ts'

/** A larger value is built only so far, and the rest of it is estimated. The target checks it whole. */
const BUILT_BYTES_MAX = 4 * 1024 * 1024
/** About what a node needs for a word and for a key, beyond their bytes. */
const WORD_BYTES = 8
const KEY_BYTES = 24
const STREAM_SAMPLES = 5

export class TrialLoad implements FileSink {
  readonly isFull = false
  contentBytes = 0
  readonly #inventory: Inventory
  readonly #libraries: Libraries
  readonly #prng = new Prng()
  #maker: ReturnType<(typeof MAKERS)[WordsKind]> | null = null
  #stream: StreamBuilder | null = null
  #keyBytes = 0
  #bytes = 0

  constructor(inventory: Inventory) {
    this.#inventory = inventory
    this.#libraries = new Libraries(inventory)
  }

  beginKey(_database: number, key: Buffer, kind: WordsKind | 'stream'): void {
    this.#keyBytes = KEY_BYTES + key.length
    this.#bytes = 0
    this.contentBytes = 0
    this.#stream = kind === 'stream' ? new StreamBuilder() : null
    this.#maker = kind === 'stream' || kind === 'string' ? null : MAKERS[kind](this.#prng)
  }

  word(bytes: Buffer, from: number, to: number): boolean {
    this.#grow(to - from, WORD_BYTES)
    return this.#maker?.take(bytes, from, to) ?? true
  }

  part(bytes: Buffer): boolean {
    this.#grow(bytes.length)
    return (this.#stream?.read(new Reader(bytes, 0, bytes.length, true)) ?? null) === null
  }

  #grow(bytes: number, overhead = 0): void {
    this.contentBytes += bytes
    this.#bytes += bytes + overhead
    if (this.#bytes > BUILT_BYTES_MAX) this.dropKey()
  }

  /** @returns the memory that the key takes, or null if its value is invalid */
  endKey(): number | null {
    const value = (this.#maker ?? this.#stream)?.finish()
    if (value === null || typeof value === 'string') return null
    return this.#keyBytes + (value?.memoryBytes(STREAM_SAMPLES) ?? this.#bytes)
  }

  dropKey(): void {
    this.#maker = null
    this.#stream = null
  }

  async drain(): Promise<void> {}

  script(): void {
    this.#inventory.scripts += 1
  }

  async library(code: Buffer): Promise<void> {
    this.#libraries.add(code)
  }
}
