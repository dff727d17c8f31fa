// Shared by commands that remove elements from the ends of lists.

import type { Argv } from '../../../base/argv.ts'
import type { ApplyContext } from '../../command.ts'
import { noteTaken } from '../../keys/commands/deletion.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import { bulk, type ErrorReply, NULL, OK, type Reply, syntaxError } from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { wordLength } from '../element.ts'
import type { List } from '../list.ts'

/** Word i, LEFT or RIGHT. @returns true: the head */
export function parseSide(argv: Argv, i: number): boolean | ErrorReply {
  if (argv.is(i, 'LEFT')) return true
  return argv.is(i, 'RIGHT') ? false : syntaxError
}

/** Whether the reply has room for `count` elements from one end. If not, they must stay in the list. */
export function mayTake(
  list: List,
  atHead: boolean,
  count: number,
  { taking }: ApplyContext,
): boolean {
  const first = atHead ? 0 : list.length - count
  list.forwards(first, count, (bytes, at) => taking.word(wordLength(bytes, at)))
  return !taking.isSpent
}

/** Removes and returns one element of the list at `key`. */
export function takeOne(
  state: Keyspace,
  key: string,
  list: List,
  atHead: boolean,
  at: ApplyContext,
): Reply {
  if (!at.taking.word(list.endLength(atHead))) return replyTooLarge
  const reply = at.asked ? bulk(list.endWord(atHead)) : OK
  list.take(atHead, 1, null)
  noteTaken(state, EVENT.LIST, atHead ? 'lpop' : 'rpop', key, list.length)
  return reply
}

/** Removes and returns at most `count` elements of the list at `key`, in the order of their removal. */
export function takeSome(
  state: Keyspace,
  key: string,
  list: List,
  atHead: boolean,
  count: number,
  at: ApplyContext,
): Reply {
  const few = Math.min(count, list.length)
  if (!mayTake(list, atHead, few, at)) return replyTooLarge
  const words = at.asked ? BulksBuilder.for(list, few) : null
  list.take(atHead, few, words)
  if (few > 0) noteTaken(state, EVENT.LIST, atHead ? 'lpop' : 'rpop', key, list.length)
  return words === null ? NULL : words.reply()
}
