// Hands leaderships of this node to others: all of them when it stops, and those that a fitter node can
// take when its own condition is bad.
//
// The transfer ends with a Raft message that needs no disk write here. So it also works for a leader whose
// disk hangs: entries go to the followers in parallel with its own write.

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import { nodeOf, type ReplicaId } from '../../base/replica-id.ts'
import { type Index, type Ms, NO_NODE, type NodeId, type ShardId } from '../../base/types.ts'
import { CONDITIONS, type Conditions } from '../../replica/conditions.ts'
import type { HandoverReason } from '../../replica/takeover.ts'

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
    status(): {
      /** The target of the current transfer, or NO_NODE. */
      readonly transferee: ReplicaId
      readonly progress: ReadonlyMap<ReplicaId, Follower>
    }
  }
  transferLeader(to: NodeId, reason: HandoverReason): void
}

export type HandoverPorts = {
  readonly clock: Clock
  readonly logger: Logger
  readonly self: NodeId
  readonly replicas: () => Iterable<Leading>
  readonly isUp: (peer: NodeId) => boolean
  /** Whether the state of `peer` lets it lead. */
  readonly mayLead: (peer: NodeId) => boolean
  /** False: a change removes its replica, which would hand the shard back at once. */
  readonly stays: (shard: ShardId, peer: NodeId) => boolean
  readonly conditions: Pick<Conditions, 'own' | 'ownRank' | 'rankOf'>
  /** After this time an attempt has failed, and another successor is tried. */
  readonly transferTimeoutMs: Ms
}

/** Each failed attempt doubles the pause, up to `patience` times this, because a shard refuses writes meanwhile. */
const PAUSE_MAX = 32
/** How long a stopping node waits for others to take its leaderships. */
const STOP_MS: Ms = 2_000
const STOP_LOOK_MS: Ms = 20
const SLOW = CONDITIONS.indexOf('slow')
/** Rank of a peer that has told nothing yet. */
const UNKNOWN = CONDITIONS.length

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
    const { conditions, replicas, clock, logger, transferTimeoutMs: patience, stays } = this.#ports
    if (conditions.own === 'fit') {
      if (this.#tried.size > 0) this.#tried.clear()
      return
    }
    const now = clock.monotonic()
    const shards: ShardId[] = []
    for (const replica of replicas()) {
      if (!replica.isLeader) {
        this.#tried.delete(replica.shard)
        continue
      }
      const tried = this.#tried.get(replica.shard)
      if (tried !== undefined && now - tried.at < tried.pause) continue
      if (!this.#isElectable(replica)) continue
      const fitter = this.#successors(replica, conditions.ownRank - 1)
      const others = fitter.filter(peer => stays(replica.shard, peer))
      const successor = others.find(peer => peer !== tried?.successor) ?? others[0]
      if (successor === undefined) continue
      const pause = tried === undefined ? patience : Math.min(tried.pause * 2, patience * PAUSE_MAX)
      this.#tried.set(replica.shard, { successor, at: now, pause })
      shards.push(replica.shard)
      replica.transferLeader(successor, 'unfit')
    }
    if (shards.length === 0) return
    const fields = { condition: conditions.own, shards: shards.join() }
    logger.warn(fields, 'this node hands its shards to nodes that are eligible to lead')
  }

  /**
   * Whether a majority can vote soon. Each vote needs a write to the log. If most disks are slow, an election
   * takes longer than a candidate waits, and the shard would have no leader at all.
   */
  #isElectable(replica: Leading): boolean {
    const { self, isUp, conditions } = this.#ports
    let voters = 1
    let ready = conditions.own === 'slow' ? 0 : 1
    for (const [id, { learner, recentActive }] of replica.raft.status().progress) {
      const peer = nodeOf(id)
      if (peer === self || learner) continue
      voters += 1
      const rank = conditions.rankOf(peer)
      if (isUp(peer) && recentActive && rank !== SLOW && rank !== UNKNOWN) ready += 1
    }
    return ready > voters / 2
  }

  /** Whether this node leads a shard that another node could lead. */
  get isOpen(): boolean {
    for (const replica of this.#ports.replicas())
      if (replica.isLeader && this.#successors(replica).length > 0) return true
    return false
  }

  /**
   * Hands over all shards, because this node stops.
   *
   * @param isBusy whether proposals are still open here
   * @param done called when all is handed over and nothing is open, at the latest after STOP_MS
   */
  stop(isBusy: () => boolean, done: () => void): void {
    const { clock, replicas, transferTimeoutMs: patience } = this.#ports
    const since = clock.monotonic()
    const led = [...replicas()].filter(({ isLeader }) => isLeader)
    const look = (): void => {
      this.handOverAll()
      const waited = clock.monotonic() - since
      // Blocked commands and subscribers can be redirected only once the next leader is known.
      const isElecting = waited < patience && led.some(({ leader }) => leader === NO_NODE)
      if ((this.isOpen || isElecting || isBusy()) && waited < STOP_MS)
        clock.after(STOP_LOOK_MS, look)
      else done()
    }
    look()
  }

  /** Hands over every shard that another node can lead. Idempotent. */
  handOverAll(): void {
    for (const replica of this.#ports.replicas()) {
      if (!replica.isLeader) continue
      // A second successor would compete with the first one.
      const { transferee } = replica.raft.status()
      if (transferee !== NO_NODE && this.#ports.isUp(nodeOf(transferee))) continue
      const successor = this.#successors(replica)[0]
      if (successor !== undefined) replica.transferLeader(successor, 'stop')
    }
  }

  /**
   * Reachable voters in order of preference: those whose replicas answer, then the fittest, then active nodes, then
   * those with the longest log.
   *
   * @param rankMax if given, only voters that are at least this fit and whose replicas answer
   */
  #successors(replica: Leading, rankMax: number | null = null): readonly NodeId[] {
    const { self, isUp, conditions, mayLead } = this.#ports
    const successors: (Follower & { readonly peer: NodeId; readonly rank: number })[] = []
    for (const [id, follower] of replica.raft.status().progress) {
      const peer = nodeOf(id)
      if (peer === self || follower.learner || !isUp(peer)) continue
      const rank = conditions.rankOf(peer)
      // A damaged replica does not answer, although its node may be fit.
      if (rankMax !== null && (rank > rankMax || !follower.recentActive)) continue
      successors.push({ peer, rank, ...follower })
    }
    const byOrder = (a: (typeof successors)[0], b: (typeof successors)[0]): number =>
      Number(b.recentActive) - Number(a.recentActive) ||
      a.rank - b.rank ||
      Number(mayLead(b.peer)) - Number(mayLead(a.peer)) ||
      b.match - a.match
    return successors.sort(byOrder).map(({ peer }) => peer)
  }
}
