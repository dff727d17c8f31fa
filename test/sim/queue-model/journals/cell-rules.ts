// The rules on steps, sleeps and signals.

import { overlaps, type Violation } from '../history.ts'
import { hasOneLife, laterBy, mayBeDue, mayBeGone, mayBeRetried } from './fates.ts'
import { type Ask, actsOf, type Flow, type FlowHistory, type Item, itemOf } from './history.ts'

type Broke = (rule: string, what: string) => Violation

/** One answered request, with the others for the same cell. */
export type Case = {
  readonly history: FlowHistory
  readonly flow: Flow
  readonly item: Item
  readonly ask: Ask
  readonly all: readonly Ask[]
  readonly broke: Broke
}

export function* casesOf(history: FlowHistory): Generator<Case> {
  for (const flow of history.all)
    for (const item of flow.stages.flat())
      for (const ask of item.asks.filter(({ answer }) => answer !== null)) {
        const all = item.asks.filter(({ run, begin }) => run.id === ask.run.id && begin <= ask.end)
        const broke: Broke = (rule, what) => {
          const text = `${ask.run.text} got ${ask.answer} ${ask.text} for ${item.name}, ${what}`
          return { at: ask.end, rule, text }
        }
        yield { history, flow, item, ask, all, broke }
      }
}

export function* checkCells(history: FlowHistory): Generator<Violation> {
  for (const each of casesOf(history)) {
    const { flow, item, ask, broke } = each
    const isDeleted = history.sweeping.some(
      ({ queue, call }) => queue === item.queue && call.method === 'delete' && overlaps(call, ask),
    )
    if (ask.answer === 'refusal' && !isDeleted)
      yield broke('a valid request is not refused for good', 'and nothing was wrong with it')
    if (item.kind === 'step') yield* checkStep(each)
    if (item.kind === 'signal') yield* checkWait(each)
    if (['sleep', 'signal'].includes(item.kind) && hasOneLife(history, flow, ask.end))
      yield* checkDeadline(each)
  }
  for (const flow of history.isMixed ? [] : history.all) {
    yield* checkSignals(history, flow)
    if (flow.parent === null && flow.order !== '') yield* checkOrder(history, flow)
  }
}

function* checkStep({ history, flow, ask, all, broke }: Case): Generator<Violation> {
  const { timeline } = history
  const source = all.find(({ sent }) => sent === ask.text)
  if (ask.answer === 'value' && source === undefined)
    yield broke('a step returns a result of its function', 'which no run has sent')
  if (!hasOneLife(history, flow, ask.end)) return
  const seen = all.find(each => each.answer === 'value' && each !== ask && each.end <= ask.end)
  if (seen !== undefined && ask.answer === 'value') timeline.count('steps replayed')
  if (seen !== undefined && ask.answer === 'value' && seen.text !== ask.text)
    yield broke('the result of a step never changes', `but ${seen.run.text} got ${seen.text}`)
  if (seen !== undefined && ask.answer === 'empty' && seen.end < ask.begin)
    yield broke('a stored step never runs again', `but ${seen.run.text} got ${seen.text}`)
  const successorOf = ({ run: { id, entry, delivery }, begin }: Ask) =>
    flow.runs.find(
      run => run.id === id && run.entry === entry && run.delivery > delivery && run.begin < begin,
    )
  if (ask.sent !== undefined && successorOf(ask)) timeline.count('late results of steps')
  const successor = ask.answer === 'value' && source && successorOf(source)
  if (successor)
    yield broke('only the lease lets a step be stored', `which was sent after ${successor.text}`)
}

function* checkDeadline({ history, ask, all, broke }: Case): Generator<Violation> {
  const { timeline } = history
  if (ask.answer === 'empty' && !all.some(each => mayBeDue(timeline, each, ask.end)))
    yield broke('no sleep or wait ends early', 'before its deadline')
  if (ask.answer === 'empty') timeline.count('deadlines reached')
  if (ask.answer !== 'park' || timeline.isDisturbed(ask)) return
  const ended = all.find(
    ({ answer, end }) => ['empty', 'value'].includes(`${answer}`) && end < ask.begin,
  )
  if (ended !== undefined) yield broke('a filled cell answers at once', `after ${ended.run.text}`)
  else if (dueAt(history, all) < ask.begin)
    yield broke('a deadline is fixed when its cell is opened', 'after its deadline')
}

/** When the deadline of a cell has certainly come. Under a fault, a job may park without its cell being made. */
export function dueAt({ timeline }: FlowHistory, asks: readonly Ask[]): number {
  const opened = asks.find(ask => ask.answer === 'park' && !timeline.hasFault(ask))
  if (opened === undefined || asks.some(({ ms, begin }) => ms === undefined && begin <= opened.end))
    return Infinity
  return laterBy(timeline, opened.end, opened.ms as number)
}

function* checkWait({ history, flow, item, ask, all, broke }: Case): Generator<Violation> {
  const signals = flow.acts.filter(
    ({ id, signal }) => id === ask.run.id && signal?.name === item.name,
  )
  const source = signals.find(
    ({ signal, call }) => signal?.value === ask.text && call.begin < ask.end,
  )
  if (ask.answer === 'value' && source === undefined)
    yield broke('a wait returns a signal of its job', 'which nobody has sent')
  if (!hasOneLife(history, flow, ask.end)) return
  const rule = 'an accepted signal is what its wait returns'
  const accepted = signals.find(({ call }) => call.result === 'accepted' && call.begin < ask.end)
  const told = source?.call.result
  if (ask.answer === 'value' && (told === 'late' || told === 'duplicate'))
    yield broke(rule, `whose sender was told ${told}`)
  if (ask.answer === 'value' && all.some(({ answer }) => answer === 'empty'))
    yield broke('a timeout fills its cell', 'and another run got the timeout')
  if (accepted === undefined) return
  const isMissed = accepted.call.end < ask.begin && !history.timeline.hasFault(ask)
  const isWrong = { value: source !== accepted, empty: true, park: isMissed }[`${ask.answer}`]
  if (isWrong) yield broke(rule, `but ${accepted.signal?.value} was accepted`)
  if (ask.answer === 'value') history.timeline.count('signals returned')
}

function* checkSignals(history: FlowHistory, flow: Flow): Generator<Violation> {
  const { timeline } = history
  const signals = actsOf(flow, 'signal')
  for (const { call, id, signal } of signals) {
    const { end: at, result } = call
    if (at === Infinity || mayBeGone(history, flow, at)) continue
    const text = `the signal ${signal?.name}=${signal?.value} to ${flow.name} got ${result ?? call.error?.text}`
    const broke = (rule: string): Violation => ({ at, rule, text })
    const runs = flow.runs.filter(run => run.id === id)
    const rivals = signals.filter(
      other => other.call !== call && other.id === id && other.signal?.name === signal?.name,
    )
    const asks = itemOf(flow, signal?.name ?? '')?.asks ?? []
    const isThere = flow.parent === null || runs.some(({ begin }) => begin < call.begin)
    const mayBeDone = runs.some(({ outcome, end }) => outcome === 'done' && end <= at)
    if (typeof result === 'string') timeline.count(`signals ${result}`)
    if (result === 'accepted' && rivals.some(r => r.call.result === result && r.call.end <= at))
      yield broke('only one signal of a name is accepted')
    if (result === 'duplicate' && !rivals.some(other => other.call.begin <= at))
      yield broke('the first signal of a name is no duplicate')
    if (result === 'late' && !asks.some(ask => mayBeDue(timeline, ask, at)))
      yield broke('a signal is late only after the timeout')
    if (!call.isAcked && isThere && !mayBeDone && !timeline.hasFault(call))
      yield broke('an unfinished job takes signals')
  }
}

function* checkOrder(history: FlowHistory, flow: Flow): Generator<Violation> {
  const { timeline } = history
  const [first, last] = [flow.runs[0], flow.runs.at(-1)]
  if (first === undefined || last === undefined || mayBeRetried(history, flow, last.begin)) return
  const span = { begin: first.begin, end: timeline.leasedFrom(last.begin) }
  const isAlike = ({ queue, tenant, order }: Flow): boolean =>
    queue === flow.queue && tenant === flow.tenant && order === flow.order
  for (const other of history.all.filter(each => each !== flow && isAlike(each)))
    for (const { begin, text } of other.runs)
      if (span.begin < timeline.leasedFrom(begin) && begin < span.end)
        yield {
          at: last.begin,
          rule: 'a parked job keeps its order',
          text: `${text} ran between ${first.text} and ${last.text}`,
        }
}
