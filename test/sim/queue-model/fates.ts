// What the manual lets one conclude about a job from the calls so far. "Certainly" holds for every order of overlapping
// calls and every outcome of those in doubt; "may" holds for at least one.

import type { Redriven } from '../../../src/broker/jobs/job-service.ts'
import {
  type Attempt,
  attemptsIn,
  type Call,
  FRAME_MS,
  type Job,
  overlaps,
  type QueueHistory,
  type Span,
  WORKERS,
} from './history.ts'
import { limitsOf } from './settings-rules.ts'

/** Cluster time differs from the model's clock by less than this. */
export const CLOCK_MS = 150

export function mayBeAdded({ fate }: Job): boolean {
  return fate === 'added' || fate === 'in doubt'
}

/** Whether the add of `first` certainly came before that of `second`. */
export function precedes(first: Job, second: Job): boolean {
  if (first.add === second.add) return first.number < second.number && first.add.tries === 1
  return first.add.end < second.add.begin
}

/** The jobs that a call may be about. An `id` names the newest job that was added with it. */
export function subjectsOf(queue: QueueHistory, call: Call): Job[] {
  const { job } = call
  if (job === undefined) return []
  // A wait follows the `id`, even if it was given the entry.
  const byId = call.byId || (call.method === 'wait' && job.id !== '')
  // The entry of a duplicate is that of the first job.
  const named = byId
    ? queue.jobs.filter(each => each.id === job.id)
    : job.fate === 'duplicate'
      ? queue.jobs.filter(each => each.id === job.id && [job.entry, ''].includes(each.entry))
      : [job]
  const added = named.filter(each => mayBeAdded(each) && each.add.begin <= call.end)
  const newer = added.filter(each => each.fate === 'added' && each.add.end < call.begin)
  return added.filter(each => !byId || !newer.some(other => precedes(each, other)))
}

/** The jobs that may be the newest with the id of `job` when its add comes. */
export function holdersBefore(queue: QueueHistory, job: Job): Job[] {
  const earlier = queue.jobs.filter(
    each => each.id === job.id && each !== job && mayBeAdded(each) && !precedes(job, each),
  )
  const certain = earlier.filter(each => each.fate === 'added' && precedes(each, job))
  return earlier.filter(each => !certain.some(other => precedes(each, other)))
}

/** For one of the `holdersBefore` the job `later`. */
export function mayBeReplacedBy({ delayMs }: Job, later: Job): boolean {
  const { option, hasReplaced, fate, add } = later
  const isUnsure = fate === 'in doubt' || add.tries > 1
  return delayMs > 0 && option === 'replace' && (hasReplaced || isUnsure)
}

/** The calls of these methods that may have changed the job. */
export function changesOf(queue: QueueHistory, job: Job, ...methods: readonly string[]): Call[] {
  return queue
    .callsOf(...methods)
    .filter(call => call.job?.id === job.id && call.result !== false)
    .filter(call => subjectsOf(queue, call).includes(job))
}

/** The calls of these methods that certainly changed the job. */
export function certainChangesOf(queue: QueueHistory, job: Job, ...methods: string[]): Call[] {
  return changesOf(queue, job, ...methods).filter(
    call => call.result === true && subjectsOf(queue, call).length === 1,
  )
}

export function mayBeDeletedWithQueue(queue: QueueHistory, job: Job, by: number): boolean {
  return queue.callsOf('delete').some(call => overlaps(call, { begin: job.add.begin, end: by }))
}

/** A removal by `id` also ends the earlier jobs of that id. */
function mayEndNamesake({ byId, job: named, result, end }: Call, job: Job): boolean {
  return byId === true && named?.id === job.id && result !== false && job.add.begin <= end
}

/** Whether a retry may leave the job dead, because a newer one has taken its id with `unique` or `replace`. */
export function mayBeSuperseded(queue: QueueHistory, job: Job, by: number): boolean {
  const newer = queue.jobs.filter(
    each =>
      each.id === job.id &&
      each !== job &&
      mayBeAdded(each) &&
      each.add.begin <= by &&
      !precedes(each, job),
  )
  return job.id !== '' && newer.some(each => (each.option ?? job.option) !== null)
}

/** Whether a call that the manual describes as deleting the job may have come by that time. */
export function mayBeDeleted(queue: QueueHistory, job: Job, by: number): boolean {
  return (
    mayBeDeletedWithQueue(queue, job, by) ||
    changesOf(queue, job, 'remove', 'cancel').some(call => call.begin <= by) ||
    queue.callsOf('remove').some(call => call.begin <= by && mayEndNamesake(call, job)) ||
    queue.jobs.some(
      later =>
        mayBeReplacedBy(job, later) &&
        later.add.begin <= by &&
        holdersBefore(queue, later).includes(job),
    )
  )
}

/** How many jobs a redrive has moved. Undefined: that is not known. */
export function countOf(redrive: Call): number | undefined {
  return (redrive.result as Redriven | undefined)?.count
}

/** The calls that may have given the job a new entry in the group, or have ended its delay. */
export function revivalsOf(queue: QueueHistory, job: Job, group: string): Call[] {
  const redrives = queue
    .callsOf('redrive')
    .filter(call => call.group === group && countOf(call) !== 0 && call.end >= job.add.begin)
  return [...redrives, ...(group === WORKERS ? changesOf(queue, job, 'retry') : [])]
}

/** Whether the seek may have taken its group past the job. */
export function mayPass({ timeline }: QueueHistory, seek: Call, job: Job): boolean {
  return (seek.time ?? 0) > timeline.wall(job.add.begin) - CLOCK_MS
}

/** Whether the attempt may have lost its lease within the span, so that its outcome may not count. */
export function mayBeLost(queue: QueueHistory, attempt: Attempt, by: number): boolean {
  const { job, worker, begin } = attempt
  const span = { begin: begin - FRAME_MS, end: by }
  if (queue.timeline.isDisturbed(span) || worker.end <= by) return true
  if (queue.deletionsOf(worker.group).some(call => overlaps(call, span))) return true
  if (by - span.begin >= Math.min(...limitsOf(queue, attempt))) return true
  if (worker.stalls.some(stall => overlaps(stall, span))) return true
  // A replay waits only for the running jobs that have a key.
  if (job.order === '' && queue.seeksOf(worker.group).some(seek => overlaps(seek, span)))
    return true
  // A seek and a new group repeat the number of a delivery. A worker's new call cannot tell its two attempts apart, and
  // neither can an XNACK that was on its way while the job was read again.
  const isCrossed = (other: Attempt): boolean =>
    other.outcome !== 'done' &&
    other.end <= begin &&
    queue.seeksOf(worker.group).some(seek => overlaps(seek, other))
  return job.attempts.some(
    other =>
      other.worker === worker &&
      other.delivery === attempt.delivery &&
      other.begin < begin &&
      other.confirmedAt >= span.begin &&
      (isCrossed(other) || worker.openedAt.some(at => at > other.begin && at <= by)),
  )
}

export function wasSought(queue: QueueHistory, job: Job, by: number): boolean {
  const life = { begin: job.add.begin, end: by }
  return queue
    .seeksOf(WORKERS)
    .some(seek => overlaps(seek, life) || (seek.begin <= by && mayPass(queue, seek, job)))
}

export function mayBeDone(queue: QueueHistory, job: Job, by: number): boolean {
  const isDone = ({ outcome, end }: Attempt): boolean => outcome === 'done' && end <= by
  return attemptsIn(job, WORKERS).some(isDone) || wasSought(queue, job, by)
}

/** Whether the job is certainly unfinished or dead throughout the span. */
export function exists(queue: QueueHistory, job: Job, { begin, end }: Span): boolean {
  const isAdded = job.fate === 'added' && job.add.end < begin
  return isAdded && !mayBeDeleted(queue, job, end) && !mayBeDone(queue, job, end)
}

/** The state that the job certainly has throughout the span, or null. `own` is the call that asks. */
export function stateOf(queue: QueueHistory, job: Job, own: Call): string | null {
  const { timeline } = queue
  if (job.fate !== 'added' || job.add.end >= own.begin) return null
  if (mayBeDeleted(queue, job, own.end) || wasSought(queue, job, own.end)) return null
  const attempts = attemptsIn(job, WORKERS).filter(each => each.begin <= own.end + FRAME_MS)
  const last = attempts.at(-1)
  const since = { begin: last === undefined ? job.add.begin : last.begin, end: own.end }
  const revivals = revivalsOf(queue, job, WORKERS).filter(c => c !== own && overlaps(c, since))
  if (last === undefined) {
    const isEarly = timeline.wall(own.end) < timeline.wall(job.add.begin) + job.delayMs - CLOCK_MS
    return isEarly && !revivals.some(call => call.method === 'retry') ? 'delayed' : null
  }
  if (last.begin >= own.begin || mayBeLost(queue, last, Math.min(last.confirmedAt, own.end)))
    return null
  if (last.end > own.end) return 'running'
  if (last.confirmedAt >= own.begin) return null
  if (last.outcome === 'rejected') return revivals.length === 0 ? 'dead' : null
  return last.outcome === 'done' ? 'done' : null
}
