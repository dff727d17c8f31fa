// How far the logs of a shard's voters reach, as they told since this process began.
//
// This is for a replica that may have forgotten what it acknowledged. If an entry was committed with its help, another
// voter has the entry, too, unless that one has also forgotten it. So a log that reaches as far as those of all voters,
// by the rule of elections, has everything that is left. The reason: the last entry of the highest log was written or
// adopted by a leader that had every entry committed before (Raft 5.4.3).
//
// The voters may speak at different times. By that rule logs only grow, and this replica did not help to commit
// anything since.
//
// The same holds for votes. If this replica voted for a candidate and forgot it, that candidate was in that term at the
// time, so it tells no lower term now.
//
// The voters may have changed since the replica's own log ends. So the voters are those of the highest log. If there
// is a still newer configuration, one of them has helped to commit it, and then has a higher log.

import type { ReplicaId } from '../base/replica-id.ts'
import type { Index, Term } from '../base/types.ts'
import { votersOf } from '../raft/membership.ts'
import type { Raft } from '../raft/raft.ts'
import type { ReplicaLogState } from './ports.ts'

/** The last committed entry that each voter has acknowledged, as the leader knows: replica and index alternate. */
export function acknowledgedBy(leader: Raft): readonly number[] {
  const { progress, commit } = leader.status()
  return [...progress].flatMap(([node, { match }]) => [node, Math.min(match, commit)])
}

export class VoterLogs {
  /** The newest of each peer. */
  readonly #logStates = new Map<ReplicaId, ReplicaLogState>()
  /** The highest term that a peer was in when it first spoke. */
  #term: Term = 0
  /** The last committed entry that this replica has acknowledged, as far as a peer remembers. */
  #acknowledged: Index = 0

  note(from: ReplicaId, standing: ReplicaLogState): void {
    if (!this.#logStates.has(from)) this.#term = Math.max(this.#term, standing.term)
    this.#logStates.set(from, standing)
    this.#acknowledged = Math.max(this.#acknowledged, standing.yours)
  }

  /**
   * The other voters that have not spoken.
   *
   * @param listed more replicas that may be voters
   */
  missing(
    own: Pick<Raft, 'id' | 'conf' | 'lastTerm' | 'lastIndex'>,
    listed: readonly ReplicaId[],
  ): readonly ReplicaId[] {
    let highest: Pick<ReplicaLogState, 'lastTerm' | 'lastIndex' | 'voters'> = own
    for (const other of this.#logStates.values())
      if ((other.lastTerm - highest.lastTerm || other.lastIndex - highest.lastIndex) > 0)
        highest = other
    const voters = new Set([...(highest.voters ?? votersOf(own.conf)), ...listed])
    return [...voters].filter(id => id !== own.id && !this.#logStates.has(id))
  }

  /** Once no voter is missing: every forgotten vote was given in this term or an earlier one. */
  get term(): Term {
    return this.#term
  }

  /** Whether a log that ends with (index, term) has all that the voters which spoke have, and remember. */
  isCoveredBy(index: Index, term: Term): boolean {
    if (index < this.#acknowledged) return false
    for (const { lastTerm, lastIndex } of this.#logStates.values())
      if (lastTerm > term || (lastTerm === term && lastIndex > index)) return false
    return true
  }
}
