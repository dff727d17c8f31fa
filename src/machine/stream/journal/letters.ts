// Letters, by which a queue tells another shard of its jobs. The log entry that ends a job also writes them, and the
// leader sends each until it has arrived (broker/jobs/journal/courier.ts). So a letter may come late, or twice.
//
//   report   outcomes of children, for their parent:   its key, journal, cell, (id of a child, state, length) ...
//   recall   removes children that have not ended:     their queue, token, tenant, marks, journal, round
//
// A record has those words as JSON in its `progress`. The `result` of a report has the results or reasons of its
// children, one after the other. The last child needs no length.

import { KEPT_RESULTS_LEVEL } from '../../../base/level.ts'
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
import { type ParentLink, parseLink } from './parent-link.ts'
import { type Route, routeOf, UnsentLetters } from './unsent-letters.ts'

/** These bounds on one report decide the state. Its last child may exceed the bytes. */
const REPORT_CHILDREN_MAX = 256
const REPORT_BYTES_MAX = 64 * 1024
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

type Draft = { readonly link: ParentLink; readonly words: string[]; count: number; text: string }

/** The outcomes that one command tells. Those for one cell share a letter. `post` must follow. */
export class Reports {
  readonly #step: OnQueue
  /** By the text of their link. */
  readonly #drafts = new Map<string, Draft>()

  constructor(step: OnQueue) {
    this.#step = step
  }

  /** It never fails. Below KEPT_RESULTS_LEVEL no ack waits for room, and a result that finds none is left out. */
  add(linkText: string, id: string, given: ChildOutcome): void {
    const { state, key, at } = this.#step
    let draft = this.#drafts.get(linkText)
    if (draft === undefined) {
      const link = parseLink(linkText)
      if (link === null) return
      draft = { link, words: [link.key, link.journal, String(link.cell)], count: 0, text: '' }
      this.#drafts.set(linkText, draft)
    }
    const hasRoom = at.level >= KEPT_RESULTS_LEVEL
    if (hasRoom) state.shared.growth.take(given.text.length)
    const fits =
      hasRoom ||
      given.state !== 'done' ||
      takesRoom(state, cellTableOf(state, key), given.text.length)
    const outcome = fits ? given : withoutResult('memory was full')
    draft.words.push(id, outcome.state, String(outcome.text.length))
    draft.text += outcome.text
    draft.count += 1
    if (draft.count < REPORT_CHILDREN_MAX && draft.text.length < REPORT_BYTES_MAX) return
    this.#drafts.delete(linkText)
    this.#post(draft)
  }

  post(): void {
    for (const draft of this.#drafts.values()) this.#post(draft)
    this.#drafts.clear()
  }

  #post({ link, words, text }: Draft): void {
    const route = routeOf(slotOfKey(link.key), false)
    post(this.#step, route, { words: words.slice(0, -1), text, dueAt: 0 })
  }
}

/** The words of `XJOB REPORT` for a report: journal, cell, id, state and text for each child. */
export function wordsOfReport(
  [, journal, cell, ...rest]: readonly string[],
  text: string,
): string[] {
  const words: string[] = []
  const end = Math.min(rest.length - 1, 3 * REPORT_CHILDREN_MAX)
  for (let [i, from] = [0, 0]; i < end; i += 3) {
    const to = from + Number(rest[i + 2] ?? text.length)
    words.push(
      journal as string,
      cell as string,
      rest[i] as string,
      rest[i + 1] as string,
      text.slice(from, to),
    )
    from = to
  }
  return words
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
