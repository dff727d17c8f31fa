// Reads the wire form of Protocol Buffers in place, for messages that the generated code would be too slow for.
//
// The generated code makes an object of each message. This is a cursor: it goes from field to field and makes
// nothing but what the caller asks for.

declare global {
  interface Buffer {
    /** The decoder that Node uses for toString(), without its argument checks. */
    utf8Slice(start: number, end: number): string
  }
}

export const VARINT = 0
const FIXED64 = 1
export const BYTES = 2
export const FIXED32 = 5

const VARINT_BYTES_MAX = 10
const TAG_MAX = 0xffff_ffff
/** Below this many bytes a loop is faster than a call into the runtime. */
const LOOP_BYTES_MAX = 32
const EMPTY = Buffer.alloc(0)

/** The bytes are not the message that was expected. */
export class ProtobufError extends Error {
  override readonly name = 'ProtobufError'
}

/**
 * A cursor over a message. A field is read in two steps: `tag`, then the method for its type, or `skip`.
 * Nothing is read past the end of the message. All methods throw a ProtobufError where the bytes are malformed.
 */
export class ProtobufReader {
  source: Buffer
  /** Offset of the next byte in `source`. */
  position = 0
  /** End of the message that is being read, the innermost one that `open` entered. */
  end: number

  constructor(source: Buffer = EMPTY) {
    this.source = source
    this.end = source.length
  }

  /** Starts again with another message. */
  begin(source: Buffer): void {
    this.source = source
    this.position = 0
    this.end = source.length
  }

  /** Number and wire type of the next field, as number * 8 + type. 0: the message ends here. */
  tag(): number {
    const { position } = this
    if (position >= this.end) return 0
    const byte = this.source[position] as number
    if (byte >= 8 && byte < 0x80) {
      this.position = position + 1
      return byte
    }
    return this.#longTag()
  }

  #longTag(): number {
    const tag = this.varint()
    if (tag < 8) throw new ProtobufError('a field has the number 0')
    if (tag > TAG_MAX) throw new ProtobufError('a field has a number above 2^29 - 1')
    return tag
  }

  /** An unsigned number of up to 64 bits. Above 2^53 - 1 it is only approximate, but stays above. */
  varint(): number {
    const { position } = this
    if (position < this.end) {
      const byte = this.source[position] as number
      if (byte < 0x80) {
        this.position = position + 1
        return byte
      }
    }
    return this.#longVarint()
  }

  #longVarint(): number {
    const { source, end } = this
    let position = this.position
    let value = 0
    let scale = 1
    for (let i = 0; i < VARINT_BYTES_MAX; i += 1) {
      if (position >= end) throw new ProtobufError('a number passes the end of its message')
      const byte = source[position] as number
      position += 1
      value += (byte & 0x7f) * scale
      if (byte < 0x80) {
        this.position = position
        return value
      }
      scale *= 0x80
    }
    throw new ProtobufError('a number is over ten bytes')
  }

  /** An unsigned number from 0 to 2^53 - 1. A larger one is refused. */
  uint(): number {
    const value = this.varint()
    if (value > Number.MAX_SAFE_INTEGER) throw new ProtobufError('a number is above 2^53 - 1')
    return value
  }

  /** A signed 64-bit number; a bigint only where a number would not be exact. */
  int64(): number | bigint {
    const from = this.position
    const value = this.varint()
    if (value <= Number.MAX_SAFE_INTEGER) return value
    let wide = 0n
    for (let i = this.position - 1; i >= from; i -= 1) {
      wide = (wide << 7n) | BigInt((this.source[i] as number) & 0x7f)
    }
    wide = BigInt.asIntN(64, wide)
    const narrow = Number(wide)
    return Number.isSafeInteger(narrow) ? narrow : wide
  }

  flag(): boolean {
    return this.varint() !== 0
  }

  fixed32(): number {
    return this.source.readUInt32LE(this.#pass(4))
  }

  /** A view of the field's bytes. */
  bytes(): Buffer {
    const from = this.passBytes()
    return this.source.subarray(from, this.position)
  }

  /** A copy of them: a small value must not keep a large message alive. */
  copy(): Buffer {
    const from = this.passBytes()
    const { source, position: end } = this
    const copy = Buffer.allocUnsafe(end - from)
    if (end - from > LOOP_BYTES_MAX) source.copy(copy, 0, from, end)
    else for (let i = from; i < end; i += 1) copy[i - from] = source[i] as number
    return copy
  }

  /** The field's text, from UTF-8. @param likely is returned if it is the same, which saves making a string */
  text(likely = ''): string {
    const from = this.passBytes()
    const { source, position: end } = this
    if (end - from !== likely.length) return source.utf8Slice(from, end)
    for (let i = from; i < end; i += 1) {
      const byte = source[i] as number
      if (byte >= 0x80 || byte !== likely.charCodeAt(i - from)) return source.utf8Slice(from, end)
    }
    return likely
  }

  /** Moves past a field's bytes, which end at `position` then. @returns where they begin */
  passBytes(): number {
    const length = this.varint()
    const from = this.position
    if (length > this.end - from) {
      throw new ProtobufError('a length passes the end of its message')
    }
    this.position = from + length
    return from
  }

  /** Adds the numbers of a repeated field to `values`, whether they are packed or this is a single one. */
  uints(tag: number, values: number[]): void {
    if ((tag & 7) !== BYTES) {
      values.push(this.uint())
      return
    }
    const outer = this.open()
    while (this.position < this.end) values.push(this.uint())
    this.close(outer)
  }

  /** Enters a nested message. @returns what `close` needs */
  open(): number {
    const outer = this.end
    const from = this.passBytes()
    this.end = this.position
    this.position = from
    return outer
  }

  /** Leaves the nested message, also before its end. */
  close(outer: number): void {
    this.position = this.end
    this.end = outer
  }

  /** Moves past the value of a field that the caller does not know. */
  skip(tag: number): void {
    const type = tag & 7
    if (type === VARINT) this.varint()
    else if (type === BYTES) this.passBytes()
    else if (type === FIXED64) this.#pass(8)
    else if (type === FIXED32) this.#pass(4)
    else throw new ProtobufError(`a field has the wire type ${type}`)
  }

  #pass(count: number): number {
    const from = this.position
    if (count > this.end - from) throw new ProtobufError('a field passes the end of its message')
    this.position = from + count
    return from
  }
}
