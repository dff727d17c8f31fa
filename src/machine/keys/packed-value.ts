// A small value as bytes in a page of keys (key-page.ts). These bytes are in no file and no message.
//
//   TEXT        := the string
//   NUMBER      := f64
//   SORTED_SET  := u16 count of members, entries                  (machine/zset/sorted-set.ts)
//   HASH        := u16 length of the fields, fields, values       (machine/hash/packed-fields.ts)
//   ALIKE_HASH  := values; the page refers to the shared fields   (machine/hash/alike-hashes.ts)
//
// A value that is unpacked is the same as before in all that a command can see.

import { type HashSample, sharedFields } from '../hash/alike-hashes.ts'
import { Hash } from '../hash/hash.ts'
import { Text } from '../string/text.ts'
import { SortedSet } from '../zset/sorted-set.ts'
import type { Value, ValueType } from './value.ts'

export const TEXT = 0
const NUMBER = 1
const SORTED_SET = 2
const HASH = 3
const ALIKE_HASH = 4
const TYPES: readonly ValueType[] = ['string', 'string', 'zset', 'hash', 'hash']

/** Each use of a packed value copies it twice. Beside a larger value, its objects take little memory. */
const PACKED_BYTES_MAX = 1024
const NUMBER_BYTES = 8
const HEAD_BYTES = 2
/** A loop copies shorter texts faster than a call into Node.js. */
const LOOP_BYTES = 24

/** What a packed hash has in common with others. */
export type SharedFields = string | HashSample | null

/** Writes `text` (latin1) at `at`. @returns the position after it */
export function writeText(bytes: Buffer, at: number, text: string): number {
  const { length } = text
  if (length >= LOOP_BYTES) bytes.latin1Write(text, at, length)
  else for (let i = 0; i < length; i += 1) bytes[at + i] = text.charCodeAt(i)
  return at + length
}

class Packer {
  /** One of the forms above, below 8. */
  form = TEXT
  /** Bytes that `write` writes. */
  size = 0
  shared: SharedFields = null
  #number = 0
  #fields = ''
  #text = ''

  /** Makes `value` the one that the fields describe and `write` writes. @returns false: it cannot be packed */
  take(value: Value): boolean {
    this.shared = null
    if (value instanceof Text) return this.#takeText(value)
    if (value instanceof Hash) return this.#takeHash(value)
    if (!(value instanceof SortedSet)) return false
    const { entries } = value
    this.#number = value.size
    return entries !== null && this.#set(SORTED_SET, HEAD_BYTES, entries)
  }

  #takeText({ content }: Text): boolean {
    if (typeof content === 'string') return this.#set(TEXT, 0, content)
    if (typeof content !== 'number') return false
    this.#number = content
    return this.#set(NUMBER, NUMBER_BYTES, '')
  }

  #takeHash({ keptFields, keptValues }: Hash): boolean {
    if (keptValues === null) return false
    this.shared = sharedFields(keptFields)
    if (this.shared !== null) return this.#set(ALIKE_HASH, 0, keptValues)
    this.#fields = keptFields as string
    return this.#set(HASH, HEAD_BYTES + this.#fields.length, keptValues)
  }

  #set(form: number, headBytes: number, text: string): boolean {
    this.form = form
    this.size = headBytes + text.length
    this.#text = text
    return this.size <= PACKED_BYTES_MAX
  }

  write(bytes: Buffer, at: number): void {
    const { form } = this
    if (form === NUMBER) bytes.writeDoubleLE(this.#number, at)
    else if (form === SORTED_SET) bytes.writeUInt16LE(this.#number, at)
    else if (form === HASH)
      writeText(bytes, bytes.writeUInt16LE(this.#fields.length, at), this.#fields)
    writeText(bytes, at + this.size - this.#text.length, this.#text)
  }
}

/** The only instance: one value is packed at a time. */
export const packer = new Packer()

/** The value that `packer` wrote to the bytes [from, to), with its own memory. */
export function unpack(
  form: number,
  shared: SharedFields,
  bytes: Buffer,
  from: number,
  to: number,
): Value {
  if (form === TEXT) return new Text(bytes.latin1Slice(from, to))
  if (form === NUMBER) return new Text(bytes.readDoubleLE(from))
  if (form === ALIKE_HASH)
    return new Hash(shared as string | HashSample, bytes.latin1Slice(from, to))
  const head = bytes.readUInt16LE(from)
  const body = from + HEAD_BYTES
  if (form === SORTED_SET) return new SortedSet(bytes.latin1Slice(body, to), head)
  return new Hash(bytes.latin1Slice(body, body + head), bytes.latin1Slice(body + head, to))
}

export function typeOf(form: number): ValueType {
  return TYPES[form] as ValueType
}
