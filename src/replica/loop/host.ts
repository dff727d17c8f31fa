// The port between a replica and the turn that drives it.

import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import type { Index, Ms, NodeId, ShardId, Term } from '../../base/types.ts'
import type { Message } from '../../raft/message.ts'
import type { Damage } from '../../storage/shard-state.ts'
import type { ShardWrite } from '../../storage/storage.ts'
import type { Pace } from '../fast-followers.ts'

/** What a replica needs of the turn that drives it. */
export interface Host {
  readonly clock: Clock
  readonly random: Random
  /** Little space is left: commands that enlarge the state are refused. */
  readonly diskFull: boolean
  /** The log has no room for its next write. */
  readonly diskBlocked?: boolean
  /** Whether this node is fit to lead. If not, others try first. */
  readonly isFit: boolean
  /** A write of the log is in flight. */
  readonly diskBusy: boolean
  /** Ticks since the start. */
  readonly ticks: number
  /** When `peer` last said something, or when its process was seen to end; null: never. Monotonic. */
  lastHeard(peer: NodeId): Ms | null
  /** Whether the replica of `shard` has not caught up, while another voter has. */
  yields(shard: ShardId): boolean
  /** There is work: run a turn soon. */
  schedule(): void
  /** The replica has become ready: runs a turn soon, with the stages that it needs. */
  wake(): void
  /** Queues a write for this turn's batch, or the next one's if the disk is busy. */
  persist(work: PersistWork): void
  /** Puts a message into this turn's envelope. @param pace of the follower, for an append */
  send(shard: ShardId, message: Message, pace?: Pace): void
  /** Sends a heartbeat to a follower that has all entries. Its answer may be late. */
  sendHeartbeat(shard: ShardId, message: Message): void
  /** Streams the state that `message` (a snapshot) speaks of, then delivers it. */
  sendSnapshot(shard: ShardId, message: Message): void
  /** The replica cannot be trusted. It takes no part until it is repaired. */
  damaged(shard: ShardId, reason: string, kind: Damage): void
  /** The replica can be trusted again. */
  repaired(shard: ShardId): void
  /** A received snapshot is durable, and the log says so: older files may be deleted. */
  snapshotKept(shard: ShardId, index: Index): void
  /** The leader, the role or the term of the shard's replica changed. */
  leaderChanged(shard: ShardId, leader: NodeId, term: Term): void
}

export type PersistWork = {
  /** Null: there is nothing to write, and `done` only keeps its place in the order. */
  readonly write: ShardWrite | null
  /** Runs when this write and all before it are durable. */
  readonly done: () => void
}
