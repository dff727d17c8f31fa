// Prints numbers as the printf of C does.

/** A NaN has the sign that x64 gives to 0/0, unless the caller knows better. */
export function specialText(value: number, isNegative = !(value > 0)): string {
  return `${isNegative ? '-' : ''}${Number.isNaN(value) ? 'nan' : 'inf'}`
}

/** `%.Ng` */
export function generalText(value: number, precision: number): string {
  if (Number.isInteger(value) && value !== 0 && Math.abs(value) < (EXACT_BELOW[precision] ?? 0)) {
    return String(value)
  }
  if (!Number.isFinite(value)) return specialText(value)
  const sign = value < 0 || Object.is(value, -0) ? '-' : ''
  const [digits, exponent] = rounded(Math.abs(value), precision)
  let length = digits.length
  while (length > 1 && digits[length - 1] === '0') length -= 1
  const kept = digits.slice(0, length)
  if (exponent < -4 || exponent >= precision) {
    const fraction = length > 1 ? `.${kept.slice(1)}` : ''
    return `${sign}${kept[0]}${fraction}e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`
  }
  if (exponent < 0) return `${sign}0.${'0'.repeat(-exponent - 1)}${kept}`
  if (length <= exponent + 1) return sign + kept.padEnd(exponent + 1, '0')
  return `${sign}${kept.slice(0, exponent + 1)}.${kept.slice(exponent + 1)}`
}

/** By precision: integers below this print all their digits, and JavaScript prints the same. */
const EXACT_BELOW = Array.from({ length: 18 }, (_, digits) =>
  Math.min(Number(`1e${digits}`), 2 ** 53),
)
/** A double that is not halfway between two roundings shows it within these further digits. */
const TIE_DIGITS = 40

/** @returns `count` digits, and the power of ten of the first */
function rounded(value: number, count: number): [string, number] {
  // JavaScript rounds a tie up, and C to the even digit.
  const [longer, power] = split(value.toExponential(count))
  if (longer[count] === '5' && Number(longer[count - 1]) % 2 === 0) {
    const [exact] = split(value.toExponential(count + TIE_DIGITS))
    if (exact === longer.padEnd(exact.length, '0')) return [longer.slice(0, count), power]
  }
  return split(value.toExponential(count - 1))
}

function split(text: string): [string, number] {
  const e = text.indexOf('e')
  return [text[0] + text.slice(2, e), Number(text.slice(e + 1))]
}

/** The cast of C from `double` to `long long`, as on x64. */
export function toInt64(value: number): bigint {
  return Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : -(2n ** 63n)
}

/** The cast of C from `double` to `unsigned long`, as on x64. */
export function toUint64(value: number): bigint {
  if (value >= 2 ** 63) return value < 2 ** 64 ? BigInt(value) : 0n
  return BigInt.asUintN(64, toInt64(value))
}
