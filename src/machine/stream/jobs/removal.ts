// What the removal of a job means for the further groups of its queue, from SHARED_QUEUES_LEVEL on.

import { SHARED_QUEUES_LEVEL } from '../../../base/level.ts'
import { settle } from '../delivery/settle.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import type { StreamId } from '../stream-id.ts'
import { WORKERS } from './format.ts'
import { queueStateOf } from './queue-state.ts'

/** Notes of attempts that have ended are dropped when they outnumber the leased entries by this. */
const STALE_NOTES_MAX = 16

/**
 * The entry `id` of the queue was deleted. Where it runs it stays pending, so that the next job of its order waits for
 * the handler, and its next renewal cancels it.
 */
export function removeFromFurtherGroups(step: DeliveryStep, id: StreamId): void {
  if (step.at.level < SHARED_QUEUES_LEVEL) return
  const { groups } = step.stream
  let isRunning = false
  for (const [name, group] of groups.managed) {
    if (name === WORKERS || !group.refersTo(id)) continue
    if (group.pending.seek(id) && group.ownerHere() !== null) isRunning = true
    // A snapshot that is being written must see the group before it changes.
    else settle(step, groups.get(name) as Group, id)
  }
  if (!isRunning) return
  const { removed } = queueStateOf(step.stream)
  const leased = groups.managed.reduce((sum, [, { leasedCount }]) => sum + leasedCount, 0)
  if (removed.size > 2 * leased + STALE_NOTES_MAX)
    for (removed.first(); removed.valid;)
      if (groups.managed.some(([, { pending }]) => pending.seek(removed.id()))) removed.next()
      else removed.remove()
  removed.place(id)
}
