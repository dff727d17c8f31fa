// The entries that a consumer has of one stream, in the order of their arrival.
//
// A map by ID would be a large part of what an entry costs. New entries come in rising order and are finished through
// their Delivery, so the map is made only when an entry comes again or has to be found.

import type { IdSeries } from '../../base/id-series.ts'
import { TurnoverMap } from '../../base/turnover-map.ts'

export interface Linked<T> {
  readonly id: string
  /** Null: its ID is too large to be compared as numbers. */
  readonly place: IdSeries | null
  isHeld: boolean
  earlier: T | null
  later: T | null
}

export class HeldEntries<T extends Linked<T>> {
  size = 0
  #first: T | null = null
  #last: T | null = null
  /** Null: the IDs rise, and nobody has looked for one. */
  #byId: TurnoverMap<string, T> | null = null

  /** Whether an entry with this ID is sure not to be held. */
  isNew(place: IdSeries | null): boolean {
    if (this.#last === null) return true
    const last = this.#last.place
    if (this.#byId !== null || place === null || last === null) return false
    return place.ms === last.ms ? place.seq > last.seq : place.ms > last.ms
  }

  get(id: string): T | undefined {
    if (this.size === 0) return undefined
    if (this.#byId === null) {
      this.#byId = new TurnoverMap()
      for (const held of this.values()) this.#byId.set(held.id, held)
    }
    return this.#byId.get(id)
  }

  /** `isNew` or `get` must have shown that its ID is not held. */
  add(held: T): void {
    held.isHeld = true
    held.earlier = this.#last
    if (this.#last === null) this.#first = held
    else this.#last.later = held
    this.#last = held
    this.#byId?.set(held.id, held)
    this.size += 1
  }

  remove(held: T): void {
    const { earlier, later } = held
    if (earlier === null) this.#first = later
    else earlier.later = later
    if (later === null) this.#last = earlier
    else later.earlier = earlier
    held.isHeld = false
    held.earlier = null
    held.later = null
    this.size -= 1
    if (this.size === 0) this.#byId = null
    else this.#byId?.delete(held.id)
  }

  values(): T[] {
    const all: T[] = []
    for (let held = this.#first; held !== null; held = held.later) all.push(held)
    return all
  }

  ids(): string[] {
    return this.values().map(({ id }) => id)
  }
}
