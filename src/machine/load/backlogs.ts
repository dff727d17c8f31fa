// Loads a queue with tenants, and then its backlogs. A backlog gets only the jobs that its queue knows to be lost.

import type { ApplyContext } from '../command.ts'
import { EVENT } from '../keys/key-events.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Value } from '../keys/value.ts'
import { type DeliveryStep, stepOn } from '../stream/delivery/step.ts'
import { Join } from '../stream/join.ts'
import { isBlank, type JoinPlan } from '../stream/join-plan.ts'
import { joinJournals } from '../stream/journal/joining.ts'
import type { NewIdOf } from '../stream/lineage.ts'
import { Stream } from '../stream/stream.ts'
import { compareIds, earlierId, laterId, MIN_ID, type StreamId } from '../stream/stream-id.ts'
import type { Gap } from '../stream/tenants/backlog-ledger.ts'
import { awaitsLoad } from '../stream/tenants/backlogs.ts'
import { tenantsOf } from '../stream/tenants/configuring.ts'
import { backlogsOf, expectBacklogs, gapsFor, jobsIn } from '../stream/tenants/joining.ts'
import { backlogIdOf, backlogNameOf } from '../stream/tenants/names.ts'
import type { CarriedJournals } from './carried-journals.ts'
import type { OpenKey } from './open-key.ts'
import { putInFront, startedTo, takeBack } from './taking-back.ts'

/** To be called when `value` has appeared under `key`. A queue that is replaced loses its backlogs too. */
export function placeQueue(state: Keyspace, key: string, value: Value, replaces: boolean): void {
  if (!(value instanceof Stream) || !value.queue?.tenants) return
  for (const [, backlog] of replaces ? backlogsOf(state, key) : [])
    if (state.peek(backlog) instanceof Stream && state.delete(backlog))
      state.notify(EVENT.GENERIC, 'del', backlog)
  expectBacklogs({ state, key, stream: value })
}

/** The IDs of the jobs that the backlog at `key` has lost; null: it is none, or it has no queue that could tell. */
export function gapsAt(state: Keyspace, key: string): readonly Gap[] | null {
  const name = backlogNameOf(key)
  const queue = name && state.inspect(name.queue)
  if (name === null || !(queue instanceof Stream) || isBlank(queue)) return null
  const tenants = queue.queue?.tenants
  const hasBacklog = state.inspect(key) instanceof Stream
  return tenants?.ledger.gapsOf(name.tenant, hasBacklog, tenants.lastBacklogId) ?? []
}

/** @returns true: it is a backlog, and has got jobs. False: it is left out. Null: the usual rules apply */
export function loadBacklog(
  state: Keyspace,
  { key, ifExists, expiry }: OpenKey['head'],
  old: Value,
  at: ApplyContext,
  carried: CarriedJournals | null,
): boolean | null {
  const name = old instanceof Stream ? backlogNameOf(key) : null
  if (name === null || !(old instanceof Stream)) return null
  const [queue, live] = [state.stream(name.queue), state.stream(key)]
  const gaps = gapsAt(state, key)
  if (gaps === null || !(queue instanceof Stream)) return null
  if (live !== null && !(live instanceof Stream)) return null
  const tenants = queue.queue?.tenants
  const joins = ifExists === 'join' || ifExists === 'merge'
  const undoesTrim = ifExists === 'merge'
  // An import has no accounts, and a restore into an empty cluster has no live backlog.
  if (!tenants || gapsFor(gaps, old, undoesTrim).length === 0) return joins ? false : null
  if (!joins && live !== null) return null
  const { ledger, lastBacklogId } = tenants
  const { tenant } = name
  const step = stepOn(state, name.queue, queue, at)
  const isAwaited = awaitsLoad(state, queue, tenant)
  ledger.notice(tenant, live, lastBacklogId)
  state.noteChange(name.queue)
  const open = gapsFor(ledger.gapsOf(tenant, true, lastBacklogId), old, undoesTrim)
  let hasGot = false
  // Each goes in front, so the latest comes first.
  for (const gap of joins ? open.toReversed() : open.slice(0, 1)) {
    const jobs = joins ? jobsIn(old, gap) : old
    // If this load has brought the queue, the newer jobs have made way already.
    if (joins && (gap.isTrim || !isAwaited)) makeWayFor(step, tenant, jobs.lastId)
    const [first, last] = [jobs.firstId(), jobs.topId()]
    const newIdOf = putInFront(step, tenant, jobs, expiry)
    if (newIdOf === null) continue
    carried?.hand(id =>
      compareIds(first, id) <= 0 && compareIds(id, last) <= 0 ? newIdOf(id) : null,
    )
    ledger.close(tenant, gap)
    hasGot = true
  }
  if (hasGot) state.notify(EVENT.GENERIC, 'restore', key)
  return hasGot
}

/**
 * A job that was in no backlog is newer if its time is later, since `appendToBacklog` never gives an earlier time.
 *
 * @param last of the restored jobs. Their gap may end much later, because all backlogs of a queue share their IDs
 */
function makeWayFor(queue: DeliveryStep, tenant: string, last: StreamId): void {
  takeBack(queue, {
    after: startedTo(queue.stream),
    lostTo: new Map([[tenant, last]]),
    includes: entry => {
      const from = backlogIdOf(entry)
      return from === null ? entry.id.ms > last.ms : compareIds(from, last) > 0
    },
  })
}

/** Joins any stream. In a queue that was made anew, the live jobs then wait behind the backlogs of the old one. */
export function joinQueue(live: DeliveryStep, old: Stream, plan: JoinPlan): NewIdOf {
  const { stream } = live
  const former = plan.isAnew ? old.queue?.tenants : null
  const [after, { lastId }] = [former ? laterId(plan.edge, startedTo(stream)) : MIN_ID, stream]
  const newIdOf = new Join(live, old, plan).run()
  joinJournals(live, old, newIdOf, plan.isAnew ? plan.edge : null)
  if (!former) return newIdOf
  const { ledger } = tenantsOf(stream)
  const lostTo = new Map<string, StreamId>()
  for (const [tenant, { movedTo }] of former.ledger.accounts)
    for (const { last, isTrim } of ledger.gapsOf(tenant, true, MIN_ID))
      if (movedTo !== null && !isTrim && compareIds(movedTo, last) < 0)
        lostTo.set(tenant, earlierId(last, former.lastBacklogId))
  // The join may have appended old entries.
  takeBack(live, { after, lostTo, includes: ({ id }) => compareIds(id, lastId) <= 0 })
  return newIdOf
}
