// Evaluates the cron rules of XADD EVERY: five fields and an optional time zone, such as `0 9 * * 1-5 Europe/Berlin`.
// Without a zone a rule is in UTC, so it means the same on every node.
//
// The library sees only local times, written as if they were UTC. With a zone of its own it would repeat or leave out
// occurrences at a clock change.

import { Cron } from 'croner'
import type { Ms } from '../base/types.ts'
import { offsetsOf } from './time-zone.ts'

const FIELDS = 5
const DAY_MS: Ms = 24 * 60 * 60 * 1000
/** The longest gap of a rule: a fifth Monday in February, around the year 2100. It ends the search for other rules. */
const YEARS_MAX = 40

type Offsets = (at: Ms) => Ms
/** The first occurrence after a local time, or null. */
type Following = (local: Ms) => Ms | null

/** The first moment at which the clocks of a zone show `local` or a later time. */
function firstMomentOf(local: Ms, offsetAt: Offsets): Ms {
  const before = offsetAt(local - DAY_MS)
  const after = offsetAt(local + DAY_MS)
  for (const offset of [before, after])
    if (offsetAt(local - offset) === offset) return local - offset
  // A clock change skips it.
  let [low, high] = [local - after, local - before]
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    if (offsetAt(middle) === before) low = middle
    else high = middle
  }
  return high
}

/** A local time that occurs twice counts only the first time. */
function nextOnce(following: Following, offsetAt: Offsets, after: Ms): Ms | null {
  for (let local = following(after + offsetAt(after)); local !== null; local = following(local)) {
    const at = firstMomentOf(local, offsetAt)
    if (at > after) return at
  }
  return null
}

/** The next occurrence by the offset that the zone has a day later; Infinity: that offset does not hold then. */
function nextRepeated(following: Following, offsetAt: Offsets, after: Ms): Ms {
  const offset = offsetAt(after + DAY_MS)
  const local = following(after + offset)
  const holds = local !== null && offsetAt(local - offset) === offset
  return holds ? local - offset : Number.POSITIVE_INFINITY
}

function next(rule: string, after: Ms): Ms | null {
  const words = rule.trim().split(/\s+/)
  if (words.length < FIELDS || words.length > FIELDS + 1) return null
  const fields = words.slice(0, FIELDS).join(' ')
  // With `:` the library would take it for a date. `+` is its own extension, and makes the search slow.
  if (/[:+]/.test(fields)) return null
  const zone = words[FIELDS]
  const year = new Date(after).getUTCFullYear()
  try {
    const offsetAt = zone === undefined ? () => 0 : offsetsOf(zone)
    const pattern = `0 ${fields} ${year - 1}-${year + YEARS_MAX}`
    const cron = new Cron(pattern, { utcOffset: 0, mode: '7-part' })
    const following = (local: Ms) => cron.nextRun(new Date(local))?.getTime() ?? null
    const once = nextOnce(following, offsetAt, after)
    // As in cron, a rule for every hour does not pause while an hour is repeated.
    if (once === null || words[1] !== '*') return once
    return Math.min(once, nextRepeated(following, offsetAt, after))
  } catch {
    // A field is malformed, or the zone is unknown.
    return null
  }
}

/** The `Calendar` of machine/stream/delivery/recurrence.ts. */
export const calendar = { next }
