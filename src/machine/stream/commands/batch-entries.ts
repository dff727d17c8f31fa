// The entries of XADDMANY, which come as words or packed into one word (docs/reference/batches.md).
//
//   packed := ( names | entry ) ...            it begins with names
//   names  := varint count, count x word       they hold for the entries up to the next names
//   entry  := 0, a word for each name
//   word   := varint length, bytes
//
// A packed entry has the bytes that it has in a block (block.ts), so it is stored with one copy.

import { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import { parseInteger } from '../../integers.ts'
import { digitsOf } from '../../list/element.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import type { PackedRun } from '../block.ts'

/** A length has at most four bytes, which is more than any word needs. */
const LENGTH_SHIFT_MAX = 21
/** What a word takes in a command besides its bytes and the digits of its length. */
const WORD_FRAME_BYTES = 5

const BAD_LENGTH = 'is cut off, or its length is not a varint in its shortest form'

const tooLarge = fail(
  `ERR with the names of each entry, the batch has over ${limits.commandBytesMax} bytes or ${limits.argsMax} words. None was added`,
)

/** Visits the entries of a batch that `measureEntries` has accepted. */
export interface BatchEntries {
  /** The batch's words up to its ID, and from `firstField` on the fields of the current entry. */
  readonly entry: Argv
  readonly firstField: number
  next(): void
  /** Makes `entry` as long as the XADD of the current entry would be. The limit of a recurring entry goes by that. */
  measure(): void
}

/** Word i as a number from 1 to `max`, or else 0. */
export function numberAt(argv: Argv, i: number, max: number): number {
  const value = i < argv.count ? parseInteger(argv, i) : null
  return typeof value === 'number' && value >= 1 && value <= max ? value : 0
}

function isPacked(argv: Argv, at: number): boolean {
  return argv.count === at + 2 && argv.is(at, 'PACKED')
}

/** @param at the word after the ID */
export function entriesOf(argv: Argv, at: number): BatchEntries {
  return isPacked(argv, at) ? new PackedEntries(argv, at) : new WordEntries(argv, at)
}

/** Checks that `count` entries follow from word `at` on. @returns the bytes that packing has saved on names */
export function measureEntries(argv: Argv, at: number, count: number): number | ErrorReply {
  if (isPacked(argv, at)) return measurePacked(argv, at + 1, count)
  let next = at
  for (let number = 1; number <= count; number += 1) {
    const pairs = numberAt(argv, next, (argv.count - next - 1) / 2)
    if (pairs === 0) return badWords(number, count)
    next += 1 + 2 * pairs
  }
  if (next === argv.count) return 0
  return fail(`ERR the batch has words after its entry ${count}, which is the last. None was added`)
}

function badWords(number: number, count: number): ErrorReply {
  // A first entry that looks wrong is often an option in the wrong place, or the sign of a missing ID.
  const order =
    number === 1 ? ' The order is options, an ID such as *, and then the entries or PACKED.' : ''
  return fail(
    `ERR entry ${number} of ${count} must be a number above 0 and as many fields with their values.${order} None was added`,
  )
}

function measurePacked(argv: Argv, word: number, count: number): number | ErrorReply {
  const bytes = argv.buffer
  const end = argv.to(word)
  let at = argv.from(word)
  let pairs = 0
  let namesBytes = 0
  let saved = 0
  let words = 0
  for (let number = 1; number <= count; number += 1) {
    if (at === end) return badlyPacked(number, count, 'the bytes end before it')
    if (bytes[at] !== 0) {
      const from = at
      pairs = checkedLength(bytes, at, end)
      at = pairs < 0 ? -1 : skipWords(bytes, lengthEnd, end, pairs)
      if (at < 0) return badlyPacked(number, count, `one of its names ${BAD_LENGTH}`)
      if (at === end || bytes[at] !== 0)
        return badlyPacked(number, count, 'a zero byte must follow its names')
      namesBytes = at - from
    } else if (pairs === 0)
      return badlyPacked(number, count, 'the names of its fields must come first')
    else saved += namesBytes
    at = skipWords(bytes, at + 1, end, pairs)
    if (at < 0) return badlyPacked(number, count, `one of its values ${BAD_LENGTH}`)
    words += 2 * pairs
  }
  if (at < end)
    return fail(
      `ERR the batch has bytes after its entry ${count}, which is the last. None was added`,
    )
  const fits = words <= limits.argsMax && saved + argv.length(word) <= limits.commandBytesMax
  return fits ? saved : tooLarge
}

function badlyPacked(number: number, count: number, cause: string): ErrorReply {
  return fail(`ERR entry ${number} of ${count} is not packed well: ${cause}. None was added`)
}

/** The position after the last `checkedLength`. */
let lengthEnd = 0

/** @returns -1: the varint passes `end`, or is longer than its value needs, which a block's never is */
function checkedLength(bytes: Buffer, from: number, end: number): number {
  let value = 0
  for (let at = from, shift = 0; at < end && shift <= LENGTH_SHIFT_MAX; at += 1, shift += 7) {
    const byte = bytes[at] as number
    value |= (byte & 0x7f) << shift
    lengthEnd = at + 1
    if (byte < 0x80) return byte === 0 && shift > 0 ? -1 : value
  }
  return -1
}

/** @returns the position after the words; -1: they are malformed */
function skipWords(bytes: Buffer, from: number, end: number, count: number): number {
  let at = from
  for (let left = count; left > 0; left -= 1) {
    const length = checkedLength(bytes, at, end)
    at = lengthEnd + length
    if (length < 0 || at > end) return -1
  }
  return at
}

function viewOf({ buffer, bounds, start, database }: Argv): Argv {
  return Object.assign(new Argv(), { buffer, bounds, start, database })
}

class WordEntries implements BatchEntries {
  readonly entry: Argv
  firstField = 0

  constructor(argv: Argv, at: number) {
    this.entry = viewOf(argv)
    this.entry.count = at
  }

  /** XADD takes all words up to the end for fields, so the view ends with the entry. */
  next(): void {
    const { entry } = this
    this.firstField = entry.count + 1
    entry.count = this.firstField + 2 * (parseInteger(entry, entry.count) as number)
  }

  measure(): void {
    const { entry } = this
    entry.end = entry.to(entry.count - 1) + 2
  }
}

export class PackedEntries implements BatchEntries, PackedRun {
  readonly entry: Argv
  readonly firstField: number
  position: number
  readonly end: number
  #entryAt = 0

  constructor(argv: Argv, at: number) {
    this.entry = viewOf(argv)
    this.entry.bounds = argv.bounds.slice(0, 2 * at)
    this.firstField = at
    this.position = argv.from(at + 1)
    this.end = argv.to(at + 1)
  }

  next(): void {
    const { entry, firstField } = this
    if (entry.buffer[this.position] !== 0) this.#takeNames()
    this.#entryAt = this.position
    this.position += 1
    this.#takeWords(firstField + 1)
  }

  measure(): void {
    const { entry, firstField } = this
    let bytes = -digitsOf(entry.length(firstField)) - 3
    for (let i = firstField; i < entry.count; i += 1)
      bytes += entry.length(i) + digitsOf(entry.length(i)) + WORD_FRAME_BYTES
    entry.end = entry.from(firstField) + bytes
  }

  /** The run that has only the current entry. */
  current(): PackedRun {
    const { entry, firstField } = this
    return { entry, firstField, position: this.#entryAt, end: this.position }
  }

  /** Visits word `word` of up to `most` entries after the current one, as long as they have its names. */
  lookAhead(word: number, most: number, visit: (from: number, to: number) => void): void {
    const { buffer, count } = this.entry
    for (
      let at = this.position, left = most;
      left > 0 && at < this.end && buffer[at] === 0;
      left -= 1
    ) {
      at += 1
      for (let i = this.firstField + 1; i < count; i += 2) {
        const length = checkedLength(buffer, at, this.end)
        at = lengthEnd + length
        if (i === word) visit(at - length, at)
      }
    }
  }

  #takeNames(): void {
    const { entry, firstField } = this
    entry.count = firstField + 2 * checkedLength(entry.buffer, this.position, this.end)
    this.position = lengthEnd
    if (entry.bounds.length < 2 * entry.count) {
      const grown = new Int32Array(2 * entry.count)
      grown.set(entry.bounds)
      entry.bounds = grown
    }
    this.#takeWords(firstField)
  }

  /** Points every second word of the entry, from word `first` on, at the words that follow. */
  #takeWords(first: number): void {
    const { buffer, bounds, count } = this.entry
    for (let i = first; i < count; i += 2) {
      const length = checkedLength(buffer, this.position, this.end)
      this.position = lengthEnd + length
      bounds[2 * i] = lengthEnd
      bounds[2 * i + 1] = this.position
    }
  }
}
