// The prefixes of the clients that track by broadcast (BCAST).

import { getOrMake } from '../../base/get-or-make.ts'
import type { Tracker } from './tracker.ts'

export class PrefixTable {
  /** By length, so that a key takes one lookup for each length, however many prefixes there are. */
  readonly #byLength = new Map<number, Map<string, Set<Tracker>>>()
  /** Pairs of a prefix and a client. */
  items = 0

  /** The number of different prefixes. */
  get size(): number {
    let size = 0
    for (const prefixes of this.#byLength.values()) size += prefixes.size
    return size
  }

  add(prefix: string, tracker: Tracker): void {
    if (tracker.prefixes.has(prefix)) return
    tracker.prefixes.add(prefix)
    const prefixes = getOrMake(this.#byLength, prefix.length, () => new Map<string, Set<Tracker>>())
    getOrMake(prefixes, prefix, () => new Set()).add(tracker)
    this.items += 1
  }

  /** Removes all prefixes of one client. */
  forget(tracker: Tracker): void {
    for (const prefix of tracker.prefixes) {
      const prefixes = this.#byLength.get(prefix.length)
      const trackers = prefixes?.get(prefix)
      trackers?.delete(tracker)
      if (trackers?.size === 0) prefixes?.delete(prefix)
      if (prefixes?.size === 0) this.#byLength.delete(prefix.length)
    }
    this.items -= tracker.prefixes.size
    tracker.prefixes.clear()
  }

  /** Visits each client with each of its prefixes that `key` has. */
  match(key: string, visit: (tracker: Tracker, prefix: string) => void): void {
    for (const [length, prefixes] of this.#byLength) {
      if (length > key.length) continue
      const prefix = key.slice(0, length)
      const trackers = prefixes.get(prefix)
      if (trackers !== undefined) for (const tracker of trackers) visit(tracker, prefix)
    }
  }
}
