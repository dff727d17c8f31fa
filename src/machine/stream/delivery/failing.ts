// What happens to an entry of a managed group whose delivery has failed: it waits for a retry, or becomes a dead
// letter. XNACK and the end of a lease both come here.

import { FAILURES_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../command.ts'
import { outOfMemory } from '../../replies/refusals.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import type { Group } from '../groups/group.ts'
import { JOB_FIELDS } from '../jobs/format.ts'
import { noteOriginOfLetter } from '../jobs/origins.ts'
import { moveJob } from '../jobs/transitions.ts'
import { attemptsOf } from '../journal/attempts.ts'
import type { StreamEntry } from '../stream.ts'
import { formatId, type Half, type StreamId } from '../stream-id.ts'
import { attemptBytes, attemptOf, type DeliveryAttempt } from './attempts.ts'
import { deadLetterKeyOf, noCompanion } from './companions.ts'
import type { FailureCause } from './counters.ts'
import { backoffAfter } from './group-settings.ts'
import { runsAlone } from './last-attempt.ts'
import { startOf } from './leases.ts'
import type { Management } from './management.ts'
import { bytesOfWords, findValue, withNotes } from './notes.ts'
import { trimAndReschedule } from './reschedule.ts'
import { isSuperseded } from './seeking.ts'
import { settle } from './settle.ts'
import type { DeliveryStep } from './step.ts'
import { historyNote, timesNote } from './story.ts'
import { append, targetBytes, targetOf } from './target.ts'

/** An entry that its target has refused is tried again after this time. */
export const REFUSED_RETRY_MS: Ms = 1_000

/** Approximate memory of a dead letter's notes, beside the texts that it repeats. */
const NOTES_BYTES = 256

/** A managed group that may be changed. */
export type Managed = {
  readonly name: string
  readonly group: Group
  readonly management: Management
}

/** @returns null: the group is plain */
export function managedOf(name: string, group: Group): Managed | null {
  return group.management === null ? null : { name, group, management: group.management }
}

export type DeliveryFailure = {
  readonly cause: FailureCause
  /** Unix ms. The wait counts from here. */
  readonly at: Ms
  /** Deliveries of the entry, the failed one included. */
  readonly deliveries: Half
  /** null: the name of the cause. */
  readonly reason: string | null
  /** null: the backoff. */
  readonly delay: Ms | null
  /** The consumer's error in its stored form (failure.ts). */
  readonly error?: string
}

/** Whether this failure makes the entry `id` a dead letter. */
export function isFinal(
  { stream }: DeliveryStep,
  { group, management }: Managed,
  id: StreamId,
  { cause, deliveries }: Pick<DeliveryFailure, 'cause' | 'deliveries'>,
): boolean {
  const { maxDeliveries } = management.settings
  if (cause === 'rejected') return true
  return maxDeliveries > 0 && attemptsOf({ stream, group }, id, deliveries) >= maxDeliveries
}

/** The group's dead-letter stream, or why it cannot take an entry. */
export function deadLettersOf(
  step: DeliveryStep,
  { name, group }: Managed,
): DeliveryStep | ErrorReply {
  const key = deadLetterKeyOf(step.key, name, group)
  const target = key === null ? noCompanion : targetOf(step, key)
  if (isError(target) && step.at.counters !== null) step.at.counters.refused += 1
  return target
}

/** The memory that `deadLettersOf` takes. */
export function deadLettersBytes(step: DeliveryStep, { name, group }: Managed): number {
  const key = deadLetterKeyOf(step.key, name, group)
  return key === null ? 0 : targetBytes(step, key)
}

/** How the present delivery of `id` ends. */
export function attemptAt(
  step: DeliveryStep,
  { group, management }: Managed,
  id: StreamId,
  { cause, at, reason }: Pick<DeliveryFailure, 'cause' | 'at' | 'reason'>,
): DeliveryAttempt {
  const owner = group.pending.seek(id) ? group.ownerHere() : null
  const consumer = owner?.name ?? management.attempts.failing.of(id).at(-1)?.consumer
  const knowsStart = owner !== null && step.at.level >= FAILURES_LEVEL
  const startedAt = knowsStart ? startOf(step.stream, group, id) : 0
  return attemptOf(consumer ?? '', at, reason ?? cause, Math.min(startedAt, at))
}

/** The memory of the dead letter that `entry` becomes after `attempt`. */
export function letterBytes(
  step: DeliveryStep,
  { name, management }: Managed,
  entry: StreamEntry,
  attempt: DeliveryAttempt,
): number {
  let bytes = NOTES_BYTES + step.key.length + name.length + bytesOfWords(entry)
  // The last attempt is in the history, and in notes of its own.
  for (const each of [...management.attempts.failing.of(entry.id), attempt, attempt])
    bytes += each.consumer.length + each.reason.length
  return bytes
}

/** Lets a pending entry wait until `delay` after `from`. After a seek back it waits for its turn instead. */
export function giveBack(
  step: DeliveryStep,
  group: Group,
  id: StreamId,
  deliveries: Half,
  from: Ms,
  delay: Ms,
): void {
  if (isSuperseded(step, group, id)) {
    moveJob(step, { kind: 'pause', group, entryId: id, until: step.at.now })
    settle(step, group, id)
    return
  }
  const lanes = group.management?.lanes
  const isLast =
    lanes?.turns && delay === 0 && runsAlone({ stream: step.stream, group }, id, step.at)
  group.pending.seek(id)
  group.releaseHere(id, deliveries, delay === 0 ? 0 : from + delay)
  if (isLast) lanes.turns?.refund(lanes.tenantOf(id))
  moveJob(step, { kind: 'pause', group, entryId: id, until: from + delay })
  step.state.wake(step.key)
}

/**
 * The delivery of the pending entry `id` has failed.
 *
 * @returns an error if it must become a dead letter and cannot. Then nothing has changed
 */
export function failEntry(
  step: DeliveryStep,
  managed: Managed,
  id: StreamId,
  failure: DeliveryFailure,
): ErrorReply | null {
  const { group, management } = managed
  const { cause, deliveries, error = '' } = failure
  const entry = step.stream.get(id)
  const ends = entry !== null && isFinal(step, managed, id, failure)
  const attempt = attemptAt(step, managed, id, failure)
  const { growth } = step.state.shared
  const bytes = ends
    ? letterBytes(step, managed, entry, attempt) + deadLettersBytes(step, managed)
    : 0
  if (ends && !growth.spares(bytes)) return outOfMemory
  const target = ends ? deadLettersOf(step, managed) : null
  if (isError(target)) return target
  const { counters } = step.at
  if (counters !== null) counters.failures[cause] += 1
  if (entry === null) {
    settle(step, group, id)
    return null
  }
  const storiesBytes = management.attempts.bytes
  const hasRoom = ends || growth.spares(attemptBytes(attempt))
  const attempts = management.attempts.fail(id, deliveries, attempt, hasRoom)
  growth.take(bytes + management.attempts.bytes - storiesBytes)
  if (target === null) {
    if (
      error !== '' &&
      management.attempts.canExplain(id, attempt, error) &&
      growth.takesExtra(error.length)
    )
      management.attempts.explain(id, error)
    const attemptCount = Number(
      attemptsOf({ stream: step.stream, group }, id, deliveries) || deliveries,
    )
    const delay = failure.delay ?? backoffAfter(management.settings, attemptCount)
    giveBack(step, group, id, deliveries, failure.at, delay)
    return null
  }
  const notes = new Map([
    ['@key', step.key],
    ['@group', managed.name],
    ['@id', formatId(id)],
    ['@consumer', attempt.consumer],
    ['@deliveries', String(deliveries)],
    ['@at', String(step.at.now)],
    ['@reason', attempt.reason],
    ['@history', historyNote(attempts)],
  ])
  noteOriginOfLetter(step, managed.name, entry, notes)
  let letter = withNotes(entry, notes)
  // The entry stays in its stream, so a transaction could copy it again and again.
  step.at.taking.entry(letter.bounds)
  const isJob = findValue(entry, JOB_FIELDS.data) >= 0
  if (step.at.level >= FAILURES_LEVEL && (isJob || error !== '')) {
    const extras = { '@times': timesNote(attempts), '@failure': error }
    for (const [name, text] of Object.entries(extras))
      if (text !== '' && growth.takesExtra(text.length)) notes.set(name, text)
    letter = withNotes(entry, notes)
  }
  const letterId = append(target, letter)
  moveJob(step, { kind: 'death', group, entryId: id, entry, letterId, attempt })
  trimAndReschedule(target)
  settle(step, group, id, 'dead-letter')
  if (counters !== null) counters.deadLetters += 1
  return null
}

/** Lets the lease of `id` begin at `time`. */
export function restamp(group: Group, id: StreamId, time: Ms): void {
  group.pending.seek(id)
  const owner = group.ownerHere()
  if (owner !== null) group.claim(id, owner, time, null)
}
