// The leader of a cluster without slots, as far as this node may tell clients.
//
// A node that was paused or cut off takes itself for the leader until it hears otherwise. So it names itself only after
// a majority has confirmed it, by the same round that a read takes.

import type { Timer } from '../../base/clock.ts'
import { type Ms, NO_NODE, type NodeId } from '../../base/types.ts'
import { OK } from '../../machine/replies/reply.ts'
import type { Address, NodeRecord, ShardRecord } from '../../topology/slot-map.ts'
import type { BrokerPorts, Directory } from '../ports.ts'

/** How long a leader waits for a majority. */
const CONFIRM_MS: Ms = 1_000
/** How long it then waits for its log to be applied. During a long script it is the leader all the same. */
const APPLY_MS: Ms = 100
/** How long clients wait for an election. This node may be cut off, and another one may know the leader. */
const ELECTION_MS: Ms = 1_000

type Ports = Pick<BrokerPorts, 'clock' | 'self' | 'directory' | 'shard'>

export class LeaderView {
  readonly #ports: Ports
  /** The leader as of the last `refresh`. */
  #seen: NodeId = NO_NODE
  /** Monotonic. */
  #changedAt: Ms
  /** Callbacks that wait for the end of an election. */
  #waiting: (() => void)[] = []
  #timer: Timer | null = null

  constructor(ports: Ports) {
    this.#ports = ports
    this.#changedAt = ports.clock.monotonic()
  }

  /** The one shard. Undefined: the cluster is not founded yet. */
  get shard(): ShardRecord | undefined {
    return this.#ports.directory.map().shards.values().next().value
  }

  /** The leader, not confirmed by a majority. NO_NODE: none is known. */
  get leader(): NodeId {
    const { directory, self, shard } = this.#ports
    const id = this.shard?.id
    if (id === undefined) return NO_NODE
    const leader = directory.leaderOf(id)
    return leader !== self || shard(id)?.replica.isLeader === true ? leader : NO_NODE
  }

  /** Whether no leader is known, and that began so lately that one will probably come. */
  get isElecting(): boolean {
    return this.leader === NO_NODE && this.#electionLeft > 0
  }

  get #electionLeft(): Ms {
    if (this.#seen !== NO_NODE) return ELECTION_MS
    return this.#changedAt + ELECTION_MS - this.#ports.clock.monotonic()
  }

  /** The nodes with a vote in the shard, without `leader`. @param directory gives their addresses */
  followersOf(leader: NodeId, directory: Directory = this.#ports.directory): readonly NodeRecord[] {
    const { nodes } = directory.map()
    const voters = (this.shard?.voters ?? []).filter(id => id !== leader)
    return voters.sort((a, b) => a - b).flatMap(id => nodes.get(id) ?? [])
  }

  /** Where a node answers Sentinel clients: at its port for them if one is known, or else at its data port. */
  sentinelAddressOf({ id, resp }: NodeRecord, directory: Directory): Address {
    return { host: resp.host, port: directory.sentinelPortOf?.(id) ?? resp.port }
  }

  /** Runs at the end of every turn. @returns whether the leader has changed */
  refresh(): boolean {
    const { leader } = this
    if (leader === this.#seen) return false
    this.#seen = leader
    this.#changedAt = this.#ports.clock.monotonic()
    if (leader !== NO_NODE) this.#release()
    return true
  }

  /** Calls `done` once, perhaps within this call, with the leader. It gets this node only if a majority agrees. */
  confirm(done: (leader: NodeId) => void): void {
    const { clock, self, shard } = this.#ports
    const { leader } = this
    const replica = this.shard && shard(this.shard.id)?.replica
    if (leader !== self || replica === undefined) {
      done(leader)
      return
    }
    const requester = { closed: false, answer: () => end(true), fail: () => end(false) }
    let timer = clock.after(CONFIRM_MS, () => end(false))
    const end = (isConfirmed: boolean): void => {
      if (requester.closed) return
      requester.closed = true
      timer.cancel()
      done(isConfirmed || this.leader !== self ? this.leader : NO_NODE)
    }
    const confirmed = (): void => {
      timer.cancel()
      timer = clock.after(APPLY_MS, () => end(true))
    }
    if (replica.requests.read(requester, 0, { run: () => OK, confirmed }, false) !== null)
      end(false)
  }

  /** Calls `done` when an election that is under way has ended or has taken too long, or else within this call. */
  afterElection(done: () => void): void {
    if (!this.isElecting) {
      done()
      return
    }
    this.#waiting.push(done)
    this.#timer ??= this.#ports.clock.after(this.#electionLeft, () => this.#release())
  }

  #release(): void {
    this.#timer?.cancel()
    this.#timer = null
    for (const done of this.#waiting.splice(0)) done()
  }
}
