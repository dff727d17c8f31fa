// Schemas of the cluster and its changes. proto/slotcast/v1/operations.proto explains the fields.

import * as z from 'zod'
import { Count, May, NodeName } from './common.ts'

const Names = z.array(z.string())
const Slot = z.int().min(0).max(16_383)

export const SlotRange = z.object({ first: Slot, last: Slot }).meta({ id: 'SlotRange' })
export type SlotRange = z.infer<typeof SlotRange>

export const Topology = z
  .looseObject({
    epoch: Count,
    clusterId: z.string(),
    nodes: z.array(
      z.looseObject({
        id: Count,
        name: z.string(),
        admin: z.object({ host: z.string(), port: Count }).describe('Its HTTP port.'),
      }),
    ),
    shards: z.array(
      z.looseObject({
        id: Count,
        voters: z.array(Count),
        ranges: z.array(SlotRange),
        leader: Count.describe('The ID of a node; 0: unknown.'),
      }),
    ),
  })
  .meta({ id: 'Topology' })
export type Topology = z.infer<typeof Topology>

export const NodeStatus = z.object({
  nodeId: z.string(),
  state: z.enum(['joining', 'active', 'maintenance', 'draining', 'lost']),
  reason: z.string(),
  up: z.boolean(),
  minLevel: Count,
  maxLevel: Count,
  shardIds: z.array(Count),
  ledShardIds: z.array(Count),
  bytes: Count,
  load: Count.describe('Commands per second.'),
})
export type NodeStatus = z.infer<typeof NodeStatus>

export const ShardStatus = z.object({
  shardId: Count.describe('0 is the meta shard.'),
  ranges: z.array(SlotRange),
  leaderNodeId: z.string().describe('Empty if none is known.'),
  homeNodeId: z.string(),
  replicaNodeIds: Names,
  inSyncNodeIds: Names,
  learnerNodeIds: Names,
  keys: Count,
  bytes: Count,
  load: Count,
})
export type ShardStatus = z.infer<typeof ShardStatus>

export const SlotOwner = z.object({ range: SlotRange, shardId: Count, leaderNodeId: z.string() })
export type SlotOwner = z.infer<typeof SlotOwner>

const Progress = z
  .object({ bytesLeft: Count, bytesPerSecond: Count, timeLeftMs: Count })
  .meta({ id: 'Progress' })

const Steps = {
  steps: z.array(z.object({ text: z.string(), bytes: Count })),
  moreSteps: z.boolean(),
  obstacles: z.array(
    z.object({ shardId: Count.nullable(), nodeId: z.string(), reason: z.string() }),
  ),
}

export const Moves = z.object({
  version: Count,
  current: z.boolean().describe('False: this node cannot reach the leader of the meta shard.'),
  rebalancing: z.boolean(),
  requests: z.array(
    z.object({
      requestId: Count,
      state: z.enum(['open', 'done', 'cancelled', 'failed']),
      ranges: z.array(SlotRange),
      shardId: Count,
      slots: Count,
      slotsLeft: Count,
      reason: z.string(),
      progress: Progress,
    }),
  ),
  changes: z.array(
    z.object({
      shardId: Count,
      addNodeId: z.string(),
      removeNodeId: z.string(),
      reason: z.string(),
      cancelled: z.boolean(),
      progress: Progress,
    }),
  ),
  ...Steps,
  progress: Progress,
})
export type Moves = z.infer<typeof Moves>

export const ClusterSettings = z.strictObject({
  replicas: Count,
  copyRate: Count.describe('Bytes per second.'),
  replaceAfterMs: Count,
  autoBalance: z.boolean(),
})
export type ClusterSettings = z.infer<typeof ClusterSettings>

export const Level = z.object({
  level: Count,
  held: z.boolean(),
  next: z.string().describe('What the next cluster version adds.'),
  awaitedNodeIds: Names,
})
export type Level = z.infer<typeof Level>

export const Cluster = z
  .object({
    nodes: z.array(NodeStatus).nullable(),
    shards: z.array(ShardStatus).nullable(),
    slots: z.array(SlotOwner).nullable(),
    moves: Moves.nullable(),
    settings: ClusterSettings.nullable(),
    level: Level.nullable(),
    may: May,
  })
  .describe('Parts that the user may not see are null.')
export type Cluster = z.infer<typeof Cluster>

export const Changed = z
  .object({ version: Count.describe('A version of the map that has the change.') })
  .meta({ id: 'Changed' })

export const CanStop = z.object({ canStop: z.boolean(), reasons: Names })

export const NewToken = z.strictObject({ uses: Count.optional(), ttlMs: Count.optional() })

export const Token = z.object({ token: z.string(), joinAddresses: Names })

export const SlotMove = z.strictObject({
  ranges: z.array(SlotRange).min(1).max(16_384),
  to: z.union([Count, NodeName]).describe('The number of a shard, or the name of a node.'),
  dryRun: z.boolean().optional(),
})

export const SlotMoveBegun = z.object({
  version: Count,
  requestId: Count.describe('0 in a dry run.'),
  shardId: Count,
  slots: Count,
  keys: Count,
  progress: Progress,
})

const KeepSlots = z.boolean().optional().describe('Moves only replicas and leaders.')

export const PlanQuery = z.object({ keepSlots: KeepSlots })

export const Plan = z.object({ ...Steps, bytes: Count, timeMs: z.number() })
export type Plan = z.infer<typeof Plan>

export const Rebalance = z.strictObject({ keepSlots: KeepSlots, stop: z.boolean().optional() })

export const Upgrade = z.strictObject({ action: z.enum(['hold', 'release', 'apply']) })
