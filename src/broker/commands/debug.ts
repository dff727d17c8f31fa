// DEBUG, for tests. The operator has to allow it (`enable-debug-command`).

import type { Argv } from '../../base/argv.ts'
import { isLocalClient } from '../../base/loopback.ts'
import { slotOf } from '../../base/slot.ts'
import type { Ms } from '../../base/types.ts'
import { memoryUsage } from '../../machine/keys/commands/memory.ts'
import { fail, noSuchKey, OK, type Reply } from '../../machine/replies/reply.ts'
import { badSubcommand, helpReply } from '../../machine/stream/commands/group-lookup.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { NodeCommand, RunCommand } from '../node-command.ts'
import type { Session } from '../sessions/session.ts'

const notAllowed = fail(
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.',
)
const reloadOptions = fail('ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.')
const reloadFailed = fail('ERR Error trying to load the RDB dump, check server logs.')

/** The longest DEBUG SLEEP. */
const STALL_MS_MAX: Ms = 60_000
const DIGEST_DIGITS = 40
/** Redis keeps the time of last access in 24 bits. */
const LRU_MASK = 0xffffff

const HELP = [
  'DIGEST',
  '    Output a hex signature of the state that this node leads.',
  '    Without slots, and after READONLY, it includes the state that this node follows.',
  'ERROR <string>',
  '    Return a Redis protocol error with <string> as message.',
  'LOADAOF',
  '    The same as RELOAD.',
  'LOG <message>',
  '    Write <message> to the log of the node.',
  'OBJECT <key>',
  '    Show low level info about a key and its value.',
  'QUICKLIST-PACKED-THRESHOLD <size>',
  '    Accepted, but has no effect.',
  'RELOAD [option ...]',
  '    Write each shard led here as a snapshot and read it back in place.',
  'SET-ACTIVE-EXPIRE <0|1>',
  '    0: keys expire only when they are accessed.',
  'SLEEP <seconds>',
  '    Stop the node for <seconds>. Decimals allowed.',
]

function isAllowed(context: BrokerContext, session: Session): boolean {
  const { debugCommands = 'no' } = context.ports.options
  if (debugCommands === 'local') return isLocalClient(session.options.address)
  return debugCommands === 'yes'
}

/** Writes a snapshot of each shard to memory and reads it back. The options concern Redis' files and have no effect. */
function reload(context: BrokerContext, argv: Argv): Reply {
  for (let i = 2; i < argv.count; i += 1)
    if (!argv.is(i, 'MERGE') && !argv.is(i, 'NOFLUSH') && !argv.is(i, 'NOSAVE'))
      return reloadOptions
  for (const { replica, machine } of context.ledShards()) {
    if (machine.reload()) continue
    context.ports.logger.error(
      { shard: replica.shard },
      'a snapshot differs from the state that it was made from',
    )
    return reloadFailed
  }
  return OK
}

/**
 * A checksum of all keys that this node leads. Without slots, and after READONLY, it includes those that the node
 * follows, so that nodes can be compared. A reload does not change it; without keys it is 0.
 */
function digest(context: BrokerContext, session: Session): Reply {
  let sum = 0
  let keys = 0
  const withFollowed = session.readonly || !context.ports.options.clusterEnabled
  for (const { machine } of withFollowed ? context.shards() : context.ledShards()) {
    sum = (Math.imul(sum, 31) + machine.checksum()) >>> 0
    keys += machine.size
  }
  const digits = keys === 0 ? '' : sum.toString(16)
  return { kind: 'simple', text: digits.padStart(DIGEST_DIGITS, '0') }
}

function sleep(context: BrokerContext, argv: Argv): Reply {
  const seconds = Number.parseFloat(argv.latin1(2))
  if (seconds > 0) context.ports.process.stall(Math.min(seconds * 1000, STALL_MS_MAX))
  return OK
}

function object(context: BrokerContext, argv: Argv): Reply {
  const key = argv.latin1(2)
  const { ports } = context
  const shard = ports.options.clusterEnabled
    ? ports.shard(ports.directory.map().ownerOf(slotOf(argv.bytes(2))))
    : context.shards()[0]
  if (shard === undefined) return noSuchKey
  const args = { key, samples: Number.POSITIVE_INFINITY }
  const now = Math.floor(ports.clock.now())
  const usage = shard.machine.query(memoryUsage, args, now, false, null, argv.database)
  if (!('value' in usage)) return noSuchKey
  const keyspace = shard.machine.keyspace.database(argv.database)
  const idleMs = keyspace.idle(key) ?? 0
  const idle = Math.floor(idleMs / 1000)
  const used = Math.floor((now - idleMs) / 1000) & LRU_MASK
  return {
    kind: 'simple',
    text: `Value at:0x0 refcount:1 encoding:${keyspace.peek(key)?.encoding} serializedlength:${usage.value} lru:${used} lru_seconds_idle:${idle}`,
  }
}

const debug: RunCommand = (context, session, argv) => {
  if (!isAllowed(context, session)) return notAllowed
  const word = argv.upper(1)
  switch (`${word} ${argv.count}`) {
    case 'HELP 2':
      return helpReply('DEBUG', HELP)
    case 'DIGEST 2':
      return digest(context, session)
    case 'LOADAOF 2':
      return reload(context, argv)
    case 'SLEEP 3':
      return sleep(context, argv)
    case 'OBJECT 3':
      return object(context, argv)
    case 'ERROR 3':
      return fail(argv.latin1(2))
    case 'LOG 3':
      context.ports.logger.warn({}, `DEBUG LOG: ${argv.latin1(2)}`)
      return OK
    case 'SET-ACTIVE-EXPIRE 3':
      for (const { machine } of context.shards())
        machine.activeExpire = Number.parseInt(argv.latin1(2), 10) !== 0
      return OK
    case 'QUICKLIST-PACKED-THRESHOLD 3':
      return OK
    default:
      if (word === 'RELOAD') return reload(context, argv)
      return badSubcommand('DEBUG', argv.latin1(1))
  }
}

export const DEBUG_COMMAND: Partial<NodeCommand> = { barrier: true, run: debug }
