// The parsers of numbers, sizes, durations, booleans and choices, for files, variables and flags alike.
//
// Each returns the value, or an Error whose message follows the name of the option. Nothing is rounded or guessed.

import { quoted, tidied } from './written.ts'

export type TimeUnit = 'us' | 'ms' | 's'

const BYTE_PREFIXES = 'kmgt'
const SIZE_UNIT = /^(?:([kmgt])(i?b|i|i?bytes?)?|b|bytes?|)$/
const MICROSECONDS: readonly (readonly [names: RegExp, length: bigint])[] = [
  [/^(?:[uµμ]s|usecs?|microseconds?)$/, 1n],
  [/^(?:ms|msecs?|millis|milliseconds?)$/, 1000n],
  [/^(?:s|secs?|seconds?)$/, 1_000_000n],
  [/^(?:m|mins?|minutes?)$/, 60_000_000n],
  [/^(?:h|hrs?|hours?)$/, 3_600_000_000n],
  [/^(?:d|days?)$/, 86_400_000_000n],
  [/^(?:w|weeks?)$/, 604_800_000_000n],
]
const UNIT_WORDS = { us: 'microseconds', ms: 'milliseconds', s: 'seconds' } as const
const TRUE_WORDS = ['true', 'yes', 'y', 'on', '1', 'enabled']
const FALSE_WORDS = ['false', 'no', 'n', 'off', '0', 'disabled']

/** Digits with whatever separates them, and the word after them. */
const AMOUNT = /\s*(\.?\d(?:[\d.,_']|\s(?=\d{3}(?!\d)))*)\s*(\p{L}*)\s*/uy
/** Groups of three digits. A single comma could be a decimal one. */
const GROUPED = /^\d{1,3}(?:(?:[\s_']\d{3})+|(?:,\d{3}){2,})$/
/** One point before three digits separates thousands in many countries. */
const AMBIGUOUS = /^[1-9]\d{0,2}(?:\.\d{3})+$|,/

/** `digits / scale` of `unit`, which is in lower case. */
type Amount = { readonly digits: bigint; readonly scale: bigint; readonly unit: string }

/** Whether a separator in `text` may stand for either thousands or decimals. */
export function isAmbiguousNumber(text: string): boolean {
  return AMBIGUOUS.test(text) && !GROUPED.test(text)
}

/** @returns the numbers of `text` with their units; none if it is something else */
function amountsIn(text: string): readonly Amount[] | Error {
  const amounts: Amount[] = []
  const plain = tidied(text).replace(/^\+/, '')
  for (AMOUNT.lastIndex = 0; AMOUNT.lastIndex < plain.length;) {
    const [, number, unit = ''] = AMOUNT.exec(plain) ?? []
    if (number === undefined) return []
    if (isAmbiguousNumber(number))
      return new Error(
        `is ambiguous: ${quoted(text)}. Write thousands without a separator (1500), and decimals with a point (1.5)`,
      )
    const bare = GROUPED.test(number) ? number.replace(/\D/g, '') : number
    const [, whole, decimals = ''] = /^(\d*)(?:\.(\d+))?$/.exec(bare) ?? []
    if (whole === undefined) return []
    const scale = 10n ** BigInt(decimals.length)
    amounts.push({ digits: BigInt(whole + decimals), scale, unit: unit.toLowerCase() })
  }
  return amounts
}

/** @param what the unit of the result, for the error */
function exactly(dividend: bigint, divisor: bigint, text: string, what: string): number | Error {
  if (dividend % divisor !== 0n) return new Error(`is not a whole number${what}: ${quoted(text)}`)
  const value = Number(dividend / divisor)
  return Number.isSafeInteger(value) ? value : new Error(`is too large: ${quoted(text)}`)
}

/** Reads `10000`, `10_000` or `10 000`. */
export function readInteger(text: string): number | Error {
  const amounts = amountsIn(text)
  if (amounts instanceof Error) return amounts
  const [amount] = amounts
  if (amount?.unit !== '' || amounts.length > 1)
    return new Error(`is not a whole number: ${quoted(text)}`)
  return exactly(amount.digits, amount.scale, text, '')
}

/** Reads a share from 0 to 1: `0.25` or `25%`. */
export function readFraction(text: string): number | Error {
  const [, number = '', percent] = /^(.*?)\s*(%)?$/s.exec(tidied(text)) ?? []
  const value = number === '' ? Number.NaN : Number(number) / (percent ? 100 : 1)
  return value >= 0 && value <= 1
    ? value
    : new Error(`is not a number from 0 to 1, such as 0.25 or 25%: ${quoted(text)}`)
}

/**
 * Reads a size in bytes. As in Redis, `1k` is 1000 and `1kb` is 1024, as are `1KiB` and `1Ki`.
 *
 * @param letterBase what a single letter counts in
 */
export function readSize(text: string, letterBase: 1000 | 1024 = 1000): number | Error {
  const amounts = amountsIn(text)
  if (amounts instanceof Error) return amounts
  const [amount] = amounts
  const parts = amount !== undefined && amounts.length === 1 ? SIZE_UNIT.exec(amount.unit) : null
  if (amount === undefined || parts === null) {
    const isTime = amounts.length > 0 && amounts.every(({ unit }) => lengthOf(unit) !== undefined)
    const what = isTime ? 'is a duration, not a size' : 'is not a size'
    return new Error(`${what} such as 512mb or 1gb: ${quoted(text)}`)
  }
  const [, prefix, suffix] = parts
  const power = prefix === undefined ? 0 : BYTE_PREFIXES.indexOf(prefix) + 1
  const unit = BigInt(suffix === undefined ? letterBase : 1024) ** BigInt(power)
  return exactly(amount.digits * unit, amount.scale, text, ' of bytes, so use a smaller unit')
}

function lengthOf(unit: string): bigint | undefined {
  return MICROSECONDS.find(([names]) => names.test(unit))?.[1]
}

/**
 * Reads `30s`, `1h30m`, `1.5h` or `5 min`.
 *
 * @param unit of the result
 * @param bare the unit of a number that has none. Null: only 0 may go without
 */
export function readDuration(text: string, unit: TimeUnit, bare: TimeUnit | null): number | Error {
  const amounts = amountsIn(text)
  if (amounts instanceof Error) return amounts
  if (/^[\d.]+\s*M$/.test(tidied(text)))
    return new Error(`is ambiguous: ${quoted(text)}. Write m or min for minutes`)
  const [first] = amounts
  const isBare = amounts.length === 1 && first?.unit === ''
  if (isBare && bare === null && first.digits !== 0n) {
    const number = tidied(text)
    return new Error(`needs a unit, such as ${number}s or ${number}ms: ${quoted(text)}`)
  }
  const lengths = amounts.map(amount => lengthOf(isBare ? (bare ?? unit) : amount.unit) ?? 0n)
  // Units must get smaller: `1m30m` is a typing error.
  const isValid = lengths.every((length, i) => length > 0n && length < (lengths[i - 1] ?? Infinity))
  if (first === undefined || !isValid) {
    const isSize = amounts.length === 1 && SIZE_UNIT.test(first?.unit ?? '')
    const what = isSize ? 'is a size, not a duration' : 'is not a duration'
    return new Error(`${what} such as 30s, 10m or 1h30m: ${quoted(text)}`)
  }
  const scale = amounts.reduce((product, amount) => product * amount.scale, 1n)
  const total = amounts.reduce(
    (sum, amount, i) => sum + (amount.digits * (lengths[i] as bigint) * scale) / amount.scale,
    0n,
  )
  return exactly(total, scale * (lengthOf(unit) as bigint), text, ` of ${UNIT_WORDS[unit]}`)
}

export function readBoolean(text: string): boolean | Error {
  const word = tidied(text).toLowerCase()
  if (TRUE_WORDS.includes(word) || FALSE_WORDS.includes(word)) return TRUE_WORDS.includes(word)
  return new Error(`must be true or false (or yes, no, on, off): ${quoted(text)}`)
}

/** Reads one of `choices` in any letter case. Any boolean stands for a choice such as `yes`, `no` or `off`. */
export function readChoice<C extends string>(text: string, choices: readonly C[]): C | Error {
  const word = tidied(text).toLowerCase()
  const synonyms = [TRUE_WORDS, FALSE_WORDS, ['warn', 'warning']].find(all => all.includes(word))
  return (
    choices.find(choice => (synonyms ?? [word]).includes(choice.toLowerCase())) ??
    new Error(`must be one of ${choices.join(', ')}: ${quoted(text)}`)
  )
}

/** The shortest exact form that `readSize` reads: `64mb`. */
export function writtenSize(bytes: number): string {
  const power = [4, 3, 2, 1].find(each => bytes > 0 && bytes % 1024 ** each === 0)
  return power === undefined ? `${bytes}` : `${bytes / 1024 ** power}${BYTE_PREFIXES[power - 1]}b`
}

/** A duration as `readDuration` reads it: `30s`. */
export function writtenDuration(value: number, unit: TimeUnit): string {
  const total = BigInt(value) * (lengthOf(unit) as bigint)
  const fits = (name: string): boolean => total % (lengthOf(name) as bigint) === 0n
  const name = ['d', 'h', 'm', 's', 'ms'].find(fits) ?? 'us'
  return value === 0 ? '0' : `${total / (lengthOf(name) as bigint)}${name}`
}
