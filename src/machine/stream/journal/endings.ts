// Records how a call of a handler has ended: its place among the calls beside it, and an error that was caught.
//
// `XJOB OPEN` takes one of these words in the place of a kind, and `rank length after value` as its argument:
//
//   result    a step's result
//   caught    the error of a step, or without a value that of a set of children
//   ordered   a wait that is complete. The value may be the size of a large signal, which needs room again
//   rethrown  the error has ended the attempt, so the step or the failed children may run again
//   outlasted the attempt has failed with another error
//   late      another branch has made a call `rank` ms after this wait has parked the job; this needs no lease

import type { Ms } from '../../../base/types.ts'
import { type Cell, isAlone, type Order, stateOf } from './cell.ts'
import { type Ending, NAME_BYTES_MAX } from './format.ts'
import type { Journal } from './journal.ts'

export type GivenEnding = { readonly word: Ending; readonly order: Order; readonly value: string }

/** These times decide the state, so they change only with a level. */
const LINGER_MS_MIN: Ms = 500
const LINGER_MS_MAX: Ms = 30_000

const HEAD = /^(\d{1,9}) (\d{1,3}) /

/** @returns null: the argument has another form */
export function parseEnding(word: Ending, argument: string): GivenEnding | null {
  const [head, rank, length] = HEAD.exec(argument) ?? []
  if (head === undefined) return null
  const end = head.length + Number(length)
  if (Number(length) > NAME_BYTES_MAX || end > argument.length) return null
  const order = { rank: Number(rank), after: argument.slice(head.length, end) }
  return { word, order, value: argument.slice(end) }
}

/** Whether the ending belongs to a step whose function has run, and so may make its cell. */
export function endsStep({ word, value }: GivenEnding): boolean {
  return word === 'result' || (word === 'caught' && value !== '')
}

export function rewrittenBytesOf(given: GivenEnding | null): number {
  return given?.word === 'ordered' && /^\d{1,9}$/.test(given.value) ? Number(given.value) : 0
}

/** Whether the cell is that of a step whose error was rethrown. Its function must run again. */
export function isForgotten({ kind, endedAt }: Cell): boolean {
  return kind === 'step' && endedAt === 0
}

/** Completes the cell of a step. The caller writes it. */
export function endStep(journal: Journal, cell: Cell, given: GivenEnding, now: Ms): void {
  cell.record.result = given.value
  cell.endedAt = now
  cell.order = given.order
  cell.isCaught = given.word === 'caught'
  journal.row.hasErrors ||= cell.isCaught
}

/** Takes an ending that brings no value. The caller writes the cell. @returns whether it has changed */
export function amend(journal: Journal, cell: Cell, { word, order }: GivenEnding): boolean {
  if (word === 'ordered') {
    const isNews = cell.order === null || (isAlone(cell.order) && !isAlone(order))
    if (cell.kind === 'step' || cell.endedAt === 0 || !isNews) return false
    cell.order = order
  } else if (word === 'caught') {
    if (cell.isCaught || stateOf(cell) !== 'failed') return false
    cell.isCaught = true
    journal.row.hasErrors = true
  } else if (!cell.isCaught) return false
  else if (word === 'outlasted') cell.isOutlasted = true
  else forget(journal, cell)
  return true
}

/** Lets a wait stand longer in later runs. The caller writes the cell. @returns false: that would not help */
export function lingerLonger(cell: Cell, lateMs: Ms): boolean {
  if (cell.kind === 'step' || cell.endedAt > 0) return false
  if (lateMs < cell.lingerMs || cell.lingerMs >= LINGER_MS_MAX) return false
  cell.lingerMs = Math.min(LINGER_MS_MIN + 3 * lateMs, LINGER_MS_MAX)
  cell.hasLateBranch = true
  return true
}

/** Failed children run again only in the next round, as if their error had never been caught. */
function forget(journal: Journal, cell: Cell): void {
  cell.isCaught = false
  cell.isOutlasted = false
  if (cell.children !== null) cell.children.round = journal.row.round
  else {
    cell.endedAt = 0
    cell.order = null
    cell.record.result = ''
  }
}
