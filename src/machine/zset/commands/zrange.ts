// Commands on a range of a sorted set: ZRANGE and its older forms, ZRANGESTORE, the counts and the removals.

import type { Argv } from '../../../base/argv.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { scriptingLevelCommand } from '../../commands/facts.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  integer,
  notInteger,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { SortedSet } from '../sorted-set.ts'
import { parseRange, type Range, type RangeKind, type Span, spanOf } from './zset-bounds.ts'
import { Gathered, isTooMuch, tooMuch } from './zset-gathered.ts'
import { removeRange, ScoredReply, store } from './zset-shared.ts'

const limitWithRanks = fail(
  'ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
)
const scoresWithLex = fail('ERR syntax error, WITHSCORES not supported in combination with BYLEX')

/** null: not given, neither by the name of the command nor by a word. */
type Options = {
  kind: RangeKind | null
  isReverse: boolean | null
  withScores: boolean
  offset: number
  /** Negative: all. */
  limit: number
}

export type RangeArgs = {
  readonly key: string
  readonly range: Range
  readonly options: Readonly<Options>
}

function parseLimit(argv: Argv, i: number, options: Options): ErrorReply | null {
  const offset = parseInteger(argv, i)
  const limit = parseInteger(argv, i + 1)
  if (offset === null || limit === null) return notInteger
  options.offset = clampToSafe(offset)
  options.limit = clampToSafe(limit)
  return null
}

/** Parses word i as an option without a value. @returns false: it is none, or one that may not be given */
function parseFlag(argv: Argv, i: number, options: Options, stores: boolean): boolean {
  if (!stores && argv.is(i, 'WITHSCORES')) options.withScores = true
  else if (options.isReverse === null && argv.is(i, 'REV')) options.isReverse = true
  else if (options.kind === null && argv.is(i, 'BYSCORE')) options.kind = 'score'
  else if (options.kind === null && argv.is(i, 'BYLEX')) options.kind = 'lex'
  else return false
  return true
}

/** @param source position of the key that is read; 2: the result is stored */
function parseRangeArgs(
  argv: Argv,
  source: number,
  named: RangeKind | null,
  isReverse: boolean | null,
): RangeArgs | ErrorReply {
  const options: Options = { kind: named, isReverse, withScores: false, offset: 0, limit: -1 }
  for (let i = source + 3; i < argv.count; i += 1) {
    if (argv.is(i, 'LIMIT') && i + 2 < argv.count) {
      const error = parseLimit(argv, i + 1, options)
      if (error !== null) return error
      i += 2
    } else if (!parseFlag(argv, i, options, source > 1)) return syntaxError
  }
  const kind = options.kind ?? 'rank'
  if (kind === 'rank' && options.limit !== -1) return limitWithRanks
  if (kind === 'lex' && options.withScores) return scoresWithLex
  const swaps = options.isReverse === true && kind !== 'rank'
  const range = parseRange(argv, kind, source + (swaps ? 2 : 1), source + (swaps ? 1 : 2))
  return isError(range) ? range : { key: argv.key(source), range, options }
}

/** The members of the range that LIMIT leaves. */
export function selected(set: SortedSet, { range, options }: RangeArgs): Span {
  const { isReverse, offset, limit } = options
  const span = spanOf(set, range, isReverse === true)
  if ('start' in range) return span
  if (offset < 0 || offset >= span.count) return { first: 0, count: 0 }
  const count = limit < 0 ? span.count - offset : Math.min(limit, span.count - offset)
  return { first: span.first + (isReverse === true ? span.count - offset - count : offset), count }
}

function queryRange(state: Keyspace, args: RangeArgs, at: ApplyContext): Reply {
  const set = state.typed(args.key, 'zset')
  if (!(set instanceof SortedSet)) return set ?? EMPTY_ARRAY
  const { withScores, isReverse } = args.options
  const { first, count } = selected(set, args)
  if (count === 0) return EMPTY_ARRAY
  if (!at.room.mayHave(withScores ? count * 2 : count)) return replyTooLarge
  const members = new ScoredReply(set, count, withScores, at.room)
  set.visit(first, count, isReverse === true, members.take)
  return members.reply()
}

function rangeCommand(
  name: string,
  kind: RangeKind | null,
  isReverse: boolean | null,
): CommandSpec {
  return scriptingLevelCommand(name, {
    parse: argv => parseRangeArgs(argv, 1, kind, isReverse),
    query: queryRange,
  })
}

const zrangestore = scriptingLevelCommand('zrangestore', {
  parse(argv) {
    const args = parseRangeArgs(argv, 2, null, null)
    return isError(args) ? args : { ...args, target: argv.latin1(1) }
  },
  apply(state, args, at) {
    const set = state.typed(args.key, 'zset')
    state.noteReadInWrite(args.key)
    if (isError(set)) return set
    const members = new Gathered()
    if (set !== null) {
      const { first, count } = selected(set, args)
      if (isTooMuch(count, 0)) return tooMuch
      let bytes = 0
      set.visit(first, count, false, (_bytes, from, to) => {
        bytes += to - from
      })
      if (isTooMuch(count, bytes)) return tooMuch
      set.visit(first, count, false, members.add)
    }
    return store(state, args.target, members.toSet(at.prng), 'zrangestore')
  },
})

function keyAndRange(argv: Argv, kind: RangeKind): { key: string; range: Range } | ErrorReply {
  const range = parseRange(argv, kind, 2, 3)
  return isError(range) ? range : { key: argv.key(1), range }
}

function countCommand(name: string, kind: RangeKind): CommandSpec {
  return scriptingLevelCommand(name, {
    parse: argv => keyAndRange(argv, kind),
    query(state, { key, range }) {
      const set = state.typed(key, 'zset')
      return set instanceof SortedSet ? integer(spanOf(set, range).count) : (set ?? ZERO)
    },
  })
}

function removalCommand(kind: RangeKind): CommandSpec {
  const name = `zremrangeby${kind}`
  return scriptingLevelCommand(name, {
    parse: argv => keyAndRange(argv, kind),
    apply(state, { key, range }, { level }) {
      const set = state.typed(key, 'zset')
      if (!(set instanceof SortedSet)) return set ?? ZERO
      const { first, count } = spanOf(set, range)
      if (count > 0) removeRange(state, key, set, first, count, name, level)
      return integer(count)
    },
  })
}

export const zrangeCommands: readonly CommandSpec[] = [
  rangeCommand('zrange', null, null),
  rangeCommand('zrevrange', 'rank', true),
  rangeCommand('zrangebyscore', 'score', false),
  rangeCommand('zrevrangebyscore', 'score', true),
  rangeCommand('zrangebylex', 'lex', false),
  rangeCommand('zrevrangebylex', 'lex', true),
  zrangestore,
  countCommand('zcount', 'score'),
  countCommand('zlexcount', 'lex'),
  removalCommand('rank'),
  removalCommand('score'),
  removalCommand('lex'),
]
