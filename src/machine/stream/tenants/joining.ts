// Gives a queue the tenants of its old copy, and a backlog the jobs that it has lost (docs/internals/load.md).

import type { Keyspace } from '../../keys/keyspace.ts'
import { type IdRange, NO_LINEAGE } from '../lineage.ts'
import { Runs } from '../runs.ts'
import { Stream } from '../stream.ts'
import { compareIds, earlierId, equalIds, laterId, MIN_ID, nextId } from '../stream-id.ts'
import { BacklogLedger, type Gap, idBefore } from './backlog-ledger.ts'
import { backlogIn } from './backlogs.ts'
import { applyLimits, beginTurns, tenantsOf, turnOn } from './configuring.ts'
import { backlogNameOf } from './names.ts'
import { CONFIGURED_MAX, type QueueTenants } from './queue-tenants.ts'

type Queue = { readonly state: Keyspace; readonly key: string; readonly stream: Stream }

/** The live settings are newer, so the old ones only fill gaps. */
export function joinLimits(
  live: QueueTenants,
  old: QueueTenants,
  takes = (_: string) => true,
): void {
  live.hasMovedIds ||= old.hasMovedIds
  live.lastBacklogId = laterId(live.lastBacklogId, old.lastBacklogId)
  live.defaults = { ...old.defaults, ...live.defaults }
  for (const [name, own] of old.own)
    if (takes(name) && (live.own.has(name) || live.own.size < CONFIGURED_MAX))
      live.own.set(name, { ...own, ...live.own.get(name) })
}

/** To be called for a queue that was made anew, when it has the old groups and before they get their old rows. */
export function joinTenants(queue: Queue, old: Stream): void {
  const { stream } = queue
  const former = old.queue?.tenants ?? null
  if (former !== null) {
    const tenants = tenantsOf(stream)
    noticeBacklogs(queue)
    tenants.ledger.takeOver(former.ledger, former.lastBacklogId)
    tenants.ledger.load = queue.state.shared.load
    joinLimits(tenants, former)
    applyLimits(stream, null)
    if (former.isOn) turnOn(stream)
    if (equalIds(tenants.frontier, MIN_ID))
      for (const [name, count] of former.unread) tenants.noteAdded(name, count)
  }
  for (const [name] of stream.groups.managed) {
    const group = stream.groups.get(name)
    if (group) beginTurns(stream, group)
    if (!group?.turns || former === null) continue
    // A seek of the live group has skipped no job of the old queue.
    const [skipsAny, turns] = [group.turns.skipsAny, old.groups.get(name)?.turns]
    group.turns.skipAlso(turns?.skipsTo ?? MIN_ID, former.lastBacklogId)
    // The old queue may have been restored itself.
    if (turns && !skipsAny) group.turns.alsoSkips = turns.alsoSkips
  }
}

/** To be called when a load has put a whole queue under its key. Backlogs that are there belong to another time. */
export function expectBacklogs(queue: Queue): void {
  const tenants = queue.stream.queue?.tenants
  if (!tenants) return
  const { ledger, lastBacklogId } = tenants
  tenants.ledger = new BacklogLedger()
  noticeBacklogs(queue)
  tenants.ledger.takeOver(ledger, lastBacklogId)
  tenants.ledger.load = queue.state.shared.load
}

/** In an order that is the same on all replicas. */
export function backlogsOf(state: Keyspace, queue: string): [tenant: string, key: string][] {
  return [...state.table.backlogs.of(queue)].sort(([a], [b]) => (a < b ? -1 : 1))
}

/** Gives each backlog of the queue an account. One that no refill has come to may have none yet. */
export function noticeBacklogs({ state, key, stream }: Queue): void {
  const tenants = tenantsOf(stream)
  for (const [tenant] of backlogsOf(state, key)) {
    const backlog = backlogIn(state, key, tenant)
    if (backlog === null) continue
    tenants.ledger.notice(tenant, backlog, tenants.lastBacklogId)
    tenants.lastBacklogId = laterId(tenants.lastBacklogId, backlog.lastId)
  }
}

/** Calls `trim`, which removes entries from the front of `stream`. If that is a backlog, its queue notes the gap. */
export function trimNoting({ state, key, stream }: Queue, trim: () => number): number {
  const name = backlogNameOf(key)
  const queue = name && state.stream(name.queue)
  if (name === null || !(queue instanceof Stream)) return trim()
  const tenants = tenantsOf(queue)
  tenants.ledger.notice(name.tenant, stream, tenants.lastBacklogId)
  tenants.lastBacklogId = laterId(tenants.lastBacklogId, stream.lastId)
  const after = idBefore(stream)
  const removed = trim()
  if (removed > 0) tenants.ledger.noteTrim(name.tenant, after, stream)
  state.noteChange(name.queue)
  return removed
}

/** Returns the gaps for which the old copy of a backlog has jobs. A trim's gap counts only with `undoesTrim`. */
export function gapsFor(gaps: readonly Gap[], old: Stream, undoesTrim: boolean): Gap[] {
  return gaps.filter(
    ({ after, last, isTrim }) =>
      (undoesTrim || !isTrim) && old.countAfter(after) > old.countAfter(last),
  )
}

/** The entries of `old` within `gap`, which must have one. They share its blocks. */
export function jobsIn(old: Stream, { after, last }: IdRange): Stream {
  const lastId = earlierId(old.lastId, last)
  const runs = Runs.of(compareIds(last, old.topId()) >= 0 ? old.runs.frozen() : old.runs.upTo(last))
  const jobs = Stream.of({ lastId, maxDeletedId: MIN_ID, entriesAdded: 0 }, runs, [], null)
  jobs.trim(0, nextId(after), false, 0)
  jobs.entriesAdded = jobs.length
  jobs.lineage = {
    ...NO_LINEAGE,
    origin: jobs.firstId(),
    isTimed: true,
    births: old.lineage.births,
  }
  return jobs
}
