// The session, the overview with its verdict, the findings and the history.

import * as z from 'zod'
import { NodeStatus } from '../../../api/schemas/cluster.ts'
import { Missing } from '../../../api/schemas/common.ts'
import {
  History,
  NodeLoad,
  type Overview,
  type OverviewNode,
  Problem,
  Totals,
} from '../../../api/schemas/overview.ts'
import { Findings } from '../../../api/schemas/queues.ts'
import { META_SHARD } from '../../../base/types.ts'
import { VERSION } from '../../../base/version.ts'
import type { Commands } from './commands.ts'
import { HttpFault, isUnavailable } from './faults.ts'
import type { Handlers } from './handler.ts'
import { decode, option } from './replies.ts'
import { mayWithoutKey } from './rights.ts'
import { verdictOf } from './verdict.ts'

const FINDINGS_SHOWN = '20'

const Health = z.object({
  problems: z.array(Problem),
  notes: z.array(z.string()),
  warnings: z.array(Problem),
})
const Load = z.object({ totals: Totals, nodes: z.array(NodeLoad), missing: Missing })
export const Nodes = z.object({ nodes: z.array(NodeStatus) })

/** The reply to a subcommand of SLOTCAST; null: the user may not run it. */
export async function partOf<S extends z.ZodType>(
  commands: Commands,
  schema: S,
  args: readonly string[],
): Promise<z.output<S> | null> {
  return commands.allows(['SLOTCAST', ...args]) ? decode(schema, await commands.report(args)) : null
}

export async function overviewOf(commands: Commands): Promise<Overview> {
  let unanswered: readonly string[] = []
  // Without an overview, a viewer would keep seeing the last verdict.
  const lacking = (error: unknown): null => {
    if (!isUnavailable(error)) throw error
    unanswered = [...commands.nodes.map(({ name }) => name), `n${commands.broker.self.id}`]
    return null
  }
  const [health, found, load, status] = await Promise.all([
    partOf(commands, Health, ['HEALTH']),
    partOf(commands, Findings, ['FINDINGS', 'COUNT', FINDINGS_SHOWN]).catch(lacking),
    partOf(commands, Load, ['OVERVIEW']).catch(lacking),
    partOf(commands, Nodes, ['NODES']),
  ])
  const absent = [...unanswered, ...(found?.missing ?? []), ...(load?.missing ?? [])]
  const missing = [...new Set(absent)].sort()
  const facts = {
    problems: health?.problems ?? null,
    notes: health && [
      ...health.warnings.map(({ text, advice }) => (advice ? `${text}. ${advice}` : text)),
      ...health.notes,
    ],
    findings: found?.findings ?? null,
    stuck: found?.stuck ?? null,
    warnings: found?.warnings ?? null,
    totals: load?.totals ?? null,
    nodes: nodesOf(commands, status?.nodes ?? null, load?.nodes ?? []),
    missing,
  }
  return { verdict: verdictOf(facts), ...facts }
}

function nodesOf(
  commands: Commands,
  statuses: readonly NodeStatus[] | null,
  loads: readonly NodeLoad[],
): OverviewNode[] | null {
  const loadOf = (name: string): NodeLoad | null => loads.find(({ node }) => node === name) ?? null
  if (statuses !== null)
    return statuses.map(({ nodeId: node, up, state, ledShardIds }) => {
      const leaders = ledShardIds.filter(shard => shard !== META_SHARD).length
      return { node, up, state, leaders, load: loadOf(node) }
    })
  if (loads.length === 0) return null
  const { broker } = commands
  const leaderIds = commands.allows(['CLUSTER', 'SHARDS'])
    ? [...broker.map().shards.keys()].map(shard => broker.leaderOf(shard))
    : null
  return commands.nodes.map(({ id, name: node }) => {
    const leaders = leaderIds?.filter(leader => leader === id).length ?? null
    return { node, up: loadOf(node) !== null, state: null, leaders, load: loadOf(node) }
  })
}

export const overviewHandlers = {
  async getSession({ commands }) {
    const { broker, caller } = commands
    return {
      user: Buffer.from(caller.account.user?.name ?? '', 'latin1').toString('utf8'),
      node: `n${broker.self.id}`,
      cluster: broker.map().clusterId,
      version: VERSION,
      mode: broker.self.mode,
      may: mayWithoutKey(commands),
    }
  },

  getOverview: ({ commands }) => overviewOf(commands),

  async listFindings({ commands, query }) {
    return decode(Findings, await commands.report(['FINDINGS', 'COUNT', String(query.count)]))
  },

  async getHistory({ commands, query: { since, key, group } }) {
    if (group !== undefined && key === undefined) throw new HttpFault(400, 'group needs key')
    const options = [...option('SINCE', since), ...option('KEY', key), ...option('GROUP', group)]
    return decode(History, await commands.report(['HISTORY', ...options]))
  },
} satisfies Partial<Handlers>
