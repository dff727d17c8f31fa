// Removes the oldest entries of a stream. Blocks and extents that go as a whole are not read.

import { type Block, BlockCursor, isBefore, withoutEntries, withoutFirst } from './block.ts'
import { idsOf } from './blocks.ts'
import { StoredRun } from './extents/stored-run.ts'
import type { Groups } from './groups/groups.ts'
import type { Runs } from './runs.ts'
import { compareIds, type StreamId } from './stream-id.ts'

export type TrimBounds = {
  /** How many may stay, if `minId` is null. */
  readonly max: number
  /** Otherwise: entries below it are removed. */
  readonly minId: StreamId | null
  /** Removes only whole blocks, as Redis removes only whole nodes: more may stay. */
  readonly approximate: boolean
  /** Stops before it removes more than this many; 0: no limit. */
  readonly limit: number
  /** Ends at the first block that the excess does not cover, even if references keep its entries. Old levels do. */
  readonly endsEarly?: boolean
}

export class Trimming {
  readonly #runs: Runs
  readonly #bounds: TrimBounds
  readonly #before: number
  /** Entries that are left, also in the middle of a run. */
  #length: number

  constructor(runs: Runs, bounds: TrimBounds) {
    this.#runs = runs
    this.#bounds = bounds
    this.#before = runs.length
    this.#length = runs.length
  }

  /** Whether the entry `id`, the oldest that is left, is one too many. */
  #isExcess(id: StreamId): boolean {
    const { max, minId } = this.#bounds
    return minId === null ? this.#length > max : compareIds(id, minId) < 0
  }

  /** Whether the limit allows `count` more. */
  #allows(count: number): boolean {
    const { limit } = this.#bounds
    return limit === 0 || this.#before - this.#length + count <= limit
  }

  /** Whether the next `count` entries go, none of which is after `last`. */
  #takesAll(count: number, last: StreamId): boolean {
    const { max, minId } = this.#bounds
    const isExcess = minId === null ? this.#length - count >= max : compareIds(last, minId) < 0
    return isExcess && this.#allows(count)
  }

  /** Removes entries whatever refers to them. @returns how many */
  run(): number {
    const runs = this.#runs
    const { max, minId, approximate } = this.#bounds
    for (; this.#length > 0 && this.#isExcess(runs.at(0).first); this.#length = runs.length) {
      const run = runs.at(0)
      if (run !== runs.tail && this.#takesAll(run.length, run.limit)) {
        runs.drop(0)
        continue
      }
      // The count of a stored block is in its extent's index, which no forecast has asked for at the limit.
      if (!this.#allows(1)) break
      const { head } = run
      const count = run.countAt(head)
      if (!this.#allows(count)) break
      if (minId === null ? this.#length - count >= max : run.endsBefore(head, minId))
        runs.change(0, () => run.remove(head))
      else if (approximate) break
      else {
        const block = run.at(head)
        const few = minId === null ? this.#length - max : countBefore(block, minId)
        runs.change(0, () => run.set(head, withoutFirst(block, few)))
      }
    }
    return this.#before - this.#length
  }

  /**
   * @param policy 'acked': referenced entries stay, and newer ones are removed instead; 'drop': removes the
   *               references as well
   * @returns how many entries were removed
   */
  runByReferences(groups: Groups, policy: 'drop' | 'acked'): number {
    const runs = this.#runs
    const isFree = (first: StreamId, last: StreamId): boolean =>
      sparesNone(groups, policy, first, last)
    let r = 0
    for (let more = runs.length > 0; more && r < runs.size; r += 1) {
      const run = runs.at(r)
      if (!this.#isExcess(run.first) || !this.#allows(1)) break
      const isStored = run instanceof StoredRun
      if (isStored && this.#takesAll(run.length, run.limit) && isFree(run.first, run.limit)) {
        this.#length -= run.length
        runs.changeInPlace(r, () => run.clear())
        continue
      }
      const length = this.#length
      const kept: Block[] = []
      let i = run.head
      for (; more && i < run.end; i = run.next(i)) {
        const [first, last] = run.boundsAt(i)
        if (isStored && this.#takesAll(run.countAt(i), last) && isFree(first, last))
          this.#length -= run.countAt(i)
        else more = this.#sift(run.at(i), groups, policy, kept)
      }
      if (this.#length < length) runs.changeInPlace(r, () => run.replaceFront(i, kept))
    }
    runs.dropEmpty(0, r)
    return this.#before - this.#length
  }

  /** Adds what stays of `block` to `kept`. @returns whether later blocks may lose entries too */
  #sift(block: Block, { references }: Groups, policy: 'drop' | 'acked', kept: Block[]): boolean {
    const isWhole = this.#takesAll(block.count, block.last)
    const goesOn = (): boolean => isWhole || (!this.#bounds.endsEarly && this.#isExcess(block.last))
    const mayLose =
      this.#isExcess(block.first) &&
      this.#allows(block.count) &&
      (isWhole || !this.#bounds.approximate) &&
      !(policy === 'acked' && references.isAhead(block.first))
    if (!mayLose || (policy === 'acked' && references.holdsAll(block, () => idsOf(block)))) {
      kept.push(block)
      return mayLose && goesOn()
    }
    const spans: number[] = []
    const cursor = new BlockCursor()
    for (cursor.open(block); cursor.next();) {
      const id = { ms: cursor.ms, seq: cursor.seq }
      if (!this.#isExcess(id)) break
      if (policy === 'drop') references.drop(id)
      else if (references.has(id)) continue
      spans.push(cursor.at, cursor.end)
      this.#length -= 1
    }
    if (spans.length === 0) kept.push(block)
    else if (spans.length < block.count * 2) kept.push(withoutEntries(block, spans))
    return goesOn()
  }
}

/** True: a trim by references removes all entries from `first` to `last`, and changes no group by that. */
export function sparesNone(
  groups: Groups,
  policy: 'drop' | 'acked',
  first: StreamId,
  last: StreamId,
): boolean {
  return (
    !(policy === 'acked' && groups.references.isAhead(last)) && !groups.holdBetween(first, last)
  )
}

function countBefore(block: Block, id: StreamId): number {
  const cursor = new BlockCursor()
  cursor.open(block)
  let count = 0
  while (cursor.next() && isBefore(cursor.ms, cursor.seq, id.ms, id.seq)) count += 1
  return count
}
