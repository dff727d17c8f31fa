// A cell in the replies to its worker:
//
//   state, value
//   state, nothing, queue, token, digest, marks, phase, tenant, link      for children
//
// The state `empty` says that there is no cell. For children the job's `order` then takes the place of the value, and
// the number of the job's cells follows, and then any held keys (held-keys.ts).
// The state `stored` stands alone: the step has the result that was sent.
//
// From STEP_ERRORS_LEVEL on, CELL and OPEN add one item for a cell that is complete or lingers. It has when the cell
// was complete, the number of the job's cells, `isOutlasted`, `lingerMs`, and any order. The value of a step that has
// `failed` is its error.

import { type Level, STEP_ERRORS_LEVEL } from '../../../../base/level.ts'
import { entryIn, partitionOfKey } from '../../../../base/partitions.ts'
import { array, integer, type Reply, text } from '../../../replies/reply.ts'
import { nameReply } from '../../commands/group-lookup.ts'
import type { EntryFields } from '../../delivery/notes.ts'
import { jobIdOf } from '../../jobs/format.ts'
import { formatId, type StreamId } from '../../stream-id.ts'
import { type Cell, type CellState, isAlone, stateOf } from '../cell.ts'
import { keysHeldBy } from '../held-keys.ts'
import type { Journal } from '../journal.ts'
import { linkText } from '../parent-link.ts'

/**
 * What the worker's node must do for children that have not ended. `add`: add them. `retry`: retry or add them. `look`:
 * look for lost ones. `hold`: nothing yet.
 */
export type ChildrenPhase = 'add' | 'retry' | 'look' | 'hold'

export const STORED: Reply = array([text('stored')])

export function emptyReply(order: string, cellCount: number, heldKeys = ''): Reply {
  const held = heldKeys === '' ? [] : [nameReply(heldKeys)]
  return array([text('empty'), nameReply(order), integer(cellCount), ...held])
}

export function stateReply(state: CellState, value = ''): Reply {
  return array([text(state), nameReply(value)])
}

/** @param parent the job, if its children may have to be added */
export function cellReply(
  journal: Journal,
  cell: Cell,
  parent: (EntryFields & { readonly id: StreamId }) | null = null,
  isHeld = false,
): Reply {
  const { children, hash } = cell
  if (children === null) return stateReply(stateOf(cell), cell.record.result)
  const { queue, token, digest, marks, tenant, round, isSealed, isReopened } = children
  const phase: ChildrenPhase = isHeld ? 'hold' : isSealed ? 'look' : isReopened ? 'retry' : 'add'
  const index = partitionOfKey(journal.queue)?.index ?? null
  const id = parent === null ? '' : jobIdOf(parent) || entryIn(index, formatId(parent.id))
  const [key, heldKeys] = [journal.queue, keysHeldBy(journal.state, journal.queue, parent)]
  const link = linkText({ key, journal: journal.text, cell: hash, round, id, heldKeys })
  return array([
    text(isHeld ? 'waiting' : stateOf(cell)),
    ...['', queue, token].map(each => nameReply(each)),
    integer(digest),
    ...[marks, phase, tenant, link].map(each => nameReply(each)),
  ])
}

/** Adds the last item to the `reply` for `cell`. */
export function withOrder(reply: Reply, { row }: Journal, cell: Cell, level: Level): Reply {
  const { endedAt, dueAt, isOutlasted, lingerMs, order } = cell
  if (level < STEP_ERRORS_LEVEL || endedAt + lingerMs === 0 || reply.kind !== 'array') return reply
  // A deadline completes its cell only when a handler asks, which may be much later.
  const numbers = [
    Math.min(endedAt, dueAt || endedAt),
    row.cellCount,
    Number(isOutlasted),
    lingerMs,
  ]
  const items: Reply[] = numbers.map(each => integer(each))
  if (order !== null && !isAlone(order)) items.push(integer(order.rank), nameReply(order.after))
  return array([...reply.items, array(items)])
}

/** The size of the texts in a reply for one cell, which may also be a refusal. */
export function bytesOfCell(reply: Reply): number {
  const items = reply.kind === 'array' ? reply.items : []
  return items.reduce((sum, item) => sum + (item.kind === 'bulk' ? item.bytes.length : 0), 0)
}
