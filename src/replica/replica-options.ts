// The options of a replica: its id, its bounds and its timeouts.

import type { ReplicaId } from '../base/replica-id.ts'
import type { Ms } from '../base/types.ts'
import type { RaftOptions } from '../raft/options.ts'

export type ReplicaOptions = {
  readonly self: ReplicaId
  readonly raft: Omit<RaftOptions, 'id' | 'applied'>
  /** Payload bytes of writes without an answer. Above it, new writes are refused. */
  readonly openBytesMax: number
  /** Reads without an answer, and a tenth of the waiters. Above it, new reads are refused. */
  readonly openReadsMax: number
  /** How long a deposed leader waits for the fate of its proposals before it answers INDOUBT. */
  readonly inDoubtAfter: Ms
  /** How long a shard applies entries in one turn, before other shards and other work. */
  readonly applyMsMax: Ms
  /** After the death of the leader's process, replicas campaign within this time. */
  readonly campaignWithin: Ms
  /** The cluster's level, for the entries of shards with slots. Absent: the first. */
  readonly level?: () => number
  /** A new leader puts back the pops that the last one did not answer (unanswered-pops.ts). */
  readonly redeliversPops?: boolean
  /** A relayed pop counts as unanswered for at most so long after its reply (pop-windows.ts). Absent: 0. */
  readonly redeliverWindowMs?: Ms
  /** The other pops have that window, too. */
  readonly isWindowForAll?: boolean
  /** Requesters are told how far their writes are (`Requester.reaches`). */
  readonly isTraced?: boolean
}
