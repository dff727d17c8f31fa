// XREADGROUP `>` where the group or its stream has settings (docs/reference/delivery.md).
//
// The read first does the tasks that are due. Then it delivers, in this order: failed entries whose wait is over, idle
// ones with CLAIM, entries whose key has become free, and new entries. A last attempt ends the read
// (delivery/last-attempt.ts). In a queue with tenants it first passes over the new entries, and then delivers by turns.

import { FENCE_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext } from '../../command.ts'
import { NULL_ARRAY, type Reply } from '../../replies/reply.ts'
import { allowanceOf } from '../delivery/allowance.ts'
import { DeliveryFilter } from '../delivery/delivery-filter.ts'
import { afterDeliveries } from '../delivery/delivery-rate.ts'
import { endEntries, hasExpired } from '../delivery/due-entries.ts'
import { type Managed, managedOf } from '../delivery/failing.ts'
import { PENDING_BYTES } from '../delivery/growth.ts'
import { isLastAttempt, mustFinish } from '../delivery/last-attempt.ts'
import { endLeases } from '../delivery/lease-expiry.ts'
import { trimAndReschedule } from '../delivery/reschedule.ts'
import { settle } from '../delivery/settle.ts'
import { type DeliveryStep, ROW_WORK, TaskBudget } from '../delivery/step.ts'
import type { Consumer, Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import type { InGroup } from '../journal/attempts.ts'
import { forgetPassedSkips } from '../lineage.ts'
import { entryReply } from '../stream.ts'
import { equalIds, type StreamId } from '../stream-id.ts'
import { activeTenantsOf, beginTurns, extendPause } from '../tenants/configuring.ts'
import { LINED_MAX } from '../tenants/lining.ts'
import type { Turns } from '../tenants/turns.ts'
import { noteGroupRead } from '../tenants/window.ts'
import { CLAIM_NUMBERS_BYTES, claimIdle, claimReply, type GroupRead } from './group-reading.ts'
import { deliverNew } from './new-entries.ts'
import type { ReadPart } from './sliced-reply.ts'

type Options = { readonly group: string; readonly noAck: boolean; readonly minIdle: Ms | null }

export class ManagedRead {
  readonly entries: ReadPart[] = []
  /** There may be more for the reader at once, mostly because the budget for tasks was spent. */
  isCut = false
  /** Whether the read has delivered a last attempt, which nothing may follow. */
  isAlone = false
  readonly #step: DeliveryStep
  readonly #reading: GroupRead
  readonly #options: Options
  /** Entries that may still be delivered. */
  #left = 0

  constructor(step: DeliveryStep, reading: GroupRead, options: Options) {
    this.#step = step
    this.#reading = reading
    this.#options = options
  }

  run(): void {
    const step = this.#step
    const reading = this.#reading
    const { group, consumer, at } = reading
    const managed = managedOf(this.#options.group, group)
    const tenants = activeTenantsOf(step.stream)
    if (tenants !== null) {
      extendPause(step, tenants)
      beginTurns(step.stream, group)
    }
    if (managed !== null) endLeases(step, managed, 'reader')
    endEntries(step, 'expiries')
    const allowed = Math.min(reading.count, allowanceOf(group, consumer, at.now))
    const { leasedCount: leased, lastId, turns } = group
    const count =
      turns === null ? this.#deliverInOrder(managed, allowed) : this.#deliverByTurns(turns, allowed)
    if (tenants !== null) noteGroupRead(step, tenants, group)
    if (
      step.stream.lineage.skips.size > 0 &&
      at.level >= FENCE_LEVEL &&
      !equalIds(lastId, group.lastId)
    )
      forgetPassedSkips(step.stream, this.#options.group, group.lastId)
    if (managed !== null) {
      const { management } = managed
      management.debt = afterDeliveries(management.debt, management.settings, at.now, count)
      // A consumer that has lost an entry to this one may wait for room.
      const hasTaken = management.limitsConsumers && group.leasedCount < leased + count
      // Busy consumers get nothing while a last attempt is first in line.
      if (hasTaken || this.isAlone) step.state.wake(step.key)
    }
    const { length } = step.stream
    trimAndReschedule(step, group)
    // Dead letters may have taken the room for the reply, and DELREF may have freed a key or a place in flight.
    this.isCut ||= at.taking.isSpent || step.stream.length < length
  }

  #begin(allowed: number): void {
    const { consumer, at } = this.#reading
    this.#left = !this.#options.noAck && mustFinish(this.#reading, consumer, at) ? 0 : allowed
  }

  /** @returns how many entries it has delivered */
  #deliverInOrder(managed: Managed | null, allowed: number): number {
    const reading = this.#reading
    const { group: name, noAck, minIdle } = this.#options
    this.#begin(allowed)
    if (managed !== null) this.#deliverKnown(managed)
    else if (minIdle !== null) this.#add(claimIdle(this.#step, reading, minIdle))
    const known = this.entries.length
    const filter = new DeliveryFilter(this.#step, name, reading.group, noAck)
    const rest = { ...reading, count: this.#left }
    for (const part of deliverNew(rest, noAck, minIdle !== null, filter)) this.entries.push(part)
    filter.end()
    this.isCut ||= filter.isCut
    return known + filter.count
  }

  /** @returns how many entries it has delivered */
  #deliverByTurns(turns: Turns, allowed: number): number {
    const { state, key, at } = this.#step
    const hasWoken = turns.advance(at.now)
    const knowsAll = allowed === 0 || this.#lineUp(turns)
    this.#begin(knowsAll ? allowed : 0)
    this.#deliverEach(this.#idleEntries())
    this.#deliverEach(() => this.#unlessAlone(turns.next()), turns)
    // Other readers were told of only one of the tenants that have woken.
    if (hasWoken && turns.readyCount(at.now) > 0) state.wake(key)
    this.isCut ||= !knowsAll
    return this.entries.length
  }

  /** Passes over new entries. @returns false: more follow, and one of them may have the next turn */
  #lineUp(turns: Turns): boolean {
    const { group, growth, at } = this.#reading
    const fitting = Math.floor(growth.bytes / PENDING_BYTES)
    const isTight = growth.isShort || fitting < LINED_MAX
    // Where memory is short, the jobs that can start come first, since they free some.
    if ((growth.isShort || fitting === 0) && turns.readyCount(at.now) > 0) return true
    const most = Math.min(fitting, growth.isShort ? limits.deliveryTasksMax : LINED_MAX)
    const step = { ...this.#step, budget: new TaskBudget(most) }
    const filter = new DeliveryFilter(step, this.#options.group, group, false)
    deliverNew({ ...this.#reading, count: 1 }, false, false, filter)
    filter.end()
    step.state.shared.strain += (most - step.budget.tasks) * ROW_WORK
    return !filter.isCut || (isTight && turns.readyCount(at.now) > 0)
  }

  #add(entries: readonly Reply[]): void {
    for (const entry of entries) this.entries.push(entry)
    this.#left -= entries.length
  }

  /** Delivers entries that the group has come to before. */
  #deliverKnown({ group, management }: Managed): void {
    // They are found first, so that an entry which this read delivers is not claimed as well.
    const idle = this.#idleEntries()
    this.#deliverEach(() => this.#unlessAlone(group.order.firstReady(this.#step.at.now)))
    this.#deliverEach(idle)
    this.#deliverEach(() => management.lanes?.firstReady() ?? null)
  }

  /** Gives the entries that CLAIM takes, one at each call. */
  #idleEntries(): () => StreamId | null {
    const { group, budget, at } = this.#reading
    const { minIdle } = this.#options
    const most = Math.min(this.#left, budget.entriesMax)
    const idle = minIdle === null ? [] : group.order.leases(0, at.now - minIdle, most)
    let next = 0
    return () => idle[next++]?.id ?? null
  }

  /** The entry `id`, which is first in line. A last attempt ends the read, and waits unless it is the first entry. */
  #unlessAlone(id: StreamId | null): StreamId | null {
    const { stream, consumer, budget, at } = this.#reading
    if (id === null || this.#options.noAck || !isLastAttempt(this.#reading, id, at)) return id
    if (!stream.has(id) || hasExpired(stream, id, at.now)) return id
    this.isAlone = budget.entries === 0 && !mustFinish(this.#reading, consumer, at)
    this.#left = this.isAlone ? 1 : 0
    return this.isAlone ? id : null
  }

  /** @param next must not return an entry again that was delivered or settled @param turns has chosen them */
  #deliverEach(next: () => StreamId | null, turns: Turns | null = null): void {
    const step = this.#step
    const { stream, group, budget, at } = this.#reading
    while (this.#left > 0 && !budget.isSpent && !this.isCut) {
      const id = next()
      if (id === null) return
      const entry = hasExpired(stream, id, at.now) ? null : stream.get(id)
      if (entry !== null) {
        budget.add(id, entry.bounds, this.#options.minIdle === null ? 0 : CLAIM_NUMBERS_BYTES)
        turns?.charge()
        this.#deliver(id, at.asked ? entryReply(id, entry.bytes, entry.bounds) : NULL_ARRAY)
      } else if (step.budget.isSpent) {
        this.isCut = true
        this.#left = 0
      } else {
        step.budget.spend()
        settle(step, group, id)
      }
    }
  }

  #deliver(id: StreamId, reply: Reply): void {
    const { group, consumer, at } = this.#reading
    const { noAck, minIdle } = this.#options
    const isPending = group.pending.seek(id)
    const before = isPending ? group.pending.wide(PENDING_COUNT) : 0
    const idle = isPending && group.ownerHere() !== null ? at.now - group.timeHere() : 0
    this.#add([minIdle === null ? reply : claimReply(reply, Math.max(0, idle), before)])
    if (at.counters !== null) at.counters.deliveries[isPending ? 'again' : 'first'] += 1
    if (noAck) {
      settle(this.#step, group, id)
      return
    }
    if (isPending) group.claim(id, consumer, at.now, group.countHere())
    else group.deliver(id, consumer, at.now)
    consumer.activeTime = at.now
  }
}

/** Whether CLAIM `minIdle` adds nothing to a read of `group`, because no lease lasts so long. */
export function claimsNothing({ management }: Group, minIdle: Ms): boolean {
  return management !== null && minIdle > limits.durationMsMax
}

/** When CLAIM `minIdle` will find an entry in a managed group if nothing else changes; null: never. */
export function nextIdle(
  of: InGroup,
  consumer: Consumer | null,
  minIdle: Ms,
  at: ApplyContext,
): Ms | null {
  const { group } = of
  // A change that lets the consumer have an entry wakes it.
  if (allowanceOf(group, consumer, at.now) === 0) return null
  if (consumer !== null && mustFinish(of, consumer, at)) return null
  const [oldest] = group.order.leases(0, Number.POSITIVE_INFINITY, 1)
  return oldest === undefined ? null : oldest.time + minIdle
}
