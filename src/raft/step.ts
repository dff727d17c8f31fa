// Every message to the core, from a peer or from this node's storage, enters here (raft.md 3.1).
//
// The term is compared first, since a message of a later term makes any node a follower. What the
// message means then depends on the role: follower.ts, election.ts (candidates) and leader.ts.

import { NO_NODE } from '../base/types.ts'
import type { Core } from './core.ts'
import {
  handleVoteRequest,
  hup,
  ignoresVoteRequest,
  learnCommit,
  stepCandidate,
} from './election.ts'
import { entriesBytes, payloadBytes } from './entry-size.ts'
import { stepFollower } from './follower.ts'
import { appliedTo, releaseUncommitted, stepLeader } from './leader.ts'
import type { Entry, Message } from './message.ts'

/** @returns 'dropped' for a proposal that this node does not take */
export function step(core: Core, message: Message): 'dropped' | null {
  core.log.retryFetch()
  const { type, term } = message
  if (type === 'vote-response' || type === 'pre-vote-response') learnCommit(core, message)
  if (term > core.term) {
    const isRequest = type === 'vote' || type === 'pre-vote'
    if (isRequest && ignoresVoteRequest(core, message)) return null
    // A pre-vote request and its granted response carry a term that no node has entered yet.
    const isFuture = type === 'pre-vote' || (type === 'pre-vote-response' && !message.reject)
    if (!isFuture) core.becomeFollower(term, isFromLeader(message) ? message.from : NO_NODE)
  } else if (term !== 0 && term < core.term) {
    // Term 0 marks messages without a term: those of this node, and proposals and reads.
    stepStale(core, message)
    return null
  }
  switch (type) {
    case 'vote':
    case 'pre-vote':
      handleVoteRequest(core, message)
      return null
    case 'storage-append-response':
      if (message.index !== 0) core.log.stableTo(message.index, message.logTerm)
      snapshotInstalled(core, message)
      return null
    case 'storage-apply-response':
      entriesApplied(core, message.entries)
      return null
    case 'timeout-now':
      if (core.role === 'follower') hup(core, true)
      return null
  }
  if (core.role === 'leader') return stepLeader(core, message)
  return core.role === 'follower' ? stepFollower(core, message) : stepCandidate(core, message)
}

/** Handles a message of an earlier term. Most are dropped. */
function stepStale(core: Core, message: Message): void {
  const { type, from } = message
  if (type === 'append' || type === 'heartbeat') {
    // This node may have raised its term while it was cut off. The others ignore its vote requests,
    // and it ignores their leader. The answer makes that leader step down, and an election follows.
    if (core.options.checkQuorum || core.options.preVote) {
      core.sendAfterAppend('append-response', from, {})
    }
  } else if (type === 'pre-vote') {
    // The refusal tells the candidate the current term. Without it, nodes in different terms could
    // wait for each other forever.
    core.sendAfterAppend('pre-vote-response', from, { term: core.term, reject: true })
  } else if (type === 'storage-append-response') {
    // Its entries may have been replaced since (ready.ts). A snapshot holds committed entries only,
    // so it counts in any term.
    snapshotInstalled(core, message)
  }
}

function snapshotInstalled(core: Core, message: Message): void {
  if (!message.snapshot) return
  core.log.stableSnapshotTo(message.snapshot.index)
  if (!core.log.hasSnapshot) core.confBeforeSnapshot = null
  appliedTo(core, message.snapshot.index, 0)
}

function entriesApplied(core: Core, entries: readonly Entry[]): void {
  const last = entries.at(-1)
  if (!last) return
  appliedTo(core, last.index, entriesBytes(entries))
  releaseUncommitted(core, payloadBytes(entries))
}

/** Whether the sender of `message` leads its term. No other message proves that. */
function isFromLeader(message: Message): boolean {
  const { type } = message
  return type === 'append' || type === 'heartbeat' || type === 'snapshot'
}
