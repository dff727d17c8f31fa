// The results of a survey as text: for the terminal, and for the notice of the new cluster.

import { META_SHARD, type ShardId } from '../base/types.ts'
import { runningLoad } from '../topology/load-rules.ts'
import type { RecoverySurvey, ShardCopy, ShardFinding, SkippedEntry } from './survey.ts'

/** What a cluster that is restored from the best copies may lack, one sentence each. */
export function lossesOf(
  { meta, shards }: RecoverySurvey,
  skipped: SkippedEntry | null,
): readonly string[] {
  const losses = shards
    .filter(({ isServed }) => !isServed)
    .map(finding => `${nameOf(finding.shard)}: ${lossOf(finding)}`)
  const load = runningLoad(meta.map)
  if (load !== undefined)
    losses.push(
      `load ${load.id} was ${load.state}: it is over, and only some of its keys may be there`,
    )
  if (skipped === null) return losses
  return [...losses, `${nameOf(skipped.shard)}: entry ${skipped.index} was passed over`]
}

function lossOf({ shard, copies, newest, lost }: ShardFinding): string {
  // Nodes send their addresses again, and the shards know their slots.
  if (shard === META_SHARD)
    return 'changes of users may be missing: see ACL LIST before you let clients in'
  if (copies.length === 0) return 'no copy is left, it begins empty'
  const since = newest === null ? 'newer writes' : `writes after ${new Date(newest).toISOString()}`
  return `${since} may be missing${lost === 0 ? '' : `, ${lost} acknowledged entries are`}`
}

export function printSurvey({ meta, shards }: RecoverySurvey): string {
  const { clusterId, nodes } = meta.map
  const lines = [`cluster ${clusterId}, ${nodes.size} nodes, ${shards.length - 1} shards`]
  if (meta.users.rows.size > 0) lines.push(`users: ${[...meta.users.rows.keys()].join(', ')}`)
  for (const finding of shards) lines.push('', printFinding(finding))
  lines.push('', verdictOf(shards))
  return lines.join('\n')
}

function nameOf(shard: ShardId): string {
  return shard === META_SHARD ? 'shard 0, the map and the users' : `shard ${shard}`
}

function printFinding(finding: ShardFinding): string {
  const { shard, missing, copies, isServed } = finding
  const verdict = isServed ? 'nothing is lost' : `NO MAJORITY, ${lossOf(finding)}`
  return [
    `${nameOf(shard)}: ${verdict}`,
    ...copies.map(
      (copy, i) => `  n${copy.node}${i === 0 ? ', the best copy' : ''}: ${printCopy(copy)}`,
    ),
    ...missing.map(node => `  n${node}: no directory was given`),
  ].join('\n')
}

function printCopy({ last, lastTerm, damage, reason }: ShardCopy): string {
  const state = damage === 'lost' ? `damaged: ${reason}` : (reason ?? 'whole')
  return `up to entry ${last} of term ${lastTerm}, ${state}`
}

function verdictOf(shards: readonly ShardFinding[]): string {
  if (shards.every(({ isServed }) => isServed)) return 'Nothing is lost: start these nodes.'
  return [
    'These nodes cannot serve again by themselves. If any other directory or copy is left, add it: it may have more.',
    'To go on without what is missing: slotcast recover apply --accept-loss --out NEW_DIR DIR...',
  ].join('\n')
}
