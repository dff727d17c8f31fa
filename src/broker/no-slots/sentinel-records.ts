// How SENTINEL describes the leader, the followers and the other Sentinels: the fields of Redis Sentinel, all as text.
//
// Raft watches the nodes, and no pings. So the fields about pings and their ages are 0.

import { NO_NODE, type NodeId } from '../../base/types.ts'
import { array, type Reply } from '../../machine/replies/reply.ts'
import { clusterNodeId, type NodeRecord } from '../../topology/slot-map.ts'
import type { ShardsContext } from '../ports.ts'
import { record } from '../record.ts'
import { FOLLOWER_ROLE_WORD as FOLLOWER, LEADER_WORD as LEADER } from '../redis-words.ts'
import type { LeaderView } from './leader-view.ts'
import { offsetOf } from './role.ts'

const DOWN = 's_down,'
/** The usual election timeout. */
const DOWN_AFTER_MS = '1000'

function common(name: string, node: NodeRecord | undefined, flags: string): Record<string, string> {
  return {
    name,
    ip: node?.resp.host ?? '?',
    port: `${node?.resp.port ?? 0}`,
    runid: node === undefined ? '' : clusterNodeId(node),
    flags,
    'link-pending-commands': '0',
    'link-refcount': '1',
    'last-ping-sent': '0',
    'last-ok-ping-reply': '0',
    'last-ping-reply': '0',
    'down-after-milliseconds': DOWN_AFTER_MS,
  }
}

function reported(role: string): Record<string, string> {
  return { 'info-refresh': '0', 'role-reported': role, 'role-reported-time': '0' }
}

function flagsOf({ ports }: ShardsContext, { id }: NodeRecord, role: string): string {
  return ports.directory.isDown?.(id) === true ? `${DOWN}${role},disconnected` : role
}

/** A majority of the shard's voters. */
export function quorumOf(view: LeaderView): number {
  return Math.floor((view.shard?.voters.length ?? 0) / 2) + 1
}

/** @param leader NO_NODE: it is shown as down */
export function leaderRecord(
  { ports }: ShardsContext,
  view: LeaderView,
  name: string,
  leader: NodeId,
): Reply {
  const { nodes, epoch } = ports.directory.map()
  const flags = leader === NO_NODE ? `${DOWN}o_down,${LEADER},disconnected` : LEADER
  return record({
    ...common(name, nodes.get(leader), flags),
    ...reported(LEADER),
    'config-epoch': `${epoch}`,
    [`num-${FOLLOWER}s`]: `${view.followersOf(leader).length}`,
    'num-other-sentinels': `${Math.max(nodes.size - 1, 0)}`,
    quorum: `${quorumOf(view)}`,
    'failover-timeout': DOWN_AFTER_MS,
    'parallel-syncs': '1',
  })
}

export function followerRecords(context: ShardsContext, view: LeaderView, leader: NodeId): Reply {
  const { host = '?', port = 0 } = context.ports.directory.map().nodes.get(leader)?.resp ?? {}
  const describe = (node: NodeRecord): Reply =>
    record({
      ...common(`${node.resp.host}:${node.resp.port}`, node, flagsOf(context, node, FOLLOWER)),
      ...reported(FOLLOWER),
      [`${LEADER}-link-down-time`]: '0',
      [`${LEADER}-link-status`]: leader === NO_NODE ? 'err' : 'ok',
      [`${LEADER}-host`]: host,
      [`${LEADER}-port`]: `${port}`,
      [`${FOLLOWER}-priority`]: '100',
      [`${FOLLOWER}-repl-offset`]: `${offsetOf(context)}`,
      'replica-announced': '1',
    })
  return array(view.followersOf(leader, context.ports.directory).map(describe))
}

/** Every other node is a Sentinel. */
export function sentinelRecords(context: ShardsContext, view: LeaderView): Reply {
  const { directory, self } = context.ports
  const describe = (node: NodeRecord): Reply =>
    record({
      ...common(clusterNodeId(node), node, flagsOf(context, node, 'sentinel')),
      port: `${view.sentinelAddressOf(node, directory).port}`,
      'last-hello-message': '0',
      'voted-leader': '?',
      'voted-leader-epoch': '0',
    })
  return array([...directory.map().nodes.values()].filter(({ id }) => id !== self).map(describe))
}
