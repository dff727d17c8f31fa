// The arguments of one command, as offsets into the buffer in which they arrived.
//
// A decoder reuses one Argv for all commands, so a pipelined command allocates no object.
// Copy what must outlive the call: `copy` owns its memory; `bytes` is a view that keeps the
// whole buffer alive.

import { isAscii } from './ascii.ts'

declare global {
  interface Buffer {
    /** The decoder that Node uses for toString('latin1'), without its argument checks. */
    latin1Slice(start?: number, end?: number): string
    /** The encoder behind write(text, 'latin1'). @returns the number of bytes written */
    latin1Write(text: string, offset: number, length: number): number
  }
}

const CASE_BIT = 0x20
const UPPER_A = 0x41
const UPPER_Z = 0x5a
const LOWER_A = 0x61
const LOWER_Z = 0x7a
/** Number of cached keys, a power of two. */
const KEYS_KEPT = 1024
/** Longer keys are not cached. */
const KEY_BYTES_KEPT = 64
/**
 * Keys seen before, by hash. A lookup costs less than decoding, and V8 keeps the hash of a string that maps have seen.
 */
const keys = new Array<string>(KEYS_KEPT).fill('')

/** The heads of short arguments, by length. For these a loop is faster than a call into the runtime. */
const SHORT_HEADS = Array.from({ length: 32 }, (_, length) => `$${length}\r\n`)

const hashWith = (hash: number, byte: number): number => (Math.imul(hash, 31) + byte) | 0
const placeOf = (hash: number): number => (hash ^ (hash >>> 15)) & (KEYS_KEPT - 1)

/** Lets `Argv.key` return this very string for a while, instead of making an equal one. */
export function cacheKey(key: string): void {
  if (key.length > KEY_BYTES_KEPT) return
  let hash = key.length
  for (let k = 0; k < key.length; k += 1) hash = hashWith(hash, key.charCodeAt(k))
  keys[placeOf(hash)] = key
}

export class Argv {
  /** What the offsets point into. */
  buffer: Buffer = EMPTY
  /** Whether the bytes of `buffer` never change, so that they may be copied later. */
  isLasting = false
  /** Number of arguments, the command's name included. */
  count = 0
  /** Argument i is at bounds[2i] to bounds[2i + 1]. */
  bounds = new Int32Array(32)
  /** Where the command, as a RESP array of bulk strings, begins and ends in `buffer`. */
  start = 0
  end = 0
  /** The database in which the command runs (database.ts). */
  database = 0
  /** Argument 1, if `key` was asked for it; null: it was not. */
  #first: string | null = null

  /** Makes an Argv that owns its bytes, in the wire format of log entries. */
  static of(...args: readonly (string | Uint8Array)[]): Argv {
    return Argv.from(args)
  }

  /** Makes an Argv that owns its bytes from a list, which may be too long to spread. */
  static from(args: readonly (string | Uint8Array)[]): Argv {
    const argv = new Argv()
    argv.assign(args)
    return argv
  }

  /** Replaces the arguments by `args`. */
  assign(args: readonly (string | Uint8Array)[]): void {
    const head = `*${args.length}\r\n`
    let position = head.length
    this.reset(args.length)
    for (const word of args) {
      const isPlain =
        typeof word !== 'string' || (word.length < SHORT_HEADS.length && isAscii(word))
      const length = isPlain ? word.length : Buffer.byteLength(word)
      position += SHORT_HEADS[length]?.length ?? String(length).length + 3
      this.push(position, position + length)
      position += length + 2
    }
    const buffer = Buffer.allocUnsafe(position)
    let at = writeAscii(buffer, 0, head)
    for (let i = 0; i < args.length; i += 1) {
      const word = args[i] as string | Uint8Array
      const length = this.length(i)
      at = writeAscii(buffer, at, SHORT_HEADS[length] ?? `$${length}\r\n`)
      if (typeof word !== 'string') buffer.set(word, at)
      else if (length === word.length && length < SHORT_HEADS.length) writeAscii(buffer, at, word)
      else buffer.write(word, at)
      at = writeAscii(buffer, this.to(i), '\r\n')
    }
    this.buffer = buffer
    this.start = 0
    this.end = position
  }

  /** Removes all arguments and makes room for `capacity` new ones. */
  reset(capacity: number): void {
    this.count = 0
    this.#first = null
    if (this.bounds.length < capacity * 2) this.bounds = new Int32Array(capacity * 2)
  }

  /** Adds an argument. There must be room (see `reset`). */
  push(from: number, to: number): void {
    this.bounds[this.count * 2] = from
    this.bounds[this.count * 2 + 1] = to
    this.count += 1
  }

  from(i: number): number {
    return this.bounds[i * 2] as number
  }

  to(i: number): number {
    return this.bounds[i * 2 + 1] as number
  }

  length(i: number): number {
    return this.to(i) - this.from(i)
  }

  /** Argument i as a view into the buffer. */
  bytes(i: number): Buffer {
    return this.buffer.subarray(this.from(i), this.to(i))
  }

  /** Argument i as a string with one character per byte. Maps use keys and names in this form. */
  latin1(i: number): string {
    return this.buffer.latin1Slice(this.from(i), this.to(i))
  }

  /** Argument i as `latin1` returns it, through a cache. For arguments that repeat. */
  key(i: number): string {
    if (i !== 1) return this.#kept(i)
    this.#first ??= this.#kept(1)
    return this.#first
  }

  /** The arguments [from, to) as `key` returns them. */
  keys(from: number, to: number = this.count): string[] {
    const all = new Array<string>(Math.max(0, to - from))
    for (let i = from; i < to; i += 1) all[i - from] = this.key(i)
    return all
  }

  #kept(i: number): string {
    const from = this.from(i)
    const to = this.to(i)
    const length = to - from
    if (length > KEY_BYTES_KEPT) return this.buffer.latin1Slice(from, to)
    const bytes = this.buffer
    let hash = length
    for (let k = from; k < to; k += 1) hash = hashWith(hash, bytes[k] as number)
    const place = placeOf(hash)
    const kept = keys[place] as string
    if (kept.length === length) {
      let k = 0
      while (k < length && kept.charCodeAt(k) === bytes[from + k]) k += 1
      if (k === length) return kept
    }
    const key = bytes.latin1Slice(from, to)
    keys[place] = key
    return key
  }

  /** Whether argument i equals `upper` (ASCII capitals, digits and signs), ignoring case. */
  is(i: number, upper: string): boolean {
    const from = this.from(i)
    if (this.to(i) - from !== upper.length) return false
    for (let k = 0; k < upper.length; k += 1) {
      let byte = this.buffer[from + k] as number
      if (byte >= LOWER_A && byte <= LOWER_Z) byte -= CASE_BIT
      if (byte !== upper.charCodeAt(k)) return false
    }
    return true
  }

  /** Argument i in capitals. For names of commands and options, not for data. */
  upper(i: number): string {
    return this.latin1(i).toUpperCase()
  }

  /** Whether `other` has the same bytes and database. */
  equals(other: Argv): boolean {
    const length = this.end - this.start
    if (other.end - other.start !== length || other.database !== this.database) return false
    for (let k = 0; k < length; k += 1)
      if (this.buffer[this.start + k] !== other.buffer[other.start + k]) return false
    return true
  }

  /** A copy that owns its offsets and bytes, for a command that has to wait. */
  copy(): Argv {
    const copy = new Argv()
    copy.reset(this.count)
    for (let i = 0; i < this.count; i += 1)
      copy.push(this.from(i) - this.start, this.to(i) - this.start)
    // A buffer from Node's pool would keep 64 KiB alive while the command waits.
    copy.buffer = Buffer.allocUnsafeSlow(this.end - this.start)
    this.buffer.copy(copy.buffer, 0, this.start, this.end)
    copy.start = 0
    copy.end = this.end - this.start
    copy.database = this.database
    return copy
  }
}

const EMPTY = Buffer.alloc(0)
/** @returns the position after it */
function writeAscii(buffer: Buffer, at: number, text: string): number {
  for (let i = 0; i < text.length; i += 1) buffer[at + i] = text.charCodeAt(i)
  return at + text.length
}

/** Converts an ASCII capital to lower case. */
export function lowerByte(byte: number): number {
  return byte >= UPPER_A && byte <= UPPER_Z ? byte + CASE_BIT : byte
}
