// SLOTCAST NODES, SHARDS, SLOTS, CAN-STOP, SETTINGS and LEVEL. They need only the map and the view of this node.
//
// The fields are those of the messages in admin_service.proto. Yes and no are 1 and 0.

import { LEVEL_FEATURES } from '../../base/level.ts'
import { nodeOf } from '../../base/replica-id.ts'
import { META_SHARD, type NodeId } from '../../base/types.ts'
import { array, integer, type Reply, text } from '../../machine/replies/reply.ts'
import { stopRefusals } from '../../topology/can-stop.ts'
import { homeOf, usesNode } from '../../topology/map-queries.ts'
import { record } from '../record.ts'
import { type Operate, wordAt } from './operation.ts'

/** Empty for no node. */
export function nameOf(node: NodeId | null | undefined): string {
  return node ? `n${node}` : ''
}

function names(nodes: readonly NodeId[]): Reply {
  return array(nodes.map(node => text(nameOf(node))))
}

/** The sum, as a whole number. */
export function total<T>(items: readonly T[], amountOf: (item: T) => number | undefined): number {
  return Math.round(items.reduce((sum, item) => sum + (amountOf(item) ?? 0), 0))
}

export const listNodes: Operate = ({ map, cluster, ports }) => {
  const view = cluster.view()
  const nodes = [...map.nodes.values()].map(node => {
    const levels = cluster.control.levelsOf(node.id) ?? node.levels
    const shards = map
      .allShards()
      .filter(shard => usesNode(shard, node.id))
      .map(({ id }) => id)
    const led = shards.filter(id => ports.directory.leaderOf(id) === node.id)
    return record({
      node_id: node.name,
      state: node.state,
      reason: node.reason,
      up: Number(!view.silent.has(node.id)),
      min_level: levels?.min ?? 0,
      max_level: levels?.max ?? 0,
      shard_ids: array(shards.map(integer)),
      led_shard_ids: array(led.map(integer)),
      bytes: total(shards, id => view.shards.get(id)?.bytes),
      load: total(led, id => view.shards.get(id)?.load),
    })
  })
  return record({ nodes: array(nodes) })
}

export const listShards: Operate = ({ map, cluster }) => {
  const view = cluster.view()
  const shards = map.allShards().map(shard => {
    const { leader, inSync = [], keys = 0, bytes = 0, load = 0 } = view.shards.get(shard.id) ?? {}
    return record({
      shard_id: shard.id,
      ranges: array(shard.ranges.map(record)),
      leader_node_id: nameOf(leader),
      home_node_id: shard.id === META_SHARD ? '' : nameOf(homeOf(shard)),
      replica_node_ids: names(shard.voters),
      in_sync_node_ids: names(inSync),
      learner_node_ids: names(shard.members.learners.map(nodeOf)),
      keys,
      bytes: Math.round(bytes),
      load: Math.round(load),
    })
  })
  return record({ shards: array(shards) })
}

export const listSlots: Operate = ({ map, ports }) => {
  const ranges = [...map.shards.values()]
    .flatMap(shard => shard.ranges)
    .sort((a, b) => a.first - b.first)
  const owners = ranges.map(range => {
    const shard = map.ownerOf(range.first)
    return record({
      range: record(range),
      shard_id: shard,
      leader_node_id: nameOf(ports.directory.leaderOf(shard)),
    })
  })
  return record({ owners: array(owners) })
}

export const canStop: Operate = (operation, argv) =>
  operation.withNode(wordAt(argv, 2), ({ id }) => {
    const reasons = stopRefusals(operation.map, operation.cluster.view(), id)
    return record({ can_stop: Number(reasons.length === 0), reasons: array(reasons.map(text)) })
  })

export const showSettings: Operate = ({ map: { settings } }) =>
  record({
    settings: record({
      replicas: settings.replicas,
      copy_rate: settings.copyBytesPerSecond,
      replace_after_ms: settings.replaceAfterMs,
      auto_balance: Number(settings.autoBalance),
    }),
  })

export const showLevel: Operate = ({ map, cluster }) =>
  record({
    level: map.level,
    held: Number(map.isLevelHeld),
    next: LEVEL_FEATURES[map.level] ?? '',
    awaited_node_ids: names(
      [...map.nodes.keys()].filter(id => (cluster.control.levelsOf(id)?.max ?? 0) <= map.level),
    ),
  })
