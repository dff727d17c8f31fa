// Turns `keepFinished` and `retentionMs` into the limits of a stream, so that neither changes the other.
//
// A stream deletes a finished entry when it exceeds MAXLEN or MAXAGE. A retention must therefore lift a `keepFinished`
// of 0, which returns when the retention ends. To tell that from a `keepFinished` of -1, which stays, the latter is
// stored as the largest MAXLEN while there is a retention. All of this applies from FENCE_LEVEL on.

import { FENCE_LEVEL, type Level } from '../../../base/level.ts'
import {
  NO_LIMIT,
  NO_RETENTION,
  RETAINED_MAX,
  type Retention,
} from '../delivery/stream-delivery.ts'
import type { Stream } from '../stream.ts'
import type { QueueSettings } from './queue-settings.ts'

/** The MAXLEN that stands for `keepFinished` in a stream with this MAXAGE. */
export function maxLengthFor(keepFinished: number, maxAge: number, level: Level): number {
  const keepsAll = keepFinished === NO_LIMIT && maxAge !== NO_LIMIT
  return keepsAll && level >= FENCE_LEVEL ? RETAINED_MAX : keepFinished
}

/** The reverse of `maxLengthFor`. */
export function keepFinishedOf({ maxLength }: Retention, level: Level): number {
  return maxLength === RETAINED_MAX && level >= FENCE_LEVEL ? NO_LIMIT : maxLength
}

/** The `keepFinished` that the stream has, apart from its retention. Undefined: nobody has given one. */
export function givenKeepFinished({ delivery, queue }: Stream, level: Level): number | undefined {
  const retention = delivery?.retention ?? NO_RETENTION
  const isLifted = level >= FENCE_LEVEL && retention.maxAge !== NO_LIMIT
  const isGiven = retention.maxLength !== NO_LIMIT || (queue?.isPinned('maxLength') && !isLifted)
  return isGiven ? keepFinishedOf(retention, level) : undefined
}

/** What configuring the queue changes of the stream's limits. @returns null: nothing */
export function limitsFor(
  stream: Stream,
  { keepFinished, retentionMs }: QueueSettings,
  level: Level,
): Partial<Retention> | null {
  const ageBefore = stream.delivery?.retention.maxAge ?? NO_LIMIT
  const maxAge = retentionMs === undefined ? ageBefore : retentionMs || NO_LIMIT
  const staysWithout = level >= FENCE_LEVEL && maxAge === NO_LIMIT && ageBefore === NO_LIMIT
  if (keepFinished === undefined && (retentionMs === undefined || staysWithout)) return null
  const before = level >= FENCE_LEVEL ? givenKeepFinished(stream, level) : undefined
  const kept = keepFinished ?? (before || undefined)
  const byDefault = maxAge === NO_LIMIT ? 0 : NO_LIMIT
  const maxLength = kept === undefined ? byDefault : maxLengthFor(kept, maxAge, level)
  return { maxLength, policy: 'acked', ...(retentionMs !== undefined && { maxAge }) }
}
