// A binary heap that tells each item its place. So a change or a removal is as cheap as an insertion.

/** The place of an item that is not in the heap. */
export const NO_PLACE = -1

export interface HeapOrder<T> {
  isBefore(a: T, b: T): boolean
  /** `item` has got another place. */
  setPlace(item: T, place: number): void
}

export class Heap<T> {
  readonly #items: T[] = []
  readonly #order: HeapOrder<T>

  constructor(order: HeapOrder<T>) {
    this.#order = order
  }

  get size(): number {
    return this.#items.length
  }

  /** The first item is at 0. Those at 2p + 1 and 2p + 2 do not come before the one at p. */
  at(place: number): T | undefined {
    return this.#items[place]
  }

  add(item: T): void {
    this.#items.push(item)
    this.put(this.#items.length - 1, item)
  }

  /** Removes the item at `place`, which must exist. */
  remove(place: number): void {
    this.#order.setPlace(this.#items[place] as T, NO_PLACE)
    const last = this.#items.pop() as T
    if (place < this.#items.length) this.put(place, last)
  }

  /** Replaces the item at `place` by `item`, and moves that up or down to restore the order. */
  put(place: number, item: T): void {
    const items = this.#items
    const order = this.#order
    let at = place
    while (at > 0) {
      const parent = items[(at - 1) >> 1] as T
      if (!order.isBefore(item, parent)) break
      items[at] = parent
      order.setPlace(parent, at)
      at = (at - 1) >> 1
    }
    for (let from = 2 * at + 1; from < items.length; from = 2 * at + 1) {
      if (from + 1 < items.length && order.isBefore(items[from + 1] as T, items[from] as T))
        from += 1
      const child = items[from] as T
      if (!order.isBefore(child, item)) break
      items[at] = child
      order.setPlace(child, at)
      at = from
    }
    items[at] = item
    order.setPlace(item, at)
  }
}
