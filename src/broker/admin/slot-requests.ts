// SLOTCAST MOVE-SLOTS and CANCEL, and the shard that gets the slots which are sent to a node.

import type { NodeId, ShardId } from '../../base/types.ts'
import { applyCommand } from '../../topology/apply-command.ts'
import { RANGES_MAX } from '../../topology/command-shapes.ts'
import { lowest } from '../../topology/lowest.ts'
import { homeOf } from '../../topology/map-queries.ts'
import { parseRanges } from '../../topology/parse-ranges.ts'
import {
  type NodeRecord,
  type SlotMap,
  type SlotRange,
  UNASSIGNED,
} from '../../topology/slot-map.ts'
import { countSlots, intersect, subtract } from '../../topology/slot-ranges.ts'
import { record } from '../record.ts'
import {
  type AdminOperation,
  type AdminResult,
  numberAt,
  type Operate,
  wordAt,
} from './operation.ts'
import { progressReply, sizeOf } from './progress.ts'

const RANGES_BYTES_MAX = RANGES_MAX * '16383-16383,'.length

type Ranges = readonly SlotRange[]

/** Of the shards at home on `node`: the target of an open request, else the one with most of `ranges`. */
function shardAt(map: SlotMap, node: NodeId, ranges: Ranges): ShardId | undefined {
  const own = [...map.shards.values()].filter(shard => homeOf(shard) === node)
  const isAsked = (id: ShardId): boolean =>
    [...map.requests.values()].some(({ state, to }) => state === 'open' && to === id)
  return lowest(own, shard => [!isAsked(shard.id), -countSlots(intersect(shard.ranges, ranges))])
    ?.id
}

function unfit(operation: AdminOperation, node: NodeRecord): string | null {
  if (node.state !== 'active') return `${node.name} is not active, but in state ${node.state}`
  return operation.isUp(node) ? null : `${node.name} is down`
}

/** Goes on with the shard of `node` that is to get `ranges`. A node that is home to none gets a new one. */
export function withShardAt(
  operation: AdminOperation,
  node: NodeRecord,
  ranges: Ranges,
  then: (shard: ShardId) => AdminResult,
): AdminResult {
  const refusal = unfit(operation, node)
  if (refusal !== null) return refusal
  const shard = shardAt(operation.map, node.id, ranges)
  if (shard !== undefined) return then(shard)
  return operation.request(
    { kind: 'SHARD', home: node.id, avoid: [...operation.cluster.view().silent.keys()] },
    then,
  )
}

export const moveSlots: Operate = (operation, argv) => {
  const isDry = argv.count === 5 && argv.is(4, 'DRYRUN')
  if (argv.count > 4 && !isDry)
    return 'syntax error: SLOTCAST MOVE-SLOTS ranges shard|node [DRYRUN]'
  if (argv.length(2) > RANGES_BYTES_MAX) return `a request may have at most ${RANGES_MAX} ranges`
  const ranges = parseRanges(argv.latin1(2))
  if (typeof ranges === 'string') return ranges
  const toShard = (to: ShardId): AdminResult => {
    const command = { kind: 'REQUEST', ranges, to } as const
    const reply = replyFor(operation, ranges, to)
    if (!isDry) return operation.request(command, reply)
    const tried = applyCommand(operation.map, command, operation.ports.clock.now())
    return typeof tried === 'string' ? tried : reply(0)
  }
  if (!Number.isNaN(numberAt(argv, 3))) return toShard(numberAt(argv, 3))
  return operation.withNode(wordAt(argv, 3), node =>
    isDry && shardAt(operation.map, node.id, ranges) === undefined
      ? (unfit(operation, node) ?? replyFor(operation, ranges, UNASSIGNED)(0))
      : withShardAt(operation, node, ranges, toShard),
  )
}

/** Measures the slots before any of them has moved. */
function replyFor(
  operation: AdminOperation,
  ranges: Ranges,
  to: ShardId,
): (request: number) => AdminResult {
  const moving = subtract(ranges, operation.map.shards.get(to)?.ranges ?? [])
  const { keys, bytes } = sizeOf(operation, moving)
  return request =>
    record({
      version: operation.map.version,
      request_id: request,
      shard_id: to,
      slots: countSlots(moving),
      keys,
      progress: progressReply(operation.map, { bytesLeft: bytes, rate: 0 }),
    })
}

export const cancelRequest: Operate = (operation, argv) =>
  operation.request({ kind: 'CANCEL', request: numberAt(argv, 2) })
