// What is wrong with the cluster as this node sees it, and the command that mends it.

import { ELASTIC_LEVEL } from '../../base/level.ts'
import type { ClusterView } from '../../topology/cluster-view.ts'
import { shardsText } from '../../topology/shards-text.ts'
import type { NodeRecord, ShardRecord, SlotMap } from '../../topology/slot-map.ts'
import { nodeNames } from '../../topology/steps/situation.ts'
import { wantedVoters } from '../../topology/steps/voter-count.ts'
import type { OperationsPort } from './port.ts'
import type { ClusterProblem } from './problem.ts'
import { isShortage } from './shortages.ts'

type Applicant = ReturnType<OperationsPort['applicant']>

export function diagnose(
  map: SlotMap,
  view: ClusterView,
  applicant: OperationsPort['applicant'],
): readonly ClusterProblem[] {
  const shards = map.allShards()
  const problems = [...map.nodes.values()].flatMap(node =>
    view.silent.has(node.id)
      ? [{ ...downNode(map, view, node, applicant(node.id)), node: node.name }]
      : lagOf(map, view, node),
  )
  const add = (found: readonly ShardRecord[], what: string, advice = ''): void => {
    if (found.length > 0) problems.push({ text: `${named(found)}: ${what}`, advice })
  }
  const leaderless = shards.filter(({ id }) => !view.shards.has(id))
  const stopped = leaderless.filter(shard => !hasMajority(view, shard))
  const missing = [...view.silent.keys()].filter(node =>
    stopped.some(({ voters }) => voters.includes(node)),
  )
  add(
    stopped,
    `no majority without ${nodeNames(missing)}`,
    'If their data is permanently lost: `slotcast recover plan`, docs/recovery.md',
  )
  add(
    leaderless.filter(shard => hasMajority(view, shard)),
    'no leader is elected yet',
  )
  const { replicas } = map.settings
  add(
    [...map.shards.values()].filter(({ voters }) => voters.length < replicas),
    `fewer than ${replicas} replicas`,
  )
  add(
    shards.filter(({ id }) => (view.shards.get(id)?.lostExtents ?? 0) > 0),
    'entries on disk are damaged on all replicas',
    'See "Damaged entries of a stream" in docs/recovery.md',
  )
  return [...problems, ...lackOfMetaVoters(map), ...sickNodes(view)]
}

/** What the nodes say of themselves, except for what shortages.ts reports. */
function sickNodes({ statuses }: ClusterView): ClusterProblem[] {
  return [...(statuses ?? [])]
    .sort(([a], [b]) => a - b)
    .flatMap(([, status]) => status.problems.filter(problem => !isShortage(problem, status)))
    .filter(({ kind }) => kind !== 'ids')
    .map(({ text, cure }) => ({ text, advice: cure }))
}

/** The meta shard grows by one voter at a time. With two voters it needs both. */
function lackOfMetaVoters(map: SlotMap): ClusterProblem[] {
  const [voters, wanted] = [map.meta.voters.length, wantedVoters(map, map.meta)]
  if (map.level < ELASTIC_LEVEL || voters >= wanted) return []
  return [{ text: `the meta shard has ${voters} of ${wanted} voters` }]
}

function named(shards: readonly ShardRecord[]): string {
  return shardsText(shards.map(({ id }) => id))
}

function hasMajority(view: ClusterView, { voters }: ShardRecord): boolean {
  return voters.filter(node => view.silent.has(node)).length * 2 < voters.length
}

function lagOf(map: SlotMap, view: ClusterView, { id, name, state }: NodeRecord): ClusterProblem[] {
  if (state === 'joining')
    return [{ text: `${name} has not finished joining; if this persists, see its log` }]
  const own = view.statuses?.get(id)?.replicas ?? []
  const isPaused = (shard: ShardRecord): boolean =>
    own.some(each => each.shard === shard.id && each.isPaused)
  const behind = map
    .allShards()
    .filter(
      shard =>
        shard.voters.includes(id) && view.shards.get(shard.id)?.inSync.includes(id) === false,
    )
    .filter(shard => !isPaused(shard))
  return behind.length === 0
    ? []
    : [
        {
          text: `${name} has not caught up in ${named(behind)}; if this persists, its /readyz says why`,
        },
      ]
}

function downNode(
  map: SlotMap,
  view: ClusterView,
  node: NodeRecord,
  applicant: Applicant,
): ClusterProblem {
  const { id, name, state } = node
  const shards = map.allShards().filter(({ voters }) => voters.includes(id))
  const missing = shards.length === 0 ? '' : `, and is missing in ${named(shards)}`
  const text = `${name} is ${state === 'lost' ? 'lost' : 'down'}${missing}`
  const readmit = `\`slotcast ctl readmit ${name}\``
  const remove = `\`slotcast ctl remove ${name}\``
  // Neither command works without a majority.
  if (![map.meta, ...shards].every(shard => hasMajority(view, shard)))
    return { text, advice: 'Start it with its data, or check the network' }
  if (applicant !== null && applicant.incarnation !== node.incarnation) {
    const [kind, advice] = applicant.holdsData
      ? ['another', `Start it with its own, or with an empty one and run ${readmit}`]
      : ['an empty', `If the old one is permanently lost, run ${readmit}`]
    return { text: `${name} runs with ${kind} data directory${missing}`, advice }
  }
  const refill = `If its disk is lost, start it with an empty one and run ${readmit}`
  if (map.level < ELASTIC_LEVEL) return { text, advice: `Start it. ${refill}` }
  const others = [...map.nodes.values()].filter(
    each => each.state === 'active' && !view.silent.has(each.id),
  )
  if (shards.length > 0 && others.length < map.settings.replicas)
    return {
      text,
      advice: `Start it. ${refill}. If its machine is lost, let a new node join and run ${remove}`,
    }
  if (node.removeWhenEmpty === true) return { text: `${text}; it is being replaced` }
  return { text, advice: `Start it. If its disk or machine is lost, run ${remove}` }
}
