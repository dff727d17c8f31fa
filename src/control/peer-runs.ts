// What this node and its peers know of each other's runs and data directories.
//
// In its hello, each node tells the other which run of it was seen last. So a node whose
// directory is an old copy learns it from the first peer that has seen a later run, before
// it sends any Raft message.

import type { Clock } from '../base/clock.ts'
import { OperationalError } from '../base/errors.ts'
import { getOrMake } from '../base/get-or-make.ts'
import type { LevelRange } from '../base/level.ts'
import { isOutrun, isReturned, type RunMark, readmissionHint } from '../base/run-mark.ts'
import { type Ms, NO_NODE, type NodeId } from '../base/types.ts'
import { asDiskError } from '../storage/disk.ts'
import type { Doubt } from '../storage/identity.ts'
import type { Storage } from '../storage/storage.ts'
import type { PeerRoster } from './peer-roster.ts'
import type { Applicant } from './readmission.ts'

/** A node that is turned away asks again every second. */
const APPLICATION_MS: Ms = 5_000
/** A peer notices within half of this time that an earlier run has ended. After it, that run is alive. */
const DUPLICATE_MS: Ms = 8_000
const EXIT_DUPLICATE = 1

export type OwnIdentity = {
  readonly id: NodeId
  readonly clusterName: string
  /** Hash over the options that all nodes agree on. */
  readonly fingerprint: string
}

/** Implements `PeerIdentity` of transport/hello.ts. */
export class PeerRuns {
  readonly id: NodeId
  readonly clusterName: string
  readonly fingerprint: string
  readonly roster: PeerRoster
  readonly #clock: Clock
  readonly #storage: Storage
  readonly #doubted: (doubt: Doubt) => void
  /** The last run seen of each peer. Written to disk once the peer is in the map. */
  readonly #met = new Map<NodeId, RunMark>()
  readonly #levels = new Map<NodeId, LevelRange>()
  readonly #applicants = new Map<NodeId, Applicant & { readonly at: Ms }>()
  /** The peer that has said last that it knows this node with another data directory. */
  #estrangedBy = NO_NODE
  #rejection: string | null = null
  /** Since when each peer has said nothing else than that another process runs as this node. */
  readonly #duplicateSince = new Map<NodeId, Ms>()

  /** @param doubted called when this node's replicas may lack what they acknowledged; that is on disk by then */
  constructor(
    clock: Clock,
    { id, clusterName, fingerprint }: OwnIdentity,
    storage: Storage,
    roster: PeerRoster,
    doubted: (doubt: Doubt) => void,
  ) {
    this.#clock = clock
    this.id = id
    this.clusterName = clusterName
    this.fingerprint = fingerprint
    this.#storage = storage
    this.roster = roster
    this.#doubted = doubted
  }

  get mark(): RunMark {
    return this.#storage.dataDir
  }

  get knowsCluster(): boolean {
    return this.roster.clusterId !== ''
  }

  get holdsData(): boolean {
    return this.#storage.shards().some(id => this.#storage.shard(id).lastIndex() > 0)
  }

  /** Whether this node has an empty directory in place of the one that the cluster lists. */
  get isEmptied(): boolean {
    return this.roster.isUnlisted && !this.holdsData
  }

  knownOf(peer: NodeId): RunMark | null {
    const kept = this.#met.get(peer) ?? this.#storage.knownPeers.get(peer) ?? null
    const facts = this.roster.nodes.get(peer)
    if (facts === undefined) return this.#storage.knownPeers.get(peer) ?? null
    const { incarnation, returns } = facts
    if (kept?.incarnation === incarnation) return { ...kept, returns }
    return { incarnation, boot: 0, run: '', returns }
  }

  approached(by: NodeId, { incarnation }: RunMark, holdsData: boolean): void {
    this.#applicants.set(by, { incarnation, holdsData, at: this.#clock.monotonic() })
  }

  /** The data directory with which `node` asked to be let in lately, whether it was or not. */
  applicant(node: NodeId): Applicant | null {
    const applicant = this.#applicants.get(node)
    if (applicant === undefined) return null
    return this.#clock.monotonic() - applicant.at > APPLICATION_MS ? null : applicant
  }

  /** Why peers refuse this node because of its data directory, or null. */
  get estrangement(): string | null {
    return this.roster.peers.has(this.#estrangedBy)
      ? `the cluster knows n${this.id} with another data directory. ${readmissionHint(this.id, this.holdsData)}`
      : null
  }

  /** The last refusal by a peer, as long as no peer has accepted this run. Otherwise null. */
  get rejection(): string | null {
    return this.#met.size === 0 ? this.#rejection : null
  }

  refusedBy(peer: NodeId, reason: string, isDuplicate: boolean): void {
    this.#rejection = `n${peer} refuses this node: ${reason}`
    if (!isDuplicate || this.#met.has(peer) || this.roster.isUnconfirmed(peer)) {
      this.#duplicateSince.delete(peer)
      return
    }
    const now = this.#clock.monotonic()
    if (now - getOrMake(this.#duplicateSince, peer, () => now) > DUPLICATE_MS)
      this.roster.end(EXIT_DUPLICATE, reason)
  }

  reminded(by: NodeId, known: RunMark): void {
    const { mark } = this
    this.#estrangedBy = mark.incarnation === known.incarnation ? NO_NODE : by
    if (isReturned(mark, known)) {
      this.#refuseData()
      this.#doubt(
        { damage: 'lost', reason: 'this node came back with an empty data directory' },
        known,
      )
    } else if (isOutrun(mark, known)) {
      const reason = `this data directory is an old copy: n${by} has met its start ${known.boot}, this is start ${mark.boot}`
      this.#doubt({ damage: 'old', reason }, known)
    }
  }

  met(peer: NodeId, { incarnation, boot, run, returns }: RunMark, levels: LevelRange): void {
    this.#levels.set(peer, levels)
    this.#estrangedBy = NO_NODE
    this.#met.set(peer, { incarnation, boot, run, returns })
    this.keep()
  }

  /**
   * A readmitted node must start empty: entries of another cluster, or of an earlier run, would mix with the new log.
   */
  #refuseData(): void {
    if (!this.holdsData) return
    const { path } = this.#storage.dataDir
    throw new OperationalError('CONFIG', `${path} is not empty: empty it, start, and readmit again`)
  }

  #doubt(doubt: Doubt, known: RunMark): void {
    try {
      this.#storage.doubt(doubt, known)
    } catch (error) {
      // The damage must be on disk before this node talks to any peer.
      const { message } = asDiskError(error)
      throw new OperationalError(
        'DISK',
        `${doubt.reason}, and that cannot be kept: ${message}`,
        error,
      )
    }
    this.#doubted(doubt)
  }

  /** Peers that were let in with a data directory that has been replaced since by a readmission. Returns each once. */
  takeReplaced(): readonly NodeId[] {
    const { nodes } = this.roster
    const replaced: NodeId[] = []
    for (const [peer, { incarnation }] of this.#met) {
      const facts = nodes.get(peer)
      if (facts !== undefined && facts.incarnation !== incarnation) replaced.push(peer)
    }
    for (const peer of replaced) this.#met.delete(peer)
    return replaced
  }

  /** The levels that the build of `peer` knew when it was accepted last. Null: it was not in this run. */
  levelsOf(peer: NodeId): LevelRange | null {
    return this.#levels.get(peer) ?? null
  }

  /** Peers that were let in with a build that does not know the level that the cluster has now. Returns each once. */
  takeOutdated(): readonly NodeId[] {
    const { level } = this.roster
    const outdated = [...this.#levels]
      .filter(([, levels]) => level > levels.max)
      .map(([peer]) => peer)
    for (const peer of outdated) this.#levels.delete(peer)
    return outdated
  }

  /** Writes the last known run of each member to disk. */
  keep(): void {
    const { nodes } = this.roster
    const marks = new Map<NodeId, RunMark>()
    for (const id of nodes.keys()) {
      const known = id === this.id ? null : this.knownOf(id)
      if (known !== null) marks.set(id, known)
    }
    this.#storage.rememberPeers(marks)
  }
}
