// SLOTCAST LOAD: brings keys into the cluster (docs/internals/load.md).
//
// Any node answers for the load as a whole. PUT, STREAM, GAPS, and STATUS of a shard, are for the leader of that shard.

import type { Argv } from '../../base/argv.ts'
import { isDatabase } from '../../base/database.ts'
import { REDIS_8_LEVEL } from '../../base/level.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import type { CommandInfo } from '../../machine/command.ts'
import { gapsAt } from '../../machine/load/backlogs.ts'
import { addsData, RESTORE_PREFIX } from '../../machine/load/frames.ts'
import { loadCommand } from '../../machine/load/steps.ts'
import {
  commandTooLarge,
  diskFull,
  outOfMemory,
  peerDiskFull,
} from '../../machine/replies/refusals.ts'
import { array, fail, integer, NULL, type Reply } from '../../machine/replies/reply.ts'
import { notUpgraded } from '../../machine/stream/commands/delivery-options.ts'
import { cellsKeyOf, tableKeyOf } from '../../machine/stream/jobs/table/table-key.ts'
import { joinFactsOf } from '../../machine/stream/join-plan.ts'
import { formatId } from '../../machine/stream/stream-id.ts'
import type { ReplicaRefusal } from '../../replica/ports.ts'
import { runningLoad } from '../../topology/load-rules.ts'
import type { LoadRecord } from '../../topology/slot-map.ts'
import { READS, WRITES } from '../acl/acl-commands.ts'
import type { BrokerContext } from '../broker-context.ts'
import { LATER, type RunCommand } from '../node-command.ts'
import type { BrokerPorts, MachinePort, Shard } from '../ports.ts'
import { record } from '../record.ts'
import { overloaded } from '../refusals.ts'
import { AUDITED } from '../sessions/reply-queue.ts'
import type { Session } from '../sessions/session.ts'
import { numberAt, type Operate, onAnyNode } from './operation.ts'

export type LoadContext = Pick<BrokerContext, 'ports' | 'audit' | 'commands' | 'aclCommands'>

const NAME = 'slotcast|load'
/** END and ABORT wait so long for all shards. Then the reply says that the load is still ending. */
const FINISH_MS: Ms = 3_000
const NAME_BYTES_MAX = 128
const FIRST_PIECE = 7
/** A word has at most half of a command, so three hold any frames. */
const PIECES_MAX = 3

const syntaxError = fail(
  'ERR syntax error: SLOTCAST LOAD BEGIN name [SHARED] | PUT load attempt shard number frames | STATUS [shard] | STREAM shard database key | GAPS shard database key | END load | ABORT load',
)
const needsAllKeys = fail('NOPERM A load needs the right to read and write all keys')

export const runLoad: RunCommand<LoadContext> = (context, session, argv, position) => {
  const { ports } = context
  if (argv.is(2, 'STATUS') && argv.count === 3) return statusOf(ports)
  if (!mayLoad(context, session, argv)) return needsAllKeys
  if (argv.is(2, 'PUT')) return put(ports, session, argv, position)
  if (argv.is(2, 'STATUS') && argv.count === 4)
    return atLeader(ports, session, position, numberAt(argv, 3), ({ replica, machine }) =>
      replica.requests.read(session, position, { run: () => shardStatusOf(machine) }, false),
    )
  const factsOf = argv.is(2, 'STREAM') ? streamOf : argv.is(2, 'GAPS') ? gapsOf : null
  if (factsOf !== null && argv.count === 6 && isDatabase(numberAt(argv, 4))) {
    const [database, key] = [numberAt(argv, 4), argv.latin1(5)]
    return atLeader(ports, session, position, numberAt(argv, 3), ({ replica, machine }) =>
      replica.requests.read(
        session,
        position,
        { run: () => factsOf(machine, database, key) },
        false,
      ),
    )
  }
  const change = changeOf(argv)
  if (change === null) return syntaxError
  session.replies.mark(position, AUDITED)
  context.audit.begin(session, position, context.commands.named(NAME) as CommandInfo, argv)
  return onAnyNode(change)(context, session, argv, position)
}

/** Null: it is no PUT, or one that only removes keys. */
export function shardOfPut(argv: Argv): ShardId | null {
  const adds = argv.count > FIRST_PIECE && argv.is(2, 'PUT') && addsData(argv.bytes(FIRST_PIECE))
  return adds ? numberAt(argv, 5) : null
}

function mayLoad(
  { aclCommands }: LoadContext,
  { account: { user } }: Session,
  argv: Argv,
): boolean {
  if (user === null) return false
  return [user.root, ...user.selectors].some(
    ({ commands, keys }) =>
      commands.allow(aclCommands.called(NAME), argv) && keys.allowEvery(READS | WRITES),
  )
}

function changeOf(argv: Argv): Operate | null {
  if (argv.is(2, 'BEGIN'))
    return argv.count === 4 || (argv.count === 5 && argv.is(4, 'SHARED')) ? begin : null
  return argv.count === 4 && (argv.is(2, 'END') || argv.is(2, 'ABORT')) ? end : null
}

const begin: Operate = (operation, argv) => {
  // Builds without loads must find no such command in the log.
  if (operation.map.level < REDIS_8_LEVEL) return notUpgraded
  const name = argv.length(3) > NAME_BYTES_MAX ? '' : argv.latin1(3)
  return operation.request({ kind: 'BEGIN-LOAD', name, isExclusive: argv.count === 4 }, () =>
    statusOf(operation.ports),
  )
}

const end: Operate = (operation, argv) => {
  if (operation.map.level < REDIS_8_LEVEL) return notUpgraded
  const load = numberAt(argv, 3)
  return operation.request({ kind: 'END-LOAD', load, isAborted: argv.is(2, 'ABORT') }, () =>
    operation.until(waited =>
      runningLoad(operation.map)?.id === load && waited < FINISH_MS
        ? null
        : statusOf(operation.ports),
    ),
  )
}

function put(
  ports: BrokerPorts,
  session: Session,
  argv: Argv,
  position: number,
): Reply | typeof LATER {
  const count = argv.count - FIRST_PIECE
  const numbers = [3, 4, 5, 6].map(i => numberAt(argv, i))
  if (count < 1 || count > PIECES_MAX || numbers.some(Number.isNaN)) return syntaxError
  if (ports.directory.map().level < REDIS_8_LEVEL) return notUpgraded
  const [load, attempt, shard, number] = numbers as [number, number, number, number]
  const pieces = Array.from({ length: count }, (_, i) => argv.bytes(FIRST_PIECE + i))
  const grows = pieces.some(addsData)
  if (grows && ports.memoryFull(shard) && !mayExceedMemory(ports))
    return ports.oomReplies?.refusal(shard) ?? outOfMemory
  return atLeader(ports, session, position, shard, ({ replica }) => {
    const command = loadCommand({ kind: 'put', load, attempt, number, pieces })
    return replica.requests.propose(session, position, command, null, grows)
  })
}

function mayExceedMemory({ directory, backups }: BrokerPorts): boolean {
  const isRestore = directory.map().load?.name.startsWith(RESTORE_PREFIX) === true
  return isRestore && backups?.restoreMemory().stretches === true
}

/** Hands a request to the shard's replica. Another leader is named as for a key in the shard's first slot. */
function atLeader(
  ports: BrokerPorts,
  session: Session,
  position: number,
  id: ShardId,
  request: (shard: Shard) => ReplicaRefusal | null,
): Reply | typeof LATER {
  const slot = ports.directory.map().shards.get(id)?.ranges[0]?.first
  if (slot === undefined) return fail(`ERR there is no shard ${id} with slots`)
  session.replies.markSlot(position, slot)
  const shard = ports.shard(id)
  const refusal = shard === undefined ? 'not-leader' : request(shard)
  if (refusal === 'not-leader') session.fail(position, 'moved')
  else if (refusal === 'too-large') return commandTooLarge
  else if (refusal === 'peer-disk-full') return peerDiskFull
  else if (refusal !== null) return refusal === 'disk-full' ? diskFull : overloaded
  return LATER
}

function statusOf({ directory, options }: BrokerPorts): Reply {
  const { load, shards } = directory.map()
  return record({
    load: load === undefined ? NULL : loadOf(load),
    has_slots: Number(options.mode === 'cluster'),
    shards: array(
      [...shards.values()].map(({ id, ranges }) =>
        record({
          shard: id,
          slots: array(ranges.flatMap(({ first, last }) => [integer(first), integer(last)])),
        }),
      ),
    ),
  })
}

function loadOf({ id, attempt, name, isExclusive, state, flaw, at }: LoadRecord): Reply {
  return record({ id, attempt, name, exclusive: Number(isExclusive), state, flaw, since: at })
}

/** What a tool needs to foresee a join; null: the key is no stream. */
function streamOf({ keyspace }: MachinePort, database: number, key: string): Reply {
  const state = keyspace.databases.find(({ number }) => number === database)
  const stream = state?.inspect(key)
  if (stream?.type !== 'stream') return NULL
  const facts = joinFactsOf(stream)
  const tables = [tableKeyOf(key), cellsKeyOf(key)].map(each => state?.inspect(each ?? key))
  const isDamaged = [stream, ...tables].some(
    each => each?.type === 'stream' && [...each.runs.stored()].some(({ extent }) => extent.isLost),
  )
  const { maxLength, maxAge, maxBytes, policy } = facts.retention
  return record({
    length: facts.length,
    bytes: facts.bytes,
    groups: facts.groupCount,
    configured_tenants: facts.configuredCount,
    damaged: Number(isDamaged),
    blank: Number(facts.isBlank),
    whole: Number(facts.isWhole),
    timed: Number(facts.isTimed),
    origin: formatId(facts.origin),
    first_id: formatId(facts.firstId),
    last_id: formatId(facts.lastId),
    trimmed_to: formatId(facts.trimmedTo),
    maxlen: maxLength,
    maxage: maxAge,
    maxbytes: maxBytes,
    policy,
  })
}

/** What a tool needs to foresee the load of a backlog. See `gapsAt`. */
function gapsOf({ keyspace }: MachinePort, database: number, key: string): Reply {
  const state = keyspace.databases.find(({ number }) => number === database)
  const gaps = state === undefined ? null : gapsAt(state, key)
  if (gaps === null) return NULL
  return array(
    gaps.map(({ after, last, isTrim }) =>
      record({ after: formatId(after), last: formatId(last), trim: Number(isTrim) }),
    ),
  )
}

function shardStatusOf({ load, size }: MachinePort): Reply {
  const { id, attempt, phase, flaw, puts, bytes, loaded, kept, positions } = load.state
  const offsets = [...positions].map(([source, position]) => record({ source, ...position }))
  return record({
    load: id,
    attempt,
    phase,
    flaw,
    puts,
    bytes,
    loaded,
    kept,
    keys: size,
    blank: Number(load.isBlank),
    offsets: array(offsets),
  })
}
