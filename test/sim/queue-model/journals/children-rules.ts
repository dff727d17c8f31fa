// The rules on children: what their parent is told, that each exists once, and that removals reach them.

import type { ChildResult } from '../../../../src/broker/jobs/journal/cell-messages.ts'
import type { JobInfo } from '../../../../src/broker/jobs/replies.ts'
import type { Violation } from '../history.ts'
import { type Case, casesOf } from './cell-rules.ts'
import {
  finishOf,
  hasOneLife,
  laterBy,
  mayBeDue,
  mayBeGone,
  mayBeRetried,
  mayBeRevived,
  mayDie,
  settledAt,
} from './fates.ts'
import { type Ask, actsOf, type Flow, type FlowHistory } from './history.ts'

/** A node that is cut off may add children after their removal, which is repeated for so long. */
const RECALLS_MS = 61_000

export function* checkChildren(history: FlowHistory): Generator<Violation> {
  for (const each of casesOf(history)) if (each.ask.answer === 'children') yield* checkAnswer(each)
  for (const flow of history.isMixed ? [] : history.all) {
    yield* checkOnce(history, flow)
    yield* checkRecall(history, flow)
  }
}

function shown({ outcomes }: Ask): string {
  return outcomes.map(({ id, state, result }) => `${id} ${state} ${result}`).join()
}

function* checkAnswer(each: Case): Generator<Violation> {
  const { history, flow, item, ask, all, broke } = each
  const { outcomes } = ask
  const hasFailure = outcomes.some(({ state }) => state !== 'done')
  if (outcomes.length !== item.children.length || hasFailure !== (ask.text !== ''))
    yield broke('a parent gets the outcome of each child', `with ${shown(ask)}`)
  else
    for (const [i, outcome] of outcomes.entries()) {
      history.timeline.count(`children ${outcome.state}`)
      const flaw = flawOf(each, item.children[i] as Flow, outcome)
      if (flaw !== null)
        yield broke('a parent goes on with the true outcomes of its children', `but ${flaw}`)
    }
  const earlier = all.findLast(other => other.answer === 'children' && other.end < ask.begin)
  if (earlier === undefined || !hasOneLife(history, flow, ask.end)) return
  if (earlier.run.entry === ask.run.entry && shown(earlier) !== shown(ask))
    yield broke('the outcomes of children change only by a retry', `after ${shown(earlier)}`)
  const isRetry = earlier.run.entry !== ask.run.entry && earlier.run.begin < ask.run.begin
  if (!isRetry || history.timeline.hasFault({ begin: ask.run.begin, end: ask.end })) return
  if (earlier.text !== '') history.timeline.count('retries of failed children')
  for (const [i, before] of earlier.outcomes.entries()) {
    const [child, now] = [item.children[i] as Flow, outcomes[i]]
    const diesAgain = child.runs.some(
      ({ outcome, confirmedAt }) => outcome === 'rejected' && confirmedAt > earlier.end,
    )
    if (before.state === 'done' && `${before.result}` !== `${now?.result}`)
      yield broke('a retry repeats only what has failed', `but ${child.name} was done before`)
    if (now?.state === 'dead' && history.maxDeliveries === 0 && !diesAgain)
      yield broke('a retry repeats what has failed', `but ${child.name} has not run again`)
  }
}

/** @returns why the child cannot have ended like this, or null */
function flawOf({ history, ask, all }: Case, child: Flow, outcome: ChildResult): string | null {
  const { id, state, result, error } = outcome
  const runs = child.runs.filter(run => run.id === id && run.end <= ask.end)
  const source = runs.find(run => run.outcome === 'done' && `"${run.text}"` === `${result}`)
  if (state === 'done' && source === undefined) return `${child.name} has not returned ${result}`
  if (history.isMixed) return null
  const { timeline, maxDeliveries } = history
  const finish = finishOf(history, child, id)
  const later = child.runs.find(run => run.id === id && timeline.leasedFrom(run.begin) > ask.end)
  const hasEnded =
    later === undefined ||
    mayBeGone(history, child, later.begin) ||
    (state !== 'done' && mayBeRetried(history, child, later.begin))
  if (!hasEnded) return `${later.text} ran afterwards`
  if (state === 'done') {
    const isOther = finish !== undefined && finish !== source && hasOneLife(history, child, ask.end)
    return isOther ? `${finish.text} has finished that child` : null
  }
  const isTrue = {
    dead: maxDeliveries > 0 || runs.some(run => run.outcome === 'rejected' && run.text === error),
    timeout: all.some(each => mayBeDue(timeline, each, ask.end)),
    removed: mayBeGone(history, child, ask.end),
    lost: mayBeGone(history, child, ask.end),
  }[state]
  return isTrue ? null : `nothing has made ${child.name} ${state} (${error})`
}

/** A second copy of a job shows as another id, as another entry, or as a run after the job was done. */
function* checkOnce(history: FlowHistory, flow: Flow): Generator<Violation> {
  const { timeline } = history
  const [first] = flow.runs
  for (const run of flow.runs) {
    const at = run.begin
    if (first === undefined || !hasOneLife(history, flow, at)) return
    const finish = finishOf(history, flow, run.id)
    const broke = (what: string): Violation => {
      return { at, rule: 'each job exists once', text: `${run.text} ${what}` }
    }
    if (run.id !== first.id) yield broke(`has another id than ${first.text}`)
    if (run.entry !== first.entry && !mayBeRetried(history, flow, at))
      yield broke(`has another entry than ${first.text}`)
    if (finish !== undefined && finish.confirmedAt < timeline.leasedFrom(at))
      yield broke(`ran after ${finish.text} was done`)
  }
}

/** From when on the unfinished children of this job are being removed. It holds only of a job with one life. */
function removedAt(history: FlowHistory, flow: Flow): number {
  const removals = actsOf(flow, 'remove').filter(
    ({ call }) =>
      call.result === true &&
      (flow.parent === null || flow.runs.every(({ begin }) => begin < call.begin)),
  )
  // A dead child stays, and so do its own children.
  const recalled = mayDie(history, flow) ? Infinity : recalledAt(history, flow)
  return Math.min(recalled, ...removals.map(({ call }) => call.end))
}

/** From when on this child is being removed, because its parent was removed or has got the timeout. */
function recalledAt(history: FlowHistory, flow: Flow): number {
  const { parent } = flow
  const { timeline } = history
  if (parent === null || flow.ids.size > 1 || parent.flow.ids.size > 1) return Infinity
  if (mayBeRevived(history, flow, Infinity)) return Infinity
  const { asks } = parent.item
  const isRepeated = mayBeRetried(history, parent.flow, Infinity)
  const timeout = asks.find(({ outcomes }) => outcomes[parent.index]?.state === 'timeout')
  const at = Math.min(removedAt(history, parent.flow), (!isRepeated && timeout?.end) || Infinity)
  const isCutOff = asks.some(({ run }) => timeline.hasFault(run))
  return isCutOff && at !== Infinity ? laterBy(timeline, settledAt(timeline, at), RECALLS_MS) : at
}

function* checkRecall(history: FlowHistory, flow: Flow): Generator<Violation> {
  const { timeline } = history
  const rule = 'a removal or a timeout leaves no unfinished descendant'
  const goneAt = settledAt(timeline, recalledAt(history, flow))
  for (const { begin, text } of flow.runs)
    if (timeline.leasedFrom(begin) > goneAt) yield { at: begin, rule, text: `${text} ran` }
  for (const { call } of actsOf(flow, 'get')) {
    if (!call.isAcked || call.begin < goneAt) continue
    const state = (call.result as JobInfo | null)?.state ?? 'gone'
    if (state === 'gone')
      timeline.count(flow.parent?.flow.parent ? 'grandchildren recalled' : 'children recalled')
    else if (state !== 'done' && state !== 'dead')
      yield { at: call.end, rule, text: `${flow.name} is ${state}` }
  }
}
