// Finds numbers with so many digits that their arithmetic counts in an estimate of work (work.ts).

import type { Argv } from '../../base/argv.ts'

/** Digits, or the exponent, of a number whose arithmetic takes no notable time. */
export const DIGITS_MAX = 64
const EXPONENT = /[ep]([+-]?\d+)$/i
/** The shortest argument with a larger exponent. */
const HUGE_BYTES_MIN = 4

/** Whether `text` may be a number with very many digits, such as `1e4900`. */
export function isHugeNumber(text: string): boolean {
  if (text.length > DIGITS_MAX) return true
  const exponent = EXPONENT.exec(text)?.[1]
  return exponent !== undefined && Math.abs(Number(exponent)) > DIGITS_MAX
}

export function hasHugeNumber(argv: Argv): boolean {
  for (let i = 1; i < argv.count; i += 1) {
    const length = argv.length(i)
    if (length > DIGITS_MAX) return true
    if (length >= HUGE_BYTES_MIN && isHugeNumber(argv.latin1(i))) return true
  }
  return false
}
