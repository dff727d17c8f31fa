// Elections: who may campaign, who gets a vote, and who wins (raft.md 3.2).
//
// With pre-vote, a candidate first asks whether it could win, and only then raises its term (Thesis §9.6). An
// election by leadership transfer skips that. Its requests are marked, so that voters answer although they
// still hear the old leader.

import { assert } from '../base/assert.ts'
import { NO_NODE } from '../base/types.ts'
import type { Core } from './core.ts'
import { handleLeader } from './follower.ts'
import { becomeLeader } from './leader.ts'
import { isVoter } from './membership.ts'
import type { Message } from './message.ts'
import { broadcastAppend } from './replication.ts'

/** `pre-election`: asks for pre-votes. `election`: asks for votes. `transfer`: the same, at the leader's request. */
type Campaign = 'pre-election' | 'election' | 'transfer'

/** The context that marks vote requests of a leadership transfer: "transfer" in ASCII, as in etcd/raft. */
const TRANSFER = Uint8Array.from([0x74, 0x72, 0x61, 0x6e, 0x73, 0x66, 0x65, 0x72])

/**
 * Campaigns, if this node may. (The name is that of etcd/raft.)
 *
 * @param isTransfer whether the leader asked for it, to transfer its leadership
 */
export function hup(core: Core, isTransfer: boolean): void {
  if (core.role === 'leader' || !core.promotable) return
  // The configuration is about to change. By the old one the wrong majority could elect this node.
  if (hasUnappliedConfChange(core)) return
  if (isTransfer) campaign(core, 'transfer')
  else campaign(core, core.options.preVote ? 'pre-election' : 'election')
}

/** Advances the election timer of a follower or candidate by one tick. */
export function tickElection(core: Core, isReluctant: boolean, stretch: number): void {
  core.electionElapsed += 1
  const timeoutTicks =
    core.electionTimeout * stretch + (isReluctant ? core.options.electionTicks : 0)
  if (core.electionElapsed < timeoutTicks || !core.promotable) return
  core.electionElapsed = 0
  hup(core, false)
}

/**
 * Whether to ignore a vote or pre-vote request of a later term, because this node heard its leader within the
 * shortest election timeout (Raft §6). Otherwise a node that does not receive the leader's messages could
 * depose one leader after another.
 */
export function ignoresVoteRequest(core: Core, message: Message): boolean {
  return (
    core.options.checkQuorum &&
    core.leader !== NO_NODE &&
    core.electionElapsed < core.options.electionTicks &&
    !isTransfer(message)
  )
}

/**
 * Answers a vote or pre-vote request. Learners vote as well: they may have been promoted
 * without knowing it (raft.md 3.2).
 */
export function handleVoteRequest(core: Core, message: Message): void {
  const { type, from, term } = message
  const isPreVote = type === 'pre-vote'
  learnPromotion(core, message)
  const free =
    core.vote === from ||
    (core.vote === NO_NODE && core.leader === NO_NODE) ||
    (isPreVote && term > core.term)
  const response = isPreVote ? 'pre-vote-response' : 'vote-response'
  // A candidate whose log is behind might lack committed entries (Raft §5.4.1).
  if (!free || !core.log.isUpToDate(message.index, message.logTerm)) {
    // A node that is no voter never campaigns, even if its log is the longest. The candidate may ask it only because
    // it does not know that the removal of this node is committed (raft.md 6).
    const commit = isVoter(core.tracker.conf, core.id) ? {} : commitToTell(core)
    core.sendAfterAppend(response, from, { term: core.term, reject: true, ...commit })
    return
  }
  // A granted response carries the term of the request. For a pre-vote that is later than this node's own.
  core.sendAfterAppend(response, from, { term })
  if (isPreVote) return
  assert(core.vote === NO_NODE || core.vote === from, 'a node votes once in a term')
  core.electionElapsed = 0
  core.vote = from
}

/**
 * Takes the commit index from a candidate. A learner is asked because its promotion is committed. If it has the newest
 * log, it must learn that, since no other node can win (raft.md 6).
 */
function learnPromotion(core: Core, { term, commit, commitTerm }: Message): void {
  if (core.role !== 'follower' || isVoter(core.tracker.conf, core.id)) return
  if (commit <= core.log.committed || !core.log.matches(commit, commitTerm)) return
  // A pre-vote names the term after the candidate's. A leader of a term before the candidate's may lack the entries.
  if (core.term < term - 1) core.becomeFollower(term - 1, NO_NODE)
  core.log.commitTo(commit)
}

/** The commit index for a vote request or a refusal. Its term lets the receiver check that it has the same entry. */
function commitToTell({ log, options }: Core): Partial<Pick<Message, 'commit' | 'commitTerm'>> {
  if (!options.commitInVotes) return {}
  const commitTerm = log.term(log.committed)
  return typeof commitTerm === 'number' ? { commit: log.committed, commitTerm } : {}
}

/** Takes the commit index from a refused vote or pre-vote, or the host. A committed entry stays so in any term. */
export function learnCommit(
  core: Core,
  { commit, commitTerm }: Pick<Message, 'commit' | 'commitTerm'>,
): void {
  const { log } = core
  if (core.role === 'leader' || commit <= log.committed || !log.matches(commit, commitTerm)) return
  log.commitTo(commit)
  // The configuration may be about to change, so the campaign ends, for the same reason as in `hup`.
  if (core.role !== 'follower') core.becomeFollower(core.term, NO_NODE)
}

/** Handles a message of the current term on a candidate or pre-candidate. */
export function stepCandidate(core: Core, message: Message): 'dropped' | null {
  const isPre = core.role === 'pre-candidate'
  switch (message.type) {
    case 'propose':
      return 'dropped'
    case 'append':
    case 'heartbeat':
    case 'snapshot':
      // Another node has won this term.
      core.becomeFollower(message.term, message.from)
      handleLeader(core, message)
      return null
    case 'pre-vote-response':
      if (isPre) count(core, message)
      return null
    case 'vote-response':
      if (!isPre) count(core, message)
      return null
    default:
      return null
  }
}

/** Counts a response. Only the first one of each voter counts. */
function count(core: Core, message: Message): void {
  if (!core.votes.has(message.from)) core.votes.set(message.from, !message.reject)
  const result = core.tracker.tally(voter => core.votes.get(voter))
  if (result === 'lost') {
    core.becomeFollower(core.term, NO_NODE)
  } else if (result === 'won') {
    if (core.role === 'pre-candidate') {
      campaign(core, 'election')
    } else {
      becomeLeader(core)
      broadcastAppend(core)
    }
  }
}

function campaign(core: Core, kind: Campaign): void {
  const isPre = kind === 'pre-election'
  if (isPre) {
    // A pre-vote changes neither the term nor the vote nor the election timer.
    core.votes.clear()
    core.leader = NO_NODE
    core.role = 'pre-candidate'
  } else {
    core.reset(core.term + 1)
    core.vote = core.id
    core.role = 'candidate'
  }
  const term = isPre ? core.term + 1 : core.term
  const { lastIndex: index, lastTerm: logTerm } = core.log
  const request = { term, index, logTerm, ...commitToTell(core) }
  const context = kind === 'transfer' ? TRANSFER : null
  const { conf } = core.tracker
  for (const { id } of core.tracker.all) {
    if (!conf.voters.includes(id) && !conf.votersOutgoing.includes(id)) continue
    if (id === core.id) {
      // The candidate's own vote must be durable like any other, so it is a response that waits for the disk.
      core.sendAfterAppend(isPre ? 'pre-vote-response' : 'vote-response', id, { term })
    } else {
      core.send(isPre ? 'pre-vote' : 'vote', id, { ...request, context })
    }
  }
}

function isTransfer(message: Message): boolean {
  const { context } = message
  return context?.length === TRANSFER.length && TRANSFER.every((byte, i) => byte === context[i])
}

/** Whether a committed configuration change waits to be applied. */
function hasUnappliedConfChange(core: Core): boolean {
  const { log } = core
  const end = log.committed + 1
  let low = log.applied + 1
  while (low < end) {
    const page = log.slice(low, end, core.options.maxCommittedBytesPerReady)
    // Storage must read the entries from disk first. There may be a change among them, so wait for the next timeout.
    if (typeof page === 'string') return true
    for (const entry of page) if (entry.kind !== 'normal') return true
    low += page.length
  }
  return false
}
