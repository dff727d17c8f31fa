// The pops whose replies the leader may not have sent yet, in the order of the log.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import type { Index, Term } from '../../base/types.ts'

/** What one pop took, as the commands that put it back. */
type KeptPop = {
  readonly index: Index
  readonly term: Term
  readonly commands: readonly Argv[]
  readonly bytes: number
}

/** Beyond these bounds the oldest pops go, because they are most likely answered. */
const POPS_MAX = 100_000
const BYTES_MAX = 64 * 1024 * 1024

export class KeptPops {
  /** Invariant: all are above `#mark`, and their indexes never fall. */
  readonly #pops: KeptPop[] = []
  #bytes = 0
  #mark: Index = 0

  get all(): readonly KeptPop[] {
    return this.#pops
  }

  /** No pop up to this entry has to be put back. Never falls. */
  get mark(): Index {
    return this.#mark
  }

  add(index: Index, term: Term, commands: readonly Argv[]): void {
    if (index <= this.#mark) return
    assert(index >= (this.#pops.at(-1)?.index ?? 0), 'pops are kept in the order of the log')
    const bytes = commands.reduce((sum, { start, end }) => sum + end - start, 0)
    if (bytes > BYTES_MAX) return
    // A tenth goes at a time, so that a full list is not moved for each pop.
    while (this.#pops.length >= POPS_MAX || this.#bytes + bytes > BYTES_MAX)
      this.#dropOldest(Math.ceil(this.#pops.length / 10))
    this.#pops.push({ index, term, commands, bytes })
    this.#bytes += bytes
  }

  /** Drops the pops up to `mark`. @returns whether the mark has risen */
  raise(mark: Index): boolean {
    if (mark <= this.#mark) return false
    this.#mark = mark
    const kept = this.#pops.findIndex(({ index }) => index > mark)
    this.#dropOldest(kept < 0 ? this.#pops.length : kept)
    return true
  }

  #dropOldest(count: number): void {
    for (const { bytes } of this.#pops.splice(0, count)) this.#bytes -= bytes
  }
}
