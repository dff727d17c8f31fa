// What one node sees of the running cluster, beside the map: its links, and what the leaders announce.

import type { NodeStatus } from '../base/node-status.ts'
import type { Ms, NodeId, ShardId } from '../base/types.ts'

/** The copy of a shard to a new replica. */
export type CopyProgress = {
  readonly node: NodeId
  readonly bytesSent: number
  readonly bytesTotal: number
  readonly bytesPerSecond: number
}

export type ShardView = {
  readonly leader: NodeId
  /** Nodes of the voters that answer and have caught up, the leader among them. */
  readonly inSync: readonly NodeId[]
  /** Nodes of the learners that have caught up. A joining node becomes active when the meta shard names it here. */
  readonly learnersInSync: readonly NodeId[]
  /** Nodes of the voters that get no entries, for lack of disk space. They are never in sync. Absent: none. */
  readonly paused?: readonly NodeId[]
  /** Estimated size of the data. */
  readonly bytes: number
  /** The part of `bytes` that is in extents, and needs no memory. Absent: none. */
  readonly diskBytes?: number
  /** Extents with entries that are damaged on all replicas. Absent: none. */
  readonly lostExtents?: number
  readonly keys: number
  /** Commands per second, over the last seconds. */
  readonly load: number
  readonly copy: CopyProgress | null
}

export type ClusterView = {
  /** All shards, the meta shard too. One is absent if no leader has announced itself lately. */
  readonly shards: ReadonlyMap<ShardId, ShardView>
  /** Nodes of the map that this node does not hear, and for how long. */
  readonly silent: ReadonlyMap<NodeId, Ms>
  /** Nodes that this node has not heard for half of the time after which they are silent. */
  readonly late?: ReadonlySet<NodeId>
  /** Size of the data that each node can take in new replicas. A node that is absent has named no limit. */
  readonly freeBytes?: ReadonlyMap<NodeId, number>
  /** The same for data that needs no memory. */
  readonly freeDiskBytes?: ReadonlyMap<NodeId, number>
  /** Of this node, and from cluster version 10 on of all that are up. */
  readonly statuses?: ReadonlyMap<NodeId, NodeStatus>
}
