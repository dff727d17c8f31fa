// CLUSTER: the slot map in the forms that Redis Cluster clients read.
//
// In Redis a node is either a leader with slots or a replica of one leader. Our nodes lead some shards and follow
// others. So NODES lists each node as a leader with the slots that it leads, and again as a replica of each node that
// it follows, under other ids. In SLOTS, clients tell nodes apart by address. There, followers have a port of their own
// (`replicaPortOffset`). If none is configured, SLOTS names only followers that never lead. SHARDS joins the shards of
// each leader, because clients keep one shard for each address, and lists all their followers.

import type { Argv } from '../../base/argv.ts'
import { SLOT_COUNT, slotOf } from '../../base/slot.ts'
import { NO_NODE, type NodeId, type ShardId } from '../../base/types.ts'
import { parseInteger } from '../../machine/integers.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import {
  array,
  bulk,
  fail,
  integer,
  NULL,
  notInteger,
  type Reply,
  text,
} from '../../machine/replies/reply.ts'
import {
  clusterNodeId,
  type NodeInfo,
  type ShardInfo,
  type SlotMap,
  type SlotRange,
  UNASSIGNED,
} from '../../topology/slot-map.ts'
import { REDIS_CLUSTER_CHANGES } from '../admin/redis-cluster.ts'
import type { BrokerContext } from '../broker-context.ts'
import { LATER, NO_POSITION, type RunCommand } from '../node-command.ts'
import { record } from '../record.ts'
import { FOLLOWER_ROLE_WORD, LEADER_WORD, REPLICAS_OLD_WORD } from '../redis-words.ts'
import { clusterDisabled, overloaded } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import { answerLater, container, summaries } from './define.ts'

/** Redis needs these commands from an operator. Here the meta shard does their work. */
const REFUSED = [
  'addslots',
  'addslotsrange',
  'bumpepoch',
  'delslots',
  'delslotsrange',
  'flushslots',
  'meet',
  'replicate',
  'saveconfig',
  'set-config-epoch',
]

/** Digits at the end of a node id: zeros for a node as a leader, the leader's number for its replica. */
const ROLE_DIGITS = 8

function map(items: readonly Reply[]): Reply {
  return { kind: 'map', items }
}

/** The leader of `shard`. If it has none, its preferred leader. */
function leaderOf(context: BrokerContext, shard: ShardInfo): NodeId {
  const { directory } = context.ports
  const leader = directory.leaderOf(shard.id)
  return directory.map().nodes.has(leader) ? leader : (shard.voters[0] ?? NO_NODE)
}

/** Leader first. */
function membersOf(context: BrokerContext, slots: SlotMap, shard: ShardInfo): NodeInfo[] {
  const leader = leaderOf(context, shard)
  const ids = [leader, ...shard.voters.filter(id => id !== leader)]
  return ids.map(id => slots.nodes.get(id)).filter(node => node !== undefined)
}

function byStart(a: { readonly first: number }, b: { readonly first: number }): number {
  return a.first - b.first
}

type ListedRange = SlotRange & { readonly members: readonly NodeInfo[] }

/** The id of `node` as a replica of `leader`, or its own id if both are the same. */
function idOf(node: NodeInfo, leader: NodeInfo): string {
  const id = clusterNodeId(node)
  return node === leader
    ? id
    : id.slice(0, -ROLE_DIGITS) + leader.id.toString(16).padStart(ROLE_DIGITS, '0')
}

/** The port of `node` as a replica of `leader`, or its own port if both are the same. */
function portOf(context: BrokerContext, node: NodeInfo, leader: NodeInfo): number {
  return node.resp.port + (node === leader ? 0 : context.ports.options.replicaPortOffset)
}

/**
 * Removes nodes that clients must not see as followers: those that are down, and, without ports of their own for
 * followers, those that also lead. In that case only nodes are listed that lead nothing and are the first voter of no
 * shard.
 *
 * Redis knows no node that is both, and clients take a node for one of the two. ioredis and node-redis send READONLY to
 * replicas only, and a node that is both would redirect them. A node that leads nothing just now would go on answering
 * stale reads on these connections, to clients that never asked for any. redis-py sends DBSIZE and FLUSHALL only to
 * nodes that it first saw as leaders.
 */
function clearRoles(
  context: BrokerContext,
  ranges: readonly ListedRange[],
): readonly ListedRange[] {
  const { directory, options } = context.ports
  if (options.replicaPortOffset > 0) {
    return ranges.map(range => {
      const members = range.members.filter(
        (node, i) => i === 0 || directory.isDown?.(node.id) !== true,
      )
      return { ...range, members }
    })
  }
  const leaders = new Set(ranges.map(({ members }) => members[0]?.id))
  for (const { voters } of directory.map().shards.values()) leaders.add(voters[0])
  return ranges.map(range => {
    const [leader, ...followers] = range.members
    if (leader === undefined) return range
    const known = followers.filter(({ id }) => !leaders.has(id) && directory.isDown?.(id) !== true)
    return { ...range, members: [leader, ...known] }
  })
}

const slotsReply: RunCommand = context => {
  const slots = context.ports.directory.map()
  const ranges = [...slots.shards.values()].flatMap(shard =>
    shard.ranges.map(range => ({ ...range, members: membersOf(context, slots, shard) })),
  )
  return array(
    clearRoles(context, ranges.sort(byStart)).map(({ first, last, members }) =>
      array([
        integer(first),
        integer(last),
        ...members.map((node, _, [leader = node]) =>
          array([
            text(node.resp.host),
            integer(portOf(context, node, leader)),
            text(idOf(node, leader)),
            map([]),
          ]),
        ),
      ]),
    ),
  )
}

/** What SHARDS calls a shard: all that one node leads. */
type JoinedShard = { offset: number; readonly members: Set<NodeInfo> }

const shardsReply: RunCommand = context => {
  const { directory } = context.ports
  const slots = directory.map()
  const led = ledRanges(context, slots)
  const byLeader = new Map<NodeId, JoinedShard>()
  for (const shard of slots.shards.values()) {
    const leader = leaderOf(context, shard)
    const joined = byLeader.get(leader) ?? { offset: 0, members: new Set() }
    joined.offset += context.ports.shard(shard.id)?.replica.commit ?? 0
    for (const node of membersOf(context, slots, shard)) joined.members.add(node)
    byLeader.set(leader, joined)
  }
  const shards = [...byLeader].map(([leader, { offset, members }]) => ({
    offset,
    members: [...members],
    ranges: led.get(leader) ?? [],
  }))
  // As in Redis, an empty node is a shard without slots.
  const listed = new Set(shards.flatMap(({ members }) => members))
  for (const node of slots.nodes.values())
    if (!listed.has(node)) shards.push({ offset: 0, members: [node], ranges: [] })
  return array(
    shards.map(({ offset, members, ranges }) => {
      return record({
        slots: array(ranges.flatMap(({ first, last }) => [integer(first), integer(last)])),
        nodes: array(
          members.map((node, i, [leader = node]) =>
            record({
              id: idOf(node, leader),
              port: portOf(context, node, leader),
              ip: node.resp.host,
              endpoint: node.resp.host,
              role: i === 0 ? LEADER_WORD : 'replica',
              'replication-offset': offset,
              health: directory.isDown?.(node.id) === true ? 'fail' : 'online',
            }),
          ),
        ),
      })
    }),
  )
}

/** The slot ranges that each node leads. Adjacent ranges are joined. */
function ledRanges(context: BrokerContext, slots: SlotMap): ReadonlyMap<NodeId, SlotRange[]> {
  const led = new Map<NodeId, SlotRange[]>()
  const all = [...slots.shards.values()].flatMap(shard =>
    shard.ranges.map(range => ({ ...range, leader: leaderOf(context, shard) })),
  )
  for (const { first, last, leader } of all.sort(byStart)) {
    const ranges = led.get(leader) ?? []
    const before = ranges.at(-1)
    if (before !== undefined && before.last + 1 === first)
      ranges[ranges.length - 1] = { first: before.first, last }
    else ranges.push({ first, last })
    led.set(leader, ranges)
  }
  return led
}

function nodesText(context: BrokerContext): string {
  const { directory, self } = context.ports
  const slots = directory.map()
  const led = ledRanges(context, slots)
  let lines = ''
  for (const node of slots.nodes.values()) {
    const down = directory.isDown?.(node.id) === true
    const flags = `${node.id === self ? 'myself,' : ''}${LEADER_WORD}${down ? ',fail' : ''}`
    const ranges = (led.get(node.id) ?? []).map(({ first, last }) =>
      first === last ? ` ${first}` : ` ${first}-${last}`,
    )
    const address = `${node.resp.host}:${node.resp.port}@${node.peer.port}`
    const link = down ? 'disconnected' : 'connected'
    lines += `${clusterNodeId(node)} ${address} ${flags} - 0 0 ${slots.epoch} ${link}${ranges.join('')}\n`
  }
  // Leaders come first, because some clients keep the first line of each address.
  for (const leader of slots.nodes.values()) lines += replicaLines(context, slots, leader).join('')
  return lines
}

/** A line for each node that is up and follows a shard of `leader`. */
function replicaLines(context: BrokerContext, slots: SlotMap, leader: NodeInfo): string[] {
  const followers = new Set<NodeId>()
  for (const shard of slots.shards.values()) {
    if (shard.ranges.length === 0 || leaderOf(context, shard) !== leader.id) continue
    for (const id of shard.voters) if (id !== leader.id) followers.add(id)
  }
  return [...followers].flatMap(id => {
    const node = slots.nodes.get(id)
    if (node === undefined || context.ports.directory.isDown?.(id) === true) return []
    const name = idOf(node, leader)
    const address = `${node.resp.host}:${portOf(context, node, leader)}@${node.peer.port}`
    return [
      `${name} ${address} ${FOLLOWER_ROLE_WORD} ${clusterNodeId(leader)} 0 0 ${slots.epoch} connected\n`,
    ]
  })
}

function infoText(context: BrokerContext): string {
  const { directory } = context.ports
  const slots = directory.map()
  let assigned = 0
  let served = 0
  const leaders = new Set<NodeId>()
  for (const shard of slots.shards.values()) {
    const leader = directory.leaderOf(shard.id)
    let count = 0
    for (const { first, last } of shard.ranges) count += last - first + 1
    assigned += count
    if (leader === NO_NODE || count === 0) continue
    served += count
    leaders.add(leader)
  }
  const fields: readonly (readonly [string, string | number])[] = [
    ['cluster_state', served === SLOT_COUNT ? 'ok' : 'fail'],
    ['cluster_slots_assigned', assigned],
    ['cluster_slots_ok', served],
    ['cluster_slots_pfail', 0],
    ['cluster_slots_fail', assigned - served],
    ['cluster_known_nodes', slots.nodes.size],
    ['cluster_size', leaders.size],
    ['cluster_current_epoch', slots.epoch],
    ['cluster_my_epoch', slots.epoch],
    ['cluster_stats_messages_sent', 0],
    ['cluster_stats_messages_received', 0],
    ['total_cluster_links_buffer_limit_exceeded', 0],
  ]
  return fields.map(([name, value]) => `${name}:${value}\r\n`).join('')
}

const myId: RunCommand = context => {
  const node = context.ports.directory.map().nodes.get(context.ports.self)
  return text(node === undefined ? ''.padEnd(40, '0') : clusterNodeId(node))
}

/** The id of a shard, 40 hex digits: the cluster's id and the shard's number. */
function shardIdText(slots: SlotMap, shard: ShardId): string {
  return `${slots.clusterId.padEnd(32, '0').slice(0, 32)}${shard.toString(16).padStart(8, '0')}`
}

/** The first shard that this node leads, else the first with a replica here. */
const myShardId: RunCommand = context => {
  const mine = context.ledShards()[0] ?? context.shards()[0]
  return text(shardIdText(context.ports.directory.map(), mine?.replica.shard ?? UNASSIGNED))
}

function slotAt(argv: Argv, i: number): number | null {
  const slot = parseInteger(argv, i)
  return slot === null ? null : Number(slot)
}

/**
 * Answers with what `show` makes of the keys of `slot` here: a leader's, and after READONLY a follower's too. redis-cli
 * would try to migrate keys that it finds on another node than their leader.
 *
 * @param show gets null if this node shows no keys
 */
function showSlot(
  { ports }: BrokerContext,
  session: Session,
  position: number,
  slot: number,
  show: (keyspace: Keyspace | null) => Reply,
): Reply | typeof LATER {
  const shard = ports.shard(ports.directory.map().ownerOf(slot))
  if (shard === undefined || !(shard.replica.isLeader || session.readonly)) return show(null)
  const run = (): Reply => session.replyOf(() => show(shard.machine.keyspace))
  // In a transaction nothing can wait.
  if (shard.replica.isLeader || position === NO_POSITION) return run()
  session.markRead(position)
  session.replies.markSlot(position, slot)
  return shard.replica.requests.readStale(session, position, { run }) === null ? LATER : overloaded
}

const countKeysInSlot: RunCommand = (context, session, argv, position) => {
  const slot = slotAt(argv, 2)
  if (slot === null) return notInteger
  if (slot < 0 || slot >= SLOT_COUNT) return fail('ERR Invalid slot')
  return showSlot(context, session, position, slot, keyspace =>
    integer(keyspace?.countInSlot(slot) ?? 0),
  )
}

const getKeysInSlot: RunCommand = (context, session, argv, position) => {
  const slot = slotAt(argv, 2)
  const count = slotAt(argv, 3)
  if (slot === null || count === null) return notInteger
  if (slot < 0 || slot >= SLOT_COUNT || count < 0) return fail('ERR Invalid slot or number of keys')
  return showSlot(context, session, position, slot, keyspace => {
    const keys = keyspace?.keysInSlot(slot, count) ?? []
    return array(keys.map(key => bulk(Buffer.from(key, 'latin1'))))
  })
}

const replicas: RunCommand = (context, _session, argv) => {
  const wanted = argv.latin1(2)
  const slots = context.ports.directory.map()
  for (const node of slots.nodes.values())
    if (clusterNodeId(node) === wanted)
      return array(replicaLines(context, slots, node).map(line => text(line.trimEnd())))
  return fail(`ERR Unknown node ${wanted}`)
}

/** CLUSTER READMIT, which Redis does not have: takes back a node that lost its data directory. */
const readmitNode: RunCommand = (context, session, argv, position) => {
  const { readmit } = context.ports
  const isStandalone = !context.ports.options.clusterEnabled && context.noSlots === null
  if (readmit === undefined || isStandalone) return clusterDisabled
  return answerLater(session, position, done => readmit(argv.latin1(2), done))
}

/**
 * CLUSTER RECOVERY, which Redis does not have: shows which data `slotcast recover` may have lost, until an operator
 * acknowledges it. Standalone nodes have it too, because their disks can be damaged as well.
 */
const recovery: RunCommand = (context, session, argv, position) => {
  const port = context.ports.recovery
  if (argv.count === 2) {
    const notice = port?.notice() ?? null
    return notice === null ? NULL : { kind: 'verbatim', text: notice }
  }
  if (argv.count > 3 || !argv.is(2, 'ACKNOWLEDGE'))
    return fail('ERR syntax error: CLUSTER RECOVERY [ACKNOWLEDGE]')
  if (port === undefined) return fail('ERR there is no recovery to acknowledge')
  return answerLater(session, position, done => port.acknowledge(done))
}

const ANSWERED: Readonly<Record<string, RunCommand>> = {
  info: context => ({ kind: 'verbatim', text: infoText(context) }),
  nodes: context => ({ kind: 'verbatim', text: nodesText(context) }),
  slots: slotsReply,
  shards: shardsReply,
  keyslot: (_context, _session, argv) => integer(slotOf(argv.bytes(2))),
  myid: myId,
  myshardid: myShardId,
  countkeysinslot: countKeysInSlot,
  getkeysinslot: getKeysInSlot,
  ...REDIS_CLUSTER_CHANGES,
  readmit: readmitNode,
  replicas,
  [REPLICAS_OLD_WORD]: replicas,
}

/** Without slots all subcommands are refused but HELP, READMIT and RECOVERY. */
function inCluster(run: RunCommand): RunCommand {
  return (context, session, argv, position) =>
    context.ports.options.clusterEnabled ? run(context, session, argv, position) : clusterDisabled
}

function refused(word: string): RunCommand {
  const why = `ERR CLUSTER ${word.toUpperCase()} is not supported: the cluster manages nodes and slots itself`
  return () => fail(why)
}

const OF_CLUSTERS = [
  ...Object.entries(ANSWERED),
  ...REFUSED.map(word => [word, refused(word)] as const),
].map(([word, run]) => [word, inCluster(run)] as const)

export const CLUSTER_COMMAND = container(
  'cluster',
  { ...Object.fromEntries(OF_CLUSTERS), readmit: readmitNode, recovery },
  summaries('cluster', { ...ANSWERED, recovery }),
)
