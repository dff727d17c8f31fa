// The wait of a node that was told to stop: it serves on until the cluster can do without it (`node.stop_wait_ms`).
//
// Nodes that are told together must not all pass the same check. So they take turns, as in Lamport's one-bit algorithm
// for mutual exclusion, with the kind of a problem in their status as the bit:
//
//   stopping    The node claims its turn. It stops if the claim has stood until all peers must have heard it, and the
//               cluster can do without it and all other claimants. Of two such nodes, the later has heard the other.
//   stop-waits  The cluster needs the node, or will once the claimants with lower numbers are gone. It holds up nobody.
//
// The claimant with the highest number either stops or withdraws, so claimants cannot wait for each other forever.

import type { Clock, Timer } from '../base/clock.ts'
import { PAUSE_LEVEL } from '../base/level.ts'
import type { Logger } from '../base/log.ts'
import { hasProblem, type NodeStatus } from '../base/node-status.ts'
import type { Ms, NodeId, ShardId } from '../base/types.ts'
import { refusalOf } from '../topology/can-stop.ts'
import type { ClusterView } from '../topology/cluster-view.ts'
import { shardsText } from '../topology/shards-text.ts'
import type { ShardRecord, SlotMap } from '../topology/slot-map.ts'

export type StopWaitPorts = {
  readonly clock: Clock
  readonly logger: Logger
  readonly self: NodeId
  readonly map: () => SlotMap
  readonly view: () => ClusterView
  /** Whether the cluster has formed, lists this node with its data directory, and has given it entries. */
  readonly isMember: () => boolean
  /** The last status of a peer, even if it is down. */
  readonly lastStatusOf: (peer: NodeId) => NodeStatus | undefined
  /** Sends this node's status to its peers without delay. */
  readonly announce: () => void
  /** Longest time between two announcements of a node. */
  readonly announceMs: Ms
  readonly electionMs: Ms
}

/** What a node that was told to stop tells its peers. */
export type StopNotice = { readonly kind: 'stopping' | 'stop-waits'; readonly text: string }

const LOOKS_PER_ANNOUNCEMENT = 5
/**
 * A claim stands for longer than the two announcements after which a peer is late, and counts as gone. Looks are
 * counted instead of time, since a node whose event loop stalls neither tells nor hears anything.
 */
const CLAIM_LOOKS = 2 * LOOKS_PER_ANNOUNCEMENT + 2
/** A shard without a leader, or a silent node, is given up after this time. An election takes far less. */
const OUTAGE_MS_MIN: Ms = 15_000
const OUTAGE_ELECTIONS = 5
/** Below cluster version 10 nodes exchange no status, so they cannot learn that all of them are to stop. */
const UNHEARD_MS_MAX: Ms = 300_000
const LOG_EVERY_MS: Ms = 60_000

export class StopWait {
  readonly #ports: StopWaitPorts
  readonly #outageMs: Ms
  readonly #leaderlessSince = new Map<ShardId, Ms>()
  #notice: StopNotice | null = null
  #timer: Timer | null = null
  /** Looks in a row at which this node has claimed its turn. */
  #claimLooks = 0
  #loggedAt: Ms = -Infinity

  constructor(ports: StopWaitPorts) {
    this.#ports = ports
    this.#outageMs = Math.max(OUTAGE_MS_MIN, OUTAGE_ELECTIONS * ports.electionMs)
  }

  /** Null: this node was not told to stop. */
  get notice(): StopNotice | null {
    return this.#notice
  }

  /** Calls `done` when this node should begin its stop, after `limitMs` at the latest. Further calls do nothing. */
  begin(limitMs: Ms, done: () => void): void {
    if (this.#notice !== null) return
    const { clock, logger, map, announceMs } = this.#ports
    const since = clock.monotonic()
    const look = (): void => {
      const { epoch, level } = map()
      const isUnheard = epoch > 0 && level < PAUSE_LEVEL
      const waitedMs = Math.round(clock.monotonic() - since)
      const leftMs = (isUnheard ? Math.min(limitMs, UNHEARD_MS_MAX) : limitMs) - waitedMs
      if (leftMs <= 0) {
        logger.warn({ waitedMs }, 'the time is up: this node stops although it may be needed')
      } else if (!this.#mayStop(leftMs)) {
        this.#timer = clock.after(Math.min(announceMs / LOOKS_PER_ANNOUNCEMENT, leftMs), look)
        return
      }
      this.#claim()
      done()
    }
    look()
  }

  /** The node stops, whether or not its wait is over. Peers that wait must count it as gone. */
  end(): void {
    this.#timer?.cancel()
    if (this.#notice !== null) this.#claim()
  }

  #mayStop(leftMs: Ms): boolean {
    const { self, isMember } = this.#ports
    const map = this.#ports.map()
    if (!isMember() || map.nodes.get(self)?.state === 'joining') return true
    const view = this.#ports.view()
    const shards = this.#areAllTold(map, view) ? [] : this.#protectable(map, view)
    const claimants = [...(view.statuses ?? [])]
      .filter(([node, status]) => node !== self && hasProblem(status, 'stopping'))
      .map(([node]) => node)
    const earlier = claimants.filter(node => node < self)
    const need = this.#need(shards, view, earlier)
    if (need !== null) {
      this.#withdraw(need, leftMs)
      return false
    }
    this.#claim()
    this.#claimLooks += 1
    // A later claimant may have decided before it heard of this one.
    return this.#claimLooks > CLAIM_LOOKS && this.#need(shards, view, claimants) === null
  }

  /** Whether the whole cluster is being stopped. A peer that has only just fallen silent may be back in a moment. */
  #areAllTold(map: SlotMap, { silent }: ClusterView): boolean {
    const { self, lastStatusOf } = this.#ports
    const isTold = (status: NodeStatus | undefined): boolean =>
      hasProblem(status, 'stopping') || hasProblem(status, 'stop-waits')
    return (
      map.epoch > 0 &&
      [...map.nodes.keys()].every(
        node =>
          node === self || isTold(lastStatusOf(node)) || (silent.get(node) ?? 0) >= this.#outageMs,
      )
    )
  }

  /** The shards for which a wait can keep a majority. */
  #protectable(map: SlotMap, view: ClusterView): readonly ShardRecord[] {
    const now = this.#ports.clock.monotonic()
    return map.allShards().filter(shard => {
      // A node that has yet to get the map can judge no shard.
      const hasLeader = map.epoch > 0 && view.shards.has(shard.id)
      const since = hasLeader ? now : (this.#leaderlessSince.get(shard.id) ?? now)
      if (hasLeader) this.#leaderlessSince.delete(shard.id)
      else this.#leaderlessSince.set(shard.id, since)
      return now - since < this.#outageMs && (map.epoch === 0 || canSpareVoter(shard))
    })
  }

  /**
   * Why the cluster needs this node, with the shards that have the same reason in one sentence. Null: it does not.
   *
   * @param leaving peers that count as gone, beside those whose claims might not have arrived
   */
  #need(
    shards: readonly ShardRecord[],
    view: ClusterView,
    leaving: readonly NodeId[],
  ): string | null {
    const gone = [...leaving, ...(view.late ?? [])].map(node => [node, 0] as const)
    const without = { ...view, silent: new Map([...gone, ...view.silent]) }
    const reasonOf = (shard: ShardRecord, subject: string): string | null =>
      refusalOf(shard, without, this.#ports.self, subject)
    const needy = shards.filter(shard => reasonOf(shard, '') !== null)
    const sentences = [...Map.groupBy(needy, shard => reasonOf(shard, '')).values()].map(alike => {
      const [first] = alike as [ShardRecord]
      const subject = shardsText(alike.map(({ id }) => id))
      return view.shards.has(first.id)
        ? reasonOf(first, subject)
        : `no leader is known for ${subject}`
    })
    return needy.length === 0 ? null : sentences.join(', and ')
  }

  #claim(): void {
    this.#tell({ kind: 'stopping', text: `n${this.#ports.self} is stopping` })
  }

  #withdraw(need: string, leftMs: Ms): void {
    const { clock, logger, self } = this.#ports
    const text = `n${self} was told to stop and waits, because ${need}`
    this.#claimLooks = 0
    this.#tell({ kind: 'stop-waits', text })
    const now = clock.monotonic()
    if (now - this.#loggedAt < LOG_EVERY_MS) return
    this.#loggedAt = now
    logger.warn({ leftMs: Math.round(leftMs) }, text)
  }

  #tell(notice: StopNotice): void {
    const isNews = notice.kind !== this.#notice?.kind
    this.#notice = notice
    if (isNews) this.#ports.announce()
  }
}

/** One or two voters are all needed however long a node waits, unless a third is on its way. */
function canSpareVoter({ voters, change }: ShardRecord): boolean {
  return voters.length + (change?.add && !change.remove ? 1 : 0) > 2
}
