// The parts of a node that decide which other nodes it talks to.

import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/log.ts'
import { META_SHARD, NO_NODE, type NodeId } from '../base/types.ts'
import { Admissions } from '../control/admissions.ts'
import { PeerRoster } from '../control/peer-roster.ts'
import { PeerRuns } from '../control/peer-runs.ts'
import type { Network } from '../replica/ports.ts'
import type { Storage } from '../storage/storage.ts'
import { sha256 } from '../system/sha256.ts'
import type { AskMeta } from '../topology/meta-command.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import type { Identified } from './identity.ts'
import type { NodeReplicas } from './replicas.ts'

export type NodePeersPorts = {
  readonly clock: Clock
  readonly logger: Logger
  readonly storage: Storage
  readonly replicas: NodeReplicas
  readonly network: () => Network | null
  readonly isUp: (peer: NodeId) => boolean
  readonly ask: AskMeta
  readonly end: (code: number, reason: string) => void
}

export class NodePeers {
  readonly runs: PeerRuns
  readonly admissions: Admissions
  readonly #network: () => Network | null

  constructor(ports: NodePeersPorts, { config, roster: stored }: Identified) {
    const { clock, logger, storage, replicas, network, isUp, ask, end } = ports
    const { node, cluster, fingerprint } = config
    this.#network = network
    const metaLeader = (): NodeId => {
      const raft = replicas.all.get(META_SHARD)?.raft
      return raft?.hearsLeader ? raft.leader : NO_NODE
    }
    const changed = (): void => network()?.follow?.()
    const roster = new PeerRoster(
      { storage, address: node.peer.advertise, seeds: node.seeds, metaLeader, changed, end },
      stored,
    )
    const own = { id: node.id, clusterName: cluster.name, fingerprint }
    this.runs = new PeerRuns(clock, own, storage, roster, doubt => {
      for (const replica of replicas.all.values()) replica.onDamaged(doubt.damage)
    })
    this.admissions = new Admissions({
      now: () => clock.now(),
      logger,
      sha256,
      identity: this.runs,
      map: () => replicas.meta.map,
      ask,
      isUp,
      token: cluster.joinToken,
    })
    if (roster.isRemoved(node.id)) roster.dismiss()
  }

  /** Makes the links match `map`. */
  follow(map: SlotMap): void {
    const { runs } = this
    runs.roster.follow(map)
    // A replaced node that was only cut off would vote beside its successor.
    for (const peer of runs.takeReplaced())
      this.#network()?.part?.(peer, 'another data directory counts for it now')
    for (const peer of runs.takeOutdated())
      this.#network()?.part?.(peer, 'its build does not support the cluster version')
    runs.keep()
  }
}
