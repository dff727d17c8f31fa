// Gives a group settings, or makes it plain again. Callers check `refusalOf` and `addedBytes` first.

import { LATE_ORDER_LEVEL, type Level, TENANTS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext } from '../../command.ts'
import { globBytes } from '../../glob.ts'
import { UNLIMITED } from '../../glob-piece.ts'
import { EVENT } from '../../keys/key-events.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { type Group, INDEXED_MIN } from '../groups/group.ts'
import { pendingIds, unreadWaiting } from '../groups/stand-in.ts'
import { MIN_ID } from '../stream-id.ts'
import { beginTurns } from '../tenants/configuring.ts'
import { linePending } from '../tenants/lining.ts'
import { companionOf, noCompanion, ownDeadLetter } from './companions.ts'
import { NO_DEBT } from './delivery-rate.ts'
import { DEFAULT_SETTINGS, FOR_EVER, type GroupSettings } from './group-settings.ts'
import { HOLDER_BYTES, INDEXED_BYTES } from './growth.ts'
import { Lanes } from './lanes.ts'
import { Management } from './management.ts'
import { type DeliveryStep, ROW_WORK } from './step.ts'
import { StreamDelivery } from './stream-delivery.ts'

const orderInUse = fail('ERR ORDERBY can only change while nothing is pending')
const nameTooLong = fail(
  `ERR the name of a group with settings has at most ${limits.keyBytesMax} bytes`,
)
export const tooManyManaged = fail(
  `ERR a stream has at most ${limits.managedGroupsMax} groups with settings`,
)

export type GroupChange = {
  readonly name: string
  readonly group: Group
  /** Null: the group becomes plain. */
  readonly settings: GroupSettings | null
  /** The settings that the caller has named. */
  readonly given: Partial<GroupSettings>
  /** -1: until told; null: unchanged. */
  readonly pause: Ms | null
}

/** While one worker makes a deleted queue again, another may take jobs from its group before that has settings. */
function mayChangeOrder(group: Group, level: Level): boolean {
  const isLate = group.management === null && level >= LATE_ORDER_LEVEL
  const waiting = isLate && level >= TENANTS_LEVEL ? pendingIds(group, false).length : 0
  return group.referenceCount - waiting <= (isLate ? limits.deliveryTasksMax : 0)
}

/** Lets later entries wait for those that were delivered before the group had an order. */
function orderPending(
  { state, stream, at }: DeliveryStep,
  name: string,
  group: Group,
  { lanes, settings }: Management,
): void {
  const { pending } = group
  if (lanes === null) return
  if (at.level >= TENANTS_LEVEL) {
    const { size } = pending
    unreadWaiting(stream, name, group)
    state.shared.strain += (size - pending.size) * ROW_WORK
    // Reads of a plain stream would not look at the skips.
    if (pending.size < size) stream.delivery ??= new StreamDelivery()
    if (linePending(stream, pending, lanes, settings.orderBy, at.level)) return
  }
  for (pending.first(); pending.valid; pending.next()) {
    const entry = stream.get(pending.id())
    const lane = entry && lanes.laneOf(entry, settings.orderBy, '', at.level)
    if (lane !== null) lanes.add(pending.id(), lane, 'taken')
  }
}

/** Why the group cannot be changed so, or null. */
export function refusalOf(
  { stream, key, at: { level } }: DeliveryStep,
  { name, group, settings }: GroupChange,
): ErrorReply | null {
  const orderBy = group.management?.settings.orderBy ?? ''
  if ((settings?.orderBy ?? '') !== orderBy && !mayChangeOrder(group, level)) return orderInUse
  if (settings === null) return null
  if (name.length > limits.keyBytesMax) return nameTooLong
  const { deadLetter, maxDeliveries } = settings
  if (deadLetter !== '' && deadLetter === key) return ownDeadLetter
  if (deadLetter === '' && maxDeliveries > 0 && companionOf(key, `dead:${name}`) === null)
    return noCompanion
  const isFull = stream.groups.managed.length >= limits.managedGroupsMax
  return isFull && group.management === null ? tooManyManaged : null
}

/** The group's management with `settings`. What the old settings have caused stays unless they change. */
function managementWith(group: Group, settings: GroupSettings, at: ApplyContext): Management {
  const before = group.management?.settings ?? DEFAULT_SETTINGS
  const management = group.management ?? new Management(settings)
  management.settings = settings
  if (settings.orderBy !== before.orderBy)
    management.lanes =
      settings.orderBy === '' ? null : new Lanes([at.prng.next() >>> 0, at.prng.next() >>> 0])
  if (settings.rateCount !== before.rateCount || settings.rateMs !== before.rateMs)
    management.debt = NO_DEBT
  if (settings.deadLetter !== before.deadLetter) management.searchedTo = MIN_ID
  management.attempts.finished.keep(settings.history)
  management.forgetsAt = 0
  return management
}

/** The memory that a change takes. One of numbers in a managed group takes none, so it works when memory is full. */
export function addedBytes({ name, group, settings, given }: GroupChange): number {
  if (settings === null) return 0
  const { management, pending } = group
  const { deadLetter = '', orderBy = '', filterField = '', filterPattern = '' } = given
  // A managed group has an index of its pending entries.
  const own =
    management === null
      ? HOLDER_BYTES + name.length + Math.min(pending.size, INDEXED_MIN) * INDEXED_BYTES
      : 0
  const texts = deadLetter.length + orderBy.length + filterField.length
  return own + texts + (filterPattern === '' ? 0 : globBytes(filterPattern))
}

function pauseEnd(management: Management, pause: Ms, now: Ms): Ms {
  if (pause !== 0) return pause < 0 ? FOR_EVER : now + pause
  return Math.min(management.pausedUntil, now)
}

export function manageGroup(
  step: DeliveryStep,
  { name, group, settings, given, pause }: GroupChange,
): void {
  const { state, key, stream, at } = step
  const management = settings === null ? null : managementWith(group, settings, at)
  if (management !== null && group.management === null) orderPending(step, name, group, management)
  if (management !== null && pause !== null)
    management.pausedUntil = pauseEnd(management, pause, at.now)
  // The filter is read now, and not by a read whose memory has no room for it.
  if (given.filterPattern !== undefined) management?.matches('', UNLIMITED)
  state.shared.strain += management === null ? group.releasedCount * ROW_WORK : 0
  if (management === null) stream.queue?.forgetGroup(name)
  stream.groups.manage(name, group, management)
  beginTurns(stream, group)
  state.alarms.advance(key, at.now)
  state.wake(key)
  state.notify(EVENT.STREAM, 'xgroup-cfgset', key)
}
