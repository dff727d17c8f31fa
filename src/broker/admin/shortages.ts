// Where memory or disk space has run out. Commands that add data are refused there, or a replica is paused.

import { EXTENTS_LEVEL } from '../../base/level.ts'
import { CURES, hasProblem, type NodeProblem, type NodeStatus } from '../../base/node-status.ts'
import type { NodeId, ShardId } from '../../base/types.ts'
import type { ClusterView } from '../../topology/cluster-view.ts'
import { shardsText } from '../../topology/shards-text.ts'
import type { SlotMap } from '../../topology/slot-map.ts'
import type { ClusterProblem } from './problem.ts'

const SHORTAGES: readonly string[] = ['memory-full', 'small-memory', 'disk-full', 'paused']
/** A node with a full disk also reports that it cannot write its log or its extents. */
const EFFECTS_OF_FULL_DISK: readonly string[] = ['slow', 'extents']

/** Whether a node's problem ends when it gets more memory or disk space. */
export function isShortage({ kind }: NodeProblem, status: NodeStatus): boolean {
  return (
    SHORTAGES.includes(kind) ||
    (EFFECTS_OF_FULL_DISK.includes(kind) && hasProblem(status, 'disk-full'))
  )
}

/** @param isMemoryFull whether a node that holds the shard is full */
export function shortages(
  map: SlotMap,
  view: ClusterView,
  isMemoryFull: (shard: ShardId) => boolean,
): readonly ClusterProblem[] {
  const announced = [...(view.statuses ?? [])]
    .sort(([a], [b]) => a - b)
    .flatMap(([, status]) => status.problems.filter(problem => isShortage(problem, status)))
    .map(({ kind, text, cure }) => ({ kind, text, advice: cure }))
  return [...announced, ...otherFullDisks(map, view), ...otherFullShards(map, view, isMemoryFull)]
}

/** The nodes whose memory the ids of jobs are filling. They still serve, so these are only warnings. */
export function idWarnings({ statuses }: ClusterView): readonly ClusterProblem[] {
  const all = [...(statuses ?? [])]
    .sort(([a], [b]) => a - b)
    .flatMap(([, { problems }]) => problems.filter(({ kind }) => kind === 'ids'))
  // Replicas tell much the same, so the cure comes only once.
  return all.map(({ kind, text, cure }, i) => ({
    kind,
    text,
    advice: i === all.length - 1 ? cure : '',
  }))
}

/** Earlier builds announce only their free bytes, and the earliest one figure for both memory and disk space. */
function otherFullDisks(map: SlotMap, view: ClusterView): readonly ClusterProblem[] {
  if (map.level < EXTENTS_LEVEL) return []
  return [...map.nodes.values()]
    .filter(({ id }) => !view.silent.has(id) && view.freeDiskBytes?.get(id) === 0)
    .filter(({ id }) => !hasProblem(view.statuses?.get(id), 'disk-full'))
    .map(({ name }) => ({
      kind: 'disk-full',
      text: `the disk of ${name} is full`,
      advice: CURES['disk-full'],
    }))
}

/** Leaders refuse data before a node's next announcement, and earlier builds never announce a full memory. */
function otherFullShards(
  map: SlotMap,
  { statuses }: ClusterView,
  isMemoryFull: (shard: ShardId) => boolean,
): readonly ClusterProblem[] {
  const isAnnounced = (node: NodeId): boolean => hasProblem(statuses?.get(node), 'memory-full')
  if ([...map.nodes.keys()].some(isAnnounced)) return []
  const full = [...map.shards.keys()].filter(isMemoryFull)
  if (full.length === 0) return []
  const text = `${shardsText(full)}: the memory of a node is full`
  return [{ kind: 'memory-full', text, advice: CURES['memory-full'] }]
}
