// Moves leadership back to each shard's home, after failures have moved it away.
//
// Each node checks only the shards that it leads. If a shard's first voter is another node whose link
// has been up for a while and whose log is up to date, that node gets the leadership. Only one shard
// moves at a time, because writes are refused for a round trip.
//
// A node in maintenance, or one that drains, gets no leadership. It hands all of its own to active voters.

import type { Clock } from '../../base/clock.ts'
import type { Ms, NodeId, ShardId } from '../../base/types.ts'
import type { Conditions } from '../../replica/conditions.ts'
import type { HandoverReason, Takeover } from '../../replica/takeover.ts'
import { homeOf, mayLead, plannedVoters } from '../../topology/map-queries.ts'
import type { ShardRecord, SlotMap } from '../../topology/slot-map.ts'
import { type RankingLeader, successorsOf } from './successor.ts'

/** A replica as the balancer sees it. */
export interface Led extends RankingLeader {
  readonly isLeader: boolean
  readonly takeover: Pick<Takeover, 'leadsSince' | 'isAfterStop'>
  /** Number of entries that `peer` is behind, or null when it is not replicating normally. */
  lagOf(peer: NodeId): number | null
  transferLeader(to: NodeId, reason: HandoverReason): void
}

export type BalancerPorts = {
  readonly clock: Clock
  readonly self: NodeId
  readonly map: () => SlotMap
  readonly replica: (shard: ShardId) => Led | undefined
  /** Whether the link to `peer` is up. */
  readonly isUp: (peer: NodeId) => boolean
  readonly conditions: Pick<Conditions, 'isWelcome' | 'rankOf'>
  /** Only an operator moves a leader. Without slots a move spreads no load, and closes all connections. */
  readonly isSteady?: boolean
}

const EVERY_MS: Ms = 1_000
/** How long the link must have been up: a node that just came back catches up and warms up first. */
const STEADY_MS: Ms = 3_000
/** Entries that the next leader may be behind. The transfer waits until it has them. */
const LAG_MAX = 64

export class Balancer {
  readonly #ports: BalancerPorts
  /** When the link to a peer was first seen up, in monotonic ms. Peers whose link is down are absent. */
  readonly #upSince = new Map<NodeId, Ms>()
  /** When the shards are checked next. Monotonic. */
  #dueAt: Ms
  #stopped = false

  constructor(ports: BalancerPorts) {
    this.#ports = ports
    this.#dueAt = ports.clock.monotonic() + EVERY_MS
  }

  /** Runs at the end of every turn, because a peer may restart within a second. A timer would wake an idle node. */
  reconcile(): void {
    for (const peer of this.#upSince.keys()) if (!this.#ports.isUp(peer)) this.#upSince.delete(peer)
    const now = this.#ports.clock.monotonic()
    if (this.#stopped || now < this.#dueAt) return
    this.#dueAt = now + EVERY_MS
    this.#balance()
  }

  stop(): void {
    this.#stopped = true
  }

  #balance(): void {
    const { self, replica } = this.#ports
    const map = this.#ports.map()
    for (const node of map.nodes.keys()) this.#upFor(node)
    if (!mayLead(map, self)) {
      for (const shard of map.allShards()) this.#giveAway(shard)
      return
    }
    for (const shard of map.shards.values()) {
      const led = replica(shard.id)
      if (led?.isLeader !== true || !this.#canTake(shard, led, homeOf(shard))) continue
      // A shard also returns to a home that an operator chose long ago.
      const isOrdered = shard.isPinned && shard.changedAt >= led.takeover.leadsSince
      if (this.#ports.isSteady === true && !isOrdered) continue
      led.transferLeader(homeOf(shard), isOrdered ? 'operator' : 'balance')
      return
    }
  }

  #giveAway(shard: ShardRecord): void {
    const led = this.#ports.replica(shard.id)
    if (led?.isLeader !== true) return
    const eligible = shard.voters.filter(node => this.#canTake(shard, led, node))
    const [successor] = successorsOf(this.#ports, led, eligible)
    if (successor !== undefined) led.transferLeader(successor, 'node-state')
  }

  #canTake(shard: ShardRecord, led: Led, node: NodeId): boolean {
    const { self, map, conditions, clock } = this.#ports
    const { isAfterStop, leadsSince } = led.takeover
    // A node that stops keeps its links while it hands over its other shards, and must not get this one back.
    if (isAfterStop && Math.abs(clock.now() - leadsSince) < STEADY_MS) return false
    if (node === self || !mayLead(map(), node) || !plannedVoters(shard).includes(node)) return false
    const up = this.#upFor(node)
    const lag = led.lagOf(node)
    if (up === null || up < STEADY_MS || lag === null || lag > LAG_MAX) return false
    return conditions.isWelcome(node)
  }

  /** How long the link to `peer` has been seen up, or null when it is down. */
  #upFor(peer: NodeId): Ms | null {
    if (!this.#ports.isUp(peer)) {
      this.#upSince.delete(peer)
      return null
    }
    const now = this.#ports.clock.monotonic()
    const since = this.#upSince.get(peer) ?? now
    this.#upSince.set(peer, since)
    return now - since
  }
}
