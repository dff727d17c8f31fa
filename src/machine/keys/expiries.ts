// The keys that will expire, the earliest first: a heap in which each knows its place.
//
// So each key is in the heap at most once, however often its expiry changes.

import { SLOT_COUNT } from '../../base/slot.ts'
import type { Ms, Slot } from '../../base/types.ts'
import { Heap, NO_PLACE } from '../heap.ts'

/** What is known of an item that expires: of the location of a key, or of an alarm (delivery/alarms.ts). */
export interface Expiring<T> {
  expiryOf(item: T): Ms
  numberOf(item: T): number
  slotOf(item: T): Slot
  /** What `setPlace` has set; at first NO_PLACE. */
  placeOf(item: T): number
  setPlace(item: T, place: number): void
}

/** Keys that one search passes because they must stay. The keys below them in the heap are removed later. */
const SPARED_MAX = 10_000

export class Expiries<T> {
  readonly #items: Expiring<T>
  readonly #heap = new Heap<T>(this)
  /** Keys by slot. Created with the first key. */
  #counts: Int32Array | null = null

  constructor(items: Expiring<T>) {
    this.#items = items
  }

  /** For the heap. Equal times are ordered by number, so that the order is the same on every replica. */
  isBefore(a: T, b: T): boolean {
    const items = this.#items
    const difference = items.expiryOf(a) - items.expiryOf(b)
    return difference < 0 || (difference === 0 && items.numberOf(a) < items.numberOf(b))
  }

  /** For the heap. */
  setPlace(item: T, place: number): void {
    this.#items.setPlace(item, place)
  }

  get size(): number {
    return this.#heap.size
  }

  /** The earliest, or null. */
  get first(): T | null {
    return this.#heap.at(0) ?? null
  }

  count(slot: Slot): number {
    return this.#counts?.[slot] ?? 0
  }

  #add(item: T, more: number): void {
    const slot = this.#items.slotOf(item)
    this.#counts ??= new Int32Array(SLOT_COUNT)
    this.#counts[slot] = this.count(slot) + more
  }

  /** Adds `item`, or moves it after its expiry changed. If another item had its place so far, it replaces that. */
  put(item: T): void {
    const place = this.#items.placeOf(item)
    if (place !== NO_PLACE) {
      this.#heap.put(place, item)
      return
    }
    this.#heap.add(item)
    this.#add(item, 1)
  }

  /** Removes `item` if it is here. */
  remove(item: T): void {
    const place = this.#items.placeOf(item)
    if (place === NO_PLACE) return
    this.#add(item, -1)
    this.#heap.remove(place)
  }

  /** At most `count` items that expire at `now` or before, except in slots that it `spares`. */
  due(now: number, count: number, spares: (slot: Slot) => boolean = () => false): T[] {
    const due: T[] = []
    // Heap order: no descendant of a key that is not due can be due.
    const places = [0]
    for (let spared = 0; due.length < count && spared < SPARED_MAX;) {
      const place = places.pop()
      if (place === undefined) break
      const item = this.#heap.at(place)
      if (item === undefined || this.#items.expiryOf(item) > now) continue
      if (spares(this.#items.slotOf(item))) spared += 1
      else due.push(item)
      places.push(2 * place + 2, 2 * place + 1)
    }
    return due
  }
}
