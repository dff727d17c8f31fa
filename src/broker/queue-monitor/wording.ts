// A group's problem in words: what is wrong, and what to do.

import { counted, spellAge, spellName } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import { FOR_EVER } from '../../machine/stream/delivery/group-settings.ts'
import { DELIVERIES_MAX } from '../../machine/stream/groups/pending.ts'
import { formatId } from '../../machine/stream/stream-id.ts'
import { type GroupCause, type GroupProblem, isStuck } from './group-problems.ts'
import type { HungHandler, WaitingAttempt } from './queues.ts'
import { CAUSES, type Finding } from './reports.ts'
import {
  FLAG,
  NAME,
  orNull,
  recordOf,
  type ShapeValue,
  TEXT,
  WHOLE,
  withOptional,
  word,
} from './shape.ts'
import type { TrackedGroup } from './tracked-group.ts'

/** Characters of a name in a sentence. */
const NAME_MAX = 48
/** Enough bytes for that, and to see that there are more. */
const NAME_BYTES_MAX = 4 * (NAME_MAX + 2)

/** All that the words for a problem need, so that the node which adds up partitions can write them. */
const PLAIN_FACTS = recordOf({
  cause: word<GroupCause>(),
  count: WHOLE,
  consumer: orNull(NAME),
  entryId: orNull(TEXT),
  /** How long the entries have waited. */
  waitedMs: WHOLE,
  /** How long the consumer has been silent; null: it is not known. */
  silentMs: orNull(WHOLE),
  /** What is left of a pause; null: it has no end. */
  pauseMs: orNull(WHOLE),
  /** The highest delivery count; null: a consumer has rejected the entry. */
  deliveries: orNull(WHOLE),
  hasLease: FLAG,
  hasLimit: FLAG,
  hasConsumers: FLAG,
})
export const FACTS = withOptional(PLAIN_FACTS, { ofJobs: FLAG })
export type Facts = ShapeValue<typeof FACTS>

type Case = Facts & {
  readonly who: string
  readonly id: string
  readonly waited: string
  readonly silent: string | null
}

function waiting(count: number): string {
  return counted(count, 'entry is waiting', 'entries are waiting')
}

function waitingJobs(count: number): string {
  return counted(count, 'job is waiting', 'jobs are waiting')
}

function fateOf(deliveries: number | null): string {
  if (deliveries === null) return 'was rejected by a consumer'
  return `was delivered ${counted(deliveries, 'time', 'times')} and never acknowledged`
}

function leaseAdvice(hasLease: boolean): string {
  return hasLease
    ? 'Its lease has expired: check that the dead-letter key of the group is a stream, and that memory is not full.'
    : 'With a lease on the group, the broker does this automatically.'
}

function limitAdvice(hasLease: boolean, hasLimit: boolean): string {
  if (hasLimit)
    return 'The delivery limit applies only when a lease expires or a consumer reports a failure, not while consumers claim or read the entry again.'
  return hasLease
    ? 'With a delivery limit on the group, the broker makes such entries dead letters automatically.'
    : 'A lease and a delivery limit on the group do this automatically, provided that the lease expires before a consumer takes the entry again.'
}

type Wording = (of: Case) => readonly [text: string, advice: string]

const WORDS: Readonly<Record<GroupCause, Wording>> = {
  'silent-consumer': ({ hasLease, count, who, id, waited, silent }) => [
    silent === null
      ? `${waiting(count)} for ${who}, which has not answered for ${waited}`
      : `${waiting(count)} for ${who}, which was last seen ${silent} ago`,
    `Restart ${who}, or nack its entries so that other consumers receive them. ${leaseAdvice(hasLease)} If the next consumer dies too, entry ${id} may be the cause: reject it.`,
  ],
  'poison-entry': ({ hasLease, hasLimit, deliveries, count, id }) => [
    `Entry ${id} ${fateOf(deliveries)}${
      count === 1 ? '' : `; ${counted(count - 1, 'more entry keeps', 'more entries keep')} failing`
    }`,
    `Check the entry and the log of its consumer. Fix the consumer, or reject the entry to make it a dead letter. ${
      count === 1
        ? limitAdvice(hasLease, hasLimit)
        : 'Start with this one: others may fail only because they are read together with it.'
    }`,
  ],
  unacknowledged: ({ hasLease, count, who, waited }) => [
    `${who} is alive, but has not acknowledged ${counted(count, 'entry', 'entries')} for up to ${waited}`,
    `Check that ${who} acknowledges what it has finished. If it has lost the entries, nack them so that they are redelivered. ${leaseAdvice(hasLease)}`,
  ],
  'given-back': ({ count, waited }) => [
    `${counted(count, 'entry was', 'entries were')} nacked at least ${waited} ago, and no consumer claims ${count === 1 ? 'it' : 'them'}`,
    'Ordinary reads of a group without settings skip such entries. Give the group a setting, such as a lease, or claim the entries for a consumer.',
  ],
  'no-consumer': ({ hasConsumers, count, silent }) => [
    silent === null
      ? `${waiting(count)}, and ${hasConsumers ? 'no consumer is reading' : 'the group has no consumer'}`
      : `${waiting(count)}, and no consumer has read for ${silent}`,
    'Start a consumer for this group, or delete the group if nobody needs it.',
  ],
  'long-job': ({ count, who, id, waited }) => [
    `Job ${id} has been running for ${waited} at ${who}${
      count === 1 ? ', which is' : `; it and ${count - 1} more take`
    } unusually long`,
    `If its handler hangs, restart ${who} or remove the job. With a time limit on the queue, such a job fails automatically, and jobs within the limit are not reported.`,
  ],
  'growing-lag': ({ count, waited }) => [
    `The lag keeps growing: ${waiting(count)}, the oldest for ${waited}`,
    'Entries arrive faster than they are read. Add consumers, or raise the limits of the group if it has any.',
  ],
  'held-limit': ({ count }) => [
    `The group holds back ${counted(count, 'job', 'jobs')}, which is its limit, so it gets the next ones in the order of their arrival, whatever their key or tenant`,
    'Add workers for this group, resume its paused tenants, end the parked jobs that others wait behind, or remove jobs. Jobs without a tenant and dead jobs that were retried never go to a backlog, so they all count.',
  ],
  'dead-letters': ({ count }) => [
    `${counted(count, 'entry has', 'entries have')} failed and ${count === 1 ? 'is a dead letter' : 'are dead letters'}`,
    count === 1
      ? 'Read its reason and fix the cause. Then redrive the dead letter, or delete it.'
      : 'Read their reasons and fix the cause. Then redrive the dead letters, or delete them.',
  ],
  paused: ({ count, pauseMs }) => {
    const left = pauseMs === null ? '' : ` for another ${spellAge(pauseMs)}`
    return [
      `The group is paused${left}${count === 0 ? '' : `, and ${waiting(count)}`}`,
      'Resume the group when you are ready.',
    ]
  },
}

function jobLeaseAdvice(hasLease: boolean): string {
  return hasLease
    ? 'Its lease has expired: check that memory is not full, and that no other value has the key for the dead jobs.'
    : 'With a lease on the queue, the broker does this automatically.'
}

/** These replace `WORDS` for a queue of jobs. */
const JOB_WORDS: Readonly<Partial<Record<GroupCause, Wording>>> = {
  'silent-consumer': ({ hasLease, count, who, id, waited, silent }) => [
    silent === null
      ? `${waitingJobs(count)} for ${who}, which has not answered for ${waited}`
      : `${waitingJobs(count)} for ${who}, which was last seen ${silent} ago`,
    `Restart ${who}, or nack its jobs so that other workers receive them. ${jobLeaseAdvice(hasLease)} If the next worker dies too, job ${id} may be the cause: reject it.`,
  ],
  'poison-entry': ({ deliveries, count, id }) => [
    `Job ${id} ${deliveries === null ? 'was rejected by a worker' : `is not done after ${counted(deliveries, 'attempt')}`}${
      count === 1 ? '' : `; ${counted(count - 1, 'more job keeps', 'more jobs keep')} failing`
    }`,
    "Check the job's error and the log of its worker. Fix the handler, or reject the job to make it a dead job. With a limit on attempts, the queue does that automatically.",
  ],
  unacknowledged: ({ hasLease, count, who, waited }) => [
    `${who} is alive, but has not finished ${counted(count, 'job')} for up to ${waited}`,
    `If ${who} has lost the jobs, nack them so that they run again. ${jobLeaseAdvice(hasLease)}`,
  ],
  'no-consumer': ({ count, silent }) => [
    `${waitingJobs(count)}, and no worker ${silent === null ? 'is running' : `has asked for a job for ${silent}`}`,
    'Start a worker, and check that it uses the same names for the queue and the group.',
  ],
  'growing-lag': ({ count, waited }) => [
    `The lag keeps growing: ${waitingJobs(count)}, the oldest for ${waited}`,
    'Jobs arrive faster than they are done. Add workers, or raise the limits of the queue if it has any.',
  ],
  'dead-letters': ({ count }) => [
    `${counted(count, 'job has', 'jobs have')} failed for good, and ${count === 1 ? 'is' : 'are'} dead`,
    count === 1
      ? 'Read its error and fix the cause. Then retry the dead job, or remove it.'
      : 'Read their errors and fix the cause. Then retry the dead jobs, or remove them.',
  ],
  paused: ({ count, pauseMs }) => {
    const left = pauseMs === null ? '' : ` for another ${spellAge(pauseMs)}`
    return [
      `The workers are paused${left}${count === 0 ? '' : `, and ${waitingJobs(count)}`}`,
      'Resume them when you are ready.',
    ]
  },
}

/** The fields of a finding that is about a queue of jobs, and about none of its workers or jobs in particular. */
export const OF_QUEUE = { consumer: null, entryId: null, ofJobs: true } as const

export function factsOf(
  { group, survey, ofJobs }: TrackedGroup,
  problem: Omit<GroupProblem, 'rank'>,
  now: Ms,
): Facts {
  const { cause, count, consumer = null, since = now, seenAt = now } = problem
  const { settings, pausedUntil = now } = group.management ?? {}
  return {
    ...{ cause, count, consumer },
    entryId: problem.id === undefined ? null : formatId(problem.id),
    waitedMs: now - since,
    silentMs: Number.isFinite(seenAt) ? now - seenAt : null,
    pauseMs: pausedUntil === FOR_EVER ? null : Math.max(0, pausedUntil - now),
    // XNACK FATAL in a plain group sets the largest count.
    deliveries: survey.maxDeliveries >= DELIVERIES_MAX ? null : survey.maxDeliveries,
    hasLease: (settings?.lease ?? 0) > 0,
    hasLimit: (settings?.maxDeliveries ?? 0) > 0,
    hasConsumers: group.consumerCount > 0,
    ...(ofJobs && { ofJobs }),
  }
}

export function findingFrom(key: string, group: string, facts: Facts): Finding {
  const { cause, count, consumer, entryId, waitedMs, silentMs, ofJobs } = facts
  const wording = (ofJobs && JOB_WORDS[cause]) || WORDS[cause]
  const [text, advice] = wording({
    ...facts,
    who: spellName(Buffer.from((consumer ?? '').slice(0, NAME_BYTES_MAX), 'latin1'), NAME_MAX),
    id: entryId ?? '',
    waited: spellAge(waitedMs),
    silent: silentMs === null ? null : spellAge(silentMs),
  })
  const severity = isStuck({ rank: CAUSES.indexOf(cause) }) ? 'stuck' : 'warning'
  const finding: Finding = { key, group, severity, cause, text, advice, consumer, entryId, count }
  return ofJobs ? { ...finding, ofJobs } : finding
}

export function findingOf(row: TrackedGroup, problem: GroupProblem, now: Ms): Finding {
  return findingFrom(row.key, row.name, factsOf(row, problem, now))
}

type Words = Pick<Finding, 'text' | 'advice'>

export function hotWords(of: 'lag' | 'writes', index: number, own: number, all: number): Words {
  const share = `${Math.round((100 * own) / all)}%`
  return {
    text: `Partition ${index} is hot: ${
      of === 'lag'
        ? `${waitingJobs(own)} in it, ${share} of the lag`
        : `it gets ${counted(Math.round(own), 'job', 'jobs')} a second, ${share} of the queue's`
    }`,
    advice:
      'Look at its jobs for a frequent or slow order key, and use finer keys. Jobs with one key share a partition and run one at a time, so more workers or nodes do not help them. The jobs of one tenant share a partition too.',
  }
}

export function missingWords(missing: number, count: number): Words {
  return {
    text: `The figures leave out ${missing} of ${count} partitions, which did not answer`,
    advice: 'Check the health of the nodes and shards. The other partitions are still served.',
  }
}

/** What has the name of a partitioned queue in place of its list. `partitioned`: a list with another count. */
export type NameHolder = 'nothing' | 'stream' | 'partitioned' | 'key'

const NAME_HOLDERS: Readonly<Record<NameHolder, readonly [fate: string, firstStep: string]>> = {
  nothing: [': it was deleted', ''],
  stream: [
    ': a queue or stream without partitions has the name',
    'If that one has had entries, let its jobs finish and delete it. ',
  ],
  partitioned: [
    ': a queue with another number of partitions has the name',
    'Let the jobs of that queue finish, and delete it. ',
  ],
  key: [': another value has the name', 'Rename or delete that key. '],
}

/** @param holder null: it is not known */
export function noListWords(count: number, entries: number, holder: NameHolder | null): Words {
  const [fate, firstStep] = holder === null ? ['', ''] : NAME_HOLDERS[holder]
  const partitions = counted(count, 'partition', 'partitions')
  return {
    text: `The queue has ${partitions} with ${counted(entries, 'job')}, but no list of them${fate}`,
    advice: `${firstStep}Create the queue again with ${partitions}, by \`ctl configure-queue\` with \`--partitions ${count}\`. If you do not need its jobs, run \`ctl delete-queue\` after that.`,
  }
}

export function noWorkerWords(count: number, waited: Ms): Words {
  return {
    text: `The queue has no worker: ${waitingJobs(count)}, the oldest for ${spellAge(waited)}`,
    advice: 'Start a worker, and check that it uses the same name for the queue.',
  }
}

/** @param partition its number; undefined: the queue has none */
export function noQueueWords(backlogs: number, jobs: number, partition: number | undefined): Words {
  return {
    text: `${partition === undefined ? 'The queue' : `Partition ${partition}`} is gone, but its tenants still have ${counted(jobs, 'job', 'jobs')} in ${counted(backlogs, 'backlog', 'backlogs')}`,
    advice:
      'Create the queue again by `ctl configure-queue`, and the jobs will run. If you do not need them, run `ctl delete-queue` after that.',
  }
}

/** A text names so many jobs of a circle. */
const CIRCLE_NAMED_MAX = 6

/** @param jobs each waits for the next. The texts are latin1, and an `id` may be empty */
export function circleWords(
  jobs: readonly Readonly<Record<'queue' | 'id' | 'entry', string>>[],
): Words {
  const spelled = (name: string): string =>
    spellName(Buffer.from(name.slice(0, NAME_BYTES_MAX), 'latin1'), NAME_MAX)
  const named = jobs
    .slice(0, CIRCLE_NAMED_MAX)
    .map(
      ({ queue, id, entry }) =>
        `job ${id === '' ? entry : `${spelled(id)} (${entry})`} of ${spelled(queue)}`,
    )
  const more = jobs.length > named.length ? `, and ${jobs.length - named.length} more` : ''
  return {
    text:
      jobs.length === 1
        ? `A job waits for itself: ${named[0]} holds the ordering key of its own child`
        : `${jobs.length} jobs wait for each other in a circle: ${named.join(', ')}${more}`,
    advice:
      'Each waits for children that cannot end before the next job does, because a parked job keeps its ordering key. Remove one of these jobs, and the others go on. Then give the children other keys than their parents have.',
  }
}

const CANCELLATIONS: Readonly<Record<HungHandler['reason'], string>> = {
  timeout: 'it reached its time limit',
  removed: 'it was removed',
  lost: 'its lease ended',
}

export function overrunWords({ worker, entry, reason, overMs }: HungHandler, count: number): Words {
  const who = spellName(Buffer.from(worker), NAME_MAX)
  return {
    text: `${who} still runs job ${entry}, which was cancelled ${spellAge(overMs)} ago because ${CANCELLATIONS[reason]}${
      count === 1 ? '' : `, and ${count - 1} more`
    }`,
    advice: `Restart ${who}, and make its handler stop when the job's signal fires. Until it stops, it counts towards the worker's concurrency.`,
  }
}

export function lastAttemptWords(
  { worker, entry, waitedMs }: WaitingAttempt,
  count: number,
): Words {
  const who = spellName(Buffer.from(worker), NAME_MAX)
  return {
    text: `the last attempt of job ${entry} must run alone, and has waited ${spellAge(waitedMs)} for the other jobs of ${who}${
      count === 1 ? '' : `, like ${count - 1} more`
    }`,
    advice:
      'Start another worker, or remove the job. Until it has run, the jobs behind it in its queue or partition wait.',
  }
}
