// What may have happened to a job, and what certainly has. A rule demands only what holds in every possible order.

import { EPOCH_MS } from '../../host.ts'
import { DAY_MS, overlaps, type Timeline } from '../history.ts'
import { type Ask, actsOf, type Flow, type FlowHistory, type Run } from './history.ts'

/** Letters arrive, and postponed jobs come back, within so much time without a fault. */
export const SETTLE_MS = 2_500
/** The clocks of a shard and of the timeline differ by less. */
const SKEW_MS = 10

/** The end of the first time without faults and jumps that follows `at` and is long enough. */
export function settledAt({ faults, jumps }: Timeline, at: number): number {
  for (let begin = at; ;) {
    const span = { begin, end: begin + SETTLE_MS }
    const next = [...faults, ...jumps].find(each => each.end > begin && overlaps(each, span))
    if (next === undefined || begin === Infinity) return span.end
    begin = next.end
  }
}

/** When the clocks have certainly gone on by `ms` since `from`. */
export function laterBy(timeline: Timeline, from: number, ms: number): number {
  let at = timeline.wall(from) + ms + SKEW_MS - EPOCH_MS
  for (const jump of timeline.jumps) {
    if (at <= jump.begin) break
    at = Math.max(at - jump.ms, jump.end)
  }
  return at
}

/** Whether the deadline that this request may have set can have come by `at`. A shard may notice a jump late. */
export function mayBeDue(timeline: Timeline, { begin, ms }: Ask, at: number): boolean {
  const jump = timeline.jumps.find(each => overlaps(each, { begin, end: begin }))
  const from = timeline.wall(jump === undefined ? begin : jump.begin - 1)
  return ms !== undefined && begin <= at && from + ms <= timeline.wall(at) + SKEW_MS
}

/** Whether the outcome of the run has certainly taken effect, unless its job was removed. */
export function counts({ timeline }: FlowHistory, run: Run): boolean {
  const span = { begin: timeline.leasedFrom(run.begin), end: run.confirmedAt }
  return run.confirmedAt !== Infinity && !run.isShaken && !timeline.isDisturbed(span)
}

export function mayDie({ maxDeliveries }: FlowHistory, { runs }: Flow): boolean {
  return maxDeliveries > 0 || runs.some(({ outcome }) => outcome === 'rejected')
}

/** Whether a call on the job itself may have brought it back from its death by `at`. */
export function mayBeRevived(history: FlowHistory, flow: Flow, at: number): boolean {
  const redrives = history.sweeping.filter(
    ({ queue, call }) => queue === flow.queue && call.method === 'redrive',
  )
  const isPossible = ({ call }): boolean => call.begin <= at && call.result !== false
  return mayDie(history, flow) && [...actsOf(flow, 'retry'), ...redrives].some(isPossible)
}

/** Like `mayBeRevived`, but the retry of an ancestor counts too. */
export function mayBeRetried(history: FlowHistory, flow: Flow, at: number): boolean {
  const parent = flow.parent?.flow
  return mayBeRevived(history, flow, at) || (!!parent && mayBeRetried(history, parent, at))
}

/** Whether the job may have been removed or lost by `at`. A child may then be added again, with an empty journal. */
export function mayBeGone(history: FlowHistory, flow: Flow, at: number): boolean {
  const { timeline } = history
  const { parent } = flow
  const deletions = history.sweeping.filter(
    ({ queue, call }) => queue === flow.queue && call.method === 'delete',
  )
  const calls = [...actsOf(flow, 'remove', 'cancel'), ...deletions].map(({ call }) => call)
  if (calls.some(({ begin, result, tries }) => begin <= at && (result !== false || tries > 1)))
    return true
  if (parent === null) return false
  // The record of a child that is done lasts a day. Its letter may be under way when the clocks jump, or may come when
  // the parent has taken an earlier death as the outcome.
  const isForgotten = ({ outcome, end }: Run): boolean => {
    const until = mayBeRevived(history, flow, end) ? at : Math.min(at, settledAt(timeline, end))
    return outcome === 'done' && timeline.wall(until) - timeline.wall(end - SETTLE_MS) >= DAY_MS
  }
  return (
    flow.runs.some(isForgotten) ||
    parent.item.asks.some(ask => mayBeDue(timeline, ask, at)) ||
    mayBeGone(history, parent.flow, at)
  )
}

/** Whether the job has had only one journal under each of its ids until `at`. */
export function hasOneLife(history: FlowHistory, flow: Flow, at: number): boolean {
  return !history.isMixed && (flow.parent === null || !mayBeGone(history, flow, at))
}

/** The run that has certainly finished the job with this id. */
export function finishOf(history: FlowHistory, flow: Flow, id: string): Run | undefined {
  return flow.runs.find(
    run =>
      run.id === id &&
      run.outcome === 'done' &&
      counts(history, run) &&
      !mayBeGone(history, flow, run.confirmedAt),
  )
}
