// The parts of the broker that its dispatchers and the node's own commands use.

import type { Ms } from '../base/types.ts'
import type { CommandTable } from '../machine/commands/table.ts'
import type { Lookups } from '../machine/keys/keyspace-shared.ts'
import type { AclCommands } from './acl/acl-commands.ts'
import type { AclLog } from './acl/acl-log.ts'
import type { Logins } from './acl/logins.ts'
import type { Rights } from './acl/rights.ts'
import type { Throttle } from './acl/throttle.ts'
import type { UserEditor } from './acl/user-editor.ts'
import type { Users } from './acl/users.ts'
import type { Audit } from './audit.ts'
import type { Pause } from './dispatch/pause.ts'
import type { ForwarderPort } from './forwarding/port.ts'
import type { NoSlots } from './no-slots/no-slots.ts'
import type { SentinelLogin } from './no-slots/sentinel-login.ts'
import type { BrokerPorts, Shard } from './ports.ts'
import type { KeyspaceEvents } from './pubsub/keyspace-events.ts'
import type { PubSub } from './pubsub/pubsub.ts'
import type { Queues } from './queue-monitor/queues.ts'
import type { RuntimeSettings } from './runtime-settings.ts'
import type { Scripts } from './scripts/scripts.ts'
import type { Session } from './sessions/session.ts'
import type { ArgumentRing } from './stats/argument-ring.ts'
import type { ErrorCounts } from './stats/error-counts.ts'
import type { Monitors } from './stats/monitors.ts'
import type { Rate } from './stats/rates.ts'
import type { ReplyTimes } from './stats/reply-times.ts'
import type { WorkMeter } from './stats/work-meter.ts'

/** Counts since the start or CONFIG RESETSTAT, for INFO. */
export type ServerStats = Lookups & {
  connections: number
  commands: number
  errors: number
  refused: number
  /** Bytes of closed connections. */
  bytesIn: number
  bytesOut: number
}

export function newServerStats(): ServerStats {
  return {
    connections: 0,
    commands: 0,
    errors: 0,
    refused: 0,
    bytesIn: 0,
    bytesOut: 0,
    keyHits: 0,
    keyMisses: 0,
  }
}

export interface BrokerContext {
  readonly ports: BrokerPorts
  /** Those of clients, without those of forwarded commands. */
  readonly sessions: ReadonlyMap<number, Session>
  /** All commands, the machine's and the node's. */
  readonly commands: CommandTable
  /** The same for the rights of users. */
  readonly aclCommands: AclCommands
  readonly tally: ServerStats
  /** Error replies by their code, the first word. */
  readonly errorCounts: ErrorCounts
  readonly users: Users
  readonly logins: Logins
  /** Present for commands at the Sentinel port. */
  readonly sentinelLogin?: SentinelLogin
  readonly rights: Rights
  readonly throttle: Throttle
  readonly audit: Audit
  readonly userEditor: UserEditor
  readonly aclLog: AclLog
  readonly settings: RuntimeSettings
  readonly meter: WorkMeter
  readonly readTimes: ReplyTimes
  readonly writeTimes: ReplyTimes
  readonly args: ArgumentRing
  readonly pause: Pause
  readonly monitors: Monitors
  readonly pubsub: PubSub
  readonly keyspaceEvents: KeyspaceEvents
  readonly queues: Queues
  readonly scripts: Scripts
  /** Runs commands on other nodes. */
  readonly forwarder: ForwarderPort
  /** Null: there are slots, or the node is standalone. */
  readonly noSlots: NoSlots | null
  /** Commands in a second. */
  readonly commandRate: Rate
  /** The highest `used_memory` that was read. */
  readonly peak: { bytes: number }
  /** What TIME has answered last. */
  readonly lastTime: { micros: number }
  /** Monotonic. */
  readonly startedAt: Ms
  /** All shards with a replica here, by number. */
  shards(): readonly Shard[]
  /** Of these: the shards that this node leads. */
  ledShards(): readonly Shard[]
  /** Closes `session` after the replies that it has got. */
  kill(session: Session, reason: string): void
}
