// Which settings a queue may have at a time, and the rules on options, pauses and time limits (docs/jobs.md, "Settings").

import {
  type Attempt,
  FRAME_MS,
  overlaps,
  type QueueHistory,
  type Settings,
  type Span,
  type Violation,
  WORKERS,
  type Worker,
} from './history.ts'

const DEFAULTS = { leaseMs: 30_000, maxDeliveries: 5, backoffMs: [1_000, 60_000], rate: [0, 0] }
type Option = keyof typeof DEFAULTS
/** The value of `keepFinished` while a retention suspends it. */
type Suspended = { readonly returnsAs: unknown }
const isSuspended = (value: unknown): value is Suspended => 'returnsAs' in Object(value)
/** A worker that has crashed may count as running for this long. */
const MISSED_AFTER_MS = 60_000
/** A handler gets its signal at most this long after its time limit. */
const SIGNAL_MS = 200
/** No time limit ends this soon after the worker has opened a new call. */
const GRACE_MS = 1_000
/** After this time a worker is ready without the partitions that it cannot reach, and joins them later. */
const PATIENCE_MS = 3_000

/** A write that is not acknowledged may never happen. */
export type Write = Span & { readonly value: unknown; readonly isAcked: boolean }

/** The values that a setting may have at some moment of the span: all that were not certainly replaced before it. */
export function valuesIn(span: Span, initial: unknown, writes: readonly Write[]): unknown[] {
  const before = writes.filter(write => write.isAcked && write.end < span.begin)
  const replacedAt = Math.max(-1, ...before.map(write => write.begin))
  return [{ begin: -1, end: -1, value: initial }, ...writes]
    .filter(write => write.begin <= span.end && write.end >= replacedAt)
    .map(write => write.value)
}

export function writeOf(
  { begin, end, isAcked }: Span & { isAcked: boolean },
  value: unknown,
): Write {
  return { begin, end, isAcked, value }
}

function configured(queue: QueueHistory, name: keyof Settings): Write[] {
  return queue
    .callsOf('configure')
    .filter(call => call.settings?.[name] !== undefined)
    .map(call => writeOf(call, call.settings?.[name]))
}

/** A deletion restores the default. */
function deleted(queue: QueueHistory, group: string, value: unknown): Write[] {
  return queue.deletionsOf(group).map(call => writeOf(call, value))
}

/** A running worker joins again at some time after its group was deleted, or its queue has got partitions. */
function rejoins(queue: QueueHistory, worker: Worker): boolean {
  const isDeleted = queue.deletionsOf(worker.group).some(call => overlaps(call, worker))
  const isLate = worker.join.end - worker.join.begin >= PATIENCE_MS
  return isDeleted || isLate || queue.mayChangeShape(worker)
}

function joinsOf(queue: QueueHistory, worker: Worker, value: unknown): Write[] {
  const again = { begin: worker.begin, end: worker.end + FRAME_MS, isAcked: false, value }
  return [writeOf(worker.join, value), ...(rejoins(queue, worker) ? [again] : [])]
}

function given(queue: QueueHistory, workers: readonly Worker[], name: keyof Settings): Write[] {
  return workers
    .filter(worker => worker.settings[name] !== undefined)
    .flatMap(worker => joinsOf(queue, worker, worker.settings[name]))
}

function workersOf(queue: QueueHistory, group: string): Worker[] {
  return queue.workers.filter(worker => worker.group === group)
}

/** New partitions get the options of running workers only, so those of a worker that has stopped may be lost. */
function leftBehind(
  givers: readonly Worker[],
  queue: QueueHistory,
  value: unknown,
  span: Span,
): Write[] {
  return givers
    .filter(({ end, drainsAt }) => Math.min(end, drainsAt) <= span.end)
    .filter(({ begin }) => queue.mayGetPartitions({ begin, end: span.end }))
    .map(({ begin, end }) => ({ begin, end: end + FRAME_MS, isAcked: false, value }))
}

/** A worker resets an option that it omits, unless a worker that gave it runs or `configure` has set it. */
function omitted(queue: QueueHistory, worker: Worker, name: Option): Write[] {
  const { timeline } = queue
  const givers = workersOf(queue, worker.group).filter(each => each.settings[name] !== undefined)
  const pins = worker.group === WORKERS ? configured(queue, name) : []
  const lasts = (from: Span, span: Span): boolean =>
    from.end < span.begin &&
    !queue.deletionsOf(worker.group).some(call => overlaps(call, { ...from, end: span.end }))
  const runs = (giver: Worker, span: Span): boolean =>
    giver.join.isAcked &&
    lasts(giver.join, span) &&
    Math.min(giver.end, giver.drainsAt) > span.end &&
    !rejoins(queue, giver) &&
    !timeline.isDisturbed(span)
  const mayRun = (giver: Worker, span: Span): boolean => {
    // The shard that takes a slot over does not know which workers have ended meanwhile.
    const isMoved = timeline.moves.some(move => overlaps(move, { ...giver, end: span.end }))
    const isGone = giver.hasClosed && !timeline.hasFault(giver) && !isMoved
    return overlaps(span, { ...giver, end: giver.end + (isGone ? FRAME_MS : MISSED_AFTER_MS) })
  }
  return joinsOf(queue, worker, DEFAULTS[name]).flatMap(write => {
    if (givers.some(giver => runs(giver, write))) return []
    if (pins.some(pin => pin.isAcked && lasts(pin, write))) return []
    const mayStay = givers.some(each => mayRun(each, write)) || pins.some(p => p.begin <= write.end)
    return [{ ...write, isAcked: write.isAcked && !mayStay }]
  })
}

function optionIn(queue: QueueHistory, group: string, name: Option, span: Span): unknown[] {
  const workers = workersOf(queue, group)
  return valuesIn(span, DEFAULTS[name], [
    ...(group === WORKERS ? configured(queue, name) : []),
    ...deleted(queue, group, DEFAULTS[name]),
    ...given(queue, workers, name),
    ...leftBehind(
      workers.filter(each => each.settings[name] !== undefined),
      queue,
      DEFAULTS[name],
      span,
    ),
    ...workers.flatMap(each =>
      each.settings[name] === undefined ? omitted(queue, each, name) : [],
    ),
  ])
}

/** A worker's `keepFinished` is suspended at once by a retention, or yields to one that was configured with it. */
function besideRetention(queue: QueueHistory, write: Write): Write[] {
  const retentions = valuesIn(write, 0, configured(queue, 'retentionMs'))
  if (retentions.every(ms => ms === 0)) return [write]
  const values = [{ returnsAs: write.value }, ...(retentions.includes(0) ? [write.value] : [])]
  return values.map(value => ({ ...write, value, isAcked: false }))
}

/** A `keepFinished` that was given changes only when it is given again. A retention suspends it until it ends. */
function keepFinishedIn(queue: QueueHistory, span: Span): unknown[] {
  const writes = [
    ...configured(queue, 'keepFinished'),
    ...deleted(queue, WORKERS, null),
    ...given(queue, queue.workers, 'keepFinished').flatMap(write => besideRetention(queue, write)),
  ]
  const retentions = queue
    .callsOf('configure')
    .filter(
      ({ settings }) => settings?.retentionMs !== undefined && settings.keepFinished === undefined,
    )
  for (const call of retentions) {
    const isAlone = !retentions.some(other => other !== call && overlaps(other, call))
    const suspends = Boolean(call.settings?.retentionMs)
    const before = valuesIn(call, null, writes)
    for (const kept of new Set(before.map(each => (isSuspended(each) ? each.returnsAs : each)))) {
      const [now, other] = suspends ? [{ returnsAs: kept }, kept] : [kept, { returnsAs: kept }]
      writes.push({ ...writeOf(call, now), isAcked: call.isAcked && isAlone })
      if (!isAlone) writes.push({ ...writeOf(call, other), isAcked: false })
    }
  }
  const values = valuesIn(span, null, writes)
  // It is a worker that begins to delete finished jobs, so a queue that has had none may still keep them.
  const isWorked = workersOf(queue, WORKERS).some(({ join }) => queue.outlasts(join, span))
  return values.flatMap(value => (value !== null ? [value] : isWorked ? [0] : [0, -1]))
}

/** Whether an entry that was added at the begin of the span is certainly kept at its end, even if it is finished. */
export function keepsEntries(queue: QueueHistory, span: Span): boolean {
  const age = queue.timeline.wall(span.end) - queue.timeline.wall(span.begin)
  const retentions = valuesIn(span, 0, configured(queue, 'retentionMs')) as number[]
  return (
    keepFinishedIn(queue, span).every(value => value === -1 || isSuspended(value)) &&
    retentions.every(ms => ms === 0 || ms > age + 1_000)
  )
}

function pausedIn(queue: QueueHistory, span: Span): unknown[] {
  return valuesIn(span, false, [...configured(queue, 'paused'), ...deleted(queue, WORKERS, false)])
}

/** A group's own time limit goes before the queue's. Infinity stands for none. */
function groupLimitsIn(queue: QueueHistory, group: string, span: Span): number[] {
  const fallbacks = configured(queue, 'timeoutMs')
  const own = valuesIn(span, null, [
    ...given(queue, workersOf(queue, group), 'timeoutMs'),
    ...leftBehind(
      workersOf(queue, group).filter(each => each.settings.timeoutMs !== undefined),
      queue,
      null,
      span,
    ),
    ...deleted(queue, group, null),
    ...(group === WORKERS ? fallbacks.map(write => ({ ...write, value: null })) : []),
  ])
  const fallback = valuesIn(span, 0, [...fallbacks, ...deleted(queue, WORKERS, 0)])
  return own.flatMap(ms => (ms === null ? fallback : [ms])).map(ms => (ms as number) || Infinity)
}

/** The time limits that the attempt may have. */
export function limitsOf(queue: QueueHistory, { job, worker, begin, end }: Attempt): number[] {
  if (job.timeoutMs !== undefined) return [job.timeoutMs]
  // In a fault, a job can be on its way for long.
  return groupLimitsIn(queue, worker.group, { begin: queue.timeline.leasedFrom(begin), end })
}

function latestSignalOf({ worker, begin, startsAt, end }: Attempt, limits: number[]): number {
  const graces = worker.openedAt.filter(at => at >= begin && at <= end).map(at => at + GRACE_MS)
  return Math.max(startsAt + Math.max(...limits), ...graces) + SIGNAL_MS
}

function* checkAttempt(queue: QueueHistory, attempt: Attempt): Generator<Violation> {
  const { job, worker, begin, startsAt, cancelled } = attempt
  const end = Math.min(attempt.end, queue.timeline.now)
  const way = { begin: begin - FRAME_MS, end: begin }
  const subject = `job ${job.number} in ${worker.group}`
  const limits = limitsOf(queue, attempt)
  const isCalm = !queue.timeline.isDisturbed({ ...way, end })
  if (cancelled?.reason === 'timeout') {
    const least = Math.min(...limits)
    const ms = Math.round(cancelled.at - startsAt)
    if (isCalm ? ms < least - FRAME_MS : least === Infinity) {
      const text = `${subject} timed out after ${ms} ms, but its limit is ${least}`
      yield { at: cancelled.at, rule: "a job times out only by its own group's limit", text }
    }
  } else if (cancelled === null && isCalm && end > latestSignalOf(attempt, limits)) {
    const text = `${subject} ran for ${Math.round(end - startsAt)} ms, but its limit is ${limits}`
    yield { at: end, rule: 'a handler gets its signal at its time limit', text }
  }
  if (worker.group === WORKERS && isCalm && !pausedIn(queue, way).includes(false))
    yield { at: begin, rule: 'a paused queue gives no jobs', text: `${subject} began` }
}

export function* checkSettings(queue: QueueHistory): Generator<Violation> {
  for (const attempt of queue.attempts) yield* checkAttempt(queue, attempt)
  for (const call of queue.callsOf('describe', 'XINFO')) {
    const { settings } = (call.result ?? {}) as { settings?: Settings | null }
    if (!call.isAcked || !settings || queue.mayChangeShape(call)) continue
    const { group = WORKERS } = call
    const expected: [keyof Settings, unknown[]][] = (Object.keys(DEFAULTS) as Option[]).map(
      name => [name, optionIn(queue, group, name, call)],
    )
    expected.push(['paused', pausedIn(queue, call)], ['keepFinished', keepFinishedIn(queue, call)])
    for (const [name, values] of expected) {
      if (settings[name] === undefined || values.some(isSuspended)) continue
      if (values.some(value => `${value}` === `${settings[name]}`)) continue
      const text = `${name} of ${group} is ${settings[name]}, not ${[...new Set(values)].join(' or ')}`
      yield { at: call.end, rule: 'settings change only as the manual says', text }
    }
  }
}
