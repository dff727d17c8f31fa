// The keys of each slot, the oldest first. Their rows (key-page.ts) form a linked list.

import { SLOT_COUNT } from '../../base/slot.ts'
import type { Slot } from '../../base/types.ts'
import { type KeyOrder, placeOf } from './key-order.ts'
import { AFTER, BEFORE, type SlotLink } from './key-page.ts'
import { type Location, NOWHERE } from './key-record.ts'

/** The heads of so many lists are made together, for the first key of one of them. */
const GROUP_BITS = 7
const GROUP_SLOTS = 1 << GROUP_BITS
/** The words of a head. The first and the last key mean nothing while the count is 0. */
const WORDS = 3
const COUNT = 0
const FIRST = 1
const LAST = 2

export class SlotKeys {
  readonly #order: KeyOrder
  readonly #heads = new Array<Int32Array | null>(SLOT_COUNT / GROUP_SLOTS).fill(null)

  constructor(order: KeyOrder) {
    this.#order = order
  }

  #get(slot: Slot, word: number): number {
    return this.#heads[slot >> GROUP_BITS]?.[(slot % GROUP_SLOTS) * WORDS + word] ?? 0
  }

  #set(slot: Slot, word: number, value: number): void {
    this.#headsOf(slot)[(slot % GROUP_SLOTS) * WORDS + word] = value
  }

  #headsOf(slot: Slot): Int32Array {
    this.#heads[slot >> GROUP_BITS] ??= new Int32Array(GROUP_SLOTS * WORDS)
    return this.#heads[slot >> GROUP_BITS] as Int32Array
  }

  #link(location: Location, link: SlotLink): Location {
    return this.#order.pageOf(location).link(placeOf(location), link)
  }

  /** Makes two keys of `slot` neighbours. NOWHERE stands for an end of the list. */
  #connect(slot: Slot, before: Location, after: Location): void {
    if (before === NOWHERE) this.#set(slot, FIRST, after)
    else this.#order.pageOf(before).setLink(placeOf(before), AFTER, after)
    if (after === NOWHERE) this.#set(slot, LAST, before)
    else this.#order.pageOf(after).setLink(placeOf(after), BEFORE, before)
  }

  count(slot: Slot): number {
    return this.#get(slot, COUNT)
  }

  /** NOWHERE: the slot has no key. */
  oldest(slot: Slot): Location {
    return this.count(slot) === 0 ? NOWHERE : this.#get(slot, FIRST)
  }

  /** The next key of the same slot, or NOWHERE. */
  after(location: Location): Location {
    return this.#link(location, AFTER)
  }

  /** The oldest key of some slot, if one `fits`, or NOWHERE. */
  find(fits: (location: Location) => boolean): Location {
    for (let slot = 0; slot < SLOT_COUNT; slot += 1)
      if (this.count(slot) > 0 && fits(this.oldest(slot))) return this.oldest(slot)
    return NOWHERE
  }

  add(slot: Slot, location: Location): void {
    const heads = this.#headsOf(slot)
    const at = (slot % GROUP_SLOTS) * WORDS
    const count = heads[at + COUNT] as number
    const last = count === 0 ? NOWHERE : (heads[at + LAST] as Location)
    if (last === NOWHERE) heads[at + FIRST] = location
    else this.#order.pageOf(last).setLink(placeOf(last), AFTER, location)
    const page = this.#order.pageOf(location)
    page.setLink(placeOf(location), BEFORE, last)
    page.setLink(placeOf(location), AFTER, NOWHERE)
    heads[at + LAST] = location
    heads[at + COUNT] = count + 1
  }

  remove(slot: Slot, location: Location): void {
    this.#connect(slot, this.#link(location, BEFORE), this.after(location))
    this.#set(slot, COUNT, this.count(slot) - 1)
  }

  /** Puts a removed key between the neighbours that its row still names. @param isGone whether the later one is */
  revive(slot: Slot, location: Location, isGone: (after: Location) => boolean): void {
    const after = this.after(location)
    this.#connect(slot, this.#link(location, BEFORE), location)
    this.#connect(slot, location, after === NOWHERE || isGone(after) ? NOWHERE : after)
    this.#set(slot, COUNT, this.count(slot) + 1)
  }

  /** The row of a key was copied to `location`. */
  move(slot: Slot, location: Location): void {
    this.#connect(slot, this.#link(location, BEFORE), location)
    this.#connect(slot, location, this.after(location))
  }
}
