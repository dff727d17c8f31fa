// What a leader does with proposals, reads, responses and time. replication.ts has the appends.

import { assert } from '../base/assert.ts'
import { type Index, NO_NODE, type NodeId } from '../base/types.ts'
import { confChangeOf } from './conf-change.ts'
import type { Core } from './core.ts'
import { payloadBytes } from './entry-size.ts'
import { changeConf, isJoint } from './membership.ts'
import type { ConfChange, Entry, Message } from './message.ts'
import type { Progress } from './progress.ts'
import type { Read } from './reads.ts'
import {
  acknowledge,
  broadcastAppend,
  broadcastHeartbeat,
  continueAppends,
  handleRejection,
  maybeCommit,
  sendAppend,
  sendTimeoutNow,
} from './replication.ts'

/** An entry before it has a term and an index. */
export type Proposal = Pick<Entry, 'kind' | 'data'>

const NO_DATA = new Uint8Array(0)
const EMPTY_PROPOSAL: Proposal = { kind: 'normal', data: NO_DATA }
/** Without data, so that it is never refused for its size. */
const LEAVE_JOINT_PROPOSAL: Proposal = { kind: 'conf-change-v2', data: NO_DATA }

/**
 * Makes this candidate the leader of its term.
 *
 * It appends an empty entry at once. That entry commits those of earlier terms, and reads wait for it (Raft
 * §8, raft.md 3.3).
 */
export function becomeLeader(core: Core): void {
  assert(core.role !== 'follower', 'a follower became leader without a campaign')
  core.reset(core.term)
  core.leader = core.id
  core.role = 'leader'
  const self = core.tracker.get(core.id)
  assert(self !== undefined, 'only a member can become leader')
  self.becomeReplicate()
  self.recentActive = true
  // Any entry up to here may be a configuration change that is not applied.
  core.pendingConfIndex = core.log.lastIndex
  const taken = appendOwn(core, [EMPTY_PROPOSAL])
  assert(taken, 'the empty entry of a term is never refused')
}

/** Appends proposals and sends them to all members. @returns 'dropped' if they were refused (raft.md 3.9) */
export function propose(core: Core, proposals: readonly Proposal[]): 'dropped' | null {
  assert(proposals.length > 0, 'a proposal has at least one entry')
  // This node was removed, or is handing over. It would probably stop leading before the entries are committed.
  if (!core.tracker.get(core.id) || core.transferee !== NO_NODE) return 'dropped'
  const checked = proposals.some(p => p.kind !== 'normal')
    ? proposals.map((proposal, i) => checkConfChange(core, proposal, i))
    : proposals
  if (!appendOwn(core, checked)) return 'dropped'
  broadcastAppend(core)
  return null
}

/** Accepts a linearizable read. `from` is this node, or a follower that forwarded the read. */
export function takeRead(core: Core, from: NodeId, context: Uint8Array): void {
  // A new leader's commit index may be lower than that of its predecessor, and so may be what clients saw.
  if (!core.committedInTerm) core.reads.wait({ from, context, index: 0 })
  else serveRead(core, { from, context, index: core.log.committed })
}

/** Advances the clock of a leader by one tick: heartbeats, the quorum check, and the timeout of a transfer. */
export function tickLeader(core: Core, isLast: boolean): void {
  core.heartbeatElapsed += 1
  core.electionElapsed += 1
  if (core.electionElapsed >= core.options.electionTicks) {
    core.electionElapsed = 0
    if (core.options.checkQuorum && !checkQuorum(core)) return
    core.transferee = NO_NODE
  }
  if (isLast && core.heartbeatElapsed >= core.options.heartbeatTicks) {
    core.heartbeatElapsed %= core.options.heartbeatTicks
    broadcastHeartbeat(core)
  }
}

/**
 * Begins a leadership transfer, which replaces the one under way. A transfer to this node only ends that
 * (raft.md 3.10).
 */
export function transferLeader(core: Core, target: Progress): void {
  if (target.learner || target.suspended || core.transferee === target.id) return
  core.transferee = NO_NODE
  if (target.id === core.id) return
  // The transfer has one election timeout from now on.
  core.electionElapsed = 0
  core.transferee = target.id
  if (target.match === core.log.lastIndex) sendTimeoutNow(core, target.id)
  else sendAppend(core, target)
}

/**
 * Notes on any node that the state machine has applied everything up to `index`, or has installed a snapshot
 * there. `bytes` is the size of the entries.
 */
export function appliedTo(core: Core, index: Index, bytes: number): void {
  const applied = Math.max(index, core.log.applied)
  core.log.appliedTo(applied, bytes)
  if (core.role === 'leader' && core.tracker.conf.autoLeave && applied >= core.pendingConfIndex) {
    // This may be refused during a leadership transfer. Then the next applied entry or the next leader tries again.
    propose(core, [LEAVE_JOINT_PROPOSAL])
  }
}

/** Notes that `bytes` of payloads are applied and no longer count as uncommitted. */
export function releaseUncommitted(core: Core, bytes: number): void {
  core.uncommittedBytes = Math.max(0, core.uncommittedBytes - bytes)
}

/** Handles a message of the current term on a leader. There is no append among them: a term has one leader. */
export function stepLeader(core: Core, message: Message): 'dropped' | null {
  if (message.type === 'propose') return propose(core, message.entries)
  if (message.type === 'read-index') {
    if (message.context) takeRead(core, message.from || core.id, message.context)
    return null
  }
  const peer = core.tracker.get(message.from)
  if (!peer) return null
  if (message.type === 'append-response') {
    peer.recentActive = true
    if (message.reject) handleRejection(core, peer, message)
    else handleAcknowledgement(core, peer, message)
  } else if (message.type === 'heartbeat-response') {
    handleHeartbeatResponse(core, peer, message)
  } else if (message.type === 'transfer-leader') {
    transferLeader(core, peer)
  }
  return null
}

/** An acknowledgement may commit entries, let reads begin, make room for appends, and complete a transfer. */
function handleAcknowledgement(core: Core, peer: Progress, message: Message): void {
  if (!acknowledge(core, peer, message)) return
  const moved = maybeCommit(core)
  if (moved) serveWaitingReads(core)
  continueAppends(core, peer, moved)
  if (peer.id === core.transferee && peer.match === core.log.lastIndex) {
    sendTimeoutNow(core, peer.id)
  }
}

function handleHeartbeatResponse(core: Core, peer: Progress, message: Message): void {
  peer.recentActive = true
  peer.flowPaused = false
  // A member that lacks entries may wait for a response that is lost, and so may one that is probed. If its
  // inflights are full, this append is empty, and its response frees them (raft.md 3.7).
  if (peer.match < core.log.lastIndex || peer.state === 'probe') sendAppend(core, peer)
  if (!message.context) return
  core.reads.echo(peer.id, message.context)
  answerConfirmedReads(core)
}

/**
 * Answers the reads that a quorum has confirmed. Call it after a heartbeat response, and after a
 * configuration change, since the new quorum may be smaller.
 */
export function answerConfirmedReads(core: Core): void {
  for (const read of core.reads.takeConfirmed(core.tracker.conf)) answerRead(core, read)
}

/**
 * Clears `recentActive` of the other members. @returns false if no quorum was active: this node stopped
 * leading (Thesis §6.2)
 */
function checkQuorum(core: Core): boolean {
  if (!core.tracker.quorumActive()) {
    core.becomeFollower(core.term, NO_NODE)
    return false
  }
  for (const peer of core.tracker.all) peer.wasActive = peer.recentActive
  for (const peer of core.tracker.all) if (peer.id !== core.id) peer.recentActive = false
  return true
}

/**
 * Appends proposals to the leader's log. Its own acknowledgement waits for its disk, like that of a follower.
 * @returns false if they would exceed maxUncommittedBytes
 */
function appendOwn(core: Core, proposals: readonly Proposal[]): boolean {
  const bytes = payloadBytes(proposals)
  const held = core.uncommittedBytes
  if (held > 0 && bytes > 0 && held + bytes > core.options.maxUncommittedBytes) return false
  core.uncommittedBytes = held + bytes
  const { log, term } = core
  let index = log.lastIndex
  for (const { kind, data } of proposals) {
    index += 1
    log.push({ term, index, kind, data })
  }
  core.sendAfterAppend('append-response', core.id, { index })
  return true
}

/**
 * Checks the proposal at position `i` of a list. An empty entry replaces a configuration change that cannot
 * be made, so that the other proposals keep their indexes.
 */
function checkConfChange(core: Core, proposal: Proposal, i: number): Proposal {
  const change = confChangeOf(proposal)
  if (!change) return proposal
  if (!core.options.disableConfChangeValidation && !acceptable(core, change)) return EMPTY_PROPOSAL
  core.pendingConfIndex = core.log.lastIndex + i + 1
  return proposal
}

/** Whether a configuration change may be appended now (raft.md 6). */
function acceptable(core: Core, change: ConfChange): boolean {
  if (core.pendingConfIndex > core.log.applied) return false
  const { conf } = core.tracker
  if (isJoint(conf) !== (change.steps.length === 0)) return false
  // No change is pending, so `conf` will be the configuration before this one. A change that cannot follow it
  // would stop every replica when it is applied.
  return typeof changeConf(conf, change) !== 'string'
}

/** Begins the reads that waited for the first commit of the term. */
function serveWaitingReads(core: Core): void {
  if (!core.reads.hasWaiting || !core.committedInTerm) return
  const index = core.log.committed
  for (const read of core.reads.takeWaiting()) serveRead(core, { ...read, index })
}

/** Asks the members to confirm that this node still leads. A single voter need not ask. */
function serveRead(core: Core, read: Read): void {
  const leased = core.options.readOnly === 'lease-based' && !core.leaseVoid
  if (core.tracker.isSingleton || leased) {
    answerRead(core, read)
    return
  }
  core.reads.add(read)
  broadcastHeartbeat(core)
}

function answerRead(core: Core, read: Read): void {
  const { from, context, index } = read
  if (from === core.id) core.readStates.push({ index, context })
  else core.send('read-index-response', from, { index, context })
}
