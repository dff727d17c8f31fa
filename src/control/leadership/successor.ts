// Chooses the next leader of a shard that this node hands over. Callers say who is eligible, and this file ranks them.

import { nodeOf, type ReplicaId } from '../../base/replica-id.ts'
import type { Index, NodeId, ShardId } from '../../base/types.ts'
import type { Conditions } from '../../replica/conditions.ts'
import { DELAYED_ENTRIES_MAX } from '../../replica/loop/delayed-appends.ts'
import { homeOf, mayLead, stays } from '../../topology/map-queries.ts'
import type { SlotMap } from '../../topology/slot-map.ts'

/** What a leader knows of a node that could succeed it. */
export type Candidate = {
  readonly node: NodeId
  /** The replica on the node has answered lately. A damaged replica does not, although its node may be fit. */
  readonly isAnswering: boolean
  /** Position of the node's condition in CONDITIONS; 0: fit. */
  readonly conditionRank: number
  /** False: it would pass the shard on, because its node is not active or its replica is being removed. */
  readonly isActive: boolean
  readonly isHome: boolean
  /** The last entry that it has acknowledged. */
  readonly match: Index
}

export type SuccessorPorts = {
  readonly map: () => SlotMap
  readonly conditions: Pick<Conditions, 'rankOf'>
}

/** The part of a leading replica that the ranking reads. */
export type RankingLeader = {
  readonly shard: ShardId
  readonly raft: {
    hears(id: ReplicaId): boolean
    status(): { readonly progress: ReadonlyMap<ReplicaId, { readonly match: Index }> }
  }
}

/**
 * A log that lacks no more entries than this counts as the longest. Under load some are always on their way, or delayed
 * for a spare follower, and the other follower would get all shards.
 */
const IN_FLIGHT_MAX = 8 + DELAYED_ENTRIES_MAX

/**
 * Best first: answering, fit, active, longest log, the shard's home. The log comes before the home, because a shard
 * refuses writes until its successor has caught up.
 *
 * @param rotation chooses among those that tie for the first place, so that leaders spread
 */
export function rankSuccessors(
  eligible: readonly Candidate[],
  rotation: number,
): readonly NodeId[] {
  const longest = eligible.reduce((most, { match }) => Math.max(most, match), 0)
  const lagOf = ({ match }: Candidate): number => Math.max(longest - match, IN_FLIGHT_MAX)
  const compare = (a: Candidate, b: Candidate): number =>
    Number(b.isAnswering) - Number(a.isAnswering) ||
    a.conditionRank - b.conditionRank ||
    Number(b.isActive) - Number(a.isActive) ||
    lagOf(a) - lagOf(b) ||
    Number(b.isHome) - Number(a.isHome)
  const sorted = eligible.toSorted(compare)
  const [best] = sorted
  if (best === undefined) return []
  const ties = sorted.findLastIndex(each => compare(each, best) === 0) + 1
  const first = rotation % ties
  const nodes = sorted.map(({ node }) => node)
  return [...nodes.slice(first, ties), ...nodes.slice(0, first), ...nodes.slice(ties)]
}

/** The `eligible` members of the shard that `leader` leads, best first. */
export function successorsOf(
  ports: SuccessorPorts,
  { shard, raft }: RankingLeader,
  eligible: readonly NodeId[],
): readonly NodeId[] {
  const map = ports.map()
  const record = map.shard(shard)
  const members = [...raft.status().progress]
  const candidates = eligible.flatMap((node): Candidate[] => {
    const member = members.findLast(([id]) => nodeOf(id) === node)
    if (member === undefined) return []
    const [id, { match }] = member
    const isAnswering = raft.hears(id)
    const conditionRank = ports.conditions.rankOf(node)
    const isActive = mayLead(map, node) && stays(map, shard, node)
    const isHome = record !== undefined && homeOf(record) === node
    return [{ node, isAnswering, conditionRank, isActive, isHome, match }]
  })
  return rankSuccessors(candidates, shard)
}
