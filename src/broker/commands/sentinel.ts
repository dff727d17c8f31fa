// SENTINEL: the commands by which clients find the leader of a cluster without slots. They answer for any name.

import type { Argv } from '../../base/argv.ts'
import { NO_NODE, type NodeId } from '../../base/types.ts'
import { array, fail, NULL_ARRAY, OK, type Reply, text } from '../../machine/replies/reply.ts'
import { mayLead, plannedVoters } from '../../topology/map-queries.ts'
import { clusterNodeId } from '../../topology/slot-map.ts'
import { pinHome } from '../admin/changes.ts'
import { onAnyNode } from '../admin/operation.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { LeaderView } from '../no-slots/leader-view.ts'
import type { NoSlots } from '../no-slots/no-slots.ts'
import { withLeader } from '../no-slots/role.ts'
import {
  followerRecords,
  leaderRecord,
  quorumOf,
  sentinelRecords,
} from '../no-slots/sentinel-records.ts'
import type { RunCommand } from '../node-command.ts'
import {
  LEADER_ADDRESS_WORD,
  LEADER_WORD,
  LEADERS_WORD,
  REPLICAS_OLD_WORD,
} from '../redis-words.ts'
import { container } from './define.ts'

const NAME_BYTES_MAX = 128
const nameTooLong = fail(`ERR the name is longer than ${NAME_BYTES_MAX} bytes`)
const noSentinel = fail(
  'ERR SENTINEL needs a cluster without slots: start with --no-slots, or with cluster.enabled false and three seeds',
)
const noGoodFollower = fail('NOGOODSLAVE No suitable replica to promote')
const inProgress = fail('INPROG Failover already in progress')

type Question = {
  readonly context: BrokerContext
  readonly view: LeaderView
  readonly name: string
}

function nameOf({ sentinelName }: NoSlots, argv: Argv): string {
  return argv.count > 2 ? argv.latin1(2) : sentinelName
}

/** A command whose reply depends on the leader. It waits for the end of an election. */
function aboutLeader(make: (question: Question, leader: NodeId) => Reply): RunCommand {
  return (context, session, argv, position) => {
    const { noSlots } = context
    if (noSlots === null) return noSentinel
    if (argv.count > 2 && argv.length(2) > NAME_BYTES_MAX) return nameTooLong
    const { view, events } = noSlots
    const name = nameOf(noSlots, argv)
    events.rememberName(name)
    return withLeader(view, session, position, id => make({ context, view, name }, id), true)
  }
}

function atOnce(make: (context: BrokerContext, view: LeaderView) => Reply): RunCommand {
  return context => (context.noSlots === null ? noSentinel : make(context, context.noSlots.view))
}

/** Without a leader it is nil, after which clients ask the next Sentinel. */
const leaderAddress = aboutLeader(({ context }, leader) => {
  const address = context.ports.directory.map().nodes.get(leader)?.resp
  return address === undefined ? NULL_ARRAY : array([text(address.host), text(`${address.port}`)])
})

const followers = aboutLeader(({ context, view }, leader) => followerRecords(context, view, leader))

const checkQuorum = atOnce(({ ports }, view) => {
  const usable = view.followersOf(NO_NODE).filter(({ id }) => !ports.directory.isDown?.(id)).length
  const counted = `${usable} usable Sentinels.`
  return usable >= quorumOf(view)
    ? { kind: 'simple', text: `OK ${counted} Quorum and failover authorization can be reached` }
    : fail(
        `NOQUORUM ${counted} Not enough available Sentinels to reach the majority and authorize a failover`,
      )
})

const myId = atOnce(({ ports: { directory, self } }) => {
  const node = directory.map().nodes.get(self)
  return text(node === undefined ? '' : clusterNodeId(node))
})

/** Makes a follower the home of the shard. As in Sentinel, the reply comes before the leader has changed. */
const failover: RunCommand = (context, session, argv, position) => {
  if (context.noSlots === null) return noSentinel
  const { view } = context.noSlots
  const { leader, shard } = view
  if (leader === NO_NODE || shard === undefined) return inProgress
  return onAnyNode(operation => {
    const next = view
      .followersOf(leader)
      .filter(({ id }) => mayLead(operation.map, id) && plannedVoters(shard).includes(id))
      .find(node => operation.isUp(node))
    if (next === undefined) return noGoodFollower
    return pinHome(operation, shard.id, next.id, () => OK)
  })(context, session, argv, position)
}

export const SENTINEL_COMMAND = container('sentinel', {
  [LEADER_ADDRESS_WORD]: leaderAddress,
  [LEADER_WORD]: aboutLeader(({ context, view, name }, id) =>
    leaderRecord(context, view, name, id),
  ),
  [LEADERS_WORD]: aboutLeader(({ context, view, name }, id) =>
    array([leaderRecord(context, view, name, id)]),
  ),
  replicas: followers,
  [REPLICAS_OLD_WORD]: followers,
  sentinels: atOnce(sentinelRecords),
  ckquorum: checkQuorum,
  myid: myId,
  failover,
})
