// Formats the output of `slotcast ctl`: tables, the verdict, and replies in the style of redis-cli.

import Table from 'cli-table3'
import type {
  NodeStatus,
  Problem,
  ShardStatus,
  SlotOwner,
} from '../../gen/slotcast/v1/operations.ts'
import type { Reply } from '../../gen/slotcast/v1/reply.ts'
import type { Shard } from '../../gen/slotcast/v1/topology.ts'
import { countSlots, rangesText } from '../../topology/slot-ranges.ts'
import { safeJson } from './untrusted.ts'
import { bytesText } from './values.ts'

/** `ctl slots` shows all ranges. */
const RANGES_SHOWN = 4

export type ShardState = Shard & Partial<ShardStatus>

/** A node as the map has it, and what it says itself. */
export type NodeState = Partial<NodeStatus> & {
  readonly name: string
  readonly resp: string
  readonly grpc: string
  readonly hostLabel: string
  /** Null: it answers. */
  readonly fault: string | null
  readonly leads: number
  readonly replicas: number
}

/** A user on one node, as in ACL QUOTA. */
export type UserState = {
  readonly node: string
  readonly name: string
  readonly quotas: Readonly<
    Record<string, { readonly limit: number; readonly used: number; readonly refused: number }>
  >
}

export function printStatus(
  faults: readonly string[],
  warnings: readonly string[],
  nodes: readonly NodeState[],
  shards: readonly ShardState[],
): string {
  const verdict =
    faults.length === 0
      ? `The cluster is well: ${nodes.length} nodes, ${shards.length} shards, all with a leader.`
      : `The cluster is not well:\n${faults.map(fault => `  - ${fault}`).join('\n')}`
  const more = warnings.map(warning => `Warning: ${warning}.\n`).join('')
  return `${verdict}\n${more}${printNodes(nodes)}\n${printShards(shards)}`
}

export function printProblem({ text, advice }: Problem): string {
  return advice === '' ? text : `${text}. ${advice}`
}

export function printNodes(nodes: readonly NodeState[]): string {
  const table = plainTable([
    'Node',
    'State',
    'RESP',
    'gRPC',
    'Label',
    'Leads',
    'Replicas',
    'Size',
    'Ops/s',
  ])
  for (const node of nodes) {
    const { name, fault, resp, grpc, hostLabel, leads, replicas } = node
    const state = [fault === null ? 'up' : 'down', node.state].filter(Boolean).join(', ')
    table.push([name, state, resp, grpc, hostLabel, leads, replicas, ...sizeAndLoad(node)])
  }
  return table.toString()
}

export function printShards(shards: readonly ShardState[]): string {
  const table = plainTable([
    'Shard',
    'Slots',
    'Count',
    'Leader',
    'Replicas',
    'Keys',
    'Size',
    'Ops/s',
  ])
  for (const shard of shards) {
    const { ranges, replicaNodeIds, inSyncNodeIds = replicaNodeIds, learnerNodeIds = [] } = shard
    const voters = replicaNodeIds.map(name =>
      inSyncNodeIds.includes(name) ? name : `${name}(behind)`,
    )
    table.push([
      shard.shardId,
      rangesText(ranges, RANGES_SHOWN),
      countSlots(ranges),
      shard.leaderNodeId || 'none',
      [...voters, ...learnerNodeIds.map(name => `${name}(learner)`)].join(' '),
      `${shard.keys ?? '-'}`,
      ...sizeAndLoad(shard),
    ])
  }
  return table.toString()
}

function sizeAndLoad({ bytes, load }: NodeState | ShardState): string[] {
  return [bytes === undefined ? '-' : bytesText(bytes), `${load ?? '-'}`]
}

/** Lines instead of a table, because there may be thousands. */
export function printSlots(owners: readonly SlotOwner[]): string {
  return owners
    .map(
      ({ range, shardId, leaderNodeId }) =>
        `${rangesText(range ? [range] : []).padEnd(12)} shard ${shardId}, leader ${leaderNodeId || 'none'}`,
    )
    .join('\n')
}

/** Each quota as `used / limit`. */
export function printUsers(users: readonly UserState[]): string {
  const names = Object.keys(users[0]?.quotas ?? {})
  const table = plainTable(['Node', 'User', ...names, 'Refused'])
  for (const { node, name, quotas } of users) {
    const cells = Object.values(quotas).map(({ limit, used }) =>
      limit === 0 ? `${used}` : `${used} / ${limit}`,
    )
    const refused = Object.values(quotas).reduce((sum, quota) => sum + quota.refused, 0)
    table.push([node, name, ...cells, refused])
  }
  return table.toString()
}

/** Tables have no colours, so the output is the same in a pipe. */
function plainTable(head: string[]): Table.Table {
  return new Table({ head, style: { head: [], border: [], compact: true } })
}

export function printReply(reply: Reply, indent = ''): string {
  const kind = reply.kind
  switch (kind?.$case) {
    case undefined:
    case 'nullValue':
      return '(nil)'
    case 'simple':
    case 'verbatim':
      return kind.value
    case 'integer':
      return `(integer) ${kind.value}`
    case 'bulk':
      return safeJson(JSON.stringify(Buffer.from(kind.value).toString()))
    case 'error':
      return `(error) ${kind.value.text}`
    case 'array':
    case 'set':
      return printItems(kind.value.items, indent)
    case 'map':
      return printItems(
        kind.value.pairs.flatMap(({ key, value }) => [key ?? NOTHING, value ?? NOTHING]),
        indent,
      )
  }
}

const NOTHING: Reply = { kind: undefined }

function printItems(items: readonly Reply[], indent: string): string {
  if (items.length === 0) return '(empty array)'
  return items
    .map((item, i) => {
      const mark = `${i + 1}) `
      return `${i === 0 ? '' : indent}${mark}${printReply(item, indent + ' '.repeat(mark.length))}`
    })
    .join('\n')
}
