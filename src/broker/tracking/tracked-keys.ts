// The keys that clients have read and may have cached. As in Redis, a name stands for its key in every database.

import { getOrMake } from '../../base/get-or-make.ts'
import { limits } from '../../base/limits.ts'
import type { Tracker } from './tracker.ts'

/** Memory for one client's interest in a key beside the key's bytes, roughly. */
const ITEM_BYTES = 256
/** A full table is cut to this size. A map is slow to find its oldest key after deletions, so many go at once. */
const EVICTED_TO_BYTES = (limits.trackedBytesMax / 16) * 15

export class TrackedKeys {
  /** The oldest first. */
  readonly #readers = new Map<string, Set<Tracker>>()
  readonly #evicted: (tracker: Tracker, key: string) => void
  #bytes = 0
  /** Pairs of a key and a client. */
  items = 0

  constructor(evicted: (tracker: Tracker, key: string) => void) {
    this.#evicted = evicted
  }

  get size(): number {
    return this.#readers.size
  }

  has(key: string): boolean {
    return this.#readers.has(key)
  }

  add(key: string, tracker: Tracker): void {
    if (tracker.keys.has(key)) return
    tracker.keys.add(key)
    getOrMake(this.#readers, key, () => new Set()).add(tracker)
    this.#count(key, 1)
    if (this.#bytes > limits.trackedBytesMax) this.#evict()
  }

  /** Removes `key`. @returns who has read it */
  take(key: string): ReadonlySet<Tracker> | undefined {
    const readers = this.#readers.get(key)
    if (readers === undefined) return undefined
    this.#readers.delete(key)
    for (const { keys } of readers) keys.delete(key)
    this.#count(key, -readers.size)
    return readers
  }

  /** Removes all keys of one client. */
  forget(tracker: Tracker): void {
    for (const key of tracker.keys) {
      const readers = this.#readers.get(key)
      readers?.delete(tracker)
      if (readers?.size === 0) this.#readers.delete(key)
      this.#count(key, -1)
    }
    tracker.keys.clear()
  }

  #count(key: string, items: number): void {
    this.items += items
    this.#bytes += items * (ITEM_BYTES + key.length)
  }

  #evict(): void {
    for (const key of this.#readers.keys()) {
      if (this.#bytes <= EVICTED_TO_BYTES) return
      for (const tracker of this.take(key) ?? []) this.#evicted(tracker, key)
    }
  }
}
