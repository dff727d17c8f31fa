// The rules of XADD EVERY: an interval, or five cron fields with an optional time zone.
//
// Only a leader evaluates cron rules, because the time-zone tables of replicas may differ. It writes the result into
// the log (commands/due.ts).

import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'

export const INTERVAL_MIN: Ms = 100
/** The latest time for an entry: what the header of a log entry can hold. */
export const TIME_MAX: Ms = 2 ** 48 - 1

/** Evaluates cron rules. */
export interface Calendar {
  /** The first occurrence after `after`, Unix ms; null: the rule is invalid, or has no more. */
  next(rule: string, after: Ms): Ms | null
}

/** @returns null: the rule is no number, so it is a cron rule */
export function intervalOf(rule: string): Ms | null {
  return /^-?\d+$/.test(rule) ? Number(rule) : null
}

const UNIT_MS: Readonly<Record<string, Ms>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}

/** Reads an interval with a unit, such as `5m`. A schedule stores it in ms. @returns null: the rule is none */
export function spelledIntervalOf(rule: string): Ms | null {
  const [, count, unit = ''] = /^(\d+)(ms|s|m|h|d)$/.exec(rule) ?? []
  return count === undefined ? null : Number(count) * (UNIT_MS[unit] as Ms)
}

export function isValidInterval(interval: Ms): boolean {
  return interval >= INTERVAL_MIN && interval <= limits.durationMsMax
}

/** The first time after `now` that is a whole number of intervals from `last`. Missed occurrences are left out. */
export function nextByInterval(last: Ms, interval: Ms, now: Ms): Ms {
  return last + (Math.floor((now - last) / interval) + 1) * interval
}
