// What the gRPC and HTTP servers need from the broker (src/broker).
//
// The broker implements it; tests and benchmarks have a fake.

import type { Argv } from '../base/argv.ts'
import type { Database } from '../base/database.ts'
import type { Faults } from '../base/faults.ts'
import type { Level } from '../base/level.ts'
import type { ListenerName } from '../base/listener.ts'
import type { Mode } from '../base/mode.ts'
import type { Epoch, NodeId, ShardId, Slot } from '../base/types.ts'
import type { Account } from '../broker/acl/account.ts'
import type { RequestAuth } from '../broker/acl/request-auth.ts'
import type { ForwarderPort } from '../broker/forwarding/port.ts'
import type { JobService } from '../broker/jobs/job-service.ts'
import type { RunningWorkers } from '../broker/jobs/running-workers.ts'
import type { ManagedGroup } from '../broker/managed-group.ts'
import type { ProducerMark } from '../broker/ports.ts'
import type { PeerWait } from '../broker/pubsub/confirmations.ts'
import type { ByteBudget } from '../broker/sessions/byte-budget.ts'
import type { Intake } from '../broker/sessions/intake.ts'
import type { OutputLimits } from '../broker/sessions/output-limits.ts'
import type { SessionClient } from '../broker/sessions/session-client.ts'
import type { SessionOptions } from '../broker/sessions/session-options.ts'

type Address = { readonly host: string; readonly port: number }

/** The part of the slot map that gRPC clients see. */
export type MapView = {
  readonly epoch: Epoch
  readonly level: Level
  readonly clusterId: string
  readonly nodes: ReadonlyMap<
    NodeId,
    {
      readonly id: NodeId
      readonly name: string
      readonly hostLabel: string
      readonly resp: Address
      readonly grpc: Address
    }
  >
  readonly shards: ReadonlyMap<
    ShardId,
    {
      readonly id: ShardId
      readonly voters: readonly NodeId[]
      readonly ranges: readonly { readonly first: Slot; readonly last: Slot }[]
    }
  >
}

export type AccessPort = Pick<
  RequestAuth,
  'isLoading' | 'identify' | 'exceeds' | 'refusal' | 'allows' | 'allowsSomeKey' | 'isConfined'
>

/** `S` is the broker's session, which is opaque to the server. */
export interface BrokerPort<S = unknown> {
  /** Bytes received from clients that the node still keeps. */
  readonly received: ByteBudget
  /** Decides when a message may be read. */
  readonly intake: Intake
  /** Logs and counts exceptions in the work for one client. */
  readonly faults: Faults
  /** `unreadMax`: bytes that all clients may leave unread. */
  readonly settings: { readonly outputLimits: OutputLimits; readonly unreadMax: number }
  /** This node. */
  readonly self: { readonly id: NodeId; readonly mode: Mode }
  /** Logins and rights. */
  readonly access: AccessPort
  /** Runs commands on any node. */
  readonly forwarder: ForwarderPort
  readonly jobs: JobService
  readonly runningWorkers: Pick<RunningWorkers, 'consuming'>
  connect(client: SessionClient, options: SessionOptions): S
  /** `session` acts for `account` from now on, whose client is at `address`. */
  assume(
    session: S,
    account: Account,
    address: string,
    traceparent?: string,
    database?: Database,
  ): void
  /** Copies what it keeps of `argv`. @returns false: it takes no more commands until `resume` */
  execute(session: S, argv: Argv, tag: number, producer: ProducerMark | null): boolean
  /** Ends a session. Its unanswered commands get no answer. */
  disconnect(session: S): void
  /** How many bytes the session's client has not read yet. Beyond a limit it is cut off. */
  setUnreadBytes(session: S, bytes: number): void
  /** @returns null: the other nodes know all channels and patterns that have subscribers here */
  untilSubscriptionsKnown(): PeerWait | null
  /** Changes nothing, so it may be called within `answer`. @returns null: plain, missing, or not on this node */
  managedGroup(key: string, group: string, database: Database): ManagedGroup | null
  /** Calls `listener` at the end of each turn. */
  onFlush(listener: () => void): void
  /** The map, with the addresses of `listener`. */
  map(listener?: ListenerName): MapView
  /** Why the node does not serve; null: it does. */
  health(): string | null
  /** The leader of a shard; 0: unknown. */
  leaderOf(shard: ShardId): NodeId
  /** Calls `listener` when the map or a leader has changed. @returns ends that */
  watchTopology(listener: () => void): () => void
  /** Calls `listener` when users or their rights have changed. @returns ends that */
  watchUsers(listener: () => void): () => void
}
