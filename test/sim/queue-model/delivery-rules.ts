// The rules on which jobs run in which group, and in which order (docs/jobs.md and
// docs/order-and-limits.md#partitions).

import {
  CLOCK_MS,
  certainChangesOf,
  changesOf,
  mayBeAdded,
  mayBeDeleted,
  mayBeDeletedWithQueue,
  mayBeLost,
  mayBeSuperseded,
  mayPass,
  precedes,
  revivalsOf,
} from './fates.ts'
import {
  type Attempt,
  attemptsIn,
  compareEntries,
  FRAME_MS,
  isInBacklog,
  type Job,
  overlaps,
  parseEntry,
  type QueueHistory,
  type Span,
  type Violation,
  WORKERS,
} from './history.ts'
import { keepsEntries } from './settings-rules.ts'

/** A group must finish the job in an attempt that ends after `since`. */
export type Debt = { readonly job: Job; readonly group: string; readonly since: number }

/** A new group begins at the oldest entry, and an entry stays at least until `workers` has had it. */
function isKeptFor(queue: QueueHistory, job: Job, creation: Span): boolean {
  if (creation.end < job.add.begin) return true
  if (keepsEntries(queue, { begin: job.add.begin, end: creation.end })) return true
  const first = attemptsIn(job, WORKERS)[0]?.begin ?? Infinity
  // Attempts that no worker has heard of may have made it a dead letter.
  const span = { begin: job.add.begin, end: creation.end }
  const isUnsure =
    queue.timeline.isDisturbed(span) || queue.seeksOf(WORKERS).some(seek => seek.begin <= span.end)
  return first > creation.end + FRAME_MS && !isUnsure
}

/** What the groups have yet to do, by the promises of the manual. */
export function debtsOf(queue: QueueHistory, groups: readonly string[]): Debt[] {
  const jobs = queue.jobs.filter(job => job.fate === 'added' && !mayBeDeleted(queue, job, Infinity))
  return groups.flatMap(group => {
    const creations = queue
      .creationsOf(group)
      .filter(each => queue.deletionsOf(group).every(call => call.end < each.begin))
    const seeks = queue.seeksOf(group)
    const leavesDead = queue
      .callsOf('redrive')
      .some(call => call.group === group && call.result?.superseded > 0)
    return jobs.flatMap(job => {
      if (leavesDead && mayBeSuperseded(queue, job, Infinity)) return []
      if (group !== WORKERS && !creations.some(each => isKeptFor(queue, job, each))) return []
      const passedAt = Math.max(-1, ...seeks.filter(s => mayPass(queue, s, job)).map(s => s.end))
      const replays = seeks.filter(
        seek =>
          seek.isAcked &&
          seek.begin > Math.max(passedAt, job.add.end) &&
          queue.deletionsOf(group).every(call => call.end < seek.begin) &&
          job.delayMs === 0 &&
          keepsEntries(queue, { begin: job.add.begin, end: seek.end }),
      )
      if (passedAt >= 0 && replays.length === 0) return []
      const since = replays.at(-1)?.begin ?? 0
      const isPaid = attemptsIn(job, group).some(
        ({ outcome, confirmedAt }) => outcome === 'done' && confirmedAt >= since,
      )
      return isPaid ? [] : [{ job, group, since }]
    })
  })
}

/** @returns why the attempt should not have begun */
function faultOfStart(queue: QueueHistory, attempt: Attempt): string | null {
  const { timeline } = queue
  const { job, worker, begin } = attempt
  const way = { begin: begin - FRAME_MS, end: begin }
  if (!mayBeAdded(job) && job.add.tries === 1) return `its add was answered as ${job.fate}`
  const isEarly = timeline.wall(begin) < timeline.wall(job.add.begin) + job.delayMs - CLOCK_MS
  if (isEarly && !changesOf(queue, job, 'retry').some(call => call.begin <= begin))
    return 'it is not due'
  // A repeated add may meet another stream than its first try.
  if (job.add.tries > 1 && queue.mayChangeShape(job.add)) return null
  const earlier = attemptsIn(job, worker.group).filter(each => each.begin < begin)
  if (timeline.hasFault(way)) return null
  const isReplayed = queue.seeksOf(worker.group).some(seek => seek.begin <= begin)
  const removals = worker.group === WORKERS && !isReplayed ? ['remove', 'cancel'] : ['cancel']
  const deletions = queue.callsOf('delete').filter(call => call.isAcked && call.begin > job.add.end)
  const ends = [...deletions, ...certainChangesOf(queue, job, ...removals)]
  const end = ends.find(call => call.end < way.begin)
  if (end !== undefined) return `it was deleted by ${end.method}`
  const isFinished = (each: Attempt): boolean =>
    each.outcome === 'done' &&
    each.confirmedAt < way.begin &&
    !mayBeLost(queue, each, each.confirmedAt)
  const finished = earlier.filter(isFinished)
  if (finished.length === 0) return null
  const isRetried = earlier.some(each => each.entry !== earlier[0]?.entry)
  timeline.count(isRetried ? 'replays of retried jobs' : 'replays')
  if (mayRunAgain(queue, finished, attempt)) return null
  return isReplayed ? 'it is done, and each seek has replayed it already' : 'it is done'
}

/** Whether each attempt that follows one of the `finished` ones has a seek or a new group of its own as its cause. */
function mayRunAgain(queue: QueueHistory, finished: Attempt[], attempt: Attempt): boolean {
  const { job, worker } = attempt
  const resets = [...queue.seeksOf(worker.group), ...queue.deletionsOf(worker.group)]
  const unused = new Set(resets.sort((a, b) => a.end - b.end))
  return finished.every((done, i) => {
    const next = finished[i + 1] ?? attempt
    // A replay also runs a job that is dead. Its dead letter stays, and can still be retried.
    const retriedAt = Math.max(parseEntry(done.entry).ms, parseEntry(next.entry).ms)
    const mayMeetLetter = (reset: Span): boolean =>
      reset.end >= job.add.begin && queue.timeline.wall(reset.begin) <= retriedAt + CLOCK_MS
    if (done.entry !== next.entry && resets.some(mayMeetLetter)) return true
    const since = { begin: done.begin - FRAME_MS, end: next.begin }
    const cause = [...unused].find(call => overlaps(call, since))
    if (cause?.tries === 1) unused.delete(cause)
    return cause !== undefined
  })
}

/** @param earlier the attempts of the same group and `order` that began before, oldest first */
function faultOfOrder(queue: QueueHistory, attempt: Attempt, earlier: Attempt[]): string | null {
  const { worker, begin, entry } = attempt
  const beside = earlier.find(each => each.end > begin && !mayBeLost(queue, each, begin))
  if (beside !== undefined) return `job ${beside.job.number} still runs in ${beside.worker.name}`
  const last = earlier.at(-1)
  if (last === undefined) return null
  const since = { begin: queue.timeline.leasedFrom(last.begin), end: begin }
  const deletions = queue.deletionsOf(worker.group)
  if (deletions.some(call => overlaps(call, since))) return null
  const seeks = queue.seeksOf(worker.group)
  if (compareEntries(entry, last.entry) < 0)
    return seeks.some(seek => overlaps(seek, since))
      ? null
      : `job ${last.job.number} began before it`
  // A replay leaves out no entry. A disturbance can make one a dead letter that no worker has heard of.
  if (queue.timeline.isDisturbed(since)) return null
  const skipped = earlier.find(other => {
    const isBetween =
      compareEntries(last.entry, other.entry) < 0 && compareEntries(other.entry, entry) < 0
    if (!isBetween) return false
    const span = { begin: other.begin - FRAME_MS, end: begin }
    const passes = queue
      .callsOf('seek')
      .filter(seek => seek.begin <= begin && (seek.time ?? 0) > parseEntry(other.entry).ms)
    // A group that has passed the entry lets it be trimmed before an earlier one that still runs.
    const mayBeTrimmed =
      passes.length > 0 && !keepsEntries(queue, { begin: other.job.add.begin, end: begin })
    return (
      !mayBeTrimmed &&
      // A replay runs only one of the entries of a job that was retried after its death.
      attemptsIn(other.job, worker.group).every(each => each.entry === other.entry) &&
      !revivalsOf(queue, other.job, worker.group).some(call => overlaps(call, span)) &&
      !mayBeDeleted(queue, other.job, begin) &&
      !deletions.some(call => overlaps(call, span)) &&
      !passes.some(seek => seek.group === worker.group && overlaps(seek, span))
    )
  })
  return skipped === undefined ? null : `the replay has left out job ${skipped.job.number}`
}

/** The first entry of the job in the queue's stream. After a backlog only a worker can tell it. Empty: unknown. */
function arrivalOf(queue: QueueHistory, job: Job): string {
  if (!isInBacklog(job.entry)) return job.entry
  const first = job.attempts.find(
    ({ worker, begin }) => !revivalsOf(queue, job, worker.group).some(call => call.begin <= begin),
  )
  return first?.entry ?? ''
}

/** Jobs of one `order` get rising entries in one partition. */
function* checkArrivals(queue: QueueHistory): Generator<Violation> {
  const jobs = queue.jobs
    .filter(job => job.fate === 'added' && job.order !== '' && !job.delayMs)
    .map(job => ({ ...job, entry: arrivalOf(queue, job) }))
    .filter(({ entry }) => entry !== '')
  for (const job of jobs) {
    const first = jobs.find(
      each =>
        each.order === job.order &&
        precedes(each, job) &&
        (compareEntries(each.entry, job.entry) >= 0 ||
          parseEntry(each.entry).partition !== parseEntry(job.entry).partition) &&
        !mayBeDeletedWithQueue(queue, each, job.add.end) &&
        !queue.mayGetPartitions({ begin: each.add.begin, end: job.add.end }),
    )
    if (first === undefined) continue
    const text = `job ${job.number} got ${job.entry} after job ${first.number} got ${first.entry}`
    yield { at: job.add.end, rule: 'jobs arrive in the order of their adds', text }
  }
}

export function* checkDeliveries(queue: QueueHistory): Generator<Violation> {
  yield* checkArrivals(queue)
  const lanes = new Map<string, Attempt[]>()
  for (const attempt of queue.attempts) {
    const { job, worker, begin: at } = attempt
    const subject = `job ${job.number} began in ${worker.group}`
    const unwanted = faultOfStart(queue, attempt)
    if (unwanted !== null)
      yield { at, rule: 'only jobs that wait are run', text: `${subject}, but ${unwanted}` }
    // A frame that a fault has held back tells of a lease that may have ended long ago.
    const isStale = queue.timeline.thaws.some(thaw => overlaps(thaw, { begin: at, end: at }))
    if (job.order === '' || isStale) continue
    const lane = lanes.get(`${worker.group} ${job.order}`) ?? []
    const disorder = faultOfOrder(queue, attempt, lane)
    if (disorder !== null) {
      const rule = 'the jobs of a key run one at a time, in their order'
      yield { at, rule, text: `${subject}, but ${disorder}` }
    }
    lanes.set(`${worker.group} ${job.order}`, [...lane, attempt])
  }
}
