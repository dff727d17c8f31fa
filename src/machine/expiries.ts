// The keys that will expire, the earliest first: a binary heap in which each record knows its place.
//
// So a change or a removal is as cheap as an insertion, and each key is in the heap at most once,
// however often its expiry changes.

import { SLOT_COUNT } from '../base/slot.ts'
import type { Slot } from '../base/types.ts'
import type { KeyRecord } from './key-record.ts'

/** A key's record, or the alarm of a stream (delivery/alarms.ts). */
export type Expiring = Pick<KeyRecord, 'key' | 'number' | 'slot' | 'expiry' | 'place'>

/** The place of a record that never expires. */
export const NO_PLACE = -1
/** Keys that one search passes because they must stay. The keys below them in the heap are removed later. */
const SPARED_MAX = 10_000

/** Equal times are ordered by number, so that the order is the same on every replica. */
function isBefore(a: Expiring, b: Expiring): boolean {
  return a.expiry < b.expiry || (a.expiry === b.expiry && a.number < b.number)
}

export class Expiries {
  readonly #heap: Expiring[] = []
  /** Keys by slot. Created with the first key. */
  #counts: Int32Array | null = null

  get size(): number {
    return this.#heap.length
  }

  /** The earliest, or null. */
  get first(): Expiring | null {
    return this.#heap[0] ?? null
  }

  count(slot: Slot): number {
    return this.#counts?.[slot] ?? 0
  }

  #add(slot: Slot, more: number): void {
    this.#counts ??= new Int32Array(SLOT_COUNT)
    this.#counts[slot] = this.count(slot) + more
  }

  /** Adds `record`, or moves it after its expiry changed. The expiry is not 0. */
  put(record: Expiring): void {
    if (record.place === NO_PLACE) {
      record.place = this.#heap.length
      this.#heap.push(record)
      this.#add(record.slot, 1)
    }
    this.#settle(record)
  }

  /** Removes `record` if it is here. */
  remove(record: Expiring): void {
    const { place } = record
    if (place === NO_PLACE) return
    record.place = NO_PLACE
    this.#add(record.slot, -1)
    const last = this.#heap.pop() as Expiring
    if (last === record) return
    last.place = place
    this.#heap[place] = last
    this.#settle(last)
  }

  /** Moves `record` up or down to restore the heap order. */
  #settle(record: Expiring): void {
    const heap = this.#heap
    let at = record.place
    while (at > 0) {
      const parent = heap[(at - 1) >> 1] as Expiring
      if (!isBefore(record, parent)) break
      heap[at] = parent
      parent.place = at
      at = (at - 1) >> 1
    }
    for (;;) {
      const left = heap[2 * at + 1]
      if (left === undefined) break
      const right = heap[2 * at + 2]
      const child = right !== undefined && isBefore(right, left) ? right : left
      if (!isBefore(child, record)) break
      const from = child.place
      heap[at] = child
      child.place = at
      at = from
    }
    heap[at] = record
    record.place = at
  }

  /** At most `count` keys that expire at `now` or before, except in slots that it `spares`. */
  due(now: number, count: number, spares: (slot: Slot) => boolean = () => false): string[] {
    const keys: string[] = []
    // Heap order: no descendant of a key that is not due can be due.
    const places = [0]
    for (let spared = 0; keys.length < count && spared < SPARED_MAX; ) {
      const place = places.pop()
      if (place === undefined) break
      const record = this.#heap[place]
      if (record === undefined || record.expiry > now) continue
      if (spares(record.slot)) spared += 1
      else keys.push(record.key)
      places.push(2 * place + 2, 2 * place + 1)
    }
    return keys
  }
}
