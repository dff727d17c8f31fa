// How many entries a managed group hands out now, by PAUSE, RATE, MAXINFLIGHT and PREFETCH.

import type { Ms } from '../../../base/types.ts'
import type { Consumer, Group } from '../groups/group.ts'
import type { Stream } from '../stream.ts'
import { nextTokenAt, tokensAt } from './delivery-rate.ts'
import type { Management } from './management.ts'

const NEVER = Number.POSITIVE_INFINITY

/** @param consumer null: any consumer */
export function allowanceOf(group: Group, consumer: Consumer | null, now: Ms): number {
  if (group.management === null) return NEVER
  const { settings, pausedUntil, debt } = group.management
  if (pausedUntil > now) return 0
  let most = tokensAt(debt, settings, now)
  if (settings.maxInFlight > 0) most = Math.min(most, settings.maxInFlight - group.leasedCount)
  if (settings.prefetch > 0 && consumer !== null)
    most = Math.min(most, settings.prefetch - consumer.pendingCount)
  return Math.max(0, most)
}

/** Entries that the group has come to before, and that wait neither for their retry nor for their ordering key. */
export function dueCountOf(group: Group, now: Ms): number {
  const { management } = group
  if (management === null) return group.releasedCount
  return group.order.countReady(now) + (management.lanes?.readyCount ?? 0)
}

/** About how many of those the limits of their tenants allow at `now`. It is 0 only if they allow none. */
export function readyCountOf(group: Group, now: Ms): number {
  return group.turns?.readyCount(now) ?? dueCountOf(group, now)
}

/** The most readers of the group that can get something at `now`. */
export function servableOf(stream: Stream, group: Group, now: Ms): number {
  const allowance = allowanceOf(group, null, now)
  if (allowance === 0) return 0
  const unread = stream.orElse(() => stream.countAfter(group.lastId), stream.length)
  return group.management === null ? unread : Math.min(allowance, readyCountOf(group, now) + unread)
}

/** The first time after `now` at which a retry, the end of a pause or the rate may serve a reader. */
export function opensAt(group: Group, management: Management, now: Ms): Ms {
  const { settings, pausedUntil, debt } = management
  if (pausedUntil > now) return pausedUntil
  const token = nextTokenAt(debt, settings)
  return token > now ? token : (group.turns?.opensAfter(now) ?? group.order.nextRetry(now))
}
