// Glob patterns, as in KEYS and SCAN MATCH. They match as Redis' stringmatchlen does.
//
//   *  any run   ?  any one   [abc] [^a] [a-c]  one of a class   \x  x itself
//
// A pattern is parsed once into the pieces between its `*`. The text must begin with the first piece
// and end with the last one. The others are searched from left to right, each once, so the time is
// linear in the length of the text (glob-piece.ts). A long piece makes each character costly, though, so
// callers with large or many texts bring a budget.
//
// Pattern and text have one character per byte (latin1). A class that is not closed extends to the
// end of the pattern.

import { limits } from '../base/limits.ts'
import { type CharClass, CODES, GAVE_UP, type MatchBudget, Piece, UNLIMITED } from './glob-piece.ts'
import { type ErrorReply, failAtLimit } from './replies/reply.ts'

export const patternTooLong = failAtLimit(
  `ERR pattern is longer than ${limits.patternBytesMax} bytes`,
)

export const matchingTooLong = failAtLimit(
  'ERR matching the pattern takes too long: use a shorter pattern, or ask for less at a time',
)

const keyPatternTooLong = failAtLimit(
  `ERR pattern is longer than ${limits.keyPatternBytesMax} bytes`,
)
const pieceTooLong = failAtLimit(
  `ERR pattern has more than ${limits.patternBytesMax} places between two *`,
)

const STAR = 0x2a
const QUESTION = 0x3f
const OPEN = 0x5b
const CLOSE = 0x5d
const BACKSLASH = 0x5c
const CARET = 0x5e
const DASH = 0x2d

const GLOB_BYTES = 512
const PLACE_BYTES = 16
/** What stands between two `*`. */
const PIECE_BYTES = 256
/** The codes that a place takes, and the masks of its piece while it is searched. */
const CLASS_BYTES = 1536

// Approximate nanoseconds.
/** What each text may take of its own, so that a budget does not limit the number of ordinary ones. */
const FREE_WORK = 1_000
/** To read a byte of a pattern, and of one that may have classes and need masks. */
const READ = 30
const READ_WILD = 2_000

/**
 * Most runs of `*` that Redis follows. A run at the end of the pattern does not count. A pattern with
 * more runs matches nothing.
 */
const RUNS_MAX = 1000

function fold(code: number): number {
  return code >= 0x41 && code <= 0x5a ? code + 0x20 : code
}

const ANY: CharClass = new Uint8Array(CODES).fill(1)

/** Parses a pattern place by place. */
class Reader {
  readonly #pattern: string
  readonly #ignoresCase: boolean
  at = 0

  constructor(pattern: string, ignoresCase: boolean) {
    this.#pattern = pattern
    this.#ignoresCase = ignoresCase
  }

  #code(i: number): number {
    const code = this.#pattern.charCodeAt(i)
    return this.#ignoresCase ? fold(code) : code
  }

  next(): number | CharClass {
    const pattern = this.#pattern
    const code = pattern.charCodeAt(this.at)
    this.at += 1
    if (code === QUESTION) return ANY
    if (code === OPEN) return this.#class()
    if (code === BACKSLASH && this.at < pattern.length) this.at += 1
    return this.#code(this.at - 1)
  }

  #class(): CharClass {
    const pattern = this.#pattern
    const place = new Uint8Array(CODES)
    const negated = pattern.charCodeAt(this.at) === CARET
    if (negated) this.at += 1
    while (this.at < pattern.length && pattern.charCodeAt(this.at) !== CLOSE) {
      const left = pattern.length - this.at
      if (pattern.charCodeAt(this.at) === BACKSLASH && left >= 2) {
        place[this.#code(this.at + 1)] = 1
        this.at += 2
      } else if (left >= 3 && pattern.charCodeAt(this.at + 1) === DASH) {
        this.#range(place)
        this.at += 3
      } else {
        place[this.#code(this.at)] = 1
        this.at += 1
      }
    }
    this.at += 1
    return negated ? place.map(taken => 1 - taken) : place
  }

  /**
   * Redis compares signed bytes, and orders the ends before it folds their case: without case,
   * `[a-Z]` matches nothing.
   */
  #range(place: CharClass): void {
    const one = signed(this.#pattern.charCodeAt(this.at))
    const other = signed(this.#pattern.charCodeAt(this.at + 2))
    let low = Math.min(one, other)
    let high = Math.max(one, other)
    if (this.#ignoresCase) {
      low = fold(low)
      high = fold(high)
    }
    for (let code = low; code <= high; code += 1) place[code & (CODES - 1)] = 1
  }
}

function signed(code: number): number {
  return code < CODES / 2 ? code : code - CODES
}

/** Parses a client's pattern. @returns an error if it is too long */
export function readGlob(pattern: string): Glob | ErrorReply {
  if (pattern.length > limits.keyPatternBytesMax) return keyPatternTooLong
  const glob = new Glob(pattern)
  return glob.longestPiece > limits.patternBytesMax ? pieceTooLong : glob
}

/** Bytes that a pattern takes once it is read and was matched, about: a kilobyte of text may take a hundred. */
export function globBytes(pattern: string): number {
  let bytes = GLOB_BYTES + pattern.length * PLACE_BYTES
  for (let i = 0; i < pattern.length; i += 1) {
    const code = pattern.charCodeAt(i)
    if (code === STAR) bytes += PIECE_BYTES
    else if (code === OPEN || code === QUESTION) bytes += CLASS_BYTES
  }
  return bytes
}

/** Nanoseconds that reading a pattern and its first match may take. */
export function globWork(pattern: Buffer): number {
  return pattern.length * (pattern.includes(OPEN) || pattern.includes(QUESTION) ? READ_WILD : READ)
}

export class Glob {
  readonly #ignoresCase: boolean
  readonly #isEmpty: boolean
  /** One more than the runs of `*`. */
  readonly #pieces: readonly Piece[]
  /** The length of the shortest text that can match. */
  readonly #least: number
  readonly #matchesNothing: boolean
  readonly #compareWork: number
  readonly #searchWork: number

  constructor(pattern: string, ignoresCase = false) {
    this.#ignoresCase = ignoresCase
    this.#isEmpty = pattern.length === 0
    const pieces: Piece[] = []
    let places: (number | CharClass)[] = []
    const reader = new Reader(pattern, ignoresCase)
    while (reader.at < pattern.length) {
      if (pattern.charCodeAt(reader.at) !== STAR) {
        places.push(reader.next())
        continue
      }
      while (pattern.charCodeAt(reader.at) === STAR) reader.at += 1
      pieces.push(new Piece(places))
      places = []
    }
    pieces.push(new Piece(places))
    this.#pieces = pieces
    this.#least = pieces.reduce((sum, { length }) => sum + length, 0)
    const runs = pieces.length - 1
    this.#matchesNothing = (places.length === 0 ? runs - 1 : runs) > RUNS_MAX
    const ends = runs === 0 ? pieces : [pieces[0] as Piece, pieces[runs] as Piece]
    this.#compareWork = ends.reduce((sum, { compareWork }) => sum + compareWork, 0)
    this.#searchWork = pieces
      .slice(1, -1)
      .reduce((most, { searchWork }) => Math.max(most, searchWork), 0)
  }

  /** Nanoseconds that `matches` may take for a text of `length` characters. */
  work(length: number): number {
    return length < this.#least ? 0 : this.#compareWork + length * this.#searchWork
  }

  /** Most places between two `*`. */
  get longestPiece(): number {
    return this.#pieces.reduce((most, { length }) => Math.max(most, length), 0)
  }

  /** For texts that are short, or whose time the caller counts. */
  matches(whole: string): boolean {
    return this.#matches(whole, UNLIMITED) === true
  }

  /** Takes from `budget` what matching needs beyond FREE_WORK. @returns null: it is spent before the answer is known */
  matchesWithin(whole: string, budget: MatchBudget): boolean | null {
    const before = budget.matchLeft
    budget.matchLeft = Math.max(before, 0) + FREE_WORK
    const matches = this.#matches(whole, budget)
    budget.matchLeft = Math.min(budget.matchLeft, before)
    return matches
  }

  #matches(whole: string, budget: MatchBudget): boolean | null {
    // As in Redis, `*` does not match the empty text here. KEYS and SCAN handle a lone `*` themselves.
    if (whole.length === 0) return this.#isEmpty
    if (whole.length < this.#least || this.#matchesNothing) return false
    const text = this.#ignoresCase ? folded(whole) : whole
    const pieces = this.#pieces
    const first = pieces[0] as Piece
    const last = pieces[pieces.length - 1] as Piece
    if (pieces.length === 1) return text.length === first.length && first.isAt(text, 0)
    const end = text.length - last.length
    if (!first.isAt(text, 0) || !last.isAt(text, end)) return false
    let from = first.length
    for (let i = 1; i < pieces.length - 1; i += 1) {
      const piece = pieces[i] as Piece
      const found = piece.find(text, from, budget)
      if (found === GAVE_UP) return null
      if (found < 0) return false
      from = found + piece.length
      if (from > end) return false
    }
    return true
  }
}

/** In lower case. Folds only ASCII letters, as Redis does. */
export function folded(text: string): string {
  return text.replace(/[A-Z]+/g, capitals => capitals.toLowerCase())
}
