// The leader of each shard, as far as this node knows.
//
// A shard's own replica on this node says who leads. For shards without a replica here, leaders announce themselves;
// the higher term wins. This is a hint for redirects only: each leader checks for itself whether it leads.

import { NO_NODE, type NodeId, type ShardId, type Term } from '../base/types.ts'

/** @param isGone the process of the former leader has ended */
type Each = (shard: ShardId, leader: NodeId, term: Term, isGone: boolean) => void

export class KnownLeaders {
  readonly #known = new Map<ShardId, { leader: NodeId; term: Term }>()
  readonly #listeners = new Set<() => void>()
  readonly #each: Each

  /** @param each is called for each change, before the listeners */
  constructor(each: Each = () => {}) {
    this.#each = each
  }

  /** NO_NODE: unknown. */
  of(shard: ShardId): NodeId {
    return this.#known.get(shard)?.leader ?? NO_NODE
  }

  /** A replica on this node says who leads, or that it does not know any more. */
  set(shard: ShardId, leader: NodeId, term: Term): void {
    const known = this.#known.get(shard)
    if (known !== undefined && known.leader === leader && known.term === term) return
    // A leader's announcement may come before its messages to the replica here.
    if (known !== undefined && known.term > term) return
    this.#change(shard, leader, term)
    this.#notify()
  }

  /** `leader` announces that it leads `shard` in `term`. */
  announced(shard: ShardId, leader: NodeId, term: Term): void {
    const known = this.#known.get(shard)
    if (
      known !== undefined &&
      (known.term > term || (known.term === term && known.leader === leader))
    )
      return
    this.#change(shard, leader, term)
    this.#notify()
  }

  /** The process of `node` is gone. It leads nothing until it announces so again. */
  forget(node: NodeId): void {
    let changed = false
    for (const [shard, { leader, term }] of this.#known) {
      if (leader !== node) continue
      this.#change(shard, NO_NODE, term, true)
      changed = true
    }
    if (changed) this.#notify()
  }

  /** @returns removes the listener */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  #change(shard: ShardId, leader: NodeId, term: Term, isGone = false): void {
    this.#known.set(shard, { leader, term })
    this.#each(shard, leader, term, isGone)
  }

  #notify(): void {
    for (const listener of this.#listeners) listener()
  }
}
