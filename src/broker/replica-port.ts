// What a node says of itself at its replica port (`cluster.replica_port_offset`).
//
// CLUSTER NODES lists that one port as a replica of each node whose shards this node follows. INFO and ROLE can name
// only one leader, and a command about all keys does not say whose keys it means.

import { NO_NODE, type NodeId } from '../base/types.ts'
import type { Shard, ShardsContext } from './ports.ts'
import type { Session } from './sessions/session.ts'

export function followedShards(context: ShardsContext): readonly Shard[] {
  return context.shards().filter(({ replica }) => !replica.isLeader)
}

/** The leader that `session` is told of: this node, but at the replica port one that it follows, or NO_NODE. */
export function shownLeader(context: ShardsContext, session: Session): NodeId {
  if (session.options.isReplicaPort !== true) return context.ports.self
  const leaders = followedShards(context).map(({ replica }) => replica.leader)
  return leaders.find(leader => leader !== NO_NODE) ?? NO_NODE
}
