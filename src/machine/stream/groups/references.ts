// Which entries a stream's groups reference, for DELREF and ACKED.
//
// A group references an entry while the entry is pending in it, or is not delivered to it yet. An entry that
// ORDERBY has passed over counts as pending here.
//
// At first the groups are asked in turn. With many groups that takes long, so an index has the groups in which each
// entry is pending. It is built once asking has taken about as long as that, if the node has the memory, and is then
// kept up to date. It is derived from the groups, so it is not part of snapshots, and replicas may differ in it.

import { type IdSeries, idIn } from '../../../base/id-series.ts'
import type { Level } from '../../../base/level.ts'
import type { Cut } from '../../encoding/part.ts'
import { isBefore } from '../block.ts'
import { highWord, lowWord, Rows, TIMED_WORDS } from '../rows.ts'
import type { StreamId } from '../stream-id.ts'
import { type Advancing, SlowestGroupHeap } from './slowest-group-heap.ts'

/** The policy for references to removed entries: KEEPREF, DELREF, ACKED. */
export type RefPolicy = 'keep' | 'drop' | 'acked'

/** Most groups that `holdsAll` asks about a whole block. To ask so many about an entry needs no index. */
const ASKED_MAX = 8
/** To add a row to the index takes as long as to ask so many groups. */
const ASKED_A_ROW = 8
/** Memory of a row, in a chunk that is half full. */
const ROW_BYTES = 64
/** Most rows of deleted groups before the index is rebuilt. */
const STALE_MAX = 1024

export interface Referring extends Advancing {
  number: number
  readonly pending: Rows
  /** Must be told when an entry becomes pending, and when it is no longer. */
  references: References | null
  readonly referenceCount: number
  /** Visits the entries that are pending or passed over, some of them twice. */
  eachReference(visit: (id: StreamId) => void): void
  /** Whether the entry is one of these. */
  refersTo(id: StreamId): boolean
  refersToAnyOf(series: IdSeries): boolean
  settle(id: StreamId): boolean
  cut(level?: Level): Cut
}

/** A block of entries, which can only grow at its end. */
type Span = {
  readonly count: number
  readonly first: StreamId
  readonly last: StreamId
}

/** A group in which all entries of a block were pending when it had `count` of them. */
type Holding = { readonly number: number; readonly count: number }

export class References {
  /**
   * Pairs of an entry's ID and the number of a group in which it is pending. Stored as timed rows,
   * where the ID's first half is the time. null: there is no index.
   */
  #rows: Rows | null = null
  /** Groups that were asked for lack of the index, and at how many it is considered next. */
  #asked = 0
  #askedMax = 0
  readonly #spareBytes: () => number
  /** By number, from 1. null: deleted, but some of its rows may be left. */
  #groups: (Referring | null)[] = [null]
  #alive = 0
  /** Number of rows of deleted groups. */
  #stale = 0
  #slowest = new SlowestGroupHeap()
  /** Results of `#holdsEach` by block. */
  #holdings = new WeakMap<Span, Holding>()
  readonly #reach: (group: Referring) => void

  /**
   * @param reach      is called before a group is changed
   * @param spareBytes the memory that the index may take now
   */
  constructor(
    groups: Iterable<Referring>,
    reach: (group: Referring) => void,
    spareBytes: () => number,
  ) {
    this.#spareBytes = spareBytes
    this.#reach = reach
    for (const group of groups) this.join(group)
  }

  /** Adds a group with its pending entries. */
  join(group: Referring): void {
    group.number = this.#groups.length
    group.references = this
    this.#groups.push(group)
    this.#alive += 1
    this.#slowest.put(group, this.#alive)
    if (this.#rows !== null) group.eachReference(id => this.note(id, group.number))
  }

  /** Removes a group. Its rows are removed later. */
  leave(group: Referring): void {
    this.#groups[group.number] = null
    group.number = 0
    group.references = null
    this.#alive -= 1
    this.#stale += group.referenceCount
    const isStale = this.#stale > STALE_MAX && this.#stale * 2 > (this.#rows?.size ?? 0)
    if (isStale) this.#begin(null)
  }

  /** Builds the index if it is time. That gives the groups new numbers. */
  #consider(): void {
    if (this.#asked <= this.#askedMax) return
    const count = this.#groups.reduce((sum, group) => sum + (group?.referenceCount ?? 0), 0)
    const isWorthIt = this.#asked >= count * ASKED_A_ROW
    if (isWorthIt && count * ROW_BYTES <= this.#spareBytes())
      this.#begin(new Rows(TIMED_WORDS, true))
    else this.#askedMax = isWorthIt ? this.#asked + count : count * ASKED_A_ROW
  }

  /** Begins anew without deleted groups. */
  #begin(rows: Rows | null): void {
    const groups = this.#groups
    this.#rows = rows
    this.#asked = 0
    this.#askedMax = 0
    this.#groups = [null]
    this.#alive = 0
    this.#stale = 0
    this.#slowest = new SlowestGroupHeap()
    this.#holdings = new WeakMap()
    for (const group of groups) if (group !== null) this.join(group)
  }

  /** The last delivered ID of `group` was set back. */
  wentBack(group: Referring): void {
    this.#slowest.put(group, this.#alive)
  }

  /** The entry `id` has become pending in group `number`. */
  note(id: StreamId, number: number): void {
    this.#rows?.placeTimed(highWord(id.ms), lowWord(id.ms), { ms: id.seq, seq: number })
  }

  /** The entry `id` is no longer pending in group `number`. */
  forget(id: StreamId, number: number): void {
    if (this.#rows?.seekTimed(highWord(id.ms), lowWord(id.ms), { ms: id.seq, seq: number }))
      this.#rows.remove()
  }

  noteSeries(series: IdSeries, number: number): void {
    if (this.#rows === null) return
    for (let i = 0; i < series.count; i += 1) this.note(idIn(series, i), number)
  }

  forgetSeries(series: IdSeries, number: number): void {
    if (this.#rows === null) return
    for (let i = 0; i < series.count; i += 1) this.forget(idIn(series, i), number)
  }

  /** Whether no group references an entry of `series`. Like `holdsAll`, it may return false to save time. */
  hasNoneOf(series: IdSeries): boolean {
    if (this.#groups.length > ASKED_MAX || this.isAhead(idIn(series, series.count - 1)))
      return false
    return !this.#groups.some(group => group?.refersToAnyOf(series))
  }

  /** The first group with a number from `from` on in which `id` is pending, or null. */
  #pendingIn(id: StreamId, from = 0): Referring | null {
    const rows = this.#rows
    if (rows === null) return this.#searchGroups(id, from)
    const high = highWord(id.ms)
    const low = lowWord(id.ms)
    rows.seekTimed(high, low, { ms: id.seq, seq: from })
    while (rows.valid && rows.word(1) === low && rows.word(0) === high) {
      const { ms: seq, seq: number } = rows.id()
      if (seq !== id.seq) return null
      const group = this.#groups[Number(number)] ?? null
      if (group !== null) return group
      rows.remove()
      this.#stale -= 1
    }
    return null
  }

  #searchGroups(id: StreamId, from: number): Referring | null {
    const groups = this.#groups
    let number = from
    while (number < groups.length && groups[number]?.refersTo(id) !== true) number += 1
    this.#asked += Math.max(0, number - from - ASKED_MAX)
    return groups[number] ?? null
  }

  /** Whether a group has not reached `id` yet. Then it has not reached later entries either. */
  isAhead(id: StreamId): boolean {
    const lowest = this.#slowest.lowest()
    return lowest !== null && isBefore(lowest.ms, lowest.seq, id.ms, id.seq)
  }

  /**
   * Whether all entries of a block are pending in one group. May return false if the answer would take
   * long; then the caller checks each entry, with the same result.
   *
   * @param idsOf returns the IDs of the block's entries
   */
  holdsAll(block: Span, idsOf: () => readonly StreamId[]): boolean {
    this.#consider()
    const { first, last } = block
    let group = this.#pendingIn(first)
    for (let asked = 0; group !== null && asked < ASKED_MAX; asked += 1) {
      const isHeld = group.pending.countBetween(first, last) === block.count
      if (isHeld && this.#holdsEach(group, block, idsOf)) return true
      group = this.#pendingIn(first, group.number + 1)
    }
    return false
  }

  /**
   * Whether the pending entries of `group` within the range of a block are exactly the block's entries. They
   * have the same number, but some may be gone from the stream. A true result stays true while the number is
   * the same, because only entries of the stream can become pending.
   */
  #holdsEach(group: Referring, block: Span, idsOf: () => readonly StreamId[]): boolean {
    const { number, pending } = group
    const known = this.#holdings.get(block)
    if (known?.number === number && known.count === block.count) return true
    if (!idsOf().every(id => pending.seek(id))) return false
    this.#holdings.set(block, { number, count: block.count })
    return true
  }

  /** Whether a group references `id`, whether the stream has it or not. */
  has(id: StreamId): boolean {
    this.#consider()
    return this.isAhead(id) || this.#pendingIn(id) !== null
  }

  /** Removes `id` from the pending entries of all groups. */
  drop(id: StreamId): void {
    this.#consider()
    for (
      let group = this.#pendingIn(id);
      group !== null;
      group = this.#pendingIn(id, group.number + 1)
    ) {
      this.#reach(group)
      group.settle(id)
    }
  }
}
