// Unions, intersections and differences of sorted sets. A plain set counts as one whose scores are all 1.
//
// The work is counted before it is done, from the sizes alone, so that every replica refuses the same commands.

import type { Argv } from '../../../base/argv.ts'
import { AGGREGATE_COUNT_LEVEL } from '../../../base/level.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { scriptingLevelCommand } from '../../commands/command-info.ts'
import { clampToSafe, parseCount, parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { Prng } from '../../prng.ts'
import {
  type ErrorReply,
  fail,
  integer,
  notInteger,
  syntaxError,
  wrongType,
} from '../../replies/reply.ts'
import { MemberSet } from '../../set/member-set.ts'
import { parseScore } from '../score-text.ts'
import type { VisitScored } from '../scored-entry.ts'
import { SortedSet } from '../sorted-set.ts'
import { Gathered, isTooMuch, tooMuch } from './zset-gathered.ts'
import { ScoredReply, store } from './zset-shared.ts'

export type ZsetOperation = 'union' | 'inter' | 'diff'
/** What becomes of the result. The names are the endings of the commands. */
type Use = '' | 'store' | 'card'
type Aggregate = (a: number, b: number) => number

/** Where infinities cancel each other or are multiplied by 0, Redis takes 0. */
const orZero = (score: number): number => (Number.isNaN(score) ? 0 : score)
const sum: Aggregate = (a, b) => orZero(a + b)
/** A sum in which every score is taken as 1. */
const tally: Aggregate = (a, b) => sum(a, b)
const AGGREGATES: readonly (readonly [string, Aggregate])[] = [
  ['SUM', sum],
  ['COUNT', tally],
  ['MIN', (a, b) => (Number.isNaN(b) ? a : Math.min(a, b))],
  ['MAX', (a, b) => (Number.isNaN(b) ? a : Math.max(a, b))],
]

const badWeight = fail('ERR weight value is not a float')
const negativeLimit = fail("ERR LIMIT can't be negative")

type Options = {
  /** Empty: all are 1. */
  weights: readonly number[]
  aggregate: Aggregate
  /** AGGREGATE COUNT came before any error, though another AGGREGATE may have replaced it. */
  namesCount: boolean
  withScores: boolean
  /** 0: none. */
  limit: number
}

type AlgebraArgs = {
  /** The key of a result that is stored. */
  readonly target: string
  readonly keys: readonly string[]
  readonly options: Readonly<Options>
  /** Of the options. As in Redis, a key of the wrong type comes first. */
  readonly error: ErrorReply | null
}

/** Parses WEIGHTS or AGGREGATE at word i. @returns the number of their words */
function parseScoring(argv: Argv, i: number, keys: number, options: Options): number | ErrorReply {
  if (argv.is(i, 'WEIGHTS') && i + keys < argv.count) {
    options.weights = Array.from({ length: keys }, (_, k) => parseScore(argv, i + 1 + k))
    return options.weights.some(Number.isNaN) ? badWeight : 1 + keys
  }
  if (!argv.is(i, 'AGGREGATE') || i + 1 === argv.count) return syntaxError
  const aggregate = AGGREGATES.find(([name]) => argv.is(i + 1, name))?.[1]
  if (aggregate === undefined) return syntaxError
  options.aggregate = aggregate
  options.namesCount ||= aggregate === tally
  return 2
}

/** Parses LIMIT at word i. @returns the number of its words */
export function parseLimit(argv: Argv, i: number, options: { limit: number }): number | ErrorReply {
  if (!argv.is(i, 'LIMIT') || i + 1 === argv.count) return syntaxError
  const limit = parseCount(argv, i + 1, 0, negativeLimit)
  if (typeof limit !== 'number') return limit
  options.limit = limit
  return 2
}

function parseOptions(
  argv: Argv,
  first: number,
  keys: number,
  operation: ZsetOperation,
  use: Use,
): Pick<AlgebraArgs, 'options' | 'error'> {
  const options: Options = {
    weights: [],
    aggregate: sum,
    namesCount: false,
    withScores: false,
    limit: 0,
  }
  for (let i = first; i < argv.count;) {
    let words: number | ErrorReply = syntaxError
    if (use === '' && argv.is(i, 'WITHSCORES')) {
      options.withScores = true
      words = 1
    } else if (use === 'card') words = parseLimit(argv, i, options)
    else if (operation !== 'diff') words = parseScoring(argv, i, keys, options)
    if (typeof words !== 'number') return { options, error: words }
    i += words
  }
  return { options, error: null }
}

function parser(operation: ZsetOperation, use: Use): (argv: Argv) => AlgebraArgs | ErrorReply {
  const noKeys = fail(`ERR at least 1 input key is needed for 'z${operation}${use}' command`)
  const first = use === 'store' ? 3 : 2
  return argv => {
    const given = parseInteger(argv, first - 1)
    if (given === null) return notInteger
    if (given < 1) return noKeys
    const count = clampToSafe(given)
    if (count > argv.count - first) return syntaxError
    const keys = Array.from({ length: count }, (_, i) => argv.latin1(first + i))
    return {
      target: argv.latin1(1),
      keys,
      ...parseOptions(argv, first + count, count, operation, use),
    }
  }
}

type Input = {
  readonly set: SortedSet | MemberSet
  readonly weight: number
  readonly ignoresScores: boolean
}

const NOTHING = new SortedSet()

function each({ set }: Input, visit: VisitScored): void {
  if (set instanceof SortedSet) set.each(visit)
  else set.each((bytes, from, to) => visit(bytes, from, to, 1))
}

/** NaN: there is no such member. */
function scoreIn({ set, ignoresScores }: Input, bytes: Buffer, from: number, to: number): number {
  if (!(set instanceof SortedSet)) return set.has(bytes, from, to) ? 1 : Number.NaN
  const score = set.score(bytes, from, to)
  return ignoresScores && !Number.isNaN(score) ? 1 : score
}

function gather(input: Input): Gathered {
  const members = new Gathered()
  each(input, (bytes, from, to, score) =>
    members.add(bytes, from, to, orZero((input.ignoresScores ? 1 : score) * input.weight)),
  )
  return members
}

function union(inputs: readonly Input[], aggregate: Aggregate, prng: Prng): SortedSet {
  const result = new SortedSet()
  for (const input of inputs)
    gather(input).update((bytes, from, to, score) => {
      const old = result.score(bytes, from, to)
      const next = Number.isNaN(old) ? score : aggregate(old, score)
      if (Number.isNaN(old)) result.add(bytes, from, to, next, prng)
      else if (next !== old) result.move(bytes, from, to, old, next)
      return next
    })
  return result
}

/** The members of the first input that are in all others, or with `aggregate` null in none of them. */
function filter([first, ...others]: readonly Input[], aggregate: Aggregate | null): Gathered {
  const members = gather(first as Input)
  for (const other of others)
    members.update((bytes, from, to, score) => {
      const theirs = scoreIn(other, bytes, from, to)
      if (aggregate === null) return Number.isNaN(theirs) ? score : Number.NaN
      return Number.isNaN(theirs) ? theirs : aggregate(score, theirs * other.weight)
    })
  return members
}

/** A union visits all inputs. The others look for each member of the first input in every one. */
export function isTooLarge(operation: ZsetOperation, inputs: readonly Input['set'][]): boolean {
  let members = 0
  let bytes = 0
  for (const input of inputs) {
    const set = operation === 'union' ? input : (inputs[0] as Input['set'])
    members += set.size
    bytes += set.size === 0 ? 0 : set.bytesOf(set.size)
  }
  return isTooMuch(members, bytes)
}

type Task = { readonly inputs: readonly Input[]; readonly options: Readonly<Options> }

function taskOf(
  state: Keyspace,
  args: AlgebraArgs,
  operation: ZsetOperation,
  at: ApplyContext,
): Task | ErrorReply {
  const sets: (SortedSet | MemberSet)[] = []
  for (const key of args.keys) {
    const value = state.value(key)
    state.noteReadInWrite(key)
    if (value !== null && !(value instanceof SortedSet || value instanceof MemberSet))
      return wrongType
    sets.push(value ?? NOTHING)
  }
  const { options, error } = args
  if (options.namesCount && (at.clusterLevel ?? at.level) < AGGREGATE_COUNT_LEVEL)
    return syntaxError
  if (error !== null) return error
  const ignoresScores = options.aggregate === tally
  const inputs = sets.map((set, i) => ({ set, weight: options.weights[i] ?? 1, ignoresScores }))
  // Sums of doubles depend on their order. Redis begins with the smallest set.
  if (operation !== 'diff') inputs.sort((a, b) => a.set.size - b.set.size)
  const ordered = inputs.map(({ set }) => set)
  return isTooLarge(operation, ordered) ? tooMuch : { inputs, options }
}

function resultOf(
  { inputs, options }: Task,
  operation: ZsetOperation,
  at: ApplyContext,
): SortedSet {
  if (operation === 'union') return union(inputs, options.aggregate, at.prng)
  return filter(inputs, operation === 'inter' ? options.aggregate : null).toSet(at.prng)
}

/**
 * Whether the parsed arguments of any command need AGGREGATE_COUNT_LEVEL. The commands' `level` must not say so: below
 * that level, scripts have to get a syntax error.
 */
export function namesCount(args: unknown): boolean {
  return (args as Partial<AlgebraArgs> | null)?.options?.namesCount === true
}

function algebraCommands(operation: ZsetOperation): readonly CommandSpec[] {
  const name = `z${operation}`
  return [
    scriptingLevelCommand(name, {
      parse: parser(operation, ''),
      query(state, args, at) {
        const task = taskOf(state, args, operation, at)
        if (isError(task)) return task
        const set = resultOf(task, operation, at)
        const members = new ScoredReply(set, set.size, task.options.withScores, at.room)
        set.each(members.take)
        return members.reply()
      },
    }),
    scriptingLevelCommand(`${name}store`, {
      parse: parser(operation, 'store'),
      apply(state, args, at) {
        const task = taskOf(state, args, operation, at)
        if (isError(task)) return task
        return store(state, args.target, resultOf(task, operation, at), `${name}store`)
      },
    }),
  ]
}

export const zsetAlgebraCommands: readonly CommandSpec[] = [
  ...algebraCommands('union'),
  ...algebraCommands('inter'),
  ...algebraCommands('diff'),
  scriptingLevelCommand('zintercard', {
    parse: parser('inter', 'card'),
    query(state, args, at) {
      const task = taskOf(state, args, 'inter', at)
      if (isError(task)) return task
      return integer(filter(task.inputs, sum).count(task.options.limit))
    },
  }),
]
