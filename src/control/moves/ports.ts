// What the parts of a move need of their node.

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import type { Metrics } from '../../base/metrics.ts'
import type { NodeId, ShardId } from '../../base/types.ts'
import type { Machine } from '../../machine/machine.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { Replica } from '../../replica/replica.ts'
import type { AskMeta, MetaCommand } from '../../topology/meta-command.ts'
import type { SlotMap } from '../../topology/slot-map.ts'
import type { MoveMessage } from './message.ts'

export type MovingShard = { readonly replica: Replica<Reply>; readonly machine: Machine }

export type MovePorts = {
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: Metrics
  readonly self: NodeId
  /** The replicas on this node, without the meta shard. */
  readonly shards: ReadonlyMap<ShardId, MovingShard>
  readonly map: () => SlotMap
  /** NO_NODE: unknown. */
  readonly leaderOf: (shard: ShardId) => NodeId
  readonly isUp: (peer: NodeId) => boolean
  /** Whether a node with a replica of the shard has no memory left. */
  readonly isMemoryFull: (shard: ShardId) => boolean
  /** Commands per second of all shards of the cluster. */
  readonly load: () => number
  readonly askMeta: AskMeta
  /** Sends messages to a peer at once. They may be lost. */
  readonly transmit: (peer: NodeId, messages: Uint8Array[]) => void
  /** Asks for a turn, at whose end `Moves.look` runs. */
  readonly schedule: () => void
}

export type MoveContext = MovePorts & {
  /** Sends a message to any node, also this one. */
  readonly send: (to: NodeId, message: MoveMessage) => void
  /** Asks the meta shard, unless the same is being asked. The caller finds the outcome in the map. */
  readonly ask: (command: MetaCommand<'COMMIT' | 'ABORT' | 'DONE'>) => void
}
