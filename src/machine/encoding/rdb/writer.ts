// Writes the numbers and strings of Redis' format (reader.ts), without compression.

import { Writer } from '../../../base/bytes.ts'
import type { Ms } from '../../../base/types.ts'
import { highWord, lowWord } from '../../stream/rows.ts'
import type { Half } from '../../stream/stream-id.ts'
import { LENGTH_32, LENGTH_64 } from './reader.ts'

const TWO_32 = 2 ** 32

/** A writer may keep more bytes than this and copy them later, so they must never change. */
export const COPIED_BYTES_MAX = 16 * 1024

/** Writes something, and yields whenever it may pause. */
export type WriteSteps = Generator<void, void, void>

export class RdbWriter extends Writer {
  /** A length. */
  count(value: Half): void {
    if (value >= TWO_32) {
      this.u8(LENGTH_64)
      this.bigEndian64(value)
      return
    }
    const small = Number(value)
    if (small < 0x40) {
      this.u8(small)
    } else if (small < 0x4000) {
      this.u8(0x40 | (small >> 8))
      this.u8(small & 0xff)
    } else {
      this.u8(LENGTH_32)
      this.#bigEndian32(small)
    }
  }

  #bigEndian32(value: number): void {
    for (let shift = 24; shift >= 0; shift -= 8) this.u8((value >>> shift) & 0xff)
  }

  bigEndian64(value: Half): void {
    this.#bigEndian32(highWord(value))
    this.#bigEndian32(lowWord(value))
  }

  /** Unix ms, or -1. */
  time(value: Ms): void {
    this.u32(value >>> 0)
    this.u32(Math.floor(value / TWO_32) >>> 0)
  }

  /** Writes bytes [from, to) as a string. */
  word(bytes: Uint8Array, from = 0, to: number = bytes.length): void {
    this.count(to - from)
    this.raw(bytes, from, to)
  }

  /** Writes a text with one character per byte as a string. */
  name(text: string): void {
    this.word(Buffer.from(text, 'latin1'))
  }

  /** Writes the bytes of `other`, which is empty afterwards. */
  append(other: Writer): void {
    this.raw(other.length > COPIED_BYTES_MAX ? other.take() : other.view(0, other.length))
    other.clear()
  }
}
