// The arguments of XREAD and XREADGROUP, which share most options.

import type { Argv } from '../../../base/argv.ts'
import { clampToSafe, parseCount, parseInteger, parseTimeoutMs } from '../../integers.ts'
import { type ErrorReply, fail, notInteger, syntaxError } from '../../replies/reply.ts'

const badMaxCount = fail('ERR MAXCOUNT must be a positive integer')
const badMaxSize = fail('ERR MAXSIZE must be a positive integer')
const maxCountBelowCount = fail('ERR MAXCOUNT must be greater than or equal to COUNT')
const missingGroup = fail('ERR Missing GROUP option for XREADGROUP')
const minIdleNotInteger = fail('ERR min-idle-time is not an integer or out of range')
const minIdleNegative = fail('ERR min-idle-time must be a positive integer')

/** `A` is the parsed form of an ID: the position after which to read. */
export class ReadArgs<A> {
  /** Most entries per stream; Infinity: all. */
  count = Number.POSITIVE_INFINITY
  /** Most entries of the reply; Infinity: all. */
  maxCount = Number.POSITIVE_INFINITY
  /** Approximate limit of the reply in bytes; Infinity: none. */
  maxSize = Number.POSITIVE_INFINITY
  /** Ms to wait at most, 0: without end; null: do not wait. */
  timeout: number | null = null
  /** The options from here on are XREADGROUP's. */
  hasGroup = false
  group = ''
  consumer = ''
  noAck = false
  /** In a managed group, reading the consumer's pending entries does not count as a delivery. */
  resumes = false
  /** Tells which streams have something, and delivers nothing. */
  peeks = false
  withLease = false
  /** Ms since the last delivery of pending entries to claim; null: claims none. */
  minIdle: number | null = null
  keys: string[] = []
  /** Per key. An error is returned only when the command runs: Redis reports problems with keys first. */
  after: (A | ErrorReply)[] = []

  reset(): void {
    this.count = Number.POSITIVE_INFINITY
    this.maxCount = Number.POSITIVE_INFINITY
    this.maxSize = Number.POSITIVE_INFINITY
    this.timeout = null
    this.hasGroup = false
    this.noAck = false
    this.resumes = false
    this.peeks = false
    this.withLease = false
    this.minIdle = null
  }
}

type Form<A> = {
  /** Whether the command is XREADGROUP. */
  readonly isGroup: boolean
  /** The error if keys and IDs do not match in number. */
  readonly unbalanced: ErrorReply
  parseAfter(argv: Argv, i: number): A | ErrorReply
}

function onlyForGroups(option: string): ErrorReply {
  return fail(`ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`)
}

function parseStreamCount(argv: Argv, i: number): number | ErrorReply {
  const value = parseInteger(argv, i)
  if (value === null) return notInteger
  return value > 0 ? clampToSafe(value) : Number.POSITIVE_INFINITY
}

function parseMinIdle(argv: Argv, i: number): number | ErrorReply {
  const value = parseInteger(argv, i)
  if (value === null) return minIdleNotInteger
  return value < 0 ? minIdleNegative : clampToSafe(value)
}

/** Options of XREADGROUP that Redis does not have. */
const FLAGS = [
  ['RESUME', 'resumes'],
  ['PEEK', 'peeks'],
  ['WITHLEASE', 'withLease'],
] as const

/** Options with a number. */
const NUMBERS: readonly {
  readonly name: string
  readonly field: 'count' | 'maxCount' | 'maxSize' | 'minIdle' | 'timeout'
  parse(argv: Argv, i: number): number | ErrorReply
}[] = [
  { name: 'BLOCK', field: 'timeout', parse: parseTimeoutMs },
  { name: 'COUNT', field: 'count', parse: parseStreamCount },
  { name: 'CLAIM', field: 'minIdle', parse: parseMinIdle },
  { name: 'MAXCOUNT', field: 'maxCount', parse: (argv, i) => parseCount(argv, i, 1, badMaxCount) },
  { name: 'MAXSIZE', field: 'maxSize', parse: (argv, i) => parseCount(argv, i, 1, badMaxSize) },
]

/** Parses the option at word i. @returns the position of its last word, or an error */
function parseOption<A>(
  argv: Argv,
  i: number,
  args: ReadArgs<A>,
  isGroup: boolean,
): number | ErrorReply {
  const more = argv.count - i - 1
  if (argv.is(i, 'GROUP') && more > 1) {
    args.hasGroup = true
    args.group = argv.key(i + 1)
    args.consumer = argv.key(i + 2)
    return isGroup ? i + 2 : onlyForGroups('GROUP')
  }
  if (argv.is(i, 'NOACK')) {
    args.noAck = true
    return isGroup ? i : onlyForGroups('NOACK')
  }
  for (const { name, field, parse } of NUMBERS) {
    if (!argv.is(i, name)) continue
    if (more === 0) return syntaxError
    if (field === 'minIdle' && !isGroup) return onlyForGroups('CLAIM')
    const value = parse(argv, i + 1)
    if (typeof value !== 'number') return value
    args[field] = value
    return i + 1
  }
  const flag = isGroup ? FLAGS.find(([name]) => argv.is(i, name)) : undefined
  if (flag === undefined) return syntaxError
  args[flag[1]] = true
  return i
}

/** @param args gets the arguments, and is returned unless one is wrong */
export function parseRead<A, T extends ReadArgs<A>>(
  argv: Argv,
  form: Form<A>,
  args: T,
): T | ErrorReply {
  args.reset()
  let i = 1
  for (; i < argv.count; i += 1) {
    if (i + 1 < argv.count && argv.is(i, 'STREAMS')) break
    const last = parseOption(argv, i, args, form.isGroup)
    if (typeof last !== 'number') return last
    i = last
  }
  if (i >= argv.count) return syntaxError
  if (args.count !== Number.POSITIVE_INFINITY && args.maxCount < args.count)
    return maxCountBelowCount
  const first = i + 1
  const streams = (argv.count - first) / 2
  if (!Number.isInteger(streams)) return form.unbalanced
  if (form.isGroup && !args.hasGroup) return missingGroup
  args.keys = [argv.key(first)]
  args.after = [form.parseAfter(argv, first + streams)]
  for (let k = first + 1; k < first + streams; k += 1) {
    args.keys.push(argv.key(k))
    args.after.push(form.parseAfter(argv, k + streams))
  }
  return args
}
