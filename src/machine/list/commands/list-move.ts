// LMOVE, RPOPLPUSH, LMOVEM, and their waiting forms BLMOVE, BRPOPLPUSH, BLMOVEM: move elements from one
// list to another, or within one list.
//
// All errors are found before anything moves. Commands that wait on the destination are served as after
// a push.

import type { Argv } from '../../../base/argv.ts'
import { Wait } from '../../../base/wait.ts'
import { LIST_QUEUE } from '../../blocking-queues.ts'
import { type ApplyContext, type CommandSpec, type Feed, isError } from '../../command.ts'
import { command } from '../../commands/facts.ts'
import { parseCount, parseTimeoutSeconds } from '../../integers.ts'
import { noteTaken } from '../../keys/commands/deletion.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { BulksBuilder } from '../../replies/bulks-builder.ts'
import {
  bulk,
  type ErrorReply,
  fail,
  NULL,
  NULL_ARRAY,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { replyTooLarge } from '../../replies/reply-room.ts'
import { List } from '../list.ts'
import { mayTake, parseSide } from './list-ends.ts'

const countTooSmall = fail('ERR count should be greater than 0')

type MoveArgs = {
  readonly source: string
  readonly destination: string
  readonly fromHead: boolean
  readonly toHead: boolean
  /** null: do not wait. */
  readonly timeout: number | null
}

/** LMOVEM also has a count and an order. */
type ManyArgs = MoveArgs & {
  readonly count: number
  /** EXACTLY: moves nothing if there are fewer elements. */
  readonly isExact: boolean
  /** BULK: the elements keep their order. OBO: as if they were moved one by one. */
  readonly inBulk: boolean
}

/** The list to take from, or the outcome if it has fewer than `least` elements. */
function sourceOf(
  state: Keyspace,
  args: MoveArgs,
  least: number,
  missing: Reply,
  at: ApplyContext,
): List | Reply | Wait {
  const list = state.list(args.source)
  if (isError(list) && !at.again) return list
  if (list instanceof List && list.length >= least) return list
  if (args.timeout === null || !at.blocks) return missing
  return new Wait([args.source], args.timeout, LIST_QUEUE)
}

/** See `CommandFunctions.waits`. */
function waitsForSource(state: Keyspace, { source, timeout }: MoveArgs): Wait | null {
  const finds = timeout === null || state.peek(source) !== null
  return finds ? null : new Wait([source], timeout, LIST_QUEUE)
}

function move(state: Keyspace, args: MoveArgs, at: ApplyContext): Reply | Wait {
  const source = sourceOf(state, args, 1, NULL, at)
  if (!(source instanceof List)) return source
  const found = state.list(args.destination)
  if (isError(found)) return found
  const word = source.endWord(args.fromHead)
  source.take(args.fromHead, 1, null)
  const destination = found ?? makeList(state, args.destination)
  destination.push(args.toHead, word, 0, word.length)
  state.queues?.wrote(args.destination, destination, 1, at)
  noteMove(state, args, source)
  return bulk(word)
}

/** Reports that elements were moved from `source` to the destination. */
function noteMove(state: Keyspace, args: MoveArgs, source: List): void {
  state.notify(EVENT.LIST, args.toHead ? 'lpush' : 'rpush', args.destination)
  noteTaken(state, EVENT.LIST, args.fromHead ? 'lpop' : 'rpop', args.source, source.length)
  state.touch(args.destination)
}

function makeList(state: Keyspace, key: string): List {
  const list = new List()
  state.put(key, list)
  return list
}

function moveMany(state: Keyspace, args: ManyArgs, at: ApplyContext): Reply | Wait {
  const { fromHead, toHead, count, isExact, inBulk } = args
  const source = sourceOf(state, args, isExact ? count : 1, NULL_ARRAY, at)
  if (!(source instanceof List)) return source
  const found = state.list(args.destination)
  if (isError(found)) return found
  const few = Math.min(count, source.length)
  if (!mayTake(source, fromHead, few, at)) return replyTooLarge
  const words = BulksBuilder.for(source, few)
  source.take(fromHead, few, words)
  // In the order in which they will be in the destination. Elements from the tail were taken in reverse.
  const isTurned = inBulk ? !fromHead : toHead
  const bounds = isTurned ? turned(words) : words.bounds
  const destination = found ?? makeList(state, args.destination)
  const { bytes } = words
  for (let k = 0; k < bounds.length; k += 2) {
    const i = toHead ? bounds.length - 2 - k : k
    destination.push(toHead, bytes, bounds[i] as number, bounds[i + 1] as number)
  }
  state.queues?.wrote(args.destination, destination, few, at)
  noteMove(state, args, source)
  return { kind: 'bulks', bytes, bounds }
}

/** The bounds of the words in reverse order. */
function turned({ bounds }: BulksBuilder): number[] {
  const out: number[] = []
  for (let i = bounds.length - 2; i >= 0; i -= 2)
    out.push(bounds[i] as number, bounds[i + 1] as number)
  return out
}

function parseSides(argv: Argv): MoveArgs | ErrorReply {
  const fromHead = parseSide(argv, 3)
  if (typeof fromHead !== 'boolean') return fromHead
  const toHead = parseSide(argv, 4)
  if (typeof toHead !== 'boolean') return toHead
  return { source: argv.key(1), destination: argv.key(2), fromHead, toHead, timeout: null }
}

function parseRpoplpush(argv: Argv): MoveArgs {
  const source = argv.key(1)
  return { source, destination: argv.key(2), fromHead: false, toHead: true, timeout: null }
}

/** Adds the timeout, word i. */
function withTimeout<A extends MoveArgs>(
  args: A | ErrorReply,
  argv: Argv,
  i: number,
): A | ErrorReply {
  if (isError(args)) return args
  const timeout = parseTimeoutSeconds(argv, i)
  return typeof timeout === 'number' ? { ...args, timeout } : timeout
}

/** Parses LMOVEM. @param i position of the optional EXACTLY or COUNT */
function parseMany(argv: Argv, i: number): ManyArgs | ErrorReply {
  const args = parseSides(argv)
  if (isError(args)) return args
  if (argv.count === i) return { ...args, count: 1, isExact: false, inBulk: false }
  if (argv.count !== i + 3) return syntaxError
  const isExact = argv.is(i, 'EXACTLY')
  if (!isExact && !argv.is(i, 'COUNT')) return syntaxError
  const inBulk = argv.is(i + 2, 'BULK')
  if (!inBulk && !argv.is(i + 2, 'OBO')) return syntaxError
  const count = parseCount(argv, i + 1, 1, countTooSmall)
  return typeof count === 'number' ? { ...args, count, isExact, inBulk } : count
}

function feedsDestination(argv: Argv): readonly Feed[] {
  return [{ key: argv.latin1(2), count: 1, queue: LIST_QUEUE }]
}

function feedsMany(argv: Argv): readonly Feed[] {
  for (const i of [5, 6]) {
    const args = parseMany(argv, i)
    if (!isError(args)) return [{ key: argv.latin1(2), count: args.count, queue: LIST_QUEUE }]
  }
  return []
}

export const listMoveCommands: readonly CommandSpec[] = [
  command('blmove', {
    parse: argv => withTimeout(parseSides(argv), argv, 5),
    apply: move,
    waits: waitsForSource,
    feeds: feedsDestination,
  }),
  command('blmovem', {
    parse: argv => withTimeout(parseMany(argv, 6), argv, 5),
    apply: moveMany,
    waits: waitsForSource,
    feeds: feedsMany,
  }),
  command('brpoplpush', {
    parse: argv => withTimeout(parseRpoplpush(argv), argv, 3),
    apply: move,
    waits: waitsForSource,
    feeds: feedsDestination,
  }),
  command('lmove', { parse: parseSides, apply: move, feeds: feedsDestination }),
  command('lmovem', { parse: argv => parseMany(argv, 5), apply: moveMany, feeds: feedsMany }),
  command('rpoplpush', { parse: parseRpoplpush, apply: move, feeds: feedsDestination }),
]
