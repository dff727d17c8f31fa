// Letters, by which a queue tells another shard of its jobs. The log entry that ends a job also writes them, and the
// leader sends each until it has arrived (broker/jobs/journal/courier.ts). So a letter may come late, or twice.
//
//   report   the outcome of a child, for its parent:   key of the parent, journal, cell, id of the child, state
//   recall   removes children that have not ended:     their queue, token, tenant, marks, journal, round
//
// A record has those words as JSON in its `progress`, and the result or the reason of a report in its `result`.

import { slotOfKey } from '../../../base/slot.ts'
import type { Ms } from '../../../base/types.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { queueStateOf } from '../jobs/queue-state.ts'
import { cellsKeyOf, queueOfTable } from '../jobs/table/table-key.ts'
import { formatId, MIN_ID, type StreamId } from '../stream-id.ts'
import type { Children } from './cell.ts'
import { cellTableOf, newRecord, openCellTable, RECORD_BYTES, takesRoom } from './cell-table.ts'
import { type ChildOutcome, MARK } from './format.ts'
import type { Journal } from './journal.ts'
import type { ParentLink } from './parent-link.ts'
import { type Route, routeOf, UnsentLetters } from './unsent-letters.ts'

export const REPORT_WORDS = 5
export const RECALL_WORDS = 6
/** A worker may still be adding the children of a cell that is not sealed, so their recall is repeated. */
const REPEATS_MS: readonly Ms[] = [1_000, 10_000, 60_000]

type OnQueue = Pick<DeliveryStep, 'state' | 'key' | 'stream' | 'at'>

export function letterIdOf(key: StreamId): string {
  return `@${formatId(key)}`
}

/** @returns null: `key` is no table of cells, or its queue has sent all its letters */
export function unsentOfTable(
  state: Keyspace,
  key: string,
): { readonly queue: string; readonly letters: UnsentLetters } | null {
  const queue = queueOfTable(key)
  const stream = queue !== null && key === cellsKeyOf(queue) ? state.inspect(queue) : null
  const letters = stream?.type === 'stream' ? stream.queue?.letters : null
  return queue !== null && letters?.size ? { queue, letters } : null
}

/** @returns no words if the text is not that of a letter */
export function wordsOfLetter(text: string): readonly string[] {
  try {
    const words: unknown = JSON.parse(text)
    return Array.isArray(words) && words.every(word => typeof word === 'string') ? words : []
  } catch {
    return []
  }
}

/** The outcome of a child that is done, but whose result was not kept. */
export function withoutResult(reason: string): ChildOutcome {
  return { state: 'lost', text: `it is done, but has no result: ${reason}` }
}

/** @returns its key; 0-0: the queue can have no table, so the parent's own lookup has to do */
function post(
  { state, key, stream, at }: OnQueue,
  route: Route,
  letter: { readonly words: readonly string[]; readonly text: string; readonly dueAt: Ms },
): StreamId {
  const table = openCellTable(state, key, at)
  if (table === null) return MIN_ID
  const queue = queueStateOf(stream)
  queue.letters ??= new UnsentLetters()
  const letterKey = queue.letters.add(route, letter.dueAt, at.now)
  const record = newRecord(letterIdOf(letterKey), letterKey, 0, at.now)
  record.progress = JSON.stringify(letter.words)
  record.result = letter.text
  table.append(record, null, at.now)
  state.shared.growth.take(RECORD_BYTES + record.progress.length)
  state.alarms.advance(table.key, at.now)
  return letterKey
}

/** It never fails, since an ack must not. A result that finds no room is left out. */
export function report(step: OnQueue, link: ParentLink, id: string, given: ChildOutcome): void {
  const { state, key } = step
  const fits =
    given.state !== 'done' || takesRoom(state, cellTableOf(state, key), given.text.length)
  const outcome = fits ? given : withoutResult('memory was full')
  const words = [link.key, link.journal, String(link.cell), id, outcome.state]
  post(step, routeOf(slotOfKey(link.key), false), { words, text: outcome.text, dueAt: 0 })
}

/** @returns the key of the first letter */
export function recall(step: OnQueue, journal: Journal, children: Children): StreamId {
  const { queue, token, tenant, round, isSealed } = children
  const marks = children.marks.replaceAll(MARK.suspected, MARK.open)
  const words = [queue, token, tenant, marks, journal.text, String(round)]
  const route = routeOf(slotOfKey(queue), true)
  const first = post(step, route, { words, text: '', dueAt: 0 })
  for (const ms of isSealed ? [] : REPEATS_MS)
    post(step, route, { words, text: '', dueAt: step.at.now + ms })
  return first
}
