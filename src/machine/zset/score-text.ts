// Scores as clients write them: doubles, parsed as C's strtod parses them.

import type { Argv } from '../../base/argv.ts'
import { parseInteger } from '../integers.ts'
import { parseLongDouble } from '../string/long-double.ts'

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i
const INFINITE = /^[+-]?inf(?:inity)?$/i
const NOT_ZERO = /^[^e]*[1-9]/i
const HEXADECIMAL = /^[+-]?0x/i
const LEADING_BLANKS = /^[ \t-\r]+(?=[^ \t-\r])/
/** Any integer of this length is exact as a double. */
const INTEGER_BYTES_MAX = 15
/** Longer hexadecimal numbers are refused, because parsing them would take long. */
const HEXADECIMAL_BYTES_MAX = 64

/** @param isStrict whether a number is refused that is too large or too small for a double */
function parseDouble(text: string, isStrict: boolean): number {
  if (INFINITE.test(text))
    return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
  if (DECIMAL.test(text)) {
    const value = Number(text)
    const isLost = value === 0 ? NOT_ZERO.test(text) : !Number.isFinite(value)
    return isStrict && isLost ? Number.NaN : value
  }
  const isHexadecimal = text.length <= HEXADECIMAL_BYTES_MAX && HEXADECIMAL.test(text)
  const parsed = isHexadecimal ? parseLongDouble(text) : null
  if (parsed === null || parsed === 'infinite') return Number.NaN
  // In two steps, because the power alone may be too small for a double.
  const half = parsed.exponent >> 1
  const value = Number(parsed.mantissa) * 2 ** half * 2 ** (parsed.exponent - half)
  const isLost = value === 0 ? parsed.mantissa !== 0n : !Number.isFinite(value)
  return isStrict && isLost ? Number.NaN : value
}

/** NaN: it is no score. */
export function scoreOfText(text: string): number {
  return parseDouble(text, true)
}

/** Word i as a score or a weight; NaN: it is none. */
export function parseScore(argv: Argv, i: number): number {
  const whole = argv.length(i) <= INTEGER_BYTES_MAX ? parseInteger(argv, i) : null
  return typeof whole === 'number' ? whole : scoreOfText(argv.latin1(i))
}

/** The end of a range of scores, without its `(`; NaN: it is none. Redis allows '' and leading blanks. */
export function parseScoreBound(text: string): number {
  return text === '' ? 0 : parseDouble(text.replace(LEADING_BLANKS, ''), false)
}

/** What SORT compares; NaN: it is no number. As in Redis, it may be empty or begin with blanks. */
export function parseWeight(text: string): number {
  return text === '' ? 0 : parseDouble(text.replace(LEADING_BLANKS, ''), true)
}
