// Finds the part of a glob pattern between two `*` in a text.
//
// A piece without wildcards is found by the engine's own search, or if it is long by that of Knuth, Morris and Pratt.
// Any other piece is tried at each position, first at the place that failed last, which mostly fails again. If that
// takes too many comparisons, the bitap algorithm goes on with 32 places per step (Baeza-Yates and Gonnet, "A New
// Approach to Text Searching", 1992).
//
// Replicas give up at the same point, so what a search takes from its budget is part of the cluster version.

export const CODES = 256
const WORD_BITS = 32
/** The engine's search is linear up to this length. For a longer text to find, it may compare all of it everywhere. */
const NATIVE_MAX = 250
/** Comparisons that trying each position may take at first: as long as making the masks of bitap for each place. */
const TRIES_A_PLACE = CODES

// Approximate nanoseconds.
/** To compare a character of plain text, and to search one. */
const COMPARED = 0.1
const SEARCHED = 1
/** The same with wildcards, for a place or for 32 of them. */
const WILD = 3

/** Per character code: 1 if one place of a piece matches it. */
export type CharClass = Uint8Array

/** Approximate nanoseconds that searches may still take; negative: one has given up. */
export type MatchBudget = { matchLeft: number }

export const UNLIMITED: MatchBudget = { matchLeft: Number.POSITIVE_INFINITY }
const NOT_FOUND = -1
export const GAVE_UP = -2

function fits(place: number | CharClass, code: number): boolean {
  return typeof place === 'number' ? place === code : place[code] === 1
}

export class Piece {
  readonly #places: readonly (number | CharClass)[]
  /** The piece as text if it has no wildcards; else null. */
  readonly #text: string | null

  constructor(places: readonly (number | CharClass)[]) {
    this.#places = places
    const isPlain = places.every(place => typeof place === 'number')
    this.#text = isPlain ? Buffer.from(places as number[]).latin1Slice() : null
  }

  get length(): number {
    return this.#places.length
  }

  /** Nanoseconds of `isAt`. */
  get compareWork(): number {
    return this.length * (this.#text === null ? WILD : COMPARED)
  }

  /** Nanoseconds of `find` at worst, for each character of the text. */
  get searchWork(): number {
    return this.#text === null ? WILD * Math.ceil(this.length / WORD_BITS) : SEARCHED
  }

  isAt(text: string, from: number): boolean {
    if (this.#text !== null) return text.startsWith(this.#text, from)
    return this.#misfit(text, from) < 0
  }

  /** The first place that does not fit if the piece begins at `from`, or -1. */
  #misfit(text: string, from: number): number {
    const places = this.#places
    for (let i = 0; i < places.length; i += 1)
      if (!fits(places[i] as number | CharClass, text.charCodeAt(from + i))) return i
    return -1
  }

  /** Its first position in `text` from `from` on, or a negative number: GAVE_UP if the budget is spent. */
  find(text: string, from: number, budget: MatchBudget): number {
    const piece = this.#text
    if (piece === null) return this.#tryEach(text, from, budget)
    if (piece.length > NATIVE_MAX)
      return within(text, from, WILD, budget, part => findPlain(part, from, piece), piece.length)
    if (budget.matchLeft < text.length * SEARCHED)
      return within(text, from, SEARCHED, budget, part => part.indexOf(piece, from), piece.length)
    const found = text.indexOf(piece, from)
    budget.matchLeft -= ((found < 0 ? text.length : found + piece.length) - from) * SEARCHED
    return found
  }

  #tryEach(text: string, from: number, budget: MatchBudget): number {
    const places = this.#places
    const { length } = places
    const most = budget.matchLeft / WILD
    /** Comparisons beyond the one at each position. */
    let more = 0
    let failed = length - 1
    let at = from
    let found = NOT_FOUND
    for (const last = text.length - length; at <= last && at - from + more <= most; at += 1) {
      if (!fits(places[failed] as number | CharClass, text.charCodeAt(at + failed))) continue
      failed = this.#misfit(text, at)
      more += failed < 0 ? length : failed + 1
      if (failed < 0) found = at
      if (failed < 0 || more > length * TRIES_A_PLACE + at - from) break
    }
    budget.matchLeft -= (at - from + more) * WILD
    if (found >= 0 || at > text.length - length) return found
    if (budget.matchLeft < 0) return GAVE_UP
    const masks = masksOf(places)
    const search = (part: string): number => findByMasks(part, at, masks, length)
    return within(text, at, this.searchWork, budget, search, length)
  }
}

/** Lets `search` find a piece of `length` in as much of `text` as the budget pays for, at `work` a character. */
function within(
  text: string,
  from: number,
  work: number,
  budget: MatchBudget,
  search: (part: string) => number,
  length: number,
): number {
  const end = Math.min(text.length, from + Math.floor(Math.max(0, budget.matchLeft) / work))
  const found = search(text.slice(0, end))
  const hasGivenUp = found < 0 && end < text.length
  budget.matchLeft -= ((found < 0 ? end : found + length) - from + Number(hasGivenUp)) * work
  return hasGivenUp ? GAVE_UP : found
}

function findPlain(text: string, from: number, piece: string): number {
  if (text.length - from < piece.length) return NOT_FOUND
  // For each beginning of the piece: the longest shorter beginning with which it ends.
  const borders = new Int32Array(piece.length + 1)
  const after = (known: number, code: number): number => {
    let fitting = known
    while (fitting > 0 && piece.charCodeAt(fitting) !== code) fitting = borders[fitting] as number
    return piece.charCodeAt(fitting) === code ? fitting + 1 : 0
  }
  for (let i = 1; i < piece.length; i += 1)
    borders[i + 1] = after(borders[i] as number, piece.charCodeAt(i))
  for (let t = from, fitting = 0; t < text.length; t += 1) {
    fitting = after(fitting, text.charCodeAt(t))
    if (fitting === piece.length) return t + 1 - fitting
  }
  return NOT_FOUND
}

/** By code, then by word: a bit per place that matches the code. */
function masksOf(places: readonly (number | CharClass)[]): Int32Array {
  const words = Math.ceil(places.length / WORD_BITS)
  const masks = new Int32Array(CODES * words)
  for (const [i, place] of places.entries())
    for (let code = 0; code < CODES; code += 1) {
      const at = code * words + Math.floor(i / WORD_BITS)
      if (fits(place, code)) masks[at] = (masks[at] as number) | (1 << (i % WORD_BITS))
    }
  return masks
}

/** Bit i of `fitting`: the text so far ends with the first i + 1 places. */
function findByMasks(text: string, from: number, masks: Int32Array, length: number): number {
  const words = masks.length / CODES
  const last = 1 << ((length - 1) % WORD_BITS)
  const fitting = new Int32Array(words)
  for (let t = from; t < text.length; t += 1) {
    const row = text.charCodeAt(t) * words
    let carry = 1
    for (let w = 0; w < words; w += 1) {
      const before = fitting[w] as number
      fitting[w] = ((before << 1) | carry) & (masks[row + w] as number)
      carry = before >>> (WORD_BITS - 1)
    }
    if (((fitting[words - 1] as number) & last) !== 0) return t + 1 - length
  }
  return NOT_FOUND
}
