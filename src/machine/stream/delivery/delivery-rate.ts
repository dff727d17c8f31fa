// The token bucket of RATE. It counts in whole numbers, so that all replicas agree: a delivery costs `rateMs`, and each
// millisecond brings `rateCount`.

import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'

type Rate = { readonly rateCount: number; readonly rateMs: Ms }

/** What is missing from a full bucket at the time `at`. */
export type TokenDebt = { readonly amount: number; readonly at: Ms }

export const NO_DEBT: TokenDebt = { amount: 0, at: 0 }

function amountAt({ amount, at }: TokenDebt, { rateCount }: Rate, now: Ms): number {
  return Math.max(0, amount - Math.max(0, now - at) * rateCount)
}

/** How many deliveries the rate allows at `now`. */
export function tokensAt(debt: TokenDebt, settings: Rate, now: Ms): number {
  const { rateCount, rateMs } = settings
  if (rateCount === 0) return Number.POSITIVE_INFINITY
  return Math.max(0, rateCount - Math.ceil(amountAt(debt, settings, now) / rateMs))
}

/** When the rate allows one delivery. */
export function nextTokenAt({ amount, at }: TokenDebt, { rateCount, rateMs }: Rate): Ms {
  const excess = amount - (rateCount - 1) * rateMs
  return rateCount === 0 || excess <= 0 ? 0 : at + Math.ceil(excess / rateCount)
}

/** The debt after `count` deliveries. */
export function afterDeliveries(
  debt: TokenDebt,
  settings: Rate,
  now: Ms,
  count: number,
): TokenDebt {
  if (settings.rateCount === 0) return NO_DEBT
  const at = debt.at > now + limits.futureMsMax ? now : Math.max(debt.at, now)
  return { amount: amountAt(debt, settings, now) + count * settings.rateMs, at }
}
