// What the broker needs from lower layers and from the node.
//
// Tests use a shard that applies commands at once.

import type { Clock } from '../base/clock.ts'
import type { Faults } from '../base/faults.ts'
import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import type { Mode } from '../base/mode.ts'
import type { ProcessPort } from '../base/process.ts'
import type { ProducerMark } from '../base/producer-mark.ts'
import type { Random } from '../base/random.ts'
import type { Sha256 } from '../base/sha256.ts'
import type { Tracer } from '../base/tracing.ts'
import type { NodeId, ShardId } from '../base/types.ts'
import type { LuaPort } from '../machine/lua/port.ts'
import type { Machine } from '../machine/machine.ts'
import type { Reply } from '../machine/replies/reply.ts'
import type { Calendar } from '../machine/stream/delivery/recurrence.ts'
import type { BackupReader } from '../replica/backups/backup-reader.ts'
import type { Pins } from '../replica/backups/pins.ts'
import type { OpenRequests } from '../replica/open-requests.ts'
import type { Replica } from '../replica/replica.ts'
import type { SnapshotRounds } from '../replica/snapshots/snapshot-rounds.ts'
import type { LibraryEdits, LibraryTable } from '../topology/library-table.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import type { ChangeOutcome, UserEdits, UserTable } from '../topology/user-table.ts'
import type { OperationsPort } from './admin/port.ts'
import type { OomReplies } from './memory/oom-replies.ts'
import type { RuntimeSettings } from './runtime-settings.ts'

export type { ProducerMark }

/** One shard's replica on this node. */
export type ReplicaPort = Pick<
  Replica<Reply>,
  | 'shard'
  | 'leader'
  | 'term'
  | 'isLeader'
  | 'isCutOff'
  | 'hearsLeader'
  | 'author'
  | 'isDamaged'
  | 'isVoter'
  | 'applied'
  | 'commit'
  | 'followersAt'
> & {
  readonly requests: Pick<
    OpenRequests<Reply>,
    'propose' | 'read' | 'readStale' | 'blockingKeys' | 'forget' | 'unblock' | 'waitOf'
  > &
    // Absent: its slots never move.
    Partial<Pick<OpenRequests<Reply>, 'slots' | 'adopt'>> &
    // Absent: its disk never fills.
    // Absent: no write waits.
    Partial<Pick<OpenRequests<Reply>, 'blockedOn'>>
}

/** A shard's state, as the broker reads it. */
export type MachinePort = Pick<
  Machine,
  | 'keyspace'
  | 'databases'
  | 'size'
  | 'producers'
  | 'isRepeat'
  | 'scripts'
  | 'load'
  | 'evaluate'
  | 'isFull'
  | 'query'
  | 'prefetch'
  | 'replyBytesMax'
  | 'watch'
  | 'isChanged'
  | 'activeExpire'
  | 'reload'
  | 'checksum'
  | 'estimate'
  | 'ownership'
  | 'cutKeys'
>

/** Writes shards as snapshots. */
export type SnapshotsPort = Pick<
  SnapshotRounds,
  'take' | 'running' | 'lastAt' | 'taken' | 'lastOk' | 'bytesSince'
>

/** What the backup agent reads, and leaves behind. */
export type BackupPort = {
  readonly reader: BackupReader
  readonly pins: Pins
  /** Bytes of memory that are left for data. */
  readonly freeMemory: () => number
  /** The same for a restore, and whether one may go on although memory is full. */
  readonly restoreMemory: () => { readonly restoreBytes: number; readonly stretches: boolean }
  /** Bytes of disk that are left for data, with those of the log that a snapshot would free. */
  readonly freeDisk: () => number
  readonly extentBytes: number
}

export type Shard = { readonly replica: ReplicaPort; readonly machine: MachinePort }

/** The users as the cluster stores them (topology/user-table.ts). */
export interface UserStore {
  /** As of the last change that is applied here; a new object for each change. */
  table(): UserTable
  /** False: this node does not know the users: it is starting, its copy is damaged, or it belongs to no cluster yet. */
  isKnown(): boolean
  /** Whether changes arrived since the last call that had taken effect elsewhere a while before. */
  takeLate(): boolean
  /**
   * Changes users on all nodes.
   *
   * @param base the version from which the change was made
   * @param done is called once
   */
  change(base: number, edits: UserEdits, done: (outcome: ChangeOutcome) => void): void
  /** Calls `done` for the changes that were applied in this turn. */
  settle(): void
}

/** The libraries of functions as the cluster stores them (topology/library-table.ts). */
export interface LibraryStore {
  /** As of the last change that is applied here; a new object for each change. */
  table(): LibraryTable
  /** Calls `done` once, perhaps at once: when `table` has all changes that are committed by now, or with false. */
  catchUp(done: (isCurrent: boolean) => void): void
  /** Like `UserStore.change`. */
  change(base: number, edits: LibraryEdits, done: (outcome: ChangeOutcome) => void): void
  /** Calls `done` for the changes that were applied in this turn. */
  settle(): void
}

/** The slot map, and who leads each shard. */
export interface Directory {
  map(): SlotMap
  /** 0: unknown. */
  leaderOf(shard: ShardId): NodeId
  /** Whether the node is known to be down. CLUSTER NODES shows it as failed. */
  isDown?(node: NodeId): boolean
  /** The node's port for Sentinel clients. Undefined: it has none, as far as this node knows. */
  sentinelPortOf?(node: NodeId): number | undefined
}

/** The clients that the Sentinel port serves besides the cluster's users. */
export type SentinelAccess = {
  /** Null: it has no password of its own. */
  readonly password: string | null
  /** Clients need no login to find the leader. */
  readonly isOpen: boolean
}

/** What only a cluster without slots needs (docs/redis-queues.md#a-cluster-without-slots). */
export type NoSlotsOptions = {
  readonly mode: 'no-slots'
  readonly sentinelName: string
  readonly forwardsWrites: boolean
  readonly sentinelAccess: SentinelAccess
}

/** In every mode but `cluster` there is one shard, and a command may have any keys. */
type ModeOptions = { readonly mode: Exclude<Mode, 'no-slots'> } | NoSlotsOptions

export type BrokerOptions = ModeOptions & {
  /** Added to a node's RESP port to get the port for followers (`CLUSTER SLOTS`); 0: there is none. */
  readonly replicaPortOffset: number
  /** Slotcast's own version. */
  readonly version: string
  /** Unanswered commands of one session. Beyond, the session is paused. */
  readonly sessionInFlightMax: number
  /** Unanswered commands of all sessions. Beyond, commands get TRYAGAIN. */
  readonly nodeInFlightMax: number
  /** Allows DEBUG to no clients, to all clients, or to clients on this machine. */
  readonly debugCommands?: 'no' | 'yes' | 'local'
}

export type BrokerPorts = {
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly metrics: Metrics
  readonly self: NodeId
  readonly directory: Directory
  readonly options: BrokerOptions
  /** The shard's replica on this node, if there is one. */
  shard(id: ShardId): Shard | undefined
  /** Null: the node serves; otherwise why not. */
  health(): string | null
  /**
   * Whether memory is full, so that commands which add data are refused (OOM).
   *
   * @param shard the shard that they add to: all nodes with a replica count; null: this node counts
   */
  memoryFull(shard: ShardId | null): boolean
  /** Absent: OOM replies have only the words of Redis. */
  readonly oomReplies?: OomReplies
  /** See `Intake`. Absent: memory is not checked for long commands. */
  readonly expectMemory?: (bytes: number) => boolean
  /** How fast commands may add data to `shard`. Absent, or Infinity: at any rate. */
  readonly writeBytesPerMs?: (shard: ShardId) => number
  readonly process: ProcessPort
  readonly users: UserStore
  /** Absent: no library can be loaded. */
  readonly libraries?: LibraryStore
  readonly sha256: Sha256
  readonly lua: LuaPort
  /** Absent: cron rules are not checked. */
  readonly calendar?: Calendar
  /** Takes errors of the work for one client. Absent: the broker makes its own. */
  readonly faults?: Faults
  /** Absent or null: no command is traced. */
  readonly tracer?: Tracer | null
  /** What CONFIG SET changes. Absent: the defaults. */
  readonly settings?: RuntimeSettings
  /** Asks for a turn, which sends what waits for other nodes. Absent: there are no other nodes. */
  readonly schedule?: () => void
  /** Whether a peer announces `Broker.hasClients`. Absent as `schedule` is. */
  readonly peersHaveClients?: () => boolean
  /** Sends all followers at once what is committed. Absent as `schedule` is. */
  readonly tellCommits?: () => void
  /** Absent: there is no disk. */
  readonly snapshots?: SnapshotsPort
  /** Absent: there is no disk. */
  readonly backups?: BackupPort
  /** Bytes of its files, and those that can be written before it is full. Absent: there is no disk. */
  readonly disk?: { readonly usedBytes: number; readonly freeBytes: number }
  /** Stops this node in order. Absent: SHUTDOWN is refused. */
  readonly shutdown?: () => void
  /**
   * Takes back a node that lost its data directory. `done` gets null, or why it failed. Absent: there are no other
   * nodes.
   */
  readonly readmit?: (name: string, done: (refusal: string | null) => void) => void
  /** What `slotcast recover` may have lost, until an operator acknowledges it. Absent: there is no disk. */
  readonly recovery?: RecoveryPort
  /** For the commands of operators. Absent: they are refused. */
  readonly operations?: OperationsPort
}

/** For code that needs only the broker's ports. */
export type PortsContext = { readonly ports: BrokerPorts }

/** For code that reads or changes the shards of this node. */
export type ShardsContext = PortsContext & {
  /** All shards with a replica here, by number. */
  shards(): readonly Shard[]
  /** The shards that this node leads, by number. */
  ledShards(): readonly Shard[]
}

export interface RecoveryPort {
  /** One line; null: nothing was lost. */
  notice(): string | null
  /** @param done gets null, or why it failed */
  acknowledge(done: (refusal: string | null) => void): void
}
