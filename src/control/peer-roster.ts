// The nodes to which this one keeps links, and their addresses (docs/internals/membership.md).
//
// The map in memory is old while the log is replayed, after a start or a join. So the roster of the newest map is kept
// in a file, and never goes back. A node that was away while others joined needs a link to them to get the map that
// lists them: it accepts them as unconfirmed peers until it has that map.

import { NODE_ID_MAX } from '../base/replica-id.ts'
import {
  type Address,
  EXIT_REMOVED,
  isSameAddress,
  type Roster,
  type RosterNode,
  removalOf,
} from '../base/roster.ts'
import { NO_NODE, type NodeId } from '../base/types.ts'
import type { Storage } from '../storage/storage.ts'
import { rosterOfMap } from '../topology/map-roster.ts'
import { byId, type SlotMap } from '../topology/slot-map.ts'

export type PeerRosterPorts = {
  readonly storage: Pick<Storage, 'dataDir' | 'rememberRoster'>
  /** The option `node.peer.advertise`. */
  readonly address: Address
  readonly seeds: readonly (Address & { readonly id: NodeId })[]
  /** The leader of the meta shard, if it is this node or was just heard. Otherwise NO_NODE. */
  readonly metaLeader: () => NodeId
  /** `peers` has changed. */
  readonly changed: () => void
  /** Ends the process, soon. */
  readonly end: (code: number, reason: string) => void
}

type Claim = { readonly address: Address; readonly clusterId: string; readonly epoch: number }

/** Each takes a link. */
const UNCONFIRMED_MAX = 128

/** Implements `RosterView` of transport/hello.ts. */
export class PeerRoster {
  readonly address: Address
  readonly end: PeerRosterPorts['end']
  nodes: ReadonlyMap<NodeId, RosterNode> = new Map()
  peers: ReadonlyMap<NodeId, readonly Address[]> = new Map()
  /** This node was removed. It may learn that from a peer, and never from its own map. */
  isDismissed = false
  readonly #ports: PeerRosterPorts
  readonly #self: NodeId
  readonly #unconfirmed = new Map<NodeId, Claim>()
  #roster: Roster
  /** What the file has, but for the epoch: that also rises with each move of slots. */
  #stored: string

  /** @param roster that of the file, or one without a cluster id */
  constructor(ports: PeerRosterPorts, roster: Roster) {
    this.#ports = ports
    this.#self = ports.storage.dataDir.nodeId
    this.address = ports.address
    this.end = ports.end
    this.#roster = roster
    this.#stored = contentOf(roster)
    this.#derive()
  }

  get current(): Roster {
    return this.#roster
  }

  get clusterId(): string {
    return this.#roster.clusterId
  }

  get level(): number {
    return this.#roster.level
  }

  /** 0 if the cluster knows another data directory for this node, so that it becomes nobody's unconfirmed peer. */
  get epoch(): number {
    return this.isUnlisted ? 0 : this.#roster.epoch
  }

  /** Whether the cluster is founded, and does not list this node's data directory. */
  get isUnlisted(): boolean {
    const { incarnation } = this.#ports.storage.dataDir
    return this.clusterId !== '' && this.nodes.get(this.#self)?.incarnation !== incarnation
  }

  /** Whether `node` is a peer only by its own claim. Such a peer cannot end this node. */
  isUnconfirmed(node: NodeId): boolean {
    return this.#unconfirmed.has(node) && !this.nodes.has(node)
  }

  isRemoved(node: NodeId): boolean {
    return this.#roster.removed.includes(node)
  }

  introduce(node: NodeId, address: Address, clusterId: string, epoch: number): void {
    if (this.peers.has(node) || this.isRemoved(node) || epoch <= this.#roster.epoch) return
    if (node < 1 || node > NODE_ID_MAX || this.#unconfirmed.size >= UNCONFIRMED_MAX) return
    // The leader brings the map in a moment.
    if (this.#ports.metaLeader() !== NO_NODE) return
    this.#unconfirmed.set(node, { address, clusterId, epoch })
    this.#derive()
    this.#ports.changed()
  }

  /** Drops the unconfirmed peers once a member brings the map. Their epochs may be false. Runs after every turn. */
  reconcile(): void {
    if (this.#unconfirmed.size === 0 || !this.nodes.has(this.#ports.metaLeader())) return
    this.#unconfirmed.clear()
    this.#derive()
    this.#ports.changed()
  }

  dismiss(): void {
    this.isDismissed = true
    this.end(EXIT_REMOVED, removalOf(this.#self))
  }

  /** Takes the roster of `map`, unless a newer one is known. */
  follow(map: SlotMap): void {
    if (map.epoch === 0 || map.epoch < this.#roster.epoch) return
    const unconfirmed = this.#unconfirmed.size
    for (const [node, { clusterId, epoch }] of this.#unconfirmed)
      if (epoch <= map.epoch || map.removed.has(node) || clusterId !== map.clusterId)
        this.#unconfirmed.delete(node)
    this.#roster = { ...this.#roster, ...rosterOfMap(map) }
    const content = contentOf(this.#roster)
    if (content === this.#stored && unconfirmed === this.#unconfirmed.size) return
    // After a failure, the next map tries again.
    this.#stored = this.#ports.storage.rememberRoster(this.#roster) ? content : ''
    this.#derive()
    this.#ports.changed()
    if (this.isRemoved(this.#self)) this.dismiss()
  }

  #derive(): void {
    this.nodes = byId(this.#roster.nodes)
    const peers = new Map<NodeId, readonly Address[]>()
    const add = (node: NodeId, { host, port }: Address): void => {
      const known = peers.get(node) ?? []
      if (!known.some(each => isSameAddress(each, { host, port })))
        peers.set(node, [...known, { host, port }])
    }
    for (const seed of this.#ports.seeds)
      if (this.clusterId === '' || this.nodes.has(seed.id)) add(seed.id, seed)
    for (const { id, peer } of this.nodes.values()) add(id, peer)
    for (const [node, { address }] of this.#unconfirmed) if (!peers.has(node)) add(node, address)
    peers.delete(this.#self)
    this.peers = peers
  }
}

function contentOf(roster: Roster): string {
  return JSON.stringify({ ...roster, epoch: 0 })
}
