// What two nodes prove to each other on a connection, before anything else is said.

import type { Socket } from 'node:net'
import { type ConnectionOptions, type Server, TLSSocket } from 'node:tls'

/** The name of a member whose number is not known: a new node has only its address. */
export const ANY_NODE = '*'

/** A peer as the map or the configuration of this node names it. */
export type PeerName = {
  /** `n1`. */
  readonly name: string
  readonly host: string
}

/** gRPC clients insist on negotiating HTTP/2. */
export const ALPN = { ALPNProtocols: ['h2'] }

export interface PeerAuth {
  /** Connections without it are accepted, too, and are made to peers that have none. */
  readonly isOptional: boolean
  /** Connects. The event `secureConnect` tells that the other side has proved that it belongs to the cluster. */
  connect(options: ConnectionOptions): TLSSocket
  /**
   * Makes the other end. It does not listen: sockets are passed to it as its event `connection`. Those whose
   * `authorizationError` is set must be turned away.
   */
  serve(): Server
  /**
   * Why the other end of a connection may not speak for `peer`, or may no longer; null: it may.
   *
   * @param peer undefined: it claims to be no node, and only has to belong to the cluster
   */
  objection(socket: TLSSocket, peer: PeerName | undefined): string | null
  /**
   * Calls `listener` when there may be an objection to connections that are open. Those whose handshake is not finished
   * must be closed then: it would end as it has begun.
   */
  onChange(listener: () => void): void
}

/** As `Lock.objection`, for a socket that was let in. It is not encrypted if there is no lock, or an optional one. */
export function objectionTo(
  lock: PeerAuth | null,
  socket: Socket,
  peer: PeerName | undefined,
): string | null {
  return lock !== null && socket instanceof TLSSocket ? lock.objection(socket, peer) : null
}
