// Moves a tenant's newer jobs from the queue's stream back into its backlog, because a restore brings older ones there.
//
// Only jobs with an ordering key move, and only if no group has started them or a later one with that key.

import { getOrMake } from '../../base/get-or-make.ts'
import {
  asArgv,
  type EntryFields,
  findValue,
  withFields,
  wordAt,
} from '../stream/delivery/notes.ts'
import { entriesRemoved } from '../stream/delivery/reschedule.ts'
import { settle } from '../stream/delivery/settle.ts'
import { type DeliveryStep, stepOn } from '../stream/delivery/step.ts'
import { remove } from '../stream/delivery/target.ts'
import { finishedTo } from '../stream/groups/finished.ts'
import type { Group } from '../stream/groups/group.ts'
import { JOB_FIELDS, jobIdOf } from '../stream/jobs/format.ts'
import { locationText } from '../stream/jobs/location-text.ts'
import { leaving } from '../stream/jobs/origins.ts'
import { moveJob } from '../stream/jobs/transitions.ts'
import { Join } from '../stream/join.ts'
import { joinFactsOf, planBacklogJoin } from '../stream/join-plan.ts'
import { isSkipped, type NewIdOf, NO_LINEAGE } from '../stream/lineage.ts'
import { Stream, type StreamEntry } from '../stream/stream.ts'
import {
  compareIds,
  equalIds,
  laterId,
  MIN_ID,
  nextId,
  type StreamId,
} from '../stream/stream-id.ts'
import { tenantsOf } from '../stream/tenants/configuring.ts'
import { isSoughtPast } from '../stream/tenants/lining.ts'
import { BACKLOG_FIELDS, backlogIdOf, backlogKeyOf, tenantOf } from '../stream/tenants/names.ts'
import { backlogLocationOf } from '../stream/tenants/tenant-name.ts'

/** Beyond these bounds of the search, no job moves. They decide the state, so they change only with a level. */
const ENTRIES_MAX = 200_000
const BYTES_MAX = 64 * 1024 * 1024
const GROUPS_MAX = 64
/** Approximate nanoseconds to look at an entry (`KeyspaceShared.strain`). */
const ENTRY_WORK = 200
/** No backlog gets so many jobs in a millisecond, so the IDs from this one on have named none. */
const UNUSED_SEQ = 2 ** 32

export type Newer = {
  /** The entries of the queue's stream up to this ID stay. */
  readonly after: StreamId
  /** By tenant, the highest ID that its lost jobs may have in the backlog. */
  readonly lostTo: ReadonlyMap<string, StreamId>
  readonly includes: (entry: StreamEntry) => boolean
}

/** Some group has finished each entry up to this ID. */
export function startedTo({ groups }: Stream): StreamId {
  return groups.size > GROUPS_MAX
    ? MIN_ID
    : [...groups.values()].map(finishedTo).reduce(laterId, MIN_ID)
}

export function takeBack(queue: DeliveryStep, newer: Newer): void {
  const { stream } = queue
  if (newer.lostTo.size === 0 || stream.groups.size > GROUPS_MAX) return
  const count = stream.countAfter(newer.after)
  if (count > ENTRIES_MAX) return
  queue.state.shared.strain += count * ENTRY_WORK
  // A group would pass over a job with a lower ID.
  const skipped = [...stream.groups.values()]
    .flatMap(({ turns }) => (turns === null ? [] : [turns.skipsTo, turns.alsoSkips.last]))
    .reduce(laterId, MIN_ID)
  for (const [tenant, jobs] of waitingJobs(stream, newer))
    moveBack(queue, tenant, jobs, laterId(skipped, newer.lostTo.get(tenant) as StreamId))
}

/**
 * Puts `jobs` in front of those in the backlog of `tenant`. The queue must have noticed that backlog.
 *
 * @returns null: they do not fit there
 */
export function putInFront(
  queue: DeliveryStep,
  tenant: string,
  jobs: Stream,
  expiry = 0,
): NewIdOf | null {
  const { state, at } = queue
  const key = backlogKeyOf(queue.key, tenant) as string
  const live = state.stream(key)
  let newIdOf: NewIdOf = id => id
  if (live === null) state.place(key, jobs, expiry)
  else {
    if (!(live instanceof Stream)) return null
    const plan = planBacklogJoin(joinFactsOf(live), jobs)
    if ('why' in plan) return null
    newIdOf = new Join(stepOn(state, key, live, at), jobs, plan).run()
  }
  const [backlog, tenants] = [live ?? jobs, tenantsOf(queue.stream)]
  tenants.ledger.noteFront(tenant, backlog)
  tenants.lastBacklogId = laterId(tenants.lastBacklogId, backlog.lastId)
  state.noteChange(queue.key)
  state.alarms.advance(key, at.now)
  return newIdOf
}

/** The jobs that may move, by their tenants. */
function waitingJobs(
  stream: Stream,
  { after, lostTo, includes }: Newer,
): Map<string, StreamEntry[]> {
  const byTenant = new Map<string, Map<string, StreamEntry[]>>()
  const groups = [...stream.groups]
  let bytes = 0
  stream.after(after, cursor => {
    const id = { ms: cursor.ms, seq: cursor.seq }
    const entry = { id, bytes: cursor.bytes, bounds: cursor.bounds() }
    const [tenant, order] = [tenantOf(entry), findValue(entry, JOB_FIELDS.order)]
    bytes += cursor.wordBytes
    if (order >= 0 && lostTo.has(tenant) && includes(entry)) {
      const lanes = getOrMake(byTenant, tenant, () => new Map())
      if (!mayMove(stream, groups, entry)) lanes.delete(wordAt(entry, order))
      else getOrMake(lanes, wordAt(entry, order), () => []).push(entry)
    }
    return bytes <= BYTES_MAX
  })
  const sorted = (lanes: Map<string, StreamEntry[]>): StreamEntry[] =>
    [...lanes.values()].flat().sort((a, b) => compareIds(a.id, b.id))
  return new Map(
    bytes > BYTES_MAX ? [] : [...byTenant].map(([name, lanes]) => [name, sorted(lanes)]),
  )
}

function mayMove(stream: Stream, groups: readonly [string, Group][], entry: StreamEntry): boolean {
  const [{ id }, { delivery, lineage }] = [entry, stream]
  // A backlog can keep neither a TTL nor the one group that a retried job is for.
  if (delivery !== null && (delivery.ends.of(id) ?? delivery.redrives.groupOf(id)) !== null)
    return false
  return groups.every(([name, group]) => {
    if (group.refersTo(id)) return !group.pending.seek(id)
    const isPassed = isSkipped(lineage, name, id) || isSoughtPast(stream, group, id, entry)
    return compareIds(id, group.lastId) > 0 && !isPassed
  })
}

/** @param floor the jobs get IDs above this one */
function moveBack(
  queue: DeliveryStep,
  tenant: string,
  jobs: readonly StreamEntry[],
  floor: StreamId,
): void {
  const { state, stream } = queue
  const key = backlogKeyOf(queue.key, tenant)
  const live = key === null ? null : state.stream(key)
  if (key === null || jobs.length === 0 || (live !== null && !(live instanceof Stream))) return
  const front = new Stream()
  const moves: [job: StreamEntry, entry: EntryFields, entryId: StreamId][] = []
  for (const job of jobs) {
    const least = nextId(laterId(floor, front.lastId))
    if (least === null) return
    const from = backlogIdOf(job)
    // The ID keeps the job's age, and is below those that the backlog has given since.
    const ms = typeof job.id.ms === 'number' ? Math.max(0, job.id.ms - 1) : job.id.ms
    const entryId = laterId(least, from ?? { ms, seq: UNUSED_SEQ })
    const entry = inBacklog(
      { ...job, ...leaving(queue, job.id, job, queue.at.level) },
      tenant,
      entryId,
    )
    front.append(entryId, asArgv(entry), 0, state.shared.blockEntries)
    moves.push([job, from === null ? entry : job, entryId])
  }
  if (live?.length && compareIds(front.lastId, live.firstId()) >= 0) return
  front.lineage = { ...NO_LINEAGE, origin: front.firstId(), isTimed: true }
  const { ledger, lastBacklogId } = tenantsOf(stream)
  ledger.notice(tenant, live, lastBacklogId)
  if (putInFront(queue, tenant, front) === null) return
  for (const [{ id }, entry, entryId] of moves) {
    moveJob(queue, { kind: 'return', tenant, entry, from: id, entryId })
    remove(queue, id)
    // `groups.get` lets a snapshot that is being written copy the group before it changes.
    for (const [name, group] of stream.groups.managed)
      if (group.refersTo(id)) settle(queue, stream.groups.get(name) as Group, id)
  }
  entriesRemoved(queue)
}

/** The fields of `job` as the entry `entryId` of its backlog. One without an `id` keeps its name in the table. */
function inBacklog(job: StreamEntry, tenant: string, entryId: StreamId): EntryFields {
  const from = backlogIdOf(job)
  const at = findValue(job, BACKLOG_FIELDS.from)
  const own = { bytes: job.bytes, bounds: at < 0 ? job.bounds : job.bounds.toSpliced(at - 2, 4) }
  const hasName = jobIdOf(job) !== '' || findValue(job, BACKLOG_FIELDS.first) >= 0
  if (hasName || (from !== null && equalIds(from, entryId))) return withFields(own, [])
  const location = from === null ? 'queue' : backlogLocationOf(tenant)
  return withFields(own, [
    BACKLOG_FIELDS.first,
    locationText({ location, entryId: from ?? job.id }),
  ])
}
