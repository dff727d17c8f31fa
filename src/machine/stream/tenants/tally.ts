// Counts the entries of a stream by their tenants, in bounded steps. It is a cache, and not part of the state.
//
// The entries are counted in *stretches*. A stretch can only lose entries, so its counts are right as long as
// the stream has as many entries there. So whatever removes them need not tell.

import { getOrMake } from '../../../base/get-or-make.ts'
import { type PagedKeys, PagedMap } from '../../../base/paged-map.ts'
import type { Ms } from '../../../base/types.ts'
import type { Stream, StreamEntry } from '../stream.ts'
import { compareIds, laterId, MAX_ID, MIN_ID, type StreamId } from '../stream-id.ts'

/** A step ends after the stretch that reaches a bound. Tests lower these. */
export const tallyLimits = { stretchEntries: 2_000, stepEntries: 4_000 }
const STRETCH_BYTES = 1024 * 1024
const STEP_BYTES = 2 * STRETCH_BYTES
const STEP_STRETCHES = 32

/** `since` is the lowest time that `Judge` has told. */
export type Share = { count: number; since: Ms }
/** The sum over all stretches. `isStale`: the stretch that had its `since` is gone. */
type Sum = Share & { readonly tenant: string; isStale: boolean }
/** @returns null: the entry does not count */
export type Judge = (entry: StreamEntry) => { readonly tenant: string; readonly since: Ms } | null

/** The entries above the stretch before, up to `last`. */
type Stretch = {
  readonly last: StreamId
  readonly entries: number
  readonly bytes: number
  /** It has ended at the end of the stream, so it has room for newer entries. */
  readonly isOpen: boolean
  /** The sums of its tenants, and what the stretch adds to each. */
  readonly sums: readonly Sum[]
  readonly counts: Uint16Array
  readonly times: Float64Array
}

export class Tally implements PagedKeys {
  /** False: the shares are from an earlier time, or lack entries. Further steps complete them. */
  isComplete = false
  readonly #sums = new PagedMap<Sum>()
  #stretches: Stretch[] = []
  #after: StreamId = MIN_ID
  #version: readonly unknown[] = []

  /**
   * Goes on counting the entries above `after`. A block that is not loaded may cut it short, which does no harm.
   *
   * @param version if any item changes, `judge` may judge the same entries otherwise
   */
  step(stream: Stream, after: StreamId, judge: Judge, version: readonly unknown[] = []): void {
    this.isComplete = false
    this.#begin(after, [stream.setBacks, ...version])
    const { stepEntries } = tallyLimits
    let [entries, bytes] = [0, 0]
    for (let left = STEP_STRETCHES; ; left -= 1) {
      const i = this.#firstStale(stream)
      this.isComplete = i < 0
      if (i < 0 || left === 0 || entries >= stepEntries || bytes >= STEP_BYTES) return
      const stretch = this.#count(stream, i, judge)
      this.#add(stretch)
      if (i < this.#stretches.length) this.#subtract(this.#stretches[i] as Stretch)
      if (stretch.entries === 0) this.#stretches.splice(i, 1)
      else this.#stretches[i] = stretch
      entries += stretch.entries
      bytes += stretch.bytes
    }
  }

  keysAfter(after: string | null): IterableIterator<string> {
    return this.#sums.keysAfter(after)
  }

  countOf(tenant: string): number {
    return this.#sums.get(tenant)?.count ?? 0
  }

  /** See `Share.since`. */
  sinceOf(tenant: string): Ms {
    const sum = this.#sums.get(tenant)
    if (sum?.isStale) this.#refresh()
    return sum?.since ?? Number.POSITIVE_INFINITY
  }

  #refresh(): void {
    for (const { sums, times } of this.#stretches)
      for (let i = 0; i < sums.length; i += 1) {
        const sum = sums[i] as Sum
        sum.since = Math.min(sum.isStale ? Number.POSITIVE_INFINITY : sum.since, times[i] as Ms)
        sum.isStale = false
      }
  }

  #add({ sums, counts, times }: Stretch): void {
    for (const [i, sum] of sums.entries()) {
      sum.count += counts[i] as number
      sum.since = Math.min(sum.since, times[i] as Ms)
    }
  }

  #subtract({ sums, counts, times }: Stretch): void {
    for (const [i, sum] of sums.entries()) {
      sum.count -= counts[i] as number
      sum.isStale ||= (times[i] as Ms) <= sum.since
      if (sum.count === 0) this.#sums.delete(sum.tenant)
    }
  }

  #begin(after: StreamId, version: readonly unknown[]): void {
    const isSame =
      compareIds(after, this.#after) >= 0 && version.every((item, i) => item === this.#version[i])
    const kept = isSame ? this.#stretches.findIndex(({ last }) => compareIds(last, after) > 0) : -1
    for (const gone of this.#stretches.splice(0, kept < 0 ? Infinity : kept)) this.#subtract(gone)
    this.#after = after
    this.#version = version
  }

  /** The stretch that must be counted next, which may be a new one; -1: none. */
  #firstStale(stream: Stream): number {
    const stretches = this.#stretches
    const all = stream.countAfter(this.#after)
    let sum = 0
    const sums = stretches.map(({ entries }) => {
      sum += entries
      return sum
    })
    const isRightTo = (i: number): boolean =>
      all - stream.countAfter((stretches[i] as Stretch).last) === sums[i]
    let [low, high] = [0, stretches.length - 1]
    if (high < 0 || isRightTo(high)) {
      if (all === sum) return -1
      return stretches[high]?.isOpen ? high : high + 1
    }
    while (low < high) {
      const middle = (low + high) >>> 1
      if (isRightTo(middle)) low = middle + 1
      else high = middle
    }
    return low
  }

  #count(stream: Stream, i: number, judge: Judge): Stretch {
    const from = this.#stretches[i - 1]?.last ?? this.#after
    const isLast = i >= this.#stretches.length - 1
    const to = isLast ? MAX_ID : (this.#stretches[i] as Stretch).last
    const found = new Map<string, Share>()
    let [last, entries, bytes, isFull] = [from, 0, 0, false]
    stream.foresee({ from, to, count: tallyLimits.stretchEntries + 1, bytesMax: STRETCH_BYTES })
    stream.after(from, cursor => {
      const id = { ms: cursor.ms, seq: cursor.seq }
      if (compareIds(id, to) > 0) return false
      const judged = judge({ id, bytes: cursor.bytes, bounds: cursor.bounds() })
      if (judged !== null) {
        const share = getOrMake(found, judged.tenant, noShare)
        share.count += 1
        share.since = Math.min(share.since, judged.since)
      }
      last = id
      entries += 1
      bytes += cursor.wordBytes
      isFull = entries >= tallyLimits.stretchEntries || bytes >= STRETCH_BYTES
      return !isFull
    })
    return {
      ...{ last: isLast ? last : laterId(last, to), entries, bytes, isOpen: isLast && !isFull },
      sums: Array.from(found.keys(), tenant =>
        getOrMake(this.#sums, tenant, () => ({ tenant, isStale: false, ...noShare() })),
      ),
      counts: Uint16Array.from(found.values(), ({ count }) => count),
      times: Float64Array.from(found.values(), ({ since }) => since),
    }
  }
}

function noShare(): Share {
  return { count: 0, since: Number.POSITIVE_INFINITY }
}
