// Whether a node can stop while every shard keeps a majority of voters that are in sync.

import { nodeOf } from '../base/replica-id.ts'
import { META_SHARD, type NodeId } from '../base/types.ts'
import type { ClusterView } from './cluster-view.ts'
import type { ShardRecord, SlotMap } from './slot-map.ts'

/** One sentence for each shard that needs `node`, the meta shard included. Empty: the node can stop. */
export function stopRefusals(map: SlotMap, view: ClusterView, node: NodeId): readonly string[] {
  if (map.epoch === 0) return ['this node does not know the map yet']
  return map.allShards().flatMap(shard => refusalOf(shard, view, node) ?? [])
}

/** Why one shard needs `node`. Null: it does not. @param subject what the sentence calls the shard */
export function refusalOf(
  { id, members, change }: ShardRecord,
  view: ClusterView,
  node: NodeId,
  subject = `shard ${id}`,
): string | null {
  const voters = members.voters.map(nodeOf)
  const added = change?.add ? [nodeOf(change.add)] : []
  // Without a leader of the meta shard the map may be old, and any node may have become a voter.
  if (id !== META_SHARD && !voters.includes(node) && !added.includes(node)) return null
  const shard = view.shards.get(id)
  if (shard === undefined) return `${subject} has no leader`
  const lacking = voters.filter(each => view.statuses?.get(each)?.unrepaired.includes(id))
  if (lacking.length > 0 && voters.includes(node) && !lacking.includes(node))
    return `n${lacking[0]} has a damaged extent of ${subject}, and n${node} may have the only sound copy`
  const current = [...shard.inSync, ...shard.learnersInSync]
  const lackOf = (all: readonly NodeId[]): string | null => {
    const left = all.filter(
      each => each !== node && current.includes(each) && !view.silent.has(each),
    )
    if (!all.includes(node) || left.length > all.length / 2) return null
    return `${subject} would have ${left.length} of ${all.length} voters in sync without n${node}`
  }
  // Once the new replica has caught up, the leader may change the voters at any time.
  const isImminent = change !== null && added.every(each => current.includes(each))
  const staying = members.voters.filter(each => each !== change?.remove).map(nodeOf)
  return lackOf(voters) ?? (isImminent ? lackOf([...new Set([...staying, ...added])]) : null)
}
