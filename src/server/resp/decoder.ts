// Decodes the bytes of a socket into commands, in place.
//
// Most chunks hold many whole commands. They are parsed where they are, with one Argv for all. A command that continues
// in the next chunk is copied to the carry buffer, which grows with it. The offsets of its arguments are kept, so no
// byte is read twice, however many chunks a command takes.

import { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { parseWhole } from '../../base/multibulk.ts'
import { splitInline } from './inline.ts'

const CR = 0x0d
const LF = 0x0a
const STAR = 0x2a
const DOLLAR = 0x24
const ZERO = 0x30
const NINE = 0x39
const MINUS = 0x2d
/** The most digits of a count or length. More are out of any range. */
const DIGITS_MAX = 15
const CARRY_BYTES_MIN = 4096
/** A larger carry buffer is released when little is left in it. */
const CARRY_BYTES_KEPT = 64 * 1024
/** Most bytes that a socket gives at once. */
const CHUNK_BYTES = 64 * 1024
/** The buffer for a longer command has room for one more chunk. */
const SPARED_BYTES_MIN = 16 * CHUNK_BYTES
/** The buffer for a long argument is at most this many times what has come of it. */
const CAPACITY_TIMES = 4
/** Arguments that there is room for from the start. */
const WORDS_FORESEEN_MAX = 1024
/** Arguments that there is room for after a command that had many more. */
const WORDS_KEPT = 16

/** Arguments of a command before the login, and bytes of each. A command that came as a whole may have more. */
const STRANGER_WORDS_MAX = 10
const STRANGER_BYTES_MAX = 16_384

/** `argv` holds a command until the next call. */
export const COMMAND = 1
/** All bytes are decoded. */
export const MORE = 0
/** `fault` is the error. Nothing can be decoded any more. */
export const FAULT = -1
/** The request of a browser that a web page tricked into connecting here. Close the connection without a reply. */
export const ATTACK = -2
/** The client speaks HTTP/2, so most likely gRPC. Nothing can be decoded any more. */
export const HTTP2 = -3
/** The first bytes of a TLS connection. */
const TLS = [0x16, 0x03] as const

/** Results for a line without a number. Any negative number is -1. */
const LINE_INCOMPLETE = -2
const LINE_BAD = -3
const LINE_TOO_LONG = -4

const EMPTY = Buffer.alloc(0)
const valueTooLong = `invalid bulk length: a value has at most ${limits.valueBytesMax} bytes (proto-max-bulk-len)`
const commandTooLong = `too big command: all arguments together have at most ${limits.commandBytesMax} bytes`

/** Memory for the carry buffers of all clients. */
export interface CarryRoom {
  /** Adds `bytes`, which may be negative. @returns false: there is no room, and the client is cut off */
  take(bytes: number): boolean
}

export class Decoder {
  /** The command that `next` found. Its bytes are in the chunk or in the carry buffer: copy what you keep. */
  readonly argv = new Argv()
  /** The error to send before closing, without its code. */
  fault = ''
  readonly #room: CarryRoom
  readonly #isStranger: () => boolean
  /** The bytes that are decoded: the last chunk, or the carry buffer. */
  #buffer: Buffer = EMPTY
  #end = 0
  /** Offsets of the current command, and of the next byte to decode. */
  #start = 0
  #position = 0
  /** Arguments of the command that are missing; -1: its count is not decoded yet. */
  #wordsLeft = -1
  /** Length of the current argument; -1: it is not decoded yet. */
  #length = -1
  /** The current line has no end before this offset. */
  #searched = 0
  #lineEnd = 0
  #carry: Buffer = EMPTY

  /** @param isStranger whether the client has yet to log in. It may send small commands only, as in Redis */
  constructor(room: CarryRoom, isStranger: () => boolean = () => false) {
    this.#room = room
    this.#isStranger = isStranger
  }

  /** Bytes that are not part of a decoded command yet. */
  get pending(): number {
    return this.#end - this.#start
  }

  /** After MORE: the least size of the incomplete command, by what has come and what it announces. */
  get awaited(): number {
    return Math.max(this.pending, this.#position - this.#start + this.#length)
  }

  /** After MORE: gives up a large carry buffer that is mostly empty, because the next bytes may take long. */
  shrink(): void {
    const { pending } = this
    const { length } = this.#carry
    if (length <= CARRY_BYTES_KEPT || pending * CAPACITY_TIMES >= length) return
    const rest = Buffer.allocUnsafeSlow(pending)
    this.#buffer.copy(rest, 0, this.#start, this.#end)
    this.#shift(this.#start)
    this.#room.take(pending - length)
    this.#buffer = rest
    this.#carry = rest
    this.argv.buffer = rest
  }

  /**
   * Takes the next bytes, by reference. They must not change any more.
   *
   * @returns false: the carry buffers of all clients are full, so give up
   */
  feed(chunk: Buffer): boolean {
    const left = this.#end - this.#start
    if (left > 0) return this.#append(chunk, left)
    if (this.#carry.length > CARRY_BYTES_KEPT) this.close()
    this.#buffer = chunk
    this.argv.isLasting = true
    this.#start = 0
    this.#position = 0
    this.#searched = 0
    this.#end = chunk.length
    return true
  }

  /** Releases the carry buffer. */
  close(): void {
    this.#room.take(-this.#carry.length)
    this.#carry = EMPTY
  }

  /** Decodes the next command. @returns COMMAND, MORE, FAULT or ATTACK */
  next(): number {
    for (;;) {
      if (this.#wordsLeft < 0) {
        const found = this.#head()
        if (found !== COMMAND) return found
        // An inline command is complete. A count of 0 is skipped.
        if (this.#wordsLeft < 0) {
          if (this.argv.count > 0) return COMMAND
          continue
        }
      }
      return this.#args()
    }
  }

  /** Decodes the count of a command, or an inline command as a whole. */
  #head(): number {
    const start = this.#start
    this.argv.count = 0
    if (this.fault !== '') return FAULT
    if (start >= this.#end) {
      this.#rest()
      return MORE
    }
    const whole = parseWhole(this.argv, this.#buffer, start, this.#end)
    if (whole > 0) {
      this.#start = whole
      this.#position = whole
      return COMMAND
    }
    this.argv.count = 0
    if (this.#buffer[start] !== STAR) return this.#inline()
    const count = this.#number(start + 1)
    if (count === LINE_INCOMPLETE) return MORE
    if (count === LINE_TOO_LONG) return this.#fail('too big mbulk count string')
    if (count === LINE_BAD || count > limits.argsMax) return this.#fail('invalid multibulk length')
    if (count > STRANGER_WORDS_MAX && this.#isStranger())
      return this.#fail('unauthenticated multibulk length')
    this.#position = this.#lineEnd
    if (count <= 0) {
      this.#start = this.#position
      return COMMAND
    }
    this.argv.reset(Math.min(count, WORDS_FORESEEN_MAX))
    this.#wordsLeft = count
    return COMMAND
  }

  /** Everything is decoded, and the next command may come in hours. So the memory of a long one is released. */
  #rest(): void {
    const { argv } = this
    this.shrink()
    if (argv.bounds.length > 2 * WORDS_FORESEEN_MAX) argv.bounds = new Int32Array(2 * WORDS_KEPT)
  }

  /** Decodes arguments until the command is complete. */
  #args(): number {
    const { argv } = this
    const buffer = this.#buffer
    const end = this.#end
    let position = this.#position
    let left = this.#wordsLeft
    let length = this.#length
    while (left > 0) {
      if (length < 0) {
        if (position >= end) break
        if (buffer[position] !== DOLLAR) return this.#fail(gotInstead(buffer[position] as number))
        length = this.#number(position + 1)
        if (length < 0) {
          if (length === LINE_INCOMPLETE) break
          return this.#fail(
            length === LINE_TOO_LONG ? 'too big bulk count string' : 'invalid bulk length',
          )
        }
        position = this.#lineEnd
        if (length > STRANGER_BYTES_MAX && this.#isStranger())
          return this.#fail('unauthenticated bulk length')
        if (length > limits.valueBytesMax) return this.#fail(valueTooLong)
        if (position + length - this.#start > limits.commandBytesMax)
          return this.#fail(commandTooLong)
      }
      if (position + length + 2 > end) break
      if (argv.count * 2 >= argv.bounds.length) growBounds(argv)
      argv.push(position, position + length)
      position += length + 2
      length = -1
      left -= 1
    }
    this.#position = position
    if (left > 0) {
      this.#wordsLeft = left
      this.#length = length < 0 ? -1 : length
      return MORE
    }
    argv.buffer = buffer
    argv.start = this.#start
    argv.end = position
    this.#start = position
    this.#wordsLeft = -1
    this.#length = -1
    return COMMAND
  }

  /** Decodes the number of a line. `#lineEnd` is set to the line's end. */
  #number(from: number): number {
    const buffer = this.#buffer
    const end = this.#end
    let i = from
    let value = 0
    if (i < end && buffer[i] === MINUS) i += 1
    const first = i
    for (; i < end; i += 1) {
      const digit = (buffer[i] as number) - ZERO
      if (digit < 0 || digit > NINE - ZERO || i - first >= DIGITS_MAX) break
      value = value * 10 + digit
    }
    if (i + 1 < end && buffer[i] === CR) {
      if (i === first || buffer[i + 1] !== LF) return LINE_BAD
      this.#lineEnd = i + 2
      return first === from ? value : -1
    }
    if (i >= end || buffer[i] === CR) return LINE_INCOMPLETE
    // It is no number. Redis' error depends on whether the line ends.
    if (buffer.subarray(Math.max(i, this.#searched), end).includes(CR)) return LINE_BAD
    this.#searched = end
    return end - from > limits.inlineBytesMax ? LINE_TOO_LONG : LINE_INCOMPLETE
  }

  #inline(): number {
    const start = this.#start
    if (this.#buffer[start] === TLS[0] && this.#buffer[start + 1] === TLS[1])
      return this.#fail('the client speaks TLS, and this port does not')
    const from = Math.max(start, this.#searched)
    const found = this.#buffer.subarray(from, this.#end).indexOf(LF)
    const lineEnd = found < 0 ? this.#end : from + found
    if (lineEnd - start > limits.inlineBytesMax) return this.#fail('too big inline request')
    if (found < 0) {
      this.#searched = this.#end
      return MORE
    }
    const args = splitInline(this.#buffer.subarray(start, lineEnd))
    if (args === null) return this.#fail('unbalanced quotes in request')
    this.#start = lineEnd + 1
    this.#position = this.#start
    this.argv.assign(args)
    if (args.length > 0 && (this.argv.is(0, 'POST') || this.argv.is(0, 'HOST:'))) return ATTACK
    if (args.length === 3 && this.argv.is(0, 'PRI') && this.argv.is(2, 'HTTP/2.0')) return HTTP2
    return COMMAND
  }

  #fail(text: string): number {
    this.fault = `Protocol error: ${text}`
    return FAULT
  }

  /** Adds `chunk` after the `left` bytes that are not decoded. */
  #append(chunk: Buffer, left: number): boolean {
    this.argv.isLasting = false
    const need = left + chunk.length
    const old = this.#carry
    const wasteful = old.length > CARRY_BYTES_KEPT && need < CARRY_BYTES_KEPT / 2
    // Moving many bytes to gain little room would have to be repeated again and again.
    const isCrowded = this.#end + chunk.length > old.length && left * 2 > old.length
    let target = old
    if (need > old.length || wasteful || (isCrowded && this.#buffer === old)) {
      let capacity = wasteful ? CARRY_BYTES_MIN : Math.max(CARRY_BYTES_MIN, old.length)
      while (capacity < need || (isCrowded && capacity < left * 2)) capacity *= 2
      // Only for an argument that is most of the data: with buffers for many small ones, the bytes would be copied
      // again and again.
      if (this.#length * 2 > capacity) capacity = this.#capacityFor(need)
      if (!this.#room.take(capacity - old.length)) return false
      target = Buffer.allocUnsafeSlow(capacity)
    }
    if (this.#buffer !== target || this.#end + chunk.length > target.length) {
      this.#buffer.copy(target, 0, this.#start, this.#end)
      this.#shift(this.#start)
      this.#buffer = target
      this.#carry = target
    }
    chunk.copy(target, this.#end)
    this.#end += chunk.length
    return true
  }

  /**
   * The capacity for a long argument, of which `have` bytes are here, with all before it. It is enough for the whole
   * argument, but at most four times `have`: a length that a client only announces must not take memory.
   */
  #capacityFor(have: number): number {
    const whole = this.#position - this.#start + this.#length + 2
    // A next command in its last chunk would double the buffer.
    const spare = whole > SPARED_BYTES_MIN ? CHUNK_BYTES : 0
    return Math.max(have, Math.min(whole + spare, CAPACITY_TIMES * have))
  }

  /** All bytes moved `by` towards the start of the buffer. */
  #shift(by: number): void {
    this.#start -= by
    this.#position -= by
    this.#end -= by
    this.#searched = Math.max(0, this.#searched - by)
    const { bounds, count } = this.argv
    for (let i = 0; i < count * 2; i += 1) bounds[i] = (bounds[i] as number) - by
  }
}

function growBounds(argv: Argv): void {
  const bounds = new Int32Array(argv.bounds.length * 2)
  bounds.set(argv.bounds)
  argv.bounds = bounds
}

function gotInstead(byte: number): string {
  const char = byte === CR || byte === LF ? ' ' : String.fromCharCode(byte)
  return `expected '$', got '${char}'`
}
