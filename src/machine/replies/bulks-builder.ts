// Many words as one reply: side by side in one buffer, framed as RESP writes them (`$5\r\nhello\r\n`).
//
// The RESP door copies the whole buffer at once.

import { digitsOf, LOOP_BYTES_MAX, wordLength, writeDigits, writeWord } from '../list/element.ts'
import type { Bulks, ReplyShape } from './reply.ts'

const DOLLAR = 0x24
const CR = 0x0d
const LF = 0x0a
/** `$`, the length, and two line ends around a word. */
const FRAME_BYTES_MAX = 1 + 10 + 2 + 2
/** Approximate bytes of the frame around a word. */
const FRAME_BYTES = 12
/** Most bytes to allocate in advance: the estimate is wrong if a few short words are among long ones. */
const WORDS_BYTES_MAX = 1024 * 1024

export class BulksBuilder {
  bytes: Buffer
  /** Bytes of all words with their frames. */
  framedBytes = 0
  /** Position of word i without its frame: from bounds[2i] to bounds[2i + 1]. */
  readonly bounds: number[] = []

  /** @param bytes expected */
  constructor(bytes: number) {
    this.bytes = Buffer.allocUnsafe(bytes)
  }

  /** With room for about `count` words of `value`. */
  static for(value: { bytesOf(count: number): number }, count: number): BulksBuilder {
    const bytes = Math.ceil(value.bytesOf(count)) + count * FRAME_BYTES
    return new BulksBuilder(Math.min(bytes, WORDS_BYTES_MAX))
  }

  reply(shape?: ReplyShape): Bulks {
    const { bytes, bounds, framedBytes } = this
    return { kind: 'bulks', bytes, bounds, framedBytes, shape }
  }

  /** Adds the word of the element at `at`. */
  add(bytes: Buffer, at: number): void {
    const length = wordLength(bytes, at)
    const to = this.#frame(length)
    writeWord(bytes, at, length, this.bytes, to)
  }

  /** Adds the bytes from `from` to `to`. */
  addBytes(bytes: Buffer, from: number, to: number): void {
    const length = to - from
    const at = this.#frame(length)
    if (length > LOOP_BYTES_MAX) bytes.copy(this.bytes, at, from, to)
    else for (let k = 0; k < length; k += 1) this.bytes[at + k] = bytes[from + k] as number
  }

  /** Adds a text with one character per byte. */
  addText(text: string): void {
    const at = this.#frame(text.length)
    for (let k = 0; k < text.length; k += 1) this.bytes[at + k] = text.charCodeAt(k)
  }

  /** Writes the frame of the next word, of `length` bytes. @returns where the word goes */
  #frame(length: number): number {
    const most = this.framedBytes + length + FRAME_BYTES_MAX
    if (most > this.bytes.length) this.#grow(most)
    const target = this.bytes
    const digits = digitsOf(length)
    let end = this.framedBytes
    target[end] = DOLLAR
    writeDigits(target, end + 1, length, digits)
    end += 1 + digits
    target[end] = CR
    target[end + 1] = LF
    const from = end + 2
    end = from + length
    target[end] = CR
    target[end + 1] = LF
    this.bounds.push(from, end)
    this.framedBytes = end + 2
    return from
  }

  #grow(bytes: number): void {
    const larger = Buffer.allocUnsafe(Math.max(bytes, this.bytes.length * 2))
    this.bytes.copy(larger, 0, 0, this.framedBytes)
    this.bytes = larger
  }
}
