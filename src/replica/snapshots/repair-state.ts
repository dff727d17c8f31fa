// What a damaged replica may do: one whose disk may have forgotten a vote or an acknowledgement (raft.md 8).
//
// A damaged replica takes no part until it has a snapshot of its leader that covers everything it can ever have
// acknowledged (repairs.ts).
//
// If its data is only *old*, there is another way, because after a restore of all nodes none could lead. The replica
// waits until all voters have told how far their logs reach (voter-logs.ts). If no log reaches farther than its own,
// it is sound. If one does, the replica votes only for a candidate that has everything, and follows it in that term.
// It is sound when it holds an entry of that term, because then it holds everything before that entry, too.
//
// A sound replica has a log that can be trusted, but it does not know which votes it gave before. So it gives none in
// any term up to the highest that another voter was in: it votes for itself there, durably. While a voter has not
// spoken, it also gives no vote until each candidate that it may have voted for has given up.

import { nodeOf, type ReplicaId } from '../../base/replica-id.ts'
import type { NodeId } from '../../base/types.ts'
import type { Message } from '../../raft/message.ts'
import type { Raft } from '../../raft/raft.ts'
import { type Damage, worse } from '../../storage/shard-state.ts'
import type { ReplicaLogState } from '../ports.ts'
import { VoterLogs } from '../voter-logs.ts'

export class RepairState {
  /**
   * The voters that the map lists; null: this node's map may be old, too. A replica that once was the only voter has no
   * other way to learn of more.
   */
  listed: () => readonly ReplicaId[] | null = () => []
  readonly #raft: Raft
  /** After so many ticks no candidate waits any more for a vote that was given before. */
  readonly #voteTicks: number
  readonly #onSound: () => void
  readonly #voterLogs = new VoterLogs()
  /** Null: sound. */
  #damage: Damage | null
  /** A leader was known at some time since the start. */
  #hadLeader = false
  /** Ticks for which a repaired replica gives no votes. Range: 0 to `#voteTicks`. */
  #abstainTicks = 0
  /** For an old replica: ticks since it last heard the leader that it follows. */
  #silentTicks = 0
  /** For an old replica: all voters have told of their logs, and it abstains in the terms that they were in. */
  #hasHeardAll = false

  /**
   * @param voteTicks ticks after which a candidate has given up
   * @param onSound   runs when the replica turns out to be sound without a snapshot
   */
  constructor(raft: Raft, damage: Damage | null, voteTicks: number, onSound: () => void) {
    this.#raft = raft
    this.#damage = damage
    this.#voteTicks = voteTicks
    this.#onSound = onSound
  }

  /** Null: the replica is sound, or was repaired. */
  get damage(): Damage | null {
    return this.#damage
  }

  /** Whether it needs a snapshot of its leader. A forked replica is kept as it is; an old one may do without. */
  get wantsRepair(): boolean {
    return this.#damage === 'lost' || (this.#damage === 'old' && this.#raft.leader === 0)
  }

  /** For an old replica: the nodes that it must hear before it can do anything. For others: none. */
  get awaited(): readonly NodeId[] {
    return this.#damage === 'old' ? this.#missing.map(nodeOf) : []
  }

  get #missing(): readonly ReplicaId[] {
    return this.#voterLogs.missing(this.#raft, this.#isAlone ? (this.listed() ?? []) : [])
  }

  get #isAlone(): boolean {
    return this.#raft.conf.voters.length === 1
  }

  /** The replica turns out to be damaged. If it leads, it steps down. A vote that has not left yet is taken back. */
  begin(damage: Damage): void {
    this.#damage = worse(this.#damage, damage)
    this.#hasHeardAll = false
    this.#raft.abstain(this.#raft.term)
  }

  /**
   * Whether `message`, which waited for the disk, may still leave. A vote may have been taken back meanwhile. An
   * acknowledgement of an earlier term has not made a damaged replica sound.
   */
  mayLeave({ type, reject, term, to }: Message): boolean {
    if (type === 'append-response') return this.#damage === null || term === this.#raft.term
    if (type !== 'vote-response' || reject) return true
    return term === this.#raft.term && to === this.#raft.vote
  }

  /** There is a leader. From now on what peers remember does not count against this replica. */
  leaderKnown(): void {
    this.#hadLeader = true
  }

  /** What this replica has forgotten, by what `from` remembers of it, as a sentence; null: nothing. */
  forgotten(from: NodeId, { yours }: ReplicaLogState): string | null {
    const { lastIndex } = this.#raft
    if (this.#hadLeader || this.#damage !== null || yours <= lastIndex) return null
    return `n${from} remembers that entry ${yours} was acknowledged here, the log ends at ${lastIndex}`
  }

  /** `from` tells how far its log reaches. */
  onLogState(from: ReplicaId, standing: ReplicaLogState): void {
    this.#voterLogs.note(from, standing)
    this.#compareLogs()
  }

  /** A snapshot of the leader that covers everything acknowledged here was installed. */
  repaired(): void {
    this.#damage = null
    this.#raft.abstain(this.#voterLogs.term)
    if (this.#missing.length > 0) this.#abstainTicks = this.#voteTicks
  }

  tick(): void {
    if (this.#abstainTicks > 0) this.#abstainTicks -= 1
    if (this.#damage !== 'old') return
    this.#compareLogs()
    this.#silentTicks += 1
    if (this.#silentTicks > this.#voteTicks) this.#raft.forgetLeader()
  }

  /** Whether Raft may hear `message`. */
  admits(message: Message): boolean {
    const { type, term, from } = message
    const isVote = type === 'vote' || type === 'pre-vote'
    if (this.#damage === null) return !isVote || this.#abstainTicks === 0
    if (this.#damage === 'forked') return false
    // Raft only answers these with its own term. Without the answer a leader of a lower term would
    // go on, and could never repair this replica.
    if (term < this.#raft.term)
      return type === 'append' || type === 'heartbeat' || type === 'pre-vote'
    if (this.#damage !== 'old' || !this.#hasHeardAll) return false
    if (isVote) return this.#voterLogs.isCoveredBy(message.index, message.logTerm)
    const isFromLeader = type === 'append' || type === 'heartbeat' || type === 'snapshot'
    if (!isFromLeader || term !== this.#raft.term || from !== this.#raft.vote) return false
    this.#silentTicks = 0
    return true
  }

  /** What `messages` rest on is durable: an old replica may be sound now. */
  durable(messages: readonly Message[]): void {
    if (this.#damage !== 'old') return
    const { term } = this.#raft
    const holdsItsOwn = messages.some(
      ({ type, reject, index, term: of }) =>
        type === 'append-response' && !reject && of === term && this.#raft.holds(index, term),
    )
    if (holdsItsOwn) this.#becomeSound()
  }

  #compareLogs(): void {
    if (this.#damage !== 'old' || this.awaited.length > 0) return
    if (this.#isAlone && this.listed() === null) return
    if (!this.#hasHeardAll) {
      this.#hasHeardAll = true
      this.#raft.abstain(this.#voterLogs.term)
    }
    const { lastIndex, lastTerm } = this.#raft
    if (this.#voterLogs.isCoveredBy(lastIndex, lastTerm)) this.#becomeSound()
  }

  #becomeSound(): void {
    this.#damage = null
    this.#onSound()
  }
}

/**
 * Whether `message` shows that the disk has lost entries. The commit index of a heartbeat is at most what
 * this replica has acknowledged. If the log ends before it, acknowledged entries are missing, although the
 * end of the log looked like a torn write.
 */
export function provesLoss(message: Message, { term, lastIndex }: Raft): boolean {
  return message.type === 'heartbeat' && message.term >= term && message.commit > lastIndex
}
