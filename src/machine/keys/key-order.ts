// The keys of a database in the order of their creation: by rising number, in pages (key-page.ts).
//
// A removed key keeps its place until half of its page is dead. Then the living keys move together. So no change takes
// longer than one page. Locations depend on the replica's past: after a restore from a snapshot there are no dead
// keys. Results that must be the same on all replicas are found by number (`from`) or by rank (`nth`), never by
// location.

import type { Prng } from '../prng.ts'
import { KeyPage, PAGE_PLACES, PLACE_BITS } from './key-page.ts'
import { type KeyRecord, type Location, NOWHERE } from './key-record.ts'

/** A page with fewer living keys is joined with a neighbour if both together leave some room. */
const PAGE_KEYS_MIN = PAGE_PLACES / 4
const JOINED_KEYS_MAX = (PAGE_PLACES * 3) / 4
/** Dead keys in a page before its gaps are closed. */
const DEAD_MIN = 64
/** Draws of a random key. At least one in six finds a living key, unless many have expired. */
const DRAWS_MAX = 100
/** After all draws have failed, a key is searched among this many of the oldest ones. */
const OLDEST_MAX = 64

/** The place of a location within its page. */
export function placeOf(location: Location): number {
  return location & (PAGE_PLACES - 1)
}

export class KeyOrder {
  /** By rising numbers. Each has a living key, unless the order is pinned. */
  readonly #pages: KeyPage[] = []
  /** The pages by the high bits of their locations, and the indexes in that array that are free. */
  readonly #byLocation: (KeyPage | null)[] = []
  readonly #free: number[] = []
  /** The last page, after it has lost all keys. A queue that is created and removed all the time uses it again. */
  #spare: KeyPage | null = null
  /** What `from` returned last. Walks ask for the key after it. */
  #found: Location = 0
  /** While the order is pinned: the pages that have lost keys. */
  #thinned: Set<KeyPage> | null = null
  readonly #moved: (from: Location, to: Location) => void

  /** @param moved is called after a key has got another location */
  constructor(moved: (from: Location, to: Location) => void) {
    this.#moved = moved
  }

  /** Number of places that living and dead keys take. */
  get places(): number {
    return this.#pages.reduce((sum, { length }) => sum + length, 0)
  }

  pageOf(location: Location): KeyPage {
    return this.#byLocation[location >> PLACE_BITS] as KeyPage
  }

  isLast(page: KeyPage): boolean {
    return page === this.#pages[this.#pages.length - 1]
  }

  /** Adds a record whose number is above all others, and sets its location. */
  push(record: KeyRecord): void {
    this.roomy().push(record)
  }

  /** The last page, which has a free place. */
  roomy(): KeyPage {
    let page = this.#pages.at(-1)
    if (page === undefined || page.length === PAGE_PLACES) {
      page = this.#spare ?? this.#makePage(page !== undefined)
      this.#spare = null
      this.#pages.push(page)
    }
    return page
  }

  #makePage(isFilled: boolean): KeyPage {
    const index = this.#free.pop() ?? this.#byLocation.length
    const page = new KeyPage(index << PLACE_BITS, isFilled)
    this.#byLocation[index] = page
    return page
  }

  #drop({ base }: KeyPage): void {
    this.#byLocation[base >> PLACE_BITS] = null
    this.#free.push(base >> PLACE_BITS)
  }

  /** Removes the key at `location`. Other keys may move. */
  remove(location: Location): void {
    const page = this.pageOf(location)
    page.remove(placeOf(location))
    if (this.#thinned === null) this.#tidy(page)
    else this.#thinned.add(page)
  }

  /** Until `unpin` no key moves, and removed keys keep their places, so that an undo can revive them. */
  pin(): void {
    this.#thinned = new Set()
  }

  unpin(): void {
    const thinned = this.#thinned ?? []
    this.#thinned = null
    for (const page of thinned)
      if (this.#byLocation[page.base >> PLACE_BITS] === page && page !== this.#spare)
        this.#tidy(page)
  }

  /** Gives up the places of the keys from `number` on, which are all dead. Their numbers may be used again. */
  dropFrom(number: number): void {
    for (let page = this.#pages.at(-1); page !== undefined; page = this.#pages.at(-1)) {
      while (page.length > 0 && page.number(page.length - 1) >= number) page.length -= 1
      if (page.length > 0) return
      this.#pages.pop()
      this.#drop(page)
    }
  }

  /** Closes the gaps of a page that has many. */
  #tidy(page: KeyPage): void {
    const dead = page.length - page.living
    if (page.living > 0 && (dead <= DEAD_MIN || dead <= page.living)) return
    const isLast = this.isLast(page)
    if (page.living === 0 && isLast && this.#spare === null) {
      page.closeGaps(this.#moved, true)
      this.#spare = this.#pages.pop() as KeyPage
      return
    }
    const at = this.#find(page.number(0))
    if (page.living === 0) {
      this.#pages.splice(at, 1)
      this.#drop(page)
      return
    }
    page.closeGaps(this.#moved, isLast)
    if (page.living < PAGE_KEYS_MIN && !this.#join(at - 1)) this.#join(at)
  }

  /** Joins the page at `first` with the next one. @returns false: there is no next one, or both are too large */
  #join(first: number): boolean {
    const low = this.#pages[first]
    const high = this.#pages[first + 1]
    if (low === undefined || high === undefined) return false
    if (low.living + high.living > JOINED_KEYS_MAX) return false
    low.closeGaps(this.#moved, true)
    low.append(high, this.#moved)
    this.#pages.splice(first + 1, 1)
    this.#drop(high)
    return true
  }

  /** Index of the last page that begins at `number` or before, or 0. */
  #find(number: number): number {
    let low = 0
    let high = this.#pages.length - 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if ((this.#pages[middle] as KeyPage).number(0) <= number) low = middle
      else high = middle - 1
    }
    return low
  }

  /** The first living key whose number is at least `number`, or NOWHERE. */
  from(number: number): Location {
    const near = this.#byLocation[this.#found >> PLACE_BITS] ?? null
    const before = placeOf(this.#found)
    if (near !== null && before < near.length && near.number(before) === number - 1) {
      const location = this.#livingFrom(near, before + 1)
      if (location !== NOWHERE) return location
    }
    for (let at = this.#find(number); at < this.#pages.length; at += 1) {
      const page = this.#pages[at] as KeyPage
      let low = 0
      for (let high = page.length; low < high;) {
        const middle = (low + high) >>> 1
        if (page.number(middle) < number) low = middle + 1
        else high = middle
      }
      const location = this.#livingFrom(page, low)
      if (location !== NOWHERE) return location
    }
    return NOWHERE
  }

  #livingFrom(page: KeyPage, first: number): Location {
    if (page.living === 0) return NOWHERE
    for (let place = first; place < page.length; place += 1) {
      if (page.isDead(place)) continue
      this.#found = page.base + place
      return this.#found
    }
    return NOWHERE
  }

  /**
   * Visits at most `count` living keys whose number is at least `from`, in order.
   *
   * @returns the number to continue from; 0: the end
   */
  scan(from: number, count: number, visit: (location: Location) => void): number {
    for (let left = count, location = this.from(from); location !== NOWHERE; left -= 1) {
      const number = this.pageOf(location).number(placeOf(location))
      if (left === 0) return number
      visit(location)
      location = this.from(number + 1)
    }
    return 0
  }

  /** Visits the living keys whose number is less than `below`, newest first, until `visit` returns false. */
  scanBack(below: number, visit: (location: Location, number: number) => boolean): void {
    for (let at = Math.min(this.#find(below), this.#pages.length - 1); at >= 0; at -= 1) {
      const page = this.#pages[at] as KeyPage
      for (let place = page.length - 1; place >= 0; place -= 1) {
        const number = page.number(place)
        if (number < below && !page.isDead(place) && !visit(page.base + place, number)) return
      }
    }
  }

  /**
   * A random key that `fits`, or NOWHERE if none was found.
   *
   * @param size  number of living keys
   * @param alike the choice depends on the keys and `prng` alone, not on the history of this replica
   */
  draw(size: number, prng: Prng, alike: boolean, fits: (location: Location) => boolean): Location {
    for (let draw = 0; size > 0 && draw < DRAWS_MAX; draw += 1) {
      const location = alike ? this.nth(prng.below(size)) : this.any(prng)
      if (location !== NOWHERE && fits(location)) return location
    }
    let found = NOWHERE
    this.scan(0, OLDEST_MAX, location => {
      if (found === NOWHERE && fits(location)) found = location
    })
    return found
  }

  /** The living key with `rank` living ones before it. It must exist. */
  nth(rank: number): Location {
    let left = rank
    let at = 0
    for (; left >= (this.#pages[at] as KeyPage).living; at += 1)
      left -= (this.#pages[at] as KeyPage).living
    const page = this.#pages[at] as KeyPage
    if (page.living === page.length) return page.base + left
    for (let place = 0; ; place += 1) {
      if (page.isDead(place)) continue
      if (left === 0) return page.base + place
      left -= 1
    }
  }

  /** The key at a random place, or NOWHERE if it is dead. At least one draw in six finds a living key. */
  any(prng: Prng): Location {
    const last = this.#pages.length - 1
    if (last < 0) return NOWHERE
    const drawn = prng.below(last * PAGE_PLACES + (this.#pages[last] as KeyPage).length)
    const page = this.#pages[Math.floor(drawn / PAGE_PLACES)] as KeyPage
    const place = drawn % PAGE_PLACES
    return place >= page.length || page.isDead(place) ? NOWHERE : page.base + place
  }
}
