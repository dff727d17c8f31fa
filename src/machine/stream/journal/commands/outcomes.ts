// The commands that bring the outcomes of children into their parent's journal, and read them there:
//
//   XJOB REPORT key source (journal cell id state text) ...         letters from the children's queue `source`
//   XJOB FILL key worker entry delivery name (index state text) ... what the parent's worker has looked up
//   XJOB SEAL key worker entry delivery name                        that worker has added all children
//   XJOB OUTCOMES key entry name first                              a page, once all have ended

import type { Argv } from '../../../../base/argv.ts'
import { getOrMake } from '../../../../base/get-or-make.ts'
import { partitionOfKey } from '../../../../base/partitions.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { array, type ErrorReply, NULL, OK, type Reply, text, ZERO } from '../../../replies/reply.ts'
import { parseBetween } from '../../commands/delivery-options.ts'
import { nameReply } from '../../commands/group-lookup.ts'
import type { DeliveryStep } from '../../delivery/step.ts'
import { parseId } from '../../id-text.ts'
import type { StreamId } from '../../stream-id.ts'
import type { Cell, Children } from '../cell.ts'
import { RECORD_BYTES, storedCellsOf, takesRoom } from '../cell-table.ts'
import { type IndexedOutcome, outcomeAt, takeOutcomes } from '../children.ts'
import { valueFault } from '../errors.ts'
import { BATCH_MAX, CHILD_STATES, CHILDREN_MAX, childIdOf, MARK, REPORT_WORDS } from '../format.ts'
import { Journal } from '../journal.ts'
import { inQueue } from '../journals.ts'
import { wake } from '../parking.ts'
import { cellReply } from './cell-reply.ts'
import {
  badJobs,
  ENDS_JOBS,
  FIRST_JOB_WORD,
  type LeasedJob,
  level,
  needsRightsOf,
  type OfWorker,
  onQueue,
  parseCellName,
  parseEach,
  parseLeased,
  parseWorker,
  READS_JOBS,
  workedBy,
} from './leased.ts'

/** A page ends after the outcome that reaches this size. */
const PAGE_BYTES = 1024 * 1024

type Letter = IndexedOutcome & { readonly cell: string; readonly id: string }
/** The letters are grouped by their journal and cell. */
type Report = { readonly key: string; readonly source: string; readonly cells: Letter[][] }
type Fill = OfWorker &
  LeasedJob & { readonly name: string; readonly outcomes: readonly IndexedOutcome[] }
type Page = Readonly<Record<'key' | 'name', string>> & {
  readonly entryId: StreamId
  readonly first: number
}

function parseOutcome(argv: Argv, i: number, index: number): IndexedOutcome | ErrorReply {
  const state = CHILD_STATES.find(each => argv.is(i, each.toUpperCase()))
  if (state === undefined) return badJobs
  return valueFault(argv.length(i + 1)) ?? { index, state, text: argv.latin1(i + 1) }
}

function parseReport(argv: Argv): Report | ErrorReply {
  const cells = new Map<string, Letter[]>()
  const fault = parseEach(argv, FIRST_JOB_WORD, REPORT_WORDS, (i): null => {
    const id = argv.latin1(i + 2)
    const outcome = parseOutcome(argv, i + 3, Number(/:(\d{1,5})$/.exec(id)?.[1] ?? CHILDREN_MAX))
    // A forged child must not make the letters beside its own fail.
    if (isError(outcome)) return null
    const { index, state, text } = outcome
    const cell = `${argv.latin1(i)} ${argv.latin1(i + 1)}`
    getOrMake(cells, cell, () => []).push({ index, state, text, id, cell })
    return null
  })
  if (isError(fault)) return fault
  return { key: argv.latin1(2), source: argv.latin1(3), cells: [...cells.values()] }
}

function addresseeOf(state: Keyspace, key: string, [letter]: Letter[]): [Journal | null, number] {
  const [journal = '', hash] = letter?.cell.split(' ') ?? []
  return [Journal.named(state, key, journal), Number(hash) >>> 0]
}

/** The memory that these outcomes take, with a new record of their cell. */
function bytesOf({ marks }: Children, outcomes: readonly IndexedOutcome[]): number {
  return outcomes.reduce((sum, { text }) => sum + RECORD_BYTES + text.length, marks.length)
}

function report(step: DeliveryStep, { key, source, cells }: Report): Reply {
  const { state, at } = step
  const partition = partitionOfKey(source)
  for (const letters of cells) {
    const [journal, hash] = addresseeOf(state, key, letters)
    const cell = journal?.cellAt(hash, true)
    if (!journal || !cell?.children) continue
    const { children } = cell
    if (children.queue !== source && children.queue !== partition?.queue) continue
    const own = letters.filter(({ id, index }) => id === childIdOf(children.token, index))
    if (!takesRoom(state, journal.table, bytesOf(children, own)))
      return state.shared.growth.refuse()
    if (!takeOutcomes(step, journal, cell, own, false)) continue
    journal.put(cell, at)
    if (!children.marks.includes(MARK.open)) wake(step, journal, cell)
  }
  return OK
}

function foreseeReport(state: Keyspace, { key, cells }: Report): void {
  if (storedCellsOf(state, key) === null) return
  const all = cells.map(letters => [letters, ...addresseeOf(state, key, letters)] as const)
  for (const [letters, journal, hash] of all) {
    journal?.foreseeAt(hash)
    for (const { index } of letters) journal?.foreseeOutcome({ hash }, index)
  }
}

function parseFill(argv: Argv): Fill | ErrorReply {
  const [job, name] = [parseLeased(argv, FIRST_JOB_WORD), parseCellName(argv, FIRST_JOB_WORD + 2)]
  const outcomes = parseEach(argv, FIRST_JOB_WORD + 3, 3, i => {
    const index = parseBetween(argv, i, 'the index', 0, CHILDREN_MAX - 1)
    return isError(index) ? index : parseOutcome(argv, i + 1, index)
  })
  if (isError(job)) return job
  if (isError(name)) return name
  return isError(outcomes) ? outcomes : { ...parseWorker(argv), ...job, name, outcomes }
}

/** @param change returns whether the cell has changed, or an error */
function changing(
  name: string,
  change: (step: DeliveryStep, journal: Journal, cell: Cell, args: Fill) => boolean | ErrorReply,
): CommandSpec {
  const apply = (step: DeliveryStep, args: Fill): Reply => {
    const lease = workedBy(step.state, args)?.isLeased(args) ?? ZERO
    if (lease !== true) return lease
    const journal = Journal.at(step.state, args.key, inQueue(args.entryId))
    const cell = journal?.find(args.name)
    if (!journal || !cell?.children) return NULL
    const isChanged = change(step, journal, cell, args)
    if (isError(isChanged)) return isChanged
    if (isChanged) journal.put(cell, step.at)
    return cellReply(journal, cell)
  }
  return command<Fill>(name, {
    parse: parseFill,
    level,
    standsFor: needsRightsOf(READS_JOBS, ENDS_JOBS),
    forecast(state, _argv, _at, { key, entryId, name, outcomes }) {
      const journal = storedCellsOf(state, key) && Journal.at(state, key, inQueue(entryId))
      const cell = journal?.find(name)
      if (journal && cell) for (const { index } of outcomes) journal.foreseeOutcome(cell, index)
    },
    apply: onQueue(() => ZERO, apply),
  })
}

function fill(step: DeliveryStep, journal: Journal, cell: Cell, args: Fill): boolean | ErrorReply {
  const { state } = step
  return takesRoom(state, journal.table, bytesOf(cell.children as Children, args.outcomes))
    ? takeOutcomes(step, journal, cell, args.outcomes, true)
    : state.shared.growth.refuse()
}

function seal(_step: DeliveryStep, _journal: Journal, cell: Cell): boolean {
  const children = cell.children as Children
  const isNews = !children.isSealed
  children.isSealed = true
  return isNews
}

function parsePage(argv: Argv): Page | ErrorReply {
  const [entryId, name] = [parseId(argv, 3), parseCellName(argv, 4)]
  const first = parseBetween(argv, 5, 'the index', 0, CHILDREN_MAX)
  if (isError(name)) return name
  if (isError(first)) return first
  return entryId === null ? badJobs : { key: argv.latin1(2), entryId, name, first }
}

/** @returns a state and a text for each child of the page; null: they have not all ended */
function readPage(state: Keyspace, { key, entryId, name, first }: Page, at: ApplyContext): Reply {
  const journal = Journal.at(state, key, inQueue(entryId))
  const cell = journal?.find(name)
  if (!journal || !cell?.children || cell.endedAt === 0) return NULL
  const { marks, resultBytes } = cell.children
  const fitting = Math.ceil((PAGE_BYTES * marks.length) / (resultBytes + 1))
  const end = Math.min(marks.length, first + Math.min(BATCH_MAX, fitting))
  for (let index = first; index < end; index += 1) journal.foreseeOutcome(cell, index)
  const items: Reply[] = []
  let bytes = 0
  for (let index = first; index < end && bytes < PAGE_BYTES; index += 1) {
    const outcome = outcomeAt(journal, cell, index)
    items.push(text(outcome.state), nameReply(outcome.text))
    bytes += outcome.text.length
  }
  at.room.item(bytes)
  return array(items)
}

export const outcomeCommands: readonly CommandSpec[] = [
  command<Report>('xjob|report', {
    parse: parseReport,
    level,
    standsFor: needsRightsOf(READS_JOBS, ENDS_JOBS),
    forecast: (state, _argv, _at, args) => foreseeReport(state, args),
    apply: onQueue(() => OK, report),
  }),
  changing('xjob|fill', fill),
  changing('xjob|seal', seal),
  command<Page>('xjob|outcomes', {
    parse: parsePage,
    level,
    standsFor: needsRightsOf(READS_JOBS),
    query: readPage,
  }),
]
