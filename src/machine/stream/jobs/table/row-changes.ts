// The recent changes of a bucket (hash-rows.ts), sorted by their hashes.
//
// Hashes are spread evenly, so each change is at or soon after a *home* that follows from its hash, and the slots
// between are empty. So neither a search nor an insertion depends on how many there are.

/** In place of a record's number. */
export const NO_NUMBER = -1
/** A change has a hash, the number of its new row, and the number of the row that it replaces. */
export const CHANGE = 3

/** Slots hold a hash less this, so that an empty slot, which is 0, comes after all. */
const OFFSET = 2 ** 42
const HOMES_PER_CHANGE = 1.25
const NO_SLOTS = new Float64Array(CHANGE)

export class RowChanges {
  count = 0
  readonly #lowest: number
  readonly #span: number
  /** The last one stays empty. */
  #slots: Float64Array = NO_SLOTS
  /** So many changes have homes. */
  #room = 0
  #homesPerHash = 0

  /** For the `span` hashes from `lowest` on. */
  constructor(lowest: number, span: number) {
    this.#lowest = lowest
    this.#span = span
  }

  #homeOf(hash: number): number {
    return (((hash - this.#lowest) * this.#homesPerHash) | 0) * CHANGE
  }

  /** The position of the first change with this hash, or where it would be. */
  #positionOf(hash: number): number {
    const slots = this.#slots
    const key = hash - OFFSET
    let at = this.#homeOf(hash)
    while ((slots[at] as number) < key) at += CHANGE
    return at
  }

  /** Reads the memory at which a search for `hash` begins. */
  touch(hash: number): number {
    return this.#slots[this.#homeOf(hash)] as number
  }

  /** Adds the new rows that have this hash, and a number from `floor` on, to `found`. */
  find(hash: number, floor: number, found: number[]): void {
    const slots = this.#slots
    for (let at = this.#positionOf(hash); slots[at] === hash - OFFSET; at += CHANGE)
      if ((slots[at + 1] as number) >= floor) found.push((slots[at + 1] as number) | 0)
  }

  replaces(hash: number, number: number): boolean {
    const slots = this.#slots
    for (let at = this.#positionOf(hash); slots[at] === hash - OFFSET; at += CHANGE)
      if (slots[at + 2] === number) return true
    return false
  }

  /** @param countMax the number of changes at which the bucket merges */
  put(hash: number, number: number, replaced: number, countMax: number): void {
    const slots = this.#slots
    const key = hash - OFFSET
    const from = this.#positionOf(hash)
    let end = from
    for (; slots[end] === key; end += CHANGE)
      if (replaced !== NO_NUMBER && slots[end + 1] === replaced) {
        slots[end + 1] = number
        return
      }
    while (slots[end] !== 0) end += CHANGE
    if (this.count === this.#room || end + CHANGE === slots.length) {
      const grown = Math.max(Math.min(2 * this.count + 4, countMax), this.count + 1)
      this.fill(this.sorted(), Math.max(grown, this.#room))
      this.put(hash, number, replaced, countMax)
      return
    }
    for (let at = end - 1; at >= from; at -= 1) slots[at + CHANGE] = slots[at] as number
    slots[from] = key
    slots[from + 1] = number
    slots[from + 2] = replaced
    this.count += 1
  }

  /** All changes without gaps. */
  sorted(): Float64Array {
    const slots = this.#slots
    const all = new Float64Array(this.count * CHANGE)
    for (let at = 0, to = 0; to < all.length; at += CHANGE) {
      if (slots[at] === 0) continue
      all[to] = (slots[at] as number) + OFFSET
      all[to + 1] = slots[at + 1] as number
      all[to + 2] = slots[at + 2] as number
      to += CHANGE
    }
    return all
  }

  /** Takes `sorted` in place of all changes, with room for `room` of them. */
  fill(sorted: Float64Array, room = sorted.length / CHANGE): void {
    if (room === 0) return
    const homes = Math.ceil(room * HOMES_PER_CHANGE)
    this.count = sorted.length / CHANGE
    this.#room = room
    this.#homesPerHash = homes / this.#span
    let end = 0
    for (let at = 0; at < sorted.length; at += CHANGE)
      end = Math.max(end, this.#homeOf(sorted[at] as number)) + CHANGE
    // The changes of the last homes may overflow.
    const spare = 2 + Math.min(room >> 3, 16)
    const slots = new Float64Array(Math.max(end, homes * CHANGE) + spare * CHANGE)
    for (let at = 0, to = 0; at < sorted.length; at += CHANGE, to += CHANGE) {
      to = Math.max(to, this.#homeOf(sorted[at] as number))
      slots[to] = (sorted[at] as number) - OFFSET
      slots[to + 1] = sorted[at + 1] as number
      slots[to + 2] = sorted[at + 2] as number
    }
    this.#slots = slots
  }

  copy(): RowChanges {
    const copy = new RowChanges(this.#lowest, this.#span)
    copy.count = this.count
    copy.#slots = this.#room === 0 ? NO_SLOTS : this.#slots.slice()
    copy.#room = this.#room
    copy.#homesPerHash = this.#homesPerHash
    return copy
  }
}
