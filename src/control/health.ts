// Whether this node serves clients, and what operators should know about it.

import { isoTime } from '../base/clock.ts'
import { META_SHARD, NO_NODE, type NodeId, type ShardId } from '../base/types.ts'
import type { Conditions } from '../replica/conditions.ts'
import type { Replica } from '../replica/replica.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import type { CatchUp } from './catch-up.ts'
import type { PeerRuns } from './peer-runs.ts'
import { noticeOf } from './recovery-mark.ts'
import type { SlowApplyLogger } from './slow-apply-logger.ts'

type ReplicaHealth = Pick<
  Replica<unknown>,
  'shard' | 'damage' | 'repairState' | 'leader' | 'isVoter'
>

export type HealthPorts = {
  readonly isStopping: () => boolean
  readonly peerRuns: Pick<PeerRuns, 'estrangement'> &
    Partial<Pick<PeerRuns, 'rejection' | 'knowsCluster'>>
  readonly replicas: () => Iterable<ReplicaHealth>
  readonly map: () => SlotMap
  /** NO_NODE: none is known. */
  readonly leaderOf: (shard: ShardId) => NodeId
  readonly conditions: Pick<Conditions, 'warnings'>
  readonly slowApplies: Pick<SlowApplyLogger, 'sentences'>
  readonly catchUp: Pick<CatchUp, 'obstacle' | 'excusesLeaderless'>
  /** Absent: the node has none. */
  readonly extents?: { readonly obstacle: string | null; readonly warnings: readonly string[] }
  readonly networkWarnings?: () => readonly string[]
  /** Why the node's memory is too small; null or absent: it is not. */
  readonly lackOfMemory?: () => string | null
  /** Further warnings. */
  readonly problems?: () => readonly string[]
  /** The node does not know its users, and lets nobody in. */
  readonly lacksUsers: () => boolean
  /** The clients that are served without a password. */
  readonly openTo: () => 'nobody' | 'this-machine' | 'everybody'
  /** Whether other machines can reach the addresses for clients. */
  readonly isExposed: boolean
  /** Whether other machines can pass for a node. */
  readonly isOpenToNodes: boolean
}

const OPEN_TO_ALL =
  'no password is set and node.security.open is true: everybody who can reach this node can read, change and delete all data'
const OPEN_TO_NONE =
  'no password is set for the user `default`, so clients on other machines are refused: see "Turning passwords on" in docs/security.md'
const OPEN_TO_NODES =
  'nodes have neither a secret nor certificates: everybody who can reach node.peer.listen can impersonate a node, and read and change all data'
const CUT_OFF =
  'this node cannot reach the leader of the meta shard: its users and addresses may be out of date'

export class Health {
  readonly #ports: HealthPorts

  constructor(ports: HealthPorts) {
    this.#ports = ports
  }

  /** Null when this node serves, otherwise why not. Shards in which it has no vote do not count. */
  get refusal(): string | null {
    const own = this.#obstacle ?? this.#ports.catchUp.obstacle
    const { estrangement, rejection = null } = this.#ports.peerRuns
    return own === null || own === estrangement || rejection === null ? own : `${own}; ${rejection}`
  }

  /** Whether clients should come here if this node leads. They have no other node, even if it has not caught up. */
  get servesAsLeader(): boolean {
    return this.#obstacle === null
  }

  get #obstacle(): string | null {
    const { isStopping, peerRuns, replicas, map, leaderOf, lacksUsers, catchUp } = this.#ports
    if (isStopping()) return 'stopping'
    const { estrangement } = peerRuns
    if (estrangement !== null) return estrangement
    for (const replica of replicas()) if (replica.damage !== null) return describeDamage(replica)
    const stall = this.#ports.extents?.obstacle ?? this.#ports.lackOfMemory?.() ?? null
    if (stall !== null) return stall
    if (map().epoch === 0)
      return peerRuns.knowsCluster
        ? 'waiting for the map, which shard 0 has'
        : 'the cluster has not formed yet: waiting for all seeds'
    for (const { shard, isVoter } of replicas())
      if (shard !== META_SHARD && isVoter && leaderOf(shard) === NO_NODE)
        if (!catchUp.excusesLeaderless(shard)) return `shard ${shard} has no leader`
    if (lacksUsers()) return 'waiting for the users, which shard 0 has'
    return this.isShut ? OPEN_TO_NONE : null
  }

  /** Null when this node serves and every shard has a leader, otherwise what a start still waits for. */
  get awaited(): string | null {
    return this.refusal ?? this.#leaderless[0] ?? null
  }

  get #leaderless(): readonly string[] {
    const { map, leaderOf } = this.#ports
    return [...map().shards.keys()]
      .filter(id => leaderOf(id) === NO_NODE)
      .map(id => `shard ${id} has no leader`)
  }

  /** Whether all clients on other machines are refused, whatever they ask for. */
  get isShut(): boolean {
    const { lacksUsers, openTo, isExposed, map } = this.#ports
    // Before the cluster is made, no node serves. One that has waited longer is as fit to lead as the others.
    if (map().epoch === 0) return false
    return lacksUsers() || (isExposed && openTo() === 'this-machine')
  }

  /** Problems of a node that serves all the same, one sentence each. */
  get warnings(): readonly string[] {
    const { conditions, slowApplies, map, replicas } = this.#ports
    const isCutOff = [...replicas()].some(
      ({ shard, leader }) => shard === META_SHARD && leader === NO_NODE,
    )
    const notice = noticeOf(map())
    const own = conditions.warnings.map(({ what, since }) => `${what}, since ${isoTime(since)}`)
    return [
      ...own,
      ...(this.#ports.problems?.() ?? []),
      ...(isCutOff ? [CUT_OFF] : []),
      ...this.#leaderless,
      ...slowApplies.sentences,
      ...(this.#ports.extents?.warnings ?? []),
      ...(this.#ports.networkWarnings?.() ?? []),
      ...this.#access,
      ...(notice === null ? [] : [notice]),
    ]
  }

  get #access(): readonly string[] {
    const { openTo, isOpenToNodes } = this.#ports
    if (openTo() === 'everybody') return [OPEN_TO_ALL]
    return isOpenToNodes ? [OPEN_TO_NODES] : []
  }
}

/** What is wrong with a damaged replica, and what its repair waits for. */
function describeDamage({ shard, damage, repairState }: ReplicaHealth): string {
  if (damage === 'forked')
    return `shard ${shard} here holds what its leader's history does not have: it is kept and serves nothing, see docs/recovery.md`
  if (damage === 'lost')
    return `the log of shard ${shard} is damaged: waiting for its leader's snapshot. If no leader comes: \`slotcast recover plan\`, docs/recovery.md`
  const others = repairState.awaited.map(node => `n${node}`).join(' and ')
  const wait =
    others === '' ? 'a leader whose log has everything' : `a leader, or an answer from ${others}`
  return `shard ${shard} may lack what this node acknowledged, since its data directory is a copy or an old one: waiting for ${wait}`
}
