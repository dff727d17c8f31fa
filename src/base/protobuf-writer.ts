// Writes the wire form of Protocol Buffers, for messages that the generated code would be too slow for.
//
// Messages are written forwards into a buffer that the socket sends from. Room is reserved once for a message,
// not for each field.

import { Buffer } from 'node:buffer'
import { varintBytes, writeVarint } from './bytes.ts'
import { BYTES, FIXED32, VARINT } from './protobuf-reader.ts'

/** Bytes of a chunk. Several messages share one. */
const CHUNK_BYTES = 64 * 1024
/** The first chunk is small, since most of many thousand streams are idle. Each further one is larger by a factor. */
const FIRST_CHUNK_BYTES = 512
const CHUNK_GROWTH = 4
/** Below this many bytes a loop is faster than a call into the runtime. */
const LOOP_BYTES_MAX = 32
const EMPTY = Buffer.alloc(0)

/** The caller reserves room for a whole message before it writes one. Field numbers are 1 to 15. */
export class ProtobufWriter {
  buffer: Buffer
  /** Where the next byte goes in `buffer`. */
  position = 0
  #start = 0
  #chunkBytes: number

  /** @param first chunk; by default one that shares its memory with nothing else, since it may live long */
  constructor(first: Buffer = Buffer.allocUnsafeSlow(FIRST_CHUNK_BYTES)) {
    this.buffer = first
    this.#chunkBytes = first.length
  }

  /** Drops what was written and starts at `position` of `buffer`. */
  begin(buffer: Buffer, position = 0): void {
    this.buffer = buffer
    this.position = position
    this.#start = position
  }

  /** Bytes since the last `take`. */
  get length(): number {
    return this.position - this.#start
  }

  /** Makes room for `bytes` more. May replace `buffer`. */
  reserve(bytes: number): void {
    if (this.position + bytes <= this.buffer.length) return
    const begun = this.length
    this.#chunkBytes = Math.min(this.#chunkBytes * CHUNK_GROWTH, CHUNK_BYTES)
    const grown = Buffer.allocUnsafeSlow(Math.max(this.#chunkBytes, (begun + bytes) * 2))
    this.buffer.copy(grown, 0, this.#start, this.position)
    this.buffer = grown
    this.#start = 0
    this.position = begun
  }

  /** What was written since the last call. The writer does not touch these bytes again. */
  take(): Buffer {
    if (this.length === 0) return EMPTY
    const taken = this.buffer.subarray(this.#start, this.position)
    this.#start = this.position
    // Small messages would keep a chunk alive that was made for a large one.
    if (this.buffer.length > CHUNK_BYTES) this.begin(EMPTY)
    return taken
  }

  byte(value: number): void {
    this.buffer[this.position] = value
    this.position += 1
  }

  /** An unsigned number: up to 2^53 - 1, or a bigint below 2^64. */
  varint(value: number | bigint): void {
    if (typeof value === 'number' && value < 0x80) this.byte(value)
    else this.position = writeVarint(this.buffer, this.position, value)
  }

  /** A signed 64-bit number. Negative ones take ten bytes. */
  int64(value: number | bigint): void {
    this.varint(value < 0 ? BigInt.asUintN(64, BigInt(value)) : value)
  }

  /** The bytes of `source` from `from` to `to`, without a length. */
  raw(source: Uint8Array, from = 0, to: number = source.length): void {
    const length = to - from
    if (length <= LOOP_BYTES_MAX) {
      const { buffer, position } = this
      for (let i = 0; i < length; i += 1) buffer[position + i] = source[from + i] as number
    } else {
      this.buffer.set(length === source.length ? source : source.subarray(from, to), this.position)
    }
    this.position += length
  }

  /** `text` in UTF-8, without its length. */
  utf8(text: string): void {
    this.position += this.buffer.write(text, this.position, 'utf8')
  }

  /** A field with an unsigned number; left out when 0, as proto3 says. */
  uint(field: number, value: number): void {
    if (value === 0) return
    this.byte((field << 3) | VARINT)
    this.varint(value)
  }

  flag(field: number, value: boolean): void {
    this.uint(field, value ? 1 : 0)
  }

  fixed32(field: number, value: number): void {
    if (value === 0) return
    this.byte((field << 3) | FIXED32)
    this.position = this.buffer.writeUInt32LE(value, this.position)
  }

  /** A field with bytes; left out when empty, unless it is `always` written: it has presence, or is repeated. */
  bytes(field: number, value: Uint8Array, always = false): void {
    if (value.length > 0 || always) this.slice(field, value, 0, value.length)
  }

  /** A field with the bytes of `source` from `from` to `to`. */
  slice(field: number, source: Uint8Array, from: number, to: number): void {
    this.byte((field << 3) | BYTES)
    this.varint(to - from)
    this.raw(source, from, to)
  }

  /** A field with text, in UTF-8. It takes at most three bytes for each unit of `text`. */
  text(field: number, text: string): void {
    this.byte((field << 3) | BYTES)
    this.sizedText(text)
  }

  /** `text` in UTF-8 after its length. */
  sizedText(text: string): void {
    if (text.length <= LOOP_BYTES_MAX) {
      this.#shortText(text)
      return
    }
    // Measuring takes as long as writing, and the length of such text has two bytes whatever its characters are.
    const isTwoBytes = text.length >= 0x80 && text.length * 3 < 0x4000
    if (!isTwoBytes) {
      this.varint(Buffer.byteLength(text))
      this.utf8(text)
      return
    }
    const bytes = this.buffer.write(text, this.position + 2)
    this.varint(bytes)
    this.position += bytes
  }

  /** Length and text. The length takes one byte, also where each unit takes three. */
  #shortText(text: string): void {
    const { buffer, position } = this
    const from = position + 1
    let bytes = text.length
    for (let i = 0; i < text.length; i += 1) {
      const unit = text.charCodeAt(i)
      if (unit > 0x7f) {
        bytes = buffer.write(text, from, 'utf8')
        break
      }
      buffer[from + i] = unit
    }
    buffer[position] = bytes
    this.position = from + bytes
  }

  /** A repeated field with unsigned numbers, packed. */
  uints(field: number, values: readonly number[]): void {
    if (values.length === 0) return
    const at = this.open(field)
    for (const value of values) this.varint(value)
    this.close(at)
  }

  /**
   * Begins a nested message. Its length stands before it, but is known only at `close`.
   *
   * @param guess about how many bytes it will have. A wrong guess costs a move of the message.
   * @returns what `close` needs
   */
  open(field: number, guess = 0): number {
    this.byte((field << 3) | BYTES)
    const at = this.length
    const width = varintBytes(guess)
    this.buffer[this.position] = width
    this.position += width
    return at
  }

  /** Ends the nested message and writes its length. */
  close(at: number): void {
    const width = this.buffer[this.#start + at] as number
    const length = this.length - at - width
    const needed = varintBytes(length)
    if (needed > width) this.reserve(needed - width)
    const { buffer, position } = this
    const lengthAt = this.#start + at
    if (needed !== width) {
      buffer.copyWithin(lengthAt + needed, lengthAt + width, position)
      this.position = lengthAt + needed + length
    }
    writeVarint(buffer, lengthAt, length)
  }
}
