// Asks for the blocks that the removal of scattered entries from one stream will read, each without its span.
//
// Beside its own block a removal may read the next one of its extent, for the new first ID, and the last one on disk,
// which returns when the tail is emptied. Both depend on the removals before it.

import { getOrMake } from '../../../base/get-or-make.ts'
import type { Run } from '../blocks.ts'
import type { Runs } from '../runs.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import type { ExtentIndex } from './extent-file.ts'
import { StoredRun } from './stored-run.ts'

/** The entries that a run loses, and those of each block. */
type Losses = { all: number; readonly byBlock: Map<number, number> }

/** Asks for the block of the entry `id`. @returns its number; -1: it is in no extent, or the index is not loaded */
export function foreseeAlone(runs: Runs, id: StreamId): number {
  const run = runs.at(runs.find(id))
  if (!(run instanceof StoredRun) || compareIds(id, run.first) < 0) return -1
  const index = run.table.foreseeIndex(run.extent, false)
  if (index === null) return -1
  const i = run.find(id.ms, id.seq)
  if (i === run.end || compareIds(id, index.first(i)) < 0) return -1
  run.table.foreseeAlone(run.extent, index, i)
  return i
}

export class Removals {
  readonly #runs: Runs
  readonly #losses = new Map<Run, Losses>()
  readonly #counted = new Set<string>()

  constructor(runs: Runs) {
    this.#runs = runs
  }

  add(id: StreamId): void {
    const runs = this.#runs
    const run = runs.at(runs.find(id))
    if (compareIds(id, run.first) < 0) return
    const i = foreseeAlone(runs, id)
    const losses = getOrMake(this.#losses, run, () => ({ all: 0, byBlock: new Map() }))
    if (this.#counted.size < this.#counted.add(`${id.ms}-${id.seq}`).size) {
      losses.all += 1
      losses.byBlock.set(i, (losses.byBlock.get(i) ?? 0) + 1)
    }
    if (i >= 0) this.#foreseeFirst(run as StoredRun)
    for (let r = runs.size - 1; r > 0 && this.#empties(runs.at(r)); r -= 1)
      this.foreseeLast(runs.at(r - 1))
  }

  #empties(run: Run): boolean {
    return (this.#losses.get(run)?.all ?? 0) >= run.length
  }

  #emptiesBlock(run: StoredRun, index: ExtentIndex, i: number): boolean {
    return (this.#losses.get(run)?.byBlock.get(i) ?? 0) >= run.countAt(i, index)
  }

  #foreseeFirst(run: StoredRun): void {
    const { table, extent, end } = run
    const index = table.index(extent)
    for (let i = run.head; i < end && this.#emptiesBlock(run, index, i);) {
      i = run.next(i)
      if (i < end && run.isEdited(i)) table.foreseeAlone(extent, index, i)
    }
  }

  /** Asks for the last block that `run` keeps. */
  foreseeLast(run: Run): void {
    if (!(run instanceof StoredRun)) return
    const index = run.table.foreseeIndex(run.extent, false)
    if (index === null) return
    for (let i = run.previous(run.end); i >= run.head; i = run.previous(i)) {
      run.table.foreseeAlone(run.extent, index, i)
      if (!this.#emptiesBlock(run, index, i)) return
    }
  }
}
