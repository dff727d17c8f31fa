// Numbers as clients write them: signed 64-bit integers, parsed strictly (Redis: string2ll), and
// timeouts in seconds, parsed as C parses floating-point numbers.

import type { Argv } from '../base/argv.ts'
import { type ErrorReply, fail, notInteger } from './replies/reply.ts'
import { parseLongDouble } from './string/long-double.ts'

const ZERO = 0x30
const NINE = 0x39
const DASH = 0x2d
const SAFE_DIGITS = 15
export const INT64_MIN = -(1n << 63n)
export const INT64_MAX = (1n << 63n) - 1n
const STRICT = /^(?:0|-?[1-9][0-9]{0,18})$/

/**
 * Word i as a signed 64-bit integer: decimal, without `+`, leading zeros and blanks.
 *
 * @returns a bigint beyond 2^53; null: not an integer
 */
export function parseInteger(argv: Argv, i: number): number | bigint | null {
  const from = argv.from(i)
  const to = argv.to(i)
  const bytes = argv.buffer
  const negative = bytes[from] === DASH && to > from
  const first = negative ? from + 1 : from
  const digits = to - first
  if (digits < 1 || digits > SAFE_DIGITS) return digits < 1 ? null : integerOf(argv.latin1(i))
  if (bytes[first] === ZERO) return digits === 1 && !negative ? 0 : null
  let value = 0
  for (let k = first; k < to; k += 1) {
    const byte = bytes[k] as number
    if (byte < ZERO || byte > NINE) return null
    value = value * 10 + (byte - ZERO)
  }
  return negative ? -value : value
}

/** The same for text with one character per byte. */
export function integerOf(text: string): number | bigint | null {
  if (!STRICT.test(text)) return null
  if (text.length <= SAFE_DIGITS) return Number(text)
  const value = BigInt(text)
  if (value < INT64_MIN || value > INT64_MAX) return null
  const near = Number(value)
  return Number.isSafeInteger(near) ? near : value
}

/** The sum of two such integers, or null if it does not fit 64 bits. */
export function addIntegers(a: number | bigint, b: number | bigint): number | bigint | null {
  if (typeof a === 'number' && typeof b === 'number' && Number.isSafeInteger(a + b)) return a + b
  const sum = BigInt(a) + BigInt(b)
  if (sum < INT64_MIN || sum > INT64_MAX) return null
  const near = Number(sum)
  return Number.isSafeInteger(near) ? near : sum
}

/** The nearest safe integer, for values that are only compared or counted down. */
export function clampToSafe(value: number | bigint): number {
  if (typeof value === 'number') return value
  return value < 0 ? Number.MIN_SAFE_INTEGER : Number.MAX_SAFE_INTEGER
}

const outOfRange = fail(
  'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807',
)

/** Word i as a signed number that can be negated: Redis refuses the lowest one. */
export function parseSigned(argv: Argv, i: number): number | ErrorReply {
  const value = parseInteger(argv, i)
  if (value === null) return notInteger
  return value === INT64_MIN ? outOfRange : clampToSafe(value)
}

/** Word i as a number from `min` up. Anything else gets the same `refusal`, as in Redis. */
export function parseCount(
  argv: Argv,
  i: number,
  min: number,
  refusal: ErrorReply,
): number | ErrorReply {
  const value = parseInteger(argv, i)
  return value === null || value < min ? refusal : clampToSafe(value)
}

const timeoutNotInteger = fail('ERR timeout is not an integer or out of range')
const timeoutNegative = fail('ERR timeout is negative')
const timeoutTooLong = fail('ERR timeout is out of range')

const timeoutNotFloat = fail('ERR timeout is not a float or out of range')
/** After a longer wait, the end time would not fit 64 bits. */
const WAIT_MS_MAX = 9_223_370_000_000_000_000
/** Longer words are refused, because parsing them would take long. */
const TIMEOUT_BYTES_MAX = 256

/** A number as C reads it, or null. */
function parseFloating(text: string): number | null {
  const parsed = text.length > TIMEOUT_BYTES_MAX ? null : parseLongDouble(text)
  if (parsed === null) return null
  if (parsed === 'infinite')
    return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
  const { mantissa, exponent } = parsed
  const near = Number(mantissa) * 2 ** exponent
  // A timeout above 0 must not become 0, which waits forever.
  return mantissa > 0n ? Math.max(near, Number.MIN_VALUE) : near
}

/** Word i, a time in seconds, as milliseconds, rounded up. 0 waits forever. */
export function parseTimeoutSeconds(argv: Argv, i: number): number | ErrorReply {
  const seconds = parseFloating(argv.latin1(i))
  if (seconds === null) return timeoutNotFloat
  const exact = seconds * 1000
  if (exact > WAIT_MS_MAX) return timeoutTooLong
  // 1.001 seconds are 1001 ms, although their product is a little less or more.
  const near = Math.round(exact)
  const ms = Math.abs(exact - near) < near * 1e-12 ? near : Math.ceil(exact)
  return ms < 0 ? timeoutNegative : Math.max(ms, 0)
}

/** Word i as the milliseconds of BLOCK. 0 waits forever. */
export function parseTimeoutMs(argv: Argv, i: number): number | ErrorReply {
  const value = parseInteger(argv, i)
  if (value === null) return timeoutNotInteger
  if (value < 0) return timeoutNegative
  return typeof value === 'number' ? value : timeoutTooLong
}
