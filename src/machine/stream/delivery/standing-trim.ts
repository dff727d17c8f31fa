// The standing trim (XCFGSET MAXLEN, MAXAGE, MAXBYTES), and with `MAXLEN 0 ACKED` the work queue.
//
// The limits say how many of the oldest entries are in excess. With KEEPREF and DELREF these are removed. With ACKED a
// sweep visits each of them once and removes it unless a group references it. One that stays is removed when the last
// group settles it.

import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Entries } from '../entry-pass.ts'
import type { Stream } from '../stream.ts'
import { compareIds, HALF_MAX, MAX_ID, MIN_ID, type StreamId } from '../stream-id.ts'
import type { DeliveryStep } from './step.ts'
import { NO_LIMIT, RETAINED_MAX, type StreamDelivery } from './stream-delivery.ts'

/** Entries that one task removes when whole blocks can be dropped. */
const TRIMMED_A_TASK = 10
/** The alarm for MAXAGE is this late, so that one log entry removes many entries. */
const AGE_SLACK_MS: Ms = 100
const NEVER = Number.POSITIVE_INFINITY

/** The oldest entry that the trim may remove or visit now, or null. */
function candidateOf(stream: Stream, { retention, sweptTo }: StreamDelivery): StreamId | null {
  if (retention.policy !== 'acked') return stream.length === 0 ? null : stream.firstId()
  // A queue whose workers come later keeps its work.
  if (stream.groups.size === 0) return null
  const id = stream.idAfter(sweptTo)
  return id === null || stream.groups.references.isAhead(id) ? null : id
}

function idsAfter(stream: Stream, id: StreamId, count: number): StreamId[] {
  const ids: StreamId[] = []
  stream.after(id, ({ ms, seq }) => ids.push({ ms, seq }) < count)
  return ids
}

/** How many entries from `candidate` on are in excess. It may stop counting at `most`. */
function excessOf(
  stream: Stream,
  { retention }: StreamDelivery,
  candidate: StreamId,
  now: Ms,
  most: number,
): number {
  const { maxLength, maxAge, maxBytes, policy } = retention
  const { length } = stream
  const swept = policy === 'acked' ? length - stream.countAfter(candidate) - 1 : 0
  let excess = maxLength === NO_LIMIT ? 0 : length - maxLength
  if (maxBytes !== NO_LIMIT) excess = Math.max(excess, stream.countOver(maxBytes, swept + most))
  if (maxAge !== NO_LIMIT && candidate.ms < now - maxAge)
    excess = Math.max(excess, length - stream.countAfter({ ms: now - maxAge - 1, seq: HALF_MAX }))
  return Math.min(most, excess - swept)
}

/** When the trim has something to do; 0: now; Infinity: not before the stream changes. */
export function trimsAt(stream: Stream, now: Ms): Ms {
  const { delivery } = stream
  const candidate = delivery?.hasLimit === true ? candidateOf(stream, delivery) : null
  if (delivery === null || candidate === null) return NEVER
  if (excessOf(stream, delivery, candidate, now, 1) > 0) return 0
  const { maxAge } = delivery.retention
  return maxAge === NO_LIMIT ? NEVER : Number(candidate.ms) + maxAge + AGE_SLACK_MS
}

/** Asks for what `trim` will read of extents, also after `added` more entries. */
export function foreseeStandingTrim(stream: Stream, now: Ms, added = 1): void {
  const { delivery } = stream
  const candidate = delivery?.hasLimit === true ? candidateOf(stream, delivery) : null
  if (delivery === null || candidate === null) return
  const most = limits.deliveryTasksMax * TRIMMED_A_TASK
  const excess = excessOf(stream, delivery, candidate, now, most)
  if (excess < -added) return
  // The next entry may push out a whole block, and the one after that is the new candidate.
  stream.foresee({ from: candidate, count: excess + added + 1 + stream.length / stream.blockCount })
}

/** Does what the limits ask for, as far as the budget goes. */
export function trim(step: DeliveryStep): void {
  const { state, key, stream, budget } = step
  const { delivery } = stream
  if (delivery?.hasLimit !== true || budget.isSpent) return
  const before = stream.length
  if (delivery.retention.policy === 'acked') sweep(step, delivery)
  else removeExcess(step, delivery)
  if (stream.length === before) return
  stream.trail?.dropRetriesBefore(stream.length === 0 ? null : stream.firstId())
  // With DELREF an entry may have left its lane.
  state.touch(key)
  state.notify(EVENT.STREAM, 'xtrim', key)
}

function removeExcess({ stream, at, budget }: DeliveryStep, delivery: StreamDelivery): void {
  const candidate = candidateOf(stream, delivery)
  if (candidate === null) return
  const hasGroups = stream.groups.size > 0
  const drops = hasGroups && delivery.retention.policy === 'drop'
  const aTask = drops ? 1 : TRIMMED_A_TASK
  const count = excessOf(stream, delivery, candidate, at.now, budget.tasks * aTask)
  if (count <= 0) return
  budget.spend(Math.ceil(count / aTask))
  if (hasGroups) {
    const { references } = stream.groups
    const needed = idsAfter(stream, MIN_ID, count).filter(id => references.has(id)).length
    delivery.trimmedUnread = Math.min(delivery.trimmedUnread + needed, RETAINED_MAX)
  }
  if (drops) stream.trimByReferences(stream.length - count, null, false, 0, 'drop')
  else stream.trim(stream.length - count, null, false, 0)
}

function sweep({ stream, at, budget }: DeliveryStep, delivery: StreamDelivery): void {
  const candidate = candidateOf(stream, delivery)
  if (candidate === null) {
    // In a work queue every later entry is in excess, and is removed when it is settled.
    if (delivery.retention.maxLength === 0 && stream.groups.size > 0) delivery.sweptTo = MAX_ID
    return
  }
  const count = excessOf(stream, delivery, candidate, at.now, budget.tasks)
  if (count <= 0) return
  const { references } = stream.groups
  for (const id of idsAfter(stream, delivery.sweptTo, count)) {
    if (references.isAhead(id)) return
    budget.spend()
    delivery.sweptTo = id
    if (!references.has(id)) stream.delete(id)
  }
}

/** A group has settled `id`. Removes the entry if it only stayed for its references. */
export function removeIfSettled(
  { state, key, stream }: DeliveryStep,
  id: StreamId,
  entries: Entries = stream,
): void {
  const { delivery } = stream
  if (delivery?.retention.policy !== 'acked') return
  const isExcess = delivery.retention.maxLength === 0 || compareIds(id, delivery.sweptTo) <= 0
  if (!isExcess || stream.groups.references.has(id) || !entries.delete(id)) return
  state.noteChange(key)
  state.notify(EVENT.STREAM, 'xdel', key)
}

/** References have gone without being settled one by one, or the limits have changed. */
export function sweepAgain({ delivery }: Stream): void {
  if (delivery !== null) delivery.sweptTo = MIN_ID
}
