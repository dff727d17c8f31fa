// Decides which replicas this node has, from the map and the logs on its disk (docs/internals/membership.md).
//
// After a start the node goes through old maps again. One of them may name a replica that was dropped since. If it
// were made again, it would have forgotten its votes. So logs are made and dropped only by a *current* map: one that
// is at least as new as any that this node has ever acted on.

import { assert } from '../base/assert.ts'
import { generationOf, nodeOf, type ReplicaId, replicaId } from '../base/replica-id.ts'
import { type Index, META_SHARD, type NodeId, type ShardId } from '../base/types.ts'
import type { Replica } from '../replica/replica.ts'
import type { Storage } from '../storage/storage.ts'
import type { ShardRecord, SlotMap } from '../topology/slot-map.ts'

export type HostingPorts = {
  readonly self: NodeId
  readonly storage: Pick<Storage, 'find' | 'shard' | 'dropShard' | 'isDropping'>
  readonly map: () => SlotMap
  readonly replicas: ReadonlyMap<ShardId, Pick<Replica<unknown>, 'isDamaged' | 'applied' | 'raft'>>
  /** Starts a replica from its log. */
  readonly start: (shard: ShardRecord, id: ReplicaId) => void
  /** Stops the replica, if it runs. */
  readonly stop: (shard: ShardId) => void
  /** Ends the work on its snapshots. @returns false: a file is being written, ask again */
  readonly forget: (shard: ShardId) => boolean
  /** Asks for a turn. */
  readonly schedule: () => void
  /** Calls `done` when all that was queued for the log is durable. */
  readonly afterWrites: (done: () => void) => void
}

export class Hosting {
  readonly #ports: HostingPorts
  /** The last entry of the meta shard at the start, or after its repair. Null: it is damaged. */
  #metaEnd: Index | null = null
  /** The first current map. Null: there is none yet. */
  #first: SlotMap | null = null
  /** The map that the replicas match. */
  #matched: SlotMap | null = null
  /** Shards whose replicas have stopped, and what the removal of their logs waits for. */
  readonly #dropping = new Map<ShardId, 'snapshots' | 'writes' | 'record'>()
  /** Shards whose replicas are to be loaded again, and what that waits for. */
  readonly #reloading = new Map<ShardId, 'turn' | 'snapshots' | 'writes' | 'nothing'>()

  constructor(ports: HostingPorts) {
    this.#ports = ports
  }

  /** Whether the map is current. */
  get isCurrent(): boolean {
    return this.#first !== null
  }

  /** Stops the replica of `shard` at the end of the turn, and starts it from its snapshot and log. */
  reload(shard: ShardId): void {
    this.#reloading.set(shard, 'turn')
    this.#ports.schedule()
  }

  /** Runs at the start, and at the end of every turn. */
  reconcile(): void {
    const map = this.#ports.map()
    this.#followMeta(map)
    if (this.#dropping.size > 0) this.#continueDropping()
    if (this.#reloading.size > 0) this.#continueReloading()
    if (map === this.#matched) return
    this.#matched = map
    for (const shard of map.shards.values())
      if (!this.#dropping.has(shard.id) && !this.#reloading.has(shard.id)) this.#match(shard)
  }

  #followMeta(map: SlotMap): void {
    const meta = this.#ports.replicas.get(META_SHARD)
    if (meta === undefined || meta.isDamaged) {
      this.#metaEnd = null
      this.#first = null
    } else if (this.#first === null) {
      const { lastIndex } = meta.raft
      this.#metaEnd = Math.min(this.#metaEnd ?? lastIndex, lastIndex)
      if (meta.applied < this.#metaEnd) return
      this.#first = map
      this.#matched = null
    }
  }

  #match(shard: ShardRecord): void {
    const { self, storage, replicas, start, stop } = this.#ports
    const wanted = replicaOn(shard, self)
    const log = storage.find(shard.id)
    const isRunning = replicas.has(shard.id)
    const stored = log === undefined ? null : replicaId(self, log.generation)
    // A forked replica may have the only copy of acknowledged writes. Only an operator deletes it.
    const isForked = log?.damage === 'forked'
    if (
      stored !== null &&
      (stored === wanted || isForked || generationOf(stored) > shard.lastChange)
    ) {
      if (!isRunning) start(shard, stored)
      return
    }
    if (this.#first === null) return
    // Otherwise it may have run here before, on a directory that was lost or replaced by an old copy.
    const isNew = wanted !== replicaOn(this.#first.shards.get(shard.id), self)
    // The lost part of a log may have had its generation. The rest counts for nothing, but `recover` may need it.
    const isKept = log?.damage === 'lost' && !isNew && !isRunning
    if (wanted !== null && (log === undefined || isKept)) this.#make(shard, wanted, isNew)
    else if (log !== undefined) {
      stop(shard.id)
      this.#dropping.set(shard.id, 'snapshots')
    }
  }

  /** @param isNew it has promised nothing, whatever this node has lost */
  #make(shard: ShardRecord, id: ReplicaId, isNew: boolean): void {
    assert(!this.#ports.replicas.has(shard.id), `shard ${shard.id} has one replica on a node`)
    const log = this.#ports.storage.shard(shard.id)
    if (generationOf(id) !== log.generation) log.setGeneration(generationOf(id))
    if (isNew && log.damage !== null) log.setDamaged(null)
    this.#ports.start(shard, id)
  }

  #continueReloading(): void {
    const { storage, stop, forget, afterWrites, schedule } = this.#ports
    for (const [shard, awaited] of this.#reloading) {
      if (awaited === 'turn') {
        stop(shard)
        this.#reloading.set(shard, 'snapshots')
      } else if (awaited === 'snapshots' && forget(shard)) {
        this.#reloading.set(shard, 'writes')
        // Queued votes and acknowledgements still leave, so the next replica must find them in its log.
        afterWrites(() => {
          this.#reloading.set(shard, 'nothing')
          schedule()
        })
      } else if (awaited === 'nothing') {
        storage.find(shard)?.clampCommit()
        this.#reloading.delete(shard)
        this.#matched = null
      }
    }
  }

  #continueDropping(): void {
    const { storage, replicas, forget, afterWrites } = this.#ports
    for (const [shard, awaited] of this.#dropping) {
      if (awaited === 'record' && !storage.isDropping(shard)) {
        this.#dropping.delete(shard)
        this.#matched = null
      } else if (awaited === 'snapshots' && forget(shard)) {
        this.#dropping.set(shard, 'writes')
        // A later write of the replica would make its log again. And the map may be from a snapshot that is queued.
        afterWrites(() => {
          assert(
            !replicas.has(shard),
            `the log of shard ${shard} is dropped only while no replica runs on it`,
          )
          storage.dropShard(shard)
          this.#dropping.set(shard, 'record')
        })
      }
    }
  }
}

/** The replica of `shard` that the map places on `node`, or null. */
function replicaOn(shard: ShardRecord | undefined, node: NodeId): ReplicaId | null {
  if (shard === undefined) return null
  const { members, change } = shard
  const all = [...members.voters, ...members.learners, change?.add ?? null]
  return all.find(id => id !== null && nodeOf(id) === node) ?? null
}
