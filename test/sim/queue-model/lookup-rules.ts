// The rules on ids and on finding a job (docs/jobs.md, "Adding jobs" and "States and results").

import type { JobList } from '../../../src/broker/jobs/job-service.ts'
import type { JobInfo } from '../../../src/broker/jobs/replies.ts'
import {
  CLOCK_MS,
  certainChangesOf,
  changesOf,
  exists,
  mayBeAdded,
  mayBeDeleted,
  mayBeDeletedWithQueue,
  mayBeDone,
  mayBeSuperseded,
  precedes,
  stateOf,
  subjectsOf,
} from './fates.ts'
import {
  attemptsIn,
  type Call,
  DAY_MS,
  type Job,
  overlaps,
  type QueueHistory,
  type Span,
  type Violation,
  WORKERS,
} from './history.ts'

type Found = Pick<JobInfo, 'state' | 'data' | 'error' | 'failure' | 'attempts'>

const NEEDS_ID = 'JOB_NEEDS_ID'

/** An explicit time counts from the add, and the default from when the job is due. A retry makes it due early. */
function rememberedUntil(queue: QueueHistory, job: Job): { least: number; most: number } {
  const { add, rememberMs, delayMs } = job
  const isRetried = changesOf(queue, job, 'retry').length > 0
  return {
    least: queue.timeline.wall(add.begin) + (rememberMs ?? DAY_MS + (isRetried ? 0 : delayMs)),
    most: queue.timeline.wall(add.end) + (rememberMs ?? DAY_MS + delayMs),
  }
}

function holdsId(queue: QueueHistory, first: Job, { add }: Job): boolean {
  return (
    first.fate === 'added' &&
    queue.timeline.wall(add.end) < rememberedUntil(queue, first).least - CLOCK_MS &&
    !mayBeDeletedWithQueue(queue, first, add.end) &&
    !changesOf(queue, first, 'remove').some(call => call.begin <= add.end) &&
    !queue.mayGetPartitions({ begin: first.add.begin, end: add.end })
  )
}

function mayHoldId(queue: QueueHistory, first: Job, { add }: Job): boolean {
  const deletions = queue.callsOf('delete').filter(call => call.begin > first.add.end)
  const frees = [...deletions, ...certainChangesOf(queue, first, 'remove')]
  return (
    mayBeAdded(first) &&
    first.add.begin <= add.end &&
    queue.timeline.wall(add.begin) < rememberedUntil(queue, first).most + CLOCK_MS &&
    !frees.some(call => call.isAcked && call.end < add.begin)
  )
}

function* checkDuplicate(queue: QueueHistory, job: Job): Generator<Violation> {
  const rule = 'an add is a duplicate exactly while its id is remembered'
  const at = job.add.end
  const others = queue.jobs.filter(each => each !== job && each.id === job.id && job.id !== '')
  // The options have rules of their own, and a job that they add may change the time of its id.
  const hasOption = (each: Job): boolean => each.option !== null && each.add.begin <= at
  if (hasOption(job) || others.some(hasOption)) return
  if (job.fate === 'added') {
    const first = others.find(each => precedes(each, job) && holdsId(queue, each, job))
    if (first !== undefined)
      yield { at, rule, text: `job ${job.number} was added, though job ${first.number} has its id` }
  } else if (job.fate === 'duplicate' && job.add.tries === 1) {
    const holders = others.filter(each => mayHoldId(queue, each, job))
    if (!holders.some(({ entry }) => entry === job.entry || entry === ''))
      yield { at, rule, text: `job ${job.number} is a duplicate of ${job.entry}, whose id is free` }
  }
}

/** Whether the record of a job that is done is certainly still kept. */
function isRecorded(queue: QueueHistory, job: Job, call: Call): boolean {
  const { timeline } = queue
  const doneAt = attemptsIn(job, WORKERS).findLast(({ end }) => end < call.begin)?.end ?? 0
  const age = timeline.wall(call.end) - timeline.wall(doneAt)
  return (
    call.byId === true &&
    age < (job.rememberMs ?? DAY_MS) - CLOCK_MS &&
    !queue.mayGetPartitions({ begin: job.add.begin, end: call.end })
  )
}

/** @returns what is wrong with the answer to `get` or `wait` */
function faultOfRead(queue: QueueHistory, call: Call, job: Job): string | null {
  const found = call.result as Found | null
  const state = stateOf(queue, job, call)
  if (found === null) {
    if (exists(queue, job, call)) return 'is unknown, but it is unfinished or dead'
    return state === 'done' && isRecorded(queue, job, call) ? 'is unknown, but it is done' : null
  }
  if (certainChangesOf(queue, job, 'remove').some(removal => removal.end < call.begin))
    return queue.seeksOf(WORKERS).length > 0 || !call.byId ? null : 'is found after its removal'
  if (found.data && String(found.data) !== `${job.number}`) return `has the data ${found.data}`
  if (found.failure && found.failure.message !== found.error)
    return 'has the stack of another attempt'
  if (found.attempts?.some(({ startedAt, endedAt }) => startedAt > endedAt))
    return 'has an attempt that ends before it starts'
  if (found.state === 'done' && !mayBeDone(queue, job, call.end)) return 'is done too early'
  return state === null || state === found.state ? null : `is ${found.state}, but it is ${state}`
}

/** @returns what is wrong with the answer to `retry`, `remove` or `cancel` */
function faultOfChange(queue: QueueHistory, call: Call, job: Job): string | null {
  const state = stateOf(queue, job, call)
  if (call.result === true) {
    const isWrong = call.method === 'retry' && (state === 'running' || state === 'done')
    return isWrong ? `was retried, but it is ${state}` : null
  }
  if (call.tries > 1) return null
  if (call.method === 'remove')
    return exists(queue, job, call) ? 'was not removed, but it is unfinished or dead' : null
  const applies = state === 'delayed' || (state === 'dead' && call.method === 'retry')
  return applies ? `was left alone, but it is ${state}` : null
}

function* checkLookup(queue: QueueHistory, call: Call): Generator<Violation> {
  const [job, ...others] = subjectsOf(queue, call)
  if (job === undefined || others.length > 0 || !call.isAcked) return
  const isRead = call.method === 'get' || call.method === 'wait'
  const fault = isRead ? faultOfRead(queue, call, job) : faultOfChange(queue, call, job)
  if (fault === null) return
  const text = `${call.method} by ${call.byId ? 'id' : 'entry'}: job ${job.number} ${fault}`
  yield { at: call.end, rule: 'a job is found, in its state, until it is done or deleted', text }
}

/** @returns what a call on a group has overlooked */
function faultOfGroupCall(queue: QueueHistory, call: Call): string | null {
  const { method, group = WORKERS, result, tries } = call
  if (tries > 1) return null
  if (method !== 'deleteGroup' || result !== false || queue.timeline.hasFault(call)) return null
  return hasGroup(queue, call) ? `deleteGroup has not found ${group}` : null
}

/** Whether the call's group was created before the call, and no other call can have deleted it. */
function hasGroup(queue: QueueHistory, call: Call): boolean {
  const { group = WORKERS } = call
  const others = queue.deletionsOf(group).filter(each => each !== call)
  return queue
    .creationsOf(group)
    .some(
      ({ begin, end }) =>
        end < call.begin && !others.some(each => overlaps(each, { begin, end: call.end })),
    )
}

/** @returns what is wrong with a page that has the newest jobs first */
function faultOfList({ method, isAcked, result, group }: Call): string | null {
  if (method !== 'list' || !isAcked) return null
  const { jobs } = result as JobList
  if (new Set(jobs.map(({ entry }) => entry)).size < jobs.length) return 'a job is listed twice'
  if (jobs.some(job => job.group !== group)) return `a job is not of ${group}`
  // The records of done jobs may be older than their stream, and are then in no exact order.
  const dead = jobs.filter(({ state }) => state === 'dead')
  const late = dead.find((job, i) => job.endedAt > (dead[i - 1]?.endedAt ?? Infinity))
  return late === undefined ? null : `${late.entry} comes after a job that died earlier`
}

/** A plain queue can get partitions unless it has entries, delayed jobs or tenants with limits of their own. */
function mayRefusePartitions(queue: QueueHistory, span: Span): boolean {
  const adds = [...queue.jobs.filter(mayBeAdded), ...queue.schedules].map(({ add }) => add)
  const mayHaveJobs = [...adds, ...queue.callsOf('configureTenant')].some(
    add => add.begin <= span.end,
  )
  // A seek creates its group without settings at first, and such a group belongs to no queue.
  // A fault can end the seek at that point.
  const isSeeking = queue
    .callsOf('seek')
    .some(call => overlaps(call, span) || (call.begin < span.end && queue.timeline.hasFault(call)))
  return (mayHaveJobs || isSeeking) && !queue.isPartitioned(span)
}

/** Whether the manual gives a cause for the call's error. */
function mayFail(queue: QueueHistory, call: Call): boolean {
  const { job, byId, method, partitions, error } = call
  if (queue.timeline.hasFault(call) || queue.mayChangeShape(call)) return true
  // An add of a schedule gives up for now if several others keep changing its name.
  const rivals = queue
    .callsOf('addSchedule')
    .filter(each => each !== call && each.schedule === call.schedule && overlaps(each, call))
  if (method === 'addSchedule' && rivals.length > 1 && error?.text.startsWith('TRYAGAIN'))
    return true
  // The token of a page belongs to the shape that the queue had at the first one.
  if (call.paging !== undefined && queue.mayChangeShape(call.paging)) return true
  if (partitions !== undefined && mayRefusePartitions(queue, call)) return true
  // The group may not exist.
  if (method === 'XINFO' || (method === 'list' && error?.reason === 'NOGROUP')) return true
  if (error?.reason === 'JOB_SUPERSEDED')
    return subjectsOf(queue, call).some(each => mayBeSuperseded(queue, each, call.end))
  if (method === 'redrive' && error?.reason === 'NOGROUP')
    return call.group !== WORKERS && !hasGroup(queue, call)
  if (method === 'seek')
    return (
      !queue.isCreated(call) ||
      queue.deletionsOf(call.group ?? '').some(each => overlaps(each, call))
    )
  if (job !== undefined && !byId) {
    if (error?.reason === NEEDS_ID) return true
    // An entry of a plain queue means nothing in a partitioned one, nor the reverse.
    const isOver = mayBeDeleted(queue, job, call.end) || mayBeDone(queue, job, call.end)
    const isOld = isOver || job.fate === 'duplicate'
    if (isOld && queue.mayChangeShape({ begin: 0, end: call.end })) return true
  }
  // A producer may remember a shape that the queue no longer has, or has never learnt its shape.
  const isProducer = method === 'XADD' || (method === 'locate' && partitions === undefined)
  return isProducer && queue.mayChangeShape({ begin: 0, end: call.end })
}

export function* checkLookups(queue: QueueHistory): Generator<Violation> {
  for (const job of queue.jobs) yield* checkDuplicate(queue, job)
  for (const { error, name, partitions, join, end } of queue.workers) {
    const isRefused =
      partitions !== undefined &&
      (mayRefusePartitions(queue, join) ||
        queue.callsOf('delete').some(call => overlaps(call, join)))
    if (error !== null && !isRefused)
      yield { at: end, rule: 'a worker ends only on a permanent error', text: `${name}: ${error}` }
  }
  for (const call of queue.calls) {
    yield* checkLookup(queue, call)
    const disorder = faultOfList(call)
    if (disorder !== null)
      yield { at: call.end, rule: 'the newest jobs come first', text: disorder }
    const overlooked = faultOfGroupCall(queue, call)
    if (overlooked !== null)
      yield { at: call.end, rule: 'a call reaches all of its queue', text: overlooked }
    if (call.error !== null && !mayFail(queue, call)) {
      const text = `${call.method} has failed: ${call.error.text}`
      yield { at: call.end, rule: 'a valid call to a calm cluster succeeds', text }
    }
  }
}
