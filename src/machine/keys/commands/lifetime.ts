// The expiry of a key as clients give it: in seconds or milliseconds, from now or since 1970.

import type { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import { clampToSafe, INT64_MAX, INT64_MIN, parseInteger } from '../../integers.ts'
import { type ErrorReply, fail, notInteger } from '../../replies/reply.ts'

/** By the options of SET and GETEX. */
export type Lifetime = 'EX' | 'PX' | 'EXAT' | 'PXAT'

/** The option at word i, or null if it is another word. */
export function lifetimeAt(argv: Argv, i: number): Lifetime | null {
  if (argv.is(i, 'EX')) return 'EX'
  if (argv.is(i, 'PX')) return 'PX'
  if (argv.is(i, 'EXAT')) return 'EXAT'
  return argv.is(i, 'PXAT') ? 'PXAT' : null
}

/** Redis' error for a time that is invalid or does not fit 64 bits. */
export function invalidExpireTime(command: string): ErrorReply {
  return fail(`ERR invalid expire time in '${command}' command`)
}

/**
 * @param value a signed 64-bit number
 * @param now   time of the entry
 * @returns Unix ms, at most 2^53 - 1 (the year 287396); null: it does not fit 64 bits
 */
export function expiryAt(value: number | bigint, lifetime: Lifetime, now: Ms): Ms | null {
  const unit = lifetime === 'EX' || lifetime === 'EXAT' ? 1000 : 1
  const base = lifetime === 'EX' || lifetime === 'PX' ? now : 0
  const near = typeof value === 'number' ? value * unit + base : Number.NaN
  if (Number.isSafeInteger(near)) return near
  const ms = BigInt(value) * BigInt(unit)
  if (ms > INT64_MAX || ms < INT64_MIN || ms > INT64_MAX - BigInt(base)) return null
  const exact = ms + BigInt(base)
  return Number.isSafeInteger(Number(exact)) ? Number(exact) : clampToSafe(exact)
}

/** The same for the number in word i, which must be above 0. @param command its name, for errors */
export function expiryOf(
  argv: Argv,
  i: number,
  lifetime: Lifetime,
  now: Ms,
  command: string,
): Ms | ErrorReply {
  const value = parseInteger(argv, i)
  if (value === null) return notInteger
  if (value <= 0) return invalidExpireTime(command)
  return expiryAt(value, lifetime, now) ?? invalidExpireTime(command)
}
