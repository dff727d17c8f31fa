// Doubles as text, as Redis 7.2 and later print them: the fewest digits that read back as the same number.

/** Whole numbers up to this are printed with all their digits. */
const WHOLE_MAX = 2 ** 62
/** Fewer zeros at the end, or fewer digits after the point, are printed without an exponent. */
const PLAIN_DIGITS = 7
/** A number with more digits after the point has no exponent either, if that is nearer to 0 than this. */
const PLAIN_EXPONENT = 4

const LOW_DIGITS = 8
const LOW = 10 ** LOW_DIGITS

/** Time stamps are printed as two small integers, which takes a fraction of the time for a double. */
function wholeText(value: number): string {
  if (value < LOW) return String(value)
  const low = value % LOW
  return String(((value - low) / LOW) | 0) + String(low | 0).padStart(LOW_DIGITS, '0')
}

/** A number from 10,000 on that is not whole. `toExponential` would take much longer. */
function fractionText(value: number): string {
  const plain = String(value)
  const point = plain.indexOf('.')
  if (plain.length - point <= PLAIN_DIGITS) return plain
  const lead = value < 0 ? 2 : 1
  const rest = plain.slice(lead, point) + plain.slice(point + 1)
  return `${plain.slice(0, lead)}.${rest}e+${point - lead}`
}

/** Prints a double, such as `1.5`, `-0`, `1e+30`, `inf`, `-inf` or `nan`. */
export function doubleText(value: number): string {
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? '-0' : wholeText(value)
  if (Number.isNaN(value)) return 'nan'
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf'
  const size = Math.abs(value)
  if (size <= WHOLE_MAX && Number.isInteger(value)) return BigInt(value).toString()
  if (size >= 1e-3 && size < 1e4) return String(value)
  if (size >= 1e4 && size < WHOLE_MAX) return fractionText(value)
  const scientific = size.toExponential()
  const mark = scientific.indexOf('e')
  const digits = scientific.slice(0, mark).replace('.', '')
  const exponent = Number(scientific.slice(mark + 1))
  const zeros = exponent + 1 - digits.length
  const sign = value < 0 ? '-' : ''
  if (zeros >= 0) return sign + (zeros <= PLAIN_DIGITS ? digits + '0'.repeat(zeros) : scientific)
  const isPlain = -zeros < PLAIN_DIGITS || Math.abs(exponent) < PLAIN_EXPONENT
  return isPlain ? String(value) : sign + scientific
}

/** The number that `doubleText` printed. */
export function doubleOfText(text: string): number {
  return Number(text.replace('inf', 'Infinity'))
}
