// The words of commands that pop from the first of several keys: lists and sorted sets have the same.

import type { Argv } from '../../base/argv.ts'
import { Wait } from '../../base/wait.ts'
import { isError } from '../command.ts'
import { parseCount, parseTimeoutSeconds } from '../integers.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { type ErrorReply, fail, syntaxError } from '../replies/reply.ts'

export const countNotPositive = fail('ERR value is out of range, must be positive')
const numkeysTooSmall = fail('ERR numkeys should be greater than 0')
const countTooSmall = fail('ERR count should be greater than 0')

export type FirstPopArgs = {
  readonly keys: readonly string[]
  /** The left end of a list, the lowest score of a sorted set. */
  readonly atHead: boolean
  /** -1: one element, returned without an array. */
  readonly count: number
  /** null: do not wait. */
  readonly timeout: number | null
}

/** Word i, the name of an end. @returns true: the head */
type ParseEnd = (argv: Argv, i: number) => boolean | ErrorReply

/** See `CommandFunctions.waits`. */
export function waitsIn(queue: string): (state: Keyspace, args: FirstPopArgs) => Wait | null {
  return (state, { keys, timeout }) => {
    const finds = timeout === null || keys.some(key => state.peek(key) !== null)
    return finds ? null : new Wait(keys, timeout, queue)
  }
}

export function parseBlockingPop(argv: Argv, atHead: boolean): FirstPopArgs | ErrorReply {
  const timeout = parseTimeoutSeconds(argv, argv.count - 1)
  if (typeof timeout !== 'number') return timeout
  return { keys: argv.keys(1, argv.count - 1), atHead, count: -1, timeout }
}

/** Parses the words from `numkeys` on, which is at `first`. */
export function parseMultiPop(
  argv: Argv,
  first: number,
  parseEnd: ParseEnd,
): FirstPopArgs | ErrorReply {
  const numkeys = parseCount(argv, first, 1, numkeysTooSmall)
  if (typeof numkeys !== 'number') return numkeys
  const side = first + 1 + numkeys
  if (side >= argv.count) return syntaxError
  const atHead = parseEnd(argv, side)
  if (typeof atHead !== 'boolean') return atHead
  let count = 0
  for (let i = side + 1; i < argv.count; i += 1) {
    if (count > 0 || !argv.is(i, 'COUNT') || i + 1 === argv.count) return syntaxError
    i += 1
    const value = parseCount(argv, i, 1, countTooSmall)
    if (typeof value !== 'number') return value
    count = value
  }
  const keys: string[] = []
  for (let i = first + 1; i < side; i += 1) keys.push(argv.key(i))
  return { keys, atHead, count: Math.max(count, 1), timeout: null }
}

export function parseBlockingMultiPop(argv: Argv, parseEnd: ParseEnd): FirstPopArgs | ErrorReply {
  const args = parseMultiPop(argv, 2, parseEnd)
  if (isError(args)) return args
  const timeout = parseTimeoutSeconds(argv, 1)
  return typeof timeout === 'number' ? { ...args, timeout } : timeout
}
