// The commands by which a worker's node reads and makes cells, and parks jobs (docs/internals/journals.md):
//
//   XJOB CELL key worker (entry delivery name kind) ...
//   XJOB OPEN key worker (entry delivery name kind argument) ...
//   XJOB PARK key worker (entry delivery count name ...) ...
//
// The argument is a step's result, the ms until the deadline of a sleep or a signal, or for children
// `ms count digest token queue`. An empty time is no deadline. Each job has its own reply or error. OPEN also
// records how calls have ended (endings.ts).

import type { Argv } from '../../../../base/argv.ts'
import {
  JOB_KEYS_LEVEL,
  JOURNAL_LEVEL,
  type Level,
  STEP_ERRORS_LEVEL,
} from '../../../../base/level.ts'
import { limits } from '../../../../base/limits.ts'
import type { Ms } from '../../../../base/types.ts'
import { type ApplyContext, type CommandSpec, type Forecasting, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import { parseInteger } from '../../../integers.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { array, type ErrorReply, integer, type Reply, ZERO } from '../../../replies/reply.ts'
import { notUpgraded } from '../../commands/delivery-options.ts'
import { findValue, wordAt } from '../../delivery/notes.ts'
import { trimAndReschedule } from '../../delivery/reschedule.ts'
import { settle } from '../../delivery/settle.ts'
import type { DeliveryStep } from '../../delivery/step.ts'
import { foreseeDeletion, storedAt } from '../../extents/forecasts.ts'
import { foreseeAlone } from '../../extents/removals.ts'
import { JOB_FIELDS, jobIdOf } from '../../jobs/format.ts'
import { readRecord, recordIdOf } from '../../jobs/records.ts'
import { foreseePendingJobs } from '../../jobs/table/forecasts.ts'
import type { Stream } from '../../stream.ts'
import { equalIds, MIN_ID } from '../../stream-id.ts'
import { tenantOf } from '../../tenants/names.ts'
import type { Cell, Children } from '../cell.ts'
import { cellTableOf, RECORD_BYTES, storedCellsOf, takesRoom } from '../cell-table.ts'
import { awaitsRecall, isFinal, review, settle as settleChildren } from '../children.ts'
import {
  amend,
  endStep,
  endsStep,
  type GivenEnding,
  isForgotten,
  lingerLonger,
  parseEnding,
  rewrittenBytesOf,
} from '../endings.ts'
import { isReplayed, otherKind, valueFault } from '../errors.ts'
import {
  BATCH_MAX,
  CELL_KINDS,
  type CellKind,
  CHILDREN_MAX,
  ENDINGS,
  type Ending,
  MARK,
  SHORT_VALUE_BYTES,
} from '../format.ts'
import { keysHeldBy } from '../held-keys.ts'
import { isBeingRestored, Journal, journalsOf } from '../journal.ts'
import { inQueue, JOURNAL_BYTES } from '../journals.ts'
import { park, wake } from '../parking.ts'
import { bytesOfCell, cellReply, emptyReply, STORED, stateReply, withOrder } from './cell-reply.ts'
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

/** A reply ends after the cell that reaches this size, and the node asks again for the others. It decides the state. */
const REPLY_BYTES = 1024 * 1024
/** A read asks the disk for about so much at a time. */
const FORESEEN_BYTES = 8 * 1024 * 1024
const CHILDREN = /^(\d{0,13}) (\d{1,5}) (\d{1,10}) ([\w-]{1,64}) (.+)$/s

type Asked = LeasedJob & { readonly name: string; readonly kind: CellKind }
type NewChildren = Pick<Children, 'queue' | 'token' | 'digest'> & { readonly count: number }
type Opened = Asked & {
  readonly value: string
  /** Null: there is no deadline. */
  readonly ms: Ms | null
  readonly children: NewChildren | null
  readonly ending?: GivenEnding
}
type Parked = LeasedJob & { readonly names: readonly string[] }
type Batch<T> = OfWorker & { readonly jobs: readonly T[] }

function parseAsked(argv: Argv, i: number): Asked | ErrorReply {
  const [job, name] = [parseLeased(argv, i), parseCellName(argv, i + 2)]
  const kind = CELL_KINDS.find(each => argv.is(i + 3, each.toUpperCase()))
  if (isError(job)) return job
  if (isError(name)) return name
  return kind === undefined ? badJobs : { entryId: job.entryId, delivery: job.delivery, name, kind }
}

function endingAt(argv: Argv, i: number): Ending | undefined {
  return ENDINGS.find(each => argv.is(i + 3, each.toUpperCase()))
}

function levelOfOpen(argv: Argv): Level {
  for (let i = FIRST_JOB_WORD; i + 3 < argv.count; i += 5)
    if (endingAt(argv, i) !== undefined) return STEP_ERRORS_LEVEL
  return JOURNAL_LEVEL
}

function parseEnded(argv: Argv, i: number, word: Ending): Opened | ErrorReply {
  const [job, name] = [parseLeased(argv, i), parseCellName(argv, i + 2)]
  const ending = parseEnding(word, argv.latin1(i + 4))
  if (isError(job)) return job
  if (isError(name)) return name
  if (ending === null) return badJobs
  const { value } = ending
  return (
    valueFault(value.length) ?? {
      ...job,
      name,
      kind: 'step',
      value,
      ms: null,
      children: null,
      ending,
    }
  )
}

function parseOpened(argv: Argv, i: number): Opened | ErrorReply {
  const ending = endingAt(argv, i)
  if (ending !== undefined) return parseEnded(argv, i, ending)
  const asked = parseAsked(argv, i)
  if (isError(asked)) return asked
  const { entryId, delivery, name, kind } = asked
  const fault = valueFault(argv.length(i + 4))
  if (fault !== null) return fault
  const word = argv.latin1(i + 4)
  if (kind === 'step')
    return { entryId, delivery, name, kind, value: word, ms: null, children: null }
  const [, time, count, digest, token = '', queue = ''] =
    (kind === 'children' ? CHILDREN : /^(\d{0,13})$/).exec(word) ?? []
  const fits = Number(count ?? 0) <= CHILDREN_MAX && queue.length <= limits.keyBytesMax
  if (time === undefined || Number(time) > limits.durationMsMax || !fits) return badJobs
  const children = count ? { count: Number(count), digest: Number(digest), token, queue } : null
  return {
    entryId,
    delivery,
    name,
    kind,
    value: '',
    ms: time === '' ? null : Number(time),
    children,
  }
}

function batchOf<T>(
  width: number,
  parse: (argv: Argv, i: number) => T | ErrorReply,
): (argv: Argv) => Batch<T> | ErrorReply {
  return argv => {
    const jobs = parseEach(argv, FIRST_JOB_WORD, width, i => parse(argv, i))
    return isError(jobs) ? jobs : { ...parseWorker(argv), jobs }
  }
}

function parseParked(argv: Argv): Batch<Parked> | ErrorReply {
  const jobs: Parked[] = []
  for (let [i, left] = [FIRST_JOB_WORD, BATCH_MAX]; i < argv.count;) {
    const count = i + 2 < argv.count ? Number(parseInteger(argv, i + 2) ?? 0) : 0
    left -= count
    if (count < 1 || left < 0 || i + 3 + count > argv.count) return badJobs
    const job = parseLeased(argv, i)
    const names = Array.from({ length: count }, (_, k) => parseCellName(argv, i + 3 + k))
    const fault = [job, ...names].find(each => isError(each))
    if (fault !== undefined) return fault as ErrorReply
    jobs.push({ ...(job as LeasedJob), names: names as string[] })
    i += 3 + count
  }
  return { ...parseWorker(argv), jobs }
}

/** Asks for the cells that are named, and for the entries of those jobs that `readsEntry`. */
function foreseeCells<T extends LeasedJob>(
  state: Keyspace,
  { key, jobs }: Batch<T>,
  namesOf: (job: T) => readonly string[],
  readsEntry: (job: T) => boolean,
  skipsLost = false,
): void {
  const stored = storedAt(state, key)
  for (const job of stored === null ? [] : jobs.filter(readsEntry))
    foreseeAlone((stored as Stream).runs, job.entryId)
  for (const job of storedCellsOf(state, key) === null ? [] : jobs) {
    const journal = Journal.at(state, key, inQueue(job.entryId))
    for (const name of namesOf(job)) journal?.foresee(name, skipsLost)
  }
}

/** Finds the journals of one command's jobs, and looks the queue up only once. */
function journalFinder(state: Keyspace, key: string): (job: LeasedJob) => Journal | null {
  let last: Journal | null = null
  return ({ entryId }) => {
    const found = last ? last.beside(inQueue(entryId)) : Journal.at(state, key, inQueue(entryId))
    last = found ?? last
    return found
  }
}

function lacksJournal(state: Keyspace, key: string, { entryId }: LeasedJob): boolean {
  return journalsOf(state, key)?.has(inQueue(entryId)) !== true
}

function readCells(state: Keyspace, all: Batch<Asked>, at: ApplyContext): Reply {
  const { key } = all
  const worked = workedBy(state, all)
  if (worked === null) return array(all.jobs.map(() => ZERO))
  const stored = storedCellsOf(state, key)?.stream
  const most = stored ? Math.ceil((FORESEEN_BYTES * stored.length) / stored.bytes) : BATCH_MAX
  const jobs = all.jobs.slice(0, most)
  const readsEntry = (job: Asked): boolean =>
    job.kind === 'children' || lacksJournal(state, key, job)
  foreseeCells(state, { ...all, jobs }, ({ name }) => [name], readsEntry)
  foreseePendingJobs(state, key, () => jobs.filter(readsEntry).map(({ entryId }) => entryId), true)
  const journalOf = journalFinder(state, key)
  const [replies, bytes] = firstReplies(jobs, job => {
    const lease = worked.isLeased(job)
    if (lease !== true) return lease
    const journal = journalOf(job)
    const cell = journal?.find(job.name) ?? null
    if (journal === null || cell === null) return absence(state, key, worked.stream, job, journal)
    if (cell.kind !== job.kind) return otherKind(cell.kind, job.kind)
    if (isForgotten(cell)) return emptyReply('', journal.row.cellCount)
    if (!isFinal(journal, cell)) return stateReply('waiting')
    return withOrder(cellReply(journal, cell), journal, cell, at.clusterLevel ?? at.level)
  })
  at.room.item(bytes)
  return replies
}

/** Serves jobs until their replies have REPLY_BYTES. @returns those replies, and their size */
function firstReplies<T>(jobs: readonly T[], serve: (job: T) => Reply): [Reply, number] {
  const replies: Reply[] = []
  let bytes = 0
  for (const job of jobs) {
    const reply = serve(job)
    replies.push(reply)
    if (reply !== STORED) bytes += bytesOfCell(reply)
    if (bytes >= REPLY_BYTES) break
  }
  return [array(replies), bytes]
}

/** The reply for a cell that does not exist. It has any error that would otherwise follow the step's function. */
function absence(
  state: Keyspace,
  key: string,
  stream: Stream,
  { entryId, kind }: Asked,
  journal: Journal | null,
): Reply {
  const entry = journal === null || kind === 'children' ? stream.get(entryId) : null
  const refusesReplays = state.shared.level < JOB_KEYS_LEVEL
  const hasId = refusesReplays && journal === null && entry !== null && jobIdOf(entry) !== ''
  const record = hasId ? readRecord(state, key, recordIdOf(state, key, entry)) : null
  if (record?.location === 'done' && equalIds(record.entryId, entryId)) return isReplayed
  const order = entry !== null && kind === 'children' ? findValue(entry, JOB_FIELDS.order) : -1
  const value = entry === null || order < 0 ? '' : wordAt(entry, order)
  const held = keysHeldBy(state, key, kind === 'children' ? entry : null)
  return (
    Journal.refusalOf(state, key, journal) ?? emptyReply(value, journal?.row.cellCount ?? 0, held)
  )
}

function openCell(step: DeliveryStep, job: Opened, known: Journal | null): Reply {
  const { state, key, stream, at } = step
  const found = known?.find(job.name) ?? null
  const dueAt = job.ms === null ? 0 : at.now + job.ms
  const entry = job.children && stream.get(job.entryId)
  const { ending } = job
  if (ending !== undefined && at.level < STEP_ERRORS_LEVEL) return notUpgraded
  if (ending !== undefined && !endsStep(ending)) {
    const bytes = rewrittenBytesOf(ending)
    if (known === null || found === null || (bytes > 0 && !takesRoom(state, known.table, bytes)))
      return STORED
    if (amend(known, found, ending)) known.put(found, at)
    return STORED
  }
  if (found !== null && found.kind !== job.kind) return otherKind(found.kind, job.kind)
  const runsAgain = found !== null && isForgotten(found) && at.level >= STEP_ERRORS_LEVEL
  if (known !== null && found !== null && !runsAgain) {
    if (isFinal(known, found)) return withOrder(cellReply(known, found), known, found, at.level)
    const isHeld = awaitsRecall(step, found)
    const isChanged = found.children
      ? review(step, known, found, dueAt)
      : fallDue(found, job, at.now)
    const hadLateBranch = found.hasLateBranch
    found.hasLateBranch = false
    if (isChanged || hadLateBranch) known.put(found, at)
    // Children that a restore has yet to bring would count as lost, or be added twice.
    const mustWait = found.endedAt === 0 && isBeingRestored(state, key)
    return withOrder(cellReply(known, found, entry, isHeld || mustWait), known, found, at.level)
  }
  const refusal = runsAgain ? null : Journal.refusalOf(state, key, known)
  if (refusal !== null) return refusal
  const bytes = JOURNAL_BYTES + RECORD_BYTES + job.value.length + (job.children?.count ?? 0)
  if (!takesRoom(state, known?.table ?? cellTableOf(state, key), bytes))
    return state.shared.growth.refuse()
  const journal = known ?? Journal.begin(step, inQueue(job.entryId))
  const cell = found ?? journal.add(job.name, job.kind, at.now)
  cell.record.result = job.value
  cell.dueAt = dueAt
  if (ending !== undefined) endStep(journal, cell, ending, at.now)
  else if (job.kind === 'step') cell.endedAt = at.now
  else if (job.children === null) fallDue(cell, job, at.now)
  else beginChildren(journal, cell, job.children, entry ? tenantOf(entry) : '')
  journal.put(cell, at)
  return job.kind === 'step' ? STORED : cellReply(journal, cell, entry)
}

/** Completes a sleep or a wait for a signal whose time is over. @returns whether it does */
function fallDue(cell: Cell, { kind }: Opened, now: Ms): boolean {
  if (cell.dueAt === 0 || cell.dueAt > now) return false
  cell.endedAt = now
  cell.isTimedOut = kind === 'signal'
  return true
}

function beginChildren(journal: Journal, cell: Cell, given: NewChildren, tenant: string): void {
  const { queue, token, digest, count } = given
  cell.children = {
    ...{ queue, token, digest, tenant, round: journal.row.round, resultBytes: 0 },
    ...{ marks: MARK.open.repeat(count), recall: MIN_ID, isSealed: false, isReopened: false },
  }
  journal.row.openCount += 1
  settleChildren(journal, cell, cell.startedAt)
}

function noteLateBranch(
  step: DeliveryStep,
  name: string,
  lateMs: Ms,
  journal: Journal | null,
): Reply {
  if (step.at.level < STEP_ERRORS_LEVEL) return notUpgraded
  const cell = journal?.find(name)
  if (!journal || !cell || !lingerLonger(cell, lateMs)) return STORED
  journal.put(cell, step.at)
  wake(step, journal, cell)
  return STORED
}

function openCells(step: DeliveryStep, batch: Batch<Opened>): Reply {
  const worked = workedBy(step.state, batch)
  const journalOf = journalFinder(step.state, step.key)
  const [replies] = firstReplies(batch.jobs, job => {
    if (job.ending?.word === 'late')
      return noteLateBranch(step, job.name, job.ending.order.rank, journalOf(job))
    const lease = worked?.isLeased(job) ?? ZERO
    return lease === true ? openCell(step, job, journalOf(job)) : lease
  })
  return replies
}

function parkJobs(step: DeliveryStep, batch: Batch<Parked>): Reply {
  const worked = workedBy(step.state, batch)
  if (worked === null) return ZERO
  const jobs = batch.jobs.filter(job => {
    if (worked.isLeased(job) === ZERO) return false
    if (step.stream.has(job.entryId)) park(step, worked.group, job.entryId, job.names)
    else settle(step, worked.group, job.entryId)
    return true
  })
  trimAndReschedule(step, worked.group)
  return integer(jobs.length)
}

function foreseeParking(
  state: Keyspace,
  _: Argv,
  { now }: Forecasting,
  batch: Batch<Parked>,
): void {
  const { key, jobs } = batch
  foreseeCells(
    state,
    batch,
    ({ names }) => names,
    () => true,
    true,
  )
  foreseeDeletion(state, key, null, now)
  foreseePendingJobs(state, key, () => jobs.map(({ entryId }) => entryId))
}

function storedBytesOf(_state: Keyspace, argv: Argv): number {
  let bytes = 0
  for (let i = FIRST_JOB_WORD + 4; i < argv.count; i += 5)
    if (argv.is(i - 1, 'ORDERED')) bytes += rewrittenBytesOf(parseEnding('ordered', argv.latin1(i)))
    else if (argv.length(i) > SHORT_VALUE_BYTES) bytes += argv.length(i)
  return bytes
}

const parseAsks = batchOf(4, parseAsked)

export const cellCommands: readonly CommandSpec[] = [
  command<Batch<Asked>>('xjob|cell', {
    parse: parseAsks,
    level,
    standsFor: needsRightsOf(READS_JOBS),
    // A full node begins no journal, so that the jobs which have one can end.
    isThere(state, argv) {
      const batch = parseAsks(argv)
      return isError(batch) || !batch.jobs.some(job => lacksJournal(state, batch.key, job))
    },
    query: readCells,
  }),
  command<Batch<Opened>>('xjob|open', {
    parse: batchOf(5, parseOpened),
    level: levelOfOpen,
    stores: storedBytesOf,
    standsFor: needsRightsOf(READS_JOBS, ENDS_JOBS),
    forecast: (state, _argv, _at, batch) =>
      foreseeCells(
        state,
        batch,
        ({ name }) => [name],
        ({ children }) => children !== null,
      ),
    apply: onQueue(({ jobs }) => array(jobs.map(() => ZERO)), openCells),
  }),
  command<Batch<Parked>>('xjob|park', {
    parse: parseParked,
    level,
    standsFor: needsRightsOf(ENDS_JOBS),
    forecast: foreseeParking,
    apply: onQueue(() => ZERO, parkJobs),
  }),
]
