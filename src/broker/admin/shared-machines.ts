// Warns of machines whose failure would stop a shard, because they hold the majority of its replicas.

import { getOrMake } from '../../base/get-or-make.ts'
import { isLoopback } from '../../base/loopback.ts'
import type { ShardId } from '../../base/types.ts'
import { shardsText } from '../../topology/shards-text.ts'
import type { NodeRecord, SlotMap } from '../../topology/slot-map.ts'
import type { ClusterProblem } from './problem.ts'

const ADVICE =
  'Run nodes on at least three machines, give each node the `node.host_label` of its machine, and run `slotcast ctl rebalance --apply` (docs/sizing.md)'

export function sharedMachines(map: SlotMap): readonly ClusterProblem[] {
  // With one replica for each shard, the cluster is not meant to survive a machine.
  if (map.settings.replicas === 1) return []
  const shardsByMachine = new Map<string, ShardId[]>()
  for (const { id, voters } of map.allShards()) {
    const nodes = voters.flatMap(node => map.nodes.get(node) ?? [])
    for (const [machine, { length }] of Map.groupBy(nodes, machineOf))
      if (length > 1 && length * 2 > voters.length)
        getOrMake(shardsByMachine, machine, () => []).push(id)
  }
  return [...shardsByMachine].map(([machine, shards]) => ({
    text: `the machine ${machine} holds the majority of the replicas of ${shardsText(shards)}, which would stop if it failed`,
    advice: ADVICE,
  }))
}

/**
 * Without a label, the host that peers dial names the machine. Clients' addresses may be those of a shared proxy. Nodes
 * that meet on loopback are for development, so each counts as a machine.
 */
function machineOf({ name, hostLabel, peer }: NodeRecord): string {
  if (hostLabel !== '' && hostLabel !== name) return hostLabel
  return isLoopback(peer.host) ? name : peer.host
}
