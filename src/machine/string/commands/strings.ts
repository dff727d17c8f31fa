// Strings: reads, GETDEL, GETEX, APPEND, and commands on many keys. SET is in set.ts, INCR in counters.ts.

import type { Argv } from '../../../base/argv.ts'
import { limits } from '../../../base/limits.ts'
import type { CommandSpec } from '../../command.ts'
import { asIs, command, firstKey } from '../../commands/command-info.ts'
import { deleteKey } from '../../keys/commands/deletion.ts'
import { expireKey, persistKey } from '../../keys/commands/expire.ts'
import { expiryOf, type Lifetime, lifetimeAt } from '../../keys/commands/lifetime.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  fail,
  failAtLimit,
  integer,
  NULL,
  OK,
  ONE,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { idKeyIn } from '../../stream/jobs/table/id-keys.ts'
import { contentOf, Text } from '../text.ts'
import { store } from './set.ts'

export const tooLong = failAtLimit('ERR string exceeds maximum allowed size (proto-max-bulk-len)')

function pairsOf(command: string) {
  const arity = fail(`ERR wrong number of arguments for '${command}' command`)
  return (argv: Argv): Argv | ErrorReply => (argv.count % 2 === 1 ? argv : arity)
}

function storeAll(state: Keyspace, argv: Argv): void {
  for (let i = 1; i < argv.count; i += 2) store(state, argv.latin1(i), contentOf(argv, i + 1), 0)
}

export const stringCommands: readonly CommandSpec[] = [
  command('append', {
    parse: asIs,
    apply(state, argv) {
      const key = argv.key(1)
      const text = state.text(key)
      if (text === null) {
        state.put(key, new Text(contentOf(argv, 2)))
        state.notify(EVENT.STRING, 'append', key)
        return integer(argv.length(2))
      }
      if (!(text instanceof Text)) return text
      if (text.length + argv.length(2) > limits.valueBytesMax) return tooLong
      text.append(argv, 2)
      state.noteChange(key)
      state.notify(EVENT.STRING, 'append', key)
      return integer(text.length)
    },
  }),
  command('get', {
    parse: firstKey,
    query(state, key) {
      const text = state.text(key) ?? idKeyIn(state, key)?.text()
      return text instanceof Text ? text.reply() : (text ?? NULL)
    },
  }),
  command('getdel', {
    parse: firstKey,
    apply(state, key, { taking }) {
      const text = state.text(key)
      state.noteRead(key)
      if (!(text instanceof Text)) return text ?? NULL
      if (!taking.word(text.length)) return replyTooLarge
      deleteKey(state, key)
      return text.reply()
    },
  }),
  command('getex', {
    parse(argv) {
      let given: Lifetime | null = null
      let at = 0
      let persists = false
      for (let i = 2; i < argv.count; i += 1) {
        const lifetime = lifetimeAt(argv, i)
        if (lifetime !== null && i + 1 < argv.count && !persists) {
          if (given !== null && given !== lifetime) return syntaxError
          i += 1
          given = lifetime
          at = i
        } else if (argv.is(i, 'PERSIST') && given === null) {
          persists = true
        } else {
          return syntaxError
        }
      }
      return { argv, lifetime: given, lifetimeAt: at, persists }
    },
    apply(state, args, at) {
      const { argv, lifetime, persists } = args
      const key = argv.key(1)
      const text = state.text(key)
      state.noteRead(key)
      if (!(text instanceof Text)) return text ?? NULL
      if (persists) persistKey(state, key)
      if (lifetime === null) return text.reply()
      const expiry = expiryOf(argv, args.lifetimeAt, lifetime, at.now, 'getex')
      if (typeof expiry !== 'number') return expiry
      expireKey(state, key, expiry)
      return text.reply()
    },
  }),
  command('mget', {
    parse: argv => argv.keys(1),
    query(state, keys, { room }) {
      const replies = new Array<Reply>(keys.length).fill(NULL)
      // A key that is named again and again gets one reply, and not a copy of its value each time.
      let last: { text: Text; length: number; reply: Reply } | null = null
      for (let i = 0; i < keys.length; i += 1) {
        const text = state.text(keys[i] as string)
        if (!(text instanceof Text)) continue
        if (last === null || last.text !== text)
          last = { text, length: text.length, reply: text.reply() }
        if (!room.item(last.length)) break
        replies[i] = last.reply
      }
      return array(replies)
    },
  }),
  command('mset', {
    parse: pairsOf('mset'),
    apply(state, argv) {
      storeAll(state, argv)
      return OK
    },
  }),
  command('msetnx', {
    parse: pairsOf('msetnx'),
    apply(state, argv) {
      for (let i = 1; i < argv.count; i += 2) if (state.has(argv.latin1(i))) return ZERO
      storeAll(state, argv)
      return ONE
    },
  }),
  command('strlen', {
    parse: firstKey,
    query(state, key) {
      const text = state.text(key)
      return text instanceof Text ? integer(text.length) : (text ?? ZERO)
    },
  }),
]
