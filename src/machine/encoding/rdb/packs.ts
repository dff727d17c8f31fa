// Reads the strings of a Redis dump that hold many words: listpacks, intsets, and the ziplists of Redis 6 and older.
//
//   listpack := u32 bytes, u16 count, ( head, content, length of both ) x count, 0xff
//   ziplist  := u32 bytes, u32 position of the last word, u16 count, ( length before, head, content ) x count, 0xff
//   intset   := u32 width, u32 count, integer x count
//   zipmap   := u8 count, ( length, field, length, u8 unused, value, byte x unused ) ..., 0xff
//
// A count of 65,535 says nothing. The bytes come from clients, so each position is checked.

/** Gets the word in bytes [from, to), which never change. @returns false: the value is invalid */
export type TakeWord = (bytes: Buffer, from: number, to: number) => boolean

/** Gives all words of `bytes` to `take`. @returns false: they are invalid, or one was refused */
export type ReadPack = (bytes: Buffer, take: TakeWord, knowsShortEnds?: boolean) => boolean

/** Gets the words of a pack, which keeps integers in a form of their own. */
type Taker = { readonly word: TakeWord; integer(value: number | bigint): boolean }

/** Gives the word at `at`, which must end before `end`, to `take`. @returns where the next one begins, or -1 */
type ReadWord = (bytes: Buffer, at: number, end: number, take: Taker) => number

export const END = 0xff
export const COUNT_UNKNOWN = 0xffff
export const LISTPACK_HEAD_BYTES = 6

/** Gives integers to `word` as their digits. */
function asWords(word: TakeWord): Taker {
  const integer = (value: number | bigint): boolean => {
    const digits = Buffer.from(String(value), 'latin1')
    return word(digits, 0, digits.length)
  }
  return { word, integer }
}

/** Takes the signed little-endian integer of `width` bytes at `at`. @returns where it ends, or -1 */
function takeInteger(bytes: Buffer, at: number, width: number, end: number, take: Taker): number {
  if (at + width > end) return -1
  const value = width === 8 ? bytes.readBigInt64LE(at) : bytes.readIntLE(at, width)
  return take.integer(value) ? at + width : -1
}

/** Takes the `length` bytes at `at`. @returns where they end, or -1 */
function takeBytes(bytes: Buffer, at: number, length: number, end: number, take: Taker): number {
  return at + length <= end && take.word(bytes, at, at + length) ? at + length : -1
}

function isFramed(bytes: Buffer, headBytes: number): boolean {
  const end = bytes.length - 1
  return end >= headBytes && bytes.readUInt32LE(0) === bytes.length && bytes[end] === END
}

function readPack(bytes: Buffer, headBytes: number, readWord: ReadWord, word: TakeWord): boolean {
  if (!isFramed(bytes, headBytes)) return false
  const end = bytes.length - 1
  const take = asWords(word)
  let count = 0
  let at = headBytes
  for (; at >= 0 && at < end; count += 1) at = readWord(bytes, at, end, take)
  const stated = bytes.readUInt16LE(headBytes - 2)
  return at === end && (stated === count || stated === COUNT_UNKNOWN)
}

/** Widths of the integers with the heads 0xf1 to 0xf4. */
const LISTPACK_WIDTHS = [2, 3, 4, 8]
/**
 * The length at the end of a word has one more byte from each of these on. For a word of just that length the byte is
 * 0, but for 128. Redis 8.8 and Valkey 9.1 leave it out, and neither they nor older servers read the other form.
 */
export const BACK_BOUNDS = [128, 16_383, 2_097_151, 268_435_455]

/** Whether servers disagree about the end of a word that has `length` bytes with its head. */
export function hasTwoEnds(length: number): boolean {
  return length > 128 && BACK_BOUNDS.includes(length)
}

function readListpackContent(bytes: Buffer, at: number, end: number, take: Taker): number {
  const head = bytes[at] as number
  const next = bytes[at + 1] as number
  if (head < 0x80) return take.integer(head) ? at + 1 : -1
  if (head < 0xc0) return takeBytes(bytes, at + 1, head & 0x3f, end, take)
  // A signed integer of 13 bits.
  if (head < 0xe0) return take.integer(((head << 27) | (next << 19)) >> 19) ? at + 2 : -1
  if (head < 0xf0) return takeBytes(bytes, at + 2, ((head & 0x0f) << 8) | next, end, take)
  if (head === 0xf0)
    return at + 5 > end ? -1 : takeBytes(bytes, at + 5, bytes.readUInt32LE(at + 1), end, take)
  const width = LISTPACK_WIDTHS[head - 0xf1]
  return width === undefined ? -1 : takeInteger(bytes, at + 1, width, end, take)
}

function listpackWords(knowsShortEnds: boolean): ReadWord {
  return (bytes, at, end, take) => {
    const back = readListpackContent(bytes, at, end, take)
    if (back < 0) return -1
    let backBytes = 1
    for (const bound of BACK_BOUNDS) if (back - at >= bound) backBytes += 1
    const isShort = knowsShortEnds && hasTwoEnds(back - at) && bytes[back] !== 0
    return back + backBytes - (isShort ? 1 : 0)
  }
}

const readListpackWord = listpackWords(true)
const readLongEndedWord = listpackWords(false)

export const readListpack: ReadPack = (bytes, take, knowsShortEnds = true) =>
  readPack(bytes, LISTPACK_HEAD_BYTES, knowsShortEnds ? readListpackWord : readLongEndedWord, take)

/** Reads the words of a listpack one by one, for packs in which a word says what the next ones mean. */
export class ListpackCursor {
  readonly bytes: Buffer
  /** The current word; null: it is no integer, but bytes [from, to). */
  integer: number | bigint | null = null
  from = 0
  to = 0
  /** Where the next word begins; -1: the pack is invalid. */
  #at: number
  readonly #take: Taker = {
    word: (_bytes, from, to) => {
      this.integer = null
      this.from = from
      this.to = to
      return true
    },
    integer: value => {
      this.integer = value
      return true
    },
  }

  constructor(bytes: Buffer) {
    this.bytes = bytes
    this.#at = isFramed(bytes, LISTPACK_HEAD_BYTES) ? LISTPACK_HEAD_BYTES : -1
  }

  /** Whether all words were read, and were valid. */
  get isAtEnd(): boolean {
    return this.#at >= 0 && this.#at === this.bytes.length - 1
  }

  /** Moves to the next word. @returns false: there is none, and the pack counts as invalid from now on */
  next(): boolean {
    const end = this.bytes.length - 1
    const at = this.#at
    this.#at = at >= 0 && at < end ? readListpackWord(this.bytes, at, end, this.#take) : -1
    return this.#at >= 0
  }

  /** The next word; null: there is none, or it is no integer. */
  nextInteger(): number | bigint | null {
    return this.next() ? this.integer : null
  }
}

const ZIPLIST_WIDTHS: Readonly<Record<number, number>> = {
  192: 2,
  208: 4,
  224: 8,
  240: 3,
  254: 1,
}

const readZiplistWord: ReadWord = (bytes, begin, end, take) => {
  const at = begin + (bytes[begin] === 0xfe ? 5 : 1)
  if (at >= end) return -1
  const head = bytes[at] as number
  if (head < 0x40) return takeBytes(bytes, at + 1, head, end, take)
  if (head < 0x80) return takeBytes(bytes, at + 2, bytes.readUInt16BE(at) & 0x3fff, end, take)
  if (head < 0xc0)
    return at + 5 > end ? -1 : takeBytes(bytes, at + 5, bytes.readUInt32BE(at + 1), end, take)
  const width = ZIPLIST_WIDTHS[head]
  if (width !== undefined) return takeInteger(bytes, at + 1, width, end, take)
  // The heads 0xf1 to 0xfd are the numbers 0 to 12.
  return head > 0xf0 && head < 0xfe && take.integer(head - 0xf1) ? at + 1 : -1
}

export const readZiplist: ReadPack = (bytes, take) => readPack(bytes, 10, readZiplistWord, take)

export const readIntset: ReadPack = (bytes, word) => {
  if (bytes.length < 8) return false
  const width = bytes.readUInt32LE(0)
  if (![2, 4, 8].includes(width) || 8 + width * bytes.readUInt32LE(4) !== bytes.length) return false
  const take = asWords(word)
  let at = 8
  while (at >= 0 && at < bytes.length) at = takeInteger(bytes, at, width, bytes.length, take)
  return at >= 0
}

/** In a zipmap, this byte is followed by a length of 32 bits. As a count, it says nothing. */
const ZIPMAP_LONG = 254

/** The small hashes of Redis 2.4 and older. */
export const readZipmap: ReadPack = (bytes, take) => {
  const end = bytes.length - 1
  let at = 1
  let words = 0
  for (; at < end; words += 1) {
    const head = bytes[at] as number
    const isValue = words % 2 === 1
    const from = at + (head === ZIPMAP_LONG ? 5 : 1) + Number(isValue)
    if (head === END || from > end) return false
    const to = from + (head === ZIPMAP_LONG ? bytes.readUInt32LE(at + 1) : head)
    if (to > end || !take(bytes, from, to)) return false
    at = to + (isValue ? (bytes[from - 1] as number) : 0)
  }
  if (at !== end || bytes[end] !== END || words % 2 === 1) return false
  return (bytes[0] as number) >= ZIPMAP_LONG || bytes[0] === words / 2
}
