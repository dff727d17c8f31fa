// Commands on keys with values of any type: DEL, EXISTS, TYPE, KEYS, SCAN and others.
//
// Each works on one shard. The broker runs commands on all keys (DBSIZE, KEYS, SCAN, FLUSHALL) on each
// shard and merges the replies.

import type { Argv } from '../../../base/argv.ts'
import { type CommandFunctions, type CommandSpec, isError } from '../../command.ts'
import { command, firstKey } from '../../commands/command-info.ts'
import { Matcher, parseScanOptions } from '../../commands/scan-options.ts'
import { readGlob } from '../../glob.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  integer,
  NULL,
  OK,
  type Reply,
  syntaxError,
  text,
} from '../../replies/reply.ts'
import { deleteIdKey, foreseeIdKeys, idKeyIn, mayNameIds } from '../../stream/jobs/table/id-keys.ts'
import type { Keyspace } from '../keyspace.ts'
import { deleteKey } from './deletion.ts'

function keyWords(argv: Argv): string[] {
  return argv.keys(1)
}

function keyReply(key: string): Reply {
  return bulk(Buffer.from(key, 'latin1'))
}

function deleteKeys(state: Keyspace, keys: readonly string[]): Reply {
  let deleted = 0
  for (const key of keys) {
    // An id that is a string may hide one in the table, which must not take its place.
    const hadKey = deleteKey(state, key)
    if (deleteIdKey(state, key) || hadKey) deleted += 1
  }
  return integer(deleted)
}

const deletion: CommandFunctions<string[]> = {
  parse: keyWords,
  mayRead: (_state, argv) => mayNameIds(argv),
  forecast: (state, _argv, _at, keys) => foreseeIdKeys(state, keys),
  apply: deleteKeys,
}

const invalidCursor = fail('ERR invalid cursor')
const CURSOR = /^[0-9]{1,20}$/

function parseFlush(argv: Argv): null | ErrorReply {
  if (argv.count === 1) return null
  if (argv.count === 2 && (argv.is(1, 'ASYNC') || argv.is(1, 'SYNC'))) return null
  return syntaxError
}

function flush(databases: readonly Keyspace[]): Reply {
  for (const database of databases) database.clear()
  return OK
}

export const keyCommands: readonly CommandSpec[] = [
  command('dbsize', { parse: () => null, query: state => integer(state.size) }),
  command('del', deletion),
  command('exists', {
    parse: keyWords,
    query(state, keys) {
      let found = 0
      for (const key of keys) if (state.noteRead(key) || idKeyIn(state, key) !== null) found += 1
      return integer(found)
    },
  }),
  command('flushall', { parse: parseFlush, apply: state => flush(state.databases) }),
  command('flushdb', { parse: parseFlush, apply: state => flush([state]) }),
  command('keys', {
    parse: argv => (argv.length(1) === 1 && argv.is(1, '*') ? null : readGlob(argv.latin1(1))),
    query(state, pattern, at) {
      const { room } = at
      const matcher = new Matcher(state, pattern, at)
      const found: Reply[] = []
      state.scan(0, Number.POSITIVE_INFINITY, key => {
        if (room.isSpent) return
        if (matcher.fitsKey(key) && room.item(key.length)) found.push(keyReply(key))
      })
      return matcher.checked(array(found))
    },
  }),
  command('randomkey', {
    parse: () => null,
    query(state, _args, at) {
      const key = state.random(at.prng, at.kept)
      return key === null ? NULL : keyReply(key)
    },
  }),
  command('scan', {
    parse(argv) {
      const word = argv.latin1(1)
      if (!CURSOR.test(word)) return invalidCursor
      const options = parseScanOptions(argv, 2, true)
      return isError(options) ? options : { ...options, cursor: Number(word) }
    },
    query(state, args, at) {
      const { room } = at
      const matcher = new Matcher(state, args.pattern, at)
      const found: Reply[] = []
      const next = state.scan(args.cursor, args.count, (key, type) => {
        if (room.isSpent || (args.type !== null && args.type !== type)) return
        if (matcher.fitsKey(key) && room.item(key.length)) found.push(keyReply(key))
      })
      return matcher.checked(array([text(String(next)), array(found)]))
    },
  }),
  command('touch', {
    parse: keyWords,
    query(state, keys) {
      let found = 0
      for (const key of keys) {
        if (!state.noteRead(key)) continue
        state.leaveIdle(key, 0)
        found += 1
      }
      return integer(found)
    },
  }),
  command('type', {
    parse: firstKey,
    query(state, key) {
      state.noteRead(key)
      return { kind: 'simple', text: state.peek(key)?.type ?? 'none' }
    },
  }),
  command('unlink', deletion),
]
