// How the leader of a shard changes its members (docs/internals/membership.md). An object serves one term.
//
// The map says what is wanted, and the configuration says which step is next. Before each step the leader reports its
// configuration to the meta shard, and waits until its own map shows the report. So it never acts on a map that is
// older than its term: such a map may have a change that was undone, and whose replica is gone.
//
// A report names an empty entry that was proposed after the configuration was applied. A replica writes its commit
// index with that entry, so it has the configuration also after a restart. Only then may a removed replica be dropped.
// Otherwise the others could wait for its vote forever.

import { assert } from '../base/assert.ts'
import type { Clock } from '../base/clock.ts'
import { nodeOf, type ReplicaId } from '../base/replica-id.ts'
import { type Index, type Ms, NO_NODE, type NodeId, type Term } from '../base/types.ts'
import { isJoint, isMember } from '../raft/membership.ts'
import type { ConfChangeStep, ConfState } from '../raft/message.ts'
import type { Raft } from '../raft/raft.ts'

type Change = {
  readonly id: number
  readonly add: ReplicaId | null
  readonly remove: ReplicaId | null
  readonly isCancelled: boolean
}

/** What the map says of the shard. */
export type Wanted = {
  /** Index of the newest report. */
  readonly reported: Index
  readonly change: Change | null
  /** Replicas that are to be members, as learners unless they vote. Other learners are removed. */
  readonly learners: readonly ReplicaId[]
  /** The shard takes part in a move of slots. Its voters stay until that is over. */
  readonly isMoving: boolean
}

export type MembershipPorts = {
  readonly clock: Pick<Clock, 'monotonic'>
  readonly isUp: (peer: NodeId) => boolean
  readonly schedule: () => void
  /** Whether the leader lacks data, of which a voter that leaves may have the last sound copy. */
  readonly awaitsRepair?: () => boolean
  /** Whether the replica on `peer` has applied its log. */
  readonly isCaughtUp: (peer: NodeId) => boolean
  /** Sorts the nodes that could lead next, best first (control/leadership/successor.ts). */
  readonly rank: (eligible: readonly NodeId[]) => readonly NodeId[]
  /** Begins the transfer of the leadership to the replica on `node`. */
  readonly handOver: (node: NodeId) => void
  /** Is called again and again until the map shows it. @param ended the change that is over, or 0 */
  readonly report: (conf: ConfState, index: Index, ended: number) => void
}

/** Voters change after so many rounds in a row in which all that are needed kept up (Thesis §4.2.1). */
const ROUNDS = 3
const ROUND_MIN_MS: Ms = 50
const ROUND_MAX_MS: Ms = 1_000
const NOTHING = new Uint8Array(0)

export class Membership {
  readonly raft: Raft
  readonly term: Term
  readonly #ports: MembershipPorts
  /** The configuration that is reported, and the empty entry after it. */
  #settled: { readonly conf: ConfState; readonly index: Index } | null = null
  /** An empty entry that members are to acknowledge, and how many rounds before it were good. */
  #round: {
    readonly change: number
    readonly index: Index
    readonly at: Ms
    readonly good: number
    /** The entry of the round before; 0: there was none. */
    readonly previous: Index
  } | null = null
  /** The successor of the last attempt to hand over. It has failed if this term goes on. */
  #tried: NodeId = NO_NODE

  constructor(raft: Raft, ports: MembershipPorts) {
    this.raft = raft
    this.term = raft.term
    this.#ports = ports
  }

  /** Makes the next step, if one is due. Call it between two turns, while the replica leads in `term`. */
  reconcile(wanted: Wanted): void {
    const { role, term } = this.raft
    assert(
      role === 'leader' && term === this.term,
      'only the leader changes members, within one term',
    )
    const index = this.#settle()
    if (index === null) return
    const { conf } = this.raft
    if (wanted.reported < index) {
      this.#ports.report(conf, index, 0)
      return
    }
    const { change, learners } = wanted
    const stray = conf.learners.find(id => !learners.includes(id))
    const missing = learners.find(id => !isMember(conf, id))
    if (stray !== undefined) this.#propose([{ kind: 'remove', node: stray }])
    else if (missing !== undefined) this.#propose([{ kind: 'add-learner', node: missing }])
    else if (change !== null) this.#changeVoters(wanted, change, index)
  }

  /** @returns the index of the report; null: the configuration may still change, or a majority may not know it */
  #settle(): Index | null {
    const { conf, hasPendingConf, applied, lastIndex } = this.raft
    if (hasPendingConf || isJoint(conf)) {
      // Raft may have refused a change, or the end of a joint configuration. It goes on with the next entry.
      if (applied === lastIndex) this.#proposeEmpty()
      return null
    }
    if (this.#settled?.conf !== conf) {
      if (!this.#proposeEmpty()) return null
      this.#settled = { conf, index: this.raft.lastIndex }
    }
    return applied >= this.#settled.index ? this.#settled.index : null
  }

  #changeVoters({ learners, isMoving }: Wanted, change: Change, index: Index): void {
    const { conf, id: self } = this.raft
    const { voters } = conf
    const added = change.add === null || voters.includes(change.add) ? [] : [change.add]
    // The only voter goes in a step of its own, after it has handed over to the new one.
    const removed = voters.length > 1 ? voters.filter(id => id === change.remove) : []
    const hasBegun = change.add !== null && added.length === 0
    if (added.length + removed.length === 0 || (change.isCancelled && !hasBegun)) {
      this.#ports.report(conf, index, change.id)
      return
    }
    const staying = voters.filter(id => !removed.includes(id))
    const isLiveFirst = removed.some(id => this.#lives(id)) && !staying.every(id => this.#lives(id))
    if (isMoving || isLiveFirst) return
    if (removed.length > 0 && this.#ports.awaitsRepair?.() === true) return
    const isCaughtUp = (id: ReplicaId): boolean => this.#ports.isCaughtUp(nodeOf(id))
    if (!added.every(isCaughtUp)) return
    const current = this.#keptUp(change.id, staying, added)
    if (current === null) return
    if (removed.includes(self)) {
      this.#handOver(staying.filter(id => current.includes(id) && isCaughtUp(id)))
      return
    }
    this.#propose([
      ...added.map(node => ({ kind: 'add-voter', node }) as const),
      ...removed.map(
        node => ({ kind: learners.includes(node) ? 'add-learner' : 'remove', node }) as const,
      ),
    ])
  }

  /**
   * Runs the rounds. A round ends when `added`, and majorities of the old and the new voters, have its entry.
   *
   * @returns the members that are at most one round behind, since a round ends with the fastest answers; null: the
   *   rounds go on
   */
  #keptUp(
    change: number,
    staying: readonly ReplicaId[],
    added: readonly ReplicaId[],
  ): readonly ReplicaId[] | null {
    const at = this.#ports.clock.monotonic()
    const round = this.#round
    let good = 0
    let previous = 0
    if (round?.change === change) {
      if (at - round.at < ROUND_MIN_MS && round.good < ROUNDS - 1) return null
      const { progress, conf } = this.raft.status()
      const reaches = (id: ReplicaId, index: Index): boolean =>
        (progress.get(id)?.match ?? 0) >= index && this.#lives(id)
      const has = (id: ReplicaId): boolean => reaches(id, round.index)
      const haveMost = (ids: readonly ReplicaId[]): boolean =>
        ids.filter(has).length > ids.length / 2
      if (!added.every(has) || !haveMost(conf.voters) || !haveMost([...staying, ...added]))
        return null
      if (at - round.at <= ROUND_MAX_MS || round.index === this.raft.lastIndex)
        good = round.good + 1
      this.#round = null
      if (good === ROUNDS) return [...progress.keys()].filter(id => reaches(id, round.previous))
      previous = round.index
    }
    if (this.#proposeEmpty())
      this.#round = { change, index: this.raft.lastIndex, at, good, previous }
    return null
  }

  #lives(id: ReplicaId): boolean {
    return id === this.raft.id || (this.#ports.isUp(nodeOf(id)) && this.raft.hears(id))
  }

  #handOver(eligible: readonly ReplicaId[]): void {
    if (this.raft.status().transferee !== NO_NODE) return
    const ranked = this.#ports.rank(eligible.map(nodeOf))
    const successor = ranked.find(node => node !== this.#tried) ?? ranked[0]
    if (successor === undefined) return
    this.#tried = successor
    this.#ports.handOver(successor)
  }

  /** Two steps go through a joint configuration, which Raft leaves by itself. */
  #propose(steps: readonly ConfChangeStep[]): void {
    if (this.raft.proposeConfChange({ v1: false, transition: 'auto', steps }) === null)
      this.#ports.schedule()
  }

  /** @returns false: the leadership is being handed over */
  #proposeEmpty(): boolean {
    if (this.raft.propose([NOTHING]) !== null) return false
    this.#ports.schedule()
    return true
  }
}
