// Maps of level 2 for tests, and a meta machine that applies commands at once.

import assert from 'node:assert/strict'
import type { Argv } from '../../../src/base/argv.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../src/base/payload.ts'
import type { NodeId } from '../../../src/base/types.ts'
import { applyCommand } from '../../../src/topology/apply-command.ts'
import type { ClusterView, ShardView } from '../../../src/topology/cluster-view.ts'
import type { MetaCommand } from '../../../src/topology/meta-command.ts'
import {
  bootstrapCommand,
  MetaMachine,
  type MetaReply,
} from '../../../src/topology/meta-machine.ts'
import { place } from '../../../src/topology/placement.ts'
import { type NodeInfo, SlotMap } from '../../../src/topology/slot-map.ts'
import { DryRun } from '../../../src/topology/steps/plan.ts'

export const NOW = 1_700_000_000_000
export const HASH = 'a'.repeat(64)

export function factsOf(id: NodeId, hostLabel = `h${id}`): NodeInfo {
  const at = (port: number) => ({ host: '127.0.0.1', port: port + id })
  const incarnation = `${id}`.padStart(32, '0')
  return {
    id,
    name: `n${id}`,
    incarnation,
    hostLabel,
    resp: at(7000),
    grpc: at(7100),
    peer: at(7200),
    admin: at(7300),
  }
}

/**
 * @param labels one letter for the host of each node
 * @param voters of each shard, the home first
 */
export function mapOf(labels: string, voters: readonly (readonly NodeId[])[]): SlotMap {
  const nodes = [...labels].map((label, i) => factsOf(i + 1, label))
  const shards = place(nodes, voters.length, 1).map((shard, i) => ({
    ...shard,
    voters: voters[i] ?? [],
  }))
  return new SlotMap(1, 'c'.repeat(32), nodes, shards).with({ level: 2 })
}

/** The voters of `count` shards that were founded on n1 to n3. */
export function onThree(count = 3): (readonly NodeId[])[] {
  return place(
    [1, 2, 3].map(id => factsOf(id)),
    count,
    3,
  ).map(shard => shard.voters)
}

/** @param silent ms by node. All other nodes are in sync */
export function viewOf(
  map: SlotMap,
  silent: Record<number, number> = {},
  shards: Record<number, Partial<ShardView>> = {},
): ClusterView {
  const down = new Map(Object.entries(silent).map(([node, ms]) => [Number(node), ms]))
  const view = new DryRun(map, { shards: new Map(), silent: down }, NOW).view()
  return {
    ...view,
    shards: new Map([...view.shards].map(([id, shard]) => [id, { ...shard, ...shards[id] }])),
  }
}

/** The map after commands that must be taken. */
export function after(map: SlotMap, ...commands: MetaCommand[]): SlotMap {
  return commands.reduce((before, command) => {
    const result = applyCommand(before, command, NOW)
    assert.ok(typeof result !== 'string', `${command.kind}: ${result}`)
    return result.map
  }, map)
}

export function state(node: NodeId, to: MetaCommand<'STATE'>['state']): MetaCommand<'STATE'> {
  return { kind: 'STATE', node, state: to, reason: '' }
}

export function joining(id: NodeId): MetaCommand<'JOIN'> {
  return { kind: 'JOIN', tokenHash: null, wanted: 0, levels: { min: 1, max: 2 }, node: factsOf(id) }
}

/** @returns null, or why it is refused */
export function applyEntry(machine: MetaMachine, command: Argv): string | null {
  const header = Buffer.alloc(PAYLOAD_HEADER_BYTES)
  writePayloadHeader(header, NOW, 1)
  const replies: MetaReply[] = []
  machine.begin(Buffer.concat([header, command.buffer]), 1, replies)
  return replies[0]?.refused ?? null
}

/** Three nodes and three shards. */
export function founded(level: number, machine = new MetaMachine()): MetaMachine {
  const nodes = [1, 2, 3].map(id => factsOf(id))
  const cluster = { clusterId: 'c'.repeat(32), nodes, shards: place(nodes, 3, 3) }
  applyEntry(machine, bootstrapCommand(level === 1 ? cluster : { ...cluster, level }))
  return machine
}

export function snapshotOf(machine: MetaMachine): string {
  return Buffer.from(machine.snapshot().next(Number.MAX_SAFE_INTEGER) ?? []).toString()
}

export function restored(snapshot: string, machine = new MetaMachine()): MetaMachine {
  const writer = machine.restore()
  writer.write(Buffer.from(snapshot))
  writer.finish()
  return machine
}

/** Commands of every kind. A cluster that is `founded` at level 1 takes them in this order. */
export const HISTORY: readonly MetaCommand[] = [
  { kind: 'LEVEL', level: 2, nodes: [1, 2, 3].map(id => ({ id, levels: { min: 1, max: 2 } })) },
  { kind: 'HOLD', isHeld: true },
  { kind: 'SET', settings: { replaceAfterMs: 60_000 } },
  { kind: 'TOKEN', hash: HASH, uses: 2, ttlMs: 1_000 },
  { ...joining(4), tokenHash: HASH },
  joining(5),
  { kind: 'REMOVE', node: 5 },
  state(4, 'active'),
  { kind: 'SHARD', home: 4 },
  { kind: 'CHANGE', shard: 1, add: 4, remove: 1, reason: 'one' },
  {
    kind: 'MEMBERS',
    shard: 1,
    members: { voters: [2, 3, 16_388], learners: [], index: 9 },
    ended: 1,
  },
  { kind: 'CHANGE', shard: 2, add: 4, remove: 1, reason: 'two' },
  { kind: 'CANCEL-CHANGE', shard: 2, change: 1, reason: 'three' },
  { kind: 'REBALANCE', movesSlots: false },
  { kind: 'END-REBALANCE' },
  { kind: 'REBALANCE', movesSlots: true },
  { kind: 'HOME', shard: 1, node: 4, isPinned: true },
  { kind: 'REQUEST', ranges: [{ first: 5, last: 20 }], to: 4 },
  { kind: 'MOVE', request: 1, ranges: [{ first: 5, last: 9 }] },
  { kind: 'COMMIT', move: 1 },
  { kind: 'DONE', move: 1, shard: 1 },
  { kind: 'DONE', move: 1, shard: 4 },
  { kind: 'MOVE', request: 1, ranges: [{ first: 10, last: 20 }] },
  { kind: 'ABORT', move: 2, reason: 'four' },
  { kind: 'CANCEL', request: 1 },
  { ...state(3, 'lost'), removeWhenEmpty: true },
]
