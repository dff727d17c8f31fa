// The slot map as messages: all of it for clients that route, and one slot for redirects.

import type { ListenerName } from '../../base/listener.ts'
import type { Endpoint, SlotMoved, Topology } from '../../gen/slotcast/v1/topology.ts'
import type { Redirect } from '../../machine/replies/reply.ts'
import type { BrokerPort, MapView } from '../broker-port.ts'

type ClusterMap = Pick<BrokerPort, 'map' | 'leaderOf'>
type NodeView = MapView['nodes'] extends ReadonlyMap<number, infer V> ? V : never

function endpoint(node: NodeView): Endpoint {
  return { nodeId: node.name, host: node.grpc.host, port: node.grpc.port }
}

/** The target of a redirect, from this node's map. */
export function slotMoved(
  clusterMap: ClusterMap,
  listener: ListenerName,
  redirect: Redirect,
): SlotMoved {
  const map = clusterMap.map(listener)
  const shard = map.shards.get(redirect.shard)
  const leader = map.nodes.get(redirect.leader)
  const replicas: Endpoint[] = []
  for (const id of shard?.voters ?? []) {
    const node = map.nodes.get(id)
    if (id !== redirect.leader && node !== undefined) replicas.push(endpoint(node))
  }
  const { slot } = redirect
  const range = shard?.ranges.find(({ first, last }) => first <= slot && slot <= last)
  return {
    slot,
    configEpoch: BigInt(redirect.epoch),
    shardId: redirect.shard,
    leader: leader === undefined ? undefined : endpoint(leader),
    replicas,
    range,
  }
}

/** The whole map. `self` is the name of this node. */
export function topology(clusterMap: ClusterMap, listener: ListenerName, self: string): Topology {
  const map = clusterMap.map(listener)
  const name = (id: number): string => map.nodes.get(id)?.name ?? ''
  return {
    clusterId: map.clusterId,
    configEpoch: BigInt(map.epoch),
    clusterVersion: map.level,
    nodeId: self,
    nodes: [...map.nodes.values()].map(node => ({
      nodeId: node.name,
      grpc: endpoint(node),
      resp: { nodeId: node.name, host: node.resp.host, port: node.resp.port },
      hostLabel: node.hostLabel,
    })),
    shards: [...map.shards.values()].map(shard => ({
      shardId: shard.id,
      ranges: shard.ranges.map(({ first, last }) => ({ first, last })),
      replicaNodeIds: shard.voters.map(name),
      leaderNodeId: name(clusterMap.leaderOf(shard.id)),
    })),
  }
}
