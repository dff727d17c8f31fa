// The pending entries of a group in the order in which XREADGROUP CLAIM takes them.
//
// Released entries (XNACK) come first, in the order of their release. The others follow by the time of
// their last delivery, and by ID within a millisecond. The order is derived from the pending entries, so
// snapshots leave it out.
//
// Only entries that are still in the stream can be claimed. Below GONE_ENTRIES_LEVEL the others stay pending, and are
// kept apart once a search has found them, so that claims on a trimmed stream do not visit them each time.
//
// In a managed group, entries that wait for their retry come between the two, by the end of their wait. All leases of a
// group are equally long, so the order of delivery is also that of their ends. Such a group never calls `due`.

import { assert } from '../../../base/assert.ts'
import { type IdSeries, idIn } from '../../../base/id-series.ts'
import type { Ms } from '../../../base/types.ts'
import { highWord, lowWord, Rows, TIMED_WORDS } from '../rows.ts'
import { type Half, MIN_ID, type StreamId } from '../stream-id.ts'
import { RETRY_BASE } from './pending.ts'

/** Added to the first word of an owned entry's key, above all bits of a time. So released entries come first. */
const OWNED = 0x8000_0000

export type Timed = { readonly id: StreamId; readonly time: Ms }

export class DeliveryOrder {
  readonly #rows: Rows
  /** Rows of entries that are gone from the stream; null: none is known. */
  #gone: Rows | null = null
  /** `Stream.setBacks` when they were found to be gone. */
  #goneSince: number | null = 0

  constructor(rows = new Rows(TIMED_WORDS, true)) {
    this.#rows = rows
  }

  /** A copy for another stream. It starts without knowledge of gone entries. */
  copy(): DeliveryOrder {
    const order = new DeliveryOrder(this.#rows.copy())
    if (this.#gone !== null) order.#recall(this.#gone)
    return order
  }

  /** @param time of the delivery; of a released entry: its place in the order of release */
  add(id: StreamId, owned: boolean, time: Half): void {
    const isNew = this.#rows.placeTimed(first(owned, time), lowWord(time), id)
    assert(isNew, 'an entry has one place in the order of delivery')
  }

  /** Like `add` for each owned entry of `series`. */
  addSeries(series: IdSeries, time: Half): void {
    this.add(idIn(series, 0), true, time)
    if (this.#rows.isOnLast) this.#rows.extend(series.count - 1)
    else for (let i = 1; i < series.count; i += 1) this.add(idIn(series, i), true, time)
  }

  /** Like `remove` for each owned entry of `series`. */
  removeSeries(series: IdSeries, time: Half): void {
    this.remove(idIn(series, 0), true, time)
    if (this.#gone === null) this.#rows.removeMany(series.count - 1)
    else for (let i = 1; i < series.count; i += 1) this.remove(idIn(series, i), true, time)
  }

  remove(id: StreamId, owned: boolean, time: Half): void {
    const high = first(owned, time)
    const low = lowWord(time)
    if (this.#rows.seekTimed(high, low, id)) {
      this.#rows.remove()
      return
    }
    const isGone = this.#gone?.seekTimed(high, low, id) === true
    assert(isGone, 'a pending entry has a place in the order of delivery')
    this.#gone?.remove()
  }

  /**
   * Visits released entries and those delivered at `until` or before, in order. `visit` must not change
   * the group.
   *
   * @param setBacks of the stream: if it has changed, entries that were gone may exist again. Null: all are visited
   * @param visit    returns true to continue, false to stop, null if the entry is gone from the stream
   */
  due(until: Ms, setBacks: number | null, visit: (id: StreamId) => boolean | null): void {
    if (this.#gone !== null && this.#goneSince !== setBacks) this.#recall(this.#gone)
    const rows = this.#rows
    rows.first()
    while (rows.valid) {
      const time = timeHere(rows)
      if (time !== null && time > until) return
      const id = rows.id()
      const more = visit(id)
      if (more === false) return
      if (more === true) {
        rows.next()
        continue
      }
      this.#gone ??= new Rows(TIMED_WORDS, true)
      this.#goneSince = setBacks
      this.#gone.placeTimed(rows.word(0), rows.word(1), id)
      rows.remove()
    }
  }

  /** Forgets which entries are gone. */
  recall(): void {
    if (this.#gone !== null) this.#recall(this.#gone)
  }

  /** The first released entry that may be delivered at `now`, or null. */
  firstReady(now: Ms): StreamId | null {
    const rows = this.#rows
    rows.first()
    return rows.valid && keyHere(rows) <= RETRY_BASE + now ? rows.id() : null
  }

  /** At most `count` released entries that may be delivered at `now`, in order. */
  ready(now: Ms, count: number): StreamId[] {
    const ids: StreamId[] = []
    const rows = this.#rows
    for (rows.first(); rows.valid && ids.length < count; rows.next()) {
      if (keyHere(rows) > RETRY_BASE + now) break
      ids.push(rows.id())
    }
    return ids
  }

  /** At most `count` released entries, in order, whether or not they may be delivered yet. */
  firstReleased(count: number): StreamId[] {
    const ids: StreamId[] = []
    const rows = this.#rows
    for (rows.first(); rows.valid && ids.length < count && timeHere(rows) === null; rows.next())
      ids.push(rows.id())
    return ids
  }

  /** How many released entries may be delivered at `now`. */
  countReady(now: Ms): number {
    this.#seek(false, RETRY_BASE + now + 1)
    return this.#rows.rank
  }

  /** The first end of a wait after `now`; Infinity: there is none. */
  nextRetry(now: Ms): Ms {
    const rows = this.#seek(false, RETRY_BASE + now + 1)
    return rows.valid && timeHere(rows) === null ? keyHere(rows) - RETRY_BASE : NEVER
  }

  /** All entries that were released with a wait, by its end. */
  retries(): StreamId[] {
    const ids: StreamId[] = []
    const rows = this.#seek(false, RETRY_BASE)
    for (; rows.valid && timeHere(rows) === null; rows.next()) ids.push(rows.id())
    return ids
  }

  /** At most `count` owned entries that were delivered from `from` to `until`, oldest first. */
  leases(from: Ms, until: Ms, count: number): Timed[] {
    const found: Timed[] = []
    for (const rows = this.#seek(true, from); rows.valid && found.length < count; rows.next()) {
      const time = timeHere(rows) as Ms
      if (time > until) break
      found.push({ id: rows.id(), time })
    }
    return found
  }

  #seek(owned: boolean, time: number): Rows {
    this.#rows.seekTimed(first(owned, time), lowWord(time), MIN_ID)
    return this.#rows
  }

  #recall(gone: Rows): void {
    for (gone.first(); gone.valid; gone.next())
      this.#rows.placeTimed(gone.word(0), gone.word(1), gone.id())
    this.#gone = null
  }

  /** Time of the oldest delivery; null: there are released entries; Infinity: there are no entries. */
  oldest(): Ms | null {
    const here = firstTime(this.#rows)
    const gone = this.#gone === null ? NEVER : firstTime(this.#gone)
    return here === null || gone === null ? null : Math.min(here, gone)
  }
}

const NEVER = Number.POSITIVE_INFINITY

/** Time of the first row; null: released; Infinity: no rows. */
function firstTime(rows: Rows): Ms | null {
  rows.first()
  return rows.valid ? timeHere(rows) : NEVER
}

/** Both first words of the row under the cursor. For an owned entry it is above all places and waits. */
function keyHere(rows: Rows): number {
  return rows.word(0) * 0x1_0000_0000 + rows.word(1)
}

/** Time of the row under the cursor; null: released. */
function timeHere(rows: Rows): Ms | null {
  const high = rows.word(0)
  if (high < OWNED) return null
  return (high - OWNED) * 0x1_0000_0000 + rows.word(1)
}

function first(owned: boolean, time: Half): number {
  const high = highWord(time)
  assert(high < OWNED, 'a time leaves the first bit free')
  return owned ? high + OWNED : high
}
