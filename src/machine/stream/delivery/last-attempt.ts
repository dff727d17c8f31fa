// An entry that crashes its consumer ends the leases of all that the consumer holds, and nobody knows which one it was.
// So an entry whose lease has ended before makes its last attempt alone: it goes to a consumer that holds nothing else
// of the group, and that consumer gets nothing else until the attempt is over.
//
// All of this follows from the history of failures (machine/stream/delivery/attempts.ts), and applies from UNDO_LEVEL
// on.

import { UNDO_LEVEL } from '../../../base/level.ts'
import type { ApplyContext } from '../../command.ts'
import type { Consumer, Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { attemptsOf, type InGroup } from '../journal/attempts.ts'
import type { Half, StreamId } from '../stream-id.ts'
import type { Management } from './management.ts'

/** A read looks past so many entries of a consumer whose deliveries are over (`noteOver`). */
const OVER_MAX = 100

function managementOf({ management }: Group, at: ApplyContext): Management | null {
  return at.level >= UNDO_LEVEL && management?.mayHaveLastAttempts === true ? management : null
}

function hasLostLease({ attempts }: Management, id: StreamId): boolean {
  return attempts.failing.of(id).some(({ reason }) => reason === 'lease')
}

function deliveriesOf({ pending }: Group, id: StreamId): Half {
  return pending.seek(id) ? pending.wide(PENDING_COUNT) : 0
}

function attemptCountOf(of: InGroup, id: StreamId): Half {
  return attemptsOf(of, id, deliveriesOf(of.group, id))
}

/** Whether the next delivery of the failed entry `id` must be made alone. */
export function isLastAttempt(of: InGroup, id: StreamId, at: ApplyContext): boolean {
  const management = managementOf(of.group, at)
  if (management === null) return false
  const isLast = attemptCountOf(of, id) >= management.settings.maxDeliveries - 1
  return isLast && hasLostLease(management, id)
}

/** Whether the current delivery of the leased entry `id` is such an attempt. */
export function runsAlone(of: InGroup, id: StreamId, at: ApplyContext): boolean {
  const management = managementOf(of.group, at)
  if (management === null) return false
  const isLast = attemptCountOf(of, id) >= management.settings.maxDeliveries
  return isLast && hasLostLease(management, id)
}

/** Whether the entry that is first in line must be delivered alone. */
export function goesAlone(of: InGroup, at: ApplyContext): boolean {
  const { group } = of
  if (managementOf(group, at) === null) return false
  const first = group.turns === null ? group.order.firstReady(at.now) : group.turns.peek()
  return first !== null && isLastAttempt(of, first, at)
}

/**
 * Notes that the delivery of `id` is over, although it stays leased until it can become a dead letter. Otherwise it
 * would keep its consumer from draining the queue.
 *
 * @returns whether that is new
 */
export function noteOver({ attempts }: Management, id: StreamId, deliveries: Half): boolean {
  const history = attempts.failing.get(id)
  if (history === undefined || history.deliveries === deliveries) return false
  attempts.failing.set({ ...history, deliveries })
  return true
}

/** An entry that the consumer is working on, or null. */
function workOf(of: InGroup, management: Management, consumer: Consumer): StreamId | null {
  const { group } = of
  const ids = group.idsOf(consumer)
  let left = OVER_MAX
  for (ids.first(); ids.valid && left > 0; ids.next(), left -= 1) {
    const id = ids.id()
    const deliveries = deliveriesOf(group, id)
    const isLast = attemptsOf(of, id, deliveries) >= management.settings.maxDeliveries
    if (!isLast || management.attempts.failing.get(id)?.deliveries !== deliveries) return id
  }
  return null
}

/** Whether the consumer gets nothing now: it makes a last attempt, or must finish its work before the next one. */
export function mustFinish(of: InGroup, consumer: Consumer, at: ApplyContext): boolean {
  const management = managementOf(of.group, at)
  const id = management === null ? null : workOf(of, management, consumer)
  return id !== null && (runsAlone(of, id, at) || goesAlone(of, at))
}
