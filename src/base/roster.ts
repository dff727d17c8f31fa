// The roster: what a node must know of its cluster before it can talk to any peer. And how a new node asks for it.

import type { NodeId } from './types.ts'

/** Host and port to connect to. */
export type Address = { readonly host: string; readonly port: number }

export type RosterNode = {
  readonly id: NodeId
  /** Id of the data directory that counts for the node. */
  readonly incarnation: string
  /** How often the node was readmitted. */
  readonly returns: number
  readonly peer: Address
}

export type Roster = {
  /** Empty: the cluster is not founded, as far as this node knows. */
  readonly clusterId: string
  /** The options `cluster.name` and `cluster.enabled`, which never change. */
  readonly name: string
  readonly enabled: boolean
  /** The nodes that founded the cluster. They are the first members of the meta shard. */
  readonly founders: readonly NodeId[]
  /** Epoch of the map that the level and the nodes were taken from. */
  readonly epoch: number
  readonly level: number
  readonly nodes: readonly RosterNode[]
  readonly removed: readonly NodeId[]
}

export type JoinRequest = {
  readonly token: string
  /** The option `cluster.name`. */
  readonly cluster: string
  /** The number that the node wants. 0: the next one. */
  readonly node: NodeId
  readonly incarnation: string
  /** Empty: the name that the node gets. */
  readonly hostLabel: string
  readonly levelMin: number
  readonly levelMax: number
  readonly resp: Address
  readonly grpc: Address
  readonly peer: Address
  readonly admin: Address
}

export type Admission = {
  readonly node: NodeId
  /** Hash of the options with which the cluster was founded. */
  readonly fingerprint: string
  readonly roster: Roster
}

/** `later`: ask again, here or at another node. `refused` and `removed` are final. */
export type JoinAnswer =
  | ({ readonly kind: 'admitted' } & Admission)
  | { readonly kind: 'later' | 'refused' | 'removed'; readonly reason: string }

/** Exit code of a node that was removed. Starting it again is useless (EX_CONFIG of sysexits.h). */
export const EXIT_REMOVED = 78

export function removalOf(node: NodeId): string {
  return `n${node} was removed from the cluster. To join again, empty its data directory and set node.join, without this node.id`
}

export function isSameAddress(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port
}

/** Whether a connection can be attempted to an address that another process has sent. */
export function isDialable(address: Address | undefined): address is Address {
  if (address === undefined) return false
  return /^[\x21-\x7e]{1,255}$/.test(address.host) && address.port >= 1 && address.port <= 65_535
}
