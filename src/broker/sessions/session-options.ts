// What a server knows of a client when it opens its session.

import type { Database } from '../../base/database.ts'
import type { ListenerName } from '../../base/listener.ts'
import type { NodeId } from '../../base/types.ts'
import type { ClientProtocol } from '../../topology/route.ts'
import type { Account } from '../acl/account.ts'

export type SessionOptions = {
  readonly server: ClientProtocol
  /** The listener that the client came through, also if that was on another node. */
  readonly listener?: ListenerName
  /** Replies come in the order of the commands. */
  readonly ordered: boolean
  /** Remote `host:port`. */
  readonly address: string
  readonly localAddress: string
  /** The user of the client. Absent: the one that its certificate names, or nobody yet. */
  readonly account?: Account
  /**
   * The common name of the client's certificate, which the node's CA has signed (`node.tls.ca`). Absent or null: it has
   * shown none.
   */
  readonly certificateUser?: string | null
  /** The client came to the port under which this node is listed as a replica (`cluster.replica_port_offset`). */
  readonly isReplicaPort?: boolean
  /** The client came to the Sentinel port. */
  readonly isSentinel?: boolean
  /** The node that has forwarded the session's commands. Absent: the client is connected to this node. */
  readonly via?: NodeId
  /** The database that the session begins with. Absent: 0. */
  readonly database?: Database
  /** The node `via` has forwarded a pipeline, which only the leader may run. */
  readonly isPipeline?: boolean
  /** The trace context of the client's request. Absent or empty: there is none. */
  readonly traceparent?: string | undefined
}

/** What decides the address in a redirect. */
export type ClientPort = Pick<SessionOptions, 'server' | 'listener'>
