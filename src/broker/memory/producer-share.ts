// The memory that a shard may use for producers: an equal part of what each of its nodes sets aside for them.

import type { NodeId, ShardId } from '../../base/types.ts'
import type { SlotMap } from '../../topology/slot-map.ts'

/** The part of a node's data limit that the producers of all its replicas share. */
const NODE_SHARE = 1 / 8

export type ProducerSharePorts = {
  readonly map: () => Pick<SlotMap, 'shards'>
  /** The `maxmemory` that the node has announced last; 0: it has no limit. Undefined: it has announced none. */
  readonly limitOf: (node: NodeId) => number | undefined
}

/** @returns the function that tells a shard's share in bytes. The node with the least to spare decides */
export function producerShare({ map, limitOf }: ProducerSharePorts): (shard: ShardId) => number {
  let counted: SlotMap['shards'] | null = null
  const replicas = new Map<NodeId, number>()
  return shard => {
    const { shards } = map()
    if (shards !== counted) {
      counted = shards
      replicas.clear()
      for (const { voters } of shards.values())
        for (const node of voters) replicas.set(node, (replicas.get(node) ?? 0) + 1)
    }
    let share = Number.POSITIVE_INFINITY
    for (const node of shards.get(shard)?.voters ?? []) {
      const limit = limitOf(node) || Number.POSITIVE_INFINITY
      share = Math.min(share, (limit * NODE_SHARE) / (replicas.get(node) ?? 1))
    }
    return share
  }
}
