// One queue of commands that wait on one key, in order of arrival.
//
// A queue may have a hundred thousand waiters, and a change serves one of them. So the queue is never searched
// from its beginning: it remembers up to which place all are in flight, and up to which place all have been tried
// since the last change. A waiter that was tried in vain keeps its place.

import { assert } from '../../base/assert.ts'

/** What a queue needs to know of a waiter. */
export type Queued = {
  /** Rises from waiter to waiter. */
  readonly arrival: number
  /** The waiter's write is proposed and not applied yet. */
  readonly inFlight: boolean
  /** Changes up to this one are known to have brought it nothing (`Wait.seen`). */
  readonly seen: number
}

/** A shorter list of places is not compacted. */
const COMPACT_MIN = 32

export class WaitQueue<W extends Queued> {
  readonly key: string
  /** The machine's name for the queue; null: its waiters are reads, which any change may serve. */
  readonly name: string | null
  /** Waiters by arrival; null: it has left. */
  #places: (W | null)[] = []
  /** Arrival of each place, rising: finds the place of a waiter. */
  #arrivals: number[] = []
  /** Waiters in the queue. */
  #count = 0
  /** Waiters in flight. Invariant: 0 <= inFlight <= count. */
  #inFlight = 0
  /** All waiters before this place are in flight. */
  #firstIdle = 0
  /** All waiters before this place are in flight, or were tried since the last change. */
  #firstUntried = 0
  /** When the key last changed, as the machine counts (`Blocking.changedAt`); 0: not since the queue began. */
  #changedAt = 0

  constructor(key: string, name: string | null) {
    this.key = key
    this.name = name
  }

  get count(): number {
    return this.#count
  }

  get inFlight(): number {
    return this.#inFlight
  }

  /** The waiters in order of arrival. */
  all(): readonly W[] {
    return this.#places.filter(waiter => waiter !== null)
  }

  /** Adds a waiter at the end. */
  add(waiter: W): void {
    assert(waiter.arrival > (this.#arrivals.at(-1) ?? 0), 'waiters are queued in order of arrival')
    this.#places.push(waiter)
    this.#arrivals.push(waiter.arrival)
    this.#count += 1
  }

  remove(waiter: W): void {
    this.#places[this.#placeOf(waiter)] = null
    this.#count -= 1
    if (waiter.inFlight) this.#inFlight -= 1
    if (this.#places.length > COMPACT_MIN && this.#count * 2 < this.#places.length) this.#compact()
  }

  /** The key changed: waiters that have not seen this change are tried again. */
  changed(at: number): void {
    this.#changedAt = at
    this.#firstUntried = this.#firstIdle
  }

  /** The next waiter to be tried after the last change, or null. Each is returned once. */
  nextUntried(): W | null {
    while (this.#firstUntried < this.#places.length) {
      const waiter = this.#places[this.#firstUntried]
      this.#firstUntried += 1
      if (waiter && !waiter.inFlight && waiter.seen < this.#changedAt) return waiter
    }
    return null
  }

  /** The first waiter that is not in flight, or null. */
  firstIdle(): W | null {
    for (; this.#firstIdle < this.#places.length; this.#firstIdle += 1) {
      const waiter = this.#places[this.#firstIdle]
      if (waiter && !waiter.inFlight) return waiter
    }
    return null
  }

  /** A waiter of this queue is in flight from now on. */
  proposed(): void {
    this.#inFlight += 1
    assert(this.#inFlight <= this.#count, 'a waiter is in flight once')
  }

  /** `waiter` is not in flight any more. There was nothing for it, and it waits on in its place. */
  returned(waiter: W): void {
    assert(this.#inFlight > 0, 'only a waiter in flight returns')
    const place = this.#placeOf(waiter)
    this.#inFlight -= 1
    this.#firstIdle = Math.min(this.#firstIdle, place)
    if (waiter.seen < this.#changedAt) this.#firstUntried = Math.min(this.#firstUntried, place)
  }

  #placeOf(waiter: W): number {
    let low = 0
    let high = this.#arrivals.length - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#arrivals[middle] as number) < waiter.arrival) low = middle + 1
      else high = middle
    }
    assert(this.#places[low] === waiter, 'a waiter has its place until it leaves')
    return low
  }

  /** Removes the places of waiters that have left. */
  #compact(): void {
    const places: W[] = []
    let firstIdle = 0
    let firstUntried = 0
    for (const [place, waiter] of this.#places.entries()) {
      if (waiter === null) continue
      if (place < this.#firstIdle) firstIdle += 1
      if (place < this.#firstUntried) firstUntried += 1
      places.push(waiter)
    }
    this.#places = places
    this.#arrivals = places.map(({ arrival }) => arrival)
    this.#firstIdle = firstIdle
    this.#firstUntried = firstUntried
  }
}
