// An export makes the entries that wait in lanes pending for a stand-in, since Redis has no lanes. After an import they
// wait again as soon as their group gets its order back.

import { addSkips, type IdRange } from '../lineage.ts'
import type { Stream } from '../stream.ts'
import { compareIds, previousId, type StreamId } from '../stream-id.ts'
import type { Group } from './group.ts'
import { PENDING_COUNT } from './pending.ts'

export const STAND_IN = 'slotcast'

/** The first `count` pending entries that were delivered, or with false those that only wait. */
export function pendingIds(group: Group, wereDelivered: boolean, count = Infinity): StreamId[] {
  const { pending } = group
  const ids: StreamId[] = []
  if (!wereDelivered && group.consumer(STAND_IN) === null) return ids
  for (pending.first(); pending.valid && ids.length < count; pending.next()) {
    const waits = group.ownerHere()?.name === STAND_IN && pending.wide(PENDING_COUNT) === 0
    if (waits !== wereDelivered) ids.push(pending.id())
  }
  return ids
}

/** Sets the group back before the entries that only wait, and lets it pass over all others. It reads no entry. */
export function unreadWaiting(stream: Stream, name: string, group: Group): void {
  const ids = pendingIds(group, false)
  const from = ids[0] && previousId(ids[0])
  if (!from) return
  const skips: IdRange[] = []
  for (const [i, after] of ids.entries()) {
    const next = ids[i + 1]
    const last = next === undefined ? group.lastId : (previousId(next) as StreamId)
    if (compareIds(after, last) < 0) skips.push({ after, last })
    group.settle(after)
  }
  stream.groups.rewind(group, from)
  group.entriesRead = null
  addSkips(stream, name, from, skips)
}
