// The rules on dead jobs: a redrive gives each of them one new entry (docs/retries.md, "Retry dead jobs").

import { countOf, mayBeDeleted, mayBeLost, mayBeSuperseded, revivalsOf } from './fates.ts'
import {
  attemptsIn,
  type Call,
  compareEntries,
  type Job,
  overlaps,
  type QueueHistory,
  type Span,
  type Violation,
  WORKERS,
} from './history.ts'

/** A redrive without pages moves this many jobs. */
const COUNT_DEFAULT = 100

/** All pages of a redrive count as one call. */
function wholeOf(call: Call): Span {
  return call.paging ?? call
}

/** Whether the job is dead in the group when the redrive begins, and no other call can change that until it ends. */
function isLeftTo(queue: QueueHistory, redrive: Span, job: Job, group: string): boolean {
  const last = attemptsIn(job, group).findLast(({ begin }) => begin < redrive.begin)
  if (last?.outcome !== 'rejected' || last.confirmedAt >= redrive.begin) return false
  const since = { begin: last.begin, end: redrive.end }
  const others = [...revivalsOf(queue, job, group), ...queue.deletionsOf(group)]
  return (
    !mayBeLost(queue, last, last.confirmedAt) &&
    !mayBeDeleted(queue, job, redrive.end) &&
    !mayBeSuperseded(queue, job, redrive.end) &&
    !queue.seeksOf(group).some(seek => seek.begin <= redrive.end) &&
    !others.some(call => wholeOf(call) !== redrive && overlaps(call, since))
  )
}

function* checkReach(queue: QueueHistory): Generator<Violation> {
  for (const [redrive, pages] of Map.groupBy(queue.callsOf('redrive'), wholeOf)) {
    const [{ group = WORKERS, paging, isAcked }] = pages as [Call]
    if (!(paging?.isAcked ?? isAcked)) continue
    const count = pages.reduce((sum, page) => sum + (countOf(page) ?? 0), 0)
    const dead = queue.jobs.filter(job => isLeftTo(queue, redrive, job, group))
    if (dead.length > 1 && pages.length > 1) queue.timeline.count('redrives of several pages')
    if (count >= Math.min(dead.length, paging === undefined ? COUNT_DEFAULT : Infinity)) continue
    const text = `it has moved ${count} in ${group}, but the jobs ${dead.map(job => job.number)} were dead`
    yield { at: redrive.end, rule: 'a redrive reaches every dead job', text }
  }
}

/** Each further entry of a job needs a retry or a redrive of its own. */
function* checkEntries(queue: QueueHistory, job: Job, group: string): Generator<Violation> {
  const attempts = attemptsIn(job, group)
  const firsts = attempts
    .filter(({ entry }, i) => attempts.findIndex(each => each.entry === entry) === i)
    .sort((a, b) => compareEntries(a.entry, b.entry))
  if (firsts.length < 2) return
  const revivals = revivalsOf(queue, job, group)
  const unused = new Set(revivals.map(wholeOf))
  const resets = [...queue.seeksOf(group), ...queue.deletionsOf(group)]
  for (const [i, { begin: at, entry }] of firsts.entries()) {
    const before = firsts[i - 1]
    if (before === undefined) continue
    // A replay can give a job several dead letters.
    const isReplayed = resets.some(call => call.begin <= Math.max(at, before.begin))
    if (isReplayed && revivals.some(call => call.begin <= at)) return
    const span = { begin: queue.timeline.leasedFrom(before.begin), end: at }
    const [cause] = [...unused].filter(each => overlaps(each, span)).sort((a, b) => a.end - b.end)
    if (cause === undefined) {
      const text = `job ${job.number} began in ${group} as ${entry}, after it was ${before.entry}`
      yield { at, rule: 'a retry or a redrive returns a job once', text }
      return
    }
    unused.delete(cause)
    const diesAgain = attempts.some(
      each => each.entry === entry && each.outcome === 'rejected' && each.confirmedAt < cause.end,
    )
    if (diesAgain) queue.timeline.count('deaths during a redrive')
  }
}

export function* checkRedrives(queue: QueueHistory): Generator<Violation> {
  yield* checkReach(queue)
  for (const job of queue.jobs) {
    // A repeated add may meet another stream than its first try.
    if (job.add.tries > 1 && queue.mayChangeShape(job.add)) continue
    for (const group of new Set(job.attempts.map(({ worker }) => worker.group)))
      yield* checkEntries(queue, job, group)
  }
}
