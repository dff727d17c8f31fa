// The words of commands that name their fields after FIELDS. Redis has three wordings for their errors.

import type { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../command.ts'
import { parseInteger } from '../../integers.ts'
import {
  expiryAt,
  invalidExpireTime,
  type Lifetime,
  lifetimeAt,
} from '../../keys/commands/lifetime.ts'
import { type ErrorReply, fail, notInteger } from '../../replies/reply.ts'
import { FIELD_EXPIRY_MAX } from '../expiring-hash.ts'

/** In a command without options. */
export const FIRST_FIELD = 4
const COUNT_MAX = 2 ** 31 - 1
/** Most bytes of a word that an error repeats. */
const ECHO_BYTES_MAX = 128
const CONDITIONS = ['NX', 'XX', 'GT', 'LT'] as const

const noFieldsWord = fail('ERR Mandatory argument FIELDS is missing or not at the right position')
const countNotPositive = fail('ERR Number of fields must be a positive integer')
const wrongCount = fail('ERR The `numfields` parameter must match the number of arguments')
const negativeTime = fail('ERR invalid expire time, must be >= 0')
const fieldsTwice = fail('ERR FIELDS keyword specified multiple times')
const tooFewWords = fail('ERR wrong number of arguments')
const fieldsMissing = fail('ERR missing FIELDS argument')
const nothingAfterFields = fail('ERR FIELDS requires at least numfields and one field argument')
const countNotAboveZero = fail('ERR Parameter `numFields` should be greater than 0')
const manyConditions = fail('ERR Multiple condition flags specified')
const invalidCount = fail('ERR invalid number of fields')
const timeMissing = fail('ERR missing expire time')
const manyPresences = fail('ERR Only one of FXX or FNX arguments can be specified')

export type Condition = (typeof CONDITIONS)[number]

/** A time as the command `name` gave it. */
export type FieldTime = { readonly name: string; readonly value: number; readonly unit: Lifetime }

/** The fields, with their values if they have any, are the words [first, end). */
export type FieldWords = { first: number; end: number }

export type ExpireOptions = FieldWords & {
  readonly time: FieldTime
  readonly condition: Condition | null
}

/** Of HGETEX and HSETEX. */
export type AccessOptions = FieldWords & {
  time: FieldTime | null
  /** PERSIST or KEEPTTL. */
  isOtherwise: boolean
  /** Whether all fields must exist, or none may; null: either. */
  mustExist: boolean | null
}

/** Unix ms, which may be past. */
export function expiryOfTime({ name, value, unit }: FieldTime, now: Ms): Ms | ErrorReply {
  const expiry = expiryAt(value, unit, now)
  return expiry === null || expiry > FIELD_EXPIRY_MAX ? invalidExpireTime(name) : expiry
}

function parseTime(argv: Argv, i: number, unit: Lifetime, name: string): FieldTime | ErrorReply {
  const value = parseInteger(argv, i)
  if (value === null) return notInteger
  if (value < 0) return negativeTime
  if (value > FIELD_EXPIRY_MAX) return invalidExpireTime(name)
  const time = { name, value: Number(value), unit }
  const earliest = expiryOfTime(time, 0)
  return isError(earliest) ? earliest : time
}

function unknownWord(argv: Argv, i: number): ErrorReply {
  const to = Math.min(argv.to(i), argv.from(i) + ECHO_BYTES_MAX)
  const word = argv.buffer.toString('utf8', argv.from(i), to)
  return fail(`ERR unknown argument: ${word.replace(/[\r\n]/g, ' ')}`)
}

/** The number in word i; null: there is none, or it counts no fields. */
function countAt(argv: Argv, i: number): number | null {
  const count = i < argv.count ? parseInteger(argv, i) : null
  return count === null || count < 1 || count > COUNT_MAX ? null : Number(count)
}

/** Checks `key FIELDS count field...`. */
export function parseFieldsOnly(argv: Argv): Argv | ErrorReply {
  if (!argv.is(2, 'FIELDS')) return noFieldsWord
  const count = parseInteger(argv, 3)
  if (count === null || count < 1) return countNotPositive
  return count === argv.count - FIRST_FIELD ? argv : wrongCount
}

/** Parses HEXPIRE and its like. The condition may stand before or after the fields. */
export function parseExpire(argv: Argv, unit: Lifetime, name: string): ExpireOptions | ErrorReply {
  const time = parseTime(argv, 2, unit, name)
  if (isError(time)) return time
  const conditions = new Set<Condition>()
  let [first, end] = [0, 0]
  for (let i = 3; i < argv.count; i += 1) {
    const condition = CONDITIONS.find(word => argv.is(i, word))
    if (condition !== undefined) {
      conditions.add(condition)
      continue
    }
    if (!argv.is(i, 'FIELDS')) return unknownWord(argv, i)
    if (first > 0) return fieldsTwice
    first = i + 2
    if (first >= argv.count) return nothingAfterFields
    const count = countAt(argv, i + 1)
    if (count === null) return countNotAboveZero
    end = first + count
    if (end > argv.count) return tooFewWords
    i = end - 1
  }
  if (first === 0) return fieldsMissing
  const [condition = null] = conditions
  return conditions.size > 1 ? manyConditions : { first, end, time, condition }
}

/** Parses HGETEX or HSETEX. Options may stand before or after the fields. */
export function parseAccess(argv: Argv, name: 'hgetex' | 'hsetex'): AccessOptions | ErrorReply {
  const options: AccessOptions = {
    first: 0,
    end: 0,
    time: null,
    isOtherwise: false,
    mustExist: null,
  }
  for (let i = 2; i < argv.count;) {
    const next = argv.is(i, 'FIELDS')
      ? takeFields(argv, i, name, options)
      : takeOption(argv, i, name, options)
    if (isError(next)) return next
    i = next
  }
  return options.first === 0 ? fieldsMissing : options
}

/** @returns the word after the fields */
function takeFields(argv: Argv, i: number, name: string, words: FieldWords): number | ErrorReply {
  if (words.first > 0) return fieldsTwice
  if (i + 1 === argv.count) return fail(`ERR wrong number of arguments for '${name}' command`)
  const count = countAt(argv, i + 1)
  if (count === null) return invalidCount
  words.first = i + 2
  words.end = words.first + count * (name === 'hsetex' ? 2 : 1)
  return words.end > argv.count ? tooFewWords : words.end
}

/** @returns the word after the option */
function takeOption(
  argv: Argv,
  i: number,
  name: string,
  options: AccessOptions,
): number | ErrorReply {
  const sets = name === 'hsetex'
  if (sets && (argv.is(i, 'FXX') || argv.is(i, 'FNX'))) {
    if (options.mustExist !== null) return manyPresences
    options.mustExist = argv.is(i, 'FXX')
    return i + 1
  }
  const otherwise = sets ? 'KEEPTTL' : 'PERSIST'
  const unit = lifetimeAt(argv, i)
  if (unit === null && !argv.is(i, otherwise)) return unknownWord(argv, i)
  if (options.time !== null || options.isOtherwise)
    return fail(`ERR Only one of EX, PX, EXAT, PXAT or ${otherwise} arguments can be specified`)
  if (unit === null) {
    options.isOtherwise = true
    return i + 1
  }
  const time = i + 1 < argv.count ? parseTime(argv, i + 1, unit, name) : timeMissing
  if (isError(time)) return time
  options.time = time
  return i + 2
}
