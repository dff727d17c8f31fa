// INFO: the list of its sections, and the sections about replication, shards and keys.

import { DATABASE_COUNT } from '../../base/database.ts'
import type { NodeId } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { BrokerContext } from '../broker-context.ts'
import { followerFields, offsetOf, withLeader } from '../no-slots/role.ts'
import type { RunCommand } from '../node-command.ts'
import {
  CONNECTED_REPLICAS_FIELD,
  FAILOVER_STATE_FIELD,
  LEADER_WORD,
  REPLICA_LINE_FIELD,
  REPLICATION_ID_FIELD,
  REPLICATION_OFFSET_FIELD,
} from '../redis-words.ts'
import { followedShards, shownLeader } from '../replica-port.ts'
import {
  clients,
  commandStats,
  cpu,
  errorStats,
  extents,
  type InfoContext,
  type InfoFields,
  latencyStats,
  memory,
  persistence,
  server,
  stats,
} from './info-sections.ts'

type InfoCommandContext = InfoContext & Pick<BrokerContext, 'noSlots'>

type Section = {
  readonly title: string
  /** @param leader this node, unless it follows in a cluster without slots or is asked at its replica port */
  readonly fields: (context: InfoContext, leader: NodeId) => InfoFields
  /** Only with ALL, EVERYTHING or its own name. */
  readonly onRequest?: true
}

const SECTIONS: readonly Section[] = [
  { title: 'Server', fields: server },
  { title: 'Clients', fields: clients },
  { title: 'Memory', fields: memory },
  { title: 'Persistence', fields: persistence },
  { title: 'Stats', fields: stats },
  { title: 'Replication', fields: replication },
  { title: 'Shards', fields: shards },
  { title: 'Extents', fields: extents },
  { title: 'CPU', fields: cpu },
  { title: 'Modules', fields: () => [] },
  { title: 'Commandstats', fields: commandStats, onRequest: true },
  { title: 'Errorstats', fields: errorStats },
  { title: 'Latencystats', fields: latencyStats, onRequest: true },
  { title: 'Cluster', fields: cluster },
  { title: 'Keyspace', fields: keyspace },
]

/** Nodes that follow a shard that this node leads. */
function followers(context: InfoContext): ReadonlySet<NodeId> {
  const { directory, self } = context.ports
  const found = new Set<NodeId>()
  for (const { replica } of context.ledShards())
    for (const node of directory.map().shards.get(replica.shard)?.voters ?? []) found.add(node)
  found.delete(self)
  return found
}

function replication(context: InfoContext, leader: NodeId): InfoFields {
  const { directory, options, self } = context.ports
  const map = directory.map()
  const offset = offsetOf(context)
  const isListed = (id: NodeId): boolean => options.mode !== 'no-slots' || !directory.isDown?.(id)
  const listed = leader === self ? [...followers(context)].filter(isListed) : []
  const lines = leader === self ? [['role', LEADER_WORD] as const] : followerFields(context, leader)
  const rows: [string, string][] = []
  for (const id of listed) {
    const node = map.nodes.get(id)
    if (node === undefined) continue
    const state = directory.isDown?.(id) === true ? 'offline' : 'online'
    const progress = options.mode === 'no-slots' ? `,offset=${offset},lag=0` : ''
    rows.push([
      `${REPLICA_LINE_FIELD}${rows.length}`,
      `ip=${node.resp.host},port=${node.resp.port},state=${state}${progress}`,
    ])
  }
  return [
    ...lines,
    [CONNECTED_REPLICAS_FIELD, listed.length],
    ...rows,
    [FAILOVER_STATE_FIELD, 'no-failover'],
    [REPLICATION_ID_FIELD, map.clusterId.padEnd(40, '0').slice(0, 40)],
    [REPLICATION_OFFSET_FIELD, offset],
  ]
}

/** A section that Redis does not have: the role and the progress of each replica. */
function shards(context: InfoContext): InfoFields {
  return context.shards().map(({ replica, machine }) => {
    const role = replica.isLeader ? 'leader' : 'follower'
    const { leader, commit, applied } = replica
    return [
      `shard${replica.shard}`,
      `role=${role},leader=n${leader},commit=${commit},applied=${applied},keys=${machine.size}`,
    ]
  })
}

function cluster(context: InfoContext): InfoFields {
  return [['cluster_enabled', context.ports.options.mode === 'cluster' ? 1 : 0]]
}

function keyspace(context: InfoContext, leader: NodeId): InfoFields {
  const inRole = leader === context.ports.self ? context.ledShards() : followedShards(context)
  const shown = context.ports.options.mode === 'no-slots' ? context.shards() : inRole
  const all = shown.flatMap(({ machine }) => machine.keyspace.databases)
  const lines: [string, string][] = []
  for (let database = 0; database < DATABASE_COUNT; database += 1) {
    const parts = all.filter(({ number }) => number === database)
    const keys = parts.reduce((sum, { size }) => sum + size, 0)
    const expires = parts.reduce((sum, { expiring }) => sum + expiring, 0)
    if (keys > 0)
      lines.push([`db${database}`, `keys=${keys},expires=${expires},avg_ttl=0,subexpiry=0`])
  }
  return lines
}

export const info: RunCommand<InfoCommandContext> = (context, session, argv, position) => {
  const wanted = new Set<string>()
  for (let i = 1; i < argv.count; i += 1) wanted.add(argv.upper(i))
  const all = wanted.has('ALL') || wanted.has('EVERYTHING')
  const usual = wanted.size === 0 || wanted.has('DEFAULT')
  const sections = SECTIONS.filter(
    ({ title, onRequest }) =>
      all || (usual && onRequest !== true) || wanted.has(title.toUpperCase()),
  )
  const make = (leader: NodeId): Reply => {
    const parts = sections.map(({ title, fields }) => {
      const lines = fields(context, leader).map(([field, value]) => `${field}:${value}\r\n`)
      return `# ${title}\r\n${lines.join('')}`
    })
    return { kind: 'verbatim', text: parts.join('\r\n') }
  }
  const { noSlots } = context
  return noSlots !== null && sections.some(({ fields }) => fields === replication)
    ? withLeader(noSlots.view, session, position, make)
    : make(shownLeader(context, session))
}
