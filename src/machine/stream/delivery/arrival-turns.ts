// Lets the tenants take turns while more delayed jobs are due than can arrive at once. It is the leader's choice, and
// not part of the state.
//
// A *pass* goes over the due ends in the order of their times, and names the first few of each tenant. It needs no
// entry, because each end has the *mark* of its tenant. So it costs nothing until arrivals are late.

import { crc32 } from '@node-rs/crc32'
import type { Ms } from '../../../base/types.ts'
import { highWord, lowWord, type Rows, TIMED_WORDS } from '../rows.ts'
import { formatId, MIN_ID, type StreamId } from '../stream-id.ts'

/** An end from before OWN_KEYS_LEVEL may be of any tenant, so no other end passes it. */
export const NO_MARK = 0
/** The mark of the jobs without a tenant. All others are higher. */
export const NAMELESS_MARK = 1
/** The word of a mark in a row that is sorted by time. */
export const MARK = TIMED_WORDS
/** A mark shares its word in snapshots with two other bits. */
const MARK_END = 2 ** 30

/** One step looks at so many rows, which takes about a millisecond. Tests lower it. */
export const arrivalLimits = { stepRows: 100_000 }

/** Two tenants with the same mark share their turns. @param tenant latin1 */
export function markOf(tenant: string): number {
  if (tenant === '') return NAMELESS_MARK
  return 2 + (crc32(Buffer.from(tenant, 'latin1')) % (MARK_END - 2))
}

type Named = { readonly at: Ms; readonly id: StreamId }

export class ArrivalTurns {
  /** The pass goes on at this row; null: it is over. */
  #next: Named | null = null
  /** How many more ends each tenant gets in this pass, by its mark. */
  #left = new Map<number, number>()
  #share = 1
  #rowsSeen = 0
  #passes = 0
  /** A command may be lost or cut short, so these are named again until they have arrived. */
  #named: Named[] = []

  /** An end was set. If the pass is beyond it, the later ends of its tenant must wait for the next pass. */
  noteSet(at: Ms, mark: number): void {
    if (this.#next === null || at >= this.#next.at) return
    if (mark === NO_MARK) this.#next = null
    else this.#left.set(mark, 0)
  }

  /** @param earliest the first due ends, which fill what the turns leave @returns each tenant's in order */
  choose(byTime: Rows, now: Ms, earliest: readonly StreamId[]): StreamId[] {
    const count = earliest.length
    this.#named = this.#named.filter(({ at, id }) =>
      byTime.seekTimed(highWord(at), lowWord(at), id),
    )
    if (this.#next === null && this.#named.length === 0) this.#begin(count)
    this.#goOn(byTime, now, count)
    const ids = this.#named.map(({ id }) => id)
    const known = new Set(ids.map(formatId))
    // A long first pass takes small steps, so that the tenants behind a flood are found at once.
    const isSearch = this.#passes === 1 && this.#rowsSeen >= arrivalLimits.stepRows
    const all = [...ids, ...earliest.filter(id => !known.has(formatId(id)))]
    return all.slice(0, isSearch ? Math.min(count, ids.length || 1) : count)
  }

  /** The tenants share as many arrivals as the steps of the last pass had room for. */
  #begin(count: number): void {
    const steps = Math.ceil(this.#rowsSeen / arrivalLimits.stepRows)
    this.#share = Math.ceil((steps * count) / (this.#left.size || 1)) || 1
    this.#next = { at: 0, id: MIN_ID }
    this.#left = new Map()
    this.#passes += 1
    this.#rowsSeen = 0
  }

  #goOn(rows: Rows, now: Ms, count: number): void {
    if (this.#next === null) return
    rows.seekTimed(highWord(this.#next.at), lowWord(this.#next.at), this.#next.id)
    const end = this.#rowsSeen + arrivalLimits.stepRows
    let served = -1
    for (; rows.valid; rows.next(), this.#rowsSeen += 1) {
      const at = rows.wide(0) as Ms
      const mark = rows.word(MARK)
      if (at > now || mark === NO_MARK) break
      if (this.#rowsSeen >= end || this.#named.length >= count) {
        this.#next = { at, id: rows.id() }
        return
      }
      if (mark === served) continue
      const left = this.#left.get(mark) ?? this.#share
      if (left === 0) served = mark
      else {
        this.#left.set(mark, left - 1)
        this.#named.push({ at, id: rows.id() })
      }
    }
    this.#next = null
  }
}
