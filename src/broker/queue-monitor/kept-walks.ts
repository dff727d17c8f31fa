// What a walk of SLOTCAST QUEUES has found beyond its page, so that the next pages cost only what their rows cost.
//
// A walk serves only a listing that goes on at once, from a later cursor each time. A first page ends it, so no listing
// gets rows that are older than its own beginning.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import { isQueue, type QueueRecord } from './census.ts'
import type { JobFigures } from './reports.ts'
import type { ShardTracker } from './shard-tracker.ts'
import { byName } from './top.ts'

/** A walk keeps so many keys at most, and none if it has fewer than the minimum. Tests lower these. */
export const walkLimits = { keysMin: 500, keysMax: 20_000 }
const LISTINGS_MAX = 4
const IDLE_MS: Ms = 2_000

/** A place in the order: larger values first, then by key. */
export type Place = { readonly key: string; readonly value: number }
export type Candidate = Place & {
  readonly record: QueueRecord
  readonly tracker: ShardTracker
  /** The figures that have placed it, if any. */
  readonly jobs?: JobFigures
}
export type Walk = {
  /** The first keys after a cursor, in their order. */
  readonly candidates: readonly Candidate[]
  readonly total: number
  /** The keys that list partitions. Only the asked node can place their queues. */
  readonly lists: readonly string[]
}

export function byPlace(a: Place, b: Place): number {
  return b.value - a.value || byName(a.key, b.key)
}

export class KeptWalk {
  /** They have no records, which would keep deleted data alive. */
  readonly #placed: readonly (Omit<Candidate, 'record'> & { readonly recordKey: string })[]
  readonly #rest: Omit<Walk, 'candidates'>
  /** A move brings keys that the walk has not seen. */
  readonly #slots: readonly unknown[]
  #next = 0

  constructor({ candidates, ...rest }: Walk, trackers: readonly ShardTracker[]) {
    this.#placed = candidates.map(({ record, ...place }) => ({ ...place, recordKey: record.key }))
    this.#rest = rest
    this.#slots = trackers.map(({ keyspace }) => keyspace.states.visible)
  }

  /**
   * @param after beyond the cursor of the last call
   * @param keyOf the key that a record stands for now, if the listing has it
   * @returns null: only a new walk can tell
   */
  page(
    after: Place,
    count: number,
    trackers: readonly ShardTracker[],
    keyOf: (record: QueueRecord, tracker: ShardTracker) => string | null,
  ): Walk | null {
    const placed = this.#placed
    if (trackers.some(({ keyspace }, i) => keyspace.states.visible !== this.#slots[i])) return null
    while (this.#next < placed.length && byPlace(placed[this.#next] as Place, after) <= 0)
      this.#next += 1
    const candidates: Candidate[] = []
    for (let i = this.#next; i < placed.length && candidates.length < count; i += 1) {
      const each = placed[i] as (typeof placed)[number]
      const { key, recordKey, tracker } = each
      // A queue that had only delayed jobs may have its own stream by now.
      const record = [...new Set([key, recordKey])]
        .map(name => tracker.keyspace.recordOf(name))
        .filter(found => found !== null && isQueue(tracker.keyspace, found))
        .find(found => keyOf(found, tracker) === key)
      if (record !== undefined) candidates.push({ ...each, record })
    }
    const isEnough = candidates.length === count || placed.length < walkLimits.keysMax
    return isEnough ? { ...this.#rest, candidates } : null
  }
}

type Listing = { readonly after: Place; readonly timer: Timer; walk: KeptWalk | null }

export class KeptWalks {
  readonly #clock: Pick<Clock, 'after'>
  /** By all that decides which keys a listing has, and their order. */
  readonly #listings = new Map<string, Listing>()

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
  }

  /** Notes that a page begins. @returns where its listing keeps a walk; null: it is the first page */
  beginPage(id: string, after: Place | null): Listing | null {
    const known = this.#listings.get(id)
    this.#drop(id)
    if (after === null) return null
    if (this.#listings.size >= LISTINGS_MAX)
      this.#drop(this.#listings.keys().next().value as string)
    const walk = known !== undefined && byPlace(after, known.after) > 0 ? known.walk : null
    const listing = { after, walk, timer: this.#clock.after(IDLE_MS, () => this.#drop(id)) }
    this.#listings.set(id, listing)
    return listing
  }

  clear(): void {
    for (const id of this.#listings.keys()) this.#drop(id)
  }

  #drop(id: string): void {
    this.#listings.get(id)?.timer.cancel()
    this.#listings.delete(id)
  }
}
