// LCS: the longest common subsequence of two strings, by the table of Wagner and Fischer.

import type { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { scriptingLevelCommand } from '../../commands/command-info.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  failAtLimit,
  integer,
  mapOf,
  notInteger,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import type { Text } from '../text.ts'

/** Redis allows as many bytes as a value may have, and takes four for a cell. A length then fits 16 bits. */
export const LCS_CELLS_MAX = limits.valueBytesMax / 4
const NO_BYTES = Buffer.alloc(0)

const notStrings = fail('ERR The specified keys must contain string values')
const lengthAndIndexes = fail('ERR If you want both the length and indexes, please just use IDX.')
const tooLarge = failAtLimit(
  'ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len',
)

type Options = { len: boolean; idx: boolean; withMatchLen: boolean; minMatchLen: number }
/** An error in the options comes after one in the types, as in Redis. */
type LcsArgs = { readonly keys: readonly string[]; readonly options: Options | ErrorReply }

/** `length` equal bytes, from `a` on in the first string and from `b` on in the second. */
type Match = { a: number; b: number; length: number }

function parseOptions(argv: Argv): Options | ErrorReply {
  const options = { len: false, idx: false, withMatchLen: false, minMatchLen: 0 }
  for (let i = 3; i < argv.count; i += 1) {
    if (argv.is(i, 'LEN')) {
      options.len = true
    } else if (argv.is(i, 'IDX')) {
      options.idx = true
    } else if (argv.is(i, 'WITHMATCHLEN')) {
      options.withMatchLen = true
    } else if (argv.is(i, 'MINMATCHLEN') && i + 1 < argv.count) {
      i += 1
      const length = parseInteger(argv, i)
      if (length === null) return notInteger
      options.minMatchLen = clampToSafe(length)
    } else {
      return syntaxError
    }
  }
  return options.len && options.idx ? lengthAndIndexes : options
}

/** The runs of a longest common subsequence, the last one first. Of several, it is the one that Redis finds. */
function matchesOf(a: Buffer, b: Buffer): Match[] {
  const width = b.length + 1
  // Cell i * width + j is the length for the first i bytes of `a` and the first j bytes of `b`.
  const table = new Uint16Array((a.length + 1) * width)
  const length = (cell: number) => table[cell] as number
  for (let i = 1; i <= a.length; i += 1)
    for (let j = 1, cell = i * width + 1; j < width; j += 1, cell += 1)
      table[cell] =
        a[i - 1] === b[j - 1]
          ? length(cell - width - 1) + 1
          : Math.max(length(cell - width), length(cell - 1))
  const matches: Match[] = []
  for (let i = a.length, j = b.length; i > 0 && j > 0;) {
    if (a[i - 1] !== b[j - 1]) {
      if (length((i - 1) * width + j) > length(i * width + j - 1)) i -= 1
      else j -= 1
      continue
    }
    const last = matches.at(-1)
    const before = last?.a === i && last.b === j ? (matches.pop() as Match).length : 0
    i -= 1
    j -= 1
    matches.push({ a: i, b: j, length: before + 1 })
  }
  return matches
}

function matchReply({ a, b, length }: Match, hasLength: boolean): Reply {
  const ranges = [a, b].map(from => array([integer(from), integer(from + length - 1)]))
  return array(hasLength ? [...ranges, integer(length)] : ranges)
}

function queryLcs(state: Keyspace, { keys, options }: LcsArgs, { room }: ApplyContext): Reply {
  const texts = keys.map(key => state.text(key))
  const found = texts.filter((text): text is Text | null => !isError(text))
  if (found.length < texts.length) return notStrings
  if (isError(options)) return options
  const cells = found.reduce((product, text) => product * ((text?.length ?? 0) + 1), 1)
  if (cells > LCS_CELLS_MAX) return tooLarge
  const [a = NO_BYTES, b = NO_BYTES] = found.map(text => text?.bytes())
  const matches = matchesOf(a, b)
  const len = integer(matches.reduce((sum, { length }) => sum + length, 0))
  if (options.len) return len
  if (!options.idx)
    return bulk(Buffer.concat(matches.reverse().map(one => a.subarray(one.a, one.a + one.length))))
  const shown = matches.filter(({ length }) => length >= options.minMatchLen)
  const reply = mapOf({
    matches: array(shown.map(one => matchReply(one, options.withMatchLen))),
    len,
  })
  room.made(reply)
  return reply
}

export const lcs = scriptingLevelCommand('lcs', {
  parse: argv => ({ keys: [argv.latin1(1), argv.latin1(2)], options: parseOptions(argv) }),
  query: queryLcs,
})
