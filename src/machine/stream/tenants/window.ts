// How many waiting jobs a tenant may have in the queue's own stream. The others wait in its backlog (backlogs.ts).
//
// The window is that of the groups which are furthest ahead, so no group waits for another. The one exception keeps a
// flood behind a parked job from filling `workers` (`overrunBy`).

import { type Level, OWN_KEYS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import { WORKERS } from '../jobs/format.ts'
import type { Journals } from '../journal/journals.ts'
import type { Stream } from '../stream.ts'
import { compareIds, earlierId, laterId, MIN_ID } from '../stream-id.ts'
import type { QueueTenants } from './queue-tenants.ts'
import type { Tenant } from './tenant.ts'

/** These bounds decide the state, so they change only with a level. Tests lower them for all replicas alike. */
export const windowLimits = {
  jobs: 1_000,
  /** So many further jobs may wait for a retry or for their ordering key. */
  stalledJobs: 10_000,
  /** From so many waiting jobs on the stream is crowded, and both bounds are `crowdedJobs`. */
  crowd: 100_000,
  crowdedJobs: 16,
  /** From so many on a window has one job, so that the rows of a group suffice for a job of every tenant. */
  packed: 900_000,
}
/** Among more groups than this, only the managed ones are asked. */
const GROUPS_MAX = 64
const SEARCHED_MAX = 8

/** `refill`: the window counts as full unless half of it is free. `drain`: it does unless all of it is. */
export type Purpose = 'add' | 'refill' | 'drain'

type CountStalled = (tenant: Tenant, journals: Journals | null) => number

/** How many more jobs of `tenant` the queue's stream takes. */
export function roomIn(stream: Stream, tenant: string, purpose: Purpose, level: Level): number {
  return roomWith(level < OWN_KEYS_LEVEL ? stalledUnlessParked : stalledOf, stream, tenant, purpose)
}

/** How many jobs of `tenant` may overtake those that wait for their keys (overtaking.ts). */
export function roomBesideHeld(stream: Stream, tenant: string, purpose: Purpose): number {
  return roomWith(retriesOf, stream, tenant, purpose)
}

/** Whether the backlog of `tenant` stands still because of the jobs that wait for their keys. */
export function isShutByHeld(stream: Stream, tenant: string): boolean {
  return (
    roomWith(stalledOf, stream, tenant, 'refill') === 0 &&
    roomBesideHeld(stream, tenant, 'refill') > 0
  )
}

function roomWith(count: CountStalled, stream: Stream, tenant: string, purpose: Purpose): number {
  const tenants = stream.queue?.tenants ?? null
  if (tenants === null) return purpose === 'drain' ? windowLimits.crowdedJobs : windowLimits.jobs
  const { groups } = stream
  const overrun = count === stalledUnlessParked ? null : overrunBy(stream, tenant)
  if (overrun !== null)
    return roomFor(count, tenants, tenant, overrun, stream.length, purpose, stream.queue?.journals)
  const top = stream.topId()
  const front = earlierId(top, tenants.frontier)
  let room = -1
  for (const group of groups.size <= GROUPS_MAX
    ? groups.values()
    : groups.managed.map(([, each]) => each)) {
    if (compareIds(group.lastId, front) < 0) continue
    const unread = compareIds(group.lastId, top) < 0 ? stream.length : 0
    const journals = groups.is(WORKERS, group) ? (stream.queue?.journals ?? null) : null
    room = Math.max(room, roomFor(count, tenants, tenant, group, unread, purpose, journals))
  }
  return room < 0 ? roomFor(count, tenants, tenant, null, stream.length, purpose) : room
}

/**
 * Returns `workers` if held jobs have half filled it, and `tenant` may have a parked job. Its window then holds for all
 * groups, since the others do not wait for that job, and would let the flood in until `workers` stops every tenant.
 */
function overrunBy({ groups, queue }: Stream, tenant: string): Group | null {
  if (groups.size < 2 || !queue?.journals?.parkedCount) return null
  const group = groups.managed.find(([name]) => name === WORKERS)?.[1]
  const lanes = group?.management?.lanes
  if (!group || !lanes || lanes.passedCount - lanes.readyCount < limits.heldEntriesMax / 2)
    return null
  return group.turns?.named(tenant)?.retryCount ? group : null
}

/** A group that has the say in the window of `tenant`, and takes turns. It is `workers` unless that one is behind. */
export function leadingGroupOf(stream: Stream, tenant: string): Group | null {
  const front = earlierId(stream.topId(), stream.queue?.tenants?.frontier ?? MIN_ID)
  const leading = stream.groups.managed.filter(
    ([, { turns, lastId }]) => turns !== null && compareIds(lastId, front) >= 0,
  )
  const [, group = null] = leading.find(([name]) => name === WORKERS) ?? leading[0] ?? []
  return overrunBy(stream, tenant) ?? group
}

/** @param unreadMax the group has at most so many entries before it */
function roomFor(
  count: CountStalled,
  tenants: QueueTenants,
  name: string,
  group: Group | null,
  unreadMax: number,
  purpose: Purpose,
  journals: Journals | null = null,
): number {
  const parked = journals?.parkedCount ?? 0
  const { jobs, stalledJobs, crowd, crowdedJobs, packed } = windowLimits
  const unstarted = (group?.passedCount ?? 0) + Math.min(tenants.unreadCount, unreadMax)
  const isCrowded = unstarted + Math.max(0, (group?.releasedCount ?? 0) - parked) >= crowd
  // Only the levels below OWN_KEYS_LEVEL count with `stalledUnlessParked`, and their windows never shrink to one job.
  const isPacked = unstarted >= packed && count !== stalledUnlessParked
  const size = isPacked ? 1 : isCrowded ? crowdedJobs : jobs
  const tenant = group?.turns?.named(name)
  const lined = tenant?.line.size ?? 0
  const stalled = tenant === undefined ? 0 : count(tenant, journals)
  const excess = Math.max(0, stalled - (isCrowded ? crowdedJobs : stalledJobs))
  const waiting = Math.min(tenants.unread.get(name) ?? 0, unreadMax) + lined + excess
  if (purpose === 'drain') return waiting === 0 ? Math.min(size, crowdedJobs) : 0
  return purpose === 'refill' && waiting > size / 2 ? 0 : Math.max(0, size - waiting)
}

/** The jobs of `tenant` that wait for a retry. Parked jobs are not counted by tenant, so all may be its own. */
function retriesOf({ retryCount }: Tenant, journals: Journals | null): number {
  return Math.max(0, retryCount - (journals?.parkedCount ?? 0))
}

/**
 * The jobs of `tenant` that wait for a retry or for their ordering key. Parked jobs may wait for weeks, and do not
 * count.
 */
function stalledOf(tenant: Tenant, journals: Journals | null): number {
  const { rowCount, running, line, retryCount } = tenant
  return rowCount - running - line.size - retryCount + retriesOf(tenant, journals)
}

/** Below OWN_KEYS_LEVEL no job overtakes, so the held jobs of a tenant with a parked job do not count either. */
function stalledUnlessParked(tenant: Tenant, journals: Journals | null): number {
  const { rowCount, running, line, retries, retryCount } = tenant
  const parked = Math.min(journals?.parkedCount ?? 0, retryCount)
  // Parked jobs are not counted by tenant, so assume that a tenant with many retries has one.
  const hasParked =
    parked > 0 &&
    (retryCount > SEARCHED_MAX || retries?.retries().some(id => journals?.hasParked(id)))
  return hasParked ? retryCount - parked : rowCount - running - line.size
}

/** To be called after a read of `group`, which may have moved the frontier. */
export function noteGroupRead(
  step: DeliveryStep,
  tenants: QueueTenants,
  { lastId, turns }: Group,
): void {
  const { stream } = step
  if (compareIds(lastId, stream.topId()) < 0) {
    tenants.frontier = laterId(tenants.frontier, lastId)
    return
  }
  const { unread } = tenants
  tenants.noteEnd(earlierId(lastId, stream.lastId))
  // A group that takes turns tells when it has started those jobs.
  if (turns === null || unread.size > 0) askForRefills(step, unread.keys())
}

/** Sets the alarms of the backlogs whose tenants have used up half of their windows. */
export function refillDrained(step: DeliveryStep): void {
  for (const [, { turns }] of step.stream.groups.managed) {
    if (turns === null || turns.drained.size === 0) continue
    askForRefills(step, turns.drained)
    turns.drained.clear()
  }
}

function askForRefills({ state, key, stream, at }: DeliveryStep, names: Iterable<string>): void {
  const backlogs = state.table.backlogs.of(key)
  if (backlogs.size === 0) return
  for (const name of names) {
    const backlog = backlogs.get(name)
    if (backlog !== undefined && roomIn(stream, name, 'refill', at.level) > 0)
      state.alarms.advance(backlog, at.now)
  }
}
