// Gives a live group the settings and the unsettled entries of its old copy (join.ts).

import type { Level } from '../../../base/level.ts'
import { Lanes } from '../delivery/lanes.ts'
import { Management } from '../delivery/management.ts'
import type { Stream } from '../stream.ts'
import { compareIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { enterLine } from '../tenants/lining.ts'
import type { Consumer, Group } from './group.ts'
import type { Groups } from './groups.ts'
import { PENDING_COUNT } from './pending.ts'

/** What a worker sets at its start stays. The rest was lost with the stream, and returns unless it was set again. */
export function joinSettings(groups: Groups, name: string, old: Group): void {
  if (old.management === null) return
  const group = groups.get(name) as Group
  const { settings: former, lanes, pausedUntil } = old.management
  const management = group.management ?? new Management(former)
  const own = management.settings
  const { filterField, filterPattern } = own.filterField === '' ? former : own
  management.settings = {
    ...own,
    filterField,
    filterPattern,
    orderBy: own.orderBy || former.orderBy,
    deadLetter: own.deadLetter || former.deadLetter,
    maxInFlight: own.maxInFlight || former.maxInFlight,
    prefetch: own.prefetch || former.prefetch,
    history: own.history || former.history,
  }
  if (lanes !== null) management.lanes ??= new Lanes(lanes.secret)
  management.pausedUntil ||= pausedUntil
  management.searchedTo = MIN_ID
  management.forgetsAt = 0
  groups.manage(name, group, management)
}

/** Takes over the pending and held entries of `old` up to `edge`. The stream has their entries already. */
export function joinUnsettled(
  stream: Stream,
  group: Group,
  old: Group,
  edge: StreamId,
  level: Level,
): void {
  const isLost = (id: StreamId): boolean => compareIds(id, edge) <= 0 && !group.refersTo(id)
  const { pending } = old
  for (pending.first(); pending.valid; pending.next()) {
    const id = pending.id()
    if (isLost(id)) takeOverPendingHere(stream, group, old, id, level)
  }
  old.management?.lanes?.each(id => {
    if (isLost(id) && enterLane(stream, group, id, level) === null) group.releaseNew(id, 0)
  })
}

/** Takes over the pending entry under the cursor of `old`, which `stream` has as `id`. */
export function takeOverPendingHere(
  stream: Stream,
  group: Group,
  old: Group,
  id: StreamId,
  level: Level,
): void {
  if (enterLane(stream, group, id, level) !== 'held') copyPendingHere(group, old, id)
}

/** An entry whose key is busy waits for its turn, even if it was pending. @returns null: it has no order */
function enterLane(
  stream: Stream,
  group: Group,
  id: StreamId,
  level: Level,
): 'ready' | 'held' | null {
  const { management } = group
  if (management === null || management.lanes === null) return null
  const { lanes, settings } = management
  const entry = stream.get(id)
  if (entry !== null && group.turns !== null) return enterLine(stream, group, id, entry, level)
  const lane = entry && lanes.laneOf(entry, settings.orderBy, '', level)
  if (lane === null) return null
  const state = lanes.headOf(lane) === null ? 'ready' : 'held'
  lanes.add(id, lane, state)
  group.references?.note(id, group.number)
  return state
}

/** Copies the pending entry under the cursor of `old`. */
function copyPendingHere(group: Group, old: Group, id: StreamId): void {
  const owner = old.ownerHere()
  const count = old.pending.wide(PENDING_COUNT)
  const { management } = group
  group.releaseNew(id, count)
  if (owner !== null) group.claim(id, consumerLike(group, owner), old.timeHere(), count)
  else if (management !== null) group.releaseHere(id, count, old.retryAtHere())
  const history = old.management?.attempts.failing.get(old.pending.id())
  for (const attempt of history?.attempts ?? [])
    management?.attempts.fail(id, history?.deliveries ?? count, attempt, true)
  const last = history?.attempts.at(-1)
  if (last && history?.failure && management?.attempts.canExplain(id, last, history.failure))
    management.attempts.explain(id, history.failure)
}

function consumerLike(group: Group, { name, seenTime, activeTime }: Consumer): Consumer {
  return group.consumer(name) ?? Object.assign(group.createConsumer(name, seenTime), { activeTime })
}
