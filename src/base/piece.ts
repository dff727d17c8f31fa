// Bytes of a state that never change. A node writes them to disk once, and its snapshots refer to them
// (storage/snapshot-store.ts).

import { crc32c } from './crc32c.ts'

/** A snapshot copies a piece with fewer bytes. Tests lower this. */
export const pieceLimits = { bytesMin: 4_096 }

/** A range of an array. It is recognized by its identity. */
export class Piece {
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

/** A chunk of a snapshot has arbitrary bytes from `at` on, in place of those of `piece`. */
export type Hole = { readonly at: number; readonly piece: Piece }

/** The pieces of each array, by their first byte. */
const known = new WeakMap<ArrayBufferView, Map<number, Piece>>()

/** The same range of an array gives the same piece, unless it is too short to be referred to. */
export function pieceOf(array: ArrayBufferView, from: number, length: number): Piece {
  const found = known.get(array)?.get(from)
  if (found?.bytes.length === length) return found
  const piece = new Piece(new Uint8Array(array.buffer, array.byteOffset + from, length))
  if (length >= pieceLimits.bytesMin)
    known.set(array, (known.get(array) ?? new Map<number, Piece>()).set(from, piece))
  return piece
}
