// SET with its options, SETNX, SETEX, PSETEX, GETSET.
//
// All SETs share one object for their arguments, because `apply` uses it before the next command is parsed.

import type { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { expiryOf, type Lifetime, lifetimeAt } from '../../keys/commands/lifetime.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  type ErrorReply,
  NULL,
  OK,
  ONE,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { type Content, contentOf, Text } from '../text.ts'

/** Sets `key` to a string, whether it exists or not. */
export function store(state: Keyspace, key: string, content: Content, expiry: Ms): void {
  const text = state.text(key)
  if (text === null) state.put(key, new Text(content))
  else if (text instanceof Text) text.set(content)
  else state.replace(key, new Text(content))
  state.noteChange(key)
  state.setExpiry(key, expiry)
  state.notify(EVENT.STRING, 'set', key)
}

/** Like `store`, for a new expiry. If that has passed, it is as if the key had been set and had expired. */
export function storeUntil(state: Keyspace, key: string, content: Content, expiry: Ms): void {
  const now = state.shared.expiryNow
  if (expiry > now) store(state, key, content, expiry)
  else {
    state.delete(key)
    state.notify(EVENT.STRING, 'set', key)
  }
  state.notify(EVENT.GENERIC, 'expire', key)
  if (expiry <= now) state.notify(EVENT.EXPIRED, 'expired', key)
}

/** When SET sets the key: IFEQ and IFNE compare its value with the next word. */
type Condition = 'always' | 'NX' | 'XX' | 'IFEQ' | 'IFNE'

class SetArgs {
  argv: Argv | null = null
  condition: Condition = 'always'
  /** Position of the word for IFEQ and IFNE. */
  comparand = 0
  returnsOld = false
  keepsExpiry = false
  lifetime: Lifetime | null = null
  /** Position of its number. */
  lifetimeAt = 0
}

const args = new SetArgs()
const FIRST_OPTION = 3

function conditionAt(argv: Argv, i: number): Condition | null {
  if (argv.is(i, 'NX')) return 'NX'
  if (argv.is(i, 'XX')) return 'XX'
  if (i + 1 >= argv.count) return null
  if (argv.is(i, 'IFEQ')) return 'IFEQ'
  return argv.is(i, 'IFNE') ? 'IFNE' : null
}

/** @returns the number of words of the option at `i`; 0: not an option, or it contradicts an earlier one */
function parseOption(argv: Argv, i: number): number {
  if (argv.is(i, 'GET')) {
    args.returnsOld = true
    return 1
  }
  if (argv.is(i, 'KEEPTTL')) {
    if (args.lifetime !== null) return 0
    args.keepsExpiry = true
    return 1
  }
  const condition = conditionAt(argv, i)
  if (condition !== null) {
    if (args.condition !== 'always' && args.condition !== condition) return 0
    args.condition = condition
    args.comparand = i + 1
    return condition === 'IFEQ' || condition === 'IFNE' ? 2 : 1
  }
  const lifetime = lifetimeAt(argv, i)
  if (lifetime === null || args.keepsExpiry || i + 1 >= argv.count) return 0
  if (args.lifetime !== null && args.lifetime !== lifetime) return 0
  args.lifetime = lifetime
  args.lifetimeAt = i + 1
  return 2
}

function parseSet(argv: Argv): SetArgs | ErrorReply {
  args.argv = argv
  args.condition = 'always'
  args.returnsOld = false
  args.keepsExpiry = false
  args.lifetime = null
  for (let i = FIRST_OPTION; i < argv.count;) {
    const words = parseOption(argv, i)
    if (words === 0) return syntaxError
    i += words
  }
  if (args.lifetime !== null) {
    const expiry = expiryOf(argv, args.lifetimeAt, args.lifetime, 0, 'set')
    if (typeof expiry !== 'number') return expiry
  }
  return args
}

function isMet(condition: Condition, old: Text | ErrorReply | null, at: number): boolean {
  if (condition === 'always') return true
  if (condition === 'NX') return old === null
  if (condition === 'XX') return old !== null
  if (!(old instanceof Text)) return condition === 'IFNE'
  return old.equals(args.argv as Argv, at) === (condition === 'IFEQ')
}

function applySet(
  state: Keyspace,
  { condition, comparand, keepsExpiry, lifetime, returnsOld }: SetArgs,
  at: ApplyContext,
): Reply {
  const argv = args.argv as Argv
  const key = argv.key(1)
  let expiry: Ms = 0
  if (lifetime !== null) {
    const given = expiryOf(argv, args.lifetimeAt, lifetime, at.now, 'set')
    if (typeof given !== 'number') return given
    expiry = given
  }
  const old = state.text(key)
  if (returnsOld) state.noteRead(key)
  const compares = condition === 'IFEQ' || condition === 'IFNE'
  if ((returnsOld || compares) && isError(old)) return old
  const given = returnsOld && old instanceof Text ? old : null
  if (given !== null && !at.taking.word(given.length)) return replyTooLarge
  const reply = given?.reply() ?? NULL
  if (!isMet(condition, old, comparand)) return reply
  if (keepsExpiry) expiry = state.expiry(key)
  if (expiry !== 0 && (lifetime !== null || expiry <= state.shared.expiryNow))
    storeUntil(state, key, contentOf(argv, 2), expiry)
  else store(state, key, contentOf(argv, 2), expiry)
  return returnsOld ? reply : OK
}

/** SETEX and PSETEX: SET with a lifetime. */
function setWith(name: string, lifetime: Lifetime): CommandSpec<Argv> {
  return command(name, {
    parse(argv) {
      const expiry = expiryOf(argv, 2, lifetime, 0, name)
      return isError(expiry) ? expiry : argv
    },
    apply(state, argv, at) {
      const expiry = expiryOf(argv, 2, lifetime, at.now, name)
      if (typeof expiry !== 'number') return expiry
      store(state, argv.key(1), contentOf(argv, 3), expiry)
      state.notify(EVENT.GENERIC, 'expire', argv.key(1))
      return OK
    },
  })
}

export const setCommands: readonly CommandSpec[] = [
  command('getset', {
    parse: asIs,
    apply(state, argv, { taking }) {
      const key = argv.key(1)
      const old = state.text(key)
      state.noteRead(key)
      if (isError(old)) return old
      if (old !== null && !taking.word(old.length)) return replyTooLarge
      const reply = old === null ? NULL : old.reply()
      store(state, key, contentOf(argv, 2), 0)
      return reply
    },
  }),
  setWith('psetex', 'PX'),
  command('set', {
    parse: parseSet,
    parsedWords: (_, { count }) => (count === FIRST_OPTION ? 1 : count),
    apply: applySet,
  }),
  setWith('setex', 'EX'),
  command('setnx', {
    parse: asIs,
    apply(state, argv) {
      const key = argv.key(1)
      if (state.has(key)) return ZERO
      store(state, key, contentOf(argv, 2), 0)
      return ONE
    },
  }),
]
