// Hands leaderships of this node to others: all of them when it stops, and those that a fitter node can
// take when its own condition is bad or it is replaying their logs.
//
// The transfer ends with a Raft message that needs no disk write here. So it also works for a leader whose
// disk hangs: entries go to the followers in parallel with its own write.

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import { nodeOf, type ReplicaId } from '../../base/replica-id.ts'
import { type Index, type Ms, NO_NODE, type NodeId, type ShardId } from '../../base/types.ts'
import { CONDITIONS, type Conditions, REPLAYING, UNKNOWN } from '../../replica/conditions.ts'
import type { HandoverReason } from '../../replica/takeover.ts'
import { stays } from '../../topology/map-queries.ts'
import type { SlotMap } from '../../topology/slot-map.ts'
import type { CatchUp } from '../catch-up.ts'
import { successorsOf } from './successor.ts'

type Follower = {
  readonly learner: boolean
  readonly match: Index
  /** Whether its replica answered within the last election timeout. */
  readonly recentActive: boolean
}

/** The part of a replica that a handover needs. */
export interface Leading {
  readonly shard: ShardId
  readonly isLeader: boolean
  /** NO_NODE: none is known. */
  readonly leader: NodeId
  readonly raft: {
    hears(id: ReplicaId): boolean
    status(): {
      /** The target of the current transfer, or NO_NODE. */
      readonly transferee: ReplicaId
      readonly progress: ReadonlyMap<ReplicaId, Follower>
    }
  }
  transferLeader(to: NodeId, reason: HandoverReason): void
  stepDown(): void
}

export type HandoverPorts = {
  readonly clock: Clock
  readonly logger: Logger
  readonly self: NodeId
  readonly replicas: () => Iterable<Leading>
  readonly isUp: (peer: NodeId) => boolean
  readonly map: () => SlotMap
  readonly conditions: Pick<Conditions, 'own' | 'ownRank' | 'rankOf'>
  readonly catchUp: Pick<CatchUp, 'behind' | 'isReplaying'>
  /** After this time an attempt has failed, and another successor is tried. */
  readonly transferTimeoutMs: Ms
}

/** Each failed attempt doubles the pause, up to so many transfer timeouts: a shard refuses writes meanwhile. */
const PAUSE_MAX = 32
/** How long a stopping node waits for others to take its leaderships. */
const STOP_MS: Ms = 2_000
const STOP_POLL_MS: Ms = 20
const SLOW = CONDITIONS.indexOf('slow')
const STUCK = CONDITIONS.indexOf('stuck')

export class Handover {
  readonly #ports: HandoverPorts
  /** The last attempt for each shard while this node is not fit. */
  readonly #tried = new Map<
    ShardId,
    { readonly successor: NodeId; readonly at: Ms; readonly pause: Ms }
  >()

  constructor(ports: HandoverPorts) {
    this.#ports = ports
  }

  /** If this node is not fit, hands over the shards that fitter nodes can lead. Runs every turn. */
  reconcile(): void {
    const { conditions, catchUp, replicas, clock, logger, transferTimeoutMs } = this.#ports
    if (conditions.own === 'fit' && catchUp.behind.length === 0) {
      if (this.#tried.size > 0) this.#tried.clear()
      return
    }
    const now = clock.monotonic()
    const shards: ShardId[] = []
    for (const replica of replicas()) {
      if (!replica.isLeader || this.#ownRankIn(replica) === 0) {
        this.#tried.delete(replica.shard)
        continue
      }
      const tried = this.#tried.get(replica.shard)
      if (tried !== undefined && now - tried.at < tried.pause) continue
      if (!this.#isElectable(replica)) continue
      const ranked = successorsOf(this.#ports, replica, this.#fitterVoters(replica))
      const successor = ranked.find(peer => peer !== tried?.successor) ?? ranked[0]
      if (successor === undefined) continue
      const pause =
        tried === undefined
          ? transferTimeoutMs
          : Math.min(tried.pause * 2, transferTimeoutMs * PAUSE_MAX)
      this.#tried.set(replica.shard, { successor, at: now, pause })
      shards.push(replica.shard)
      if (tried !== undefined && this.#delaysTransfer(replica, ranked)) replica.stepDown()
      else replica.transferLeader(successor, 'unfit')
    }
    if (shards.length === 0) return
    const condition = conditions.own === 'fit' ? 'replaying' : conditions.own
    const fields = { condition, shards: shards.join() }
    logger.warn(fields, 'this node hands its shards to nodes that are eligible to lead')
  }

  #ownRankIn({ shard }: Leading): number {
    const { conditions, catchUp } = this.#ports
    return Math.max(conditions.ownRank, catchUp.isReplaying(shard) ? REPLAYING : 0)
  }

  /** Whether a transfer would wait for this node's sick disk, which has entries that the successors lack. */
  #delaysTransfer(replica: Leading, successors: readonly NodeId[]): boolean {
    const { self, conditions } = this.#ports
    if (conditions.own !== 'slow') return conditions.own === 'stuck'
    const { progress } = replica.raft.status()
    const matches = new Map([...progress].map(([id, { match }]) => [nodeOf(id), match]))
    return successors.every(peer => (matches.get(peer) ?? 0) < (matches.get(self) ?? 0))
  }

  /**
   * Whether a majority can vote soon. Each vote needs a write to the log. If most disks are slow, an election
   * takes longer than a candidate waits, and the shard would have no leader at all. A leader that is stuck or replays
   * is no better than none, so it counts on slow disks too.
   */
  #isElectable(replica: Leading): boolean {
    const { self, isUp, conditions } = this.#ports
    let voters = 1
    const isUseless = conditions.own === 'stuck' || this.#ownRankIn(replica) === REPLAYING
    const votesSoon = (rank: number): boolean =>
      rank === SLOW ? isUseless : rank !== STUCK && rank !== UNKNOWN
    let ready = votesSoon(conditions.ownRank) ? 1 : 0
    for (const [id, { learner, recentActive }] of replica.raft.status().progress) {
      const peer = nodeOf(id)
      if (peer === self || learner) continue
      voters += 1
      if (isUp(peer) && recentActive && votesSoon(conditions.rankOf(peer))) ready += 1
    }
    return ready > voters / 2
  }

  /** Whether this node leads a shard that another node could lead. */
  get isOpen(): boolean {
    for (const replica of this.#ports.replicas())
      if (replica.isLeader && this.#reachableVoters(replica).length > 0) return true
    return false
  }

  /**
   * Hands over all shards, because this node stops.
   *
   * @param isBusy whether proposals are still open here
   * @param done called when all is handed over and nothing is open, at the latest after STOP_MS
   */
  stop(isBusy: () => boolean, done: () => void): void {
    const { clock, replicas, transferTimeoutMs } = this.#ports
    const since = clock.monotonic()
    const led = [...replicas()].filter(({ isLeader }) => isLeader)
    const poll = (): void => {
      this.handOverAll()
      const waited = clock.monotonic() - since
      // Blocked commands and subscribers can be redirected only once the next leader is known.
      const isElecting = waited < transferTimeoutMs && led.some(({ leader }) => leader === NO_NODE)
      if ((this.isOpen || isElecting || isBusy()) && waited < STOP_MS)
        clock.after(STOP_POLL_MS, poll)
      else done()
    }
    poll()
  }

  /** Hands over every shard that another node can lead. Idempotent. */
  handOverAll(): void {
    for (const replica of this.#ports.replicas()) {
      if (!replica.isLeader) continue
      // A second successor would compete with the first one.
      const { transferee } = replica.raft.status()
      if (transferee !== NO_NODE && this.#ports.isUp(nodeOf(transferee))) continue
      // There is time for two attempts at most, so none goes to a voter that may have just hung.
      const recent = this.#reachableVoters(replica, true)
      const eligible = recent.length > 0 ? recent : this.#reachableVoters(replica)
      const [successor] = successorsOf(this.#ports, replica, eligible)
      if (successor !== undefined) replica.transferLeader(successor, 'stop')
    }
  }

  /** Voters that are fitter than this node. One that is being removed would hand the shard back at once. */
  #fitterVoters(replica: Leading): readonly NodeId[] {
    const { conditions, map } = this.#ports
    const own = this.#ownRankIn(replica)
    return this.#reachableVoters(replica, true).filter(
      peer => conditions.rankOf(peer) < own && stays(map(), replica.shard, peer),
    )
  }

  /**
   * The voters that could lead next. One that has not caught up is left out while a better one answers.
   *
   * @param mustBeRecent leaves out those that have not answered since the last quorum check
   */
  #reachableVoters(replica: Leading, mustBeRecent = false): readonly NodeId[] {
    const { self, isUp, conditions } = this.#ports
    const { raft } = replica
    const voters = [...raft.status().progress].filter(
      ([id, { learner }]) => !learner && nodeOf(id) !== self && isUp(nodeOf(id)),
    )
    const hasBetter = voters.some(
      ([id]) => raft.hears(id) && conditions.rankOf(nodeOf(id)) < REPLAYING,
    )
    return voters
      .filter(([, { recentActive }]) => recentActive || !mustBeRecent)
      .map(([id]) => nodeOf(id))
      .filter(peer => !hasBetter || conditions.rankOf(peer) !== REPLAYING)
  }
}
