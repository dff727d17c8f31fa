// Lists, except for pushes, pops and moves: LLEN, LRANGE, LINDEX, LPOS, LSET, LINSERT, LREM, LTRIM.

import type { Argv } from '../../../base/argv.ts'
import { LIST_QUEUE } from '../../blocking-queues.ts'
import type { ApplyContext, CommandSpec } from '../../command.ts'
import { asIs, command, firstKey } from '../../commands/facts.ts'
import { clampToSafe, parseInteger, parseSigned } from '../../integers.ts'
import { noteTaken } from '../../keys/commands/deletion.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import {
  bulk,
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  integer,
  NULL,
  noSuchKey,
  notInteger,
  OK,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { encoded } from '../element.ts'
import { List } from '../list.ts'
import { lpos } from './lpos.ts'

const outOfRange = fail('ERR index out of range')
const MINUS_ONE = integer(-1)

/** Word i as an index, or null. */
function parseIndex(argv: Argv, i: number): number | null {
  const value = parseInteger(argv, i)
  return value === null ? null : clampToSafe(value)
}

/** A negative `index` counts from the end. @returns it counted from the head */
function fromHead(index: number, length: number): number {
  return index < 0 ? index + length : index
}

type RangeArgs = { readonly key: string; readonly start: number; readonly stop: number }

function parseRange(argv: Argv): RangeArgs | ErrorReply {
  const start = parseIndex(argv, 2)
  const stop = parseIndex(argv, 3)
  if (start === null || stop === null) return notInteger
  return { key: argv.key(1), start, stop }
}

function applyLset(state: Keyspace, argv: Argv): Reply {
  const key = argv.key(1)
  const list = state.list(key)
  if (!(list instanceof List)) return list ?? noSuchKey
  const given = parseIndex(argv, 2)
  if (given === null) return notInteger
  const index = fromHead(given, list.length)
  if (index < 0 || index >= list.length) return outOfRange
  list.set(index, argv.buffer, argv.from(3), argv.to(3))
  state.noteChange(key)
  state.notify(EVENT.LIST, 'lset', key)
  return OK
}

function applyLinsert(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const key = argv.key(1)
  const list = state.list(key)
  if (!(list instanceof List)) return list ?? ZERO
  const pivot = encoded(argv.buffer, argv.from(3), argv.to(3))
  let found = -1
  list.eachOf(pivot, list.length, false, index => {
    found = index
    return false
  })
  if (found < 0) return MINUS_ONE
  const index = argv.is(2, 'BEFORE') ? found : found + 1
  const from = argv.from(4)
  const to = argv.to(4)
  if (index === 0 || index === list.length) list.push(index === 0, argv.buffer, from, to)
  else list.insertBefore(index, argv.buffer, from, to)
  state.queues?.wrote(key, list, 1, at)
  state.touch(key)
  state.notify(EVENT.LIST, 'linsert', key)
  return integer(list.length)
}

function applyLtrim(state: Keyspace, args: RangeArgs): Reply {
  const list = state.list(args.key)
  if (!(list instanceof List)) return list ?? OK
  const { length } = list
  const start = Math.max(fromHead(args.start, length), 0)
  const stop = Math.min(fromHead(args.stop, length), length - 1)
  const left = Math.max(stop - start + 1, 0)
  if (left > 0) {
    list.take(true, start, null)
    list.take(false, length - 1 - stop, null)
  }
  noteTaken(state, EVENT.LIST, 'ltrim', args.key, left)
  return OK
}

export const listCommands: readonly CommandSpec[] = [
  command('lindex', {
    // If the index is not an integer, that is an error only if the list exists.
    parse: argv => ({ key: argv.latin1(1), index: parseIndex(argv, 2) }),
    query(state, { key, index }) {
      const list = state.list(key)
      if (!(list instanceof List)) return list ?? NULL
      if (index === null) return notInteger
      const word = list.wordAt(fromHead(index, list.length))
      return word === null ? NULL : bulk(word)
    },
  }),
  command('linsert', {
    parse: argv => (argv.is(2, 'BEFORE') || argv.is(2, 'AFTER') ? argv : syntaxError),
    parsedWords: () => 3,
    apply: applyLinsert,
    feeds: argv => [{ key: argv.latin1(1), count: 1, queue: LIST_QUEUE }],
  }),
  command('llen', {
    parse: firstKey,
    query(state, key) {
      const list = state.list(key)
      return list instanceof List ? integer(list.length) : (list ?? ZERO)
    },
  }),
  lpos,
  command('lrange', {
    parse: parseRange,
    query(state, args, { room }) {
      const list = state.list(args.key)
      if (!(list instanceof List)) return list ?? EMPTY_ARRAY
      const start = Math.max(fromHead(args.start, list.length), 0)
      const count = Math.min(fromHead(args.stop, list.length), list.length - 1) - start + 1
      if (count <= 0) return EMPTY_ARRAY
      if (!room.mayHave(count)) return replyTooLarge
      const words = BulksBuilder.for(list, count)
      let before = 0
      list.forwards(start, count, (bytes, at) => {
        words.add(bytes, at)
        const hasRoom = room.word(words.framedBytes - before)
        before = words.framedBytes
        return hasRoom
      })
      return words.reply()
    },
  }),
  command('lrem', {
    parse(argv) {
      const count = parseSigned(argv, 2)
      return typeof count === 'number' ? { argv, count } : count
    },
    apply(state, { argv, count }) {
      const key = argv.key(1)
      const list = state.list(key)
      if (!(list instanceof List)) return list ?? ZERO
      const max = count === 0 ? list.length : Math.abs(count)
      const removed = list.remove(argv.buffer, argv.from(3), argv.to(3), max, count < 0)
      if (removed > 0) noteTaken(state, EVENT.LIST, 'lrem', key, list.length)
      return integer(removed)
    },
  }),
  command('lset', { parse: asIs, apply: applyLset }),
  command('ltrim', { parse: parseRange, apply: applyLtrim }),
]
