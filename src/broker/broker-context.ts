// The parts of the broker, as one object.
//
// Only code that runs any command of the node sees all of it: the broker, the dispatcher and the Sentinel port. Every
// other user names its role by a type that has just the members it needs, such as `ShardsContext` (ports.ts) or
// `AclContext` (commands/acl.ts). All get the same object, so a role costs nothing at run time.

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
import type { NodeExport } from './export/node-export.ts'
import type { ForwarderPort } from './forwarding/port.ts'
import type { RunningWorkers } from './jobs/running-workers.ts'
import type { MemoryParts } from './memory/memory-parts.ts'
import type { ShortageOf } from './memory/shortage.ts'
import type { NoSlots } from './no-slots/no-slots.ts'
import type { SentinelLogin } from './no-slots/sentinel-login.ts'
import type { ShardsContext } from './ports.ts'
import type { KeyspaceEvents } from './pubsub/keyspace-events.ts'
import type { PubSub } from './pubsub/pubsub.ts'
import type { Queues } from './queue-monitor/queues.ts'
import type { RuntimeSettings } from './runtime-settings.ts'
import type { Scripts } from './scripts/scripts.ts'
import type { Intake } from './sessions/intake.ts'
import type { Session } from './sessions/session.ts'
import type { ArgumentRing } from './stats/argument-ring.ts'
import type { ErrorCounts } from './stats/error-counts.ts'
import type { Monitors } from './stats/monitors.ts'
import type { Rate } from './stats/rates.ts'
import type { ReplyTimeMetrics } from './stats/reply-time-metrics.ts'
import type { WorkMeter } from './stats/work-meter.ts'
import type { Tracking } from './tracking/tracking.ts'

/** Counts since the start or CONFIG RESETSTAT, for INFO. */
export type ServerStats = Lookups & {
  connections: number
  commands: number
  errors: number
  refused: number
  /** Bytes of closed connections. */
  bytesIn: number
  bytesOut: number
  /** The highest `used_memory` that was read. */
  peakMemoryBytes: number
}

export function newServerStats(): ServerStats {
  return {
    connections: 0,
    commands: 0,
    errors: 0,
    refused: 0,
    bytesIn: 0,
    bytesOut: 0,
    peakMemoryBytes: 0,
    keyHits: 0,
    keyMisses: 0,
  }
}

export interface BrokerContext extends ShardsContext {
  /** The sessions of clients, without those of forwarded commands. */
  readonly sessions: ReadonlyMap<number, Session>
  /** All commands, the machine's and the node's. */
  readonly commands: CommandTable
  /** All commands, as the rights of users see them. */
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
  readonly readTimes: ReplyTimeMetrics
  readonly writeTimes: ReplyTimeMetrics
  readonly args: ArgumentRing
  readonly pause: Pause
  readonly monitors: Monitors
  readonly pubsub: PubSub
  readonly keyspaceEvents: KeyspaceEvents
  readonly tracking: Tracking
  readonly queues: Queues
  readonly runningWorkers: RunningWorkers
  readonly scripts: Scripts
  /** Runs commands on other nodes. */
  readonly forwarder: ForwarderPort
  /** Null: there are slots, or the node is standalone. */
  readonly noSlots: NoSlots | null
  /** Commands in a second. */
  readonly commandRate: Rate
  readonly exports: { current: NodeExport | null }
  /** What TIME has answered last. */
  readonly lastTime: { micros: number }
  /** When the broker was made. Monotonic. */
  readonly startedAt: Ms
  /** What holds the `used` bytes of memory, by default those of now. */
  readonly memoryParts: (used?: number) => MemoryParts
  readonly shortageOf: ShortageOf
  /** Closes `session` after the replies that it has got. */
  kill(session: Session, reason: string): void
  /** Lets `session` try its held command again. */
  readonly wake: (session: Session) => void
  readonly intake: Intake
}
