// TIME, ROLE, SHUTDOWN, MONITOR, SYNC, and commands that are refused because the cluster does their work.

import type { Argv } from '../../base/argv.ts'
import { NO_NODE } from '../../base/types.ts'
import { parseInteger } from '../../machine/integers.ts'
import {
  array,
  fail,
  integer,
  notInteger,
  OK,
  syntaxError,
  text,
} from '../../machine/replies/reply.ts'
import { microsAfter, timeReply } from '../../machine/replies/time-reply.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { ExportContext } from '../export/node-export.ts'
import { noReplication, replconf, sync } from '../export/sync.ts'
import { roleReply, withLeader } from '../no-slots/role.ts'
import { LATER, NO_POSITION, READS_ALL_KEYS, type RunCommand } from '../node-command.ts'
import { FOLLOWER_ROLE_WORD, LEADER_WORD, REPLICAOF_OLD_WORD } from '../redis-words.ts'
import { shownLeader } from '../replica-port.ts'
import { MONITORS_MAX } from '../stats/monitors.ts'
import type { Behaviours } from './define.ts'

type ServerContext = ExportContext & Pick<BrokerContext, 'lastTime' | 'monitors' | 'noSlots'>

const SHUTDOWN_WORDS = ['NOSAVE', 'SAVE', 'NOW', 'FORCE', 'ABORT']

const time: RunCommand<ServerContext> = context => {
  const { lastTime, ports } = context
  const now = ports.clock.now()
  // Never a whole millisecond: Redis' own tests take 0 microseconds for an overflow.
  lastTime.micros = microsAfter(Math.max(lastTime.micros, now * 1000), now)
  return timeReply(lastTime.micros)
}

/**
 * A node that leads any shard is a leader to Redis clients, except at its replica port. Otherwise it follows the leader
 * of its first shard.
 */
const role: RunCommand<ServerContext> = (context, session, _argv, position) => {
  const view = context.noSlots?.view
  if (view !== undefined)
    return withLeader(view, session, position, leader => roleReply(context, view, leader))
  const { directory } = context.ports
  const all = context.shards()
  const first = all[0]
  const offset = all.reduce((sum, { replica }) => sum + replica.commit, 0)
  const { isReplicaPort = false } = session.options
  if (!isReplicaPort && (first === undefined || context.ledShards().length > 0))
    return array([text(LEADER_WORD), integer(offset), array([])])
  const id = isReplicaPort ? shownLeader(context, session) : (first?.replica.leader ?? NO_NODE)
  const leader = directory.map().nodes.get(id)
  return array([
    text(FOLLOWER_ROLE_WORD),
    text(leader?.resp.host ?? ''),
    integer(leader?.resp.port ?? 0),
    text(id === NO_NODE ? 'connect' : 'connected'),
    integer(offset),
  ])
}

/** The options of SHUTDOWN; null: they are unknown or contradict each other. */
function shutdownWords(argv: Argv): ReadonlySet<string> | null {
  const args = new Set<string>()
  for (let i = 1; i < argv.count; i += 1) {
    const word = argv.upper(i)
    if (!SHUTDOWN_WORDS.includes(word)) return null
    args.add(word)
  }
  const contradict = args.has('SAVE') && args.has('NOSAVE')
  return contradict || (args.has('ABORT') && args.size > 1) ? null : args
}

/** Stops the node in order. The client gets no reply; its connection is closed, as all others are. */
const shutdown: RunCommand<ServerContext> = (context, _session, argv) => {
  const args = shutdownWords(argv)
  if (args === null) return syntaxError
  if (args.has('ABORT')) return fail('ERR No shutdown in progress.')
  const stop = context.ports.shutdown
  if (stop === undefined) return fail('ERR Errors trying to SHUTDOWN. Check logs.')
  const saves = args.has('SAVE') && context.ports.snapshots?.take(() => stop()) === true
  if (!saves) stop()
  return LATER
}

/** Always refused: the cluster moves leaders itself, and operators use `slotcast ctl`. */
const failover: RunCommand<ServerContext> = (context, _session, argv) => {
  const { mode } = context.ports.options
  if (mode === 'cluster') return fail('ERR FAILOVER not allowed in cluster mode.')
  if (mode === 'no-slots') return fail('ERR FAILOVER is not supported: use SENTINEL FAILOVER')
  if (argv.count === 2 && argv.is(1, 'ABORT')) return fail('ERR No failover in progress.')
  for (let i = 1; i < argv.count; i += 1) {
    if (argv.is(i, 'TIMEOUT') && i + 1 < argv.count) {
      if (parseInteger(argv, i + 1) === null) return notInteger
      i += 1
    } else if (argv.is(i, 'TO') && i + 2 < argv.count) {
      if (parseInteger(argv, i + 2) === null) return notInteger
      i += 2
    } else if (!argv.is(i, 'FORCE')) return syntaxError
  }
  return fail('ERR FAILOVER requires connected replicas.')
}

const replicaOf: RunCommand<ServerContext> = (context, _session, argv) => {
  const { mode } = context.ports.options
  if (mode === 'cluster') return fail('ERR REPLICAOF not allowed in cluster mode.')
  if (mode === 'standalone' && argv.is(1, 'NO') && argv.is(2, 'ONE')) return OK
  return fail('ERR REPLICAOF is not supported: the cluster replicates itself')
}

const monitor: RunCommand<ServerContext> = (context, session, _argv, position) => {
  if (position === NO_POSITION) return fail("ERR MONITOR isn't allowed for DENY BLOCKING client")
  if (session.options.server !== 'resp') return fail('ERR MONITOR needs a RESP connection')
  // Redis does not answer a second one.
  if (session.isMonitor) return null
  return context.monitors.add(session)
    ? OK
    : fail(`ERR this node already has ${MONITORS_MAX} monitors`)
}

export const SERVER_COMMANDS: Behaviours<ServerContext> = {
  time,
  role,
  shutdown: { auditedFrom: 1, run: shutdown },
  failover,
  monitor: { barrier: true, auditedFrom: 1, run: monitor },
  sync: { barrier: true, auditedFrom: 1, keyPatterns: READS_ALL_KEYS, run: sync },
  psync: () => noReplication,
  replconf,
  replicaof: replicaOf,
  [REPLICAOF_OLD_WORD]: replicaOf,
}
