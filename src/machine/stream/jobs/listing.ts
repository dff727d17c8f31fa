// Lists and counts the jobs of a queue by their state. A page ends at its bounds, so it may be empty and not the last.

import { figuresOf, lagCounter } from '../delivery/figures.ts'
import { bytesOfWords } from '../delivery/notes.ts'
import { storyBytes } from '../delivery/story.ts'
import { finishedTo } from '../join-plan.ts'
import { compareIds, formatId, laterId, MIN_ID, type StreamId } from '../stream-id.ts'
import { backlogCountOf } from '../tenants/backlogs.ts'
import { type JobState, WORKERS } from './format.ts'
import { endedJobOf, type FoundJob, type JobQueue } from './job-queue.ts'
import type { JobLocation } from './job-record.ts'
import { locationText } from './location-text.ts'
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

/** What the cursor of done jobs begins with once it has come to the table. */
export const TABLE_CURSOR = 'done:'

export type Listed = JobState | 'recurring'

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

export class JobPage {
  readonly jobs: FoundJob[] = []
  /** Where the next page begins; null: this is the last. */
  next: string | null = null
  readonly #queue: JobQueue
  readonly #listed: Listed
  readonly #budget: PageBudget

  /** @param after the last entry that was looked at. For done jobs, it is in the table or a cursor of SCAN */
  constructor(queue: JobQueue, listed: Listed, after: JobLocation, count: number) {
    this.#queue = queue
    this.#listed = listed
    this.#budget = new PageBudget(count)
    if (listed === 'done') {
      const isInTable = after.location === 'done'
      if (!isInTable) this.#scanRecords(Number(after.entryId.ms))
      if (this.next === null) this.#readTable(isInTable ? after.entryId : MIN_ID)
    } else
      for (const location of candidatesOf(queue, listed, after)) {
        this.#visit(queue.find(location))
        if (!this.#budget.isSpent) continue
        this.next = locationText(location)
        break
      }
  }

  #visit(job: FoundJob | null): void {
    const recurs = job?.location === 'later' && job.notes?.has('@name') === true
    const isListed = job !== null && (recurs ? 'recurring' : job.state) === this.#listed
    this.#budget.spend(job, isListed)
    if (isListed) this.jobs.push(job)
  }

  /** Only records tell of finished jobs, and only for `workers`. */
  #scanRecords(from: number): void {
    const queue = this.#queue
    if (queue.groupName !== WORKERS) return
    const prefix = recordKeyOf(queue.key, '') as string
    const keys: string[] = []
    const end = queue.state.scan(from, KEYS_SCANNED_MAX, key => {
      if (key.startsWith(prefix)) keys.push(key)
    })
    for (const key of keys) {
      if (this.#budget.isSpent) {
        this.next = String(queue.state.recordOf(key)?.number)
        return
      }
      this.#visit(queue.find(key.slice(prefix.length)))
    }
    if (end !== 0) this.next = String(end)
  }

  /** A record that is written again moves to the end, so this order misses none. */
  #readTable(after: StreamId): void {
    const { state, key, groupName } = this.#queue
    const table = groupName === WORKERS ? JobTable.of(state, key) : null
    if (table === null) return
    const { stream, index } = table
    const records: TableRecord[] = []
    let bytes = 0
    stream.foresee({ from: after, count: VISITS_MAX, bytesMax: PAGE_BYTES_MAX })
    stream.after(after, cursor => {
      bytes += cursor.end - cursor.at
      return records.push(recordAt(cursor) as TableRecord) < VISITS_MAX && bytes < PAGE_BYTES_MAX
    })
    let last = after
    for (const record of records) {
      if (this.#budget.isSpent) break
      const isDone =
        record.location === 'done' &&
        isKnown(state, key, index.shortened(record)) &&
        index.isNewest(stream.runs, record)
      this.#visit(isDone ? endedJobOf(record.id, record) : null)
      last = record.place as StreamId
    }
    if (compareIds(last, stream.topId()) < 0) this.next = TABLE_CURSOR + formatId(last)
  }
}

function* candidatesOf(
  queue: JobQueue,
  listed: Listed,
  after: JobLocation,
): Generator<JobLocation> {
  const { group } = queue
  const from = (location: JobLocation['location']): StreamId =>
    after.location === location ? after.entryId : MIN_ID
  if (listed === 'waiting')
    yield* entriesOf(queue, 'queue', laterId(from('queue'), group ? finishedTo(group) : MIN_ID))
  else if (listed === 'dead') yield* entriesOf(queue, 'dead', from('dead'))
  else if (listed === 'recurring') {
    for (const entryId of queue.streamAt('later')?.delivery?.ends.recurringIds() ?? [])
      if (compareIds(entryId, from('later')) > 0) yield { location: 'later', entryId }
  } else if (after.location === 'queue') yield* pendingOf(queue, after.entryId)
  if (listed === 'delayed') yield* entriesOf(queue, 'later', from('later'))
}

function* entriesOf(
  queue: JobQueue,
  location: JobLocation['location'],
  after: StreamId,
): Generator<JobLocation> {
  const stream = queue.streamAt(location)
  if (stream === null) return
  stream.foresee({ from: after, count: VISITS_MAX + 1, bytesMax: PAGE_BYTES_MAX })
  for (let entryId = stream.idAfter(after); entryId !== null; entryId = stream.idAfter(entryId))
    yield { location, entryId }
}

/** Seeks for each entry, because the caller moves the cursor. */
function* pendingOf({ group }: JobQueue, after: StreamId): Generator<JobLocation> {
  if (group === null) return
  const { pending } = group
  for (let entryId = after; ; ) {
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
  const recurring = later?.delivery?.ends.recurringCount ?? 0
  const backlogs = backlogCountOf(state, key)
  const counts = {
    delayed: Math.max(0, (later?.length ?? 0) - recurring),
    waiting: (stream?.length ?? 0) + backlogs,
    running: 0,
    done: stream?.queue?.doneCount ?? 0,
    dead: queue.streamAt('dead')?.length ?? 0,
    recurring,
  }
  if (stream === null || group === null) return counts
  const { waiting: inBackoff, leased } = figuresOf(
    state,
    { key, stream },
    WORKERS,
    group,
    now,
    null,
  )
  const waiting =
    Number(lag ?? lagCounter(stream)(WORKERS, group)) + group.releasedCount - inBackoff + backlogs
  return { ...counts, delayed: counts.delayed + inBackoff, waiting, running: leased }
}
