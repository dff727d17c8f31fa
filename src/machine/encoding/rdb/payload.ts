// A dump in Redis' format (RDB): its frame, its lengths and its strings. values.ts has the types.
//
//   payload := u8 type, value, u16 version, CRC-64 of all before
//   length  := 00llllll | 01llllll, u8 | 0x80, u32 | 0x81, u64               (big-endian)
//   string  := length, bytes | 0xc0, i8 | 0xc1, i16 | 0xc2, i32 | 0xc3, length of LZF, length, LZF

import { Reader, Writer } from '../../../base/bytes.ts'
import { FIRST_LEVEL, type Level, REDIS_8_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import { crc64 } from './crc64.ts'
import { expandLzf, LZF_RATIO_MAX } from './lzf.ts'
import type { ReadPack, TakeWord } from './packs.ts'

/** Redis 5 and all later versions read this one. */
const VERSION_WRITTEN = 9
/** The RDB version of Redis 7.4 to 8.4. */
const VERSION_MAX = 12
/** From REDIS_8_LEVEL on: that of Redis 8.8. */
const NEWER_VERSION_MAX = 14
const TWO_32 = 2 ** 32
const CHECKSUM_BYTES = 8
const FOOT_BYTES = 2 + CHECKSUM_BYTES
const LENGTH_32 = 0x80
const LENGTH_64 = 0x81
const INTEGER_8 = 0xc0
const COMPRESSED = 0xc3
const NO_BYTES = Buffer.alloc(0)

/** Writes one payload, without compression. */
export class PayloadWriter extends Writer {
  constructor(type: number) {
    super()
    this.u8(type)
  }

  count(value: number): void {
    if (value < 0x40) {
      this.u8(value)
    } else if (value < 0x4000) {
      this.u8(0x40 | (value >> 8))
      this.u8(value & 0xff)
    } else if (value < TWO_32) {
      this.u8(LENGTH_32)
      this.#bigEndian(value)
    } else {
      this.u8(LENGTH_64)
      this.#bigEndian(Math.floor(value / TWO_32))
      this.#bigEndian(value % TWO_32)
    }
  }

  #bigEndian(value: number): void {
    for (let shift = 24; shift >= 0; shift -= 8) this.u8((value >>> shift) & 0xff)
  }

  /** Writes bytes [from, to) as a string. */
  word(bytes: Uint8Array, from: number, to: number): void {
    this.count(to - from)
    this.raw(bytes, from, to)
  }

  /** The whole payload, or null if it has more than `bytesMax` bytes. */
  finish(bytesMax: number, version = VERSION_WRITTEN): Buffer | null {
    if (this.length + FOOT_BYTES > bytesMax) return null
    this.u8(version)
    this.u8(0)
    this.raw(crc64(this.view(0, this.length)))
    return this.take()
  }
}

/** Whether `bytes` end with a known version and their checksum. */
export function isPayload(bytes: Buffer, level: Level = FIRST_LEVEL): boolean {
  const versionMax = level >= REDIS_8_LEVEL ? NEWER_VERSION_MAX : VERSION_MAX
  const end = bytes.length - CHECKSUM_BYTES
  if (bytes.length < FOOT_BYTES || bytes.readUInt16LE(end - 2) > versionMax) return false
  return crc64(bytes.subarray(0, end)).equals(bytes.subarray(end))
}

/** Reads the type and the value of a payload. After an error nothing is left, and methods return empty values. */
export class PayloadReader extends Reader {
  readonly #bytes: Buffer
  readonly #isMeasuring: boolean
  /** Bytes that the compressed strings so far stand for. More than a value may have are an error. */
  expanded = 0

  /** @param isMeasuring compressed strings are only counted in `expanded`, and packs are not opened */
  constructor(bytes: Buffer, isMeasuring = false) {
    super(bytes, 0, Math.max(0, bytes.length - FOOT_BYTES), true)
    this.#bytes = bytes
    this.#isMeasuring = isMeasuring
  }

  /** Ends the reading with an error. */
  refuse(): void {
    this.skip(-1)
  }

  /** A length. `head` is its first byte. */
  length(head = this.u8()): number {
    if (head < 0x40) return head
    if (head < LENGTH_32) return ((head & 0x3f) << 8) | this.u8()
    if (head > LENGTH_64) this.refuse()
    let value = 0
    for (let left = head === LENGTH_32 ? 4 : 8; left > 0; left -= 1) value = value * 256 + this.u8()
    return value
  }

  /** Runs `read` as often as the next length says. Each run must read something. */
  repeat(read: () => void): void {
    for (let left = this.length(); left > 0 && this.flaw === null; left -= 1) read()
  }

  /** Gives the next string to `take`. */
  word(take: TakeWord): void {
    const bytes = this.string()
    if (this.flaw === null && !take(bytes, 0, bytes.length)) this.refuse()
  }

  /** Gives the words in the next string to `take`. */
  pack(read: ReadPack, take: TakeWord): void {
    const bytes = this.string()
    if (!this.#isMeasuring && !read(bytes, take)) this.refuse()
  }

  /** The next string. It may be a view of the payload. */
  string(): Buffer {
    const head = this.u8()
    if (head < INTEGER_8 || head > COMPRESSED) return this.#view(this.length(head))
    if (head === COMPRESSED) return this.#compressed()
    const bytes = this.#view(1 << (head - INTEGER_8))
    return this.flaw === null ? Buffer.from(String(bytes.readIntLE(0, bytes.length))) : NO_BYTES
  }

  #compressed(): Buffer {
    const packedBytes = this.length()
    const length = this.length()
    const source = this.#view(packedBytes)
    if (length > source.length * LZF_RATIO_MAX || this.expanded + length > limits.valueBytesMax)
      this.refuse()
    if (this.flaw !== null) return NO_BYTES
    this.expanded += length
    const bytes = this.#isMeasuring ? NO_BYTES : expandLzf(source, length)
    if (bytes === null) this.refuse()
    return bytes ?? NO_BYTES
  }

  #view(length: number): Buffer {
    const from = this.at
    this.skip(length)
    return this.flaw === null ? this.#bytes.subarray(from, from + length) : NO_BYTES
  }
}
