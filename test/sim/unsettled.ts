// What must hold in a cluster at rest. Each function returns what does not hold yet, or null.

import { ELASTIC_LEVEL } from '../../src/base/level.ts'
import { nodeOf } from '../../src/base/replica-id.ts'
import { META_SHARD, type NodeId, type ShardId } from '../../src/base/types.ts'
import { Machine } from '../../src/machine/machine.ts'
import type { Node } from '../../src/node/node.ts'
import { membersOf } from '../../src/raft/membership.ts'
import type { Replica } from '../../src/replica/replica.ts'
import type { SlotMap } from '../../src/topology/slot-map.ts'
import { rangesText } from '../../src/topology/slot-ranges.ts'
import type { Cluster } from './cluster.ts'
import { formatConf } from './conf-history.ts'

/** All `nodes` are ready, each shard has one leader, and its replicas are equal. */
export function unevenReplicas(cluster: Cluster, nodes: readonly NodeId[]): string | null {
  const shards = new Map<ShardId, { first: Replica<unknown>; node: NodeId; leaders: number }>()
  for (const id of nodes) {
    const { node, isReady } = cluster.machine(id)
    if (node === null) return `n${id} is down`
    if (!isReady) return `n${id}: ${node.ready() ?? node.awaited()}`
    if (node.extents?.unrepaired > 0) return `n${id} waits for the repair of an extent`
    for (const replica of node.replicas()) {
      const { shard, applied } = replica
      if (replica.commit !== applied) return `n${id} applied ${applied} of ${replica.commit}`
      if (replica.requests?.isPaused) return `n${id} is paused in shard ${shard}`
      const known = shards.get(shard) ?? { first: replica, node: id, leaders: 0 }
      shards.set(shard, known)
      if (replica.isLeader) known.leaders += 1
      if (known.first.applied !== applied)
        return `shard ${shard}: n${id} is at ${applied}, n${known.node} at ${known.first.applied}`
      if (known.first.machine.digest() !== replica.machine.digest())
        return `shard ${shard}: n${id} and n${known.node} differ at ${applied}`
    }
  }
  for (const [shard, { leaders }] of shards)
    if (leaders !== 1) return `shard ${shard} has ${leaders} leaders`
  return null
}

/** Every join, change, move and drain has ended or says why it cannot, and has left nothing behind on `nodes`. */
export function openWork(cluster: Cluster, nodes: readonly NodeId[]): string | null {
  const { map } = cluster
  if (map.level < ELASTIC_LEVEL) return null
  const record = openRecord(map, nodes)
  if (record !== null) return `work-ends: ${record}`
  let planner: Node | null = null
  for (const id of nodes) {
    const { node } = cluster.machine(id)
    if (node?.map().version !== map.version) return `n${id} lacks version ${map.version} of the map`
    const left = leftover(node, map)
    if (left !== null) return `no-leftovers: n${id} ${left}`
    // Only the controller's plan counts. Two nodes whose clocks are far apart may disagree on which shards rest.
    if (planner === null || node.leaders.of(META_SHARD) === id) planner = node
  }
  return planner === null ? null : openPlan(planner, map)
}

function openRecord(map: SlotMap, nodes: readonly NodeId[]): string | null {
  for (const { id, change } of map.allShards())
    if (change !== null) return `shard ${id} has the change ${JSON.stringify(change)}`
  const [move] = map.moves.values()
  if (move !== undefined) return `move ${JSON.stringify(move)}`
  for (const request of map.requests.values())
    if (request.state === 'open') return `request ${JSON.stringify(request)}`
  for (const id of nodes) {
    const state = map.nodes.get(id)?.state ?? 'no member'
    if (['no member', 'joining', 'lost'].includes(state)) return `n${id} is ${state}`
  }
  return null
}

function leftover(node: Node, map: SlotMap): string | null {
  const replicas = new Map([...node.replicas()].map(replica => [replica.shard, replica]))
  for (const { id, members, ranges } of map.allShards()) {
    const replica = replicas.get(id)
    const own = [...members.voters, ...members.learners].find(
      each => nodeOf(each) === node.facts.id,
    )
    if (replica?.raft.id !== own)
      return `has replica ${replica?.raft.id} of shard ${id}, not ${own}`
    if (replica === undefined) {
      if (node.storage.shards().includes(id)) return `keeps a log of shard ${id}`
      continue
    }
    const { conf } = replica.raft.status()
    if (
      formatConf(conf) !== formatConf(members) ||
      membersOf(conf).some(each => map.removed.has(nodeOf(each)))
    )
      return `has ${formatConf(conf)} in shard ${id}`
    if (!(replica.machine instanceof Machine)) continue
    const { ownership } = replica.machine
    if (ownership.fence !== null) return `has a fence in shard ${id}`
    if (ownership.importing !== null || ownership.hasLeftovers)
      return `has foreign keys in shard ${id}`
    if (ownership.isKnown && rangesText(ownership.ranges) !== rangesText(ranges))
      return `owns ${rangesText(ownership.ranges)} in shard ${id}`
  }
  return null
}

function openPlan(node: Node, map: SlotMap): string | null {
  const { steps, obstacles } = node.control.plan(null)
  if (steps[0] !== undefined) return `placement-settles: ${steps[0].text}`
  if (map.rebalance !== null && !obstacles.some(({ shard }) => shard === null))
    return 'work-ends: the rebalance goes on, and no reason is told'
  for (const { id, voters } of map.shards.values()) {
    const leaves = voters.some(each =>
      ['draining', 'lost'].includes(map.nodes.get(each)?.state ?? ''),
    )
    if (
      (leaves || voters.length !== map.settings.replicas) &&
      !obstacles.some(({ shard }) => (shard ?? id) === id)
    )
      return `work-ends: shard ${id} stays on nodes ${voters}, and no reason is told`
  }
  return null
}
