// What people see of a journal: some fields in the reply for a job, and the pages of its cells.
//
//   XJOB CELLS key entry cursor     newest first. The first and last cursor is 0

import type { Argv } from '../../../../base/argv.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  integer,
  mapOf,
  NULL,
  type Reply,
  text,
} from '../../../replies/reply.ts'
import { parseBetween } from '../../commands/delivery-options.ts'
import { nameReply } from '../../commands/group-lookup.ts'
import { WORKERS } from '../../jobs/format.ts'
import type { FoundJob, JobQueue } from '../../jobs/job-queue.ts'
import type { JobLocation } from '../../jobs/job-record.ts'
import { LOCATION_BYTES_MAX, locationOf } from '../../jobs/location-text.ts'
import { type Cell, stateOf } from '../cell.ts'
import { countOf, MARK } from '../format.ts'
import { Journal } from '../journal.ts'
import { placeOf } from '../journals.ts'
import { badJobs, GETS_JOBS, level, needsRightsOf } from './leased.ts'

const SHOWN_VALUE_BYTES_MAX = 1_024
const PAGE_CELLS = 100
const PAGE_BYTES = 4 * 1024 * 1024
/** Approximate size of a cell in a reply, beside its texts. */
const CELL_BYTES = 1_024

type Page = { readonly key: string; readonly job: JobLocation; readonly cursor: number }

function journalOf({ state, key }: JobQueue, job: FoundJob | null): Journal | null {
  const isLive = job !== null && job.group === WORKERS && job.state !== 'done'
  return isLive ? Journal.at(state, key, placeOf(job)) : null
}

/** To be called for all jobs of a page, before `journalFields`. */
export function foreseeJournal(queue: JobQueue, job: FoundJob): void {
  const journal = journalOf(queue, job)
  if (journal?.row.awaited) journal.foreseeAt(journal.row.awaited)
}

/** A parked job is due when its cell is, although it may run earlier to look for lost children. */
export function journalFields(queue: JobQueue, job: FoundJob | null): Record<string, Reply> {
  const journal = journalOf(queue, job)
  if (journal === null) return {}
  const { awaited, cellCount } = journal.row
  const cell = job?.state === 'delayed' && awaited !== 0 ? journal.cellAt(awaited, true) : null
  return {
    cells: integer(cellCount),
    ...(cell && { 'waits-for': nameReply(cell.name), 'due-at': integer(cell.dueAt) }),
  }
}

function shownCell(cell: Cell, at: ApplyContext): Reply {
  const { children, record } = cell
  const { length } = record.result
  at.room.item(CELL_BYTES + Math.min(length, SHOWN_VALUE_BYTES_MAX) + (children?.queue.length ?? 0))
  const count = (mark: string): number => countOf(children?.marks ?? '', mark)
  const unended = cell.isTimedOut ? count(MARK.open) : 0
  return mapOf({
    name: nameReply(cell.name),
    kind: text(cell.kind),
    state: text(stateOf(cell)),
    value: length === 0 || length > SHOWN_VALUE_BYTES_MAX ? NULL : nameReply(record.result),
    'value-bytes': integer(length),
    'started-at': integer(cell.startedAt),
    'due-at': integer(cell.dueAt),
    'ended-at': integer(cell.endedAt),
    ...(children && {
      queue: nameReply(children.queue),
      'id-prefix': nameReply(`${children.token}:`),
      count: integer(children.marks.length),
      done: integer(count(MARK.done)),
      failed: integer(count(MARK.failed) + count(MARK.suspected) + unended),
    }),
  })
}

function parsePage(argv: Argv): Page | ErrorReply {
  const job = argv.length(3) > LOCATION_BYTES_MAX ? null : locationOf(argv.latin1(3))
  const cursor = parseBetween(argv, 4, 'the cursor', 0, 0xffff_ffff)
  if (isError(cursor)) return cursor
  return job === null ? badJobs : { key: argv.latin1(2), job, cursor }
}

/** Each cell names the next one, so a page ends where it would have to wait for the disk again. */
function readPage(state: Keyspace, { key, job, cursor }: Page, at: ApplyContext): Reply {
  const journal = Journal.at(state, key, placeOf(job))
  const cells: Cell[] = []
  let [next, bytes] = [cursor || (journal?.row.newest ?? 0), 0]
  while (journal?.table && next !== 0 && cells.length < PAGE_CELLS && bytes < PAGE_BYTES) {
    const read = (): Cell | null => journal.cellAt(next, true)
    const cell = cells.length === 0 ? read() : journal.table.stream.orElse(read, undefined)
    if (cell === undefined) break
    if (cell !== null) cells.push(cell)
    bytes += cell?.record.result.length ?? 0
    next = cell?.previous ?? 0
  }
  return array([integer(journal?.table ? next : 0), array(cells.map(cell => shownCell(cell, at)))])
}

export const cellsCommand: CommandSpec = command<Page>('xjob|cells', {
  parse: parsePage,
  level,
  standsFor: needsRightsOf(GETS_JOBS),
  query: readPage,
})
