// What happens when a lease ends: its entry fails, and is retried or becomes a dead letter.

import { FAILURES_LEVEL, UNDO_LEVEL } from '../../../base/level.ts'
import { outOfMemory } from '../../replies/refusals.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { moveJob } from '../jobs/transitions.ts'
import { failEntry, type Managed, REFUSED_RETRY_MS, restamp } from './failing.ts'
import { noteOver } from './last-attempt.ts'
import { firstLease, futureLease } from './leases.ts'
import type { DeliveryStep } from './step.ts'
import { lacksMemory } from './target.ts'

/**
 * Fails the entries whose leases have ended, as far as the budget goes.
 *
 * @param by a reader leaves a dead letter that does not fit to the alarm, which gets more memory
 */
export function endLeases(step: DeliveryStep, managed: Managed, by: 'reader' | 'alarm'): void {
  const { at, budget } = step
  const { group, management } = managed
  for (; !budget.isSpent; budget.spend()) {
    const future = futureLease(group, management, at.now)
    if (future !== null) {
      restamp(group, future, at.now)
      continue
    }
    const lease = firstLease(group, management, at)
    if (lease === null || lease.endsAt > at.now) return
    const { id, endsAt } = lease
    group.pending.seek(id)
    const deliveries = group.pending.wide(PENDING_COUNT)
    const failure = { cause: 'lease', at: endsAt, deliveries, reason: null, delay: null } as const
    const refusal = failEntry(step, managed, id, failure)
    if (refusal === null) {
      at.counters?.late(at.now - endsAt)
      continue
    }
    if (refusal === outOfMemory) {
      if (by === 'reader') return
      lacksMemory(step)
    }
    const since = Math.max(0, at.now + REFUSED_RETRY_MS - management.settings.lease)
    if (at.level >= FAILURES_LEVEL && group.pending.seek(id))
      moveJob(step, { kind: 'renewal', group, entryId: id, time: since })
    restamp(group, id, since)
    if (at.level >= UNDO_LEVEL && noteOver(management, id, deliveries)) step.state.wake(step.key)
  }
}
