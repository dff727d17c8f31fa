// Gives the jobs that a load has brought their journals, and their queue its letters (docs/internals/load.md).
//
// A journal keeps its name, so as a rule only its row is added. Cells are read only if its name or its place is taken.

import type { Value } from '../../keys/value.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { WORKERS } from '../jobs/format.ts'
import { hasPassed, inspectStreamAt } from '../jobs/queue-keys.ts'
import { queueStateOf } from '../jobs/queue-state.ts'
import type { NewIdOf } from '../lineage.ts'
import { Stream } from '../stream.ts'
import { equalIds, MIN_ID, type StreamId } from '../stream-id.ts'
import type { Cell } from './cell.ts'
import { cellTableOf } from './cell-table.ts'
import { CELLS_MAX, MARK } from './format.ts'
import { Journal } from './journal.ts'
import { inQueue, type JournalRow, Journals, type Place, streamNumberOf } from './journals.ts'
import { rouse } from './parking.ts'
import { Survivors } from './survivors.ts'
import { UnsentLetters } from './unsent-letters.ts'

/**
 * To be called when the queue has got entries of `old`, and its groups their rows.
 *
 * @param lostTo the edge of the join, if the old queue was lost with all its journals and letters; null: it was trimmed
 */
export function joinJournals(
  step: DeliveryStep,
  old: Stream,
  newIdOf: NewIdOf,
  lostTo: StreamId | null,
): void {
  const { journals, letters } = old.queue ?? {}
  if (lostTo !== null && letters?.size) {
    const queue = queueStateOf(step.stream)
    queue.letters ??= new UnsentLetters()
    for (const key of letters.all()) queue.letters.adopt(key)
    noteLoad(step)
  }
  if (!journals?.size) return
  const survivors = lostTo && new Survivors(step, old, lostTo)
  for (const row of journals.all()) {
    const from = journals.whereIs(row)
    if (from.stream === 'queue') {
      const entryId = newIdOf(from.entryId)
      if (entryId !== null && !hasPassed(step.stream, entryId))
        give(step, journals, row, inQueue(entryId))
      continue
    }
    // A stream that was lost too may have handed over the row already.
    const to = sameAs(step, row) ? null : survivors?.whereIs(from)
    const isRetried = from.stream === 'dead' && to?.stream === 'queue'
    if (to) give(step, journals, { ...row, round: row.round + Number(isRetried) }, to)
  }
  noteLoad(step)
}

/** To be called when a load has put the stream of `step` under its key. */
export function placeJournals(step: DeliveryStep, replaced: Value | null): void {
  const { state, key, stream } = step
  if (stream.queue !== null) stream.queue.load = 0
  const former = replaced instanceof Stream ? replaced.queue?.journals : null
  // Delayed jobs and dead letters stay if the backup has no stream to replace theirs.
  for (const location of former ? (['later', 'dead'] as const) : [])
    for (const row of former?.movedTo({ stream: location, entryId: MIN_ID }) ?? []) {
      const journal = new Journal(state, key, former as Journals, row)
      const stays = inspectStreamAt(state, key, location) !== null && journal.hasCells
      if (stays && !sameAs(step, row)) give(step, former as Journals, row, journal.place)
    }
  const { journals, letters } = stream.queue ?? {}
  if (!journals?.size && !letters?.size) return
  noteLoad(step)
  // An exclusive load brings all keys as they were.
  if (!journals?.parkedCount || state.shared.load === 0) return
  for (const row of journals.all()) review(step, new Journal(state, key, journals, row))
}

/** Takes the rows that have come with the delayed jobs, the dead letters or a backlog of the queue. */
export function takeCarried(step: DeliveryStep, carried: Journals, newIdOf: NewIdOf): void {
  for (const row of carried.all()) {
    const from = carried.whereIs(row)
    const entryId = newIdOf(from.entryId)
    if (entryId === null) continue
    const [same, to] = [sameAs(step, row), { ...from, entryId }]
    const journals = step.stream.queue?.journals
    // The queue has come first, and could not know that the job gets another ID.
    if (same && isAt(same, from) && journals?.has(to) === false) journals.move(same.row, to)
    else give(step, carried, row, to)
  }
  noteLoad(step)
}

function noteLoad({ state, key, stream, at }: DeliveryStep): void {
  const table = cellTableOf(state, key)
  queueStateOf(stream).load = state.shared.load
  state.noteChange(key)
  // The table's alarm has the letters sent.
  if (table !== null) state.alarms.advance(table.key, at.now)
}

/** The live state of an old journal; null: it has ended. */
function sameAs({ state, key, stream }: DeliveryStep, { name, nonce }: JournalRow): Journal | null {
  const journals = stream.queue?.journals
  const row = journals?.named(name, nonce)
  return journals && row ? new Journal(state, key, journals, row) : null
}

function isAt({ place }: Journal, other: Place): boolean {
  return streamNumberOf(place) === streamNumberOf(other) && equalIds(place.entryId, other.entryId)
}

/** Gives the job at `to` the journal `row` of `old`. No live journal moves, or loses a cell. */
function give(step: DeliveryStep, old: Journals, row: JournalRow, to: Place): void {
  const { state, key, stream } = step
  const queue = queueStateOf(stream)
  queue.journals ??= new Journals()
  const own = Journal.at(state, key, to)
  if (own === null && queue.journals.add(row, to)) {
    review(step, new Journal(state, key, queue.journals, row))
    return
  }
  const source = sameAs(step, row) ?? new Journal(state, key, old, row)
  const cells = own?.text === source.text ? [] : [...source.cells()].reverse()
  const journal = own ?? (cells.length > 0 ? Journal.begin(step, to) : null)
  if (journal !== null && own === null) journal.row.round = source.row.round
  for (const cell of cells) copyCell(step, source, cell, journal as Journal)
  // The job may be parked as it was in the backup, and its cell complete by now.
  if (journal !== null && (row.awaited !== 0 || journal.row.awaited !== 0)) rouse(step, journal)
}

/** A cell that `target` has stays, unless it waits for what `cell` has. */
function copyCell({ at }: DeliveryStep, source: Journal, cell: Cell, target: Journal): void {
  const { name, kind, dueAt, endedAt, isTimedOut, isCaught, isOutlasted, order, children } = cell
  const own = target.find(name, true)
  const fills = own?.kind === kind && own.endedAt === 0 && endedAt > 0 && children === null
  if (own !== null && !fills) return
  const copy = own ?? target.add(name, kind, cell.startedAt)
  // Two journals may together exceed the limit. All their cells stay, but the row has no room for such a count.
  target.row.cellCount = Math.min(target.row.cellCount, CELLS_MAX + 1)
  Object.assign(copy, { dueAt, endedAt, isTimedOut, isCaught, isOutlasted, order, children })
  target.row.hasErrors ||= isCaught
  copy.record.result = cell.record.result
  for (const [index, mark] of [...(children?.marks ?? '')].entries()) {
    const outcome = mark === MARK.open ? null : source.outcomeOf(cell, index, true)
    if (outcome !== null) target.putOutcome(copy, index, outcome, at)
  }
  if (children !== null && endedAt === 0)
    target.row.openCount = Math.min(target.row.openCount + 1, CELLS_MAX + 1)
  target.put(copy, at)
}

/** A job stays parked unless it may have missed what it waits for. */
function review(step: DeliveryStep, journal: Journal): void {
  const { row, place, table } = journal
  if (row.awaited === 0) return
  const isPending = step.stream.groups.get(WORKERS)?.pending.seek(place.entryId) === true
  // A load closes the generations that it brings, so an open one may have a later state of the cell.
  const generations = row.awaitsMany
    ? (table?.index.generations ?? [])
    : journal.generationsWith(row.awaited)
  // An entry that is not pending counts its deliveries from 1 again.
  if (!isPending) row.forgiven = 0
  if (!isPending || row.openCount > 0 || generations.some(({ isClosed }) => !isClosed))
    rouse(step, journal)
}
