// The level that a cluster could have, by what its nodes have said in their hellos.

import { LEVELS, type Level, type LevelRange, versionsText } from '../base/level.ts'
import type { NodeId } from '../base/types.ts'
import type { MetaCommand } from '../topology/meta-command.ts'
import type { SlotMap } from '../topology/slot-map.ts'

/** The levels of the build that a node runs now. Null: it is down, and may return with any build. */
export type LevelsOf = (node: NodeId) => LevelRange | null

/** The highest level that all `nodes` know. 0: one of them is down. */
export function commonLevel(nodes: Iterable<NodeId>, levelsOf: LevelsOf): Level {
  let level = LEVELS.max
  for (const node of nodes) level = Math.min(level, levelsOf(node)?.max ?? 0)
  return level
}

/** Asks for the highest level that all nodes know. If that is no higher, the refusal names the node that lacks one. */
export function levelCommand(map: SlotMap, levelsOf: LevelsOf): MetaCommand<'LEVEL'> {
  const next = Math.min(map.level + 1, LEVELS.max)
  const nodes = [...map.nodes.keys()].flatMap(id => {
    const levels = levelsOf(id)
    return levels === null ? [] : [{ id, levels }]
  })
  return { kind: 'LEVEL', level: Math.max(next, commonLevel(map.nodes.keys(), levelsOf)), nodes }
}

/** What keeps the cluster from its next level. */
export function levelAdvice(map: SlotMap, levelsOf: LevelsOf): string {
  for (const { id, name } of map.nodes.values()) {
    const levels = levelsOf(id)
    if (levels === null)
      return `${name} is down, and the cluster version is upgraded only while all nodes are up`
    if (levels.max <= map.level) return `${name} supports only ${versionsText(levels)}`
  }
  return '`slotcast ctl upgrade --apply` upgrades it'
}
