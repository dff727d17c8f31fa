// The ways in which XREADGROUP reads pending entries again: by claims, and as the consumer's history.

import { GONE_ENTRIES_LEVEL } from '../../../base/level.ts'
import type { ApplyContext } from '../../command.ts'
import { array, integer, NULL_ARRAY, type Reply } from '../../replies/reply.ts'
import type { Growth } from '../delivery/growth.ts'
import { settle } from '../delivery/settle.ts'
import { type DeliveryStep, ROW_WORK } from '../delivery/step.ts'
import type { Consumer, Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { moveJob } from '../jobs/transitions.ts'
import { entryReply, type Stream, type StreamEntry } from '../stream.ts'
import { compareIds, type Half, type StreamId } from '../stream-id.ts'
import type { ReadBudget } from './read-budget.ts'

/** Approximate bytes of the two numbers after an entry. Constant, because the exact size depends on the time. */
export const CLAIM_NUMBERS_BYTES = 16

export type GroupRead = {
  readonly stream: Stream
  readonly group: Group
  readonly consumer: Consumer
  /** Most entries from this stream. */
  count: number
  readonly budget: ReadBudget
  readonly growth: Growth
  readonly at: ApplyContext
}

type Claimable = { readonly entry: StreamEntry; readonly idle: number; readonly count: Half }

/** An entry in a reply with CLAIM: with its idle time and number of deliveries before this one. */
export function claimReply(reply: Reply, idle: number, count: Half): Reply {
  return reply.kind === 'array' ? array([...reply.items, integer(idle), integer(count)]) : reply
}

/**
 * What the visitor of `due` returns below GONE_ENTRIES_LEVEL for a pending entry that is not in the stream.
 *
 * @returns null: it is gone for good; true: it may be added again, because XSETID has set the last ID back
 */
function passingOver(id: StreamId, stream: Stream): true | null {
  return compareIds(id, stream.lastId) > 0 ? true : null
}

/**
 * Gives the consumer the pending entries that were idle for `minIdle` ms, oldest delivery first. Entries
 * that were deleted from the stream are dropped, as far as the budget of `step` goes.
 */
export function claimIdle(step: DeliveryStep, reading: GroupRead, minIdle: number): Reply[] {
  const { stream, group, consumer, count, budget, at } = reading
  const found: Claimable[] = []
  const gone: StreamId[] = []
  const drops = at.level >= GONE_ENTRIES_LEVEL
  group.due(at.now - minIdle, drops ? null : stream.setBacks, id => {
    if (found.length >= count || budget.isSpent) return false
    const entry = stream.get(id)
    if (entry === null && !drops) return passingOver(id, stream)
    if (entry === null) {
      if (step.budget.isSpent) return false
      step.budget.spend()
      gone.push(id)
      return true
    }
    group.pending.seek(id)
    budget.add(id, entry.bounds, CLAIM_NUMBERS_BYTES)
    const idle = Math.max(0, at.now - group.timeHere())
    found.push({ entry, idle, count: group.pending.wide(PENDING_COUNT) })
    return true
  })
  for (const id of gone) settle(step, group, id)
  step.state.shared.strain += gone.length * ROW_WORK
  for (const { entry } of found) {
    group.pending.seek(entry.id)
    group.claim(entry.id, consumer, at.now, group.countHere())
  }
  if (found.length > 0) consumer.activeTime = at.now
  if (at.counters !== null) at.counters.deliveries.again += found.length
  if (!at.asked) return found.map(() => NULL_ARRAY)
  return found.map(({ entry, idle, count: before }) =>
    claimReply(entryReply(entry.id, entry.bytes, entry.bounds), idle, before),
  )
}

/** When `claimIdle` will find or drop an entry if nothing else changes; null: never. */
export function nextDue(
  { stream, group }: Pick<GroupRead, 'stream' | 'group'>,
  minIdle: number,
  { level }: ApplyContext,
): number | null {
  let due: number | null = null
  const drops = level >= GONE_ENTRIES_LEVEL
  group.due(Number.POSITIVE_INFINITY, drops ? null : stream.setBacks, id => {
    if (!drops && !stream.has(id)) return passingOver(id, stream)
    group.pending.seek(id)
    due = group.timeHere() + minIdle
    return false
  })
  return due
}

/**
 * Delivers the consumer's pending entries after `after` again. Deleted ones are returned without fields.
 *
 * @param counts false: their delivery counts stay as they are
 */
export function history(reading: GroupRead, after: StreamId, counts: boolean): Reply[] {
  const { stream, group, consumer, count, budget, at } = reading
  const entries: Reply[] = []
  const ids = group.idsOf(consumer)
  let left = count
  if (ids.seek(after)) ids.next()
  for (; ids.valid && left > 0 && !budget.isSpent; ids.next()) {
    const id = ids.id()
    const entry = stream.get(id)
    budget.add(id, entry?.bounds ?? null)
    if (entry !== null) {
      group.pending.seek(id)
      if (!counts) moveJob(reading, { kind: 'renewal', group, entryId: id, time: at.now })
      group.claim(id, consumer, at.now, counts ? group.countHere() : null)
    }
    if (at.asked)
      entries.push(
        entry === null
          ? array([{ kind: 'id', id }, NULL_ARRAY])
          : entryReply(id, entry.bytes, entry.bounds),
      )
    left -= 1
  }
  return entries
}
