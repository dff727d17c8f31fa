// Keeps the order of each key when XGROUP SETID moves a group with ORDERBY back, from SHARED_QUEUES_LEVEL on.
//
// The group will come to the entries after its new position again. Their earlier deliveries are superseded:
//
//   held, ready or in a backoff   The entry is forgotten at once.
//   leased                        The attempt keeps its key until it ends, in whichever way. The entry then waits for
//                                 its turn like the others.
//
// From FENCE_LEVEL on a failed entry without a key is forgotten too, or it would run both as a retry and in the replay.

import { FENCE_LEVEL, SHARED_QUEUES_LEVEL } from '../../../base/level.ts'
import type { Consumer, Group } from '../groups/group.ts'
import { isSkipped } from '../lineage.ts'
import type { Stream } from '../stream.ts'
import { compareIds, earlierId, equalIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { settle } from './settle.ts'
import { type DeliveryStep, ROW_WORK } from './step.ts'

/** Whether the pending entry `id` will be delivered anew, whatever becomes of this delivery. */
export function isSuperseded({ stream, at }: DeliveryStep, group: Group, id: StreamId): boolean {
  const lanes = at.level < SHARED_QUEUES_LEVEL ? null : (group.management?.lanes ?? null)
  if (lanes === null) return false
  const state = lanes.stateOf(id)
  if (state === 'repeated') return true
  if (compareIds(id, group.lastId) <= 0) return false
  if (at.level < FENCE_LEVEL) return state === 'taken'
  return (state === 'taken' || state === null) && !willSkip(stream, group, id)
}

/** A restore sets a group back too, but the group then passes over what it had read. */
function willSkip({ groups, lineage }: Stream, group: Group, id: StreamId): boolean {
  const name = [...lineage.skips.keys()].find(each => groups.is(each, group))
  return name !== undefined && isSkipped(lineage, name, id)
}

/** Prepares a stream from a backup for a cluster of an earlier level. Its running entries then count as replayed. */
export function forgetRepeats({ groups }: Stream): void {
  for (const [, { management }] of groups.managed) management?.lanes?.forgetRepeats()
}

/** Sets the last delivered ID of `group`. */
export function seek(step: DeliveryStep, group: Group, id: StreamId): void {
  const { stream, at } = step
  if (at.level < SHARED_QUEUES_LEVEL || (group.management?.lanes ?? null) === null) {
    stream.groups.place(group, id)
    return
  }
  // A seek back skips nothing, also when it is repeated. So earlier entries that still wait for their keys stay.
  const isBack = compareIds(id, group.lastId) <= 0 && compareIds(id, stream.lastId) < 0
  stream.groups.place(group, id, isBack)
  const [turns, tenants] = [group.turns, stream.queue?.tenants]
  if (turns && tenants) turns.skipTo(skippedBy(id, stream.lastId, tenants.lastBacklogId))
  const { pending } = group
  const failed: StreamId[] = []
  for (pending.seek(id); pending.valid; pending.next())
    if (group.ownerHere() === null) failed.push(pending.id())
  endSuperseded(step, group, failed)
}

/** The last job of the backlogs that a seek to `id` passes. A seek to a time leaves those that were added since. */
function skippedBy(id: StreamId, lastId: StreamId, lastBacklogId: StreamId): StreamId {
  const order = compareIds(id, lastId)
  if (order < 0 || equalIds(id, MIN_ID)) return MIN_ID
  return order === 0 ? lastBacklogId : earlierId(id, lastBacklogId)
}

/** To be called before the entries of `consumer` are released. */
export function endSupersededOf(step: DeliveryStep, group: Group, consumer: Consumer): void {
  const rows = group.idsOf(consumer)
  const ids: StreamId[] = []
  for (rows.first(); rows.valid; rows.next()) ids.push(rows.id())
  endSuperseded(step, group, ids)
}

function endSuperseded(step: DeliveryStep, group: Group, ids: readonly StreamId[]): void {
  for (const id of ids)
    if (isSuperseded(step, group, id)) {
      step.state.shared.strain += ROW_WORK
      settle(step, group, id)
    }
}
