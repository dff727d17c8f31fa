// The way out of a group. An entry is settled when it is acknowledged, becomes a dead letter, is passed over for
// good, is read with NOACK, or turns out to be gone.
//
// Settling frees the entry's key (ORDERBY) and its place in flight. In a work queue it may remove the entry.
// DELREF, and XACK in a stream without settings, call `Group.settle` directly. DELCONSUMER in a plain group drops its
// entries as Redis does, and a sweep follows (reschedule.ts).

import type { Entries } from '../entry-pass.ts'
import type { Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { unfinishedReplaysOf } from '../jobs/group-replays.ts'
import { hasJobs, type JobResult, moveJob } from '../jobs/transitions.ts'
import { inQueue } from '../journal/journals.ts'
import type { StreamId } from '../stream-id.ts'
import { attemptBytes, attemptOf } from './attempts.ts'
import { type Fence, isFencedOff, isOwnAttempt, workerOf } from './fence.ts'
import { PENDING_BYTES } from './growth.ts'
import { removeIfSettled } from './standing-trim.ts'
import type { DeliveryStep } from './step.ts'

/** @param outcome what HISTORY remembers of a pending entry; null: nothing */
export function settle(
  step: DeliveryStep,
  group: Group,
  id: StreamId,
  outcome: 'acknowledged' | 'dead-letter' | null = null,
  entries: Entries = step.stream,
): void {
  const { management } = group
  const { growth } = step.state.shared
  const wakes = management?.limitsLeases === true
  const storiesBytes = management?.attempts.bytes ?? 0
  const kept = management?.settings.history ?? 0
  if (management !== null && kept > 0 && outcome !== null && group.pending.seek(id)) {
    const attempt = attemptOf(group.ownerHere()?.name ?? '', step.at.now, outcome)
    const { attempts } = management
    // Without memory the history does not grow: the oldest entry makes room.
    const most = growth.spares(attemptBytes(attempt)) ? kept : attempts.finished.size
    attempts.finish(id, group.pending.wide(PENDING_COUNT), attempt, most)
  }
  if (outcome !== null) unfinishedReplaysOf(step.stream, group)?.finish(id)
  if (management?.lanes?.stateOf(id) === 'repeated') group.requeue(id)
  else if (group.settle(id)) growth.take(-PENDING_BYTES)
  growth.take((management?.attempts.bytes ?? 0) - storiesBytes)
  removeIfSettled(step, id, entries)
  if (wakes) step.state.wake(step.key)
  // No alarm was set for the retries of a tenant that was at its limit until now.
  if (group.turns !== null) step.state.alarms.advance(step.key, group.turns.opensAfter(step.at.now))
}

/** @returns false: the entry is not pending or is fenced off, and nothing changes */
export function acknowledge(
  step: DeliveryStep,
  group: Group,
  id: StreamId,
  result: JobResult | null = null,
  entries: Entries = step.stream,
  fence: Fence | null = null,
): boolean {
  if (!group.pending.seek(id) || isFencedOff(group, fence)) return false
  if (hasJobs(step, group)) {
    // A handler that has lost its lease is refused its cells, and may have returned without them.
    const isLate = fence !== null && !isOwnAttempt(group, fence)
    if (isLate && step.stream.queue?.journals?.has(inQueue(id))) return false
    const worker = workerOf(group, fence)
    moveJob(step, { kind: 'ack', group, entryId: id, entry: entries.get(id), worker, sent: result })
  }
  group.ownerHere()?.noteAck(group.timeHere(), step.at.now)
  settle(step, group, id, 'acknowledged', entries)
  return true
}
