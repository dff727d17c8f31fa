// Writes that depend on what is there: DELEX, DELIFEQ and MSETEX.

import type { Argv } from '../../../base/argv.ts'
import { type CommandSpec, isError } from '../../command.ts'
import { asIs, redis8LevelCommand as command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import { deleteKey } from '../../keys/commands/deletion.ts'
import { expiryOf, type Lifetime, lifetimeAt } from '../../keys/commands/lifetime.ts'
import { type ErrorReply, fail, ONE, syntaxError, ZERO } from '../../replies/reply.ts'
import { contentOf, Text } from '../text.ts'
import { store, storeUntil } from './set.ts'

const delexArity = fail("ERR wrong number of arguments for 'delex' command")
const notString = fail('ERR Key should be of string type if conditions are specified')
const badCondition = fail('ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE')
const noDigests = fail('ERR IFDEQ and IFDNE are not supported; compare the value with IFEQ or IFNE')
const badCount = fail('ERR invalid numkeys value')
const tooFewPairs = fail('ERR wrong number of key-value pairs')
const FIRST_KEY = 2
const COUNT_MAX = 2 ** 31 - 1

type SetMany = {
  readonly argv: Argv
  /** The position after the last value. */
  readonly end: number
  condition: 'NX' | 'XX' | null
  lifetime: Lifetime | 'KEEPTTL' | null
  /** Position of its number. */
  lifetimeAt: number
}

function parseSetMany(argv: Argv): SetMany | ErrorReply {
  const count = parseInteger(argv, 1)
  if (typeof count !== 'number' || count < 1 || count > COUNT_MAX) return badCount
  const end = FIRST_KEY + 2 * count
  if (end > argv.count) return tooFewPairs
  const args: SetMany = { argv, end, condition: null, lifetime: null, lifetimeAt: 0 }
  for (let i = end; i < argv.count; i += 1) {
    const condition = (['NX', 'XX'] as const).find(word => argv.is(i, word))
    if (condition !== undefined) {
      if ((args.condition ?? condition) !== condition) return syntaxError
      args.condition = condition
      continue
    }
    const lifetime = argv.is(i, 'KEEPTTL') ? 'KEEPTTL' : lifetimeAt(argv, i)
    if (lifetime === null || (args.lifetime ?? lifetime) !== lifetime) return syntaxError
    if (lifetime !== 'KEEPTTL') i += 1
    if (i === argv.count) return syntaxError
    args.lifetime = lifetime
    args.lifetimeAt = i
  }
  return args
}

export const conditionalCommands: readonly CommandSpec[] = [
  command('delex', {
    parse: argv => (argv.count === 2 || argv.count === 4 ? argv : delexArity),
    apply(state, argv) {
      const key = argv.key(1)
      if (argv.count === 4) {
        const text = state.text(key)
        if (!(text instanceof Text)) return text === null ? ZERO : notString
        if (argv.is(2, 'IFDEQ') || argv.is(2, 'IFDNE')) return noDigests
        if (!argv.is(2, 'IFEQ') && !argv.is(2, 'IFNE')) return badCondition
        if (text.equals(argv, 3) !== argv.is(2, 'IFEQ')) return ZERO
      }
      return deleteKey(state, key) ? ONE : ZERO
    },
  }),
  command('delifeq', {
    parse: asIs,
    apply(state, argv) {
      const key = argv.key(1)
      const text = state.text(key)
      if (!(text instanceof Text)) return text ?? ZERO
      return text.equals(argv, 2) && deleteKey(state, key) ? ONE : ZERO
    },
  }),
  command('msetex', {
    parse: parseSetMany,
    apply(state, { argv, end, condition, lifetime, lifetimeAt }, { now }) {
      const isTimed = lifetime !== null && lifetime !== 'KEEPTTL'
      const expiry = isTimed ? expiryOf(argv, lifetimeAt, lifetime, now, 'msetex') : 0
      if (isError(expiry)) return expiry
      for (let i = FIRST_KEY; condition !== null && i < end; i += 2)
        if (state.has(argv.key(i)) !== (condition === 'XX')) return ZERO
      for (let i = FIRST_KEY; i < end; i += 2) {
        const [key, content] = [argv.key(i), contentOf(argv, i + 1)]
        if (isTimed) storeUntil(state, key, content, expiry)
        else store(state, key, content, lifetime === null ? 0 : state.expiry(key))
      }
      return ONE
    },
  }),
]
