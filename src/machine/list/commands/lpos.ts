// LPOS: the positions of an element in a list.

import type { Argv } from '../../../base/argv.ts'
import type { ApplyContext } from '../../command.ts'
import { command } from '../../commands/facts.ts'
import { parseCount, parseSigned } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  integer,
  NULL,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { encoded } from '../element.ts'
import { List } from '../list.ts'

const rankZero = fail(
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
)
const countNegative = fail("ERR COUNT can't be negative")
const maxlenNegative = fail("ERR MAXLEN can't be negative")

type LposArgs = {
  readonly key: string
  readonly element: Buffer
  /** Number of the first match to return, from 1; negative: from the end. */
  rank: number
  /** Most matches to return; 0: all; -1: one, returned without an array. */
  count: number
  /** Most elements to compare; 0: all. */
  maxlen: number
}

function parseRank(argv: Argv, i: number): number | ErrorReply {
  const rank = parseSigned(argv, i)
  return rank === 0 ? rankZero : rank
}

function parseLpos(argv: Argv): LposArgs | ErrorReply {
  const element = encoded(argv.buffer, argv.from(2), argv.to(2))
  const args: LposArgs = { key: argv.latin1(1), element, rank: 1, count: -1, maxlen: 0 }
  for (let i = 3; i < argv.count; i += 2) {
    if (i + 1 === argv.count) return syntaxError
    let value: number | ErrorReply
    if (argv.is(i, 'RANK')) {
      value = parseRank(argv, i + 1)
      if (typeof value === 'number') args.rank = value
    } else if (argv.is(i, 'COUNT')) {
      value = parseCount(argv, i + 1, 0, countNegative)
      if (typeof value === 'number') args.count = value
    } else if (argv.is(i, 'MAXLEN')) {
      value = parseCount(argv, i + 1, 0, maxlenNegative)
      if (typeof value === 'number') args.maxlen = value
    } else {
      return syntaxError
    }
    if (typeof value !== 'number') return value
  }
  return args
}

function queryLpos(
  state: Keyspace,
  { key, element, rank, count, maxlen }: LposArgs,
  { room }: ApplyContext,
): Reply {
  const list = state.list(key)
  if (!(list instanceof List)) return list ?? (count < 0 ? NULL : EMPTY_ARRAY)
  const wanted = count < 0 ? 1 : count === 0 ? list.length : count
  const found: Reply[] = []
  let skip = Math.abs(rank) - 1
  list.eachOf(element, maxlen === 0 ? list.length : maxlen, rank < 0, index => {
    if (skip > 0) skip -= 1
    else found.push(integer(index))
    return found.length < wanted && room.word(0)
  })
  if (count < 0) return found[0] ?? NULL
  return array(found)
}

export const lpos = command('lpos', { parse: parseLpos, query: queryLpos })
