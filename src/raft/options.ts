// The settings of the Raft core, and their limits.
//
// The product always uses the values of raft.md 2. The others exist for the traces of etcd/raft, which test
// this core (test/golden/traces).

import { assert } from '../base/assert.ts'
import type { Index, NodeId } from '../base/types.ts'

export type RaftOptions = {
  /** This node. Above 0. */
  readonly id: NodeId
  /**
   * Ticks without a leader before a follower campaigns. The real timeout is random in [n, 2n). Above
   * heartbeatTicks.
   */
  readonly electionTicks: number
  /** Ticks between a leader's heartbeats. */
  readonly heartbeatTicks: number
  /** Most bytes of entries in one append. One entry may exceed it. 0: one entry at a time; Infinity: no limit. */
  readonly maxBytesPerMessage: number
  /** Most appends with entries that are sent to one member and not acknowledged. */
  readonly maxInflightMessages: number
  /** Payload bytes in flight to one member from which on no further append is sent. Infinity: no limit. */
  readonly maxInflightBytes: number
  /** Most payload bytes that a leader accepts and has not applied. One proposal may exceed it. Infinity: no limit. */
  readonly maxUncommittedBytes: number
  /** Most bytes of entries that are being applied. One entry may exceed it. Infinity: no limit. */
  readonly maxCommittedBytesPerReady: number
  /** Whether work for the disk and the state machine leaves as messages (raft.ts). If not, the host calls advance(). */
  readonly asyncStorageWrites: boolean
  /** Whether a node asks if it could win before it raises its term (Thesis §9.6). */
  readonly preVote: boolean
  /**
   * Whether a leader steps down if no majority answers, and voters ignore candidates while they hear a leader
   * (Thesis §6.2, §4.2.3).
   */
  readonly checkQuorum: boolean
  /**
   * `safe`: a round of heartbeats confirms each read. `lease-based`: none does, and the clocks must agree;
   * this core does not make sure that they do.
   */
  readonly readOnly: 'safe' | 'lease-based'
  /** Whether a leader appends configuration changes without looking whether they are valid. */
  readonly disableConfChangeValidation: boolean
  /** Whether followers refuse proposals instead of forwarding them (raft.md 3.9). */
  readonly disableProposalForwarding: boolean
  /** Whether a leader steps down when a configuration change that removes or demotes it is applied. */
  readonly stepDownOnRemoval: boolean
  /** Whether vote requests, and refusals of a node that is no voter, carry the commit index (raft.md 6). */
  readonly commitInVotes: boolean
  /** The last index that the state machine has applied at the start: that of its snapshot, or 0. */
  readonly applied: Index
}

export function checkOptions(options: RaftOptions): void {
  assert(options.id > 0, 'a node id is above 0')
  assert(options.heartbeatTicks > 0, 'heartbeatTicks is above 0')
  assert(options.electionTicks > options.heartbeatTicks, 'electionTicks is above heartbeatTicks')
  assert(options.maxInflightMessages > 0, 'maxInflightMessages is above 0')
  assert(options.maxInflightBytes > 0, 'maxInflightBytes is above 0')
  assert(options.maxCommittedBytesPerReady > 0, 'maxCommittedBytesPerReady is above 0')
  assert(options.readOnly === 'safe' || options.checkQuorum, 'lease-based reads need check-quorum')
}
