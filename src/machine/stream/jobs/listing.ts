// Lists and counts the jobs of a queue by their state. A page ends at its bounds, so it may be empty and not the last.

import { scheduleCountIn } from '../delivery/delaying.ts'
import { figuresOf, lagCounter } from '../delivery/figures.ts'
import { bytesOfWords, type EntryFields } from '../delivery/notes.ts'
import { storyBytes } from '../delivery/story.ts'
import { finishedTo } from '../groups/finished.ts'
import type { StreamEntry } from '../stream.ts'
import {
  compareIds,
  earlierId,
  formatId,
  laterId,
  MAX_ID,
  MIN_ID,
  type StreamId,
} from '../stream-id.ts'
import { backlogCountOf } from '../tenants/backlogs.ts'
import { backlogIdOf, isAnonymous, tenantOf } from '../tenants/names.ts'
import { backlogLocationOf } from '../tenants/tenant-name.ts'
import { fits, type JobFilter, type Listed, listedAs, mayFit } from './filter.ts'
import { WORKERS } from './format.ts'
import { endedJobOf, type FoundJob, type JobQueue } from './job-queue.ts'
import type { JobLocation } from './job-record.ts'
import { foreseeKept, withKeptFields } from './kept-jobs.ts'
import {
  type BacklogPlace,
  backlogText,
  type Ends,
  endsText,
  type ListCursor,
} from './list-cursor.ts'
import { locationText } from './location-text.ts'
import { ownLengthOf } from './own-counts.ts'
import { recordKeyOf } from './record.ts'
import { isKnown } from './records.ts'
import { JobTable } from './table/job-table.ts'
import { recordAt, type TableRecord } from './table/table-record.ts'

export const PAGE_JOBS_MAX = 1_000
/** Entries or records that one page looks at. */
export const VISITS_MAX = 2_000
export const KEYS_SCANNED_MAX = 20_000
/** Of the jobs that a page looks at. The last one may exceed it. */
export const PAGE_BYTES_MAX = 1024 * 1024

/** What a page may still take. */
export class PageBudget {
  jobsLeft: number
  visits = 0
  #bytes = 0

  constructor(count: number) {
    this.jobsLeft = count
  }

  get isSpent(): boolean {
    return this.jobsLeft <= 0 || this.visits >= VISITS_MAX || this.#bytes >= PAGE_BYTES_MAX
  }

  /** Counts an entry that is left out. */
  pass(entry: EntryFields): void {
    this.visits += 1
    this.#bytes += bytesOfWords(entry)
  }

  /** Counts a visit. @param job null: there was none */
  spend(job: FoundJob | null, isListed: boolean): void {
    this.visits += 1
    if (isListed) this.jobsLeft -= 1
    if (job === null) return
    this.#bytes += job.id.length + job.result.length + job.error.length + job.worker.length
    this.#bytes += job.progress.length + (job.fields === null ? 0 : bytesOfWords(job.fields))
    this.#bytes += storyBytes(job.story)
  }
}

export type PageRequest = {
  readonly listed: Listed
  readonly cursor: ListCursor
  readonly count: number
  readonly filter: JobFilter
  /** It leaves out the jobs that come after its first page, and so has an end. */
  readonly isSoFar: boolean
}

const NO_ENDS: Ends = { first: MAX_ID, second: MAX_ID }

export class JobPage {
  readonly jobs: FoundJob[] = []
  /** Where the next page begins; null: this is the last. */
  readonly next: string | null
  readonly #queue: JobQueue
  readonly #listed: Listed
  readonly #filter: JobFilter
  readonly #budget: PageBudget
  readonly #ends: Ends

  constructor(queue: JobQueue, { listed, cursor, count, filter, isSoFar }: PageRequest) {
    this.#queue = queue
    this.#listed = listed
    this.#filter = filter
    this.#budget = new PageBudget(count)
    this.#ends = isSoFar ? (cursor.ends ?? this.#presentEnds()) : NO_ENDS
    const next = this.#read(cursor)
    this.next = next !== null && isSoFar ? next + endsText(this.#ends) : next
  }

  #presentEnds(): Ends {
    const [queue, listed] = [this.#queue, this.#listed]
    const lastOf = (location: JobLocation['location']): StreamId =>
      queue.streamAt(location)?.lastId ?? MIN_ID
    if (listed === 'done') {
      const first = JobTable.of(queue.state, queue.key)?.stream.lastId ?? MIN_ID
      return { first, second: { ms: queue.now, seq: 0 } }
    }
    const first = lastOf(listed === 'dead' ? 'dead' : 'queue')
    if (listed !== 'waiting') return { first, second: lastOf('later') }
    const lasts = this.#tenantsFrom('').map(tenant => lastOf(backlogLocationOf(tenant)))
    return { first, second: lasts.reduce(laterId, MIN_ID) }
  }

  /** This and the methods below return where the next page begins, or null. */
  #read({ after, backlog }: ListCursor): string | null {
    if (this.#listed === 'waiting') return this.#readWaiting(after, backlog)
    if (this.#listed === 'done')
      return after.location === 'done'
        ? this.#readTable(after.entryId)
        : (this.#scanRecords(Number(after.entryId.ms)) ?? this.#readTable(MIN_ID))
    for (const location of candidatesOf(this.#queue, this.#listed, this.#filter, after)) {
      const end = location.location === 'later' ? this.#ends.second : this.#ends.first
      if (compareIds(location.entryId, end) <= 0) this.#visitEntry(location)
      // The delayed entries follow the pending ones.
      else if (location.location === 'queue' && this.#listed === 'delayed')
        return this.#read({ after: { location: 'later', entryId: MIN_ID }, backlog, ends: null })
      else return null
      if (this.#budget.isSpent) return locationText(location)
    }
    return null
  }

  /**
   * The queue's stream comes first, and then the backlogs. A refill moves jobs to the end of that stream, so each page
   * reads it to its end before it goes on in a backlog.
   */
  #readWaiting(after: JobLocation, passed: BacklogPlace | null): string | null {
    const { group } = this.#queue
    const { first: queueEnd, second: backlogEnd } = this.#ends
    const hasBacklogs = compareIds(backlogEnd, MIN_ID) > 0
    const isUnlisted = (entry: StreamEntry): boolean => {
      if (passed === null && compareIds(entry.id, queueEnd) <= 0) return true
      const [tenant, from] = [tenantOf(entry), backlogIdOf(entry)]
      if (from === null || compareIds(from, backlogEnd) > 0) return false
      if (passed === null || tenant > passed.tenant) return true
      return tenant === passed.tenant && compareIds(from, passed.entryId) > 0
    }
    let last = after.location === 'queue' ? after.entryId : MIN_ID
    if (group !== null) last = laterId(last, finishedTo(group))
    for (const location of entriesOf(this.#queue, 'queue', last)) {
      last = location.entryId
      if (!hasBacklogs && compareIds(last, queueEnd) > 0) return null
      this.#visitEntry(location, isUnlisted)
      if (this.#budget.isSpent) return formatId(last) + (passed === null ? '' : backlogText(passed))
    }
    const place = hasBacklogs ? this.#readBacklogs(passed) : null
    return place && formatId(last) + backlogText(place)
  }

  #readBacklogs(passed: BacklogPlace | null): BacklogPlace | null {
    const queue = this.#queue
    const skipsTo = queue.group?.turns?.skipsTo ?? MIN_ID
    for (const tenant of this.#tenantsFrom(passed?.tenant ?? '')) {
      const after = tenant === passed?.tenant ? laterId(passed.entryId, skipsTo) : skipsTo
      const count = this.#filter.prefix === '' ? this.#budget.jobsLeft : VISITS_MAX
      for (const location of entriesOf(queue, backlogLocationOf(tenant), after, count)) {
        if (compareIds(location.entryId, this.#ends.second) > 0) break
        this.#visitEntry(location)
        if (this.#budget.isSpent) return { tenant, entryId: location.entryId }
      }
    }
    return null
  }

  /** The tenants from `first` on whose backlogs may have a job that fits, in order. No job there has failed. */
  *#tenantsFrom(first: string): Generator<string> {
    const { tenant, error } = this.#filter
    const backlogs = this.#queue.state.table.backlogs.of(this.#queue.key)
    const name = tenant ?? first
    if (error === '' && name >= first && backlogs.has(name)) yield name
    if (error === '' && tenant === null) yield* backlogs.keysAfter(first)
  }

  #visitEntry(location: JobLocation, isWanted?: (entry: StreamEntry) => boolean): void {
    const entry = this.#queue.streamAt(location.location)?.get(location.entryId) ?? null
    const isLetter = location.location === 'dead'
    if (entry === null || (isWanted?.(entry) !== false && mayFit(this.#filter, entry, isLetter)))
      this.#visit(this.#queue.find(location))
    else this.#budget.pass(entry)
  }

  #visit(job: FoundJob | null): void {
    const isListed =
      job !== null &&
      listedAs(job) === this.#listed &&
      fits(this.#filter, job) &&
      (job.state !== 'done' || job.endedAt <= this.#ends.second.ms)
    this.#budget.spend(job, isListed)
    if (isListed) this.jobs.push(job)
  }

  /** Only records tell of finished jobs, and only for `workers`. */
  #scanRecords(from: number): string | null {
    const queue = this.#queue
    if (queue.groupName !== WORKERS) return null
    const prefix = recordKeyOf(queue.key, '') as string
    const keys: string[] = []
    const end = queue.state.scan(from, KEYS_SCANNED_MAX, key => {
      if (key.startsWith(prefix)) keys.push(key)
    })
    for (const key of keys) {
      if (this.#budget.isSpent) return String(queue.state.recordOf(key)?.number)
      this.#visit(withKeptFields(queue, queue.find(key.slice(prefix.length))))
    }
    return end === 0 ? null : String(end)
  }

  /** A record that is written again moves to the end, so this order misses none. */
  #readTable(after: StreamId): string | null {
    const { state, key, groupName } = this.#queue
    const table = groupName === WORKERS ? JobTable.of(state, key) : null
    if (table === null) return null
    const { stream, index } = table
    const records: TableRecord[] = []
    let bytes = 0
    stream.foresee({ from: after, count: VISITS_MAX, bytesMax: PAGE_BYTES_MAX })
    stream.after(after, cursor => {
      bytes += cursor.end - cursor.at
      return records.push(recordAt(cursor) as TableRecord) < VISITS_MAX && bytes < PAGE_BYTES_MAX
    })
    const ended = records.filter(({ location }) => location === 'done')
    foreseeKept(this.#queue, ended.slice(0, this.#budget.jobsLeft))
    let last = after
    for (const record of records) {
      if (this.#budget.isSpent) break
      const isDone =
        record.location === 'done' &&
        !isAnonymous(record.id) &&
        isKnown(state, key, index.shortened(record)) &&
        index.isNewest(stream.runs, record)
      this.#visit(isDone ? withKeptFields(this.#queue, endedJobOf(record.id, record)) : null)
      last = record.place as StreamId
    }
    const end = earlierId(stream.topId(), laterId(this.#ends.first, index.copiedTo))
    return compareIds(last, end) < 0 ? `done:${formatId(last)}` : null
  }
}

function* candidatesOf(
  queue: JobQueue,
  listed: Listed,
  filter: JobFilter,
  after: JobLocation,
): Generator<JobLocation> {
  const from = (location: JobLocation['location']): StreamId =>
    after.location === location ? after.entryId : MIN_ID
  if (listed === 'dead') yield* entriesOf(queue, 'dead', from('dead'))
  else if (listed === 'recurring') {
    for (const entryId of queue.streamAt('later')?.delivery?.ends.recurringIds() ?? [])
      if (compareIds(entryId, from('later')) > 0) yield { location: 'later', entryId }
  } else if (after.location === 'queue') yield* pendingOf(queue, after.entryId)
  if (listed === 'delayed' && filter.parked !== true)
    yield* entriesOf(queue, 'later', from('later'))
}

/** @param count about how many the caller takes */
function* entriesOf(
  queue: JobQueue,
  location: JobLocation['location'],
  after: StreamId,
  count = VISITS_MAX,
): Generator<JobLocation> {
  const stream = queue.streamAt(location)
  if (stream === null) return
  stream.foresee({ from: after, count: count + 1, bytesMax: PAGE_BYTES_MAX })
  for (let entryId = stream.idAfter(after); entryId !== null; entryId = stream.idAfter(entryId))
    yield { location, entryId }
}

/** Seeks for each entry, because the caller moves the cursor. */
function* pendingOf({ group }: JobQueue, after: StreamId): Generator<JobLocation> {
  if (group === null) return
  const { pending } = group
  for (let entryId = after; ;) {
    if (pending.seek(entryId)) pending.next()
    if (!pending.valid) return
    entryId = pending.id()
    yield { location: 'queue', entryId }
  }
}

/** `done` counts all acks since the queue was made. @param lag that of the group, if the caller knows it */
export function countsOf(queue: JobQueue, lag?: number): Record<Listed, number> {
  const { state, key, group, now } = queue
  const stream = queue.streamAt('queue')
  const later = queue.streamAt('later')
  const recurring = scheduleCountIn(later, key)
  const backlogs = backlogCountOf(state, key, group)
  const counts = {
    delayed: Math.max(0, ownLengthOf(state, key, later) - recurring),
    waiting: (stream?.length ?? 0) + backlogs,
    running: 0,
    done: stream?.queue?.doneCount ?? 0,
    dead: ownLengthOf(state, key, queue.streamAt('dead')),
    recurring,
  }
  if (stream === null || group === null) return counts
  const { waiting: inBackoff, leased } = figuresOf(state, key, WORKERS, group, now)
  const waiting =
    Number(lag ?? lagCounter(stream)(WORKERS, group)) + group.releasedCount - inBackoff + backlogs
  return { ...counts, delayed: counts.delayed + inBackoff, waiting, running: leased }
}
