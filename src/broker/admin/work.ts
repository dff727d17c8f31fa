// SLOTCAST MOVES and PLAN: what moves now, what will move, and what cannot.

import { nodeOf } from '../../base/replica-id.ts'
import { META_SHARD, type Ms } from '../../base/types.ts'
import { array, type Reply } from '../../machine/replies/reply.ts'
import type { ClusterView } from '../../topology/cluster-view.ts'
import { mayLead, openRequests, shardName } from '../../topology/map-queries.ts'
import type { SlotMap, SlotRequest } from '../../topology/slot-map.ts'
import { countSlots } from '../../topology/slot-ranges.ts'
import { type Plan, restOf } from '../../topology/steps/plan.ts'
import type { Obstacle } from '../../topology/steps/situation.ts'
import { record } from '../record.ts'
import type { AdminOperation, Operate } from './operation.ts'
import type { OperationsPort } from './port.ts'
import { type CopyEstimate, changeProgress, progressReply, requestProgress } from './progress.ts'
import { nameOf, total } from './reports.ts'

/** A dry run holds up the node's clients, so all watchers share one for this long. */
const PLAN_MS: Ms = 1_000
/** A plan with steps also serves for newer maps, for so many times as long as it took. Empty plans are cheap. */
const PLAN_REST_FACTOR = 100
const PLAN_REST_MAX_MS: Ms = 30_000

const plans = new WeakMap<OperationsPort, { plan: Plan; map: SlotMap; at: Ms; rest: Ms }>()

/** What the cluster will do without further commands. While something moves, it may be the rest of an older plan. */
export function duePlan({ map, cluster, ports }: AdminOperation): Plan {
  const at = ports.clock.monotonic()
  const kept = plans.get(cluster)
  if (kept !== undefined) {
    if (kept.map === map && at - kept.at < PLAN_MS) return kept.plan
    if (kept.plan.steps.length > 0 && isMoving(map) && at - kept.at < kept.rest)
      return restOf(kept.plan, kept.map, map)
  }
  const plan = cluster.control.plan(null)
  const rest = Math.min((ports.clock.monotonic() - at) * PLAN_REST_FACTOR, PLAN_REST_MAX_MS)
  plans.set(cluster, { plan, map, at, rest })
  return plan
}

export function isMoving(map: SlotMap): boolean {
  return openRequests(map).length > 0 || map.allShards().some(({ change }) => change !== null)
}

export const listMoves: Operate = operation => {
  const { map } = operation
  const view = operation.cluster.view()
  const plan = duePlan(operation)
  // The moves of open requests count with their requests.
  const steps = plan.steps.filter(({ command }) => command.kind !== 'MOVE')
  const planned = total(steps, step => step.bytes)
  const parts: CopyEstimate[] = []
  const counted = (progress: CopyEstimate): Reply => {
    parts.push(progress)
    return progressReply(map, progress)
  }
  const requests = [...map.requests.values()].map(request =>
    requestReply(request, counted(requestProgress(operation, request))),
  )
  const changes = map.allShards().flatMap(shard => {
    if (shard.change === null) return []
    const { add, remove, reason, isCancelled } = shard.change
    return record({
      shard_id: shard.id,
      add_node_id: nameOf(add && nodeOf(add)),
      remove_node_id: nameOf(remove && nodeOf(remove)),
      reason,
      cancelled: Number(isCancelled),
      progress: counted(changeProgress(shard, view.shards.get(shard.id))),
    })
  })
  return record({
    version: map.version,
    current: Number(view.shards.has(META_SHARD)),
    rebalancing: Number(map.rebalance !== null),
    requests: array(requests),
    changes: array(changes),
    ...planFields({ ...plan, steps, obstacles: [...plan.obstacles, ...stuckLeaders(map, view)] }),
    progress: progressReply(map, {
      planned,
      bytesLeft: planned + total(parts, part => part.bytesLeft),
      rate: total(parts, part => part.rate),
    }),
  })
}

export const planBalance: Operate = ({ cluster }, argv) => {
  const keepsSlots = argv.count === 3 && argv.is(2, 'KEEPSLOTS')
  if (argv.count > 2 && !keepsSlots) return 'syntax error: SLOTCAST PLAN [KEEPSLOTS]'
  const plan = cluster.control.plan({ movesSlots: !keepsSlots })
  return record({ ...planFields(plan), bytes: Math.round(plan.bytes), time_ms: plan.ms })
}

/** Leaders on nodes in maintenance that have no successor. */
function stuckLeaders(map: SlotMap, view: ClusterView): readonly Obstacle[] {
  return [...view.shards].flatMap(([shard, { leader, inSync }]) => {
    if (map.nodes.get(leader)?.state !== 'maintenance' || inSync.some(node => mayLead(map, node)))
      return []
    return {
      shard,
      node: leader,
      reason: `n${leader} must lead ${shardName(shard)}: no other voter is active and in sync`,
    }
  })
}

function planFields({ steps, obstacles, isCut }: Plan): Record<string, Reply | number> {
  return {
    steps: array(steps.map(({ text, bytes }) => record({ text, bytes: Math.round(bytes) }))),
    more_steps: Number(isCut),
    obstacles: array(
      obstacles.map(({ shard, node, reason }) =>
        record({ ...(shard !== null && { shard_id: shard }), node_id: nameOf(node), reason }),
      ),
    ),
  }
}

function requestReply(
  { id, state, ranges, to, left, reason }: SlotRequest,
  progress: Reply,
): Reply {
  return record({
    request_id: id,
    state,
    ranges: array(ranges.map(record)),
    shard_id: to,
    slots: countSlots(ranges),
    slots_left: countSlots(left),
    reason,
    progress,
  })
}
