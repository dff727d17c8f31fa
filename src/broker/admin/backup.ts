// SLOTCAST BACKUP: what the backup agent asks of a node (docs/internals/backup.md). Facts are sent as JSON.

import type { Argv } from '../../base/argv.ts'
import type { Level } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import type { Mode } from '../../base/mode.ts'
import { type Index, META_SHARD, type Ms, type NodeId, type ShardId } from '../../base/types.ts'
import type { CommandInfo } from '../../machine/command.ts'
import { bulk, fail, OK, type Reply } from '../../machine/replies/reply.ts'
import type { Outcome, ShardEnd, SnapshotFacts } from '../../replica/backups/backup-reader.ts'
import type { BrokerContext } from '../broker-context.ts'
import { LATER, type RunCommand } from '../node-command.ts'
import type { BackupPort, BrokerPorts } from '../ports.ts'
import { AUDITED } from '../sessions/reply-queue.ts'
import { numberAt } from './operation.ts'

export type BackupContext = Pick<BrokerContext, 'ports' | 'audit' | 'commands'>

/** The cluster as one node knows it. */
export type MapReply = {
  readonly cluster: string
  readonly mode: Mode
  readonly level: Level
  /** Rises with the map. */
  readonly version: number
  readonly time: Ms
  readonly self: NodeId
  /** Memory that is left for data on this node; null: it has no limit. */
  readonly freeBytes: number | null
  /** What a restore may take on this node, and the size of its extents. Absent: the build is older. */
  readonly room?: {
    readonly memoryBytes: number
    readonly diskBytes: number
    readonly extentBytes: number
  }
  readonly nodes: readonly { readonly id: NodeId; readonly host: string; readonly port: number }[]
  /** The meta shard comes first. */
  readonly shards: readonly {
    readonly id: ShardId
    readonly leader: NodeId
    readonly voters: readonly NodeId[]
  }[]
}
/** Only the meta shard's has a `map`, which is that of its end. */
export type EndReply = ShardEnd & { readonly cluster: string; readonly map?: MapReply }
export type BaseReply = SnapshotFacts & { readonly cluster: string; readonly time: Ms }

const NAME = 'slotcast|backup'
const STORE_NAME_BYTES_MAX = 64

const syntaxError = fail(
  'ERR syntax error: SLOTCAST BACKUP MAP | COLLECT | END shard | LOG shard from to [offset] | BASE shard [index [offset]] | PIN store time [shard index ...]',
)

export const runBackup: RunCommand<BackupContext> = (context, session, argv, position) => {
  const { ports, audit, commands } = context
  const { backups } = ports
  if (backups === undefined || ports.directory.map().epoch === 0)
    return fail('LOADING this node has no map yet')
  const step = argv.upper(2)
  if (step === 'MAP' && argv.count === 3) return json(mapOf(ports, backups))
  if (step === 'COLLECT' && argv.count === 3) {
    ports.process.collectSoon(() => session.answer(position, json(mapOf(ports, backups))))
    return LATER
  }
  const reply =
    step === 'PIN'
      ? pin(backups, argv)
      : read(ports, backups, argv, later => session.answer(position, later))
  // An agent sends many commands a second, so only some of them get a line.
  if (reply !== syntaxError && audit.isNews(session, `${NAME} ${step}`)) {
    session.replies.mark(position, AUDITED)
    audit.begin(session, position, commands.named(NAME) as CommandInfo, argv)
  }
  return reply ?? LATER
}

/** @returns null: `answer` gets the reply later */
function read(
  ports: BrokerPorts,
  backups: BackupPort,
  argv: Argv,
  answer: (reply: Reply) => void,
): Reply | null {
  const { reader } = backups
  const numbers = Array.from({ length: Math.min(argv.count - 3, 5) }, (_, i) =>
    numberAt(argv, 3 + i),
  )
  const [shard = 0, first = 0, second = 0, third = 0] = numbers
  const { clusterId: cluster } = ports.directory.map()
  const reply = <T>(
    begin: (done: (outcome: T | string) => void) => Outcome<T>,
    replyOf: (result: T) => Reply,
  ): Reply | null => {
    const made = (outcome: T | string) =>
      typeof outcome === 'string' ? fail(outcome) : replyOf(outcome)
    const outcome = begin(later => answer(made(later)))
    return outcome === null ? null : made(outcome)
  }
  switch (numbers.some(Number.isNaN) ? '' : `${argv.upper(2)} ${numbers.length}`) {
    case 'END 1':
      return reply<ShardEnd>(
        done => reader.end(shard, done),
        end =>
          json({ ...end, cluster, ...(shard === META_SHARD && { map: mapOf(ports, backups) }) }),
      )
    case 'LOG 3':
    case 'LOG 4':
      return reply<Buffer>(done => reader.log(shard, first, second, third, done), bulk)
    case 'BASE 1':
    case 'BASE 2':
      return reply<SnapshotFacts>(
        () => reader.base(shard, first),
        facts => json({ ...facts, cluster, time: Math.floor(ports.clock.now()) }),
      )
    case 'BASE 3':
      return reply<Buffer>(done => reader.state(shard, first, second, done), bulk)
    default:
      return syntaxError
  }
}

function json(facts: MapReply | EndReply | BaseReply): Reply {
  return bulk(Buffer.from(JSON.stringify(facts)))
}

function mapOf({ directory, options, clock, self }: BrokerPorts, backups: BackupPort): MapReply {
  const map = directory.map()
  const freeBytes = backups.freeMemory()
  return {
    cluster: map.clusterId,
    mode: options.mode,
    level: map.level,
    version: map.version,
    time: Math.floor(clock.now()),
    self,
    freeBytes: Number.isFinite(freeBytes) ? freeBytes : null,
    room: {
      memoryBytes: Math.min(backups.restoreMemory().restoreBytes, Number.MAX_SAFE_INTEGER),
      diskBytes: Math.min(backups.freeDisk(), Number.MAX_SAFE_INTEGER),
      extentBytes: backups.extentBytes,
    },
    nodes: [...map.nodes.values()].map(({ id, grpc }) => ({
      id,
      host: grpc.host,
      port: grpc.port,
    })),
    shards: map.allShards().map(({ id, voters }) => ({
      id,
      leader: directory.leaderOf(id),
      voters,
    })),
  }
}

function pin({ pins }: BackupPort, argv: Argv): Reply {
  const count = (argv.count - 5) / 2
  if (!Number.isInteger(count) || count < 0 || count > limits.shardsMax + 1) return syntaxError
  const stored = new Map<ShardId, Index>()
  for (let i = 5; i < argv.count; i += 2) stored.set(numberAt(argv, i), numberAt(argv, i + 1))
  const time = numberAt(argv, 4)
  if (argv.length(3) > STORE_NAME_BYTES_MAX || [time, ...stored].flat().some(Number.isNaN))
    return syntaxError
  pins.set(argv.latin1(3), time, stored)
  return OK
}
