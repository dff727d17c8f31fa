// Placement: one pure function that names the next step, and is asked again after each (docs/internals/membership.md).

import { ELASTIC_LEVEL } from '../../base/level.ts'
import type { Ms } from '../../base/types.ts'
import type { ClusterView } from '../cluster-view.ts'
import { homeOf, openRequests } from '../map-queries.ts'
import type { Rebalance, SlotMap } from '../slot-map.ts'
import { homeStep, replicaStep } from './balance-steps.ts'
import { lossStep, massFailure, nodeStep } from './node-steps.ts'
import { firstStep, nodeNames, type Obstacle, type PlacementStep, Situation } from './situation.ts'
import { evenSlotsStep, newShardStep, pieceStep, stuckMoveStep } from './slot-steps.ts'
import { needsRepair, voterStep } from './voter-steps.ts'

export type Decision = {
  readonly step: PlacementStep | null
  /** Complete only if there is no step. */
  readonly obstacles: readonly Obstacle[]
  /** Steps that wait for a replica to catch up. */
  readonly delays: readonly Obstacle[]
  /** Work is under way, and a change of the view may bring the next step. */
  readonly isWaiting: boolean
}

/** Without a rebalance, nothing is evened out for so long after a node changed its state. More nodes may follow. */
const NODES_REST_MS: Ms = 60_000
/** A rebalance waits so long for a leader to reach its new home. A home that is not fit to lead never gets it. */
const TRANSFER_MS: Ms = 30_000

/** @param now Unix time */
export function nextStep(map: SlotMap, view: ClusterView, now: Ms): Decision {
  if (map.level < ELASTIC_LEVEL) return { step: null, obstacles: [], delays: [], isWaiting: false }
  const situation = new Situation(map, view, now)
  const step = choose(situation)
  const { obstacles, delays, isWaiting } = situation
  return { step, obstacles, delays, isWaiting }
}

function choose(situation: Situation): PlacementStep | null {
  const { map } = situation
  const first =
    firstStep(map.nodes.values(), node => nodeStep(situation, node)) ??
    firstStep(map.moves.values(), move => stuckMoveStep(situation, move))
  if (first !== null) return first
  const failure = massFailure(situation)
  if (failure !== null) return situation.cannot(null, null, failure)
  const shards = map.allShards()
  const repairsFirst = new Set([
    ...shards.filter(shard => needsRepair(situation, shard)),
    ...shards,
  ])
  return (
    firstStep(map.nodes.values(), node => lossStep(situation, node)) ??
    firstStep(repairsFirst, shard => voterStep(situation, shard)) ??
    firstStep(openRequests(map), request => pieceStep(situation, request) ?? situation.wait()) ??
    (map.rebalance === null ? automaticStep(situation) : rebalanceStep(situation, map.rebalance))
  )
}

function automaticStep(situation: Situation): PlacementStep | null {
  const { settings, nodes } = situation.map
  const isCalm = [...nodes.values()].every(
    ({ id, since }) =>
      !situation.isRecent(since, NODES_REST_MS) &&
      (situation.isLeaving(id) || situation.targets.includes(id)),
  )
  if (!settings.autoBalance || !isCalm) return null
  return inTurn(situation, [replicaStep, homeStep])
}

function rebalanceStep(situation: Situation, { movesSlots }: Rebalance): PlacementStep | null {
  const { map } = situation
  const nodes = [...map.nodes.values()]
  const down = nodes
    .filter(({ id, state }) => state === 'active' && !situation.isUp(id))
    .map(({ id }) => id)
  if (down.length > 0)
    return situation.cannot(
      null,
      null,
      `the rebalance needs all active nodes: start or remove ${nodeNames(down)}`,
    )
  const isJoining = nodes.some(
    ({ state, since }) => state === 'joining' && situation.isRecent(since, NODES_REST_MS),
  )
  if (isJoining || openRequests(map).length > 0) return situation.wait()
  return (
    (movesSlots ? newShardStep(situation) : null) ??
    replicaStep(situation) ??
    inTurn(
      situation,
      movesSlots
        ? [homeStep, awaitLeaders, evenSlotsStep, endStep]
        : [homeStep, awaitLeaders, endStep],
    )
  )
}

/** Each phase begins when all before it is done. */
function inTurn(
  situation: Situation,
  phases: readonly ((situation: Situation) => PlacementStep | null)[],
): PlacementStep | null {
  return firstStep(phases, phase => (situation.isWaiting ? null : phase(situation)))
}

function awaitLeaders(situation: Situation): null {
  const { map, view, targets } = situation
  const shards = [...map.shards.values()]
  const isAway = shards.some(
    shard => targets.includes(homeOf(shard)) && view.shards.get(shard.id)?.leader !== homeOf(shard),
  )
  return isAway && shards.some(({ changedAt }) => situation.isRecent(changedAt, TRANSFER_MS))
    ? situation.wait()
    : null
}

function endStep(): PlacementStep {
  return {
    command: { kind: 'END-REBALANCE' },
    text: 'end the rebalance: nothing more can be evened out',
    bytes: 0,
  }
}
