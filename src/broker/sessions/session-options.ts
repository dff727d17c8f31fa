// What a door knows of a client when it opens its session.

import type { Database } from '../../base/database.ts'
import type { NodeId } from '../../base/types.ts'
import type { ClientProtocol } from '../../topology/route.ts'
import type { Account } from '../acl/account.ts'

export type SessionOptions = {
  readonly door: ClientProtocol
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
  /** It came in at the port under which this node is listed as a replica (`cluster.replica_port_offset`). */
  readonly isReplicaPort?: boolean
  /** It came to the Sentinel port. */
  readonly isSentinel?: boolean
  /** The node that has forwarded its one command. Absent: it is the session of a client of this node. */
  readonly via?: NodeId
  /** The database that it begins with. Absent: 0. */
  readonly database?: Database
  /** That node has forwarded a pipeline, which only the leader may run. */
  readonly isPipeline?: boolean
  /** The trace context of its request. Absent or empty: there is none. */
  readonly traceparent?: string | undefined
}
