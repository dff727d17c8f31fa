// The rules on what `get` shows. Above all, a job must not stay parked for what it has got.
//
// A parent's own lookups would hide a lost letter or a missed wake-up from a check that the job ends at all.

import type { CellInfo, JobInfo } from '../../../../src/broker/jobs/replies.ts'
import type { Violation } from '../history.ts'
import { dueAt } from './cell-rules.ts'
import {
  counts,
  finishOf,
  laterBy,
  mayBeGone,
  mayBeRetried,
  SETTLE_MS,
  settledAt,
} from './fates.ts'
import { type Act, actsOf, type Flow, type FlowHistory, type Item, itemOf } from './history.ts'

const LOOK_MS_MAX = 3_600_000

export function* checkParking(history: FlowHistory): Generator<Violation> {
  for (const flow of history.isMixed ? [] : history.all)
    for (const act of actsOf(flow, 'get')) {
      const { call } = act
      if (!call.isAcked || history.timeline.isDisturbed(call) || mayBeGone(history, flow, call.end))
        continue
      for (const [rule, what] of flawsOf(history, flow, act))
        yield { at: call.end, rule, text: `${flow.name} ${what}` }
    }
}

function* flawsOf(history: FlowHistory, flow: Flow, act: Act): Generator<[string, string]> {
  const { timeline } = history
  const { call, id } = act
  const job = call.result as JobInfo | null
  const runs = flow.runs.filter(run => run.id === id && run.begin <= call.end)
  const isThere = flow.parent === null || runs.some(({ begin }) => begin < call.begin)
  if (job === null || job.state === 'done') {
    if (isThere && !runs.some(({ outcome }) => outcome === 'done'))
      yield ['an unfinished job is found', `is ${job?.state ?? 'unknown'}`]
    return
  }
  for (const cell of job.cells) yield* flawsOfCell(history, flow, act, cell)
  const last = runs.at(-1)
  if (job.state !== 'delayed' || job.waitsFor === '' || last === undefined) return
  timeline.count('parked jobs seen')
  const isLast = last.outcome === 'parked' && counts(history, last) && last.confirmedAt < call.begin
  for (const name of isLast ? last.parkedFor : [job.waitsFor]) {
    const cell = job.cells.find(each => each.name === name)
    const at = completeAt(history, flow, id, itemOf(flow, name) as Item, cell)
    if (settledAt(timeline, at) < call.begin)
      yield ['a job is parked only until its cell is complete', `still waits for ${name}`]
  }
  const parkedAt = Math.max(...runs.map(run => Math.min(run.confirmedAt, run.end + SETTLE_MS)))
  const looksAt = settledAt(timeline, laterBy(timeline, parkedAt, LOOK_MS_MAX))
  if (itemOf(flow, job.waitsFor)?.kind === 'children' && looksAt < call.begin)
    yield ['a parent looks for its children each hour', `has not run since ${last.text}`]
}

/** Under a fault, only the record of a job tells whether an outcome has counted. */
function doneAt(history: FlowHistory, flow: Flow, id: string): number {
  const { timeline } = history
  const record = actsOf(flow, 'get')
    .map(act => (act.id === id ? (act.call.result as JobInfo | null) : null))
    .find(job => job?.state === 'done')
  if (record) return laterBy(timeline, 0, record.endedAt - timeline.wall(0))
  return finishOf(history, flow, id)?.confirmedAt ?? Infinity
}

/** When each child of the cell was certainly done, and its letter written. */
function reportsOf(history: FlowHistory, flow: Flow, { name, children }: CellInfo): number[] {
  // A cell that has failed takes no letter until its parent asks for it again.
  const takesLetters = !mayBeRetried(history, flow, Infinity)
  return (itemOf(flow, name) as Item).children.map((child, i) => {
    const at = takesLetters ? doneAt(history, child, `${children?.idPrefix}${i}`) : Infinity
    return mayBeGone(history, child, settledAt(history.timeline, at)) ? Infinity : at
  })
}

function completeAt(
  history: FlowHistory,
  flow: Flow,
  id: string,
  item: Item,
  cell: CellInfo | undefined,
): number {
  if (item.kind === 'step' || cell === undefined) return Infinity
  const asks = item.asks.filter(({ run }) => run.id === id)
  const isReopened = item.kind === 'children' && mayBeRetried(history, flow, Infinity)
  const signals = flow.acts.filter(
    act => act.id === id && act.signal?.name === item.name && act.call.result === 'accepted',
  )
  return Math.min(
    isReopened ? Infinity : dueAt(history, asks),
    item.kind === 'children' ? Math.max(0, ...reportsOf(history, flow, cell)) : Infinity,
    ...signals.map(({ call }) => call.end),
  )
}

function* flawsOfCell(
  history: FlowHistory,
  flow: Flow,
  { call, id }: Act,
  cell: CellInfo,
): Generator<[string, string]> {
  const item = itemOf(flow, cell.name)
  const seen = item?.asks.find(
    ({ run, answer, end }) => run.id === id && answer === 'value' && end < call.begin,
  )
  if (item?.kind !== cell.kind || (seen !== undefined && seen.text !== `${cell.value}`))
    yield ['get shows the cells of its job', `has the ${cell.kind} ${cell.name}=${cell.value}`]
  if (item === undefined || cell.children === undefined) return
  const { done } = cell.children
  const most = item.children.filter(({ runs }) =>
    runs.some(({ outcome, end }) => outcome === 'done' && end <= call.end),
  ).length
  const least = reportsOf(history, flow, cell).filter(
    at => settledAt(history.timeline, at) < call.begin,
  ).length
  if (done > most) yield ['each child counts once', `has ${done} done in ${cell.name}, not ${most}`]
  if (cell.state !== 'waiting' || least === 0) return
  history.timeline.count('letters seen')
  if (done < least) yield ['every letter arrives', `has ${done} done in ${cell.name}, not ${least}`]
}
