// Builds a command in the wire form that the broker takes, in one buffer that is reused.
//
// The log has commands as RESP arrays of bulk strings (base/multibulk.ts). They are encoded here, and not again between
// here and the disk.

import { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { limits } from '../../base/limits.ts'
import { digitsOf, writeDigits } from '../../machine/list/element.ts'

const CR = 0x0d
const LF = 0x0a
const STAR = 0x2a
const DOLLAR = 0x24

/** Room for `*<count>\r\n`, which is written last, directly before the first argument. */
const HEAD_BYTES = 16
/** Room for `$<length>\r\n` and the `\r\n` after an argument. */
const FRAME_BYTES = 16
const BUFFER_BYTES = 64 * 1024
/** A buffer that grew beyond this for a large command is not kept. */
const BUFFER_KEPT_BYTES = 1024 * 1024
/** Below this many bytes a loop is faster than a call into the runtime (bench/grpc.ts). */
const LOOP_BYTES_MAX = 24

export class ArgvBuilder {
  /** The command, after `finish` was called. Valid until `begin`. */
  readonly argv = new Argv()
  #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES)
  #position = HEAD_BYTES
  #tooLarge = false

  begin(): void {
    if (this.#buffer.length > BUFFER_KEPT_BYTES) {
      this.#buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES)
    }
    this.argv.reset(0)
    this.#position = HEAD_BYTES
    this.#tooLarge = false
  }

  get count(): number {
    return this.argv.count
  }

  /** The command is over a limit; `finish` returns which one. */
  get isOver(): boolean {
    return this.#tooLarge || this.argv.count > limits.argsMax
  }

  /** Adds the bytes of `source` from `from` to `to`. */
  slice(source: Uint8Array, from: number, to: number): void {
    const length = to - from
    if (!this.#open(length)) return
    const buffer = this.#buffer
    let position = this.#position
    if (length <= LOOP_BYTES_MAX) {
      for (let i = from; i < to; i += 1) {
        buffer[position] = source[i] as number
        position += 1
      }
    } else {
      buffer.set(source.subarray(from, to), position)
      position += length
    }
    this.#close(position)
  }

  bytes(word: Uint8Array): void {
    this.slice(word, 0, word.length)
  }

  /** Adds `text`, in UTF-8. */
  text(text: string): void {
    const ascii = text.length <= LOOP_BYTES_MAX
    const length = ascii ? text.length : Buffer.byteLength(text)
    if (!this.#open(length)) return
    const start = this.#position
    if (ascii) {
      for (let i = 0; i < length; i += 1) {
        const unit = text.charCodeAt(i)
        if (unit > 0x7f) {
          this.#rewrite(text)
          return
        }
        this.#buffer[start + i] = unit
      }
    } else {
      this.#buffer.write(text, start, length, 'utf8')
    }
    this.#close(start + length)
  }

  /** Adds several arguments, numbers in decimal. */
  add(...words: readonly (Uint8Array | string | number | bigint)[]): void {
    for (const word of words) {
      if (typeof word === 'object') this.bytes(word)
      else this.text(String(word))
    }
  }

  /** @returns what is wrong with the command; null: `argv` is complete */
  finish(): string | null {
    const digits = digitsOf(this.argv.count)
    const start = HEAD_BYTES - digits - 3
    if (this.#tooLarge || this.#position - start > limits.commandBytesMax) {
      return `an argument is over ${limits.valueBytesMax} bytes, or the command over ${limits.commandBytesMax}`
    }
    const argv = this.argv
    if (argv.count > limits.argsMax) return `the command has over ${limits.argsMax} args`
    assert(start >= 0, 'the head has room')
    this.#buffer[start] = STAR
    writeDigits(this.#buffer, start + 1, argv.count, digits)
    this.#buffer[HEAD_BYTES - 2] = CR
    this.#buffer[HEAD_BYTES - 1] = LF
    argv.buffer = this.#buffer
    argv.start = start
    argv.end = this.#position
    return null
  }

  /** Writes the head of an argument of `length` bytes. @returns false when it is over a limit */
  #open(length: number): boolean {
    if (this.#tooLarge) return false
    const needed = this.#position + length + FRAME_BYTES
    if (length > limits.valueBytesMax || needed > limits.commandBytesMax + FRAME_BYTES * 2) {
      this.#tooLarge = true
      return false
    }
    if (needed > this.#buffer.length) this.#grow(needed)
    const digits = digitsOf(length)
    this.#buffer[this.#position] = DOLLAR
    writeDigits(this.#buffer, this.#position + 1, length, digits)
    this.#position += digits + 3
    this.#buffer[this.#position - 2] = CR
    this.#buffer[this.#position - 1] = LF
    return true
  }

  /** Ends the argument that began where `#open` left the position, and ends at `end`. */
  #close(end: number): void {
    const argv = this.argv
    if (argv.bounds.length < (argv.count + 1) * 2) {
      const grown = new Int32Array(argv.bounds.length * 2)
      grown.set(argv.bounds)
      argv.bounds = grown
    }
    argv.push(this.#position, end)
    this.#buffer[end] = CR
    this.#buffer[end + 1] = LF
    this.#position = end + 2
  }

  /** Adds a short text that is not ASCII after all, in place of the head that was written for it. */
  #rewrite(text: string): void {
    const bytes = Buffer.from(text, 'utf8')
    this.#position -= digitsOf(text.length) + 3
    this.bytes(bytes)
  }

  #grow(needed: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, this.#buffer.length * 2))
    this.#buffer.copy(grown, 0, 0, this.#position)
    this.#buffer = grown
  }
}
