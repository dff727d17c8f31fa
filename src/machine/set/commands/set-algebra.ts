// Unions, intersections and differences of sets. They have the limits of those of sorted sets (zset-algebra.ts).

import type { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import { type CommandSpec, isError } from '../../command.ts'
import { scriptingLevelCommand as command } from '../../commands/facts.ts'
import { parseCount } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { Prng } from '../../prng.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import { type ErrorReply, fail, failAtLimit, integer, wrongType } from '../../replies/reply.ts'
import { isTooLarge, parseLimit, type ZsetOperation } from '../../zset/commands/zset-algebra.ts'
import { Gathered, tooMuch } from '../../zset/commands/zset-gathered.ts'
import { store } from '../../zset/commands/zset-shared.ts'
import { MemberSet } from '../member-set.ts'
import { collector, EMPTY_SET } from './members.ts'

const noKeys = fail('ERR numkeys should be greater than 0')
const fewKeys = fail("ERR Number of keys can't be greater than number of args")
const manyKeys = failAtLimit(`ERR a command combines at most ${limits.combinedSetsMax} sets`)

const NOTHING = new MemberSet(0, 0)

function keysIn(argv: Argv, from: number, to = argv.count): readonly string[] | ErrorReply {
  if (to - from > limits.combinedSetsMax) return manyKeys
  return Array.from({ length: to - from }, (_, i) => argv.latin1(from + i))
}

/** The members of the result. Those of a union may be there several times. */
function combine(
  state: Keyspace,
  keys: readonly string[],
  operation: ZsetOperation,
): Gathered | ErrorReply {
  const sets: MemberSet[] = []
  for (const key of keys) {
    const value = state.value(key)
    state.noteReadInWrite(key)
    if (value !== null && !(value instanceof MemberSet)) return wrongType
    sets.push(value ?? NOTHING)
  }
  if (operation === 'inter') sets.sort((a, b) => a.size - b.size)
  if (isTooLarge(operation, sets)) return tooMuch
  const members = new Gathered()
  for (const set of sets.splice(0, operation === 'union' ? sets.length : 1))
    set.each((bytes, from, to) => members.add(bytes, from, to, 1))
  const mustHave = operation === 'inter'
  for (const other of sets)
    members.update((bytes, from, to) => (other.has(bytes, from, to) === mustHave ? 1 : Number.NaN))
  return members
}

/** Makes a set of `members`, and leaves the repeated ones out of them. */
function setOf(members: Gathered, prng: Prng): MemberSet {
  const set = new MemberSet(prng.next(), prng.next())
  members.update((bytes, from, to) => (set.add(bytes, from, to) ? 1 : Number.NaN))
  return set
}

function algebraCommands(operation: ZsetOperation): readonly CommandSpec[] {
  const name = `s${operation}`
  return [
    command(name, {
      parse: argv => keysIn(argv, 1),
      query(state, keys, at) {
        const members = combine(state, keys, operation)
        if (!(members instanceof Gathered)) return members
        const set = setOf(members, at.prng)
        if (set.size === 0) return EMPTY_SET
        const args = BulksBuilder.for(set, set.size)
        const take = collector(args, at.room)
        // Not in the order of `set`: that is random, and the same keys must give the same reply.
        members.update((bytes, from, to) => {
          take(bytes, from, to)
          return 1
        })
        return args.reply('set')
      },
    }),
    command(`${name}store`, {
      parse(argv) {
        const keys = keysIn(argv, 2)
        return isError(keys) ? keys : { target: argv.latin1(1), keys }
      },
      apply(state, { target, keys }, at) {
        const members = combine(state, keys, operation)
        if (!(members instanceof Gathered)) return members
        return store(state, target, setOf(members, at.prng), `${name}store`)
      },
    }),
  ]
}

export const setAlgebraCommands: readonly CommandSpec[] = [
  ...algebraCommands('union'),
  ...algebraCommands('inter'),
  ...algebraCommands('diff'),
  command('sintercard', {
    parse(argv) {
      const count = parseCount(argv, 1, 1, noKeys)
      if (isError(count)) return count
      if (count > argv.count - 2) return fewKeys
      const keys = keysIn(argv, 2, 2 + count)
      if (isError(keys)) return keys
      const args = { keys, limit: 0 }
      for (let i = 2 + count; i < argv.count; i += 2) {
        const words = parseLimit(argv, i, args)
        if (isError(words)) return words
      }
      return args
    },
    query(state, { keys, limit }) {
      const members = combine(state, keys, 'inter')
      return members instanceof Gathered ? integer(members.count(limit)) : members
    },
  }),
]
