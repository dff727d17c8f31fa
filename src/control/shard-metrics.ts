// The metrics of shards. Each replica reports its own state, and only a leader that of its followers.

import type { Labels, Metrics } from '../base/metrics.ts'
import { nodeOf } from '../base/replica-id.ts'
import { NO_NODE } from '../base/types.ts'
import type { Replica } from '../replica/replica.ts'
import type { ClusterView } from '../topology/cluster-view.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import type { LeaderChangeLogger } from './leadership/leader-change-logger.ts'

type Own = Replica<unknown>
type Samples = (readonly [Labels, number])[]

/** The parts of a node that know its shards. */
export interface ShardSource {
  readonly leaderChanges: LeaderChangeLogger
  replicas(): Iterable<Own>
  map(): SlotMap
  view(): ClusterView
}

const OF_REPLICAS: readonly (readonly [string, string, (replica: Own) => number])[] = [
  ['is_leader', '1 if this node leads the shard.', ({ isLeader }) => Number(isLeader)],
  ['term', "Raft's term in this replica.", ({ term }) => term],
  ['commit_index', 'Last log entry that this replica knows to be committed.', own => own.commit],
  ['applied_index', 'Last log entry that this replica has applied.', own => own.applied],
]

export function measureShards(metrics: Metrics, node: ShardSource): void {
  const series = (name: string, help: string, read: () => Samples): void =>
    metrics.series({ name: `shard_${name}`, help, read })
  const led = (): Own[] => [...node.replicas()].filter(({ isLeader }) => isLeader)
  for (const [name, help, figure] of OF_REPLICAS)
    series(name, help, () => [...node.replicas()].map(own => [labelsOf(own), figure(own)]))
  series('has_leader', '1 if this node knows a leader of the shard.', () => hasLeader(node))
  series('replicas', 'Voters of a shard that this node leads.', () =>
    led().map(own => [labelsOf(own), votersOf(own).size]),
  )
  series('replicas_in_sync', 'Of these voters, those that answer and have caught up.', () => {
    const { shards } = node.view()
    return led().map(own => [labelsOf(own), shards.get(own.shard)?.inSync.length ?? 0])
  })
  series('follower_lag_entries', 'Committed log entries that a voter lacks.', () =>
    led().flatMap(followerLags),
  )
  series('leader_changes_total', 'Times that this node became the leader of the shard.', () =>
    [...node.replicas()].flatMap(own =>
      Object.entries(node.leaderChanges.changesOf(own.shard)).map(
        ([kind, count]) => [{ ...labelsOf(own), kind }, count] as const,
      ),
    ),
  )
}

function labelsOf({ shard }: Own): Labels {
  return { shard: String(shard) }
}

/** While the voters change, the old and the new ones. */
function votersOf({ raft }: Own): ReadonlySet<number> {
  const members = [...raft.status().progress]
  return new Set(members.filter(([, { learner }]) => !learner).map(([id]) => id))
}

/** A sample for every shard of the map, so that one is reported even if all nodes with its replicas are down. */
function hasLeader(node: ShardSource): Samples {
  const announced = node.view().shards
  const own = new Map([...node.replicas()].map(replica => [replica.shard, replica]))
  return node
    .map()
    .allShards()
    .map(({ id }) => {
      const replica = own.get(id)
      // A learner never campaigns, so it keeps a silent leader for ever.
      const isKnown = replica?.isVoter ? replica.leader !== NO_NODE : announced.has(id)
      return [{ shard: String(id) }, Number(isKnown)]
    })
}

/** Until a follower has answered a new leader, its lag counts from the entry that the leader tries. */
function followerLags(own: Own): Samples {
  return [...own.raft.status().progress]
    .filter(([id, { learner }]) => id !== own.id && !learner)
    .map(([id, { match, next }]) => [
      { ...labelsOf(own), peer: `n${nodeOf(id)}` },
      Math.max(0, own.commit - (match > 0 ? match : next - 1)),
    ])
}
