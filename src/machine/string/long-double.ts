// The numbers of INCRBYFLOAT: the 80-bit `long double` of x86-64, which Redis uses.
//
// A number is mantissa x 2^exponent with a 64-bit mantissa. The calculation uses bigints, rounds to nearest
// with ties to even, as the hardware does, and prints like printf's %.17Lf without trailing zeros. It is
// slow, but JavaScript's doubles would give other digits.

/** mantissa x 2^exponent. */
export type LongDouble = { readonly mantissa: bigint; readonly exponent: number }

/** 'infinite' is an infinity; null: not a number. Redis has different errors for them. */
export type Parsed = LongDouble | 'infinite' | null

const MANTISSA_BITS = 64
/** The largest finite number is below 2^16384. */
const EXPONENT_MAX = 16_384
/** The smallest number above 0 is 2^-16445. */
const EXPONENT_MIN = -16_445
/** Redis' limit for the text of a number. */
const TEXT_BYTES_MAX = 5 * 1024 - 1
/** With a larger power of ten, any number is 0 or infinite. */
const POWER_MAX = 20_000
const PRINTED_DIGITS = 17
const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i
const HEXADECIMAL = /^([+-]?)0x([0-9a-f]*)(?:\.([0-9a-f]*))?(?:p([+-]?\d+))?$/i
const INFINITE = /^[+-]?inf(?:inity)?$/i

function bitLength(value: bigint): number {
  return value === 0n ? 0 : value.toString(2).length
}

/** numerator / denominator, rounded to the nearest integer, ties to even. */
function divideRounded(numerator: bigint, denominator: bigint): bigint {
  const quotient = numerator / denominator
  const twice = (numerator % denominator) * 2n
  if (twice < denominator || (twice === denominator && quotient % 2n === 0n)) return quotient
  return quotient + 1n
}

/** The number nearest to numerator / denominator, which are both above 0. 'infinite': too large. */
function nearest(numerator: bigint, denominator: bigint): LongDouble | 'infinite' {
  let exponent = bitLength(numerator) - bitLength(denominator) - MANTISSA_BITS
  const shifted = (by: number): bigint =>
    by >= 0
      ? divideRounded(numerator, denominator << BigInt(by))
      : divideRounded(numerator << BigInt(-by), denominator)
  exponent = Math.max(exponent, EXPONENT_MIN)
  let mantissa = shifted(exponent)
  if (bitLength(mantissa) > MANTISSA_BITS) {
    exponent += 1
    mantissa = shifted(exponent)
    // Rounding up has reached the next power of two.
    if (bitLength(mantissa) > MANTISSA_BITS) {
      mantissa >>= 1n
      exponent += 1
    }
  }
  return bitLength(mantissa) + exponent > EXPONENT_MAX ? 'infinite' : { mantissa, exponent }
}

function fromRatio(sign: string, numerator: bigint, denominator: bigint): Parsed {
  if (numerator === 0n) return { mantissa: 0n, exponent: 0 }
  const found = nearest(numerator, denominator)
  // strtold fails if the number is too large or too small.
  if (found === 'infinite' || found.mantissa === 0n) return null
  return sign === '-' ? { ...found, mantissa: -found.mantissa } : found
}

/** Parses the whole `text` as C's strtold does, without leading blanks. */
export function parseLongDouble(text: string): Parsed {
  if (text.length === 0 || text.length > TEXT_BYTES_MAX) return null
  if (INFINITE.test(text)) return 'infinite'
  const hexadecimal = HEXADECIMAL.exec(text)
  const [, sign = '', whole = '', fraction = '', power = '0'] =
    hexadecimal ?? DECIMAL.exec(text) ?? []
  if (whole === '' && fraction === '') return null
  const digits = BigInt((hexadecimal === null ? '' : '0x') + whole + fraction)
  const given = Math.max(-POWER_MAX, Math.min(POWER_MAX, Number(power)))
  const base = hexadecimal === null ? 10n : 2n
  const exponent = given - fraction.length * (hexadecimal === null ? 1 : 4)
  return exponent >= 0
    ? fromRatio(sign, digits * base ** BigInt(exponent), 1n)
    : fromRatio(sign, digits, base ** BigInt(-exponent))
}

/** The sum, rounded as the hardware rounds it. */
export function addLongDoubles(a: LongDouble, b: LongDouble): LongDouble | 'infinite' {
  const exponent = Math.min(a.exponent, b.exponent)
  const sum =
    (a.mantissa << BigInt(a.exponent - exponent)) + (b.mantissa << BigInt(b.exponent - exponent))
  if (sum === 0n) return { mantissa: 0n, exponent: 0 }
  const size = sum < 0n ? -sum : sum
  const found =
    exponent >= 0 ? nearest(size << BigInt(exponent), 1n) : nearest(size, 1n << BigInt(-exponent))
  if (found === 'infinite' || sum > 0n) return found
  return { ...found, mantissa: -found.mantissa }
}

/** Prints like %.17Lf, without trailing zeros. */
export function printLongDouble({ mantissa, exponent }: LongDouble): string {
  const size = (mantissa < 0n ? -mantissa : mantissa) * 10n ** BigInt(PRINTED_DIGITS)
  const scaled =
    exponent >= 0 ? size << BigInt(exponent) : divideRounded(size, 1n << BigInt(-exponent))
  const digits = scaled.toString().padStart(PRINTED_DIGITS + 1, '0')
  const point = digits.length - PRINTED_DIGITS
  const fraction = digits.slice(point).replace(/0+$/, '')
  const text = fraction === '' ? digits.slice(0, point) : `${digits.slice(0, point)}.${fraction}`
  return mantissa < 0n && scaled !== 0n ? `-${text}` : text
}
