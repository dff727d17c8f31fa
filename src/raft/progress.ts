// What a leader knows of one member, and what it sends there next. Names and meaning are those of etcd/raft.
//
// The state decides how appends are sent:
//
//   probe      one append, then none until a response arrives
//   replicate  appends without waiting for responses, up to the limits of `inflights`
//   snapshot   none: a snapshot is on its way
//
// raft.md 3.7 says how each state ends.

import { assert } from '../base/assert.ts'
import type { Index, NodeId } from '../base/types.ts'
import type { Inflights } from './inflights.ts'

export type ProgressState = 'probe' | 'replicate' | 'snapshot'

export class Progress {
  /** The member. A leader has a Progress of itself as well: its `match` is what its own disk has. */
  readonly id: NodeId
  /**
   * The appends with entries that were sent in state `replicate` and are not acknowledged. Empty in the other states.
   */
  readonly inflights: Inflights
  state: ProgressState = 'probe'
  /**
   * The highest index up to which the member's log is known to match the leader's, durably on its disk. It
   * counts towards commitment, so it never decreases within a term.
   */
  match: Index
  /** The index of the first entry to send next. Entries in (match, next) are on their way. Invariant: match < next. */
  next: Index
  /** The highest commit index that was sent and may have arrived. It saves appends that would bring no news. */
  sentCommit: Index = 0
  /** The index of the snapshot on its way, in state `snapshot`. 0 in the other states. */
  pendingSnapshot: Index = 0
  /** Whether the member sent anything since the last quorum check. A leader steps down if no quorum is active. */
  recentActive = false
  /** `recentActive` at the last quorum check. Only the host looks at it. */
  wasActive = false
  /**
   * Whether appends must wait for a response. Set after each append in state `probe`, and in state
   * `replicate` when `inflights` is full. Any heartbeat response clears it, since the append may be lost.
   */
  flowPaused = false
  /** Whether the host lets the member have only heartbeats. It still counts in every quorum (raft.md 4.5). */
  suspended = false
  /** Whether the member has no vote. Its `match` does not count towards commitment. */
  learner: boolean

  constructor(id: NodeId, match: Index, next: Index, learner: boolean, inflights: Inflights) {
    this.id = id
    this.match = match
    this.next = next
    this.learner = learner
    this.inflights = inflights
  }

  /** Forgets everything about the member. For a new term, in which this node knows nothing about the logs of others. */
  restart(match: Index, next: Index): void {
    this.#enter('probe')
    this.match = match
    this.next = next
    this.sentCommit = 0
    this.recentActive = false
    this.wasActive = false
    this.suspended = false
  }

  becomeProbe(): void {
    // If a snapshot was on its way, assume that it arrived and probe after it. If it failed, the caller has
    // set pendingSnapshot to 0.
    const pending = this.state === 'snapshot' ? this.pendingSnapshot : 0
    this.#enter('probe')
    this.next = Math.max(this.match, pending) + 1
    this.sentCommit = Math.min(this.sentCommit, this.next - 1)
  }

  becomeReplicate(): void {
    this.#enter('replicate')
    this.next = this.match + 1
  }

  becomeSnapshot(index: Index): void {
    this.#enter('snapshot')
    this.pendingSnapshot = index
    this.next = index + 1
    this.sentCommit = index
  }

  /** Notes that an append with `count` entries from `next` on was sent. `bytes` is the size of their payloads. */
  sent(count: number, bytes: number): void {
    assert(this.state !== 'snapshot', 'no append is sent while a snapshot is on its way')
    if (this.state === 'replicate') {
      if (count > 0) {
        this.next += count
        this.inflights.add(this.next - 1, bytes)
      }
      // With full inflights this append acts as a probe: the next one waits for a response.
      this.flowPaused = this.inflights.full
    } else if (count > 0) {
      this.flowPaused = true
    }
  }

  /** Whether sending `commit` could raise the member's commit index above what was sent before. */
  canBumpCommit(commit: Index): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1
  }

  /** Notes that the member has everything up to `index`. @returns false if that was known */
  acknowledge(index: Index): boolean {
    if (index <= this.match) return false
    this.match = index
    this.next = Math.max(this.next, index + 1)
    this.flowPaused = false
    return true
  }

  /**
   * Handles a rejection of the append whose `prev` index was `rejected` (raft.md 3.5).
   *
   * @param hint the highest index at which the logs may match
   * @returns false if the rejection is stale; nothing changes then
   */
  reject(rejected: Index, hint: Index): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false
      this.next = this.match + 1
    } else {
      // Only one probe is on its way at a time, so a response to an earlier one is stale.
      if (rejected !== this.next - 1) return false
      this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1)
      this.flowPaused = false
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1)
    return true
  }

  get paused(): boolean {
    return this.state === 'snapshot' || this.flowPaused || this.suspended
  }

  #enter(state: ProgressState): void {
    this.flowPaused = false
    this.pendingSnapshot = 0
    this.state = state
    this.inflights.reset()
  }
}
