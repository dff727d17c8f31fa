// Joins an old copy of a stream with the live one, so that each group gets what it has finished in neither
// (docs/internals/load.md).
//
// The old blocks go in front, and each group goes back to its old position. So a backlog costs nothing for each entry.

import { FENCE_LEVEL, PARTITIONS_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { NO_DEBT } from './delivery/delivery-rate.ts'
import { deliveryOf } from './delivery/due-entries.ts'
import { Redrives } from './delivery/redrives.ts'
import { sweepAgain } from './delivery/standing-trim.ts'
import type { DeliveryStep } from './delivery/step.ts'
import { NO_RETENTION } from './delivery/stream-delivery.ts'
import { append } from './delivery/target.ts'
import { Group } from './groups/group.ts'
import { joinSettings, joinUnsettled } from './groups/group-join.ts'
import { COUNT_MAX } from './groups/lag.ts'
import { WORKERS } from './jobs/format.ts'
import { type QueueState, queueStateOf, WORKER_SETTINGS } from './jobs/queue-state.ts'
import { takeRetries } from './jobs/replay.ts'
import { renumbering, takeOrigins } from './jobs/restored-origins.ts'
import { Trail } from './jobs/trail.ts'
import { type JoinFacts, type JoinPlan, joinFactsOf, obstacleToWork } from './join-plan.ts'
import { clipped, type IdRange, isSkipped, type NewIdOf, skipsWithin } from './lineage.ts'
import type { Stream } from './stream.ts'
import {
  compareIds,
  earlierId,
  equalIds,
  formatId,
  half,
  laterId,
  MAX_ID,
  MIN_ID,
  type StreamId,
} from './stream-id.ts'
import { joinTenants } from './tenants/joining.ts'

/** An old entry above the edge, which was appended as `last`. */
type Renumbered = IdRange & { readonly oldId: StreamId }

/** Whether one stream can hold the managed groups of both. */
export function groupsFit(live: Stream, old: Stream): boolean {
  const names = [...live.groups.managed, ...old.groups.managed].map(([name]) => name)
  return new Set(names).size <= limits.managedGroupsMax
}

export class Join {
  readonly #step: DeliveryStep
  readonly #live: Stream
  readonly #before: JoinFacts
  readonly #old: Stream
  readonly #plan: JoinPlan
  readonly #renumbered: Renumbered[] = []

  /** @param old must not be used afterwards */
  constructor(step: DeliveryStep, old: Stream, plan: JoinPlan) {
    this.#step = step
    this.#live = step.stream
    this.#before = joinFactsOf(step.stream)
    this.#old = old
    this.#plan = plan
  }

  run(): NewIdOf {
    const { state, key, stream } = this.#step
    const { isAnew, edge } = this.#plan
    this.#joinEntries()
    this.#joinEnds()
    this.#joinRedrives()
    if (isAnew) this.#joinSettings()
    const moved = new Map(this.#renumbered.map(each => [formatId(each.oldId), each.last]))
    const idsUpTo =
      (last: StreamId): NewIdOf =>
      id =>
        compareIds(id, last) <= 0 ? id : (moved.get(formatId(id)) ?? null)
    // A stream that was made anew may have given an old ID above the edge to another job.
    takeRetries(stream, this.#old, idsUpTo(isAnew ? edge : stream.lastId))
    takeOrigins(this.#step, this.#old, edge, isAnew)
    this.#joinGroups()
    this.#noteReusedIds()
    sweepAgain(stream)
    state.table.longStreams.note(key, stream)
    if (stream.needsAlarm) state.alarms.advance(key, 0)
    state.touch(key)
    return idsUpTo(edge)
  }

  #joinEntries(): void {
    const [live, old] = [this.#live, this.#old]
    const { isAnew, edge, front } = this.#plan
    const added = BigInt(live.entriesAdded) + (isAnew ? BigInt(old.entriesAdded) : 0n)
    live.lastId = laterId(live.lastId, edge)
    live.maxDeletedId = laterId(live.maxDeletedId, earlierId(old.maxDeletedId, edge))
    if (isAnew && front.length < old.length)
      old.after(edge, entry => {
        const after = live.lastId
        const oldId = { ms: entry.ms, seq: entry.seq }
        const fields = { bytes: entry.bytes, bounds: entry.bounds() }
        const last = append(this.#step, renumbering(this.#step, old, oldId, fields))
        this.#renumbered.push({ after, last, oldId })
        return true
      })
    live.prepend(front.runs.frozen())
    live.entriesAdded =
      added < live.length ? live.length : half(added < COUNT_MAX ? added : COUNT_MAX)
  }

  /** The old ends take in the live ones, which are usually fewer. Of two schedules with one name the live one stays. */
  #joinEnds(): void {
    const ends = this.#old.delivery?.ends
    if (ends === undefined || ends.size === 0) return
    const delivery = deliveryOf(this.#live)
    const moved = this.#renumbered.map(({ oldId, last }) => ({
      id: last,
      end: ends.of(oldId),
      name: ends.nameOf(oldId),
    }))
    ends.removeAfter(this.#plan.edge)
    for (const { id, end, name } of moved) {
      if (end !== null) ends.set(id, end.at, end.kind, end.mark)
      if (name !== null) ends.name({ name, id })
    }
    const outdated = ends.takeIn(delivery.ends)
    delivery.ends = ends
    for (const id of outdated) this.#live.delete(id)
  }

  #joinRedrives(): void {
    const { edge } = this.#plan
    const all = [
      ...clipped(this.#old.delivery?.redrives.all() ?? [], { after: MIN_ID, last: edge }),
      ...clipped(this.#live.delivery?.redrives.all() ?? [], { after: edge, last: MAX_ID }),
    ]
    if (all.length > 0 || this.#live.delivery !== null)
      deliveryOf(this.#live).redrives = new Redrives(all.slice(-limits.redrivesMax))
  }

  /** The live stream's settings are newer, so the old ones only fill gaps. No limit may remove unfinished entries. */
  #joinSettings(): void {
    const [live, old, before] = [this.#live, this.#old, this.#before]
    const own = before.retention
    const former = old.delivery?.retention ?? NO_RETENTION
    const isUnset = live.delivery?.hasLimit !== true && own.policy === NO_RETENTION.policy
    const takesFormer = before.isBlank
      ? isUnset || obstacleToWork(before, own, old) !== null
      : isUnset && obstacleToWork(before, former, old) === null
    const deadLetter = own.deadLetter || former.deadLetter
    if (live.delivery !== null || old.delivery !== null)
      deliveryOf(live).retention = { ...(takesFormer ? former : own), deadLetter }
    if (old.idempotence !== null && (live.idempotence === null || before.isBlank))
      live.idempotence = old.idempotence
    for (const [name, group] of old.groups) {
      if (!live.groups.has(name)) live.groups.add(name, new Group(MIN_ID, null))
      joinSettings(live.groups, name, group)
    }
    if (old.queue !== null) this.#joinQueue(old.queue)
    joinTenants(this.#step, old)
    live.trail ??= old.trail
  }

  /** What was configured returns in place of the defaults of the worker that has made the queue again. */
  #joinQueue(former: QueueState): void {
    const [live, old] = [this.#live, this.#old]
    const queue = queueStateOf(live)
    const isLost = (setting: string): boolean =>
      former.isPinned(setting) && !queue.isPinned(setting)
    queue.timeout ||= former.timeout
    for (const [name] of live.groups.managed) {
      const [own, lost] = [queue.optionsOf(name), former.optionsOf(name)]
      if (lost !== undefined)
        queue.setOptions(name, { ...(own ?? lost), timeout: own?.timeout ?? lost.timeout })
    }
    const { retention } = deliveryOf(live)
    if (isLost('maxLength') && retention.policy === 'acked' && old.delivery !== null) {
      const kept = old.delivery.retention
      const { maxAge } =
        this.#step.at.level < PARTITIONS_LEVEL || retention.maxAge > 0 ? retention : kept
      deliveryOf(live).retention = { ...retention, maxLength: kept.maxLength, maxAge }
      queue.pin('maxLength')
    }
    const management = live.groups.get(WORKERS)?.management
    const settings = old.groups.get(WORKERS)?.management?.settings
    if (!management || settings === undefined) return
    // Pending entries depend on the order.
    for (const name of WORKER_SETTINGS.filter(name => isLost(name) && name !== 'orderBy')) {
      management.settings = { ...management.settings, [name]: settings[name] }
      management.debt = NO_DEBT
      queue.pin(name)
    }
  }

  /** Old dead letters keep the IDs of their entries, which above the edge may now belong to live jobs. */
  #noteReusedIds(): void {
    const [live, old] = [this.#live, this.#old]
    const { isAnew, edge } = this.#plan
    if (!isAnew || this.#step.at.level < FENCE_LEVEL || old.groups.managed.length === 0) return
    const reused = compareIds(old.lastId, edge) > 0 ? old.lastId : old.trail?.reusedUpTo
    if (reused === undefined) return
    live.trail ??= new Trail()
    live.trail.reusedUpTo = laterId(live.trail.reusedUpTo, reused)
  }

  #joinGroups(): void {
    const [live, old] = [this.#live, this.#old]
    const { isAnew, edge } = this.#plan
    const skips = new Map<string, readonly IdRange[]>()
    const countAfter = live.counter()
    for (const [name] of live.groups) {
      const group = live.groups.get(name) as Group
      const former = old.groups.get(name)
      if (former !== undefined) joinUnsettled(live, group, former, edge, this.#step.at.level)
      // A group that the old stream lacks has finished none of its entries.
      const oldId = earlierId(former?.lastId ?? (isAnew ? MIN_ID : edge), edge)
      const ranges = this.#place(
        name,
        group,
        isAnew ? oldId : earlierId(oldId, group.lastId),
        countAfter,
      )
      for (const { after, last, oldId: id } of this.#renumbered) {
        if (!this.#wasFinished(name, id)) continue
        const previous = equalIds(ranges.at(-1)?.last ?? MAX_ID, after) ? ranges.pop() : undefined
        ranges.push({ after: previous?.after ?? after, last })
      }
      if (ranges.length > 0) skips.set(name, ranges)
      group.entriesRead = half(BigInt(live.entriesAdded) - BigInt(countAfter(group.lastId)))
    }
    // Reads of a plain stream would not look at the skips.
    if (skips.size > 0) deliveryOf(live)
    // With the old origin and trim, the same copy finds nothing lost a second time.
    const { origin, isTimed } = (isAnew && old.entriesAdded !== 0 ? old : live).lineage
    live.lineage = { ...live.lineage, origin, isTimed, trimmedTo: old.lineage.trimmedTo, skips }
  }

  /** Lets the group read the old entries after `from`. @returns what it must pass over */
  #place(
    name: string,
    group: Group,
    from: StreamId,
    countAfter: (id: StreamId) => number,
  ): IdRange[] {
    const live = this.#live
    const { edge } = this.#plan
    const { lastId } = this.#before
    const readTo = laterId(edge, earlierId(group.lastId, lastId))
    const ahead = skipsWithin(live.lineage, name, { after: readTo, last: lastId })
    if (countAfter(from) === countAfter(edge)) {
      group.lastId = laterId(group.lastId, from)
      return ahead
    }
    live.groups.rewind(group, from)
    return [
      ...skipsWithin(this.#old.lineage, name, { after: from, last: edge }),
      ...(countAfter(edge) > countAfter(readTo) ? [{ after: edge, last: readTo }] : []),
      ...ahead,
    ]
  }

  #wasFinished(name: string, id: StreamId): boolean {
    const { groups, lineage, delivery } = this.#old
    const group = groups.get(name)
    if (delivery?.redrives.isForOther(id, name) === true) return true
    if (group === undefined || group.refersTo(id)) return false
    return compareIds(id, group.lastId) <= 0 || isSkipped(lineage, name, id)
  }
}
