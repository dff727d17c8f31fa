// The commands with which `redis-cli --cluster` moves slots and removes nodes (docs/scaling.md).
//
// In Redis a node owns slots. Here it stands for the shards that are at home on it.

import { SLOT_COUNT } from '../../base/slot.ts'
import type { Ms, Slot } from '../../base/types.ts'
import { OK, syntaxError } from '../../machine/replies/reply.ts'
import { homeOf, usesNode } from '../../topology/map-queries.ts'
import { shardsText } from '../../topology/shards-text.ts'
import type { NodeRecord } from '../../topology/slot-map.ts'
import type { RunCommand } from '../node-command.ts'
import { dismissal } from './changes.ts'
import { migration } from './migration.ts'
import {
  type AdminOperation,
  type AdminResult,
  numberAt,
  type Operate,
  onlyInCluster,
  wordAt,
} from './operation.ts'
import { withShardAt } from './slot-requests.ts'
import { duePlan } from './work.ts'

/** Time for this node's map to show what another node has answered. */
const LAG_MS: Ms = 3_000
/** Time for a leader to get to its home. */
const HANDOVER_MS: Ms = 30_000

function leads({ map, ports }: AdminOperation, node: NodeRecord, slot: Slot): boolean {
  return ports.directory.leaderOf(map.ownerOf(slot)) === node.id
}

/** MIGRATING does the whole move, so redis-cli finds no keys to migrate. The other forms change nothing. */
const setSlot: Operate = (operation, argv) => {
  const slot = numberAt(argv, 2)
  if (Number.isNaN(slot) || slot >= SLOT_COUNT) return 'Invalid or out of range slot'
  const action = wordAt(argv, 3).toUpperCase()
  if (action === 'STABLE' && argv.count === 4) return OK
  if (argv.count !== 5 || !['IMPORTING', 'MIGRATING', 'NODE'].includes(action))
    return 'Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP'
  return operation.withNode(wordAt(argv, 4), node => {
    if (action === 'IMPORTING') return OK
    if (action === 'MIGRATING') return moveSlot(operation, slot, node)
    return operation.until(waited => {
      const { map } = operation
      if (leads(operation, node, slot) || map.shards.get(map.ownerOf(slot))?.voters[0] === node.id)
        return OK
      return waited < LAG_MS
        ? null
        : `slot ${slot} is not on ${node.name}: CLUSTER SETSLOT ${slot} MIGRATING moves it with its keys`
    })
  })
}

function moveSlot(operation: AdminOperation, slot: Slot, node: NodeRecord): AdminResult {
  const ranges = [{ first: slot, last: slot }]
  const awaitLeader = (): AdminResult =>
    operation.until(waited => {
      if (leads(operation, node, slot)) return OK
      return waited < HANDOVER_MS
        ? null
        : `slot ${slot} has moved, but ${node.name} does not lead its shard`
    })
  return withShardAt(operation, node, ranges, to =>
    operation.request({ kind: 'REQUEST', ranges, to }, id =>
      operation.until(() => {
        const request = operation.map.requests.get(id)
        if (request?.state === 'open') return null
        if (operation.map.ownerOf(slot) === to) return awaitLeader()
        return `slot ${slot} has not moved: ${request?.reason || 'its request was cancelled'}`
      }),
    ),
  )
}

/** redis-cli sends it to all nodes, and also to the node itself, which it knows as a replica too. */
const forget: Operate = (operation, argv) => {
  const name = wordAt(argv, 2)
  if (operation.wasRemoved(name)) return OK
  return operation.withNode(name, node => {
    if (node.removeWhenEmpty === true) return OK
    const { map, ports } = operation
    const hasSlots = [...map.shards.values()].some(
      ({ id, ranges }) => ranges.length > 0 && ports.directory.leaderOf(id) === node.id,
    )
    if (hasSlots) return `${node.name} leads slots: move them away first`
    const others = [...map.nodes.values()].filter(each => each !== node && each.state === 'active')
    if (others.length < map.settings.replicas)
      return `${map.settings.replicas} replicas need as many active nodes besides ${node.name}: add a node first`
    return operation.request(dismissal(operation, node), () => OK)
  })
}

/** The last command of `del-node`. After its reply the node can be switched off; it also ends by itself. */
const reset: Operate = (operation, argv) => {
  if (argv.count > 3 || !['', 'SOFT', 'HARD'].includes(wordAt(argv, 2).toUpperCase()))
    return syntaxError
  const { self } = operation.ports
  return operation.until(waited => {
    const { map } = operation
    if (operation.cluster.isRemoved) return OK
    if (map.nodes.get(self)?.removeWhenEmpty !== true)
      return waited < LAG_MS
        ? null
        : 'CLUSTER RESET is only for a node that is being removed: send CLUSTER FORGET first'
    if (!map.allShards().some(shard => usesNode(shard, self))) return OK
    return waited < HANDOVER_MS ? null : (duePlan(operation).obstacles[0]?.reason ?? null)
  })
}

/** Leaders return to their homes by themselves, so this only waits. */
const failover: Operate = (operation, argv) => {
  if (argv.count > 2) return 'CLUSTER FAILOVER takes no option: a leader always needs a majority'
  const { self, directory } = operation.ports
  return operation.until(waited => {
    const { nodes, shards } = operation.map
    if (nodes.get(self)?.state !== 'active') return `n${self} is not active`
    const own = [...shards.values()].filter(shard => homeOf(shard) === self).map(({ id }) => id)
    if (own.length === 0) return `n${self} is home to no shard: see SLOTCAST TRANSFER`
    const away = own.filter(id => directory.leaderOf(id) !== self)
    if (away.length === 0) return OK
    return waited < HANDOVER_MS
      ? null
      : `n${self} cannot lead ${shardsText(away)} now: its /readyz says why`
  })
}

export const REDIS_CLUSTER_CHANGES: Readonly<Record<string, RunCommand>> = {
  setslot: onlyInCluster(setSlot),
  migration: onlyInCluster(migration),
  forget: onlyInCluster(forget),
  reset: onlyInCluster(reset),
  failover: onlyInCluster(failover),
}
