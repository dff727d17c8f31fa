// Asks for the blocks that a read of a stream will come to, without reading any. It has an effect only within
// `ExtentTable.attempt`, which then loads them together. It may ask for too few or too many.

import type { Groups } from '../groups/groups.ts'
import type { Runs } from '../runs.ts'
import { compareIds, MAX_ID, MIN_ID, type StreamId } from '../stream-id.ts'
import { sparesNone, type TrimBounds } from '../trimming.ts'
import { hasOutlines } from './extent-file.ts'
import { StoredRun } from './stored-run.ts'

export type Reading = {
  readonly from: StreamId
  /** Absent: the end of the stream. */
  readonly to?: StreamId
  readonly count: number
  /** It stops after so many bytes of entries. */
  readonly bytesMax?: number
  /** It begins at `to`. */
  readonly isReverse?: boolean
  /** It takes an outline in place of its block, where there is one. */
  readonly takesOutlines?: boolean
}

/** The most that is loaded for a read that names no bound of its own. */
const BYTES_MAX = 32 * 1024 * 1024
/** A reader will probably go on, so this many times its bytes are loaded ahead of it, within the limit. */
const AHEAD_FACTOR = 4
const AHEAD_BYTES_MAX = 2 * 1024 * 1024

class LookAhead {
  readonly #reading: Reading
  readonly #to: StreamId
  #count: number
  #bytes = 0
  /** Where the hints end, in `#bytes`; 0: the read itself has not ended. */
  #hintsEnd = 0

  constructor(reading: Reading) {
    this.#reading = reading
    this.#to = reading.to ?? MAX_ID
    this.#count = reading.count
  }

  walk(runs: Runs): void {
    const { from, isReverse } = this.#reading
    const step = isReverse ? -1 : 1
    for (let r = runs.find(isReverse ? this.#to : from); r >= 0 && r < runs.size; r += step) {
      const run = runs.at(r)
      if (run === runs.tail && !isReverse) return
      if (this.#isBeyond(run.first, run.limit)) return
      if (run instanceof StoredRun) {
        if (!this.#walkExtent(run)) return
      } else {
        const [lowest, highest] = [run.find(from.ms, from.seq), run.find(this.#to.ms, this.#to.seq)]
        this.#count -= run.countFrom(lowest) - run.countFrom(highest)
        if (this.#count <= 0) return
      }
    }
  }

  #covers(id: StreamId): boolean {
    return compareIds(this.#reading.from, id) <= 0 && compareIds(id, this.#to) <= 0
  }

  #isBeyond(first: StreamId, last: StreamId): boolean {
    const { from, isReverse } = this.#reading
    return isReverse ? compareIds(last, from) < 0 : compareIds(first, this.#to) > 0
  }

  /** @returns whether the walk goes on */
  #walkExtent(run: StoredRun): boolean {
    const { table, extent } = run
    const { from, isReverse } = this.#reading
    const index = table.foreseeIndex(extent, this.#hintsEnd > 0)
    // The next attempt has the index. Only of a whole run is it known now how far the read gets.
    if (index === null)
      return this.#isWithin(run.first, run.limit) && this.#pass(run, run.length, run.bytes)
    const { ms, seq } = isReverse ? this.#to : from
    let i = isReverse ? run.previous(Math.min(run.find(ms, seq) + 1, run.end)) : run.find(ms, seq)
    const needsBlocks = this.#reading.takesOutlines !== true || !hasOutlines(extent)
    let hinted = -1
    for (; i >= run.head && i < run.end; i = isReverse ? run.previous(i) : run.next(i)) {
      const isHint = this.#hintsEnd > 0
      const span = table.spanOf(index, i)
      let count = 0
      // A hint is for a whole span, and most blocks of a walk are only hinted.
      if (span !== hinted) {
        const [first, last] = [index.first(i), index.last(i)]
        if (this.#isBeyond(first, last)) return false
        if (needsBlocks) table.foreseeBlock(extent, index, i, isHint)
        if (isHint) hinted = span
        else if (this.#isWithin(first, last)) count = run.countAt(i, index)
      }
      if (!this.#pass(run, count, run.bytesAt(i, index))) return false
    }
    return true
  }

  #isWithin(first: StreamId, last: StreamId): boolean {
    return this.#covers(first) && this.#covers(last)
  }

  /** Counts entries that the read comes to. @returns whether the walk goes on */
  #pass({ table }: StoredRun, count: number, bytes: number): boolean {
    this.#count -= count
    this.#bytes += bytes
    if (this.#hintsEnd > 0) return this.#bytes < this.#hintsEnd
    const { bytesMax = BYTES_MAX, to, count: wanted } = this.#reading
    if (this.#count > 0 && this.#bytes < bytesMax) return true
    const ahead = Math.max(table.cache.spanBytes, this.#bytes * AHEAD_FACTOR)
    this.#hintsEnd = this.#bytes + Math.min(ahead, AHEAD_BYTES_MAX)
    // A range of one entry is a lookup.
    return to === undefined || wanted > 1
  }
}

export function foresee(runs: Runs, reading: Reading): void {
  if (runs.storedBytes > 0 && runs.table?.isAttempting === true) new LookAhead(reading).walk(runs)
}

/** The block in which a trim ends, and what the trims that follow will need. */
export function foreseeTrim(runs: Runs, { max, minId, approximate, limit }: TrimBounds): void {
  let excess = Math.min(minId === null ? runs.length - max : runs.length, limit || runs.length)
  let r = 0
  for (; r < runs.size - 1 && excess >= runs.at(r).length; r += 1) {
    if (minId !== null && compareIds(runs.at(r).limit, minId) >= 0) break
    excess -= runs.at(r).length
  }
  const run = runs.at(r)
  if (!(run instanceof StoredRun) || excess <= 0) return
  if (minId !== null && compareIds(minId, run.first) <= 0) return
  const { table, extent } = run
  const following = runs.at(r + 1)
  if (following instanceof StoredRun) table.foreseeIndex(following.extent, true)
  if (table.foreseeIndex(extent, false) === null) return
  if (approximate && !run.hasDeletions) return
  let i = run.head
  const isDropped = (): boolean =>
    excess >= run.countAt(i) && (minId === null || compareIds(run.boundsAt(i)[1], minId) < 0)
  for (; run.next(i) < run.end && isDropped(); i = run.next(i)) {
    excess -= run.countAt(i)
    // The first ID of a block with deletions is only in the block.
    if (run.hasDeletions)
      foresee(runs, { from: run.boundsAt(i)[0], to: run.boundsAt(i)[0], count: 1 })
  }
  const [first] = run.boundsAt(i)
  foresee(runs, { from: r === 0 && i === run.head ? MIN_ID : first, count: 1 })
}

/** The blocks in which a trim by references has to look at single entries. */
export function foreseeTrimByReferences(
  runs: Runs,
  { max, minId, limit, approximate }: TrimBounds,
  groups: Groups,
  policy: 'drop' | 'acked',
): void {
  let excess = Math.min(minId === null ? runs.length - max : runs.length, limit || runs.length)
  let bytes = 0
  const isInRange = (count: number, last: StreamId): boolean =>
    count <= excess && (minId === null || compareIds(last, minId) < 0)
  for (let r = 0; r < runs.size - 1 && excess > 0; r += 1) {
    const run = runs.at(r)
    if (!(run instanceof StoredRun)) continue
    if (minId !== null && compareIds(minId, run.first) <= 0) return
    if (isInRange(run.length, run.limit) && sparesNone(groups, policy, run.first, run.limit)) {
      excess -= run.length
      continue
    }
    const index = run.table.foreseeIndex(run.extent, false)
    if (index === null) return
    for (let i = run.head; i < run.end; i = run.next(i)) {
      const [first, last] = run.boundsAt(i)
      const isWhole = isInRange(run.countAt(i), last)
      const isFree = isWhole && sparesNone(groups, policy, first, last)
      if (isFree || policy === 'drop') excess -= run.countAt(i)
      if (isFree) continue
      run.table.foreseeBlock(run.extent, index, i, false)
      bytes += run.bytesAt(i)
      const mayKeep = policy === 'acked' && !approximate && minId === null
      const goesOn = isWhole || (mayKeep && !sparesNone(groups, policy, first, last))
      if (!goesOn || bytes > BYTES_MAX) return
      if (policy === 'acked' && groups.references.isAhead(first)) return
    }
  }
}
