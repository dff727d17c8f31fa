// When the leases of a managed group end. A lease is a pending entry with an owner, and begins at its last delivery.

import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import type { Group } from '../groups/group.ts'
import { WORKERS } from '../jobs/format.ts'
import type { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import type { Outages } from './election.ts'
import type { Management } from './management.ts'

/** A lease from before an election does not end until so long after it: consumers need time to find the leader. */
export const ELECTION_GRACE_MS: Ms = 10_000
const NEVER = Number.POSITIVE_INFINITY

export type Lease = { readonly id: StreamId; readonly endsAt: Ms }

/** The end of a lease that began at `since`, Unix ms; Infinity: never. */
export function leaseEnd(
  { settings, pausedUntil }: Management,
  since: Ms,
  { electedAt, stall }: Outages,
): Ms {
  if (settings.lease === 0) return NEVER
  const graceEnd = since < electedAt ? electedAt + ELECTION_GRACE_MS : 0
  const end = Math.max(since + settings.lease, graceEnd, pausedUntil)
  return stall !== undefined && end > stall.from ? Math.max(end, stall.until) : end
}

/** When the leased entry `id`, which is under the cursor of `group`, was delivered. */
export function startOf(stream: Stream, group: Group, id: StreamId): Ms {
  const holder = stream.groups.is(WORKERS, group) ? stream.queue : group.management
  return holder?.renewals?.startedAt(group, id) ?? group.timeHere()
}

/** The lease that ends first, or null. */
export function firstLease(group: Group, management: Management, outages: Outages): Lease | null {
  if (management.settings.lease === 0) return null
  const { electedAt } = outages
  const firstFrom = (from: Ms): (Lease & { readonly since: Ms }) | null => {
    const [first] = group.order.leases(from, NEVER, 1)
    if (first === undefined) return null
    return { id: first.id, since: first.time, endsAt: leaseEnd(management, first.time, outages) }
  }
  const oldest = firstFrom(0)
  const newer = oldest !== null && oldest.since < electedAt ? firstFrom(electedAt) : null
  return oldest !== null && newer !== null && newer.endsAt < oldest.endsAt ? newer : oldest
}

/** A lease that a wrong clock has stamped, or null. */
export function futureLease(group: Group, management: Management, now: Ms): StreamId | null {
  if (management.settings.lease === 0) return null
  return group.order.leases(now + limits.futureMsMax + 1, NEVER, 1)[0]?.id ?? null
}
