// Whether one replica has applied its log (docs/internals/membership.md).
//
// The measure is what the leader has applied, and not what is committed. So a long script or a heavy load, which holds
// up all replicas alike, puts none of them behind.

import type { Index, Ms } from '../base/types.ts'
import type { Lead } from '../replica/ports.ts'
import type { Replica } from '../replica/replica.ts'

export type Applying = Pick<
  Replica<unknown>,
  'applied' | 'isApplying' | 'applyMs' | 'commit' | 'durableIndex' | 'isLeader' | 'isDamaged'
> & { readonly raft: Pick<Replica<unknown>['raft'], 'term' | 'lastIndex' | 'holds'> }

type Announced = Pick<Lead, 'term' | 'applied'>

/** The replica's way to an entry that its leader has applied. The other fields describe it when it set out. */
type Round = {
  readonly target: Index
  readonly since: Ms
  readonly from: Index
  readonly applyMs: Ms
}

/** Committed entries that a member may lack and still be caught up. */
export const LAG_MAX = 1_000
/** A replica falls behind in a round of this length. It catches up in a much shorter one, so it does not flap. */
const BEHIND_MS: Ms = 2_000
const CAUGHT_UP_MS: Ms = 500
/** So much work predicts the length of a round. One long script says nothing about the entries after it. */
const PACE_MS: Ms = 200
const PACE_ENTRIES = 3

export class Backlog {
  readonly #replica: Applying
  /** `starting`: the replica has yet to learn from a leader how far the log reaches, and to get there once. */
  #phase: 'starting' | 'closing' | 'caught-up'
  /** The entry that ends the phase `starting`. Null: no leader has told it. */
  #goal: Index | null = null
  #round: Round | null = null
  /** Since when committed entries have waited here without a break. Null: none waits. All times are monotonic. */
  #busySince: Ms | null = null
  /** Since when the log has lacked more than LAG_MAX entries. Null: it does not. */
  #lacksSince: Ms | null = null
  #sampledAt: Ms = 0

  /** @param isNew the shard has just been made, so it has no log to replay */
  constructor(replica: Applying, isNew: boolean) {
    this.#replica = replica
    this.#phase = isNew ? 'caught-up' : 'starting'
  }

  get isCaughtUp(): boolean {
    return this.#phase === 'caught-up'
  }

  /** Whether the replica is behind for the work that it has to do, and not only for lack of news. */
  get isReplaying(): boolean {
    if (this.isCaughtUp || this.#busySince === null) return false
    return this.#sampledAt - this.#busySince >= CAUGHT_UP_MS
  }

  /** @param lead the newest announcement of another node, however old */
  sample(now: Ms, lead: Announced | undefined): void {
    const { applied, isApplying, commit, durableIndex, isLeader, isDamaged, raft } = this.#replica
    const done = isApplying ? applied - 1 : applied
    // Entries that wait for the disk are left out: a slow disk is a condition of its own.
    const available = Math.min(commit, durableIndex)
    this.#sampledAt = now
    this.#busySince = done < available ? (this.#busySince ?? now) : null
    const lacks = lead !== undefined && lead.applied - raft.lastIndex > LAG_MAX
    this.#lacksSince = lacks && !isLeader ? (this.#lacksSince ?? now) : null
    if (isDamaged || now - (this.#lacksSince ?? now) >= BEHIND_MS) {
      this.#phase = 'starting'
      this.#goal = null
      this.#round = null
    } else if (isLeader) {
      // The first entry of a term follows all that were committed before, which a restart may have forgotten.
      if (!this.isCaughtUp && raft.holds(done, raft.term)) this.#phase = 'caught-up'
      this.#round = null
    } else {
      if (this.#phase === 'starting') this.#start(done, lead)
      if (this.#phase !== 'starting') this.#follow(now, Math.min(lead?.applied ?? 0, available))
    }
  }

  #start(done: Index, lead: Announced | undefined): void {
    const { raft } = this.#replica
    if (lead !== undefined && lead.term >= raft.term) this.#goal ??= lead.applied
    if (this.#goal !== null && done >= this.#goal && raft.holds(done, raft.term))
      this.#phase = 'closing'
  }

  /** Both `target` and `applied` include an entry that is applied in part. */
  #follow(now: Ms, target: Index): void {
    const { applied, applyMs } = this.#replica
    const round = this.#round
    if (round !== null && applied < round.target) {
      if (this.#lengthOf(round, now) >= BEHIND_MS) this.#phase = 'closing'
      return
    }
    const isLevel = applied >= target
    if (isLevel || (round !== null && now - round.since <= CAUGHT_UP_MS)) this.#phase = 'caught-up'
    this.#round = isLevel ? null : { target, since: now, from: applied, applyMs }
  }

  /** The time that `round` has taken, and will still take at its pace. */
  #lengthOf(round: Round, now: Ms): Ms {
    const { applied, applyMs } = this.#replica
    const [entries, ms] = [applied - round.from, applyMs - round.applyMs]
    const hasPace = entries >= PACE_ENTRIES && ms >= PACE_MS
    return now - round.since + (hasPace ? ((round.target - applied) * ms) / entries : 0)
  }
}
