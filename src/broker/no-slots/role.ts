// What ROLE, HELLO and INFO say about leader and followers in a cluster without slots, in the words of Redis.

import { NO_NODE, type NodeId } from '../../base/types.ts'
import { array, integer, type Reply, text } from '../../machine/replies/reply.ts'
import { LATER, NO_POSITION } from '../node-command.ts'
import type { ShardsContext } from '../ports.ts'
import { FOLLOWER_ROLE_WORD as FOLLOWER, LEADER_WORD as LEADER } from '../redis-words.ts'
import type { Session } from '../sessions/session.ts'
import type { LeaderView } from './leader-view.ts'

/**
 * Answers the command at `position` with what `make` makes of the leader, which is this node only if a majority agrees.
 * In a transaction nothing can wait, and the node goes by what it knows.
 *
 * @param waits also for the end of an election
 */
export function withLeader(
  view: LeaderView,
  session: Session,
  position: number,
  make: (leader: NodeId) => Reply,
  waits = false,
): Reply | typeof LATER {
  if (position === NO_POSITION) return make(view.leader)
  let result: Reply | typeof LATER | null = null
  const answer = (leader: NodeId): void => {
    if (session.closed) return
    const reply = session.replyOf(() => make(leader))
    if (result === null) result = reply
    else session.answer(position, reply)
  }
  if (waits) view.afterElection(() => view.confirm(answer))
  else view.confirm(answer)
  if (result === null) session.markWait(position, null)
  result ??= LATER
  return result
}

/** The last entry that this node knows to be committed. It stands for Redis' replication offset. */
export function offsetOf(context: ShardsContext): number {
  return context.shards().reduce((sum, { replica }) => sum + replica.commit, 0)
}

export function roleReply(context: ShardsContext, view: LeaderView, leader: NodeId): Reply {
  const { self, directory } = context.ports
  const offset = offsetOf(context)
  if (leader === self) {
    const followers = view
      .followersOf(self, directory)
      .filter(({ id }) => directory.isDown?.(id) !== true)
    const rows = followers.map(({ resp }) => [resp.host, `${resp.port}`, `${offset}`].map(text))
    return array([text(LEADER), integer(offset), array(rows.map(array))])
  }
  const { host = '?', port = 0 } = directory.map().nodes.get(leader)?.resp ?? {}
  const state = leader === NO_NODE ? 'connect' : 'connected'
  return array([text(FOLLOWER), text(host), integer(port), text(state), integer(offset)])
}

/** The first fields of INFO's section Replication at a follower. */
export function followerFields(
  context: ShardsContext,
  leader: NodeId,
): [string, string | number][] {
  const { host = '?', port = 0 } = context.ports.directory.map().nodes.get(leader)?.resp ?? {}
  return [
    ['role', FOLLOWER],
    [`${LEADER}_host`, host],
    [`${LEADER}_port`, port],
    [`${LEADER}_link_status`, leader === NO_NODE ? 'down' : 'up'],
    [`${LEADER}_last_io_seconds_ago`, leader === NO_NODE ? -1 : 0],
    [`${LEADER}_sync_in_progress`, 0],
    [`${FOLLOWER}_repl_offset`, offsetOf(context)],
    [`${FOLLOWER}_priority`, 100],
    [`${FOLLOWER}_read_only`, 1],
    ['replica_announced', 1],
  ]
}
