// Campaigns before the election timeout is over, when there is a reason.
//
// There are two reasons: the leader's process is known to be dead, or this node has just started and hears of no
// leader. An early campaign is always safe. It begins with a pre-vote, which every voter refuses that still hears a
// leader. The campaign is repeated until there is a leader, because other voters may learn of the death later.
//
// A replica that has not caught up leaves the election to a voter that has. It campaigns late, in case its longer log
// keeps that voter from winning.
//
// A vote is a write of the log. If disks take longer for it than a candidate waits, each election would be ended by
// the next one, and no node would ever lead. So each election without a result doubles the time of the next one. The
// next one also gets time for some writes that are as slow as the last vote.

import type { Clock, Timer } from '../base/clock.ts'
import type { Random } from '../base/random.ts'
import { type Ms, NO_NODE, type NodeId, type Term } from '../base/types.ts'
import type { Raft } from '../raft/raft.ts'
import type { ReplicaOptions } from './replica-options.ts'

/** Bounds the time of an election to about half a minute. */
const STRETCH_MAX = 32
/** Writes in a row that an election waits for: one that is in flight, the candidate's, and a voter's. */
const ELECTION_WRITES = 3
/** The part of an election timeout for which a replica yields. A node that is unfit waits for half of one. */
const YIELD_PART = 0.8

export class EagerElection {
  readonly #clock: Clock
  readonly #random: Random
  readonly #raft: Raft
  /** Campaigns are spread over this time, so that two seldom meet. */
  readonly #within: Ms
  readonly #schedule: () => void
  readonly #yields: () => boolean
  readonly #yieldMs: Ms
  /** The time for which campaigns were put off since there was a leader. */
  #yieldedMs: Ms = 0
  /** The next campaign; null: none is planned. */
  #timer: Timer | null = null
  /** The leader whose process died last, or NO_NODE: no election waits for its vote. */
  #dead: NodeId = NO_NODE
  #stopped = false
  readonly #electionTicks: number
  /** Raft's term at the last tick. */
  #term: Term
  /** Ticks of the election that is under way; infinite: there is none. */
  #underWay = Number.POSITIVE_INFINITY
  /** Election timeouts are multiplied by it. Range: 1 to STRETCH_MAX; 1 while there is a leader. */
  #stretch = 1
  /** Ticks of this term in which the term or the vote was not durable yet. */
  #voteTicks = 0

  /** @param yields whether this replica has not caught up, while another voter has */
  constructor(
    ports: { readonly clock: Clock; readonly random: Random; schedule(): void },
    raft: Raft,
    options: Pick<ReplicaOptions, 'campaignWithin' | 'inDoubtAfter' | 'raft'>,
    yields: () => boolean,
  ) {
    this.#clock = ports.clock
    this.#random = ports.random
    this.#schedule = () => ports.schedule()
    this.#raft = raft
    this.#within = options.campaignWithin
    this.#yields = yields
    this.#yieldMs = YIELD_PART * options.inDoubtAfter
    this.#electionTicks = options.raft.electionTicks
    this.#term = raft.term
  }

  /**
   * Passes on one tick to Raft.
   *
   * @param isReluctant this node is not fit to lead
   * @param isVoting    the term or the vote waits for the disk
   * @param isLast      no further tick follows at once
   */
  tick(isReluctant: boolean, isVoting: boolean, isLast = true): void {
    const { term, leader } = this.#raft
    if (leader !== NO_NODE) {
      this.#underWay = Number.POSITIVE_INFINITY
      this.#stretch = 1
    } else if (term === this.#term) {
      this.#underWay += 1
      if (isVoting) this.#voteTicks += 1
    } else {
      // The term before ended without a leader.
      if (Number.isFinite(this.#underWay)) this.#lengthen()
      this.#underWay = 0
      this.#voteTicks = 0
    }
    this.#term = term
    this.#raft.tick(isReluctant || this.#yields(), this.#stretch, isLast)
  }

  #lengthen(): void {
    const forWrites = Math.floor((this.#voteTicks * ELECTION_WRITES) / this.#electionTicks)
    this.#stretch = Math.min(Math.max(this.#stretch * 2, forWrites), STRETCH_MAX)
  }

  /**
   * Campaigns after `delay` and a random time, unless there is a leader by then.
   *
   * @param dead the leader whose process died, if that is the reason
   */
  begin(delay: Ms, dead: NodeId = this.#dead): void {
    this.#dead = dead
    if (this.#timer !== null || this.#stopped) return
    const waitMs = delay + this.#random.below(this.#within)
    this.#timer = this.#clock.after(waitMs, () => {
      this.#timer = null
      if (this.#raft.leader !== NO_NODE) return
      this.#yieldedMs += waitMs
      if (this.#yieldedMs < this.#yieldMs && this.#yields()) {
        this.begin(this.#within)
        return
      }
      // An election that is under way may go on, because a slow disk is no reason to begin another one. The exception
      // is an election that cannot be won any more without the vote of the dead node.
      const isLeft =
        this.#raft.role === 'candidate' || this.#underWay < this.#electionTicks * this.#stretch
      if (!isLeft || this.#raft.isLostWithout(this.#dead)) this.#raft.campaign()
      this.#schedule()
      this.begin(this.#within)
    })
  }

  /** There is a leader. */
  end(): void {
    this.#yieldedMs = 0
    this.#timer?.cancel()
    this.#timer = null
  }

  stop(): void {
    this.#stopped = true
    this.end()
  }
}
