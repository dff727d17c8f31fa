// The entries that XGROUP REDRIVE has appended to a stream. Only the group that had failed them receives them.

import { getOrMake } from '../../../base/get-or-make.ts'
import { limits } from '../../../base/limits.ts'
import { compareIds, equalIds, type StreamId } from '../stream-id.ts'

/** The entries above `after` and up to `last` are for `group` (latin1). It never changes, so cuts share it. */
export type Redrive = { readonly after: StreamId; readonly last: StreamId; readonly group: string }

export class Redrives {
  /** By ID. They do not overlap. */
  #all: Redrive[]

  constructor(all: Redrive[] = []) {
    this.#all = all
  }

  get size(): number {
    return this.#all.length
  }

  all(): Redrive[] {
    return this.#all.slice()
  }

  /** @returns false: it does not come after the others */
  add(redrive: Redrive): boolean {
    const before = this.#all.at(-1)
    if (before !== undefined && compareIds(before.last, redrive.after) > 0) return false
    if (before?.group === redrive.group && equalIds(before.last, redrive.after))
      this.#all[this.#all.length - 1] = { ...before, last: redrive.last }
    else this.#all.push(redrive)
    return true
  }

  /** Index of the first redrive that ends at or after `id`. */
  #find(id: StreamId): number {
    let low = 0
    let high = this.#all.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareIds((this.#all[middle] as Redrive).last, id) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Whether the entry `id` was redriven for a group other than `group`. */
  isForOther(id: StreamId, group: string): boolean {
    const redrive = this.#all[this.#find(id)]
    return redrive !== undefined && redrive.group !== group && compareIds(redrive.after, id) < 0
  }

  /** The group for which the entry `id` was redriven; null: it is for all. */
  groupOf(id: StreamId): string | null {
    const redrive = this.#all[this.#find(id)]
    return redrive !== undefined && compareIds(redrive.after, id) < 0 ? redrive.group : null
  }

  /** Whether the entry `id` or a later one may have been redriven. */
  reaches(id: StreamId): boolean {
    return this.#find(id) < this.#all.length
  }

  /** Forgets those that end below `id`. */
  dropBefore(id: StreamId): void {
    this.#all.splice(0, this.#find(id))
  }

  /** Forgets the IDs above `id`. */
  dropAfter(id: StreamId): void {
    const [cut] = this.#all.splice(this.#find(id))
    if (cut !== undefined && compareIds(cut.after, id) < 0) this.#all.push({ ...cut, last: id })
  }

  /** Puts `earlier` in front, as far as they are not known here. The oldest are left out if there are too many. */
  prepend(earlier: Redrives): void {
    const [first] = this.#all
    const unknown = new Redrives(earlier.all())
    if (first !== undefined) unknown.dropAfter(first.after)
    this.#all = unknown.#all.concat(this.#all).slice(-limits.redrivesMax)
  }

  /**
   * Counts for many groups, before anything changes.
   *
   * @param countAfter how many entries of the stream come after an ID
   * @returns how many entries after `id` are for other groups than `group`
   */
  counter(countAfter: (id: StreamId) => number): (group: string, id: StreamId) => number {
    const all = this.#all
    const countIn = ({ after, last }: Redrive, id: StreamId): number =>
      compareIds(last, id) <= 0
        ? 0
        : countAfter(compareIds(after, id) > 0 ? after : id) - countAfter(last)
    /** At n: the entries of the last n redrives. It grows as far as a group lags. */
    const ofLast = [0]
    /** The redrives that `ofLast` covers, by group, the newest first. */
    const byGroup = new Map<string, Redrive[]>()
    return (group, id) => {
      const i = this.#find(id)
      const first = all[i]
      if (first === undefined) return 0
      for (let n = ofLast.length; n <= all.length - i; n += 1) {
        const redrive = all[all.length - n] as Redrive
        ofLast.push((ofLast[n - 1] as number) + countIn(redrive, redrive.after))
        getOrMake(byGroup, redrive.group, () => []).push(redrive)
      }
      let count = countIn(first, id) + (ofLast[all.length - i - 1] as number)
      for (const own of byGroup.get(group) ?? []) count -= countIn(own, id)
      return count
    }
  }
}
