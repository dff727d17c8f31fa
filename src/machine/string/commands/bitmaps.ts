// Whole strings as bits: BITOP and BITPOS.

import type { Argv } from '../../../base/argv.ts'
import { type CommandSpec, isError } from '../../command.ts'
import { redis8LevelCommand as command } from '../../commands/command-info.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import { deleteKey } from '../../keys/commands/deletion.ts'
import { type ErrorReply, fail, integer, notInteger, syntaxError } from '../../replies/reply.ts'
import { contentFrom, Text } from '../text.ts'
import { store } from './set.ts'
import { sourcesOf } from './sources.ts'

const badBit = fail('ERR The bit argument must be 1 or 0.')
const notSingle = fail('ERR BITOP NOT must be called with a single source key.')
const NO_BYTES = Buffer.alloc(0)

/** Makes `result`, which is zeros and as long as the longest source, from the sources. */
type Operation = (result: Buffer, sources: readonly Buffer[]) => void

function or(result: Buffer, sources: readonly Buffer[]): void {
  for (const source of sources)
    for (let i = 0; i < source.length; i += 1)
      result[i] = (result[i] as number) | (source[i] as number)
}

/** An operation on the bits of the first source, and those that any other has. */
function withOthers(combine: (first: number, others: number) => number): Operation {
  return (result, [first = NO_BYTES, ...others]) => {
    or(result, others)
    for (let i = 0; i < result.length; i += 1)
      result[i] = combine(i < first.length ? (first[i] as number) : 0, result[i] as number)
  }
}

const OPERATIONS = {
  AND(result, sources) {
    const shortest = sources.reduce((least, { length }) => Math.min(least, length), result.length)
    result.fill(0xff, 0, shortest)
    for (const source of sources)
      for (let i = 0; i < shortest; i += 1)
        result[i] = (result[i] as number) & (source[i] as number)
  },
  OR: or,
  XOR(result, sources) {
    for (const source of sources)
      for (let i = 0; i < source.length; i += 1)
        result[i] = (result[i] as number) ^ (source[i] as number)
  },
  NOT: withOthers(first => ~first),
  DIFF: withOthers((first, others) => first & ~others),
  DIFF1: withOthers((first, others) => ~first & others),
  ANDOR: withOthers((first, others) => first & others),
  ONE(result, sources) {
    const seen = Buffer.alloc(result.length)
    for (const source of sources)
      for (let i = 0; i < source.length; i += 1) {
        const byte = source[i] as number
        result[i] = ((result[i] as number) & ~byte) | (byte & ~(seen[i] as number))
        seen[i] = (seen[i] as number) | byte
      }
  },
} satisfies Record<string, Operation>

const NAMES = Object.keys(OPERATIONS) as (keyof typeof OPERATIONS)[]
const NEED_TWO: readonly string[] = ['DIFF', 'DIFF1', 'ANDOR']

/** `start` and `stop` count `unit` bits. `stop` null: it was not given. */
type Search = {
  readonly key: string
  readonly bit: number
  readonly start: number
  readonly stop: number | null
  readonly unit: number
}

function parseSearch(argv: Argv): Search | ErrorReply {
  const bit = parseInteger(argv, 2)
  if (bit === null) return notInteger
  if (bit !== 0 && bit !== 1) return badBit
  if (argv.count > 6) return syntaxError
  const start = argv.count > 3 ? parseInteger(argv, 3) : 0
  if (start === null) return notInteger
  const isBit = argv.count === 6 && argv.is(5, 'BIT')
  if (argv.count === 6 && !isBit && !argv.is(5, 'BYTE')) return syntaxError
  const stop = argv.count > 4 ? parseInteger(argv, 4) : undefined
  if (stop === null) return notInteger
  const range = { start: clampToSafe(start), stop: stop === undefined ? null : clampToSafe(stop) }
  return { key: argv.key(1), bit, ...range, unit: isBit ? 1 : 8 }
}

function findBit(bytes: Buffer, { bit, start, stop, unit }: Search): number {
  const length = (bytes.length * 8) / unit
  const placeOf = (given: number): number => Math.max(0, given < 0 ? given + length : given)
  const from = unit * placeOf(start)
  const to = unit * Math.min(length, placeOf(stop ?? -1) + 1)
  if (from >= to) return -1
  const skipped = bit === 1 ? 0 : 0xff
  for (let at = from; at < to;) {
    const byte = bytes[at >> 3] as number
    if (byte === skipped) at = (at | 7) + 1
    else if (((byte >> (7 - (at & 7))) & 1) === bit) return at
    else at += 1
  }
  // A string counts as followed by zeros, unless the range has an end.
  return bit === 0 && stop === null ? to : -1
}

export const bitmapCommands: readonly CommandSpec[] = [
  command('bitop', {
    parse(argv) {
      const name = NAMES.find(each => argv.is(1, each))
      if (name === undefined) return syntaxError
      if (name === 'NOT' && argv.count !== 4) return notSingle
      if (NEED_TWO.includes(name) && argv.count < 5)
        return fail(`ERR BITOP ${name} must be called with at least two source keys.`)
      return { name, target: argv.key(2), keys: argv.keys(3) }
    },
    apply(state, { name, target, keys }) {
      const found = sourcesOf(state, keys)
      if (isError(found)) return found
      const sources = found.map(bytes => bytes ?? NO_BYTES)
      const result = Buffer.alloc(sources.reduce((most, { length }) => Math.max(most, length), 0))
      OPERATIONS[name](result, sources)
      if (result.length === 0) deleteKey(state, target)
      else store(state, target, contentFrom(result, 0, result.length), 0)
      return integer(result.length)
    },
  }),
  command('bitpos', {
    parse: parseSearch,
    query(state, search) {
      const text = state.text(search.key)
      if (!(text instanceof Text)) return text ?? integer(search.bit === 1 ? -1 : 0)
      return integer(findBit(text.view(), search))
    },
  }),
]
