// A node that has started says that it has caught up only when it has applied what all others had applied by then.

import type { NodeStatus } from '../../src/base/node-status.ts'
import type { Index, NodeId, ShardId } from '../../src/base/types.ts'
import type { Node } from '../../src/node/node.ts'
import { fail } from './findings.ts'

export class BacklogInvariant {
  readonly #floors = new Map<NodeId, ReadonlyMap<ShardId, Index>>()

  /** @param others the nodes that run */
  began(id: NodeId, others: readonly Node[]): void {
    const floors = new Map<ShardId, Index>()
    for (const node of others)
      for (const { shard, applied } of node.replicas())
        floors.set(shard, Math.min(floors.get(shard) ?? applied, applied))
    this.#floors.set(id, floors)
  }

  announced(id: NodeId, node: Node | undefined, { behind }: NodeStatus): void {
    // Earlier builds do not say it.
    if (node === undefined || behind === undefined) return
    for (const { shard, applied } of node.replicas()) {
      const floor = this.#floors.get(id)?.get(shard) ?? 0
      if (applied < floor && !behind.includes(shard))
        fail(id, shard, `says that it has caught up at entry ${applied}, and all had ${floor}`)
    }
  }
}
