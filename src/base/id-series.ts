// A series is consecutive stream IDs with the same time, such as `5-0`, `5-1` and `5-2`. The entries of a batch get
// such IDs, so they can be delivered and acknowledged in one step (decision 56).

/** `ms` and `seq` are its first ID. */
export type IdSeries = { readonly ms: number; readonly seq: number; readonly count: number }

/** No ID of a series reaches this sequence, so its rows differ in a single word. */
export const SERIES_SEQ_END = 2 ** 30
/** Fewer entries are quicker to handle one by one. */
export const SERIES_MIN = 4
/** The most IDs that the series of one XACK stand for. It bounds the time of a command of a few bytes. */
export const SERIES_IDS_MAX = 10_000

const ZERO = 0x30
/** No exact number has more digits. */
const DIGITS_MAX = 16

/** The ID number `i` of `series`, counted from 0. */
export function idIn({ ms, seq }: IdSeries, i: number): { ms: number; seq: number } {
  return { ms, seq: seq + i }
}

/** The series that has only the ID `text`. Null: that is no full ID, or too large for a series. */
export function seriesOfOne(text: string): IdSeries | null {
  const dash = text.indexOf('-')
  const ms = numberIn(text, 0, dash)
  const seq = numberIn(text, dash + 1, text.length)
  return ms >= 0 && seq >= 0 && seq < SERIES_SEQ_END ? { ms, seq, count: 1 } : null
}

/** @returns -1: the characters are no exact number */
function numberIn(text: string, from: number, to: number): number {
  if (to <= from || to - from > DIGITS_MAX) return -1
  let value = 0
  for (let i = from; i < to; i += 1) {
    const digit = text.charCodeAt(i) - ZERO
    if (digit < 0 || digit > 9) return -1
    value = value * 10 + digit
  }
  return value <= Number.MAX_SAFE_INTEGER ? value : -1
}

/** Gathers IDs into series, and keeps their order. */
export class FoldedIds {
  /** The first ID of each series. */
  readonly ids: string[] = []
  readonly counts: number[] = []
  #ms = -1
  #nextSeq = -1

  /** Adds `id`, and the `count - 1` IDs after it. @param first `id` as numbers, if the caller has them */
  add(id: string, count = 1, first: IdSeries | null = seriesOfOne(id)): void {
    const { counts } = this
    if (first?.ms === this.#ms && first.seq === this.#nextSeq)
      counts[counts.length - 1] = (counts[counts.length - 1] as number) + count
    else {
      this.ids.push(id)
      counts.push(count)
    }
    this.#ms = first?.ms ?? -1
    this.#nextSeq = (first?.seq ?? 0) + count
  }
}

/** The tokens of consecutive jobs. work.proto explains the fields. */
export type TokenSeries = {
  readonly pattern: string
  readonly first: number
  readonly count: number
}

/** The token or the entry of one job of a series. */
export function fillPattern(pattern: string, number: number): string {
  return pattern.replace('*', String(number))
}
