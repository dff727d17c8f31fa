// A group's problem in words: what is wrong, and what to do.

import { counted, spellAge, spellName } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import { FOR_EVER } from '../../machine/stream/delivery/management.ts'
import { DELIVERIES_MAX } from '../../machine/stream/groups/pending.ts'
import { formatId } from '../../machine/stream/stream-id.ts'
import { type GroupCause, type GroupProblem, isStuck } from './group-problems.ts'
import type { HungHandler } from './queues.ts'
import type { Finding } from './reports.ts'
import type { TrackedGroup } from './tracked-group.ts'

/** Characters of a name in a sentence. */
const NAME_MAX = 48
/** Enough bytes for that, and to see that there are more. */
const NAME_BYTES_MAX = 4 * (NAME_MAX + 2)

type Case = {
  readonly row: TrackedGroup
  readonly count: number
  readonly who: string
  readonly id: string
  /** How long the entries have waited. */
  readonly waited: string
  /** How long the consumer has been silent; null: it is not known. */
  readonly silent: string | null
  readonly now: Ms
}

function waiting(count: number): string {
  return counted(count, 'entry is waiting', 'entries are waiting')
}

function fateOf(deliveries: number): string {
  // XNACK FATAL in a plain group sets the largest count.
  if (deliveries >= DELIVERIES_MAX) return 'was rejected by a consumer'
  return `was delivered ${counted(deliveries, 'time', 'times')} and never acknowledged`
}

function leaseAdvice({ group }: TrackedGroup): string {
  return (group.management?.settings.lease ?? 0) > 0
    ? 'Its lease has expired: check that the dead-letter key of the group is a stream, and that memory is not full.'
    : 'With a lease on the group, the broker does this automatically.'
}

function limitAdvice({ group }: TrackedGroup): string {
  const { lease = 0, maxDeliveries = 0 } = group.management?.settings ?? {}
  if (maxDeliveries > 0)
    return 'The delivery limit applies only when a lease expires or a consumer reports a failure, not while consumers claim or read the entry again.'
  return lease > 0
    ? 'With a delivery limit on the group, the broker makes such entries dead letters automatically.'
    : 'A lease and a delivery limit on the group do this automatically, provided that the lease expires before a consumer takes the entry again.'
}

const WORDS: Readonly<Record<GroupCause, (of: Case) => readonly [text: string, advice: string]>> = {
  'silent-consumer': ({ row, count, who, id, waited, silent }) => [
    silent === null
      ? `${waiting(count)} for ${who}, which has not answered for ${waited}`
      : `${waiting(count)} for ${who}, which was last seen ${silent} ago`,
    `Restart ${who}, or nack its entries so that other consumers receive them. ${leaseAdvice(row)} If the next consumer dies too, entry ${id} may be the cause: reject it.`,
  ],
  'poison-entry': ({ row, count, id }) => [
    `Entry ${id} ${fateOf(row.survey.maxDeliveries)}${
      count === 1 ? '' : `; ${counted(count - 1, 'more entry keeps', 'more entries keep')} failing`
    }`,
    `Check the entry and the log of its consumer. Fix the consumer, or reject the entry to make it a dead letter. ${
      count === 1
        ? limitAdvice(row)
        : 'Start with this one: others may fail only because they are read together with it.'
    }`,
  ],
  unacknowledged: ({ row, count, who, waited }) => [
    `${who} is alive, but has not acknowledged ${counted(count, 'entry', 'entries')} for up to ${waited}`,
    `Check that ${who} acknowledges what it has finished. If it has lost the entries, nack them so that they are redelivered. ${leaseAdvice(row)}`,
  ],
  'given-back': ({ count, waited }) => [
    `${counted(count, 'entry was', 'entries were')} nacked at least ${waited} ago, and no consumer claims ${count === 1 ? 'it' : 'them'}`,
    'Ordinary reads of a group without settings skip such entries. Give the group a setting, such as a lease, or claim the entries for a consumer.',
  ],
  'no-consumer': ({ row, count, silent }) => [
    silent === null
      ? `${waiting(count)}, and ${row.group.consumerCount === 0 ? 'the group has no consumer' : 'no consumer is reading'}`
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
  'dead-letters': ({ count }) => [
    `${counted(count, 'entry has', 'entries have')} failed and ${count === 1 ? 'is a dead letter' : 'are dead letters'}`,
    count === 1
      ? 'Read its reason and fix the cause. Then redrive the dead letter, or delete it.'
      : 'Read their reasons and fix the cause. Then redrive the dead letters, or delete them.',
  ],
  paused: ({ row, count, now }) => {
    const until = row.group.management?.pausedUntil ?? now
    const left = until === FOR_EVER ? '' : ` for another ${spellAge(until - now)}`
    return [
      `The group is paused${left}${count === 0 ? '' : `, and ${waiting(count)}`}`,
      'Resume the group when you are ready.',
    ]
  },
}

export function findingOf(row: TrackedGroup, problem: GroupProblem, now: Ms): Finding {
  const { cause, count, consumer = null, since = now, seenAt = now } = problem
  const entryId = problem.id === undefined ? null : formatId(problem.id)
  const [text, advice] = WORDS[cause]({
    ...{ row, count, now },
    who: spellName(Buffer.from((consumer ?? '').slice(0, NAME_BYTES_MAX), 'latin1'), NAME_MAX),
    id: entryId ?? '',
    waited: spellAge(now - since),
    silent: Number.isFinite(seenAt) ? spellAge(now - seenAt) : null,
  })
  const severity = isStuck(problem) ? 'stuck' : 'warning'
  return { key: row.key, group: row.name, severity, cause, text, advice, consumer, entryId, count }
}

type Words = Pick<Finding, 'text' | 'advice'>

export function noWorkerWords(count: number, waited: Ms): Words {
  return {
    text: `The queue has no worker: ${counted(count, 'job is', 'jobs are')} waiting, the oldest for ${spellAge(waited)}`,
    advice: 'Start a worker, and check that it uses the same name for the queue.',
  }
}

export function overrunWords({ worker, entry, reason, overMs }: HungHandler, count: number): Words {
  const who = spellName(Buffer.from(worker), NAME_MAX)
  return {
    text: `${who} still runs job ${entry}, which was cancelled ${spellAge(overMs)} ago (${reason})${
      count === 1 ? '' : `, and ${count - 1} more`
    }`,
    advice: `Restart ${who}, and make its handler stop when the job's signal fires. Until it stops, it counts towards the worker's concurrency.`,
  }
}
