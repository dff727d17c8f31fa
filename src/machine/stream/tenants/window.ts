// How many waiting jobs a tenant may have in the queue's own stream. The others wait in its backlog (backlogs.ts).
//
// The window is that of the groups which are furthest ahead, so no group waits for another.

import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import { WORKERS } from '../jobs/format.ts'
import type { Stream } from '../stream.ts'
import { compareIds, earlierId, laterId } from '../stream-id.ts'
import type { QueueTenants } from './queue-tenants.ts'

/** These bounds decide the state, so they change only with a level. Tests lower them for all replicas alike. */
export const windowLimits = {
  jobs: 1_000,
  /** So many further jobs may wait for a retry or for their ordering key. */
  stalledJobs: 10_000,
  /** From so many waiting jobs on the stream is crowded, and both bounds are `crowdedJobs`. */
  crowd: 100_000,
  crowdedJobs: 16,
}
/** Among more groups than this, only the managed ones are asked. */
const GROUPS_MAX = 64

/** `refill`: the window counts as full unless half of it is free. `drain`: it does unless all of it is. */
export type Purpose = 'add' | 'refill' | 'drain'

/** How many more jobs of `tenant` the queue's stream takes. */
export function roomIn(stream: Stream, tenant: string, purpose: Purpose): number {
  const tenants = stream.queue?.tenants ?? null
  if (tenants === null) return purpose === 'drain' ? windowLimits.crowdedJobs : windowLimits.jobs
  const { groups } = stream
  const top = stream.topId()
  const front = earlierId(top, tenants.frontier)
  let room = -1
  for (const group of groups.size <= GROUPS_MAX
    ? groups.values()
    : groups.managed.map(([, each]) => each)) {
    if (compareIds(group.lastId, front) < 0) continue
    const unread = compareIds(group.lastId, top) < 0 ? stream.length : 0
    const parked = groups.is(WORKERS, group) ? (stream.queue?.journals?.parkedCount ?? 0) : 0
    room = Math.max(room, roomFor(tenants, tenant, group, unread, purpose, parked))
  }
  return room < 0 ? roomFor(tenants, tenant, null, stream.length, purpose) : room
}

/**
 * @param unreadMax the group has at most so many entries before it
 * @param parked    jobs that may wait for weeks, and must hold up no other. No row tells whose they are
 */
function roomFor(
  tenants: QueueTenants,
  name: string,
  group: Group | null,
  unreadMax: number,
  purpose: Purpose,
  parked = 0,
): number {
  const { jobs, stalledJobs, crowd, crowdedJobs } = windowLimits
  const known = (group?.passedCount ?? 0) + Math.max(0, (group?.releasedCount ?? 0) - parked)
  const isCrowded = known + Math.min(tenants.unreadCount, unreadMax) >= crowd
  const size = isCrowded ? crowdedJobs : jobs
  const tenant = group?.turns?.named(name)
  const lined = tenant?.line.size ?? 0
  const stalled =
    tenant === undefined
      ? 0
      : tenant.rowCount - tenant.running - lined - Math.min(parked, tenant.retryCount)
  const excess = Math.max(0, stalled - (isCrowded ? crowdedJobs : stalledJobs))
  const waiting = Math.min(tenants.unread.get(name) ?? 0, unreadMax) + lined + excess
  if (purpose === 'drain') return waiting === 0 ? crowdedJobs : 0
  return purpose === 'refill' && waiting > size / 2 ? 0 : Math.max(0, size - waiting)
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
    if (backlog !== undefined && roomIn(stream, name, 'refill') > 0)
      state.alarms.advance(backlog, at.now)
  }
}
