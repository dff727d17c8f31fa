// Evaluates the cron rules of XADD EVERY: five fields and an optional time zone, such as `0 9 * * 1-5 Europe/Berlin`.
// Without a zone a rule is in UTC, so it means the same on every node.

import { Cron } from 'croner'
import type { Ms } from '../base/types.ts'

const FIELDS = 5

function next(rule: string, after: Ms): Ms | null {
  const words = rule.trim().split(/\s+/)
  if (words.length < FIELDS || words.length > FIELDS + 1) return null
  const fields = words.slice(0, FIELDS).join(' ')
  // The library would take it for a date.
  if (fields.includes(':')) return null
  const timezone = words[FIELDS]
  try {
    const zone = timezone === undefined ? { utcOffset: 0 } : { timezone }
    const cron = new Cron(fields, { ...zone, mode: '5-part' })
    return cron.nextRun(new Date(after))?.getTime() ?? null
  } catch {
    // The library throws for a malformed field and for an unknown zone.
    return null
  }
}

/** The `Calendar` of machine/delivery/recurrence.ts. */
export const calendar = { next }
