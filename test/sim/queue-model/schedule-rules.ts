// The rules on schedules (docs/schedules.md). A name has one schedule, which each add replaces.

import type { JobList } from '../../../src/broker/jobs/job-service.ts'
import { CLOCK_MS, countOf } from './fates.ts'
import {
  type Call,
  overlaps,
  parseEntry,
  type QueueHistory,
  type Schedule,
  type Span,
  type Violation,
  WORKERS,
} from './history.ts'
import { valuesIn, type Write, writeOf } from './settings-rules.ts'

/** A leader may notice this late that the clocks have made a run due. */
const NOTICE_MS = 1_000

/** Each write has a schedule as its value, or null if it removes the name. */
function writesOf(queue: QueueHistory, name: string): (Write & { readonly call: Call })[] {
  const removals = queue.callsOf('removeSchedule').filter(call => call.schedule === name)
  return [
    ...queue.schedules.filter(each => each.name === name).map(each => [each.add, each] as const),
    ...[...removals, ...queue.callsOf('delete')].map(call => [call, null] as const),
  ].map(([call, value]) => ({ ...writeOf(call, value), call }))
}

/** What the name may have within the span, apart from what the call `own` does. */
function schedulesIn(queue: QueueHistory, name: string, span: Span): (Schedule | null)[] {
  const writes = writesOf(queue, name).filter(({ call }) => call !== span)
  return valuesIn(span, null, writes) as (Schedule | null)[]
}

/** Whether no call changes the name within the span, and no failed one can have left it half changed. */
function isSettled(queue: QueueHistory, name: string, span: Span): boolean {
  const writes = writesOf(queue, name).filter(({ call }) => call !== span && call.begin <= span.end)
  const isMended = ({ end }: Span): boolean => writes.some(each => each.isAcked && each.begin > end)
  return writes.every(write => write.end < span.begin && (write.isAcked || isMended(write)))
}

/** @returns what is wrong with the part of a list that has this name */
function faultOfList(queue: QueueHistory, call: Call, name: string): string | null {
  const listed = (call.result as JobList).jobs.filter(job => job.schedule === name)
  const possible = schedulesIn(queue, name, call)
  const stranger = listed.find(
    ({ data, rule, order }) =>
      !possible.some(
        each => each?.data === `${data}` && each.rule === rule && each.order === order,
      ),
  )
  if (stranger !== undefined) return `${name} is listed with ${stranger.data}, which is outdated`
  if (!isSettled(queue, name, call)) return null
  if (listed.length > 1) return `${name} is listed ${listed.length} times`
  if (possible.includes(null)) return null
  const partitions = queue.schedules
    .filter(each => each.name === name && each.add.isAcked && each.add.end < call.begin)
    .map(({ add }) => parseEntry((add.result as [{ entry: string }])[0].entry).partition)
  queue.timeline.count(
    new Set(partitions).size > 1
      ? 'schedules listed after a change of partition'
      : 'schedules listed',
  )
  return listed.length === 0 ? `${name} is not listed` : null
}

function faultOfRemoval(queue: QueueHistory, call: Call): string | null {
  const { schedule: name = '', result } = call
  if (call.tries > 1 || !isSettled(queue, name, call)) return null
  const possible = schedulesIn(queue, name, call)
  if (!possible.includes(null)) queue.timeline.count('schedules removed')
  return possible.some(each => (each !== null) === result)
    ? null
    : `removing ${name} gave ${result}`
}

/** The entries that the schedule itself has added, oldest first. A redrive gives a dead job a later one. */
function arrivalsOf(queue: QueueHistory, { runs }: Schedule): string[] {
  const redrives = queue.callsOf('redrive').filter(call => countOf(call) !== 0)
  return [...runs.keys()]
    .filter(entry => !redrives.some(call => isWithin(queue, parseEntry(entry).ms, call)))
    .sort((a, b) => parseEntry(a).ms - parseEntry(b).ms)
}

/** Whether the cluster's clocks may have shown `wallMs` within the span. */
function isWithin({ timeline }: QueueHistory, wallMs: number, { begin, end }: Span): boolean {
  const jump = timeline.jumps.find(each => overlaps(each, { begin, end: begin }))
  const from = timeline.wall(jump === undefined ? begin : jump.begin - 1)
  return from - CLOCK_MS <= wallMs && wallMs <= timeline.wall(end) + CLOCK_MS
}

function* checkRuns(queue: QueueHistory, schedule: Schedule): Generator<Violation> {
  const { timeline } = queue
  const { data, name, add, order, periodMs, runs } = schedule
  const ends = writesOf(queue, name).filter(write => write.isAcked && write.begin > add.end)
  const endedAt = timeline.wall(Math.min(...ends.map(write => write.end)))
  if (endedAt + periodMs + CLOCK_MS < timeline.wall(timeline.now)) timeline.count('schedules ended')
  // After a run that was held up, the next one comes at its usual time.
  const delays = [...timeline.faults, ...timeline.jumps, ...timeline.moves].map(
    ({ begin, end }) => ({ begin, end: end + NOTICE_MS }),
  )
  let last: number | null = null
  for (const entry of arrivalsOf(queue, schedule)) {
    const { ms } = parseEntry(entry)
    const { at, order: own } = runs.get(entry) as { at: number; order: string }
    const subject = `${data} has added ${entry}`
    if (ms > endedAt + CLOCK_MS)
      yield { at, rule: 'a schedule ends when it is removed or replaced', text: subject }
    if (own !== order)
      yield { at, rule: 'a run has the options of its schedule', text: `${subject} in ${own}` }
    const before = last
    last = ms
    if (before === null || add.tries > 1) continue
    const wasLate = delays.some(delay => isWithin(queue, before, delay))
    if (!wasLate) timeline.count('runs in their turn')
    if (ms - before < (wasLate ? 1 : periodMs - CLOCK_MS)) {
      const text = `${subject}, ${ms - before} ms after its last job`
      yield { at, rule: 'a schedule adds one job each time it is due', text }
    }
  }
}

/** The names that have certainly had a schedule since `since`, of which `workers` has got no job from that time. */
export function silentSchedules(queue: QueueHistory, since: number): string[] {
  const { schedules, timeline } = queue
  const hasRun = ({ runs }: Schedule): boolean =>
    [...runs].some(
      ([entry, { groups }]) =>
        groups.has(WORKERS) && parseEntry(entry).ms >= Math.floor(timeline.wall(since)),
    )
  return [...new Set(schedules.map(({ name }) => name))].filter(name => {
    const span = { begin: since, end: timeline.now }
    const possible = schedulesIn(queue, name, span)
    return isSettled(queue, name, span) && possible.every(each => each !== null && !hasRun(each))
  })
}

/** @param drainsAt since then, every schedule has become due, and workers have done all jobs */
export function* checkSchedules(queue: QueueHistory, drainsAt: number): Generator<Violation> {
  const rule = 'a name has the one schedule that was added last'
  const names = new Set(queue.schedules.map(({ name }) => name))
  for (const call of queue.callsOf('listSchedules', 'removeSchedule')) {
    if (!call.isAcked) continue
    const faults =
      call.method === 'removeSchedule'
        ? [faultOfRemoval(queue, call)]
        : [...names].map(name => faultOfList(queue, call, name))
    for (const text of faults) if (text !== null) yield { at: call.end, rule, text }
  }
  for (const schedule of queue.schedules) yield* checkRuns(queue, schedule)
  for (const name of silentSchedules(queue, drainsAt)) {
    const text = `${name} has added no job, though days have passed`
    yield { at: queue.timeline.now, rule: 'a schedule adds one job each time it is due', text }
  }
}
