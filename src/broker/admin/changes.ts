// The SLOTCAST commands that change nodes, homes, settings and the level. Each is answered when the map shows it.

import type { NodeId, ShardId } from '../../base/types.ts'
import { array, text } from '../../machine/replies/reply.ts'
import { usesNode } from '../../topology/map-queries.ts'
import type { MetaCommand } from '../../topology/meta-command.ts'
import type { ClusterSettings, NodeRecord } from '../../topology/slot-map.ts'
import { record } from '../record.ts'
import {
  type AdminOperation,
  type AdminResult,
  numberAt,
  type Operate,
  wordAt,
} from './operation.ts'

const TOKEN_BYTES = 24
const TOKEN_TTL_MS = 3_600_000
const reason = 'an operator asked for it'

export const createToken: Operate = (operation, argv) => {
  const bounds = { uses: 1, ttlMs: TOKEN_TTL_MS }
  for (let i = 2; i < argv.count; i += 2) {
    if (argv.is(i, 'USES')) bounds.uses = numberAt(argv, i + 1)
    else if (argv.is(i, 'TTL')) bounds.ttlMs = numberAt(argv, i + 1)
    else return 'syntax error: SLOTCAST TOKEN [USES count] [TTL milliseconds]'
  }
  const { random, sha256 } = operation.ports
  // The prefix keeps YAML from reading it as a number.
  const token = `join-${Buffer.from(random.bytes(TOKEN_BYTES)).toString('hex')}`
  return operation.request({ kind: 'TOKEN', hash: sha256(Buffer.from(token)), ...bounds }, () => {
    const { silent } = operation.cluster.view()
    const addresses = [...operation.map.nodes.values()]
      .filter(({ id }) => !silent.has(id))
      .map(({ peer: { host, port } }) => text(`${host.includes(':') ? `[${host}]` : host}:${port}`))
    return record({ token, join_addresses: array(addresses) })
  })
}

export function setNodeState(state: 'active' | 'maintenance' | 'draining'): Operate {
  return (operation, argv) =>
    operation.withNode(wordAt(argv, 2), node => {
      if (node.state === 'joining')
        return `${node.name} is still joining, and will become active automatically`
      return operation.request({ kind: 'STATE', node: node.id, state, reason })
    })
}

/** The command after which the controller moves the replicas of `node` away, and then removes it. */
export function dismissal(operation: AdminOperation, node: NodeRecord): MetaCommand {
  const state = operation.isUp(node) ? 'draining' : 'lost'
  return { kind: 'STATE', node: node.id, state, reason, removeWhenEmpty: true }
}

export const removeNode: Operate = (operation, argv) => {
  const name = wordAt(argv, 2)
  if (operation.wasRemoved(name)) return operation.changed()
  return operation.withNode(name, node => {
    const isUsed = operation.map.allShards().some(shard => usesNode(shard, node.id))
    const isReplaced = isUsed && (!operation.isUp(node) || node.removeWhenEmpty === true)
    return operation.request(
      isReplaced ? dismissal(operation, node) : { kind: 'REMOVE', node: node.id },
    )
  })
}

export const transferLeader: Operate = (operation, argv) =>
  operation.withNode(wordAt(argv, 3), node => {
    if (!operation.isUp(node)) return `${node.name} is down`
    return pinHome(operation, numberAt(argv, 2), node.id)
  })

/** Makes `node` the home of `shard`, and so its leader. */
export function pinHome(
  operation: AdminOperation,
  shard: ShardId,
  node: NodeId,
  then?: () => AdminResult,
): AdminResult {
  const home = { kind: 'HOME', shard, node } as const
  const pin = (): AdminResult => operation.request({ ...home, isPinned: true }, then)
  // Without slots a leader goes to its home only after a change of the map, and the node may be the home already.
  return operation.ports.options.clusterEnabled
    ? pin()
    : operation.request({ ...home, isPinned: false }, pin)
}

export const setBalance: Operate = (operation, argv) => {
  const word = wordAt(argv, 2).toUpperCase()
  if (argv.count === 3 && word === 'STOP') return operation.request({ kind: 'END-REBALANCE' })
  if (argv.count !== (word === 'KEEPSLOTS' ? 3 : 2))
    return 'syntax error: SLOTCAST REBALANCE [KEEPSLOTS | STOP]'
  return operation.request({ kind: 'REBALANCE', movesSlots: argv.count === 2 })
}

export const setSettings: Operate = (operation, argv) => {
  const settings: { -readonly [K in keyof ClusterSettings]?: ClusterSettings[K] } = {}
  for (let i = 2; i < argv.count; i += 2) {
    const name = wordAt(argv, i).toLowerCase()
    const value = wordAt(argv, i + 1).toLowerCase()
    if (name === 'replicas') settings.replicas = numberAt(argv, i + 1)
    else if (name === 'copy-rate') settings.copyBytesPerSecond = numberAt(argv, i + 1)
    else if (name === 'replace-after') settings.replaceAfterMs = numberAt(argv, i + 1)
    else if (name !== 'auto-balance')
      return `'${name}' is not one of replicas, copy-rate, replace-after, auto-balance`
    else if (value === 'on' || value === 'off') settings.autoBalance = value === 'on'
    else return 'auto-balance must be on or off'
  }
  return operation.request({ kind: 'SET', settings })
}

export const setUpgrade: Operate = (operation, argv) => {
  if (argv.is(2, 'APPLY'))
    return operation.after(done => operation.cluster.control.raiseLevel(done))
  const isHeld = argv.is(2, 'HOLD')
  if (!isHeld && !argv.is(2, 'RELEASE'))
    return 'syntax error: SLOTCAST UPGRADE HOLD | RELEASE | APPLY'
  return operation.request({ kind: 'HOLD', isHeld })
}
