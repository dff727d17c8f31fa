// The cell of a set of children: it takes their outcomes, times out, and opens again after a retry of its job.
//
// These functions change the cell and the row of its journal. The caller writes both.

import type { Ms } from '../../../base/types.ts'
import { ATTEMPT_TEXT_MAX } from '../delivery/attempts.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { type Cell, type Children, stateOf } from './cell.ts'
import { type ChildOutcome, MARK, RESULTS_BYTES_MAX } from './format.ts'
import type { Journal } from './journal.ts'
import { recall, withoutResult } from './letters.ts'

export type IndexedOutcome = ChildOutcome & { readonly index: number }

const REASON_BYTES_MAX = 2 * ATTEMPT_TEXT_MAX
const TOO_LARGE = withoutResult(
  `the results of the children of one call have at most ${RESULTS_BYTES_MAX} bytes together`,
)
const TIMED_OUT: ChildOutcome = { state: 'timeout', text: 'it had not ended at the timeout' }
const FORGOTTEN: ChildOutcome = { state: 'lost', text: 'its outcome was lost' }

/** Whether a handler gets this very cell in all later attempts of this round. */
export function isFinal({ row }: Journal, cell: Cell): boolean {
  const state = stateOf(cell)
  if (state !== 'failed') return state !== 'waiting'
  return cell.isCaught || cell.children?.round === row.round
}

/** Whether a timeout has yet to remove the children. They cannot run again before, or it would remove those runs. */
export function awaitsRecall({ stream }: DeliveryStep, { children }: Cell): boolean {
  return children !== null && stream.queue?.letters?.has(children.recall) === true
}

function complete(journal: Journal, cell: Cell, now: Ms): void {
  cell.endedAt = now
  journal.row.openCount = Math.max(0, journal.row.openCount - 1)
}

/** Completes the cell if no child is left. */
export function settle(journal: Journal, cell: Cell, now: Ms): void {
  const { marks } = cell.children as Children
  if (cell.endedAt === 0 && !marks.includes(MARK.open) && !marks.includes(MARK.suspected))
    complete(journal, cell, now)
}

/**
 * Does what is due when a handler asks for a cell that is not final.
 *
 * @param dueAt the deadline if failed children run again
 * @returns whether the cell has changed
 */
export function review(step: DeliveryStep, journal: Journal, cell: Cell, dueAt: Ms): boolean {
  const children = cell.children as Children
  const { marks, round } = children
  if (awaitsRecall(step, cell)) return false
  if (round !== journal.row.round) {
    children.round = journal.row.round
    if (cell.isTimedOut || marks.includes(MARK.failed)) reopen(journal, cell, dueAt)
  } else if (cell.dueAt > 0 && cell.dueAt <= step.at.now) {
    children.recall = recall(step, journal, children)
    children.marks = marks.replaceAll(MARK.suspected, MARK.failed)
    cell.isTimedOut = true
    complete(journal, cell, step.at.now)
    return true
  }
  // The worker's node looks these up next. A letter that comes meanwhile marks its child again.
  children.marks = children.marks.replaceAll(MARK.suspected, MARK.open)
  return children.marks !== marks || children.round !== round
}

function reopen(journal: Journal, cell: Cell, dueAt: Ms): void {
  const children = cell.children as Children
  if (cell.endedAt > 0) journal.row.openCount += 1
  children.marks = children.marks.replaceAll(MARK.failed, MARK.open)
  children.isSealed = false
  children.isReopened = true
  cell.endedAt = 0
  cell.isTimedOut = false
  cell.order = null
  cell.dueAt = dueAt
}

/**
 * Each child counts once. Only a success replaces a failure, as after an operator has retried the child.
 *
 * @param areLookedUp they tell how the children stand now, which a letter need not
 * @returns whether the cell has changed
 */
export function takeOutcomes(
  { at }: DeliveryStep,
  journal: Journal,
  cell: Cell,
  outcomes: readonly IndexedOutcome[],
  areLookedUp: boolean,
): boolean {
  const children = cell.children as Children
  const marks = Buffer.from(children.marks, 'latin1')
  let isChanged = false
  for (const given of cell.endedAt > 0 ? [] : outcomes) {
    const { index } = given
    const before = index < marks.length ? marks.latin1Slice(index, index + 1) : MARK.done
    const outcome = fitting(children, given)
    const isDone = outcome.state === 'done'
    if (before === MARK.done || (before === MARK.failed && !isDone)) continue
    const isCertain = areLookedUp || !children.isReopened
    marks.write(isDone ? MARK.done : isCertain ? MARK.failed : MARK.suspected, index, 'latin1')
    if (isDone) children.resultBytes += outcome.text.length
    isChanged = true
    // A lookup cannot tell a child that was removed from one that is lost, but its letter has.
    const isKnown = areLookedUp && outcome.state === 'lost' && children.isReopened
    if (!isKnown || journal.outcomeOf(cell, index, true)?.state !== 'removed')
      journal.putOutcome(cell, index, outcome, at)
  }
  children.marks = marks.latin1Slice()
  settle(journal, cell, at.now)
  return isChanged
}

function fitting({ resultBytes }: Children, { state, text }: ChildOutcome): ChildOutcome {
  if (state !== 'done') return { state, text: text.slice(0, REASON_BYTES_MAX) }
  return resultBytes + text.length > RESULTS_BYTES_MAX ? TOO_LARGE : { state, text }
}

/** The cell must be complete. */
export function outcomeAt(journal: Journal, cell: Cell, index: number): ChildOutcome {
  if (cell.children?.marks[index] === MARK.open) return TIMED_OUT
  return journal.outcomeOf(cell, index) ?? FORGOTTEN
}
