// The rules on the limits of tenants, and on their turns (docs/tenants.md).

import { CLOCK_MS, mayBeAdded, mayBeDeleted, mayBeLost, precedes } from './fates.ts'
import {
  type Attempt,
  attemptsIn,
  type Call,
  FRAME_MS,
  type Job,
  type Limits,
  overlaps,
  parseEntry,
  type QueueHistory,
  type Span,
  type Violation,
  WORKERS,
} from './history.ts'
import { valuesIn, writeOf } from './settings-rules.ts'

const DEFAULTS = { concurrency: 0, rate: [0, 0], weight: 1, paused: false }

/** The values that these calls may have left at some moment of the span. Undefined: none. */
function valuesOf(
  queue: QueueHistory,
  calls: readonly Call[],
  valueIn: (call: Call) => unknown,
  span: Span,
): unknown[] {
  const writes = calls.filter(call => valueIn(call) !== undefined).map(call => writeOf(call, call))
  return (valuesIn(span, null, writes) as (Call | null)[]).flatMap(call => {
    if (call === null) return [undefined]
    const mayBeGone = queue.mayChangeShape({ begin: call.begin, end: span.end })
    return mayBeGone ? [valueIn(call), undefined] : [valueIn(call)]
  })
}

function limitIn<T>(queue: QueueHistory, tenant: string, name: keyof Limits, span: Span): T[] {
  const calls = queue.callsOf('configureTenant').filter(call => call.tenant === tenant)
  const own = valuesOf(queue, calls, call => call.limits?.[name], span)
  const defaults = valuesOf(
    queue,
    queue.callsOf('configure'),
    call => call.settings?.tenants?.[name],
    span,
  )
  // A tenant that was resumed may follow the queue's default again.
  const either = (value: unknown): unknown[] => (value === false ? [false, ...defaults] : [value])
  return own
    .flatMap(value => (value === undefined ? defaults : either(value)))
    .map(value => (value ?? DEFAULTS[name]) as T)
}

/** @param limits 0 or undefined is none @returns why the attempt is one too many beside `earlier` */
function faultOfCrowd(
  queue: QueueHistory,
  { begin }: Attempt,
  earlier: readonly Attempt[],
  limits: (span: Span) => unknown[],
): string | null {
  const beside = earlier.filter(
    each =>
      each.end > begin && !mayBeLost(queue, each, begin) && !mayBeDeleted(queue, each.job, begin),
  )
  const span = { begin: queue.timeline.leasedFrom(beside[0]?.begin ?? begin), end: begin }
  const most = Math.max(...limits(span).map(limit => (limit as number) || Infinity))
  if (beside.length === most - 1) queue.timeline.count('starts that reach a limit of running jobs')
  return beside.length < most ? null : `the jobs ${beside.map(({ job }) => job.number)} run`
}

/** The rate also holds while leaders change and slots move. @param earlier of the same group and tenant */
function faultOfRate(queue: QueueHistory, last: Attempt, earlier: Attempt[]): string | null {
  const { timeline } = queue
  for (const [i, first] of earlier.entries()) {
    const span = { begin: timeline.leasedFrom(first.begin), end: last.begin }
    const [rate, ...others] = limitIn<number[]>(queue, last.job.tenant, 'rate', span)
    const [count = 0, perMs = 0] = rate ?? []
    const isRenewed = queue.deletionsOf(last.worker.group).some(call => overlaps(call, span))
    if (count === 0 || others.length > 0 || isRenewed) continue
    // A leader may adopt the new time at any moment of a jump.
    const jumps = timeline.jumps.filter(jump => overlaps(jump, span))
    const ms = jumps.reduce((sum, jump) => sum + jump.ms, span.end - span.begin + CLOCK_MS)
    const starts = earlier.length - i + 1
    if (starts > count) timeline.count(timeline.hasFault(span) ? 'rates across a fault' : 'rates')
    if (starts > count + (ms * count) / perMs)
      return `it is start ${starts} since job ${first.job.number}, at a rate of ${rate}`
  }
  return null
}

/** Whether the job is first in line when it is added, since the group has done all others of its tenant. */
function isFirstInLine(queue: QueueHistory, job: Job, group: string): boolean {
  const isDone = (each: Attempt): boolean =>
    each.outcome === 'done' &&
    each.confirmedAt < job.add.begin &&
    !mayBeLost(queue, each, each.confirmedAt)
  return queue.jobs
    .filter(each => each !== job && each.tenant === job.tenant && mayBeAdded(each))
    .every(each => precedes(job, each) || attemptsIn(each, group).some(isDone))
}

/** A tenant without other jobs waits for one round, in which each other tenant starts as many jobs as its weight. */
function faultOfTurn(queue: QueueHistory, attempt: Attempt, earlier: Attempt[]): string | null {
  const { job, worker, delivery, entry, begin } = attempt
  const span = { begin: job.add.begin, end: begin }
  const isPlain = job.fate === 'added' && job.delayMs === 0 && entry === job.entry && delivery === 1
  const resets = [...queue.seeksOf(worker.group), ...queue.deletionsOf(worker.group)]
  const mayWait =
    earlier.some(each => each.job === job) ||
    queue.timeline.isDisturbed(span) ||
    resets.some(call => call.begin <= begin) ||
    // The job may have been on its way to a call that has ended.
    queue.workers.some(each => overlaps(span, { begin: each.end, end: each.end })) ||
    limitIn(queue, job.tenant, 'paused', span).includes(true) ||
    limitIn<number[]>(queue, job.tenant, 'rate', span).some(([count]) => count !== 0)
  if (!isPlain || mayWait || !isFirstInLine(queue, job, worker.group)) return null
  const ahead = earlier.filter(
    each =>
      each.job.tenant !== job.tenant &&
      each.begin > job.add.end + FRAME_MS &&
      each.begin < begin - FRAME_MS &&
      parseEntry(each.entry).partition === parseEntry(entry).partition,
  )
  const overtakes = (each: Job): boolean =>
    each.tenant !== job.tenant &&
    precedes(each, job) &&
    each.delayMs === 0 &&
    (attemptsIn(each, worker.group)[0]?.begin ?? 0) > begin
  if (queue.jobs.some(overtakes)) queue.timeline.count('jobs that overtake another tenant')
  for (const [tenant, { length }] of Map.groupBy(ahead, each => each.job.tenant)) {
    const weights = limitIn<number>(queue, tenant, 'weight', { begin: 0, end: begin })
    if (length > Math.max(...weights) + 1) return `'${tenant}' has started ${length} jobs before it`
  }
  return null
}

export function* checkTenants(queue: QueueHistory): Generator<Violation> {
  const { timeline } = queue
  for (const [group, attempts] of Map.groupBy(queue.attempts, ({ worker }) => worker.group))
    for (const [i, attempt] of attempts.entries()) {
      const { job, begin: at } = attempt
      const { tenant } = job
      const earlier = attempts.slice(0, i)
      const own = earlier.filter(each => each.job.tenant === tenant)
      const way = { begin: timeline.leasedFrom(at), end: at }
      const maxRunning = (span: Span): unknown[] =>
        valuesOf(queue, queue.callsOf('configure'), call => call.settings?.maxRunning, span)
      const faults = {
        'a queue runs at most `maxRunning` jobs':
          group === WORKERS && faultOfCrowd(queue, attempt, earlier, maxRunning),
        ...(tenant !== '' && {
          'a paused tenant starts no job':
            !limitIn(queue, tenant, 'paused', way).includes(false) && 'it is paused',
          'a tenant runs at most its concurrency': faultOfCrowd(queue, attempt, own, span =>
            limitIn(queue, tenant, 'concurrency', span),
          ),
          'a tenant keeps its rate': faultOfRate(queue, attempt, own),
          'no tenant starves': faultOfTurn(queue, attempt, earlier),
        }),
      }
      for (const [rule, fault] of Object.entries(faults))
        if (fault)
          yield {
            at,
            rule,
            text: `job ${job.number} of '${tenant}' began in ${group}, but ${fault}`,
          }
    }
}
