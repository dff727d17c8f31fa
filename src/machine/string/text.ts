// A string value: an integer, a short text, or bytes.
//
// A string in use is one object. 64-bit integers are stored as numbers, so that INCR only adds. Short
// strings are latin1 text, with an overhead of 12 bytes. Longer ones, and those that are changed in
// parts, are buffers. Cuts and replies share a buffer. APPEND only writes behind what they see, and SETRANGE
// copies a shared buffer first.

import type { Argv } from '../../base/argv.ts'
import { isAscii } from '../../base/ascii.ts'
import type { Reader, Writer } from '../../base/bytes.ts'
import { limits } from '../../base/limits.ts'
import { type Builder, type Cut, flawAtEnd } from '../encoding/part.ts'
import { integerOf, parseInteger } from '../integers.ts'
import type { Value } from '../keys/value.ts'
import { bulk, type Reply, text } from '../replies/reply.ts'

/** A 64-bit integer, latin1 text, or bytes. */
export type Content = number | bigint | string | Buffer

/** The longest number, with its sign. */
const INTEGER_BYTES_MAX = 20
/** Longer strings are buffers: their overhead does not matter, and they are outside of the heap. */
const SHORT_BYTES_MAX = 1024
/** Memory of the object, with a small number. */
const TEXT_BYTES = 32
const BIGINT_BYTES = 16
/** Overhead of text and of buffers. */
const STRING_OVERHEAD_BYTES = 12
const BUFFER_OVERHEAD_BYTES = 160
/** Longer text is not searched for characters beyond ASCII. */
const ASCII_LENGTH_MAX = 64
/** Redis' limit for the encoding `embstr`. */
const EMBEDDED_BYTES_MAX = 44
/** How a small HyperLogLog begins. Redis never embeds one that it has made. */
const SPARSE_HYPERLOGLOG = 'HYLL\x01\0\0\0'

/** Word i as content, with its own memory. */
export function contentOf(argv: Argv, i: number): Content {
  if (argv.length(i) <= INTEGER_BYTES_MAX) {
    const number = parseInteger(argv, i)
    if (number !== null) return number
  }
  return textOrBytes(argv.buffer, argv.from(i), argv.to(i))
}

/** The bytes [from, to) as content, with its own memory. */
export function contentFrom(bytes: Buffer, from: number, to: number): Content {
  const number = to - from <= INTEGER_BYTES_MAX ? integerOf(bytes.latin1Slice(from, to)) : null
  return number ?? textOrBytes(bytes, from, to)
}

function textOrBytes(bytes: Buffer, from: number, to: number): Content {
  if (to - from <= SHORT_BYTES_MAX) return bytes.latin1Slice(from, to)
  const own = Buffer.allocUnsafeSlow(to - from)
  bytes.copy(own, 0, from, to)
  return own
}

export class Text implements Value {
  #content: Content
  /** Used bytes of a buffer. */
  #used = 0
  /** Whether a cut or a reply may have the buffer. */
  #isShared = false

  constructor(content: Content) {
    this.#content = content
    this.#used = typeof content === 'object' ? content.length : 0
  }

  /** A getter, because a property would take eight bytes in each string. */
  get type(): 'string' {
    return 'string'
  }

  /** A buffer may have spare bytes at its end. The caller must not change it. */
  get content(): Content {
    return this.#content
  }

  set(content: Content): void {
    this.#content = content
    this.#used = typeof content === 'object' ? content.length : 0
  }

  get encoding(): string {
    const content = this.#content
    if (typeof content === 'number' || typeof content === 'bigint') return 'int'
    const isEmbedded = typeof content === 'string' && content.length <= EMBEDDED_BYTES_MAX
    return isEmbedded && !content.startsWith(SPARSE_HYPERLOGLOG) ? 'embstr' : 'raw'
  }

  get length(): number {
    const content = this.#content
    if (typeof content === 'object') return this.#used
    return typeof content === 'string' ? content.length : String(content).length
  }

  /** The bytes. The caller must not change them, and later changes do not affect them. */
  bytes(): Buffer {
    this.#isShared = true
    return this.view()
  }

  /** The bytes, valid until the next change. The caller must not change them. */
  view(): Buffer {
    const content = this.#content
    if (typeof content === 'object') return content.subarray(0, this.#used)
    return Buffer.from(String(content), 'latin1')
  }

  /** The bytes as text, one character each. */
  latin1(): string {
    const content = this.#content
    return typeof content === 'object' ? content.latin1Slice(0, this.#used) : String(content)
  }

  /** A copy of the bytes [from, to), which must exist. */
  slice(from: number, to: number): Buffer {
    return Buffer.from(this.view().subarray(from, to))
  }

  /** Byte i, or 0 behind the end. */
  byteAt(i: number): number {
    return this.view()[i] ?? 0
  }

  /** Writes `bytes` at `offset`. Zeros fill the gap, if the string ends before it. */
  overwrite(offset: number, bytes: Buffer): void {
    const old = this.view()
    const used = Math.max(old.length, offset + bytes.length)
    let buffer = this.#content
    if (typeof buffer !== 'object' || this.#isShared || buffer.length < used) {
      // A string that grows step by step is copied only a few times.
      const doubled = used > old.length ? Math.min(old.length * 2, limits.valueBytesMax) : 0
      buffer = Buffer.allocUnsafeSlow(Math.max(used, doubled))
      old.copy(buffer)
      this.#isShared = false
    }
    if (offset > old.length) buffer.fill(0, old.length, offset)
    bytes.copy(buffer, offset)
    this.#content = buffer
    this.#used = used
  }

  /** The reply to GET. Later changes do not affect it. */
  reply(): Reply {
    const content = this.#content
    if (typeof content === 'number') return text(String(content))
    // Short ASCII text has the same bytes in UTF-8, and needs no buffer.
    const isText =
      typeof content === 'string' && content.length <= ASCII_LENGTH_MAX && isAscii(content)
    return isText ? text(content) : bulk(this.bytes())
  }

  /** The value as an integer, or null. */
  integer(): number | bigint | null {
    const content = this.#content
    if (typeof content === 'number' || typeof content === 'bigint') return content
    if (this.length > INTEGER_BYTES_MAX) return null
    return integerOf(this.latin1())
  }

  /** Whether the value equals word i. */
  equals(argv: Argv, i: number): boolean {
    return this.length === argv.length(i) && this.view().equals(argv.bytes(i))
  }

  /** Adds word i at the end. */
  append(argv: Argv, i: number): void {
    const length = argv.length(i)
    const old = this.#content
    const used = this.length
    let buffer: Buffer
    if (typeof old === 'object' && old.length >= used + length) {
      buffer = old
    } else {
      buffer = Buffer.allocUnsafeSlow((used + length) * 2)
      this.view().copy(buffer)
    }
    argv.buffer.copy(buffer, used, argv.from(i), argv.to(i))
    this.#content = buffer
    this.#used = used + length
  }

  memoryBytes(): number {
    const content = this.#content
    if (typeof content === 'number') return TEXT_BYTES
    if (typeof content === 'bigint') return TEXT_BYTES + BIGINT_BYTES
    if (typeof content === 'string') return TEXT_BYTES + STRING_OVERHEAD_BYTES + content.length
    return TEXT_BYTES + BUFFER_OVERHEAD_BYTES + this.#used
  }

  copy(): Text {
    const content = this.#content
    return new Text(typeof content === 'object' ? Buffer.from(this.view()) : content)
  }

  /** See value.ts. */
  fork(): Text {
    const fork = new Text(typeof this.#content === 'object' ? this.bytes() : this.#content)
    fork.#isShared = true
    return fork
  }

  cut(): Cut {
    return new TextCut(typeof this.#content === 'object' ? this.bytes() : this.#content)
  }
}

// The first part begins with one of these kinds. Long buffers continue in more parts.
const INTEGER = 0
const SHORT = 1
const BYTES = 2

class TextCut implements Cut {
  readonly #content: Content
  #next = -1

  constructor(content: Content) {
    this.#content = content
  }

  write(writer: Writer, bytesMax: number): boolean {
    const content = this.#content
    if (typeof content === 'string') {
      writer.u8(SHORT)
      writer.latin1(content)
      return true
    }
    if (typeof content !== 'object') {
      writer.u8(INTEGER)
      writer.signed(content)
      return true
    }
    if (this.#next < 0) {
      writer.u8(BYTES)
      writer.varint(content.length)
      this.#next = 0
    }
    const end = Math.min(this.#next + bytesMax, content.length)
    writer.raw(content, this.#next, end)
    this.#next = end
    return end === content.length
  }
}

export class TextBuilder implements Builder<Text> {
  #content: Content | null = null
  #filled = 0

  read(reader: Reader): string | null {
    if (this.#content === null) {
      const kind = reader.u8()
      if (kind === INTEGER) {
        this.#content = integerOf(String(reader.signed()))
        if (this.#content === null) return 'an integer has 64 bits'
      } else if (kind === SHORT) {
        this.#content = reader.latin1()
      } else if (kind === BYTES) {
        const length = reader.count()
        if (length > limits.valueBytesMax) return `a string of ${length} bytes is too long`
        this.#content = Buffer.allocUnsafeSlow(length)
      } else {
        return `a string of kind ${kind} is unknown`
      }
    }
    const content = this.#content
    if (typeof content === 'object') {
      const more = reader.raw(reader.left)
      if (this.#filled + more.length > content.length)
        return 'a string has as many bytes as it says'
      more.copy(content, this.#filled)
      this.#filled += more.length
    }
    return flawAtEnd(reader)
  }

  finish(): Text | string {
    const content = this.#content
    if (content === null) return 'a string has a part'
    const isWhole = typeof content !== 'object' || this.#filled === content.length
    return isWhole ? new Text(content) : 'a string has all its bytes'
  }
}
