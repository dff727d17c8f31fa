// Batches that are in Raft's log and have no answer yet, by index and term.
//
// The term matters. If an entry of another term is applied at the index, ours was overwritten. It can never be
// committed then, because only one entry is ever committed at an index (Raft 5.4.3).

import { assert } from '../base/assert.ts'
import { payloadNow } from '../base/payload.ts'
import type { Index, Ms, Term } from '../base/types.ts'
import { closeBatch, type SealedBatch } from './batch.ts'
import type { FailureReason } from './ports.ts'

type Proposal<R> = { readonly term: Term; readonly batch: SealedBatch<R> }

export class Proposals<R> {
  /** Within a term the indexes rise in the order of insertion. A later term begins above them, or overwrites some. */
  readonly #byIndex = new Map<Index, Proposal<R>>()
  /** Payload bytes of all batches. */
  #bytes = 0
  /** Commands in all batches. */
  #commands = 0
  /** The last entry that was applied here; 0: none since the start. Invariant: below every index in `#byIndex`. */
  #applied: Index = 0
  /** Term of the last proposal. Never falls. */
  #term: Term = 0

  /** Payload bytes of entries whose fate is open. */
  get bytes(): number {
    return this.#bytes
  }

  get commands(): number {
    return this.#commands
  }

  get size(): number {
    return this.#byIndex.size
  }

  /** The time in the first entry of `term` that is not applied; null: there is none. */
  firstTimeIn(term: Term): Ms | null {
    for (const proposal of this.#byIndex.values())
      if (proposal.term === term) return payloadNow(proposal.batch.payload)
    return null
  }

  /** `batch` is entry `index` of the log. */
  add(index: Index, term: Term, batch: SealedBatch<R>): void {
    assert(index > this.#applied, () => `entry ${index} is proposed, ${this.#applied} is applied`)
    assert(term >= this.#term, () => `an entry of term ${term} is proposed after ${this.#term}`)
    this.#term = term
    const old = this.#byIndex.get(index)
    if (old !== undefined) {
      assert(old.term < term, () => `entry ${index} of term ${term} is proposed twice`)
      this.#end(index, old, 'moved')
    }
    this.#byIndex.set(index, { term, batch })
    this.#bytes += batch.payload.length
    this.#commands += batch.tags.length
  }

  /**
   * Removes the batch of the entry that is applied next; null: it was not proposed here.
   * A batch of another term at this index was overwritten, and fails.
   */
  take(index: Index, term: Term): SealedBatch<R> | null {
    assert(index > this.#applied, () => `entry ${index} is applied after ${this.#applied}`)
    this.#applied = index
    const found = this.#byIndex.get(index)
    if (found === undefined) return null
    if (found.term !== term) {
      this.#end(index, found, 'moved')
      return null
    }
    this.#remove(index, found)
    return found.batch
  }

  failAll(why: FailureReason): void {
    for (const [index, proposal] of this.#byIndex) this.#end(index, proposal, why)
  }

  /** A snapshot at `upTo` replaced the state. Nobody here can say which of the entries before it were ours. */
  skip(upTo: Index): void {
    this.#applied = upTo
    for (const [index, proposal] of this.#byIndex)
      if (index <= upTo) this.#end(index, proposal, 'in-doubt')
  }

  /** Fails those of terms before `term`: their leader was deposed, and their fate stayed open. */
  failBefore(term: Term): void {
    for (const [index, proposal] of this.#byIndex)
      if (proposal.term < term) this.#end(index, proposal, 'in-doubt')
  }

  #end(index: Index, proposal: Proposal<R>, why: FailureReason): void {
    this.#remove(index, proposal)
    failBatch(proposal.batch, why)
  }

  #remove(index: Index, { batch }: Proposal<R>): void {
    this.#byIndex.delete(index)
    this.#bytes -= batch.payload.length
    this.#commands -= batch.tags.length
  }
}

/** Tells all requesters of `batch` that no reply will come. */
export function failBatch<R>(batch: SealedBatch<R>, why: FailureReason): void {
  closeBatch(batch)
  for (const [i, requester] of batch.requesters.entries())
    requester.fail(batch.tags[i] as number, why)
}
