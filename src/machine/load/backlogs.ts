// Loads a queue with tenants, and then its backlogs. A backlog gets only the jobs that its queue knows to be lost.

import type { ApplyContext } from '../command.ts'
import { EVENT } from '../keys/key-events.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Value } from '../keys/value.ts'
import { stepOn } from '../stream/delivery/step.ts'
import { Join } from '../stream/join.ts'
import { isBlank, joinFactsOf, planBacklogJoin } from '../stream/join-plan.ts'
import type { IdRange } from '../stream/lineage.ts'
import { Stream } from '../stream/stream.ts'
import { laterId } from '../stream/stream-id.ts'
import { backlogsOf, expectBacklogs, gapFor, jobsIn } from '../stream/tenants/joining.ts'
import { backlogNameOf } from '../stream/tenants/names.ts'
import type { OpenKey } from './open-key.ts'

/** To be called when `value` has appeared under `key`. A queue that is replaced loses its backlogs too. */
export function placeQueue(state: Keyspace, key: string, value: Value, replaces: boolean): void {
  if (!(value instanceof Stream) || !value.queue?.tenants) return
  for (const [, backlog] of replaces ? backlogsOf(state, key) : [])
    if (state.peek(backlog) instanceof Stream && state.delete(backlog))
      state.notify(EVENT.GENERIC, 'del', backlog)
  expectBacklogs({ state, key, stream: value })
}

/** The IDs of the jobs that the backlog at `key` has lost; null: it is none, or it has no queue that could tell. */
export function gapsAt(state: Keyspace, key: string): readonly IdRange[] | null {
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
): boolean | null {
  const name = old instanceof Stream ? backlogNameOf(key) : null
  if (name === null || !(old instanceof Stream)) return null
  const [queue, live] = [state.stream(name.queue), state.stream(key)]
  const gaps = gapsAt(state, key)
  if (gaps === null || !(queue instanceof Stream)) return null
  if (live !== null && !(live instanceof Stream)) return null
  const tenants = queue.queue?.tenants
  const joins = ifExists === 'join' || ifExists === 'merge'
  // An import has no accounts, and a restore into an empty cluster has no live backlog.
  if (!tenants || gapFor(gaps, old) === undefined) return joins ? false : null
  if (!joins && live !== null) return null
  const { ledger, lastBacklogId } = tenants
  ledger.notice(name.tenant, live, lastBacklogId)
  state.noteChange(name.queue)
  const gap = gapFor(ledger.gapsOf(name.tenant, true, lastBacklogId), old)
  if (gap === undefined) return false
  const lost = joins ? jobsIn(old, gap) : old
  if (live === null) state.place(key, lost, expiry)
  else {
    const plan = planBacklogJoin(joinFactsOf(live), lost)
    if ('why' in plan) return false
    new Join(stepOn(state, key, live, at), lost, plan).run()
  }
  const backlog = live ?? lost
  ledger.close(name.tenant, gap)
  ledger.noteFront(name.tenant, backlog)
  tenants.lastBacklogId = laterId(lastBacklogId, backlog.lastId)
  state.alarms.advance(key, at.now)
  state.notify(EVENT.GENERIC, 'restore', key)
  return true
}
