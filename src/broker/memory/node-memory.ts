// Whether this node, or a node that follows it, has no memory left for data.
//
// A follower cannot refuse committed entries. So a node whose memory is full tells its peers, and the leaders
// of the shards that it follows refuse commands that add data. It marks the `NodeInfo` that it sends to its peers
// (control/reconciler.ts), and sends it again when that changes.

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms, NodeId, ShardId } from '../../base/types.ts'
import type { Machine } from '../../machine/machine.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import { FullMemoryLog } from './full-memory-log.ts'
import { IdleCollection, type ShardReplicas } from './idle-collection.ts'
import { keyReview, type ShardMachines } from './key-review.ts'
import { MemoryGrants } from './memory-grants.ts'
import { MemoryLimit } from './memory-limit.ts'
import { MemoryRelease } from './memory-release.ts'
import { reachedText } from './nearest-limit.ts'

/** The mark after the node's info. Older versions ignore marked info, and later get it again without the mark. */
const FULL_WORD = Buffer.from(' full')

/** An older message may still arrive over a connection that has broken, so a change is repeated after these times. */
const REPEATS_MS = [1_000, 2_000, 4_000, 8_000, 16_000, 32_000]

/** `info` with the mark of a full memory. */
export function markFull(info: Uint8Array): Buffer {
  return Buffer.concat([info, FULL_WORD])
}

export type NodeMemoryPorts = {
  readonly clock: Clock
  readonly process: ProcessPort
  readonly logger: Logger
}

export type MemoryPeers = {
  votersOf(shard: ShardId): readonly NodeId[]
  isUp(peer: NodeId): boolean
  /** Whether this node writes a snapshot. Until it ends, entries that move take memory twice. */
  isTakingSnapshot?(): boolean
  /** Sends `info` to all peers, now and whenever a link comes up. */
  send(info: Uint8Array): void
}

export class NodeMemory {
  readonly #clock: Clock
  readonly #grants: MemoryGrants
  #info: Uint8Array
  readonly #cluster: MemoryPeers
  readonly #limit: MemoryLimit
  readonly #reviewKeys: (shards: ShardMachines) => void
  readonly #idleCollection: IdleCollection
  readonly #log: FullMemoryLog
  readonly #release: MemoryRelease
  /** Peers whose memory is full. */
  readonly #fullPeers = new Set<NodeId>()
  /** When the last change is to be told again. Monotonic. */
  #repeats: Ms[] = []

  /** @param info this node's `NodeInfo`, as it is sent to peers */
  constructor(
    { clock, process, logger }: NodeMemoryPorts,
    settings: RuntimeSettings,
    info: Uint8Array,
    cluster: MemoryPeers,
  ) {
    this.#clock = clock
    this.#info = info
    this.#cluster = cluster
    this.#reviewKeys = keyReview({ clock, process }, settings)
    this.#idleCollection = new IdleCollection({ clock, process })
    this.#release = new MemoryRelease({ clock, process })
    this.#grants = new MemoryGrants({ clock, process, logger }, settings, {
      usedBytes: () => this.#limit.usedBytes,
      isFull: shard => this.isFull(shard),
      isAnyFull: () => this.#limit.full || [...this.#fullPeers].some(peer => cluster.isUp(peer)),
      isFlooded: () =>
        this.#limit.isFlooded || (cluster.isTakingSnapshot?.() === true && this.#limit.isFarOver),
      voterCount: shard => cluster.votersOf(shard).length,
    })
    this.#log = new FullMemoryLog(clock, logger)
    this.#limit = new MemoryLimit(clock, process, settings, full => {
      this.#repeats = REPEATS_MS.map(ms => clock.monotonic() + ms)
      this.#send(full)
    })
    this.#send(this.#limit.full)
  }

  /** See `MemoryLimit.freeBytes`. */
  get freeBytes(): number {
    return this.#limit.freeBytes
  }

  /** See `MemoryLimit`. Peers only tell that they are full, so a leader that is nearly full stands for them. */
  get forRestores(): Pick<MemoryLimit, 'restoreBytes' | 'stretches'> {
    return this.#limit
  }

  /** See `MemoryLimit.usedShare`. */
  get usedShare(): number {
    return this.#limit.usedShare
  }

  /** See `MemoryLimit.expect`. @returns as `MemoryLimit.isFlooded` */
  expect(bytes: number): boolean {
    this.#limit.expect(bytes)
    return this.#limit.isFlooded
  }

  /** Lets the machine of `shard` know how much it may add. */
  bound(machine: Machine, shard: ShardId, isDiskFull: () => boolean): void {
    machine.isFull = () => this.isFull(shard) || isDiskFull()
    machine.grants = this.#grants.of(shard)
    machine.keyspace.shared.growth.tally = this.#grants.tally
  }

  /** Runs at the end of every turn. */
  check(shards: ShardMachines & ShardReplicas): void {
    this.#idleCollection.collectIfIdle(shards)
    this.#release.releaseIfDue()
    this.#reviewKeys(shards)
    this.#limit.checkIfDue()
    this.#repeatIfDue()
    this.#log.note(this.#limit.reached)
    this.#grants.tally.spareBytes = this.#limit.spareBytes
    this.#grants.handleRefusals()
  }

  /** Whether a node that holds `shard` is full. Null: only this node is checked. */
  isFull(shard: ShardId | null): boolean {
    return this.#limit.full || this.fullPeer(shard) !== null
  }

  /** Another node that holds `shard` and is full, or null. */
  fullPeer(shard: ShardId | null): NodeId | null {
    if (shard === null || this.#fullPeers.size === 0) return null
    const voters = this.#cluster.votersOf(shard)
    return voters.find(node => this.#fullPeers.has(node) && this.#cluster.isUp(node)) ?? null
  }

  /** Which limit this node has reached, for OOM replies and `ctl health`. Null: it is not full. */
  get cause(): string | null {
    const { reached } = this.#limit
    return reached === null ? null : reachedText(reached)
  }

  isPeerFull(peer: NodeId): boolean {
    return this.#fullPeers.has(peer)
  }

  /** Handles the `NodeInfo` that a peer sent. @returns it without the mark of a full memory */
  receive(from: NodeId, bytes: Uint8Array): Uint8Array {
    const info = bytes.subarray(0, Math.max(0, bytes.length - FULL_WORD.length))
    if (!FULL_WORD.equals(bytes.subarray(info.length))) {
      this.#fullPeers.delete(from)
      return bytes
    }
    this.#fullPeers.add(from)
    return info
  }

  /** Sends `info` from now on. */
  replaceInfo(info: Uint8Array): void {
    this.#info = info
    this.#send(this.#limit.full)
  }

  #repeatIfDue(): void {
    const [dueAt] = this.#repeats
    if (dueAt === undefined || this.#clock.monotonic() < dueAt) return
    this.#repeats.shift()
    this.#send(this.#limit.full)
  }

  #send(full: boolean): void {
    this.#cluster.send(full ? markFull(this.#info) : this.#info)
  }
}
