// Reads the numbers and strings of Redis' format (RDB), from a buffer or a file.
//
//   length := 00llllll | 01llllll, u8 | 0x80, u32 | 0x81, u64               (big-endian)
//   string := length, bytes | 0xc0, i8 | 0xc1, i16 | 0xc2, i32 | 0xc3, length of LZF, length, LZF
//
// The bytes are not trusted. No length takes memory before it is compared with the bytes that are left, and with a
// limit. After the first flaw nothing is left, and methods return zero or an empty value.

import { limits } from '../../../base/limits.ts'
import { type Half, half } from '../../stream/stream-id.ts'
import { expandLzf, LZF_RATIO_MAX } from './lzf.ts'
import type { ReadPack, TakeWord } from './packs.ts'

export const LENGTH_32 = 0x80
export const LENGTH_64 = 0x81
export const TRUNCATED = 'the bytes end too early'
const INTEGER_8 = 0xc0
const COMPRESSED = 0xc3
const TWO_32 = 2 ** 32
/** Below this, the high half of 64 bits leaves them a safe integer. */
const HIGH_SAFE = 2 ** 21
/** So much is read from a source at once. */
const WINDOW_BYTES = 256 * 1024
const NO_BYTES = Buffer.alloc(0)

/** The bytes that follow those in memory. */
export type ByteSource = {
  readonly left: number
  /** Fills `target` from `from` to its end. So many bytes are left. */
  read(target: Buffer, from: number): void
}

const NO_SOURCE: ByteSource = { left: 0, read() {} }

/** The unsigned big-endian number of 64 bits at `at`. */
export function wideAt(bytes: Buffer, at: number): Half {
  const high = bytes.readUInt32BE(at)
  if (high < HIGH_SAFE) return high * TWO_32 + bytes.readUInt32BE(at + 4)
  return half(bytes.readBigUInt64BE(at))
}

export class RdbReader {
  /** The first thing that was wrong, and the offset at which it was found. */
  flaw: string | null = null
  flawOffset = 0
  /** Bytes of a string that was skipped because it is above its limit; 0: none. `readValue` resets it. */
  oversized = 0
  /** Bytes that the compressed strings so far stand for. */
  expanded = 0
  /** Compressed strings are only counted in `expanded`, and packs are not opened. */
  isMeasuring = false
  /** See BACK_BOUNDS. False only below REDIS_8_LEVEL. */
  knowsShortEnds = true
  /** More than this in `expanded` is a flaw. */
  protected expandedMax = Number.POSITIVE_INFINITY
  /** A window is never written again, so views of it stay valid. */
  #window: Buffer
  #at = 0
  #before = 0
  readonly #source: ByteSource

  constructor(bytes: Buffer, source = NO_SOURCE) {
    this.#window = bytes
    this.#source = source
  }

  /** Number of bytes that were read. */
  get offset(): number {
    return this.#before + this.#at
  }

  get left(): number {
    return this.flaw === null ? this.#window.length - this.#at + this.#source.left : 0
  }

  /** Whether the rest of the value is only passed over. */
  get isSkipping(): boolean {
    return this.isMeasuring || this.oversized > 0
  }

  /** Ends the reading with a flaw. */
  refuse(why: string): void {
    if (this.flaw !== null) return
    this.flaw = why
    this.flawOffset = this.offset
    this.#at = this.#window.length
  }

  #has(count: number): boolean {
    if (count > this.left) this.refuse(TRUNCATED)
    return this.flaw === null
  }

  /** Passes `count` bytes, which are in `#window` afterwards. @returns where they begin there, or -1 */
  #take(count: number): number {
    if (count > this.#window.length - this.#at) {
      if (!this.#has(count)) return -1
      const window = Buffer.allocUnsafeSlow(Math.min(Math.max(count, WINDOW_BYTES), this.left))
      this.#source.read(window, this.#window.copy(window, 0, this.#at))
      this.#before += this.#at
      this.#window = window
      this.#at = 0
    }
    this.#at += count
    return this.#at - count
  }

  u8(): number {
    const at = this.#take(1)
    return at < 0 ? 0 : (this.#window[at] as number)
  }

  u32(): number {
    const at = this.#take(4)
    return at < 0 ? 0 : this.#window.readUInt32LE(at)
  }

  f64(): number {
    const at = this.#take(8)
    return at < 0 ? 0 : this.#window.readDoubleLE(at)
  }

  /** Unix ms: a signed little-endian number of 64 bits, rounded if it is no safe integer. */
  time(): number {
    return this.u32() + (this.u32() | 0) * TWO_32
  }

  /** The next `count` bytes, which never change. */
  view(count: number): Buffer {
    const at = this.#take(count)
    return at < 0 ? NO_BYTES : this.#window.subarray(at, at + count)
  }

  skip(count: number): void {
    if (!this.#has(count)) return
    for (let left = count; left > 0; left -= WINDOW_BYTES) this.#take(Math.min(left, WINDOW_BYTES))
  }

  /** A length with all its 64 bits. `head` is its first byte. */
  wide(head = this.u8()): Half {
    if (head < 0x40) return head
    if (head < LENGTH_32) return ((head & 0x3f) << 8) | this.u8()
    if (head > LENGTH_64) this.refuse('a length has an unknown form')
    const at = this.#take(head === LENGTH_32 ? 4 : 8)
    if (at < 0) return 0
    return head === LENGTH_32 ? this.#window.readUInt32BE(at) : wideAt(this.#window, at)
  }

  /** A length, rounded if it is no safe integer. */
  length(head = this.u8()): number {
    return Number(this.wide(head))
  }

  /** Runs `read` as often as the next length says. Each run must read something. */
  repeat(read: () => void): void {
    for (let left = this.length(); left > 0 && this.flaw === null; left -= 1) read()
  }

  /** Gives `bytes` to `take`. */
  give(take: TakeWord, bytes: Buffer): void {
    if (this.flaw === null && !this.isSkipping && !take(bytes, 0, bytes.length))
      this.refuse('an element is invalid or repeated')
  }

  /** Gives the next string to `take`. */
  word(take: TakeWord): void {
    this.give(take, this.string())
  }

  /** The next string, which holds many words: at most as many bytes as one command can bring. */
  packed(): Buffer {
    return this.string(limits.commandBytesMax)
  }

  /** Gives the words in the next string to `take`. */
  pack(read: ReadPack, take: TakeWord): void {
    const bytes = this.packed()
    if (this.flaw !== null || this.isSkipping) return
    const takeSmall: TakeWord = (source, from, to) => {
      if (to - from > limits.valueBytesMax) this.oversized ||= to - from
      return this.oversized > 0 || take(source, from, to)
    }
    if (!read(bytes, bytes.length > limits.valueBytesMax ? takeSmall : take, this.knowsShortEnds))
      this.refuse('a pack is damaged, or has an invalid or repeated element')
  }

  /** The next string, which never changes. One above `bytesMax` is skipped, and noted in `oversized`. */
  string(bytesMax: number = limits.valueBytesMax): Buffer {
    const head = this.u8()
    if (head === COMPRESSED) return this.#compressed(bytesMax)
    if (head < INTEGER_8 || head > COMPRESSED) {
      const length = this.length(head)
      return length > bytesMax ? this.#skipOversized(length, length) : this.view(length)
    }
    const bytes = this.view(1 << (head - INTEGER_8))
    return this.flaw === null ? Buffer.from(String(bytes.readIntLE(0, bytes.length))) : NO_BYTES
  }

  #skipOversized(stored: number, length: number): Buffer {
    this.skip(stored)
    if (this.flaw === null) this.oversized ||= length
    return NO_BYTES
  }

  #compressed(bytesMax: number): Buffer {
    const stored = this.length()
    const length = this.length()
    if (length > stored * LZF_RATIO_MAX) this.refuse('a compressed string is damaged')
    if (this.expanded + length > this.expandedMax) this.refuse('the value is too large')
    if (!this.#has(stored)) return NO_BYTES
    this.expanded += length
    if (length > bytesMax) return this.#skipOversized(stored, length)
    if (this.isSkipping) {
      this.skip(stored)
      return NO_BYTES
    }
    // LZF takes at most two bytes for one.
    const bytes = stored > length * 2 ? null : expandLzf(this.view(stored), length)
    if (bytes === null) this.refuse('a compressed string is damaged')
    return bytes ?? NO_BYTES
  }
}
