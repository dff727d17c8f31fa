// ZADD and ZINCRBY: add members to a sorted set, or change their scores.
//
// A hot path: members are copied from the entry's bytes into the set.

import type { Argv } from '../../../base/argv.ts'
import { ZSET_QUEUE } from '../../blocking-queues.ts'
import type { ApplyContext, CommandSpec, Feed } from '../../command.ts'
import { scriptingLevelCommand } from '../../commands/facts.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  double,
  type ErrorReply,
  fail,
  integer,
  NULL,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { parseScore } from '../score-text.ts'
import { SortedSet } from '../sorted-set.ts'

const NX = 1
const XX = 2
const GT = 4
const LT = 8
const CH = 16
const INCR = 32
const OPTIONS = Object.entries({ NX, XX, GT, LT, CH, INCR })
/** Every option begins with a letter, and no byte of a decimal number before its exponent is as high. */
const LETTER_MIN = 0x41

const nxWithXx = fail('ERR XX and NX options at the same time are not compatible')
const severalConditions = fail('ERR GT, LT, and/or NX options at the same time are not compatible')
const severalIncrements = fail('ERR INCR option supports a single increment-element pair')
const notFloat = fail('ERR value is not a valid float')
const notANumber = fail('ERR resulting score is not a number (NaN)')

type AddArgs = {
  readonly argv: Argv
  readonly options: number
  /** Position of the first score. */
  readonly first: number
  /** The first score. The others are parsed again, since there may be half a million. */
  readonly score: number
}

/** The bit of the option in word i, or 0. */
function optionOf(argv: Argv, i: number): number {
  if ((argv.buffer[argv.from(i)] as number) < LETTER_MIN) return 0
  return OPTIONS.find(([name]) => argv.is(i, name))?.[1] ?? 0
}

/** @param given options that the name of the command implies */
function parseAdd(argv: Argv, given: number): AddArgs | ErrorReply {
  let options = given
  let first = 2
  for (; first < argv.count; first += 1) {
    const option = optionOf(argv, first)
    if (option === 0) break
    options |= option
  }
  const words = argv.count - first
  if (words === 0 || words % 2 !== 0) return syntaxError
  if ((options & NX) !== 0 && (options & XX) !== 0) return nxWithXx
  const conditions = options & (NX | GT | LT)
  if ((conditions & (conditions - 1)) !== 0) return severalConditions
  if ((options & INCR) !== 0 && words > 2) return severalIncrements
  for (let i = first + 2; i < argv.count; i += 2)
    if (Number.isNaN(parseScore(argv, i))) return notFloat
  const score = parseScore(argv, first)
  return Number.isNaN(score) ? notFloat : { argv, options, first, score }
}

/** Whether the options let a member with the score `old` get `score`. `old` NaN: it is new. */
function isAllowed(options: number, old: number, score: number): boolean {
  if (Number.isNaN(old)) return (options & XX) === 0
  if ((options & GT) !== 0) return score > old
  return (options & LT) !== 0 ? score < old : (options & NX) === 0
}

/** Gives the member in word i its score. @returns whether that is a change */
function write(
  set: SortedSet,
  argv: Argv,
  i: number,
  old: number,
  score: number,
  at: ApplyContext,
): boolean {
  if (Number.isNaN(old)) set.add(argv.buffer, argv.from(i), argv.to(i), score, at.prng)
  else if (old !== score) set.move(argv.buffer, argv.from(i), argv.to(i), old, score)
  return old !== score
}

function increment(state: Keyspace, set: SortedSet, args: AddArgs, at: ApplyContext): Reply {
  const { argv, options, first } = args
  const old = set.score(argv.buffer, argv.from(first + 1), argv.to(first + 1))
  const score = Number.isNaN(old) ? args.score : old + args.score
  if (Number.isNaN(score) && (options & NX) === 0) return notANumber
  if (!isAllowed(options, old, score)) return NULL
  if (write(set, argv, first + 1, old, score, at)) {
    state.touch(argv.key(1))
    state.notify(EVENT.ZSET, 'zincr', argv.key(1))
  }
  return double(score)
}

function addAll(state: Keyspace, set: SortedSet, args: AddArgs, at: ApplyContext): Reply {
  const { argv, options, first } = args
  const before = set.size
  let changed = 0
  for (let i = first; i < argv.count; i += 2) {
    const score = i === first ? args.score : parseScore(argv, i)
    const old = set.score(argv.buffer, argv.from(i + 1), argv.to(i + 1))
    if (isAllowed(options, old, score) && write(set, argv, i + 1, old, score, at)) changed += 1
  }
  if (changed > 0) {
    state.touch(argv.key(1))
    state.notify(EVENT.ZSET, 'zadd', argv.key(1))
  }
  return integer((options & CH) === 0 ? set.size - before : changed)
}

function applyAdd(state: Keyspace, args: AddArgs, at: ApplyContext): Reply {
  const key = args.argv.key(1)
  const increments = (args.options & INCR) !== 0
  let set = state.typed(key, 'zset')
  if (!(set instanceof SortedSet)) {
    if (set !== null) return set
    if ((args.options & XX) !== 0) return increments ? NULL : ZERO
    set = new SortedSet()
    state.put(key, set)
  }
  return increments ? increment(state, set, args, at) : addAll(state, set, args, at)
}

function feeds(argv: Argv): readonly Feed[] {
  let first = 2
  for (; first < argv.count && optionOf(argv, first) !== 0; first += 1)
    if (argv.is(first, 'XX')) return []
  return [{ key: argv.latin1(1), count: (argv.count - first) >> 1, queue: ZSET_QUEUE }]
}

export const zaddCommands: readonly CommandSpec[] = [
  scriptingLevelCommand('zadd', { parse: argv => parseAdd(argv, 0), apply: applyAdd, feeds }),
  scriptingLevelCommand('zincrby', { parse: argv => parseAdd(argv, INCR), apply: applyAdd, feeds }),
]
