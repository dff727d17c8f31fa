// The rules on `unique` and `replace` (docs/results.md). Both go by the state of the newest job with the id.

import {
  certainChangesOf,
  exists,
  holdersBefore,
  mayBeReplacedBy,
  stateOf,
  wasSought,
} from './fates.ts'
import {
  attemptsIn,
  type Call,
  FRAME_MS,
  type Job,
  overlaps,
  type QueueHistory,
  type Violation,
  WORKERS,
} from './history.ts'

/** No job can use up its attempts in this time without a worker's knowledge. */
const UNSEEN_DEATH_MS = 200

/** Whether the job is certainly delayed, waiting or running throughout the call. */
function isUnfinished(queue: QueueHistory, job: Job, call: Call): boolean {
  const state = stateOf(queue, job, call)
  if (state !== null) return state === 'delayed' || state === 'running'
  const life = { begin: job.add.begin, end: call.end + FRAME_MS }
  const isYoung = life.end - life.begin < UNSEEN_DEATH_MS && !queue.timeline.isDisturbed(life)
  const isServed = queue.workers.some(each => each.group === WORKERS && each.begin <= life.end)
  const hasRun = attemptsIn(job, WORKERS).some(attempt => overlaps(attempt, life))
  return exists(queue, job, call) && !hasRun && (isYoung || !isServed)
}

/** Whether the job is certainly done, dead or gone throughout the call. */
function isFinished(queue: QueueHistory, job: Job, call: Call): boolean {
  if (wasSought(queue, job, call.end)) return false
  const deletions = queue.callsOf('delete').filter(each => each.isAcked && each.begin > job.add.end)
  const ends = [...deletions, ...certainChangesOf(queue, job, 'remove', 'cancel')]
  const state = stateOf(queue, job, call)
  return state === 'done' || state === 'dead' || ends.some(({ end }) => end < call.begin)
}

function faultOfUnique(queue: QueueHistory, job: Job, holders: readonly Job[]): string | null {
  const { add, fate } = job
  const isTaken = holders.length > 0 && holders.every(each => isUnfinished(queue, each, add))
  const isFree = holders.every(each => isFinished(queue, each, add))
  if (isTaken) queue.timeline.count('unique adds of an unfinished id')
  if (isFree && holders.length > 0) queue.timeline.count('unique adds of a finished id')
  if (fate === 'added')
    return isTaken ? `was added, but job ${holders[0]?.number} is unfinished` : null
  return isFree ? 'is a duplicate, but no job with its id is unfinished' : null
}

function faultOfReplace(queue: QueueHistory, job: Job, holders: readonly Job[]): string | null {
  if (job.fate === 'duplicate') return 'is a duplicate'
  if (job.hasReplaced) {
    queue.timeline.count('jobs replaced')
    const isReplaced = (each: Job): boolean =>
      mayBeReplacedBy(each, job) && (each.attempts.length === 0 || each.add.tries > 1)
    return holders.some(isReplaced)
      ? null
      : 'has replaced a job, but none is delayed and never runs'
  }
  const isDelayed = (each: Job): boolean => stateOf(queue, each, job.add) === 'delayed'
  if (holders.length === 0) return null
  queue.timeline.count('replacements that came too late')
  return holders.every(isDelayed) ? `has not replaced job ${holders[0]?.number}` : null
}

export function* checkOptions(queue: QueueHistory): Generator<Violation> {
  for (const job of queue.jobs) {
    const { option, fate, add, number } = job
    if (option === null || add.tries > 1 || (fate !== 'added' && fate !== 'duplicate')) continue
    const holders = holdersBefore(queue, job)
    // The list of partitions may appear between two adds, which then meet different tables.
    if (holders.some(each => queue.mayGetPartitions({ begin: each.add.begin, end: add.end })))
      continue
    const fault = (option === 'unique' ? faultOfUnique : faultOfReplace)(queue, job, holders)
    if (fault === null) continue
    const rule = `${option} goes by the state of the newest job with the id`
    yield { at: add.end, rule, text: `job ${number} ${fault}` }
  }
}
