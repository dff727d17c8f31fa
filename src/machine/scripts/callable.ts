// The commands that a script may call: those of the machine, and the few of a node whose answer every replica knows.

import type { Argv } from '../../base/argv.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import {
  BATCH_LEVEL,
  EXTENTS_LEVEL,
  JOBS_LEVEL,
  LEVELS,
  type Level,
  PARTITIONS_LEVEL,
  REDIS_8_LEVEL,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
} from '../../base/level.ts'
import { slotOf } from '../../base/slot.ts'
import { type CommandInfo, type CommandSpec, isError } from '../command.ts'
import { isRedis8Name, readTable } from '../commands/command-info.ts'
import { COMMANDS, CommandTable, fitsArity, nameHash, wrongArity } from '../commands/table.ts'
import { memoryInTransactions } from '../keys/commands/memory.ts'
import { array, bulk, type ErrorReply, fail, integer, ONE, ZERO } from '../replies/reply.ts'
import { timeReply } from '../replies/time-reply.ts'
import { isFcall } from './commands/scripts.ts'
import { ResolvedCommand } from './resolved-command.ts'

export const notInScript = fail('ERR This Redis command is not allowed from script')
const unknown = fail('ERR Unknown Redis command called from script')
const wrongCount = fail('ERR Wrong number of args calling Redis command from script')

/** The broker has the whole info of these. */
const NODE_COMMAND_INFO = readTable({
  connection: `
ping -1
echo 2
select 2
time 1
wait 3
waitaof 4
publish 3 2.0.0 may_replicate
spublish 3 7.0.0 may_replicate, key 1 NOT_KEY
cluster -2
cluster|keyslot 3
`,
})

/** The other commands of a node. Scripts see the error for them, so the list changes only with a level. */
export const NODE_ONLY: ReadonlySet<string> = new Set(
  `acl asking auth bgrewriteaof bgsave client cluster command config debug discard exec failover function hello info
  lastsave latency memory monitor multi psubscribe psync pubsub punsubscribe quit readonly readwrite replconf replicaof
  reset role save script sentinel shutdown slaveof slotcast slowlog ssubscribe subscribe sunsubscribe sync unsubscribe
  unwatch watch`.split(/\s+/),
)
const NAME_BYTES_MAX = 32

function ofNode(name: string, query?: CommandSpec<Argv>['query']): CommandSpec {
  const info = NODE_COMMAND_INFO.get(name) as CommandInfo
  return query === undefined ? info : { ...info, parse: argv => argv, query }
}

const echo = (argv: Argv) => bulk(Buffer.from(argv.bytes(1)))
const ping: CommandSpec = ofNode('ping', (_state, argv) => {
  if (argv.count > 2) return wrongArity(ping)
  return argv.count === 2 ? echo(argv) : { kind: 'simple', text: 'PONG' }
})
const keySlot = ofNode('cluster|keyslot', (_state, argv) =>
  integer(slotOf(argv.buffer, argv.from(2), argv.to(2))),
)

/** For a run outside the log, or below BACKLOG_LEVEL. script-calls.ts answers the others. */
export const time = ofNode('time', (_state, _argv, { now }) => timeReply(now * 1000))

// These three concern the run itself, and script-calls.ts answers them.
export const select = ofNode('select')
export const publish = ofNode('publish')
export const spublish = ofNode('spublish')

const table = new CommandTable([
  ...COMMANDS.filter(spec => !isFcall(spec)),
  memoryInTransactions,
  ping,
  ofNode('echo', (_state, argv) => echo(argv)),
  time,
  // No follower is known to have the writes of a script that still runs.
  ofNode('wait', () => ZERO),
  ofNode('waitaof', () => array([ONE, ZERO])),
  { ...ofNode('cluster'), subcommands: new Map([['keyslot', keySlot]]) },
  select,
  publish,
  spublish,
])

const OF_PARTITIONS = ['CREATE', 'DROP', 'KEYS', 'PARTITIONS']
const OF_DEFINITIONS = ['DEFINE', 'DISCARD', 'JOIN', 'RUNNING']
/** Below TABLE_LEVEL, XJOB WAIT has exactly so many words. */
const WAIT_WORDS = 5
const OF_TABLES = [
  ...['EXPIRE', 'SHORTEN', 'TENANT', 'TENANTS', 'CELL', 'CELLS', 'CHILDREN', 'FILL'],
  ...['LETTERS', 'OPEN', 'OUTCOMES', 'PARK', 'REPORT', 'SEAL', 'SENT', 'SIGNAL'],
]

/** The commands that were called, by the hash of their name. Subcommands are only in `bySpec`. */
const byHash = new Map<number, ResolvedCommand>()
const bySpec = new Map<CommandSpec, ResolvedCommand>()

/** Whether `argv` names a command that came after `level`. To a script of that level it must stay unknown. */
export function isLater(argv: Argv, level: Level): boolean {
  if (level < BATCH_LEVEL && argv.is(0, 'XADDMANY')) return true
  if (level < TABLE_LEVEL && argv.count > 1 && argv.is(0, 'XJOB'))
    if (OF_TABLES.some(name => argv.is(1, name))) return true
  if (level < SHARED_QUEUES_LEVEL && argv.is(0, 'XJOB')) {
    const later = level < PARTITIONS_LEVEL ? [...OF_PARTITIONS, ...OF_DEFINITIONS] : OF_DEFINITIONS
    return level < JOBS_LEVEL || (argv.count > 1 && later.some(name => argv.is(1, name)))
  }
  if (level < EXTENTS_LEVEL && argv.is(0, 'XINFO')) return argv.count > 1 && argv.is(1, 'STORAGE')
  if (level >= REDIS_8_LEVEL || argv.length(0) > NAME_BYTES_MAX) return false
  return isOfFunctions(argv) || isRedis8Name(argv.latin1(0).toLowerCase())
}

/** Whether `argv` is XJOB with more words than builds below SHARED_QUEUES_LEVEL take. */
function hasJobOptions(argv: Argv): boolean {
  if (argv.count <= 5 || !argv.is(0, 'XJOB')) return false
  return argv.is(1, 'LIST')
    ? argv.count > 6
    : ['GET', 'REMOVE', 'RETRY'].some(name => argv.is(1, name))
}

/** The command in `argv`, or why no script of `level` can call it. */
export function findCallable(argv: Argv, level: Level = LEVELS.max): ResolvedCommand | ErrorReply {
  if (isLater(argv, level)) return unknown
  if (level < SHARED_QUEUES_LEVEL && hasJobOptions(argv)) return wrongCount
  if (level < TABLE_LEVEL && argv.count > WAIT_WORDS && argv.is(0, 'XJOB') && argv.is(1, 'WAIT'))
    return wrongCount
  const hash = nameHash(argv, 0)
  const known = byHash.get(hash)
  const isKnown = known !== undefined && argv.is(0, known.upperName) && fitsArity(known.arity, argv)
  return isKnown ? known : resolve(argv, hash)
}

/** Whether `argv` is one of the commands for functions that builds below REDIS_8_LEVEL do not know. */
export function isOfFunctions(argv: Argv): boolean {
  if (argv.is(0, 'FCALL') || argv.is(0, 'FCALL_RO')) return true
  return argv.is(0, 'FUNCTION') && argv.count > 1 && !argv.is(1, 'FLUSH') && !argv.is(1, 'HELP')
}

function resolve(argv: Argv, hash: number): ResolvedCommand | ErrorReply {
  const spec = specOf(argv)
  if (isError(spec)) return spec
  const command = getOrMake(bySpec, spec, () => new ResolvedCommand(spec))
  if (spec.subcommands === undefined && !spec.name.includes('|')) byHash.set(hash, command)
  return command
}

function specOf(argv: Argv): CommandSpec | ErrorReply {
  const spec = table.find(argv)
  if (!isError(spec)) return spec.flags.includes('noscript') ? notInScript : spec
  if (spec.text.startsWith('ERR wrong number')) return wrongCount
  const isOfNode = argv.length(0) <= NAME_BYTES_MAX && NODE_ONLY.has(argv.latin1(0).toLowerCase())
  return isOfNode ? notInScript : unknown
}
