// The results of a survey as text: for the terminal, and for the notice of the new cluster.

import { META_SHARD, type ShardId } from '../base/types.ts'
import { runningLoad } from '../topology/load-rules.ts'
import { type BaseExtents, NAMED_MAX } from './base-extents.ts'
import { type LostExtent, lostText } from './extent-copies.ts'
import type { RecoverySurvey, ShardCopy, ShardFinding, SkippedEntry } from './survey.ts'

/** What a cluster that is restored from the best copies may lack, one sentence each. */
export function lossesOf(
  { meta, shards }: RecoverySurvey,
  extents: BaseExtents,
  skipped: SkippedEntry | null,
): readonly string[] {
  const losses = shards
    .filter(({ isServed }) => !isServed)
    .map(finding => `${nameOf(finding.shard)}: ${lossOf(finding)}`)
  for (const lost of extents.lost.slice(0, NAMED_MAX))
    losses.push(`${nameOf(lost.shard)}: ${lostText(lost)} is lost`)
  if (extents.lost.length > NAMED_MAX)
    losses.push(`${extents.lost.length} extents are lost in all, which recovery.txt names`)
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

export function printSurvey({ meta, shards }: RecoverySurvey, extents: BaseExtents): string {
  const { clusterId, nodes } = meta.map
  const lines = [`cluster ${clusterId}, ${nodes.size} nodes, ${shards.length - 1} shards`]
  if (meta.users.rows.size > 0) lines.push(`users: ${[...meta.users.rows.keys()].join(', ')}`)
  for (const finding of shards)
    lines.push(
      '',
      printFinding(
        finding,
        extents.lost.filter(({ shard }) => shard === finding.shard),
      ),
    )
  lines.push('', verdictOf(shards, extents))
  return lines.join('\n')
}

function nameOf(shard: ShardId): string {
  return shard === META_SHARD ? 'shard 0, the map and the users' : `shard ${shard}`
}

function printFinding(finding: ShardFinding, lost: readonly LostExtent[]): string {
  const { shard, missing, copies, isServed } = finding
  const served = lost.length === 0 ? 'nothing is lost' : 'ENTRIES ARE LOST'
  const verdict = isServed ? served : `NO MAJORITY, ${lossOf(finding)}`
  return [
    `${nameOf(shard)}: ${verdict}`,
    ...copies.map(
      (copy, i) => `  n${copy.node}${i === 0 ? ', the best copy' : ''}: ${printCopy(copy)}`,
    ),
    ...missing.map(node => `  n${node}: no directory was given`),
    ...lost.map(each => `  no intact copy of ${lostText(each)}`),
  ].join('\n')
}

function printCopy({ last, lastTerm, damage, reason }: ShardCopy): string {
  const state = damage === 'lost' ? `damaged: ${reason}` : (reason ?? 'whole')
  return `up to entry ${last} of term ${lastTerm}, ${state}`
}

function verdictOf(shards: readonly ShardFinding[], extents: BaseExtents): string {
  const isServed = shards.every(each => each.isServed)
  const flags = `${isServed ? '' : '--accept-loss'} ${extents.flags}`.trim()
  if (flags === '') return 'Nothing is lost: start these nodes.'
  const what = isServed ? 'have lost entries' : 'cannot serve again by themselves'
  return [
    `These nodes ${what}. If any other directory or copy is left, add it: it may have more.`,
    `To continue without what is missing: slotcast recover apply ${flags} --out NEW_DIR DIR...`,
  ].join('\n')
}
