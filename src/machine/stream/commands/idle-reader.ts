// When XREADGROUP would change nothing but its consumer's time, so that it may wait without a log entry.

import type { Ms } from '../../../base/types.ts'
import { readyCountOf } from '../delivery/allowance.ts'
import type { Consumer } from '../groups/group.ts'
import type { FoundGroup } from './group-lookup.ts'
import { unreadCountOf } from './job-leases.ts'
import { claimsNothing } from './managed-reading.ts'

/** How far a consumer's replicated time may be behind. Only the leader knows `askedAt`. */
const SEEN_LAG_MS_MAX: Ms = 1_000
/** A retry that is due so soon may have had its alarm already, by a clock that was then set back. */
const RETRY_MARGIN_MS: Ms = 1_000

/** @returns the consumer; null: its read has to run */
export function idleReader(
  found: FoundGroup,
  { consumer: name, minIdle }: { readonly consumer: string; readonly minIdle: Ms | null },
  now: Ms,
): Consumer | null {
  const { group } = found
  const { management } = group
  const consumer = group.consumer(name)
  if (consumer === null || unreadCountOf(found) > 0) return null
  if (minIdle !== null && !claimsNothing(group, minIdle)) return null
  if (management !== null && readyCountOf(group, now + RETRY_MARGIN_MS) > 0) return null
  // Near its CONSUMERTTL, the command that forgets the consumer may be in the log already.
  const lagMax = Math.min(SEEN_LAG_MS_MAX, (management?.settings.consumerTtl || Infinity) / 2)
  return now - consumer.seenTime < lagMax ? consumer : null
}
