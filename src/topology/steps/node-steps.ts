// The changes of a node's state that need no operator.

import { META_SHARD, type Ms } from '../../base/types.ts'
import { usesNode } from '../map-queries.ts'
import type { MetaCommands } from '../meta-command.ts'
import type { NodeRecord } from '../slot-map.ts'
import { nodeNames, type PlacementStep, type Situation } from './situation.ts'

/** A joining node that is silent for so long is removed. */
const JOIN_MS: Ms = 600_000

/**
 * More than two nodes, and more than a third of all, are silent. Then the network has probably failed, and copies would
 * only add load. Lost nodes do not count, so an operator can overrule it.
 *
 * @returns a sentence for operators, or null
 */
export function massFailure(situation: Situation): string | null {
  const nodes = [...situation.map.nodes.values()].filter(
    ({ state }) => state !== 'lost' && state !== 'joining',
  )
  const silent = nodes.map(({ id }) => id).filter(id => !situation.isUp(id))
  if (silent.length <= 2 || silent.length * 3 <= nodes.length) return null
  return `${nodeNames(silent)} are down at once, so nothing moves: check the network, and remove the nodes that are gone for good`
}

/** A node has joined, has returned, or is ready to be removed. */
export function nodeStep(situation: Situation, node: NodeRecord): PlacementStep | null {
  const { id, state, stateBefore = 'active' } = node
  if (
    node.removeWhenEmpty === true &&
    !situation.map.allShards().some(shard => usesNode(shard, id))
  )
    return removal(node, 'it has no replicas left')
  if (state === 'lost' && situation.isUp(id))
    return stateStep(node, stateBefore === 'joining' ? 'active' : stateBefore, 'it has returned')
  if (state !== 'joining') return null
  if (situation.silentFor(id) >= JOIN_MS) return removal(node, 'it has not finished joining')
  if (!situation.isUp(id)) return null
  const hasMap = situation.view.shards.get(META_SHARD)?.learnersInSync.includes(id) === true
  return hasMap ? stateStep(node, 'active', 'it has joined') : situation.wait()
}

export function lossStep(situation: Situation, node: NodeRecord): PlacementStep | null {
  const { replaceAfterMs } = situation.map.settings
  if (
    node.state === 'lost' ||
    node.state === 'joining' ||
    situation.silentFor(node.id) < replaceAfterMs
  )
    return null
  return stateStep(node, 'lost', `it was silent for ${Math.round(replaceAfterMs / 1000)} s`)
}

function stateStep(
  { id, name }: NodeRecord,
  state: MetaCommands['STATE']['state'],
  reason: string,
): PlacementStep {
  return {
    command: { kind: 'STATE', node: id, state, reason },
    text: `set ${name} to ${state}: ${reason}`,
    bytes: 0,
  }
}

function removal({ id, name }: NodeRecord, reason: string): PlacementStep {
  return { command: { kind: 'REMOVE', node: id }, text: `remove ${name}: ${reason}`, bytes: 0 }
}
