// A *tile* is a range of a state's bytes that never changes. A node writes it to disk once, and its snapshots
// refer to it (storage/snapshot-store.ts).

import { crc32c } from './crc32c.ts'

/** A snapshot copies a tile with fewer bytes. Tests lower this. */
export const tileLimits = { bytesMin: 4_096 }

/** A tile is recognized by its identity. */
export class Tile {
  readonly bytes: Uint8Array
  #checksum: number | null = null

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }

  get checksum(): number {
    this.#checksum ??= crc32c(this.bytes)
    return this.#checksum
  }
}

/** A chunk of a snapshot has arbitrary bytes from `at` on, in place of those of `tile`. */
export type Hole = { readonly at: number; readonly tile: Tile }

/** The tiles of each array, by their first byte. */
const known = new WeakMap<ArrayBufferView, Map<number, Tile>>()

/** The same range of an array gives the same tile, unless it is too short to be referred to. */
export function tileOf(array: ArrayBufferView, from: number, length: number): Tile {
  const found = known.get(array)?.get(from)
  if (found?.bytes.length === length) return found
  const tile = new Tile(new Uint8Array(array.buffer, array.byteOffset + from, length))
  if (length >= tileLimits.bytesMin)
    known.set(array, (known.get(array) ?? new Map<number, Tile>()).set(from, tile))
  return tile
}
