// Ranges of a sorted set: by rank, by score, or by the bytes of members. Each becomes a span of ranks.

import type { Argv } from '../../../base/argv.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import { type ErrorReply, fail, notInteger } from '../../replies/reply.ts'
import { parseScoreBound } from '../score-text.ts'
import type { SortedSet } from '../sorted-set.ts'

export type RangeKind = 'rank' | 'score' | 'lex'

/** `count` members from the one of rank `first` on. */
export type Span = { readonly first: number; readonly count: number }

/** One end of a range. `isOpen`: a member that is equal to it is outside. */
type Bound = { readonly at: number | Buffer | 'lowest' | 'highest'; readonly isOpen: boolean }

export type Range =
  /** Both are included. Negative ones count from the end. */
  { readonly start: number; readonly stop: number } | { readonly min: Bound; readonly max: Bound }

const notScores = fail('ERR min or max is not a float')
const notMembers = fail('ERR min or max not valid string range item')
const NO_SPAN: Span = { first: 0, count: 0 }

function scoreBound(text: string): Bound | null {
  const isOpen = text.startsWith('(')
  const at = parseScoreBound(isOpen ? text.slice(1) : text)
  return Number.isNaN(at) ? null : { at, isOpen }
}

function lexBound(text: string): Bound | null {
  if (text === '-' || text === '+') return { at: text === '-' ? 'lowest' : 'highest', isOpen: true }
  const isOpen = text.startsWith('(')
  return isOpen || text.startsWith('[')
    ? { at: Buffer.from(text.slice(1), 'latin1'), isOpen }
    : null
}

/** The range from word `low` to word `high`. It owns its memory. */
export function parseRange(
  argv: Argv,
  kind: RangeKind,
  low: number,
  high: number,
): Range | ErrorReply {
  if (kind === 'rank') {
    const start = parseInteger(argv, low)
    const stop = parseInteger(argv, high)
    if (start === null || stop === null) return notInteger
    return { start: clampToSafe(start), stop: clampToSafe(stop) }
  }
  const bound = kind === 'score' ? scoreBound : lexBound
  const min = bound(argv.latin1(low))
  const max = bound(argv.latin1(high))
  if (min === null || max === null) return kind === 'score' ? notScores : notMembers
  return { min, max }
}

/** Number of members before `at`; `orEqual`: or equal to it. */
function rankOf(set: SortedSet, { at }: Bound, orEqual: boolean): number {
  if (typeof at === 'number') return set.countBelow(at, orEqual)
  if (typeof at === 'string') return at === 'lowest' ? 0 : set.size
  return set.countBefore(at, orEqual)
}

/** @param isReverse whether the ranks of `range` count from the highest member */
export function spanOf(set: SortedSet, range: Range, isReverse = false): Span {
  if ('min' in range) {
    const first = rankOf(set, range.min, range.min.isOpen)
    const end = rankOf(set, range.max, !range.max.isOpen)
    return end > first ? { first, count: end - first } : NO_SPAN
  }
  const { size } = set
  const start = Math.max(0, range.start < 0 ? range.start + size : range.start)
  const stop = Math.min(size - 1, range.stop < 0 ? range.stop + size : range.stop)
  if (start > stop) return NO_SPAN
  return { first: isReverse ? size - 1 - stop : start, count: stop - start + 1 }
}
