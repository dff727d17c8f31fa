// Gives the jobs that a group gets again new idempotency keys, from JOB_KEYS_LEVEL on (replay-ranges.ts).
//
// A job that the group has not finished is not replayed. It goes on with its key, as it does with its journal.

import { JOB_KEYS_LEVEL } from '../../../base/level.ts'
import { type DeliveryStep, ROW_WORK } from '../delivery/step.ts'
import { finishedTo } from '../groups/finished.ts'
import type { Group } from '../groups/group.ts'
import { isSkipped } from '../lineage.ts'
import type { Stream } from '../stream.ts'
import { compareIds, laterId, MIN_ID, type StreamId } from '../stream-id.ts'
import { openReplays } from './group-replays.ts'
import { isQueue } from './origins.ts'

/** The group has had no entry after this one. It may have had those that it is going to skip. */
function readTo({ lineage }: Stream, name: string, group: Group): StreamId {
  return laterId(group.lastId, lineage.skips.get(name)?.at(-1)?.last ?? MIN_ID)
}

/** A count would repeat after a restore to an earlier time. */
function newReplay({ at }: DeliveryStep): number {
  return (at.prng.next() ^ at.now) >>> 0 || 1
}

function hasKeys({ stream, at }: DeliveryStep, group: Group): boolean {
  return at.level >= JOB_KEYS_LEVEL && group.management !== null && isQueue(stream)
}

/** To be called before `group` is moved to `after`. */
export function beginReplay(step: DeliveryStep, name: string, group: Group, after: StreamId): void {
  const { state, stream } = step
  const last = readTo(stream, name, group)
  if (!hasKeys(step, group) || compareIds(last, after) <= 0) return
  const replays = openReplays(stream, name)
  const [{ unfinished }, { pending }] = [replays, group]
  state.shared.strain += unfinished.size * ROW_WORK
  for (unfinished.first(); unfinished.valid;) {
    const id = unfinished.id()
    if (compareIds(id, group.lastId) > 0 || group.refersTo(id)) unfinished.next()
    else unfinished.remove()
  }
  const keep = (id: StreamId): void => {
    state.shared.strain += ROW_WORK
    if (compareIds(id, after) > 0 && compareIds(id, last) <= 0)
      replays.keep(id, replays.replayOf(id))
  }
  for (pending.first(); pending.valid; pending.next()) keep(pending.id())
  group.management?.lanes?.each(keep)
  // An unread job has run before only if it is a retry.
  for (const { entryId } of stream.trail?.retries.after(group.lastId) ?? [])
    if (!isSkipped(stream.lineage, name, entryId)) keep(entryId)
  replays.begin({ after, last, replay: newReplay(step) }, finishedTo(group))
}

/** To be called before `group` is deleted. A later group with its name gets its jobs as a replay. */
export function endReplays(step: DeliveryStep, name: string, group: Group): void {
  const { stream } = step
  const last = readTo(stream, name, group)
  if (!hasKeys(step, group)) return
  const replays = stream.trail?.replays
  const earlier = replays?.groups.get(name)?.ranges.at(-1)?.last ?? MIN_ID
  replays?.groups.delete(name)
  const range = { after: MIN_ID, last: laterId(last, earlier), replay: newReplay(step) }
  if (stream.length > 0 && compareIds(stream.firstId(), range.last) <= 0)
    openReplays(stream, name).begin(range, MIN_ID)
}
