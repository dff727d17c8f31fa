// The fields of a small hash as two texts, and the one place where such texts are read and changed.
//
//   fields := u16 (count x 2 + 1 if Redis would use a listpack), word x count
//   values := word x count                               (both in the order of insertion)
//   word   := varint length, bytes
//
// The texts have one character per byte. A text costs 16 bytes besides its content, and a buffer about 200. Texts
// never change, so a cut shares them, and so do hashes that are alike (alike-hashes.ts). A command unpacks them into
// two buffers, works there, and packs what it has changed.

import { Reader, readVarint, varintBytes, varintEnd, writeVarint } from '../../base/bytes.ts'
import { copyBytes, found, type VisitMember } from '../encoding/member-page.ts'

/** Redis' hash-max-listpack-entries and hash-max-listpack-value. */
export const LISTPACK_MAX = 512
const LISTPACK_BYTES_MAX = 64
/** A hash that is no listpack in Redis stays packed up to these bounds. Each change copies its texts. */
const PACKED_MAX = 128
const PACKED_BYTES_MAX = 4096
const HEAD_BYTES = 2
const TEXT_BYTES_MAX = HEAD_BYTES + LISTPACK_MAX * (1 + LISTPACK_BYTES_MAX)

export const NO_FIELDS = '\x01\x00'

/** Number of fields in a text of fields. */
export function countOf(fields: string): number {
  return (fields.charCodeAt(0) >> 1) | (fields.charCodeAt(1) << 7)
}

export function isListpack(fields: string): boolean {
  return (fields.charCodeAt(0) & 1) === 1
}

function hasWords(text: string, from: number, count: number): boolean {
  const reader = new Reader(Buffer.from(text, 'latin1'), from, text.length, true)
  for (let left = count; left > 0; left -= 1) reader.skip(reader.count())
  return text.length <= TEXT_BYTES_MAX && reader.flaw === null && reader.left === 0
}

/** Whether two texts of a snapshot can be unpacked. */
export function arePacked(fields: string, values: string): boolean {
  if (fields.length < HEAD_BYTES) return false
  const count = countOf(fields)
  return count <= LISTPACK_MAX && hasWords(fields, HEAD_BYTES, count) && hasWords(values, 0, count)
}

/** The words of a text that `hasWords` has accepted. */
function wordsOf(text: string, from: number): string[] {
  const reader = new Reader(Buffer.from(text, 'latin1'), from)
  const words: string[] = []
  while (reader.left > 0) words.push(reader.latin1())
  return words
}

/** Whether commands could have made two texts that `arePacked` has accepted. */
export function areSound(fields: string, values: string): boolean {
  const names = wordsOf(fields, HEAD_BYTES)
  const words = names.concat(wordsOf(values, 0))
  const bytes = words.reduce((sum, { length }) => sum + wordBytes(length), HEAD_BYTES)
  if (bytes !== fields.length + values.length || new Set(names).size < names.length) return false
  if (isListpack(fields)) return words.every(({ length }) => length <= LISTPACK_BYTES_MAX)
  return names.length <= PACKED_MAX && bytes <= PACKED_BYTES_MAX
}

/** One text in a buffer. */
class Words {
  readonly bytes = Buffer.allocUnsafeSlow(TEXT_BYTES_MAX)
  used = 0
  /** The text that equals the bytes; null: they have changed. */
  text: string | null = null

  unpack(text: string): void {
    if (text === this.text) return
    this.used = this.bytes.latin1Write(text, 0, text.length)
    this.text = text
  }

  /** Where the word at `at` ends. */
  endOf(at: number): number {
    const first = this.bytes[at] as number
    return first < 0x80 ? at + 1 + first : (readVarint(this.bytes, at) as number) + varintEnd
  }

  /** Where the bytes of the word at `at` begin. A length takes at most two bytes. */
  bodyOf(at: number): number {
    return (this.bytes[at] as number) < 0x80 ? at + 1 : at + 2
  }

  /** Puts the word [from, to) of `source` in the place of the bytes [at, end). */
  put(at: number, end: number, source: Uint8Array, from: number, to: number): void {
    this.resize(end, at + wordBytes(to - from))
    copyBytes(this.bytes, writeVarint(this.bytes, at, to - from), source, from, to)
  }

  /** Moves all bytes from `from` on to `to`. */
  resize(from: number, to: number): void {
    if (from !== to && from < this.used) this.bytes.copyWithin(to, from, this.used)
    this.used += to - from
    this.text = null
  }
}

function wordBytes(length: number): number {
  return varintBytes(length) + length
}

class PackedFields {
  readonly #fields = new Words()
  readonly #values = new Words()
  #count = 0
  #isListpack = true
  /** Positions of the field and the value that `#find` stopped at. */
  #fieldAt = 0
  #valueAt = 0

  /** Makes these texts the ones that the other methods work on. */
  unpack(fields: string, values: string): void {
    this.#fields.unpack(fields)
    this.#values.unpack(values)
    this.#count = countOf(fields)
    this.#isListpack = isListpack(fields)
  }

  packFields(): string {
    const fields = this.#fields
    if (fields.text === null) {
      fields.bytes.writeUInt16LE(this.#count * 2 + (this.#isListpack ? 1 : 0), 0)
      fields.text = fields.bytes.latin1Slice(0, fields.used)
    }
    return fields.text
  }

  packValues(): string {
    const values = this.#values
    values.text ??= values.bytes.latin1Slice(0, values.used)
    return values.text
  }

  /** Stops at the field in bytes [from, to), or behind the last one. @returns whether it exists */
  #find(source: Uint8Array, from: number, to: number): boolean {
    const fields = this.#fields
    const { bytes, used } = fields
    const length = to - from
    let at = HEAD_BYTES
    let index = 0
    for (; at < used; index += 1) {
      const body = fields.bodyOf(at)
      const end = fields.endOf(at)
      if (end - body === length) {
        // From the end: fields often begin alike.
        let k = length - 1
        while (k >= 0 && bytes[body + k] === source[from + k]) k -= 1
        if (k < 0) break
      }
      at = end
    }
    let valueAt = at < used ? 0 : this.#values.used
    for (; at < used && index > 0; index -= 1) valueAt = this.#values.endOf(valueAt)
    this.#fieldAt = at
    this.#valueAt = valueAt
    return at < used
  }

  /** Whether the field exists. Then `found` is its value. */
  get(source: Uint8Array, from: number, to: number): boolean {
    if (!this.#find(source, from, to)) return false
    found.bytes = this.#values.bytes
    found.from = this.#values.bodyOf(this.#valueAt)
    found.to = this.#values.endOf(this.#valueAt)
    return true
  }

  /** Sets a field. @returns false: the hash would be too large, and nothing was changed */
  set(
    source: Uint8Array,
    from: number,
    to: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
  ): boolean {
    const fields = this.#fields
    const values = this.#values
    const isNew = !this.#find(source, from, to)
    const at = this.#valueAt
    const end = isNew ? at : values.endOf(at)
    const count = this.#count + (isNew ? 1 : 0)
    const longest = Math.max(to - from, valueTo - valueFrom)
    if (!this.#isListpack || longest > LISTPACK_BYTES_MAX || count > LISTPACK_MAX) {
      const added = (isNew ? wordBytes(to - from) : at - end) + wordBytes(valueTo - valueFrom)
      if (count > PACKED_MAX || fields.used + values.used + added > PACKED_BYTES_MAX) return false
      if (this.#isListpack) fields.text = null
      this.#isListpack = false
    }
    if (isNew) fields.put(fields.used, fields.used, source, from, to)
    values.put(at, end, value, valueFrom, valueTo)
    this.#count = count
    return true
  }

  /** @returns false: the field did not exist */
  remove(source: Uint8Array, from: number, to: number): boolean {
    if (!this.#find(source, from, to)) return false
    this.#fields.resize(this.#fields.endOf(this.#fieldAt), this.#fieldAt)
    this.#values.resize(this.#values.endOf(this.#valueAt), this.#valueAt)
    this.#count -= 1
    return true
  }

  /** Visits all fields in the order of their insertion. */
  each(visit: VisitMember): void {
    const fields = this.#fields
    const values = this.#values
    for (let at = HEAD_BYTES, valueAt = 0; at < fields.used;) {
      const end = fields.endOf(at)
      const valueEnd = values.endOf(valueAt)
      visit(fields.bytes, fields.bodyOf(at), end, values.bytes, values.bodyOf(valueAt), valueEnd)
      at = end
      valueAt = valueEnd
    }
  }

  /** A function that visits field i. Valid until other texts are unpacked or these change. */
  byIndex(visit: VisitMember): (i: number) => void {
    const all: (readonly [number, number, number, number])[] = []
    this.each((_bytes, from, to, _value, valueFrom, valueTo) => {
      all.push([from, to, valueFrom, valueTo])
    })
    return i => {
      const [from, to, valueFrom, valueTo] = all[i] as (typeof all)[number]
      visit(this.#fields.bytes, from, to, this.#values.bytes, valueFrom, valueTo)
    }
  }
}

/** The only instance: one hash is unpacked at a time. */
export const packed = new PackedFields()
