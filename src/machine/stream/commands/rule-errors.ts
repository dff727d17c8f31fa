// Says what is wrong with a rule of XADD EVERY, and what to write instead.

import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { plainCronOf } from '../delivery/cron-spelling.ts'
import { type Calendar, INTERVAL_MIN } from '../delivery/recurrence.ts'
import { shown } from './group-lookup.ts'

const CRON_FIELDS = [
  ['minute', '0 to 59, */5 or 0,30'],
  ['hour', '0 to 23, */2 or 9-17'],
  ['day of the month', '1 to 31, 1,15, or L for the last day'],
  ['month', '1 to 12, or JAN-JUN'],
  ['day of the week', '0 to 7, MON-FRI, FRI#2 for the second Friday, or FRIL for the last'],
] as const
const CRON = "five cron fields, such as '0 9 * * 1-5'"

/** What builds below SHARED_QUEUES_LEVEL say about any bad rule. */
const former = fail(
  `ERR the rule of EVERY must be at least ${INTERVAL_MIN} ms, or five cron fields and perhaps a time zone, with a time to come`,
)

export function badRule(why: string): ErrorReply {
  return { ...fail(`ERR the rule of EVERY ${why}`), former }
}

export function tooLongRule(bytesMax: number): ErrorReply {
  return badRule(`has more than ${bytesMax} bytes. Write an interval, such as 5m, or ${CRON}`)
}

export function badInterval(interval: Ms): ErrorReply {
  return badRule(
    interval > limits.durationMsMax
      ? 'is an interval of more than 100 years. Write a shorter one, such as 30d'
      : `is an interval of ${interval} ms, but the shortest is ${INTERVAL_MIN} ms. A number without a unit counts milliseconds: for five seconds, write 5s or 5000`,
  )
}

/** @param rule `calendar` finds no time for it */
export function badCron(rule: string, calendar: Calendar, now: Ms): ErrorReply {
  // Errors quote a step as it was written.
  const words = (/^\s*@/.test(rule) ? plainCronOf(rule) : rule).trim().split(/\s+/)
  const zone = words[CRON_FIELDS.length]
  const quoted = `'${shown(rule)}'`
  const isValid = (own: string): boolean => calendar.next(plainCronOf(own), now) !== null
  const withoutSeconds = words.slice(1).join(' ')
  if (/^\d+$/.test(words[0] ?? '') && isValid(withoutSeconds))
    return badRule(
      `has ${words.length} fields: ${quoted}. A rule has none for seconds, so write '${shown(withoutSeconds)}', or an interval, such as 30s`,
    )
  if (words.length <= 2)
    return badRule(
      `is neither an interval nor a cron rule: ${quoted}. Write a whole number with one of the units ms, s, m, h and d, such as 5m, or ${CRON}`,
    )
  if (
    words.length < CRON_FIELDS.length ||
    words.length > CRON_FIELDS.length + 1 ||
    /^[\d*?]/.test(zone ?? '')
  )
    return badRule(
      `has ${words.length} fields: ${quoted}. Write five, for the minute, hour, day of the month, month and day of the week, and perhaps a time zone, such as '0 9 * * 1-5 Europe/Berlin'. For seconds, write an interval, such as 30s`,
    )
  for (const [i, [name, examples]] of CRON_FIELDS.entries())
    if (!isValid(CRON_FIELDS.map((_, k) => (k === i ? words[i] : '*')).join(' ')))
      return badRule(`has an invalid ${name}: '${shown(words[i] as string)}'. Write *, ${examples}`)
  if (zone !== undefined && !isValid(`* * * * * ${zone}`))
    return badRule(
      `ends with an unknown time zone: '${shown(zone)}'. Write a name such as Europe/Berlin, not an abbreviation, or none for UTC. A rule has five fields, and none for seconds`,
    )
  return badRule(
    `names a day that never comes: ${quoted}. Write a day that its month has, such as '0 0 28 2 *'`,
  )
}
