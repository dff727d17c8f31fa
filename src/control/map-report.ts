// What operators see of the map on every node: metrics, and a log line for each change that matters.

import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import { openRequests } from '../topology/map-queries.ts'
import type { NodeState, SlotMap } from '../topology/slot-map.ts'
import { countSlots } from '../topology/slot-ranges.ts'
import { noticeOf } from './recovery-mark.ts'

const STATES: readonly NodeState[] = ['joining', 'active', 'maintenance', 'draining', 'lost']

export function addMapGauges(metrics: Metrics, map: () => SlotMap): void {
  const nodesIn = (state: NodeState): number =>
    [...map().nodes.values()].filter(node => node.state === state).length
  metrics.gauge({
    name: 'cluster_level',
    help: 'The cluster version, which determines the formats in use.',
    read: () => map().level,
  })
  metrics.gauge({
    name: 'cluster_nodes',
    help: 'Nodes of the cluster in each state.',
    label: 'state',
    read: () => new Map(STATES.map(state => [state, nodesIn(state)])),
  })
  metrics.gauge({
    name: 'cluster_changing_shards',
    help: 'Shards whose voters are changing.',
    read: () =>
      map()
        .allShards()
        .filter(shard => shard.change !== null).length,
  })
  metrics.gauge({
    name: 'cluster_requested_slots',
    help: 'Slots that have yet to move to another shard.',
    read: () => openRequests(map()).reduce((sum, { left }) => sum + countSlots(left), 0),
  })
}

export function logMapChange(logger: Logger, before: SlotMap, after: SlotMap): void {
  const notice = after.recovery?.at === before.recovery?.at ? null : noticeOf(after)
  if (notice !== null) logger.warn({}, notice)
  if (before.epoch === 0) return
  if (after.level !== before.level)
    logger.info({ clusterLevel: after.level }, 'the cluster version was upgraded')
  for (const { id, name, state, reason } of after.nodes.values()) {
    if (state === before.nodes.get(id)?.state) continue
    logger[state === 'lost' ? 'warn' : 'info'](
      { member: name, state, reason },
      'a node has a new state',
    )
  }
  for (const { id, name } of before.nodes.values())
    if (!after.nodes.has(id)) logger.info({ member: name }, 'a node was removed')
  for (const { id, state, reason } of after.requests.values()) {
    if (state === 'failed' && before.requests.get(id)?.state === 'open')
      logger.warn({ request: id, reason }, 'a request for slots has failed')
  }
}
