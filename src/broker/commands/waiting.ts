// WAIT and WAITAOF: wait until a number of followers have all earlier writes.
//
// A write is answered when a majority has it on disk, so at least half of the followers have it then. For more
// followers, these commands poll how far each of them is, as the leaders on this node know it.

import type { Index, Ms } from '../../base/types.ts'
import { parseInteger, parseTimeoutMs } from '../../machine/integers.ts'
import {
  array,
  fail,
  integer,
  notInteger,
  ONE,
  type Reply,
  ZERO,
} from '../../machine/replies/reply.ts'
import { LATER, NO_POSITION, type RunCommand } from '../node-command.ts'
import type { ReplicaPort, ShardsContext } from '../ports.ts'
import type { Session } from '../sessions/session.ts'
import type { Behaviours } from './define.ts'

/** The time between two polls doubles up to this. */
const POLL_MS_MAX: Ms = 10
const MANY = Number.MAX_SAFE_INTEGER

type Mark = { readonly replica: ReplicaPort; readonly index: Index }

/** The commit index of each shard that this node leads. */
function marksOf(context: ShardsContext): readonly Mark[] {
  return context.ledShards().map(({ replica }) => ({ replica, index: replica.commit }))
}

/** How many followers have everything up to `marks`. The shard with the fewest counts. */
function countAt(context: ShardsContext, marks: readonly Mark[]): number {
  const { shards } = context.ports.directory.map()
  let least = Number.POSITIVE_INFINITY
  for (const { replica, index } of marks) {
    // This also holds if leadership moved meanwhile: a majority has what is committed.
    const sure = Math.floor((shards.get(replica.shard)?.voters.length ?? 1) / 2)
    const known = replica.isLeader ? replica.followersAt(index) : 0
    least = Math.min(least, Math.max(sure, known))
  }
  return Number.isFinite(least) ? least : 0
}

/** Answers once `wanted` followers have all earlier writes, or when the timeout is over. */
function waitFor(
  context: ShardsContext,
  session: Session,
  position: number,
  wanted: number | bigint,
  timeout: Ms,
  reply: (count: number) => Reply,
): Reply | typeof LATER {
  const { clock } = context.ports
  const marks = marksOf(context)
  const count = countAt(context, marks)
  if (count >= wanted || position === NO_POSITION) return reply(count)
  const deadline = timeout === 0 ? MANY : clock.monotonic() + timeout
  let isOver = false
  const end = (error?: Reply): void => {
    if (isOver) return
    isOver = true
    session.answer(position, error ?? reply(countAt(context, marks)))
  }
  const pollLater = (delay: Ms): void => {
    clock.after(delay, () => {
      if (isOver || session.closed) return
      if (countAt(context, marks) >= wanted || clock.monotonic() >= deadline) end()
      else pollLater(Math.min(2 * delay, POLL_MS_MAX))
    })
  }
  session.markWait(position, {
    forget: () => {
      isOver = true
    },
    unblock: () => {
      end(session.unblockErrors.get(position))
      session.unblockErrors.delete(position)
      return true
    },
  })
  session.blocks(position)
  // A spare follower would get the writes only after a delay.
  context.ports.tellCommits?.()
  pollLater(1)
  return LATER
}

const wait: RunCommand<ShardsContext> = (context, session, argv, position) => {
  const wanted = parseInteger(argv, 1)
  if (wanted === null) return notInteger
  const timeout = parseTimeoutMs(argv, 2)
  if (typeof timeout !== 'number') return timeout
  return waitFor(context, session, position, wanted, timeout, integer)
}

const localRange = fail('ERR value is out of range, value must between 0 and 1')
const positive = fail('ERR value is out of range, must be positive')

/** This node's own disk counts as `local`: no write is answered before it is synced here. */
const waitAof: RunCommand<ShardsContext> = (context, session, argv, position) => {
  const local = parseInteger(argv, 1)
  if (local === null || local < 0 || local > 1) return localRange
  const wanted = parseInteger(argv, 2)
  if (wanted === null || wanted < 0) return positive
  const timeout = parseTimeoutMs(argv, 3)
  if (typeof timeout !== 'number') return timeout
  const leads = marksOf(context).length > 0
  return waitFor(context, session, position, wanted, timeout, count =>
    array([leads ? ONE : ZERO, integer(count)]),
  )
}

export const WAITING_COMMANDS: Behaviours<ShardsContext> = {
  wait: { barrier: true, atLeader: 'write', run: wait },
  waitaof: { barrier: true, atLeader: 'write', run: waitAof },
}
