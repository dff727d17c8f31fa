// What placement decides on: the map, the view and the time. It also collects what cannot be done.

import { nodeOf } from '../../base/replica-id.ts'
import { META_SHARD, type Ms, type NodeId, type ShardId } from '../../base/types.ts'
import type { ClusterView } from '../cluster-view.ts'
import { homeOf, moveOf, plannedVoters, shardName, sumByNode } from '../map-queries.ts'
import type { MetaCommand } from '../meta-command.ts'
import type { ShardRecord, SlotMap } from '../slot-map.ts'

export type PlacementStep = {
  readonly command: MetaCommand
  /** What it does and why, for operators. */
  readonly text: string
  /** Estimate of the data that it copies. */
  readonly bytes: number
}

/** Something that should happen and cannot. It stays until a node returns or an operator acts. */
export type Obstacle = {
  /** Null: it concerns all shards. */
  readonly shard: ShardId | null
  /** The node whose replica cannot leave, or null. */
  readonly node: NodeId | null
  /** A whole sentence, with what to do. */
  readonly reason: string
}

/** Replicas that are copied to one node at a time, and from one. */
const COPIES_MAX = 2

export class Situation {
  readonly map: SlotMap
  readonly view: ClusterView
  /** Unix time. */
  readonly now: Ms
  /** Nodes that are active and up. Only they get replicas and homes. */
  readonly targets: readonly NodeId[]
  /** `replicasOn` and `bytesOn` count the changes that are under way as done. */
  readonly replicasOn: (node: NodeId) => number
  readonly bytesOn: (node: NodeId) => number
  readonly homesOn: (node: NodeId) => number
  /** The shards whose voters are changing, the meta shard too. */
  readonly changing: readonly ShardRecord[]
  readonly obstacles: Obstacle[] = []
  /** Steps that wait for a replica to catch up. That takes moments, unless the replica is damaged or its disk full. */
  readonly delays: Obstacle[] = []
  /** A step is due, and waits for something that is under way. */
  isWaiting = false

  constructor(map: SlotMap, view: ClusterView, now: Ms) {
    this.map = map
    this.view = view
    this.now = now
    this.targets = [...map.nodes.values()]
      .filter(({ id, state }) => state === 'active' && this.isUp(id))
      .map(({ id }) => id)
    this.replicasOn = sumByNode(map, plannedVoters)
    this.bytesOn = sumByNode(map, plannedVoters, shard => this.bytesOf(shard))
    this.homesOn = sumByNode(map, shard => [homeOf(shard)])
    this.changing = map.allShards().filter(shard => shard.change !== null)
  }

  isUp(node: NodeId): boolean {
    return !this.view.silent.has(node)
  }

  /** 0: it is up. */
  silentFor(node: NodeId): Ms {
    return this.view.silent.get(node) ?? 0
  }

  isLost(node: NodeId): boolean {
    return this.map.nodes.get(node)?.state === 'lost'
  }

  /** Whether its replicas must go to other nodes. */
  isLeaving(node: NodeId): boolean {
    return this.isLost(node) || this.map.nodes.get(node)?.state === 'draining'
  }

  isInSync(shard: ShardRecord, node: NodeId): boolean {
    return (
      this.isUp(node) &&
      !this.isLost(node) &&
      this.view.shards.get(shard.id)?.inSync.includes(node) === true
    )
  }

  /** Whether `shard` has its part of a move to do. */
  isMoving(shard: ShardRecord): boolean {
    return moveOf(this.map, shard.id)?.done.includes(shard.id) === false
  }

  bytesOf(shard: ShardRecord): number {
    return shard.id === META_SHARD ? 0 : (this.view.shards.get(shard.id)?.bytes ?? 0)
  }

  /** Whether `time` is less than `span` ago. A time far ahead was taken from a wrong clock. */
  isRecent(time: Ms, span: Ms): boolean {
    return time > 0 && Math.abs(this.now - time) < span
  }

  /**
   * Whether `node` has memory and disk space for `shard`. Every node has the meta shard already.
   * @param copies the shards whose data must fit
   */
  hasSpace(shard: ShardRecord, node: NodeId, copies: readonly ShardId[] = [shard.id]): boolean {
    if (shard.id === META_SHARD) return true
    const { shards, freeBytes, freeDiskBytes } = this.view
    const sum = (of: 'bytes' | 'diskBytes'): number =>
      copies.reduce((all, id) => all + (shards.get(id)?.[of] ?? 0), 0)
    const fits = (bytes: number, free = Number.POSITIVE_INFINITY): boolean => free > bytes
    return (
      fits(sum('bytes') - sum('diskBytes'), freeBytes?.get(node)) &&
      fits(sum('bytes'), freeDiskBytes?.get(node))
    )
  }

  /** Whether the leader of `shard` and the node `to` can take on one more copy. */
  canCopy(shard: ShardRecord, to: NodeId): boolean {
    if (shard.id === META_SHARD) return true
    const from = this.view.shards.get(shard.id)?.leader
    const into: ShardId[] = []
    let out = 0
    for (const { id, change } of this.changing) {
      const leader = this.view.shards.get(id)?.leader
      if (id === META_SHARD || leader === undefined || change === null || change.add === null)
        continue
      if (nodeOf(change.add) === to) into.push(id)
      if (leader === from) out += 1
    }
    return (
      into.length < COPIES_MAX && out < COPIES_MAX && this.hasSpace(shard, to, [shard.id, ...into])
    )
  }

  wait(): null {
    this.isWaiting = true
    return null
  }

  waitFor({ id }: ShardRecord, behind: readonly NodeId[]): null {
    const what = this.view.shards.has(id) ? `${nodeNames(behind)} to catch up` : 'a leader'
    this.delays.push({ shard: id, node: null, reason: `${shardName(id)} waits for ${what}` })
    return this.wait()
  }

  cannot(shard: ShardId | null, node: NodeId | null, reason: string): null {
    this.obstacles.push({ shard, node, reason })
    return null
  }
}

/** The first step that `stepOf` finds. */
export function firstStep<T>(
  items: Iterable<T>,
  stepOf: (item: T) => PlacementStep | null,
): PlacementStep | null {
  for (const item of items) {
    const step = stepOf(item)
    if (step !== null) return step
  }
  return null
}

/** `n1, n4`. */
export function nodeNames(nodes: readonly NodeId[]): string {
  return nodes.map(node => `n${node}`).join(', ')
}
