// Turns `keepFinished` and `retentionMs` into the limits of a stream.
//
// A stream deletes a finished entry when it exceeds MAXLEN or MAXAGE. A retention that is given alone therefore
// suspends `keepFinished`, which returns when the retention ends. Meanwhile a MAXLEN that no stream reaches remembers
// it: none for 0, the largest for -1, and the largest less the count for any other. Below FENCE_LEVEL it returns as 0.
// From KEEPING_LEVEL on, a worker's `keepFinished` is suspended whenever it is given.

import { FENCE_LEVEL, type Level } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { findValue } from '../delivery/notes.ts'
import {
  NO_LIMIT,
  NO_RETENTION,
  RETAINED_MAX,
  type Retention,
} from '../delivery/stream-delivery.ts'
import type { Stream } from '../stream.ts'
import { MIN_ID } from '../stream-id.ts'
import { JOB_FIELDS, OPTION_BITS, WORKERS } from './format.ts'

/** No stream reaches a larger count either, so such a count need not be suspended. */
const SUSPENDED_MAX = 2 ** 32

/** So many of a stream's oldest entries tell whether it has jobs. This changes only with a level. */
const TELLING_ENTRIES = 16
/** Larger entries end that look early, so that it stays within the forecast of XJOB JOIN. */
const TELLING_BYTES = 1024 * 1024

function isSuspended(count: number): boolean {
  return count < RETAINED_MAX && count >= RETAINED_MAX - SUSPENDED_MAX
}

/** What `keepFinished` becomes when only the retention is given. Undefined: the default applies. */
export function afterRetention(kept: number | undefined, retentionMs: Ms): number | undefined {
  if (kept === undefined) return undefined
  if (retentionMs === 0) return isSuspended(kept) ? RETAINED_MAX - kept : kept
  if (kept === 0) return undefined
  return kept > 0 && kept <= SUSPENDED_MAX ? RETAINED_MAX - kept : kept
}

/** The MAXLEN that stands for `keepFinished` in a stream with this MAXAGE. */
export function maxLengthFor(keepFinished: number, maxAge: number, level: Level): number {
  const keepsAll = keepFinished === NO_LIMIT && maxAge !== NO_LIMIT
  return keepsAll && level >= FENCE_LEVEL ? RETAINED_MAX : keepFinished
}

/** The `keepFinished` that applies now, as users see it. */
export function keepFinishedOf({ maxLength }: Retention, level: Level): number {
  const keepsAll = maxLength === RETAINED_MAX || isSuspended(maxLength)
  return keepsAll && level >= FENCE_LEVEL ? NO_LIMIT : maxLength
}

/** The `keepFinished` that the stream has, also if it is suspended. Undefined: nobody has given one. */
export function givenKeepFinished({ delivery, queue }: Stream, level: Level): number | undefined {
  const retention = delivery?.retention ?? NO_RETENTION
  const isLifted = level >= FENCE_LEVEL && retention.maxAge !== NO_LIMIT
  const isGiven = retention.maxLength !== NO_LIMIT || (queue?.isPinned('maxLength') && !isLifted)
  if (!isGiven) return undefined
  return isSuspended(retention.maxLength) ? retention.maxLength : keepFinishedOf(retention, level)
}

/**
 * What a worker changes of the limits of a queue that has a retention. It also suspends a `keepFinished` that a worker
 * has given below KEEPING_LEVEL. @returns null: nothing
 */
export function limitsBesideRetention(
  { delivery, queue }: Stream,
  keepFinished: number | undefined,
  level: Level,
): Partial<Retention> | null {
  const retention = delivery?.retention ?? NO_RETENTION
  const applied = keepFinishedOf(retention, level)
  const isOfWorker = retention.policy === 'acked' && queue?.wasGiven(OPTION_BITS.keepFinished)
  const keepsMore = keepFinished === NO_LIMIT || (keepFinished ?? 0) > applied
  // Whoever has configured both limits wants both.
  if (applied !== NO_LIMIT && !isOfWorker && !keepsMore) return null
  if (applied === NO_LIMIT && keepFinished === undefined) return null
  const kept = afterRetention(keepFinished ?? applied, retention.maxAge)
  const maxLength = kept === undefined ? NO_LIMIT : maxLengthFor(kept, retention.maxAge, level)
  return { maxLength, policy: 'acked' }
}

/** Whether the entries that a first worker of `group` finds are the history of a stream, and not just its jobs. */
export function hasOtherUse(stream: Stream, group: string): boolean {
  if (stream.length === 0) return false
  for (const [name, { management }] of stream.groups)
    if (name !== WORKERS && name !== group && management?.settings.orderBy !== JOB_FIELDS.order)
      return true
  let [left, bytes, hasJob] = [TELLING_ENTRIES, 0, false]
  stream.after(MIN_ID, cursor => {
    hasJob = findValue({ bytes: cursor.bytes, bounds: cursor.bounds() }, JOB_FIELDS.data) >= 0
    bytes += cursor.wordBytes
    return !hasJob && --left > 0 && bytes < TELLING_BYTES
  })
  return !hasJob
}

/** What configuring the queue changes of the stream's limits. @returns null: nothing */
export function limitsFor(
  stream: Stream,
  {
    keepFinished,
    retentionMs,
  }: { keepFinished?: number | undefined; retentionMs?: Ms | undefined },
  level: Level,
): Partial<Retention> | null {
  const ageBefore = stream.delivery?.retention.maxAge ?? NO_LIMIT
  const maxAge = retentionMs === undefined ? ageBefore : retentionMs || NO_LIMIT
  const staysWithout = level >= FENCE_LEVEL && maxAge === NO_LIMIT && ageBefore === NO_LIMIT
  if (keepFinished === undefined && (retentionMs === undefined || staysWithout)) return null
  const before = level >= FENCE_LEVEL ? givenKeepFinished(stream, level) : undefined
  const kept = keepFinished ?? afterRetention(before, retentionMs ?? 0)
  const byDefault = maxAge === NO_LIMIT ? 0 : NO_LIMIT
  const maxLength = kept === undefined ? byDefault : maxLengthFor(kept, maxAge, level)
  return { maxLength, policy: 'acked', ...(retentionMs !== undefined && { maxAge }) }
}
