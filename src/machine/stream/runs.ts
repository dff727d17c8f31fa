// All blocks of a stream, as runs in the order of their entries. A run is in memory (blocks.ts) or in an extent.
//
// The last run, the tail, is always in memory, and is empty only if it is the only one. No other run is empty, and no
// two runs in memory are neighbours. So a restored replica has the same runs as its leader.

import {
  type Block,
  BlockCursor,
  bytesOf,
  compacted,
  type EntryOutline,
  isBefore,
  upTo,
} from './block.ts'
import { Blocks, idsOf, type Run } from './blocks.ts'
import { encodeFile, hasOutlines } from './extents/extent-file.ts'
import type { ExtentTable } from './extents/extent-table.ts'
import { StoredRun } from './extents/stored-run.ts'
import { compareIds, nextId, type StreamId } from './stream-id.ts'

/** Visits an entry. @returns false: stop */
export type VisitEntry = (id: StreamId, bytes: Uint8Array, bounds: readonly number[]) => unknown

/** The runs before the tail, and their sums. */
class Older {
  readonly runs: Run[] = []
  length = 0
  bytes = 0
  count = 0
  storedBytes = 0
  storedCount = 0
  storedMemory = 0

  /** @param sign 1: `run` comes; -1: it goes */
  add(run: Run, sign: number): void {
    this.length += sign * run.length
    this.bytes += sign * run.bytes
    this.count += sign * run.count
    if (!(run instanceof StoredRun)) return
    this.storedBytes += sign * run.bytes
    this.storedCount += sign * run.count
    this.storedMemory += sign * run.memoryBytes
  }
}

export class Runs {
  tail = new Blocks()
  /** Null: there is only the tail. */
  #older: Older | null = null

  /** Takes over `runs`. */
  static of(runs: readonly Run[]): Runs {
    const all = new Runs()
    for (const run of runs) {
      if (run instanceof StoredRun) all.pushStored(run)
      else for (const block of blocksOf(run)) all.tail.push(block)
    }
    all.fillTail()
    return all
  }

  /** Number of runs. They are numbered from 0, and the tail is the last one. */
  get size(): number {
    return (this.#older?.runs.length ?? 0) + 1
  }

  /** Number of entries. */
  get length(): number {
    return (this.#older?.length ?? 0) + this.tail.length
  }

  /** Encoded bytes of all entries, wherever they are. */
  get bytes(): number {
    return (this.#older?.bytes ?? 0) + this.tail.bytes
  }

  get blockCount(): number {
    return (this.#older?.count ?? 0) + this.tail.count
  }

  /** The part of `bytes` that is in extents. */
  get storedBytes(): number {
    return this.#older?.storedBytes ?? 0
  }

  /** The part of `blockCount` that is in extents. */
  get storedCount(): number {
    return this.#older?.storedCount ?? 0
  }

  /** Approximate memory of what describes the extents. */
  get storedMemory(): number {
    return this.#older?.storedMemory ?? 0
  }

  /** Of the extents; null: there are none. */
  get table(): ExtentTable | null {
    const run = this.#older?.runs.find(each => each instanceof StoredRun)
    return run?.table ?? null
  }

  at(r: number): Run {
    return this.#older?.runs[r] ?? this.tail
  }

  stored(): StoredRun[] {
    return this.#older?.runs.filter(run => run instanceof StoredRun) ?? []
  }

  /** The first run that may have an entry at or after `id`, or else the tail. */
  find({ ms, seq }: StreamId): number {
    let low = 0
    for (let high = this.size - 1; low < high;) {
      // Most readers are in the tail, so the run before it is tried first.
      const middle = high === this.size - 1 ? high - 1 : (low + high) >>> 1
      const { limit } = this.at(middle)
      if (isBefore(limit.ms, limit.seq, ms, seq)) low = middle + 1
      else high = middle
    }
    return low
  }

  /** The runs as they are now, which never change. */
  frozen(): Run[] {
    return [...(this.#older?.runs ?? []), this.tail].map(run => run.fork())
  }

  /** The entries up to `id`, as runs that never change. */
  upTo(id: StreamId): Run[] {
    const runs = this.frozen()
    const edge = runs.splice(this.find(id))[0] as Run
    const blocks = blocksOf(edge).filter(block => compareIds(block.first, id) <= 0)
    const last = blocks.pop()
    return last === undefined ? runs : [...runs, new Blocks([...blocks, upTo(last, id)])]
  }

  /** All blocks, one by one. The stream must not change meanwhile. */
  *blocks(): Generator<Block> {
    for (let r = 0; r < this.size; r += 1) {
      const run = this.at(r)
      for (let i = run.head; i < run.end; i = run.next(i)) yield run.at(i)
    }
  }

  // ── changes ─────────────────────────────────────────────────────────────────

  /** Adds `run` after all others. Until a block follows, or `fillTail`, the tail is empty. */
  pushStored(run: StoredRun): void {
    const { tail } = this
    this.tail = new Blocks()
    this.#splice(this.size - 1, 0, tail.count > 0 ? [tail, run] : [run])
  }

  /** Lets `change` change the blocks of run r. Afterwards runs may have other numbers. */
  change(r: number, change: (run: Run) => void): void {
    this.changeInPlace(r, change)
    this.dropEmpty(r, r)
  }

  /** Like `change`, for several runs in a row. `dropEmpty` must follow. */
  changeInPlace(r: number, change: (run: Run) => void): void {
    const run = this.at(r)
    const older = run === this.tail ? null : this.#older
    older?.add(run, -1)
    change(run)
    older?.add(run, 1)
  }

  /** Removes those of the runs `from` to `to` that have no entries left. */
  dropEmpty(from: number, to: number): void {
    for (let r = Math.min(to, this.size - 2); r >= from; r -= 1)
      if (r < this.size - 1 && this.at(r).count === 0) this.drop(r)
    this.fillTail()
  }

  /** Removes run r, which is not the tail. */
  drop(r: number): void {
    this.#splice(r, 1, [])
    this.#join(r)
  }

  /** The last block of a stream may grow, so it returns from its extent when all later ones are gone. */
  fillTail(): void {
    if (this.tail.count > 0 || this.#older === null) return
    const r = this.size - 2
    this.change(r, run => this.tail.push(compacted((run as StoredRun).pop())))
  }

  /** Moves blocks of run r, which is in memory, from number `start` on into a new extent of about `bytes`. */
  close(r: number, table: ExtentTable, id: string, bytes: number, start = this.at(r).head): void {
    const run = this.at(r) as Blocks
    const blocks: Block[] = []
    const sums = { length: 0, bytes: 0 }
    const end = run === this.tail ? run.end - 1 : run.end
    for (let i = start; i < end && sums.bytes < bytes; i += 1) {
      blocks.push(run.at(i))
      sums.length += run.at(i).count
      sums.bytes += bytesOf(run.at(i))
    }
    const { facts, file } = encodeFile(blocks)
    const count = blocks.length
    const ends = { first: run.at(start).first, limit: (blocks.at(-1) as Block).last }
    const fields = { head: 0, end: count, count, ...sums, ...ends }
    const stored = new StoredRun(table, table.adopt({ id, ...facts }, file), fields, null)
    // They are copied, or each would keep its whole slab in memory.
    const kept = Array.from({ length: start - run.head }, (_, k) => compacted(run.at(run.head + k)))
    const front = kept.length === 0 ? [stored] : [new Blocks(kept), stored]
    this.#splice(r, 0, front)
    this.change(r + front.length, () => {
      for (let left = kept.length + count; left > 0; left -= 1) run.drop()
    })
  }

  /** Brings the blocks of run r into memory. */
  thaw(r: number): void {
    this.#splice(r, 1, [new Blocks(blocksOf(this.at(r)))])
    this.#join(r + 1)
    this.#join(r)
  }

  #splice(r: number, count: number, runs: readonly Run[]): void {
    const older = this.#older ?? new Older()
    for (const run of older.runs.splice(r, count)) older.add(run, -1)
    for (const [i, run] of runs.entries()) {
      older.runs.splice(r + i, 0, run)
      older.add(run, 1)
    }
    this.#older = older.runs.length === 0 ? null : older
  }

  /** Makes one of run r and the one before, if both are in memory. */
  #join(r: number): void {
    const [before, run] = [this.at(r - 1), this.at(r)]
    if (r === 0 || !(before instanceof Blocks && run instanceof Blocks)) return
    const both = new Blocks(before.blocks().concat(run.blocks()))
    if (run === this.tail) {
      this.tail = both
      this.#splice(r - 1, 1, [])
    } else this.#splice(r - 1, 2, [both])
  }

  // ── reading ─────────────────────────────────────────────────────────────────

  /** Visits the blocks from the first that may have `id` or a later entry, until `visit` returns false. */
  from(id: StreamId, visit: (block: Block, run: Run) => boolean, to: StreamId | null = null): void {
    for (let r = this.find(id); r < this.size; r += 1) {
      const run = this.at(r)
      if (to !== null && (run.count === 0 || compareIds(to, run.first) < 0)) return
      for (let i = run.find(id.ms, id.seq); i < run.end; i = run.next(i)) {
        if (to !== null && compareIds(to, run.boundsAt(i)[0]) < 0) return
        if (!visit(run.at(i), run)) return
      }
    }
  }

  /** Visits the entries after `id`, and reads no block of which an extent has the outline. */
  outlinesAfter(id: StreamId, visit: (entry: EntryOutline) => boolean): void {
    const visitLater = (entry: EntryOutline): boolean =>
      !isBefore(id.ms, id.seq, entry.ms, entry.seq) || visit(entry)
    const cursor = new BlockCursor()
    const from = nextId(id) ?? id
    for (let r = this.find(from); r < this.size; r += 1) {
      const run = this.at(r)
      for (let i = run.find(from.ms, from.seq); i < run.end; i = run.next(i)) {
        if (run instanceof StoredRun && hasOutlines(run.extent)) {
          if (!run.outline(i, visitLater)) return
        } else for (cursor.open(run.at(i)); cursor.next();) if (!visitLater(cursor)) return
      }
    }
  }

  /** See `Stream.range`. */
  forwards(from: StreamId, to: StreamId, count: number, visit: VisitEntry): void {
    const cursor = new BlockCursor()
    let left = count
    const visitBlock = (block: Block): boolean => {
      for (cursor.open(block); cursor.next();) {
        if (isBefore(cursor.ms, cursor.seq, from.ms, from.seq)) continue
        if (isBefore(to.ms, to.seq, cursor.ms, cursor.seq)) return false
        const id = { ms: cursor.ms, seq: cursor.seq }
        left -= 1
        if (visit(id, block.bytes, cursor.bounds()) === false || left === 0) return false
      }
      return true
    }
    this.from(from, visitBlock, to)
  }

  backwards(from: StreamId, to: StreamId, count: number, visit: VisitEntry): void {
    const cursor = new BlockCursor()
    const starts: number[] = []
    let left = count
    for (let r = this.find(to); r >= 0; r -= 1) {
      const run = this.at(r)
      if (compareIds(run.limit, from) < 0) return
      const last = run.previous(Math.min(run.find(to.ms, to.seq) + 1, run.end))
      for (let i = last; i >= run.head; i = run.previous(i)) {
        const [lowest, highest] = run.boundsAt(i)
        if (compareIds(highest, from) < 0) return
        if (compareIds(lowest, to) > 0) continue
        const block = run.at(i)
        cursor.open(block)
        // A block can only be read forwards, so collect the positions first.
        starts.length = 0
        while (cursor.next() && !isBefore(to.ms, to.seq, cursor.ms, cursor.seq))
          if (!isBefore(cursor.ms, cursor.seq, from.ms, from.seq)) starts.push(cursor.at)
        for (let k = starts.length - 1; k >= 0; k -= 1) {
          cursor.seek(starts[k] as number)
          const id = { ms: cursor.ms, seq: cursor.seq }
          left -= 1
          if (visit(id, block.bytes, cursor.bounds()) === false || left === 0) return
        }
      }
    }
  }

  /** How many entries the oldest blocks have that must go for `bytesMax`, up to about `most`. The last block stays. */
  countOver(bytesMax: number, most: number): number {
    let count = 0
    let { bytes } = this
    for (let r = 0; r < this.size && bytes > bytesMax && count < most; r += 1) {
      const run = this.at(r)
      const end = run === this.tail ? run.end - 1 : run.end
      for (let i = run.head; i < end && bytes > bytesMax && count < most; i = run.next(i)) {
        bytes -= run.bytesAt(i)
        count += run.countAt(i)
      }
    }
    return count
  }

  /** How many entries come after `id`. Counts runs and blocks from the nearer end, and reads at most one block. */
  countAfter(id: StreamId): number {
    const r = this.find(id)
    const run = this.at(r)
    return this.#countBehind(r) + countAfterIn(run, id, i => run.countFrom(i), idsOf)
  }

  /** `countAfter` for many IDs, before anything changes. No block is counted or read twice. */
  counter(): (id: StreamId) => number {
    const { tail } = this
    /** At i: entries of the last i blocks. */
    const ofLast = [0]
    const countInTail = (i: number): number => {
      for (let n = ofLast.length; n <= tail.end - i; n += 1)
        ofLast.push((ofLast[n - 1] as number) + tail.countAt(tail.end - n))
      return ofLast[tail.end - i] as number
    }
    const read = new WeakMap<Block, readonly StreamId[]>()
    const idsOnce = (block: Block): readonly StreamId[] => {
      if (!read.has(block)) read.set(block, idsOf(block))
      return read.get(block) as readonly StreamId[]
    }
    return id => {
      const r = this.find(id)
      const run = this.at(r)
      const countFrom = run === tail ? countInTail : (i: number) => run.countFrom(i)
      return this.#countBehind(r) + countAfterIn(run, id, countFrom, idsOnce)
    }
  }

  /** Entries of the runs after run r. */
  #countBehind(r: number): number {
    let count = 0
    if (r * 2 >= this.size - 1) {
      for (let later = r + 1; later < this.size; later += 1) count += this.at(later).length
      return count
    }
    for (let earlier = 0; earlier <= r; earlier += 1) count += this.at(earlier).length
    return this.length - count
  }
}

/** The blocks of `run`. Those of an extent are copied, or each would keep its whole span in memory. */
function blocksOf(run: Run): Block[] {
  if (run instanceof Blocks) return run.blocks()
  const blocks: Block[] = []
  for (let i = run.head; i < run.end; i = run.next(i)) blocks.push(compacted(run.at(i)))
  return blocks
}

function countAfterIn(
  run: Run,
  id: StreamId,
  countFrom: (i: number) => number,
  idsIn: (block: Block) => readonly StreamId[],
): number {
  if (run.count === 0 || compareIds(id, run.first) < 0) return run.length
  const i = run.find(id.ms, id.seq)
  if (i === run.end) return 0
  if (run instanceof StoredRun) {
    const [lowest, highest] = run.boundsAt(i)
    if (compareIds(id, lowest) < 0) return countFrom(i)
    if (compareIds(id, highest) >= 0) return countFrom(i + 1)
  }
  const block = run.at(i)
  if (compareIds(id, block.last) >= 0) return countFrom(i + 1)
  const ids = idsIn(block)
  const first = ids.findIndex(other => compareIds(other, id) > 0)
  return (first < 0 ? 0 : ids.length - first) + countFrom(i + 1)
}
