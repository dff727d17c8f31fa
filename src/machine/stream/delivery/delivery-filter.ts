// Decides for each new entry whether a group receives it now: by FILTER, ORDERBY, TTL, redrives and skips.
//
// A group that takes turns receives none at once. Its entries pass into the lines of their tenants.

import { SHARED_QUEUES_LEVEL, UNDO_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import { UNLIMITED } from '../../glob-piece.ts'
import type { BlockCursor, BlockSlice } from '../block.ts'
import type { Group } from '../groups/group.ts'
import { isSkipped, skipsReach } from '../lineage.ts'
import type { StreamId } from '../stream-id.ts'
import { Lining } from '../tenants/lining.ts'
import { hasExpired } from './due-entries.ts'
import type { Lane } from './lane-hash.ts'
import type { Lanes } from './lanes.ts'
import type { Management } from './management.ts'
import { countNamed, type EntryFields, findValue, wordAt } from './notes.ts'
import { settle } from './settle.ts'
import type { DeliveryStep } from './step.ts'

/** `pass`: the group goes on behind the entry. `stop`: it stays before it. */
export type FilterVerdict = 'deliver' | 'pass' | 'stop'

export class DeliveryFilter {
  /** Entries that were delivered. */
  count = 0
  /** The budget was spent before the end of the stream. The next read goes on. */
  isCut = false
  readonly #step: DeliveryStep
  readonly #name: string
  readonly #group: Group
  readonly #noAck: boolean
  /** Settling may change the stream, so it waits until the read is over. */
  readonly #done: StreamId[] = []
  readonly #lining: Lining | null

  constructor(step: DeliveryStep, name: string, group: Group, noAck: boolean) {
    this.#step = step
    this.#name = name
    this.#group = group
    this.#noAck = noAck
    this.#lining = group.turns === null ? null : new Lining(step, group)
  }

  /** Whether `judge` would deliver each entry of `slice`, and do nothing else but count it. */
  passesWhole(slice: BlockSlice): boolean {
    const { lineage, delivery } = this.#step.stream
    const { management } = this.#group
    if (this.#noAck || this.#lining !== null || skipsReach(lineage, this.#name, slice)) return false
    if (delivery !== null && (delivery.redrives.reaches(slice) || delivery.ends.hasAnyOf(slice)))
      return false
    if (management === null) return true
    const isOrdered =
      management.lanes !== null && countNamed(slice, management.settings.orderBy) > 0
    return !isOrdered && !hasFilter(management)
  }

  judge(id: StreamId, entry: BlockCursor): FilterVerdict {
    const { stream, at } = this.#step
    if (isSkipped(stream.lineage, this.#name, id)) return this.#skip(id)
    const { management } = this.#group
    const looks = management !== null && (management.lanes !== null || hasFilter(management))
    const fields = looks ? { bytes: entry.bytes, bounds: entry.bounds() } : null
    const isUnwanted =
      hasExpired(stream, id, at.now) ||
      stream.delivery?.redrives.isForOther(id, this.#name) === true
    const isWanted =
      !isUnwanted && (!looks || this.#passesFilter(management, fields as EntryFields))
    if (isWanted === null) {
      this.isCut = true
      return 'stop'
    }
    if (!isWanted) return this.#pass(fields, () => this.#noteDone(id))
    if (this.#lining !== null) return this.#inTurn(this.#lining, id, fields as EntryFields)
    if (!looks || management.lanes === null) return this.#deliver(id)
    const { lanes, settings } = management
    const lane = lanes.laneOf(fields as EntryFields, settings.orderBy, '', at.level)
    return lane === null ? this.#deliver(id) : this.#inLane(id, fields, lanes, lane)
  }

  /**
   * Each value has the whole time for matching, so the answer does not depend on what was read with it. One that needs
   * more is delivered, because to skip it might lose it.
   *
   * @returns null: the command or transaction has had its time, and the next one goes on
   */
  #passesFilter(management: Management, fields: EntryFields): boolean | null {
    if (!hasFilter(management)) return true
    const position = findValue(fields, management.settings.filterField)
    if (position < 0) return false
    const { state, at } = this.#step
    if (at.level < UNDO_LEVEL) return management.matches(wordAt(fields, position), UNLIMITED)
    if (at.taking.matchLeft <= 0) return null
    const own = { matchLeft: limits.matchWorkMax }
    const passes = management.matches(wordAt(fields, position), own) ?? true
    at.taking.matchLeft -= limits.matchWorkMax - own.matchLeft
    state.shared.strain += limits.matchWorkMax - own.matchLeft
    return passes
  }

  #inTurn(lining: Lining, id: StreamId, fields: EntryFields): FilterVerdict {
    if (this.#group.passedCount >= limits.heldEntriesMax) return 'stop'
    return this.#pass(fields, () => {
      if (lining.isSkipped(id, fields)) this.#noteDone(id)
      else lining.add(id, fields)
    })
  }

  #inLane(id: StreamId, fields: EntryFields | null, lanes: Lanes, lane: Lane): FilterVerdict {
    const group = this.#group
    // After XGROUP SETID an entry may be pending already. Earlier levels deliver it at once, as Redis does.
    const isPending = group.pending.seek(id)
    if (isPending && this.#step.at.level >= SHARED_QUEUES_LEVEL && lanes.stateOf(id) !== null)
      return this.#pass(fields, () => lanes.repeat(id))
    if (isPending || lanes.headOf(lane) === null) {
      if (!this.#noAck) lanes.add(id, lane, 'taken')
      return this.#deliver(id)
    }
    if (lanes.passedCount >= limits.heldEntriesMax) return 'stop'
    return this.#pass(fields, () => {
      if (lanes.add(id, lane, 'held')) group.references?.note(id, group.number)
    })
  }

  /** The group has come to this entry before, and may still hold it. */
  #skip(id: StreamId): FilterVerdict {
    return this.#pass(null, () => {
      if (!this.#group.refersTo(id)) this.#done.push(id)
    })
  }

  #deliver(id: StreamId): FilterVerdict {
    this.count += 1
    if (this.#noAck) this.#noteDone(id)
    return 'deliver'
  }

  #noteDone(id: StreamId): void {
    if (!this.#group.pending.seek(id)) this.#done.push(id)
  }

  #pass(fields: EntryFields | null, note: () => void): FilterVerdict {
    const { budget } = this.#step
    this.isCut = budget.isSpent
    if (this.isCut) return 'stop'
    budget.spend()
    if (fields !== null) budget.spendOn(fields.bounds)
    note()
    return 'pass'
  }

  /** Settles the entries that the group is done with. */
  end(): void {
    for (const id of this.#done) settle(this.#step, this.#group, id)
  }
}

function hasFilter({ settings }: Management): boolean {
  return settings.filterField !== ''
}
