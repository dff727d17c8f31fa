// What the life of a job means for its journal, its parent and its children. Only jobs/transitions.ts calls these.

import { JOURNAL_LEVEL } from '../../../base/level.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type EntryFields, findValue, wordAt } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { JOB_FIELDS, jobIdOf } from '../jobs/format.ts'
import type { JobLocation } from '../jobs/job-record.ts'
import type { StreamId } from '../stream-id.ts'
import type { Children } from './cell.ts'
import { storedCellsOf } from './cell-table.ts'
import { type ChildOutcome, TOKEN_BYTES_MAX } from './format.ts'
import { Journal } from './journal.ts'
import { inQueue, placeOf } from './journals.ts'
import { Reports, recall } from './letters.ts'

/** A token, a colon and an index. */
const CHILD_ID_BYTES_MAX = TOKEN_BYTES_MAX + 8

type OnQueue = Pick<DeliveryStep, 'state' | 'key' | 'stream' | 'at'>

/** A retry begins a new round, in which failed children run again. */
export function moveJournal({ stream }: OnQueue, from: JobLocation, to: JobLocation): void {
  const journals = stream.queue?.journals
  const row = journals?.at(placeOf(from))
  if (!journals || !row) return
  const round = row.round + Number(from.location === 'dead')
  journals.store({ ...row, awaited: 0, awaitsMany: false, forgiven: 0, round })
  journals.move(row, placeOf(to))
}

/** The job waits for no cell any more, whatever else it waits for. */
export function unpark({ stream }: OnQueue, entryId: StreamId): void {
  const journals = stream.queue?.journals
  const row = journals?.hasParked(entryId) ? journals.at(inQueue(entryId)) : null
  if (row) journals?.store({ ...row, awaited: 0, awaitsMany: false })
}

/** @param isRemoved its children that have not ended are removed too */
export function endJournal(step: OnQueue, location: JobLocation, isRemoved: boolean): void {
  if (!step.stream.queue?.journals?.size) return
  const journal = Journal.at(step.state, step.key, placeOf(location))
  if (journal === null) return
  if (isRemoved) for (const children of openChildrenOf(journal)) recall(step, journal, children)
  journal.end(step.at.now)
}

function openChildrenOf(journal: Journal): Children[] {
  const open: Children[] = []
  if (journal.row.openCount === 0) return open
  for (const { children, endedAt } of journal.cells())
    if (children !== null && endedAt === 0 && open.push(children) === journal.row.openCount) break
  return open
}

/** Asks for what the removal of a job reads of its journal. */
export function foreseeRecall(state: Keyspace, queue: string, location: JobLocation): void {
  const journal = storedCellsOf(state, queue) && Journal.at(state, queue, placeOf(location))
  if (journal) openChildrenOf(journal)
}

/** Does nothing unless the job `entry` is a child. */
export function tellParent(
  step: OnQueue & Pick<DeliveryStep, 'reports'>,
  entry: EntryFields,
  outcome: () => ChildOutcome,
): void {
  const at = step.at.level < JOURNAL_LEVEL ? -1 : findValue(entry, JOB_FIELDS.parent)
  const id = at < 0 ? '' : jobIdOf(entry)
  if (id === '' || id.length > CHILD_ID_BYTES_MAX) return
  const own = step.reports === undefined ? new Reports(step) : null
  const reports = step.reports ?? own
  reports?.add(wordAt(entry, at), id, outcome())
  own?.post()
}
