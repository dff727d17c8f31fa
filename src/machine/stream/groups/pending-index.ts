// The pending entries of a group, by consumer and in the order of delivery.
//
// XREADGROUP needs it for a consumer's history and for CLAIM, XPENDING for one consumer. New deliveries and XACK do
// not, and would be twice as slow. So a group has an index only while such commands use it, or while it has so many
// pending entries that building one would take long (group.ts). The index is derived from the pending entries, so
// snapshots leave it out.

import { assert } from '../../../base/assert.ts'
import { type IdSeries, idIn } from '../../../base/id-series.ts'
import { ID_WORDS, Rows } from '../rows.ts'
import type { Half, StreamId } from '../stream-id.ts'
import { DeliveryOrder } from './delivery-order.ts'

/** Emptied lists that are kept for reuse, so that consumers which are often empty allocate nothing. */
const SPARES_MAX = 16
/** The IDs of every consumer that has none. */
const NO_IDS = new Rows(ID_WORDS)

export class PendingIndex {
  readonly order: DeliveryOrder
  /** IDs of each consumer's entries, by its number; null: it has none. */
  readonly #ids: (Rows | null)[]
  readonly #spares: Rows[] = []

  constructor(order = new DeliveryOrder(), ids: (Rows | null)[] = []) {
    this.order = order
    this.#ids = ids
  }

  /** A copy for another stream. */
  copy(): PendingIndex {
    return new PendingIndex(
      this.order.copy(),
      this.#ids.map(ids => ids?.copy() ?? null),
    )
  }

  /** IDs of the entries of consumer `number`, until it has none. Only this class changes them. */
  idsOf(number: number): Rows {
    return this.#ids[number] ?? NO_IDS
  }

  #idsToAdd(number: number): Rows {
    while (this.#ids.length <= number) this.#ids.push(null)
    const ids = this.#ids[number] ?? this.#spares.pop() ?? new Rows(ID_WORDS)
    this.#ids[number] = ids
    return ids
  }

  /**
   * Adds an entry.
   *
   * @param owner number of its consumer; 0: it was released
   * @param time  of its delivery; of a released entry: its place in the order of release
   */
  add(id: StreamId, owner: number, time: Half): void {
    if (owner !== 0) this.#idsToAdd(owner).place(id)
    this.order.add(id, owner !== 0, time)
  }

  /** Removes an entry that was added with the same arguments. */
  remove(id: StreamId, owner: number, time: Half): void {
    this.order.remove(id, owner !== 0, time)
    if (owner === 0) return
    const ids = this.idsOf(owner)
    const found = ids.seek(id)
    assert(found, 'an owner has what is pending for it')
    ids.remove()
    if (ids.size === 0) this.#release(owner, ids)
  }

  /** Adds entries that come after all others of their consumer. */
  addSeries(series: IdSeries, owner: number, time: Half): void {
    const ids = this.#idsToAdd(owner)
    ids.place(idIn(series, 0))
    ids.extend(series.count - 1)
    this.order.addSeries(series, time)
  }

  /** Removes entries that have the same consumer and time. */
  removeSeries(series: IdSeries, owner: number, time: Half): void {
    this.order.removeSeries(series, time)
    const ids = this.idsOf(owner)
    const found = ids.seek(idIn(series, 0))
    assert(found, 'an owner has what is pending for it')
    ids.removeMany(series.count)
    if (ids.size === 0) this.#release(owner, ids)
  }

  /** A consumer without entries holds no buffer, because it may belong to a worker that has closed. */
  #release(number: number, ids: Rows): void {
    this.#ids[number] = null
    if (this.#spares.length < SPARES_MAX) this.#spares.push(ids)
  }

  /** An entry stays with its consumer, but was delivered again. */
  retime(id: StreamId, before: Half, time: Half): void {
    this.order.remove(id, true, before)
    this.order.add(id, true, time)
  }

  /** Consumer `number` is deleted. Its entries must have left `order`. */
  drop(number: number): void {
    if (number < this.#ids.length) this.#ids[number] = null
  }
}
