// Reads at a leader. One read-index round (raft.md 7) serves all reads of a turn.
//
// The context of a round is a counter of this replica and nothing that comes from a client: a late acknowledgement
// must not confirm another round (etcd#20418). A round is served when its index is confirmed and applied. A read that
// must see the writes of its own session joins a round once these writes are in the log. Until then there is no index
// that it could wait for.

import { assert } from '../base/assert.ts'
import type { Index } from '../base/types.ts'
import type { FailureReason, Query, Requester } from './ports.ts'

export type PendingRead<R> = {
  readonly requester: Requester<R>
  readonly tag: number
  readonly query: Query<R>
  /** It has waited for all writes that were in the log when it was confirmed. */
  isPostponed?: boolean
}

type Round<R> = {
  /** From 1 on, rising by one; 0: the rest of rounds that were served in part; -1: postponed reads. */
  readonly id: number
  readonly reads: PendingRead<R>[]
  /** The reads are served when this entry is applied. It covers the writes of their sessions and the read index. */
  index: Index
  /** Raft confirmed that this replica led when the round began. */
  confirmed: boolean
}

const CONTEXT_BYTES = 8

/** The id of a round, as Raft carries it. */
export function contextOf(id: number): Uint8Array {
  const context = Buffer.alloc(CONTEXT_BYTES)
  context.writeDoubleLE(id)
  return context
}

export function idIn(context: Uint8Array): number {
  return Buffer.from(context.buffer, context.byteOffset, CONTEXT_BYTES).readDoubleLE()
}

export class Reads<R> {
  /** Rounds that are not served yet, by rising id. Those that are confirmed come first. */
  #rounds: Round<R>[] = []
  /** Reads without a round. */
  #fresh: PendingRead<R>[] = []
  /** Reads without a round whose sessions have writes in flight. */
  #afterWrites: PendingRead<R>[] = []
  /** Id of the last round; 0: there was none. */
  #lastId = 0

  /**
   * Whether a round should begin: reads wait for one, and the round before it is confirmed.
   *
   * @param hasUnproposed there are writes that are not in the log yet
   */
  mayBegin(hasUnproposed: boolean): boolean {
    const isAny = this.#fresh.length > 0 || (!hasUnproposed && this.#afterWrites.length > 0)
    return isAny && this.#rounds.at(-1)?.confirmed !== false
  }

  /** Whether reads were given back, and wait for nothing but a turn. */
  get hasRest(): boolean {
    return this.#rounds[0]?.id === 0
  }

  /** Reads that have no answer yet. */
  get size(): number {
    let size = this.#fresh.length + this.#afterWrites.length
    for (const round of this.#rounds) size += round.reads.length
    return size
  }

  add(read: PendingRead<R>, afterWrites: boolean): void {
    const list = afterWrites ? this.#afterWrites : this.#fresh
    list.push(read)
  }

  /**
   * Begins a round for the reads that have none.
   *
   * @param lastIndex last entry of the log: the writes of all sessions are at or before it
   * @param hasUnproposed there are writes that are not in it: reads that must see them wait for another round
   * @returns the context to hand to Raft
   */
  begin(lastIndex: Index, hasUnproposed: boolean): Uint8Array {
    this.#lastId += 1
    const round = { id: this.#lastId, reads: this.#fresh, index: 0, confirmed: false }
    if (!hasUnproposed && this.#afterWrites.length > 0) {
      round.reads = round.reads.concat(this.#afterWrites)
      round.index = lastIndex
      this.#afterWrites = []
    }
    this.#rounds.push(round)
    this.#fresh = []
    return contextOf(this.#lastId)
  }

  /** Raft confirmed the round of `context` at `index`, and with it all rounds before. */
  confirm(context: Uint8Array, index: Index): void {
    const id = idIn(context)
    assert(id <= this.#lastId, 'Raft confirms rounds that have begun')
    for (const round of this.#rounds) {
      if (round.id > id) return
      if (round.confirmed) continue
      round.confirmed = true
      if (index > round.index) round.index = index
      for (const { query } of round.reads) query.confirmed?.()
    }
  }

  /** Removes the reads that may be served now that `applied` is applied, in the order in which they came. */
  takeServable(applied: Index): readonly PendingRead<R>[] | null {
    let first = this.#rounds[0]
    if (first === undefined || !first.confirmed || first.index > applied) return null
    const servable: PendingRead<R>[] = []
    while (first?.confirmed && first.index <= applied) {
      for (const read of first.reads) servable.push(read)
      this.#rounds.shift()
      first = this.#rounds[0]
    }
    return servable
  }

  /** Takes back servable reads that were not answered. They are the first ones next time. */
  giveBack(reads: PendingRead<R>[]): void {
    this.#rounds.unshift({ id: 0, reads, index: 0, confirmed: true })
  }

  /** Takes back servable reads until `index` is applied. */
  postpone(reads: PendingRead<R>[], index: Index): void {
    for (const read of reads) read.isPostponed = true
    this.#rounds.unshift({ id: -1, reads, index, confirmed: true })
  }

  /** Leadership was lost, or the replica stops: no round can be confirmed any more. */
  failAll(why: FailureReason): void {
    const rounds = this.#rounds
    const fresh = this.#fresh.concat(this.#afterWrites)
    this.#rounds = []
    this.#fresh = []
    this.#afterWrites = []
    for (const round of rounds) for (const read of round.reads) read.requester.fail(read.tag, why)
    for (const read of fresh) read.requester.fail(read.tag, why)
  }
}
