// Lists dead or done jobs in the reverse order of their end. Each job has a cursor, so that a node can merge the pages
// of several partitions and go on after any job.
//
// Dead letters are in that order already. Done jobs come first from those that the queue remembers (latest-done.ts).
// Earlier ones come from a backward scan of the shard's keys and of the queue's table, which sorts one *batch* of
// records at a time.
//
//   cursor of dead jobs := dead:ID
//   cursor of done jobs := end [. lowest key number . highest key number . end [. stretch]]      end := time.ID
//   stretch             := r or c . ID . ID      (table/done-records.ts)

import { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import { bytesOfWords } from '../delivery/notes.ts'
import { parseId } from '../id-text.ts'
import type { StreamEntry } from '../stream.ts'
import { formatId, MAX_ID, MIN_ID, nextId, previousId, type StreamId } from '../stream-id.ts'
import { fits, type JobFilter, mayFit } from './filter.ts'
import { WORKERS } from './format.ts'
import type { FoundJob, JobQueue } from './job-queue.ts'
import { foreseeKept, withKeptFields } from './kept-jobs.ts'
import { compareEnds, type DoneJob, type JobEnd } from './latest-done.ts'
import { KEYS_SCANNED_MAX, PAGE_BYTES_MAX, PageBudget, VISITS_MAX } from './listing.ts'
import { locationText } from './location-text.ts'
import { decodeRecordHead, recordKeyOf } from './record.ts'
import { doneRecordsIn, type Stretch, stretchAfter, WHOLE_TABLE } from './table/done-records.ts'
import { JobTable } from './table/job-table.ts'

/** Records that one batch sorts. Each page decodes all of them. */
const BATCH_RECORDS_MAX = 5_000
const NUMBER_MAX = Number.MAX_SAFE_INTEGER

/** The keys with numbers from `low` up to but without `high`, and records of the table. */
type Batch = {
  readonly low: number
  readonly high: number
  readonly stretch: Stretch | null
  /** The jobs from here on were listed. */
  readonly below: JobEnd
}
/** The jobs from `below` on were listed, or have ended since the first page. */
type DoneCursor = { readonly below: JobEnd; readonly batch: Batch | null }
export type NewestCursor =
  | { readonly listed: 'dead'; readonly from: StreamId | null }
  | { readonly listed: 'done'; readonly from: DoneCursor | null }

export type NewestPage = {
  /** The cursor of this very page. Unlike 0, it leaves out the jobs that end later. */
  readonly start: string
  readonly jobs: readonly { readonly job: FoundJob; readonly cursor: string }[]
  /** Null: this is the last page. */
  readonly next: string | null
  /** No job of a later page is known to have ended after this. */
  readonly restEndedBy: Ms
}

const DONE_CURSOR =
  /^(\d{1,15})\.(\d+-\d+)(?:\.(\d{1,16})\.(\d{1,16})\.(\d{1,15})\.(\d+-\d+)(?:\.([rc])\.(\d+-\d+)\.(\d+-\d+))?)?$/

function endOf(time = '', id = ''): JobEnd | null {
  const entryId = parseId(Argv.of(id), 0)
  return entryId && { endedAt: Number(time), entryId }
}

/** @returns null: `text` is no cursor of such jobs */
export function parseNewestCursor(listed: 'dead' | 'done', text: string): NewestCursor | null {
  if (text === '0') return { listed, from: null }
  if (listed === 'dead') {
    const from = text.startsWith('dead:') ? parseId(Argv.of(text.slice('dead:'.length)), 0) : null
    return from && { listed, from }
  }
  const [, time, id, low, high, batchTime, batchId, kind, from, to] = DONE_CURSOR.exec(text) ?? []
  const [below, inBatch] = [endOf(time, id), endOf(batchTime, batchId)]
  if (below === null || (low !== undefined && inBatch === null)) return null
  const [first, last] = [endOf('0', from)?.entryId, endOf('0', to)?.entryId]
  if (kind !== undefined && !(first && last)) return null
  const stretch = first && last ? { ofCopies: kind === 'c', first, last } : null
  const batch = inBatch && { low: Number(low), high: Number(high), stretch, below: inBatch }
  return { listed, from: { below, batch } }
}

function doneCursorText(below: JobEnd, batch: Batch | null = null): string {
  const endText = ({ endedAt, entryId }: JobEnd): string => `${endedAt}.${formatId(entryId)}`
  const rest = batch === null ? [] : [batch.low, batch.high, endText(batch.below)]
  const stretch = batch?.stretch
  if (stretch)
    rest.push(stretch.ofCopies ? 'c' : 'r', formatId(stretch.first), formatId(stretch.last))
  return [endText(below), ...rest].join('.')
}

export function newestPage(
  queue: JobQueue,
  cursor: NewestCursor,
  count: number,
  filter: JobFilter,
): NewestPage {
  const budget = new PageBudget(count)
  if (cursor.listed === 'dead') return deadPage(queue, cursor.from, budget, filter)
  const now = { endedAt: queue.now, entryId: MAX_ID }
  return donePage(queue, cursor.from ?? { below: now, batch: null }, budget, filter)
}

function deadPage(
  queue: JobQueue,
  from: StreamId | null,
  budget: PageBudget,
  filter: JobFilter,
): NewestPage {
  const stream = queue.streamAt('dead')
  const cursorOf = (entryId: StreamId): string => locationText({ location: 'dead', entryId })
  let below = from ?? nextId(stream?.lastId ?? MIN_ID) ?? MAX_ID
  const jobs: NewestPage['jobs'][number][] = []
  const page = { start: cursorOf(below), jobs, next: null, restEndedBy: 0 }
  while (stream !== null) {
    const to = previousId(below) ?? MIN_ID
    // Letters of other groups may be among them, so one round need not fill the page.
    const count = Math.min(VISITS_MAX, Math.max(budget.jobsLeft, budget.visits)) + 1
    const letters: StreamEntry[] = []
    let bytes = 0
    stream.foresee({ from: MIN_ID, to, count, bytesMax: PAGE_BYTES_MAX, isReverse: true })
    stream.range(MIN_ID, to, count, true, (id, buffer, bounds) => {
      letters.push({ id, bytes: buffer, bounds: [...bounds] })
      bytes += bytesOfWords({ bytes: buffer, bounds })
      return bytes < PAGE_BYTES_MAX
    })
    if (letters.length === 0) break
    for (const letter of letters) {
      const entryId = letter.id
      if (budget.isSpent)
        return {
          ...page,
          next: cursorOf(below),
          restEndedBy: Math.min(Number(entryId.ms), NUMBER_MAX),
        }
      const job = mayFit(filter, letter, true) ? queue.find({ location: 'dead', entryId }) : null
      if (job === null) budget.pass(letter)
      else budget.spend(job, true)
      if (job !== null) jobs.push({ job, cursor: cursorOf(entryId) })
      below = entryId
    }
  }
  return page
}

function donePage(
  queue: JobQueue,
  from: DoneCursor,
  budget: PageBudget,
  filter: JobFilter,
): NewestPage {
  const jobs: NewestPage['jobs'][number][] = []
  const start = doneCursorText(from.below, from.batch)
  const page = { start, jobs, next: null, restEndedBy: 0 }
  if (queue.groupName !== WORKERS) return page
  let next = start
  /** @returns the first job that has found no room */
  const take = (sorted: DoneJob[], cursorOf: (end: JobEnd) => string): DoneJob | null => {
    foreseeKept(queue, sorted.slice(0, budget.jobsLeft))
    for (const done of sorted) {
      if (budget.isSpent) return done
      const job = withKeptFields(queue, queue.find(done.id))
      // The record may have expired, or belong to a newer job with this `id`.
      const isIt = job?.state === 'done' && compareEnds(job, done) === 0 && fits(filter, job)
      next = cursorOf(done)
      budget.spend(job, isIt)
      if (isIt) jobs.push({ job, cursor: next })
    }
    return null
  }
  const latest = queue.streamAt('queue')?.queue?.latestDone
  const dropped = latest?.dropped ?? null
  const remembered = below(from.below, from.batch === null ? (latest?.jobs ?? []) : []).filter(
    done => dropped === null || compareEnds(done, dropped) > 0,
  )
  const unlisted = take(remembered, doneCursorText)
  if (unlisted !== null) return { ...page, next, restEndedBy: unlisted.endedAt }
  const bound = remembered.at(-1) ?? from.below
  const restEndedBy = Math.min(dropped?.endedAt ?? 0, bound.endedAt)
  if (budget.isSpent) return { ...page, next, restEndedBy }
  const table = JobTable.of(queue.state, queue.key)
  const wanted = from.batch ?? { low: 0, high: NUMBER_MAX, stretch: WHOLE_TABLE, below: bound }
  const { low, high, found } = scanBatch(queue, wanted)
  const stretch =
    table && wanted.stretch && doneRecordsIn(table, wanted.stretch, found, budget.jobsLeft)
  const left = take(below(wanted.below, found), end =>
    doneCursorText(bound, { low, high, stretch, below: end }),
  )
  if (left !== null) return { ...page, next, restEndedBy: left.endedAt }
  const rest = { low: 0, high: low, stretch: table && stretch && stretchAfter(table, stretch) }
  if (low === 0 && rest.stretch === null) return page
  return { ...page, next: doneCursorText(bound, { ...rest, below: bound }), restEndedBy }
}

/** The jobs that have ended before `end`, newest first. */
function below(end: JobEnd, jobs: readonly DoneJob[]): DoneJob[] {
  return jobs.filter(job => compareEnds(job, end) < 0).sort((a, b) => compareEnds(b, a))
}

/** The done jobs of as much of `batch` as the bounds allow, from its top, and the key numbers that this has covered. */
function scanBatch(
  { state, key }: JobQueue,
  batch: Batch,
): { low: number; high: number; found: DoneJob[] } {
  const prefix = recordKeyOf(key, '') as string
  const found: DoneJob[] = []
  let [low, high, keys, records] = [batch.low, 0, 0, 0]
  state.scanBack(batch.high, (number, each) => {
    if (number < batch.low) return false
    if (keys >= KEYS_SCANNED_MAX || records >= BATCH_RECORDS_MAX) {
      low = number + 1
      return false
    }
    high ||= number + 1
    keys += 1
    if (!each?.startsWith(prefix)) return true
    const id = each.slice(prefix.length)
    const record = decodeRecordHead(key, state.peek(each))
    records += 1
    if (record?.location === 'done')
      found.push({ id, endedAt: record.endedAt, entryId: record.entryId })
    return true
  })
  return { low, high, found }
}
