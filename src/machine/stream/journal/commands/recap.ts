// Reads the cells that a handler has passed, so that its library can answer from them (docs/internals/journals.md):
//
//   XJOB RECAP key worker entry delivery cursor        newest first, with short contents. The first cursor is 0
//   XJOB RECAP key worker entry delivery 0 name ...    these cells with their contents, as far as they fit
//
// The reply is the next cursor, the cells (recap-format.ts), and how many the journal has. It is null if the job has no
// recap.

import type { Argv } from '../../../../base/argv.ts'
import { Writer } from '../../../../base/bytes.ts'
import { RECAP_LEVEL } from '../../../../base/level.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { array, bulk, type ErrorReply, integer, NULL, type Reply } from '../../../replies/reply.ts'
import { parseBetween } from '../../commands/delivery-options.ts'
import type { JobTable } from '../../jobs/table/job-table.ts'
import { type Cell, stateOf } from '../cell.ts'
import { outcomeAt } from '../children.ts'
import { CELLS_MAX, type ChildOutcome } from '../format.ts'
import { Journal } from '../journal.ts'
import { inQueue } from '../journals.ts'
import { RECAP_PAGE_BYTES, writeRecapCell } from '../recap-format.ts'
import {
  FIRST_JOB_WORD,
  type LeasedJob,
  needsRightsOf,
  type OfWorker,
  parseCellName,
  parseEach,
  parseLeased,
  parseWorker,
  READS_JOBS,
  workedBy,
} from './leased.ts'

/** A content up to this size comes with the list of the cells. */
const SHORT_BYTES = 1_024
/** Each child counts as so many bytes beside its result, which also bounds the lookups of a page. */
const CHILD_BYTES = 256
/** A part of the list ends once it has gone through so many bytes of values. */
const SEEN_BYTES = 4 * 1024 * 1024

type Asked = OfWorker & LeasedJob & { readonly cursor: number; readonly names: readonly string[] }
type Found = {
  readonly cell: Cell
  readonly bytes: number
  readonly content: string | ChildOutcome[] | null
}

const writer = new Writer()

function parse(argv: Argv): Asked | ErrorReply {
  const job = parseLeased(argv, FIRST_JOB_WORD)
  const cursor = parseBetween(argv, FIRST_JOB_WORD + 2, 'the cursor', 0, 0xffff_ffff)
  const names = parseEach(argv, FIRST_JOB_WORD + 3, 1, i => parseCellName(argv, i))
  if (isError(job)) return job
  if (isError(cursor)) return cursor
  return isError(names) ? names : { ...parseWorker(argv), ...job, cursor, names }
}

/** Whether a handler has gone on past the cell, so that every later run gets the same answer in the same order. */
function isPassed(cell: Cell): boolean {
  const state = stateOf(cell)
  return cell.order !== null && state !== 'waiting' && (state !== 'failed' || cell.isCaught)
}

function withContent(journal: Journal, cell: Cell | null, bytesMax: number): Found | null {
  if (cell === null) return null
  const { children, record } = cell
  const count = children?.marks.length ?? 0
  let bytes = record.result.length + count * CHILD_BYTES
  const expected = bytes + (children?.resultBytes ?? 0)
  if (!isPassed(cell) || expected > bytesMax) return { cell, bytes: expected, content: null }
  if (children === null) return { cell, bytes, content: record.result }
  const outcomes: ChildOutcome[] = []
  for (let index = 0; index < count; index += 1) journal.foreseeOutcome(cell, index)
  for (let index = 0; index < count && bytes <= bytesMax; index += 1) {
    const outcome = outcomeAt(journal, cell, index)
    outcomes.push(outcome)
    bytes += outcome.text.length
  }
  return { cell, bytes, content: bytes > bytesMax ? null : outcomes }
}

/** Only the first cell of a reply waits for the disk. @returns undefined: the reply ends before this cell */
function atHand(
  table: JobTable,
  isFirst: boolean,
  read: () => Found | null,
): Found | null | undefined {
  return isFirst ? read() : table.stream.orElse(read, undefined)
}

/** @returns the next cursor; null: a step does not tell whether it has raced with others, as in release 0.6 */
function writeList(journal: Journal, table: JobTable, cursor: number): number | null {
  let next = cursor || journal.row.newest
  const read = (): Found | null => withContent(journal, journal.cellAt(next), SHORT_BYTES)
  for (let count = 0, seen = 0; next !== 0 && count < CELLS_MAX && seen < SEEN_BYTES; count += 1) {
    const found = atHand(table, count === 0, read)
    if (found === undefined) break
    if (found === null) return 0
    const { cell, bytes, content } = found
    if (isPassed(cell)) writeRecapCell(writer, cell, bytes, content)
    else if (cell.kind === 'step' && cell.endedAt > 0) return null
    seen += cell.record.result.length + (cell.children?.queue.length ?? 0)
    next = cell.previous
  }
  return next
}

function writeNamed(journal: Journal, table: JobTable, names: readonly string[]): 0 {
  let left = RECAP_PAGE_BYTES
  for (const [i, name] of names.entries()) {
    const found = atHand(table, i === 0, () => withContent(journal, journal.find(name), left))
    if (!found || found.content === null) break
    writeRecapCell(writer, found.cell, found.bytes, found.content)
    left -= found.bytes + (found.cell.children?.queue.length ?? 0)
  }
  return 0
}

function readRecap(state: Keyspace, asked: Asked, at: ApplyContext): Reply {
  const { key, entryId, cursor, names } = asked
  const isLeased = workedBy(state, asked)?.isLeased(asked) === true
  const journal = isLeased ? Journal.at(state, key, inQueue(entryId)) : null
  if (!journal?.table) return NULL
  writer.clear()
  const { table } = journal
  const next =
    names.length === 0 ? writeList(journal, table, cursor) : writeNamed(journal, table, names)
  at.room.item(writer.length)
  if (next === null) return NULL
  return array([integer(next), bulk(writer.take()), integer(journal.row.cellCount)])
}

export const recapCommand: CommandSpec = command<Asked>('xjob|recap', {
  parse,
  level: () => RECAP_LEVEL,
  standsFor: needsRightsOf(READS_JOBS),
  query: readRecap,
})
