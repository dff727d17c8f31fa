// Writes listpacks (packs.ts), one after the other.

import { Writer } from '../../../base/bytes.ts'
import { BACK_BOUNDS, COUNT_UNKNOWN, END, hasTwoEnds, LISTPACK_HEAD_BYTES } from './packs.ts'
import type { RdbWriter } from './writer.ts'

export class ListpackWriter {
  readonly #words = new Writer()
  readonly #hasShortEnds: boolean
  #count = 0

  /** @param hasShortEnds see BACK_BOUNDS */
  constructor(hasShortEnds: boolean) {
    this.#hasShortEnds = hasShortEnds
  }

  /** @param value a signed number of 64 bits */
  integer(value: number | bigint): void {
    const words = this.#words
    const from = words.length
    if (value >= 0 && value < 0x80) {
      words.u8(Number(value))
    } else if (value >= -0x1000 && value < 0x1000) {
      words.u8(0xc0 | ((Number(value) >> 8) & 0x1f))
      words.u8(Number(value) & 0xff)
    } else if (value >= -(2 ** 31) && value < 2 ** 31) {
      words.u8(0xf3)
      words.u32(Number(value) >>> 0)
    } else {
      words.u8(0xf4)
      words.u32(Number(BigInt.asUintN(32, BigInt(value))))
      words.u32(Number(BigInt.asUintN(32, BigInt(value) >> 32n)))
    }
    this.#endWord(from)
  }

  word(bytes: Uint8Array, from: number, to: number): void {
    const words = this.#words
    const begin = words.length
    const length = to - from
    if (length < 0x40) {
      words.u8(0x80 | length)
    } else if (length < 0x1000) {
      words.u8(0xe0 | (length >> 8))
      words.u8(length & 0xff)
    } else {
      words.u8(0xf0)
      words.u32(length)
    }
    words.raw(bytes, from, to)
    this.#endWord(begin)
  }

  /** Writes the word's length, which is read backwards: seven bits a byte, and a high bit in all but the first. */
  #endWord(from: number): void {
    const length = this.#words.length - from
    let shift = 0
    for (const bound of BACK_BOUNDS) if (length >= bound) shift += 7
    if (this.#hasShortEnds && hasTwoEnds(length)) shift -= 7
    this.#words.u8(length >>> shift)
    for (shift -= 7; shift >= 0; shift -= 7) this.#words.u8(((length >>> shift) & 0x7f) | 0x80)
    this.#count += 1
  }

  /** Writes the pack as a string, and begins the next one. */
  finish(writer: RdbWriter): void {
    const bytes = LISTPACK_HEAD_BYTES + this.#words.length + 1
    const count = Math.min(this.#count, COUNT_UNKNOWN)
    writer.count(bytes)
    writer.u32(bytes)
    writer.u8(count & 0xff)
    writer.u8(count >> 8)
    writer.append(this.#words)
    writer.u8(END)
    this.#count = 0
  }
}
