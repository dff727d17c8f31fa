// ZPOPMIN, ZPOPMAX, ZMPOP, and their waiting forms: remove and return the members with the lowest or highest scores.
//
// With several keys, the first one that has a sorted set is used. A key of another type before it is an error.
// A command that waits runs again only when one of its keys has a sorted set; then the same rules apply.

import type { Argv } from '../../../base/argv.ts'
import type { Level } from '../../../base/level.ts'
import { Wait } from '../../../base/wait.ts'
import { ZSET_QUEUE } from '../../blocking-queues.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { scriptingLevelCommand } from '../../commands/facts.ts'
import {
  countNotPositive,
  type FirstPopArgs,
  parseBlockingMultiPop,
  parseBlockingPop,
  parseMultiPop,
  waitsIn,
} from '../../commands/pop-options.ts'
import { addsBack } from '../../commands/putting-back.ts'
import { parseCount } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { LOOP_BYTES_MAX } from '../../list/element.ts'
import {
  array,
  bulk,
  double,
  EMPTY_ARRAY,
  type ErrorReply,
  NULL_ARRAY,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { SortedSet } from '../sorted-set.ts'
import { removeRange, SCORE_TEXT_BYTES_MAX, ScoredReply } from './zset-shared.ts'

function copyOf(bytes: Buffer, from: number, to: number): Buffer {
  const copy = Buffer.allocUnsafe(to - from)
  if (to - from > LOOP_BYTES_MAX) bytes.copy(copy, 0, from, to)
  else for (let k = from; k < to; k += 1) copy[k - from] = bytes[k] as number
  return copy
}

function removeEnd(
  state: Keyspace,
  key: string,
  set: SortedSet,
  atHead: boolean,
  count: number,
  level: Level,
): void {
  const first = atHead ? 0 : set.size - count
  removeRange(state, key, set, first, count, atHead ? 'zpopmin' : 'zpopmax', level)
}

/**
 * Removes at most `count` members, if the reply has room for them.
 *
 * @returns members and scores in turn, in the order of their removal; none if nobody asked
 */
function take(
  state: Keyspace,
  key: string,
  set: SortedSet,
  atHead: boolean,
  count: number,
  { taking, asked, level }: ApplyContext,
): Reply[] | ErrorReply {
  const few = Math.min(count, set.size)
  const taken: Reply[] = []
  if (!taking.mayHave(few)) return replyTooLarge
  set.visit(atHead ? 0 : set.size - few, few, !atHead, (bytes, from, to, score) => {
    const size = to - from + SCORE_TEXT_BYTES_MAX
    // Of several members, each gets an array of its own.
    if ((few === 1 ? taking.word(size) : taking.item(size)) && asked)
      taken.push(bulk(copyOf(bytes, from, to)), double(score))
  })
  if (taking.isSpent) return replyTooLarge
  removeEnd(state, key, set, atHead, few, level)
  return taken
}

/** `count` -1: one member, which RESP3 returns without an array of its own. */
type PopArgs = { readonly key: string; readonly count: number }

function parsePop(argv: Argv): PopArgs | ErrorReply {
  if (argv.count > 3) return syntaxError
  const count = argv.count === 3 ? parseCount(argv, 2, 0, countNotPositive) : -1
  return typeof count === 'number' ? { key: argv.key(1), count } : count
}

function pop(state: Keyspace, { key, count }: PopArgs, atHead: boolean, at: ApplyContext): Reply {
  const set = state.typed(key, 'zset')
  if (isError(set)) return set
  if (set === null || count === 0) return EMPTY_ARRAY
  if (count < 0) {
    const taken = take(state, key, set, atHead, 1, at)
    return isError(taken) ? taken : array(taken)
  }
  const few = Math.min(count, set.size)
  if (!at.taking.mayHave(few * 2)) return replyTooLarge
  // Every replica builds the reply: whether it has room decides what is removed.
  const members = new ScoredReply(set, few, true, at.taking)
  set.visit(atHead ? 0 : set.size - few, few, !atHead, members.take)
  if (at.taking.isSpent) return replyTooLarge
  removeEnd(state, key, set, atHead, few, at.level)
  return members.reply()
}

function inPairs(items: readonly Reply[]): Reply {
  return array(
    Array.from({ length: items.length / 2 }, (_, i) => array(items.slice(2 * i, 2 * i + 2))),
  )
}

/** Removes members from the first sorted set among the keys. */
function popFirst(state: Keyspace, args: FirstPopArgs, at: ApplyContext): Reply | Wait {
  const { keys, atHead, count, timeout } = args
  const mayRun = !at.again || keys.some(key => state.peek(key)?.type === 'zset')
  for (const key of mayRun ? keys : []) {
    const set = state.typed(key, 'zset')
    if (set === null) continue
    if (!(set instanceof SortedSet)) return set
    const taken = take(state, key, set, atHead, Math.max(1, count), at)
    if (isError(taken)) return taken
    const name = bulk(Buffer.from(key, 'latin1'))
    return array(count < 0 ? [name, ...taken] : [name, inPairs(taken)])
  }
  return timeout === null || !at.blocks ? NULL_ARRAY : new Wait(keys, timeout, ZSET_QUEUE)
}

function parseEnd(argv: Argv, i: number): boolean | ErrorReply {
  if (argv.is(i, 'MIN')) return true
  return argv.is(i, 'MAX') ? false : syntaxError
}

function waitingCommand(
  name: string,
  parse: (argv: Argv) => FirstPopArgs | ErrorReply,
): CommandSpec {
  return scriptingLevelCommand(name, {
    parse,
    apply: popFirst,
    waits: waitsIn(ZSET_QUEUE),
    putsBack: (_args, reply) => addsBack(reply),
  })
}

export const zsetPopCommands: readonly CommandSpec[] = [
  scriptingLevelCommand('zpopmin', {
    parse: parsePop,
    apply: (state, args, at) => pop(state, args, true, at),
  }),
  scriptingLevelCommand('zpopmax', {
    parse: parsePop,
    apply: (state, args, at) => pop(state, args, false, at),
  }),
  scriptingLevelCommand('zmpop', {
    parse: argv => parseMultiPop(argv, 1, parseEnd),
    apply: popFirst,
  }),
  waitingCommand('bzpopmin', argv => parseBlockingPop(argv, true)),
  waitingCommand('bzpopmax', argv => parseBlockingPop(argv, false)),
  waitingCommand('bzmpop', argv => parseBlockingMultiPop(argv, parseEnd)),
]
