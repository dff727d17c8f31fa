// How a leader replicates its log: appends, heartbeats, snapshots, and their responses (raft.md 3.4 to 3.7).

import { assert } from '../base/assert.ts'
import type { NodeId } from '../base/types.ts'
import type { Core } from './core.ts'
import { payloadBytes } from './entry-size.ts'
import { isMember } from './membership.ts'
import type { Entry, Message } from './message.ts'
import type { Progress } from './progress.ts'

const NO_ENTRIES: readonly Entry[] = []

/** Sends an append to a member, even an empty one, unless it must wait for a response. */
export function sendAppend(core: Core, peer: Progress): void {
  maybeSendAppend(core, peer, true)
}

/**
 * Sends one append if the member's state allows it, or a snapshot if the log no longer has what it needs.
 *
 * @param evenEmpty whether to send an append without entries, for its commit index
 * @returns whether a message was sent
 */
export function maybeSendAppend(core: Core, peer: Progress, evenEmpty: boolean): boolean {
  assert(core.role === 'leader', 'only a leader sends entries')
  if (peer.paused) return false
  const prevIndex = peer.next - 1
  if (prevIndex === 0 && peer.learner && core.log.isLong) return maybeSendSnapshot(core, peer)
  const prevTerm = core.log.term(prevIndex)
  if (prevTerm === 'not-now') return false
  if (typeof prevTerm === 'string') return maybeSendSnapshot(core, peer)

  let entries = NO_ENTRIES
  // With full inflights only empty appends are sent. If all the others were lost, the response to an empty
  // one is the only thing that can free them (raft.md 3.7).
  if (peer.state !== 'replicate' || !peer.inflights.full) {
    const found = core.log.entriesFrom(peer.next, core.options.maxBytesPerMessage)
    if (found === 'not-now') return false
    if (typeof found === 'string') return maybeSendSnapshot(core, peer)
    entries = found
  }
  if (entries.length === 0 && !evenEmpty) return false

  const commit = core.log.committed
  core.send('append', peer.id, { index: prevIndex, logTerm: prevTerm, entries, commit })
  peer.sent(entries.length, payloadBytes(entries))
  peer.sentCommit = commit
  return true
}

export function broadcastAppend(core: Core): void {
  for (const peer of core.tracker.all) if (peer.id !== core.id) sendAppend(core, peer)
}

/** Sends a heartbeat to all members. It also confirms the reads that wait. */
export function broadcastHeartbeat(core: Core): void {
  const context = core.reads.heartbeatContext()
  for (const peer of core.tracker.all) {
    if (peer.id === core.id) continue
    // The member may have entries of an old leader after `match`. It must not commit those.
    const commit = Math.min(peer.match, core.log.committed)
    core.send('heartbeat', peer.id, { commit, context })
    peer.sentCommit = commit
  }
}

/** Commits what a quorum has. @returns whether the commit index moved, which the members should hear */
export function maybeCommit(core: Core): boolean {
  return core.log.maybeCommit(core.tracker.committed(), core.term)
}

/**
 * Handles a rejected append: moves back to where the logs may match, and sends from there.
 *
 * The follower's hint comes with the term of its entry there. The logs cannot match where the leader's term
 * is higher. So finding the place takes one round trip for each term, not for each entry (Raft §5.3).
 */
export function handleRejection(core: Core, peer: Progress, message: Message): void {
  let hint = message.rejectHint
  if (message.logTerm > 0) hint = core.log.findConflictByTerm(hint, message.logTerm).index
  if (!peer.reject(message.index, hint)) return
  if (peer.state === 'replicate') peer.becomeProbe()
  sendAppend(core, peer)
}

/** Handles an acknowledgement of a member. @returns false if it changed nothing */
export function acknowledge(core: Core, peer: Progress, message: Message): boolean {
  const isNews = peer.acknowledge(message.index)
  // An ack at exactly `match` also ends probing: the peer was reported unreachable but is up to date.
  if (!isNews && !(peer.match === message.index && peer.state === 'probe')) return false
  if (peer.state === 'probe') {
    peer.becomeReplicate()
  } else if (peer.state === 'snapshot') {
    // Its log connects to the leader's again, whichever snapshot it got.
    if (peer.match + 1 >= core.log.firstIndex) {
      peer.becomeProbe()
      peer.becomeReplicate()
    }
  } else {
    peer.inflights.freeTo(message.index)
  }
  return true
}

/** Goes on after an acknowledgement: sends a new commit index, and as many entries as the inflights allow. */
export function continueAppends(core: Core, peer: Progress, commitMoved: boolean): void {
  if (commitMoved) broadcastAppend(core)
  else if (peer.id !== core.id && peer.canBumpCommit(core.log.committed)) sendAppend(core, peer)
  if (peer.id !== core.id) fillWindow(core, peer)
}

/** Sends to all members what storage did not have in memory before. */
export function resumeAppends(core: Core): void {
  for (const peer of core.tracker.all) if (peer.id !== core.id) fillWindow(core, peer)
}

/** Sends appends until the inflights are full or the member has everything. */
function fillWindow(core: Core, peer: Progress): void {
  while (maybeSendAppend(core, peer, false)) {
    // Each call sends one append.
  }
}

/** Handles the transport's report that a message to a member was lost. */
export function handleUnreachable(peer: Progress): void {
  // The appends after it are probably lost as well.
  if (peer.state === 'replicate') peer.becomeProbe()
}

/** Handles the transport's report on a snapshot. The member's next response shows where to continue. */
export function handleSnapshotStatus(peer: Progress, ok: boolean): void {
  if (peer.state !== 'snapshot') return
  if (!ok) peer.pendingSnapshot = 0
  peer.becomeProbe()
  peer.flowPaused = true
}

/** Ends a member's suspension. @param withSnapshot it gets the newest snapshot, even if the log has what it lacks */
export function resumeMember(core: Core, peer: Progress, withSnapshot: boolean): void {
  peer.suspended = false
  const isHeard = peer.recentActive || peer.wasActive
  if (!withSnapshot || !isHeard) return
  const snapshot = core.log.snapshot()
  if (typeof snapshot !== 'string' && snapshot.index > peer.match) sendSnapshot(core, peer)
}

/** Tells the target of a leadership transfer to campaign now. */
export function sendTimeoutNow(core: Core, to: NodeId): void {
  core.leaseVoid = true
  core.send('timeout-now', to, {})
}

/** Sends the newest snapshot. @returns false if there is none that the member can use */
function maybeSendSnapshot(core: Core, peer: Progress): boolean {
  // The member may be down, and a snapshot is large.
  return peer.recentActive && sendSnapshot(core, peer)
}

function sendSnapshot(core: Core, peer: Progress): boolean {
  const snapshot = core.log.snapshot()
  assert(snapshot === 'not-now' || typeof snapshot !== 'string', 'a compacted log has a snapshot')
  // A member that was added after the snapshot would refuse a configuration without itself. The host must
  // take a newer snapshot.
  if (snapshot === 'not-now' || !isMember(snapshot.conf, peer.id)) {
    core.confWithoutSnapshot = core.tracker.conf
    return false
  }
  assert(snapshot.index > 0, 'an empty snapshot cannot be sent')
  peer.becomeSnapshot(snapshot.index)
  core.send('snapshot', peer.id, { snapshot })
  return true
}
