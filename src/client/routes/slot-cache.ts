// The leader of each slot, from the newest map and the redirects since.
//
// A map or redirect with a lower config epoch is older than this one, and ignored. Leaders change without a new epoch,
// so of two with the same epoch the later one counts. A new cluster, with another id, counts from the start.

import { SLOT_COUNT } from '../../base/slot.ts'
import type { Endpoint, SlotMoved, Topology } from '../../gen/slotcast/v1/topology.ts'

/** `forgotten`: the leader that `forget` has removed since the last map. */
type Shard = { readonly id: number; leader: string; forgotten?: string }

const UNKNOWN: Shard = { id: 0, leader: '' }

export class SlotCache {
  #epoch = 0
  #clusterId = ''
  #shards = new Map<number, Shard>()
  #bySlot: Shard[] = new Array(SLOT_COUNT).fill(UNKNOWN)
  #addresses: readonly string[] = []
  #ownerChanges = 0
  /** The cluster version in the last slot map; 0: that map names none. */
  clusterVersion = 0

  /** Rises whenever a slot may have got another shard. */
  get ownerChanges(): number {
    return this.#ownerChanges
  }

  get epoch(): number {
    return this.#epoch
  }

  /** gRPC addresses of all nodes of the map. */
  get addresses(): readonly string[] {
    return this.#addresses
  }

  /** The address of the slot's leader; empty if none is known. */
  leaderOf(slot: number): string {
    return (this.#bySlot[slot] ?? UNKNOWN).leader
  }

  /** The leader that the cluster has named last for the slot, even if it seems to be down. */
  namedLeaderOf(slot: number): string {
    const { leader, forgotten = '' } = this.#bySlot[slot] ?? UNKNOWN
    return leader || forgotten
  }

  leadsAny(address: string): boolean {
    return [...this.#shards.values()].some(({ leader }) => leader === address)
  }

  /** The shard that owns the slot; 0 if none is known. */
  shardOf(slot: number): number {
    return (this.#bySlot[slot] ?? UNKNOWN).id
  }

  /** @returns false: it is older than this map */
  replace(topology: Topology): boolean {
    const epoch = Number(topology.configEpoch)
    const isSame = topology.clusterId === this.#clusterId
    if (isSame && epoch < this.#epoch) return false
    this.#clusterId = topology.clusterId
    this.clusterVersion = topology.clusterVersion
    const addresses = new Map(topology.nodes.map(node => [node.nodeId, addressOf(node.grpc)]))
    this.#addresses = [...addresses.values()].filter(address => address !== '')
    if (
      isSame &&
      epoch === this.#epoch &&
      topology.shards.every(({ shardId }) => this.#shards.has(shardId))
    ) {
      // The slots are the same, so only the leaders may have changed.
      for (const { shardId, leaderNodeId } of topology.shards) {
        const shard = this.#shards.get(shardId)
        if (shard === undefined) continue
        shard.leader = addresses.get(leaderNodeId) ?? ''
        shard.forgotten = ''
      }
      return true
    }
    const shards = new Map<number, Shard>()
    const bySlot: Shard[] = new Array(SLOT_COUNT).fill(UNKNOWN)
    for (const { shardId, leaderNodeId, ranges } of topology.shards) {
      const shard = { id: shardId, leader: addresses.get(leaderNodeId) ?? '' }
      shards.set(shardId, shard)
      for (const { first, last } of ranges) bySlot.fill(shard, first, last + 1)
    }
    this.#epoch = epoch
    this.#shards = shards
    this.#bySlot = bySlot
    this.#ownerChanges += 1
    return true
  }

  /** @returns false: it is older than this map, or empty */
  redirect(moved: SlotMoved | undefined): boolean {
    const leader = addressOf(moved?.leader)
    if (moved === undefined || leader === '' || Number(moved.configEpoch) < this.#epoch)
      return false
    let shard = this.#shards.get(moved.shardId)
    if (shard === undefined) {
      shard = { id: moved.shardId, leader }
      this.#shards.set(shard.id, shard)
    }
    shard.leader = leader
    const { first, last } = moved.range ?? { first: moved.slot, last: moved.slot }
    if (this.#bySlot[moved.slot] === shard) return true
    this.#bySlot.fill(shard, first, last + 1)
    this.#ownerChanges += 1
    return true
  }

  /** A node is down: it leads no slot until a map or redirect says so. @returns whether it led any */
  forget(address: string): boolean {
    let led = false
    for (const shard of this.#shards.values()) {
      if (shard.leader !== address) continue
      shard.leader = ''
      shard.forgotten = address
      led = true
    }
    return led
  }
}

export function addressOf(endpoint: Endpoint | undefined): string {
  if (endpoint === undefined || endpoint.host === '') return ''
  const host = endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host
  return `${host}:${endpoint.port}`
}
