// Entries whose end has come. One with a TTL is deleted or becomes a dead letter. A delayed one leaves `{key}:later`
// and arrives in its stream. A recurring one arrives as a copy, and waits again.

import { Argv } from '../../../base/argv.ts'
import { JOBS_LEVEL, type Level, OWN_KEYS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../command.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { noteUnannounced } from '../../unannounced-change.ts'
import { parseId } from '../id-text.ts'
import { WORKERS } from '../jobs/format.ts'
import { isReplaced } from '../jobs/transitions.ts'
import type { Stream, StreamEntry } from '../stream.ts'
import { compareIds, formatId, type StreamId } from '../stream-id.ts'
import { admit, refilledAs, waitsInBacklog } from '../tenants/arrivals.ts'
import { tenantOf } from '../tenants/names.ts'
import { markOf, NO_MARK } from './arrival-turns.ts'
import { expiredKeyOf, laterKeyOf, noCompanion } from './companions.ts'
import { type End, type EndKind, UNPLANNED } from './deadlines.ts'
import { REFUSED_RETRY_MS } from './failing.ts'
import { PENDING_BYTES } from './growth.ts'
import {
  asArgv,
  bytesOfWords,
  type EntryFields,
  type Noted,
  numberOf,
  readNotes,
  withNotes,
} from './notes.ts'
import { intervalOf, isValidInterval, nextByInterval, TIME_MAX } from './recurrence.ts'
import { trimAndReschedule } from './reschedule.ts'
import type { DeliveryStep } from './step.ts'
import { StreamDelivery } from './stream-delivery.ts'
import { append, movedBytes, remove, targetBytes, targetOf } from './target.ts'

/** The longest wait of a delayed entry that its stream has refused. It waits as long as it is late. */
const REFUSED_WAIT_MAX: Ms = 60_000

/** Approximate memory of the notes of an expired entry, beside its key. */
const NOTES_BYTES = 64

/** Which ends a command handles. With `no-growth` recurring entries wait, because memory or disk is full. */
export type EndScope = 'expiries' | 'no-growth' | 'all'

/**
 * What a leader has decided for an entry whose end has come. `copy`: its removal would read a lost block, so it stays
 * behind with a TTL. A time: its own block is lost, and it waits so much longer.
 */
export type Arrival = { readonly id: StreamId; readonly how: 'move' | 'copy' | Ms }

export function deliveryOf(stream: Stream): StreamDelivery {
  stream.delivery ??= new StreamDelivery()
  return stream.delivery
}

export function setEnd(stream: Stream, id: StreamId, at: Ms, kind: EndKind): void {
  deliveryOf(stream).ends.set(id, at, kind)
}

/** The mark for the end of a delayed entry with these fields. */
export function markAt(level: Level, fields: EntryFields): number {
  return level < OWN_KEYS_LEVEL ? NO_MARK : markOf(tenantOf(fields))
}

/** Whether the TTL of the entry `id` is over. */
export function hasExpired({ delivery }: Stream, id: StreamId, now: Ms): boolean {
  const end = delivery === null || delivery.ends.size === 0 ? null : delivery.ends.of(id)
  return end !== null && (end.kind === 'overdue' || (end.kind === 'expires' && end.at <= now))
}

/** Handles the ends that have come, as far as the budget goes. */
export function endEntries(step: DeliveryStep, reach: EndScope): void {
  const { stream, at, budget } = step
  const { delivery } = stream
  if (delivery === null) return
  for (; !budget.isSpent; budget.spend()) {
    const end = delivery.ends.first()
    if (end === null || end.at > at.now) return
    if (end.kind === 'arrives' && reach === 'expiries') return
    endEntry(step, end, reach)
  }
}

/** The same for the ends of `arrivals` alone. */
export function endNamed(step: DeliveryStep, reach: EndScope, arrivals: readonly Arrival[]): void {
  const { stream, at, budget } = step
  for (const { id, how } of arrivals) {
    if (budget.isSpent) return
    const end = stream.delivery?.ends.of(id) ?? null
    if (end === null || end.at > at.now) continue
    if (typeof how === 'number') {
      setEnd(stream, id, at.now + how, end.kind)
      if (at.counters !== null) at.counters.refused += 1
    } else if (how === 'move' || end.kind === 'arrives') endEntry(step, end, reach, how === 'copy')
    else setEnd(stream, id, at.now + REFUSED_RETRY_MS, end.kind)
    budget.spend()
  }
}

function endEntry(step: DeliveryStep, end: End, reach: EndScope, stays = false): void {
  const { stream, at } = step
  const { ends, retention } = deliveryOf(stream)
  const entry = stream.get(end.id)
  if (entry === null) ends.remove(end.id)
  else if (end.kind !== 'arrives') expire(step, end, entry, retention.deadLetter)
  else if (reach === 'no-growth' && ends.isRecurring(end.id))
    setEnd(stream, end.id, at.now + REFUSED_RETRY_MS, 'arrives')
  else arrive(step, end, entry, stays)
}

/** `targetOf`, if memory has room for `bytes`. @param mayWait whether it waits while memory is short */
function fittingTarget(
  step: DeliveryStep,
  key: string,
  bytes: number,
  mayWait: boolean,
): DeliveryStep | ErrorReply {
  const { growth } = step.state.shared
  const all = bytes + targetBytes(step, key)
  if (!(mayWait ? growth.spares(all) : growth.has(all))) return growth.refuse()
  const target = targetOf(step, key)
  if (!isError(target)) growth.take(all)
  return target
}

function expire(step: DeliveryStep, end: End, entry: StreamEntry, deadLetter: string): void {
  const { key, stream, at } = step
  if (deadLetter !== '') {
    const targetKey = expiredKeyOf(key, deadLetter)
    const bytes = NOTES_BYTES + key.length + movedBytes(entry)
    const target = targetKey === null ? noCompanion : fittingTarget(step, targetKey, bytes, true)
    if (isError(target)) {
      setEnd(stream, end.id, at.now + REFUSED_RETRY_MS, 'overdue')
      if (at.counters !== null) at.counters.refused += 1
      return
    }
    const notes = new Map([
      ['@key', key],
      ['@id', formatId(end.id)],
      ['@at', String(at.now)],
      ['@reason', 'expired'],
    ])
    append(target, withNotes(entry, notes))
    trimAndReschedule(target)
  }
  remove(step, end.id)
  count(step, end, deadLetter === '' ? 'deleted' : 'moved')
}

function count({ at }: DeliveryStep, end: End, how: 'deleted' | 'moved' | 'recurred'): void {
  if (at.counters === null) return
  at.counters.ends[how] += 1
  at.counters.late(at.now - end.at)
}

/** Ends the wait of a delayed entry. If its stream refuses it, it is tried again soon. @returns false: it recurs */
export function arriveNow(step: DeliveryStep, id: StreamId): boolean {
  const entry = step.stream.get(id)
  if (entry === null || deliveryOf(step.stream).ends.isRecurring(id)) return false
  arrive(step, { id, at: step.at.now, kind: 'arrives' }, entry)
  trimAndReschedule(step)
  return true
}

/** Whether a group has yet to get the entry `last`. It reads no entry, since that one may be on disk. */
function isWaiting(step: DeliveryStep, last: string): boolean {
  if (waitsInBacklog(step, last)) return true
  const { stream } = step
  const id = refilledAs(step, last) ?? parseId(Argv.of(last), 0)
  if (id === null || stream.length === 0) return false
  if (compareIds(id, stream.firstId()) < 0 || compareIds(id, stream.topId()) > 0) return false
  const group = stream.groups.get(WORKERS)
  if (group === undefined) return stream.groups.size === 0 || stream.groups.references.isAhead(id)
  if (group.pending.seek(id)) return group.ownerHere() === null
  return compareIds(id, group.lastId) > 0 || group.refersTo(id)
}

function arrive(step: DeliveryStep, end: End, entry: StreamEntry, stays = false): void {
  const { key, stream, at } = step
  const { ends } = deliveryOf(stream)
  const noted = readNotes(entry)
  const targetKey = noted?.notes.get('@key')
  // A copy of the stream under another name delivers nothing. So a forged dump cannot reach other keys either.
  if (noted === null || targetKey === undefined || laterKeyOf(targetKey) !== key) {
    ends.remove(end.id)
    return
  }
  const dueAt = numberOf(noted.notes, '@at', TIME_MAX) ?? end.at
  const recurs = ends.isRecurring(end.id)
  if (!recurs && isReplaced(step.state, targetKey, noted.own, end.id)) {
    if (stays) ends.set(end.id, at.now + REFUSED_RETRY_MS, 'expires')
    else remove(step, end.id)
    count(step, end, 'deleted')
    return
  }
  const bytes = recurs ? PENDING_BYTES + bytesOfWords(noted.own) : movedBytes(noted.own)
  const target = fittingTarget(step, targetKey, bytes, recurs)
  if (isError(target)) {
    putOff(step, end.id, dueAt)
    return
  }
  const last = recurs && at.level >= JOBS_LEVEL ? noted.notes.get('@last') : undefined
  if (last !== undefined && isWaiting(target, last)) {
    recur(step, end.id, noted, dueAt, null)
    return
  }
  const ttl = numberOf(noted.notes, '@ttl', limits.durationMsMax)
  const arrived = admit(target, noted.own, { from: end.id, recurs, expires: ttl !== null })
  if (isError(arrived)) {
    putOff(step, end.id, dueAt)
    return
  }
  if (ttl !== null) setEnd(target.stream, arrived.entryId, at.now + ttl, 'expires')
  trimAndReschedule(target)
  if (recurs) recur(step, end.id, noted, dueAt, last === undefined ? null : arrived.name)
  else if (stays) ends.set(end.id, at.now + REFUSED_RETRY_MS, 'expires')
  else remove(step, end.id)
  count(step, end, recurs ? 'recurred' : 'moved')
}

function putOff({ stream, at }: DeliveryStep, id: StreamId, dueAt: Ms): void {
  const wait = Math.min(Math.max(at.now - dueAt, REFUSED_RETRY_MS), REFUSED_WAIT_MAX)
  setEnd(stream, id, at.now + wait, 'arrives')
  if (at.counters !== null) at.counters.refused += 1
}

/** @param arrived the new entry, if the next arrival depends on it */
function recur(
  step: DeliveryStep,
  id: StreamId,
  { own, notes }: Noted,
  last: Ms,
  arrived: string | null,
): void {
  const noted = { own, notes: arrived ? new Map(notes).set('@last', arrived) : notes }
  const interval = intervalOf(notes.get('@rule') ?? '')
  if (interval !== null && isValidInterval(interval)) {
    plan(step, id, noted, nextByInterval(last, interval, step.at.now))
    return
  }
  if (arrived !== null) plan(step, id, noted, last)
  setEnd(step.stream, id, UNPLANNED, 'arrives')
}

/** Sets the next occurrence of a recurring entry, also in its note. */
export function plan(
  { state, key, stream, at: { level } }: DeliveryStep,
  id: StreamId,
  noted: Noted,
  at: Ms,
): void {
  const notes = new Map(noted.notes).set('@at', String(at))
  stream.rewrite(id, asArgv(withNotes(noted.own, notes)))
  // A schedule from an earlier level gets its mark here, or each of its occurrences would hold up the turns.
  deliveryOf(stream).ends.set(id, at, 'arrives', markAt(level, noted.own))
  noteUnannounced(state, key)
}
