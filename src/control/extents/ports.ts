// What the parts that keep a node's extents need of the node.

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import type { Metrics } from '../../base/metrics.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Random } from '../../base/random.ts'
import type { Ms, NodeId, ShardId } from '../../base/types.ts'
import type { Condition } from '../../replica/conditions.ts'
import type { Storage } from '../../storage/storage.ts'
import type { SlotMap } from '../../topology/slot-map.ts'

export type ExtentOptions = {
  /** The size of a full extent; 0: leaders on this node close none. */
  readonly extentBytes: number
  /** 0: a share of the memory. */
  readonly extentCacheBytes: number
  /** Each file is checked once in this time; 0: never. */
  readonly scrubMs: Ms
  /** Absent: the default. Only the simulator has another. */
  readonly spanBytes?: number | undefined
}

/** A node's `maxmemory`, where 0 is no limit or an unknown one, and the part of it that is used. */
export type MemoryUse = {
  readonly bytesMax: number
  readonly usedShare: number
  readonly isFull: boolean
}

export type ExtentPorts = {
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly metrics: Metrics
  readonly process: Pick<ProcessPort, 'collectSoon'>
  readonly storage: Storage
  readonly self: NodeId
  readonly map: () => SlotMap
  readonly isUp: (peer: NodeId) => boolean
  readonly conditionOf: (peer: NodeId) => Condition
  /** Of this node, or as a peer has last announced. */
  readonly memoryOf: (node: NodeId) => MemoryUse
  /** Whether a node that holds `shard` has no memory left. */
  readonly isMemoryFull: (shard: ShardId) => boolean
  readonly isDiskFull: (peer: NodeId, shard: ShardId) => boolean
  /** Sends a message of message.ts, which may be lost. */
  readonly send: (peer: NodeId, message: Buffer) => void
  /** Counts bytes for `peer`. @returns false: they must wait for the rate of copies */
  readonly admits: (shard: ShardId, peer: NodeId, bytes: number) => boolean
  readonly wantSnapshot: (shard: ShardId) => void
  /** Asks for a turn, at whose end `reconcile` runs. */
  readonly schedule: () => void
}
