// Parks a job until a cell is complete, and wakes it. A parked job is a pending entry that waits as for a retry.

import type { Ms } from '../../../base/types.ts'
import { giveBack } from '../delivery/failing.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { WORKERS } from '../jobs/format.ts'
import type { StreamId } from '../stream-id.ts'
import type { Cell } from './cell.ts'
import { awaitsRecall, isFinal } from './children.ts'
import { isForgotten } from './endings.ts'
import { MARK } from './format.ts'
import { isBeingRestored, Journal } from './journal.ts'
import { inQueue } from './journals.ts'

/** These times decide the state, so they change only with a level. */
const POSTPONE_MS: Ms = 2_000
/** A parent looks for lost children when its wait has doubled, within these bounds. */
const LOOK_MS_MIN: Ms = 300_000
const LOOK_MS_MAX: Ms = 3_600_000
/** It cannot look during a restore of its queue, and asks this often whether that is over. */
const RESTORE_MS: Ms = 30_000
/** A job's record may be a string, which must not stay for ever if a trim removes the job. */
const PARKED_MS_MAX: Ms = 30 * 86_400_000

/** When the handler must run again for `cell`, unless somebody fills it earlier. @param cell null: it was not made */
function wakesAt(step: DeliveryStep, journal: Journal, cell: Cell | null): Ms {
  const { now } = step.at
  if (cell === null || isForgotten(cell) || awaitsRecall(step, cell)) return now + POSTPONE_MS
  const { children, dueAt, startedAt, endedAt } = cell
  if (cell.hasLateBranch) return now
  if (isFinal(journal, cell)) return now
  const deadline = dueAt === 0 ? now + PARKED_MS_MAX : Math.min(dueAt, now + PARKED_MS_MAX)
  if (children === null) return deadline
  if (endedAt > 0 || !children.marks.includes(MARK.open)) return now
  if (isBeingRestored(step.state, step.key)) return Math.min(deadline, now + RESTORE_MS)
  const lookMs = Math.min(Math.max(now - startedAt, LOOK_MS_MIN), LOOK_MS_MAX)
  return Math.min(deadline, now + (children.isSealed ? lookMs : POSTPONE_MS))
}

/** Ends the attempt of the leased job `id`, which waits for the cells `names`. */
export function park(
  step: DeliveryStep,
  group: Group,
  id: StreamId,
  names: readonly string[],
): void {
  const { state, key, at } = step
  group.pending.seek(id)
  const deliveries = Number(group.pending.wide(PENDING_COUNT))
  const journal = Journal.at(state, key, inQueue(id))
  if (journal === null) {
    giveBack(step, group, id, Math.max(0, deliveries - 1), at.now, POSTPONE_MS)
    return
  }
  const cells = names.map(name => journal.find(name, true))
  const until = cells.map(cell => wakesAt(step, journal, cell)).reduce((a, b) => Math.min(a, b))
  group.management?.attempts.failing.delete(id)
  giveBack(step, group, id, deliveries, at.now, Math.max(0, until - at.now))
  const isParked = until > at.now && group.pending.seek(id)
  journal.row.awaited = isParked ? (cells.find(cell => cell !== null)?.hash ?? 0) : 0
  journal.row.awaitsMany = isParked && cells.length > 1
  journal.row.forgiven = deliveries
  journal.save()
}

/** Lets the job of `journal` run again if it is parked for `cell`. */
export function wake(step: DeliveryStep, journal: Journal, cell: Cell): void {
  const { awaited, awaitsMany } = journal.row
  if (awaited !== 0 && (awaited === cell.hash || awaitsMany)) rouse(step, journal)
}

/** Lets the parked job of `journal` run again, whatever it waits for. */
export function rouse({ state, key, stream, at }: DeliveryStep, journal: Journal): void {
  const { row, place } = journal
  row.awaited = 0
  row.awaitsMany = false
  journal.save()
  const group = place.stream === 'queue' ? stream.groups.get(WORKERS) : undefined
  if (!group?.pending.seek(place.entryId) || group.retryAtHere() <= at.now) return
  // The time stays in the row, and tells how long the job has waited for a worker (ages.ts).
  group.releaseHere(place.entryId, group.pending.wide(PENDING_COUNT), at.now)
  state.wake(key)
  // A rate or a pause may hold the job back, and then the alarm must know when they end.
  state.alarms.advance(key, at.now)
}
