// Writes and reads packed binary data, such as snapshots.
//
// Numbers are varints (LEB128, low seven bits first): small ones take one byte, 64-bit ones
// at most ten. Values up to 2^53 - 1 are JavaScript numbers, larger ones are bigints, as in
// machine/stream/stream-id.ts.

import { assert } from './assert.ts'
import { type Hole, type Tile, tileLimits } from './tile.ts'

const CAPACITY_MIN = 256
const VARINT_BYTES_MAX = 10
/** Seven varint bytes hold 49 bits, which JavaScript numbers hold exactly. */
const NUMBER_BYTES = 7
const LOW = 0x7f
const MORE = 0x80

/** Number of bytes that `writeVarint` writes for `value`. */
export function varintBytes(value: number | bigint): number {
  if (typeof value === 'bigint') {
    let count = 1
    for (let rest = value >> 7n; rest > 0n; rest >>= 7n) count += 1
    return count
  }
  let count = 1
  for (let limit = MORE; value >= limit; limit *= MORE) count += 1
  return count
}

/** Writes an unsigned number at `at`. @returns the position after it */
export function writeVarint(target: Uint8Array, at: number, value: number | bigint): number {
  if (typeof value === 'bigint') return writeBigVarint(target, at, value)
  let rest = value
  let position = at
  while (rest > 0x7fff_ffff) {
    // The operator takes the low bits of any exact number, and is much faster than a remainder.
    target[position] = (rest & LOW) | MORE
    rest = Math.floor(rest / MORE)
    position += 1
  }
  while (rest >= MORE) {
    target[position] = (rest & LOW) | MORE
    rest >>>= 7
    position += 1
  }
  target[position] = rest
  return position + 1
}

function writeBigVarint(target: Uint8Array, at: number, value: bigint): number {
  let rest = value
  let position = at
  while (rest >= 128n) {
    target[position] = Number(rest & 127n) | MORE
    rest >>= 7n
    position += 1
  }
  target[position] = Number(rest)
  return position + 1
}

/** End of the varint that `readVarint` read last. Valid until the next call. */
export let varintEnd = 0

/** Reads an unsigned number of at most 64 bits and sets `varintEnd`. */
export function readVarint(source: Uint8Array, at: number): number | bigint {
  let byte = source[at] as number
  if (byte < MORE) {
    varintEnd = at + 1
    return byte
  }
  let value = byte & LOW
  let scale = MORE
  let position = at + 1
  for (let i = 1; i < NUMBER_BYTES; i += 1) {
    byte = source[position] as number
    position += 1
    value += (byte & LOW) * scale
    if (byte < MORE) {
      varintEnd = position
      return value
    }
    scale *= MORE
  }
  return readBigVarint(source, position, BigInt(value))
}

function readBigVarint(source: Uint8Array, at: number, low: bigint): number | bigint {
  let value = low
  let shift = BigInt(NUMBER_BYTES * 7)
  let position = at
  for (;;) {
    const byte = source[position]
    assert(byte !== undefined && shift < 70n, 'a varint ends within ten bytes')
    value |= BigInt(byte & LOW) << shift
    position += 1
    if (byte < MORE) break
    shift += 7n
  }
  varintEnd = position
  return value <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(value) : value
}

/** Appends to a buffer that grows. */
export class Writer {
  /** If this is set, `tile` leaves a hole and lists it here. */
  holes: Hole[] | null = null
  #buffer: Buffer
  #length = 0

  constructor(capacity: number = CAPACITY_MIN) {
    this.#buffer = Buffer.allocUnsafeSlow(Math.max(capacity, CAPACITY_MIN))
  }

  /** Bytes written since the last `take`. */
  get length(): number {
    return this.#length
  }

  #reserve(count: number): void {
    const needed = this.#length + count
    if (needed <= this.#buffer.length) return
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, this.#buffer.length * 2))
    this.#buffer.copy(larger, 0, 0, this.#length)
    this.#buffer = larger
  }

  u8(value: number): void {
    this.#reserve(1)
    this.#buffer[this.#length] = value
    this.#length += 1
  }

  u32(value: number): void {
    this.#reserve(4)
    this.#length = this.#buffer.writeUInt32LE(value, this.#length)
  }

  f64(value: number): void {
    this.#reserve(8)
    this.#length = this.#buffer.writeDoubleLE(value, this.#length)
  }

  /** An unsigned integer: a JavaScript number, or a bigint below 2^64. */
  varint(value: number | bigint): void {
    this.#reserve(VARINT_BYTES_MAX)
    this.#length = writeVarint(this.#buffer, this.#length, value)
  }

  /** A signed integer with an absolute value below 2^63. */
  signed(value: number | bigint): void {
    const negative = value < 0
    this.u8(negative ? 1 : 0)
    this.varint(negative ? -value : value)
  }

  /** Bytes without their length. */
  raw(bytes: Uint8Array, from = 0, to: number = bytes.length): void {
    this.#reserve(to - from)
    for (let i = from, at = this.#length; i < to && to - from < 32; i += 1, at += 1)
      this.#buffer[at] = bytes[i] as number
    if (to - from >= 32) this.#buffer.set(bytes.subarray(from, to), this.#length)
    this.#length += to - from
  }

  /** Like `raw`, for bytes that never change. */
  tile(tile: Tile): void {
    const { length } = tile.bytes
    if (this.holes === null || length < tileLimits.bytesMin) {
      this.raw(tile.bytes)
      return
    }
    this.#reserve(length)
    this.holes.push({ at: this.#length, tile })
    this.#length += length
  }

  /** Length and bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length)
    this.raw(bytes)
  }

  /** Length and bytes of a text with one character per byte, such as a key. */
  latin1(value: string): void {
    this.varint(value.length)
    if (value === '') return
    this.#reserve(value.length)
    this.#length += this.#buffer.write(value, this.#length, 'latin1')
  }

  /** Overwrites four bytes at `at`, for a length that becomes known later. */
  patchU32(at: number, value: number): void {
    assert(at + 4 <= this.#length, 'a patch lies within what was written')
    this.#buffer.writeUInt32LE(value, at)
  }

  /** A view of the bytes from `from` to `to`, valid until the next write. */
  view(from: number, to: number): Buffer {
    return this.#buffer.subarray(from, to)
  }

  /** All bytes so far, as latin1 text. */
  text(): string {
    return this.#buffer.latin1Slice(0, this.length)
  }

  /** Starts again in the same memory. Earlier views become invalid. */
  clear(): void {
    this.#length = 0
  }

  /** Hands the written bytes over to the caller. The writer starts again with new memory. */
  take(): Buffer {
    const taken = this.#buffer.subarray(0, this.#length)
    this.#buffer = Buffer.allocUnsafeSlow(CAPACITY_MIN)
    this.#length = 0
    return taken
  }
}

/**
 * Reads what a Writer wrote.
 *
 * By default the bytes have a verified checksum, and reading past their end breaks an invariant.
 * A wary reader is for untrusted bytes: after the first error `flaw` is set, nothing is left to
 * read, and every method returns zero or an empty value.
 */
export class Reader {
  /** The tile that `restInto` has filled. */
  filled: Tile | null = null
  readonly #bytes: Buffer
  #at: number
  readonly #end: number
  readonly #isWary: boolean
  #flaw: string | null = null

  constructor(bytes: Buffer, from = 0, to: number = bytes.length, isWary = false) {
    this.#bytes = bytes
    this.#at = from
    this.#end = to
    this.#isWary = isWary
  }

  /** Number of bytes that are left. */
  get left(): number {
    return this.#end - this.#at
  }

  /** Position of the next byte. */
  get at(): number {
    return this.#at
  }

  /** The first error of a wary reader, or null. */
  get flaw(): string | null {
    return this.#flaw
  }

  #fail(why: string): void {
    assert(this.#isWary, why)
    this.#flaw ??= why
    this.#at = this.#end
  }

  /** Skips `count` bytes. @returns where they begin, or -1 */
  #take(count: number): number {
    const at = this.#at
    if (count >= 0 && count <= this.#end - at) {
      this.#at = at + count
      return at
    }
    this.#fail(`${count} bytes wanted, ${this.#end - at} left`)
    return -1
  }

  u8(): number {
    const at = this.#take(1)
    return at < 0 ? 0 : (this.#bytes[at] as number)
  }

  u32(): number {
    const at = this.#take(4)
    return at < 0 ? 0 : this.#bytes.readUInt32LE(at)
  }

  f64(): number {
    const at = this.#take(8)
    return at < 0 ? 0 : this.#bytes.readDoubleLE(at)
  }

  varint(): number | bigint {
    const bytes = this.#bytes
    const at = this.#at
    let last = at
    while (last < this.#end && (bytes[last] as number) >= MORE) last += 1
    if (last >= this.#end) {
      this.#take(last - at + 1)
      return 0
    }
    const count = last - at + 1
    // Nine bytes hold 63 bits.
    if (count > VARINT_BYTES_MAX || (count === VARINT_BYTES_MAX && (bytes[last] as number) > 1)) {
      this.#fail('a varint ends within ten bytes and 64 bits')
      return 0
    }
    this.#at = last + 1
    return readVarint(bytes, at)
  }

  /** A varint of at most 2^53 - 1, for counts and sizes. */
  count(): number {
    const value = this.varint()
    if (typeof value === 'number') return value
    this.#fail('a count fits a number')
    return 0
  }

  /** The number of items that follow. Each takes at least `bytesMin` bytes, which bounds the number by what is left. */
  things(bytesMin: number): number {
    return this.#plausible(this.count(), bytesMin)
  }

  /** As `things`, of a u32. */
  things32(bytesMin: number): number {
    return this.#plausible(this.u32(), bytesMin)
  }

  #plausible(count: number, bytesMin: number): number {
    if (count * bytesMin <= this.left) return count
    this.#fail(`${count} things of ${bytesMin} bytes are too many`)
    return 0
  }

  signed(): number | bigint {
    const negative = this.u8() === 1
    const value = this.varint()
    return negative ? -value : value
  }

  /** Skips `count` bytes. */
  skip(count: number): void {
    this.#take(count)
  }

  /** A reader of the next `count` bytes, wary if this one is. This reader skips them. */
  inner(count: number): Reader {
    const from = Math.max(0, this.#take(count))
    return new Reader(this.#bytes, from, this.#flaw === null ? from + count : from, this.#isWary)
  }

  /** A copy of `count` bytes. */
  raw(count: number): Buffer {
    const from = this.#take(count)
    if (from < 0) return Buffer.alloc(0)
    const copy = Buffer.allocUnsafeSlow(count)
    this.#bytes.copy(copy, 0, from, from + count)
    return copy
  }

  /** Copies all that is left into a tile of that length. */
  restInto(tile: Tile): void {
    tile.bytes.set(this.#bytes.subarray(this.#at, this.#end))
    this.#at = this.#end
    this.filled = tile
  }

  /** A copy of the bytes that `Writer.bytes` wrote. */
  bytes(): Buffer {
    return this.raw(this.count())
  }

  latin1(): string {
    const count = this.count()
    const from = this.#take(count)
    return from < 0 || count === 0 ? '' : this.#bytes.latin1Slice(from, from + count)
  }
}
