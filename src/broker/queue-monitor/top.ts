// The first few of many items in some order, in bounded memory.

import type { ReportSlicer } from './slices.ts'

/** The work of sorting, for each item. */
const SORT_UNITS = 8

export function byName(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

export class Top<T> {
  readonly #count: number
  readonly #compare: (a: T, b: T) => number
  readonly #items: T[] = []
  /** Items that do not come before this one are not among the first. */
  #last: T | undefined

  constructor(count: number, compare: (a: T, b: T) => number) {
    this.#count = count
    this.#compare = compare
  }

  /** @returns true: the slice of `pace` is used up */
  offer(item: T, pace?: ReportSlicer): boolean {
    const isAmong = this.#last === undefined || this.#compare(item, this.#last) < 0
    if (isAmong && this.#items.push(item) > 2 * this.#count) this.#last = this.first().at(-1)
    return pace?.spend(isAmong ? SORT_UNITS : 1) === true
  }

  /** At most `count` items, in order. */
  first(): readonly T[] {
    this.#items.sort(this.#compare).splice(this.#count)
    return this.#items
  }
}
