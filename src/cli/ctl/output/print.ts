// Formats the output of `slotcast ctl`: tables, the verdict, and replies in the style of redis-cli.

import { bytesText } from '../../../base/readable.ts'
import type { NodeStatus, ShardStatus, SlotOwner } from '../../../gen/slotcast/v1/operations.ts'
import type { Reply } from '../../../gen/slotcast/v1/reply.ts'
import type { Shard } from '../../../gen/slotcast/v1/topology.ts'
import { countSlots, rangesText } from '../../../topology/slot-ranges.ts'
import { boxed, type Cell } from './columns.ts'
import { safeJson } from './untrusted.ts'

/** `ctl slots` shows all ranges. */
const RANGES_SHOWN = 4

export type ShardState = Shard & Partial<ShardStatus>

/** A node as the map has it, and what it says itself. */
export type NodeState = Partial<NodeStatus> & {
  readonly name: string
  readonly resp: string
  readonly grpc: string
  readonly hostLabel: string
  /** Why the node does not answer; null: it does. */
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
      ? `The cluster is healthy: ${nodes.length} node${nodes.length === 1 ? '' : 's'}, ${shards.length} shard${shards.length === 1 ? '' : 's'}, all with a leader.`
      : `The cluster is not healthy:\n${faults.map(fault => `  - ${fault}`).join('\n')}`
  const more = warnings.map(warning => `Warning: ${warning}.\n`).join('')
  return `${verdict}\n${more}${printNodes(nodes)}\n${printShards(shards)}`
}

export function printNodes(nodes: readonly NodeState[]): string {
  const head = ['Node', 'State', 'RESP', 'gRPC', 'Label', 'Leads', 'Replicas', 'Size', 'Ops/s']
  const rows: Cell[][] = []
  for (const node of nodes) {
    const { name, fault, resp, grpc, hostLabel, leads, replicas } = node
    const state = [fault === null ? 'up' : 'down', node.state].filter(Boolean).join(', ')
    rows.push([name, state, resp, grpc, hostLabel, leads, replicas, ...sizeAndLoad(node)])
  }
  return boxed(head, rows)
}

export function printShards(shards: readonly ShardState[]): string {
  const head = ['Shard', 'Slots', 'Count', 'Leader', 'Replicas', 'Keys', 'Size', 'Ops/s']
  const rows: Cell[][] = []
  for (const shard of shards) {
    const { ranges, replicaNodeIds, inSyncNodeIds = replicaNodeIds, learnerNodeIds = [] } = shard
    const voters = replicaNodeIds.map(name =>
      inSyncNodeIds.includes(name) ? name : `${name}(behind)`,
    )
    rows.push([
      shard.shardId,
      rangesText(ranges, RANGES_SHOWN),
      countSlots(ranges),
      shard.leaderNodeId || 'none',
      [...voters, ...learnerNodeIds.map(name => `${name}(learner)`)].join(' '),
      `${shard.keys ?? '-'}`,
      ...sizeAndLoad(shard),
    ])
  }
  return boxed(head, rows)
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
  const head = ['Node', 'User', ...names, 'Refused']
  const rows: Cell[][] = []
  for (const { node, name, quotas } of users) {
    const cells = Object.values(quotas).map(({ limit, used }) =>
      limit === 0 ? `${used}` : `${used} / ${limit}`,
    )
    const refused = Object.values(quotas).reduce((sum, quota) => sum + quota.refused, 0)
    rows.push([node, name, ...cells, refused])
  }
  return boxed(head, rows)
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
