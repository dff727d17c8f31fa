// What a command does after it has changed a stream with settings: it trims, and sets the stream's alarm.
//
// The alarm is a lower bound of the time at which the stream needs a look (alarms.ts). A command can only bring it
// forward, so it asks only about the parts that it has changed.

import type { Ms } from '../../../base/types.ts'
import type { Group } from '../groups/group.ts'
import { assertCounts } from '../jobs/invariants.ts'
import type { Stream } from '../stream.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import { refillDrained } from '../tenants/window.ts'
import { opensAt } from './allowance.ts'
import { UNPLANNED } from './deadlines.ts'
import type { Outages } from './election.ts'
import { firstLease, futureLease } from './leases.ts'
import { sweepAgain, trim, trimsAt } from './standing-trim.ts'
import type { DeliveryStep } from './step.ts'

const NEVER = Number.POSITIVE_INFINITY
/** Below RECLAIM_LEVEL expired idempotent IDs stay, and the leader looks at them this often. */
const IDS_AGAIN_MS: Ms = 60_000

/** The lowest ID that has an end although trimming has removed its entry, or null. */
function trimmedEnd(stream: Stream): StreamId | null {
  const id = stream.delivery?.ends.firstId() ?? null
  return id !== null && (stream.length === 0 || compareIds(id, stream.firstId()) < 0) ? id : null
}

/** When the stream itself has a task, Unix ms; Infinity: never. */
function streamTaskAt(stream: Stream, now: Ms): Ms {
  if (stream.delivery === null) return NEVER
  if (trimmedEnd(stream) !== null) return 0
  const end = stream.delivery.ends.first()?.at ?? UNPLANNED
  return Math.min(end === UNPLANNED ? NEVER : end, trimsAt(stream, now))
}

function groupTaskAt(group: Group, now: Ms, outages: Outages): Ms {
  const { management } = group
  if (management === null) return NEVER
  if (futureLease(group, management, now) !== null) return 0
  return firstLease(group, management, outages)?.endsAt ?? NEVER
}

/** When time alone changes something in the group. */
export function groupChangesAt(group: Group, now: Ms, outages: Outages): Ms {
  const { management } = group
  if (management === null) return NEVER
  return Math.min(groupTaskAt(group, now, outages), opensAt(group, management, now))
}

function groupAlarmAt(group: Group, now: Ms, outages: Outages): Ms {
  const { management } = group
  const forgets = management !== null && management.settings.consumerTtl > 0
  const forgetsAt = forgets && group.consumerCount > 0 ? management.forgetsAt : NEVER
  return Math.min(forgetsAt, groupChangesAt(group, now, outages))
}

function streamAlarmAt(stream: Stream, now: Ms): Ms {
  const isUnplanned = (stream.delivery?.ends.unplanned(1).length ?? 0) > 0
  return isUnplanned ? 0 : streamTaskAt(stream, now)
}

/** From when on `slotcast.due` has something to do; Infinity: never. */
export function taskAt(stream: Stream, now: Ms, outages: Outages): Ms {
  let first = streamTaskAt(stream, now)
  for (const [, group] of stream.groups.managed)
    first = Math.min(first, groupTaskAt(group, now, outages))
  return first
}

/** The exact time of the alarm; Infinity: the stream needs none. */
export function alarmAt(stream: Stream, now: Ms, outages: Outages): Ms {
  const dropsAt = stream.idempotence?.dropsAt ?? NEVER
  let first = Math.min(streamAlarmAt(stream, now), dropsAt > now ? dropsAt : now + IDS_AGAIN_MS)
  for (const [, group] of stream.groups.managed)
    first = Math.min(first, groupAlarmAt(group, now, outages))
  return first
}

/** @param group the one that the command has changed, if any */
export function trimAndReschedule(step: DeliveryStep, group: Group | null = null): void {
  const { state, key, stream, at, budget } = step
  assertCounts(stream, group)
  if (group !== null) state.alarms.advance(key, groupAlarmAt(group, at.now, at))
  if (stream.delivery === null) return
  trim(step)
  for (let id = trimmedEnd(stream); id !== null && !budget.isSpent; id = trimmedEnd(stream)) {
    stream.delivery.ends.remove(id)
    budget.spend()
  }
  state.alarms.advance(key, streamAlarmAt(stream, at.now))
  if (stream.queue?.tenants) refillDrained(step)
}

/** A group was created, destroyed or moved, so references have changed without `settle`. */
export function groupsChanged(step: DeliveryStep): void {
  if (step.stream.isPlain) return
  sweepAgain(step.stream)
  step.state.wake(step.key)
  trimAndReschedule(step)
}

/** A command has removed entries, perhaps with their references. That may free a key or a place in flight. */
export function entriesRemoved(step: DeliveryStep): void {
  if (step.stream.isPlain) return
  step.state.wake(step.key)
  trimAndReschedule(step)
}
