// The nodes and shards of the map, with what the asked node knows of them, and whether each node answers.

import { AdminServiceService } from '../../gen/slotcast/v1/admin_service.ts'
import type { Reply } from '../../gen/slotcast/v1/reply.ts'
import type { Topology } from '../../gen/slotcast/v1/topology.ts'
import {
  askTopology,
  asOperational,
  CALL_MS,
  call,
  executeAt,
  isNotServed,
  type Method,
  reasonOf,
  topologyOf,
} from './calls.ts'
import { PROBE_MS } from './connection.ts'
import type { ControlFlags } from './flags.ts'
import type { NodeState, ShardState } from './output/print.ts'

const NOBODY_THERE = /refused|ENOTFOUND|EAI_AGAIN|resol|EHOSTUNREACH|ENETUNREACH/i

/** A report of AdminService. Null: the node has an older build or is loading, or the user may only see the map. */
export async function ifServed<R>(
  { address }: ControlFlags,
  method: Method<object, R>,
): Promise<R | null> {
  try {
    return await call(address, method, {}, CALL_MS)
  } catch (error) {
    if (isNotServed(error) || (error as Error).message.startsWith('LOADING')) return null
    throw asOperational(address, error)
  }
}

export async function shardsOf(flags: ControlFlags, map: Topology): Promise<readonly ShardState[]> {
  const listed = await ifServed(flags, AdminServiceService.listShards)
  return map.shards.map(shard => ({
    ...listed?.shards.find(({ shardId }) => shardId === shard.shardId),
    ...shard,
  }))
}

/** The map, and whether each of its nodes answers. */
export async function survey(flags: ControlFlags): Promise<{ map: Topology; nodes: NodeState[] }> {
  const map = await topologyOf(flags.address)
  const [linked, listed] = await Promise.all([
    linkedNodes(flags.address),
    ifServed(flags, AdminServiceService.listNodes),
  ])
  const nodes = await Promise.all(
    map.nodes.map(async (node): Promise<NodeState> => {
      const resp = `${node.resp?.host}:${node.resp?.port}`
      const grpc = `${node.grpc?.host}:${node.grpc?.port}`
      const status = listed?.nodes.find(({ nodeId }) => nodeId === node.nodeId)
      let fault: string | null = null
      try {
        const own = await askTopology(grpc, PROBE_MS)
        // The node answers, but its peers refuse it.
        if (own.shards.length === 0 && map.shards.length > 0 && status?.up !== true)
          fault = `is not admitted: if its data directory was lost, slotcast ctl readmit ${node.nodeId}`
      } catch (error) {
        fault = reasonOf(error)
      }
      return {
        ...status,
        name: node.nodeId,
        resp,
        grpc,
        hostLabel: node.hostLabel,
        // From inside a container the addresses for clients may be unreachable, although the node is up.
        fault: fault !== null && NOBODY_THERE.test(fault) && linked.has(resp) ? null : fault,
        leads: map.shards.filter(shard => shard.leaderNodeId === node.nodeId).length,
        replicas: map.shards.filter(shard => shard.replicaNodeIds.includes(node.nodeId)).length,
      }
    }),
  )
  return { map, nodes }
}

/** RESP addresses of the nodes to which the node at `address` has a link, from CLUSTER NODES. */
async function linkedNodes(address: string): Promise<ReadonlySet<string>> {
  const { kind } = await executeAt(address, ['CLUSTER', 'NODES']).catch(
    (): Reply => ({ kind: undefined }),
  )
  const lines = kind?.$case === 'verbatim' ? String(kind.value).split('\n') : []
  return new Set(
    lines
      .map(line => line.split(' '))
      .filter(args => args[7] === 'connected')
      .map(args => args[1]?.replace(/@.*/, '') ?? ''),
  )
}
