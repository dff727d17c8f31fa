// The handshake: what two nodes check before they accept messages from each other.

import { FIRST_LEVEL, knowsLevel, LEVELS, type LevelRange, versionsText } from '../base/level.ts'
import { type Address, isDialable, removalOf } from '../base/roster.ts'
import { isOutrun, isReturned, type RunMark, readmissionHint } from '../base/run-mark.ts'
import type { NodeId } from '../base/types.ts'
import type { Hello } from '../gen/slotcast/peer/v1/peer.ts'
import { PROTOCOL_VERSION } from './codec.ts'

/** What this node knows of its cluster (control/peer-roster.ts). */
export interface RosterView {
  /** These four are as in the hello. */
  readonly clusterId: string
  readonly level: number
  readonly epoch: number
  readonly address: Address
  /** The other nodes, each with the addresses at which it may be: at least one. */
  readonly peers: ReadonlyMap<NodeId, readonly Address[]>
  isRemoved(node: NodeId): boolean
  /** Whether `node` is one of `peers` only by its own claim. */
  isUnconfirmed(node: NodeId): boolean
  /** An unknown node says that the map of `epoch` lists it. It may become one of `peers`. */
  introduce(node: NodeId, address: Address, clusterId: string, epoch: number): void
  /** A peer says that this node was removed. */
  dismiss(): void
}

/** The identity of this node, and what it knows of its peers. */
export interface PeerIdentity {
  readonly id: NodeId
  readonly clusterName: string
  /** Hash of the options with which the cluster was founded. */
  readonly fingerprint: string
  readonly roster: RosterView
  readonly mark: RunMark
  /** Whether the data directory has entries of any shard. */
  readonly holdsData: boolean
  /** The data directory that the cluster knows for a peer, with its last run that was met; null: none yet. */
  knownOf(peer: NodeId): RunMark | null
  /** A node connects, or answers at a peer's address. */
  approached(by: NodeId, mark: RunMark, holdsData: boolean): void
  /** A peer sends the last run of this node that it met. */
  reminded(by: NodeId, known: RunMark): void
  /** A peer refuses this node. @param isDuplicate because another process runs as this node */
  refusedBy(peer: NodeId, reason: string, isDuplicate: boolean): void
  /** A peer was accepted. */
  met(peer: NodeId, mark: RunMark, levels: LevelRange): void
}

export function helloOf(identity: PeerIdentity, to: NodeId): Hello {
  const { incarnation, boot, run, returns } = identity.mark
  const { clusterId, level, epoch, address } = identity.roster
  const removed = identity.roster.isRemoved(to)
  return {
    protocol: PROTOCOL_VERSION,
    cluster: identity.clusterName,
    fingerprint: identity.fingerprint,
    node: identity.id,
    // Any host with a certificate can claim the name of a removed node.
    incarnation: removed ? '' : incarnation,
    boot,
    run,
    returns,
    known: identity.knownOf(to) ?? undefined,
    holdsData: identity.holdsData,
    clusterId,
    levelMin: LEVELS.min,
    levelMax: LEVELS.max,
    level,
    epoch: BigInt(epoch),
    address,
    removed,
  }
}

/**
 * Why this node refuses the sender of `hello`, in one line, or null.
 *
 * A peer with another data directory than the cluster knows has forgotten its votes and its log, so it must not act as
 * that node. A peer that is older than its last run learns this from our hello and connects again.
 */
export function refusalOf(identity: PeerIdentity, hello: Hello | undefined): string | null {
  if (hello === undefined) return 'no hello'
  const { node } = hello
  if (hello.protocol !== PROTOCOL_VERSION) {
    return `peer protocol ${hello.protocol} is not ${PROTOCOL_VERSION}`
  }
  const difference = clusterDifference(identity, hello)
  if (difference !== null) return difference
  const { id, roster } = identity
  if (node === id) return `n${node} is taken`
  if (roster.isRemoved(node)) return removalOf(node)
  if (hello.removed) return removalOf(id)
  if (!roster.peers.has(node)) return `n${node} is not a member, as far as n${id} knows`
  return levelDifference(identity, hello) ?? directoryDifference(identity, hello)
}

/** Why the sender of `hello` belongs to another cluster, or null. */
export function clusterDifference(identity: PeerIdentity, hello: Hello): string | null {
  const { id, clusterName, fingerprint, roster } = identity
  if (hello.cluster !== clusterName) return `cluster "${hello.cluster}" is not "${clusterName}"`
  if (hello.clusterId === '' || roster.clusterId === '') {
    return hello.fingerprint === fingerprint
      ? null
      : `n${hello.node} and n${id} differ in options that must be the same on all seed nodes`
  }
  return hello.clusterId === roster.clusterId
    ? null
    : `n${hello.node} belongs to cluster ${hello.clusterId}, and n${id} to cluster ${roster.clusterId}`
}

/** Both builds must know the level of the cluster. Before it is founded, they must have a level in common. */
function levelDifference({ id, roster }: PeerIdentity, hello: Hello): string | null {
  const levels = levelsOf(hello)
  const level = Math.max(roster.level, hello.level) || Math.max(levels.min, LEVELS.min)
  if (knowsLevel(levels, level) && knowsLevel(LEVELS, level)) return null
  return `the cluster needs version ${level}: the build of n${hello.node} supports ${versionsText(levels)}, that of n${id} ${versionsText(LEVELS)}`
}

/** The levels that the sender's build knows. */
export function levelsOf({ levelMin, levelMax }: Hello): LevelRange {
  return { min: levelMin || FIRST_LEVEL, max: levelMax || FIRST_LEVEL }
}

function directoryDifference(identity: PeerIdentity, hello: Hello): string | null {
  const { node } = hello
  // A node that lost its directory refuses peers that know the old one. Else it would believe that it was readmitted.
  const { known: ours } = hello
  if (ours !== undefined && ours.incarnation !== identity.mark.incarnation)
    return otherDirectory(identity.id, identity.holdsData)
  const known = identity.knownOf(node)
  if (known === null) return null
  if (known.incarnation !== hello.incarnation) return otherDirectory(node, hello.holdsData)
  if (isReturned(hello, known)) return `n${node} was readmitted, and does not know it yet`
  if (isOutrun(hello, known)) {
    return `n${node} has an old copy of its data directory: start ${known.boot} was met, this is start ${hello.boot}`
  }
  return null
}

function otherDirectory(node: NodeId, holdsData: boolean): string {
  return `n${node} has another data directory than the cluster knows. ${readmissionHint(node, holdsData)}`
}

/** Records what a hello says about the peer and about this node, before it is accepted or refused. */
export function listen(identity: PeerIdentity, hello: Hello | undefined): void {
  if (hello === undefined || hello.node === identity.id) return
  const { roster } = identity
  const isOurs = clusterDifference(identity, hello) === null
  // Refusals name the cluster's id, but only the map has this node's incarnation. An empty directory is in no map.
  const hasMap = roster.epoch === 0 || hello.known?.incarnation === identity.mark.incarnation
  if (isOurs && hasMap && isDialable(hello.address))
    roster.introduce(hello.node, hello.address, hello.clusterId, Number(hello.epoch))
  if (!roster.peers.has(hello.node)) return
  if (isOurs && hello.removed && !roster.isUnconfirmed(hello.node)) roster.dismiss()
  // A recovered cluster has another id and the same fingerprint. Its nodes tell which directory they expect.
  if (hello.cluster !== identity.clusterName || hello.fingerprint !== identity.fingerprint) return
  identity.approached(hello.node, hello, hello.holdsData)
  if (hello.known !== undefined) identity.reminded(hello.node, hello.known)
}
