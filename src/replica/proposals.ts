// Batches that are in Raft's log and have no answer yet, by index and term.
//
// The term matters. If an entry of another term is applied at the index, ours was overwritten. It can never be
// committed then, because only one entry is ever committed at an index (Raft 5.4.3).

import { assert } from '../base/assert.ts'
import { payloadNow } from '../base/payload.ts'
import type { Index, Ms, Term } from '../base/types.ts'
import { closeBatch, type SealedBatch } from './batch.ts'
import type { FailureReason, Requester } from './ports.ts'

type Proposal<R> = { readonly index: Index; readonly term: Term; readonly batch: SealedBatch<R> }

const GONE = { closed: true, answer(): void {}, fail(): void {} }

export class Proposals<R> {
  /** By rising index. A later term begins above those of earlier ones, or overwrites some. */
  #open: Proposal<R>[] = []
  /** Payload bytes of all batches. */
  #bytes = 0
  /** Commands in all batches. */
  #commands = 0
  /** The last entry that was applied here; 0: none since the start. Invariant: below every index in `#open`. */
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
    return this.#open.length
  }

  /** The time in the first entry of `term` that is not applied; null: there is none. */
  firstTimeIn(term: Term): Ms | null {
    for (const proposal of this.#open)
      if (proposal.term === term) return payloadNow(proposal.batch.payload)
    return null
  }

  /** `batch` is entry `index` of the log. */
  add(index: Index, term: Term, batch: SealedBatch<R>): void {
    assert(index > this.#applied, () => `entry ${index} is proposed, ${this.#applied} is applied`)
    assert(term >= this.#term, () => `an entry of term ${term} is proposed after ${this.#term}`)
    this.#term = term
    const open = this.#open
    const at = open.findLastIndex(each => each.index < index) + 1
    const old = open[at]?.index === index ? open[at] : undefined
    assert(
      old === undefined || old.term < term,
      () => `entry ${index} of term ${term} is proposed twice`,
    )
    if (at === open.length) open.push({ index, term, batch })
    else open.splice(at, old === undefined ? 0 : 1, { index, term, batch })
    this.#bytes += batch.payload.length
    this.#commands += batch.tags.length
    if (old !== undefined) this.#fail(old, 'moved')
  }

  /**
   * Removes the batch of the entry that is applied next; null: it was not proposed here.
   * A batch of another term at this index was overwritten, and fails.
   */
  take(index: Index, term: Term): SealedBatch<R> | null {
    assert(index > this.#applied, () => `entry ${index} is applied after ${this.#applied}`)
    this.#applied = index
    const found = this.#open[0]
    if (found?.index !== index) return null
    this.#open.shift()
    if (found.term !== term) {
      this.#fail(found, 'moved')
      return null
    }
    this.#uncount(found)
    return found.batch
  }

  failAll(why: FailureReason): void {
    this.#failWhere(() => true, why)
  }

  /**
   * Answers all requesters but `kept` with INDOUBT. Their commands then count as those of clients that are gone, so
   * what they pop is put back.
   */
  abandon(kept: Requester<R>): void {
    const open = this.#open
    this.#open = open.map(({ batch, ...place }) => {
      const requesters = batch.requesters.map(each => (each === kept ? each : GONE))
      return { ...place, batch: { ...batch, requesters } }
    })
    for (const { batch } of open)
      for (const [i, requester] of batch.requesters.entries())
        if (requester !== kept) requester.fail(batch.tags[i] as number, 'in-doubt')
  }

  /** A snapshot at `upTo` replaced the state. Nobody here can say which of the entries before it were ours. */
  skip(upTo: Index): void {
    this.#applied = upTo
    this.#failWhere(({ index }) => index <= upTo, 'in-doubt')
  }

  /** Fails those of terms before `term`: their leader was deposed, and their fate stayed open. */
  failBefore(term: Term): void {
    this.#failWhere(proposal => proposal.term < term, 'in-doubt')
  }

  #failWhere(fails: (proposal: Proposal<R>) => boolean, why: FailureReason): void {
    const failed = this.#open.filter(fails)
    this.#open = this.#open.filter(proposal => !fails(proposal))
    for (const proposal of failed) this.#fail(proposal, why)
  }

  #fail(proposal: Proposal<R>, why: FailureReason): void {
    this.#uncount(proposal)
    failBatch(proposal.batch, why)
  }

  #uncount({ batch }: Proposal<R>): void {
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
