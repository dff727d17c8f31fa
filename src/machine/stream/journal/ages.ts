// How long jobs have waited, in a queue whose jobs park. The ID of such a job may be weeks old although all is well.
//
// A parked job has no age, nor has one that its order holds behind it. A job that has woken is as old as its waking.

import type { Ms } from '../../../base/types.ts'
import type { Group } from '../groups/group.ts'
import { WORKERS } from '../jobs/format.ts'
import { compareIds, earlierId, type StreamId } from '../stream-id.ts'
import type { InGroup } from './attempts.ts'
import type { Journals } from './journals.ts'

/** A look takes so many rows from the front of each list. A script may ask, so only a level changes this. */
const ROWS_MAX = 256
const TENANTS_MAX = 4_096
const NEVER = Number.POSITIVE_INFINITY

export type Oldest = {
  /** The oldest job that has never parked, and that no order holds. */
  readonly id: StreamId | null
  /** When the first job woke that is still at work; Infinity: there is none. */
  readonly wokeAt: Ms
}

/** Null: no job of this group has a journal. */
export function journalsIn({ stream, group }: InGroup): Journals | null {
  const journals = stream.queue?.journals
  const hasAny = journals?.size && group.management !== null && stream.groups.is(WORKERS, group)
  return hasAny ? journals : null
}

/** Whether the pending entry under the cursor of `group` is parked. */
export function isParkedHere(journals: Journals, group: Group, now: Ms): boolean {
  return group.retryAtHere() > now && journals.hasParked(group.pending.id())
}

/** When the pending job `id` woke, or the nearest later time known. Infinity: it is parked. Null: it never was. */
export function wokeAtOf(inGroup: InGroup, id: StreamId, now: Ms): Ms | null {
  const { stream, group } = inGroup
  const journals = journalsIn(inGroup)
  if (!journals?.forgivenOf(id) || !group.pending.seek(id)) return null
  if (isParkedHere(journals, group, now)) return NEVER
  const latest =
    group.ownerHere() === null
      ? group.retryAtHere()
      : (stream.queue?.renewals.startedAt(group, id) ?? 0)
  // Parking forgets the failures before it.
  const failedAt = group.management?.attempts.failing.of(id)[0]?.at ?? NEVER
  return Math.min(latest || now, failedAt, now)
}

/** Held entries are left out, since each is younger than the entry that holds it. */
function firstReadyOf({ management, turns }: Group): StreamId | null {
  const lanes = management?.lanes
  if (!lanes || lanes.readyCount === 0) return null
  if (turns === null) return lanes.firstReady()
  if (turns.size > TENANTS_MAX) return lanes.readyAmong(ROWS_MAX)
  let first: StreamId | null = null
  for (const { line } of turns.tenants()) {
    line.first()
    if (line.valid) first = earlierId(first ?? line.id(), line.id())
  }
  return first
}

/** The pending entries with the lowest IDs. Behind many parked jobs, also those that run or are next. */
function candidatesOf(journals: Journals, group: Group): StreamId[] {
  const { pending, order } = group
  const ids: StreamId[] = []
  for (pending.first(); pending.valid && ids.length < ROWS_MAX; pending.next()) {
    ids.push(pending.id())
    if (journals.forgivenOf(pending.id()) === 0) return ids
  }
  if (!pending.valid) return ids
  const leased = order.leases(0, NEVER, ROWS_MAX).map(({ id }) => id)
  return [...ids, ...leased, ...order.firstReleased(ROWS_MAX)]
}

/** Among the entries that the group has come to. The result depends only on the state and on `now`. */
export function oldestIn(inGroup: InGroup, journals: Journals, now: Ms): Oldest {
  let [id, wokeAt] = [firstReadyOf(inGroup.group), NEVER]
  for (const each of candidatesOf(journals, inGroup.group)) {
    const at = wokeAtOf(inGroup, each, now)
    if (at !== null) wokeAt = Math.min(wokeAt, at)
    else if (id === null || compareIds(each, id) < 0) id = each
  }
  return { id, wokeAt }
}
