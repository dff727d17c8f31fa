// Carries out the changes of members that the map has for the shards that this node leads (membership.md).

import type { Clock } from '../base/clock.ts'
import { ELASTIC_LEVEL } from '../base/level.ts'
import type { Logger } from '../base/log.ts'
import { META_SHARD, type Ms, type NodeId, type ShardId } from '../base/types.ts'
import { Membership, type Wanted } from '../replica/membership.ts'
import type { Replica } from '../replica/replica.ts'
import type { AskMeta } from '../topology/meta-command.ts'
import type { Members, ShardRecord, SlotMap } from '../topology/slot-map.ts'
import { type SuccessorPorts, successorsOf } from './leadership/successor.ts'

export type MemberChangesPorts = SuccessorPorts & {
  readonly clock: Clock
  readonly logger: Logger
  readonly replicas: ReadonlyMap<
    ShardId,
    Pick<Replica<unknown>, 'shard' | 'raft' | 'machine' | 'isStopped' | 'transferLeader'>
  >
  readonly isUp: (peer: NodeId) => boolean
  readonly isCaughtUp: (peer: NodeId, shard: ShardId) => boolean
  readonly schedule: () => void
  readonly ask: AskMeta
}

/** Pause after a report that has changed nothing. */
const RETRY_MS: Ms = 500
const NONE: readonly NodeId[] = []

export class MemberChanges {
  readonly #ports: MemberChangesPorts
  /** The map that `#wanted` was made from. */
  #map: SlotMap | null = null
  /** The learners in the meta shard's own configuration when `#wanted` was made. */
  #learners: readonly NodeId[] = NONE
  /** The shards whose members are to change. Nearly always there is none. */
  readonly #wanted = new Map<ShardId, Wanted>()
  /** The shards in `#wanted` that this node leads. */
  readonly #led = new Map<ShardId, Membership>()
  /** Shards whose report is under way. */
  readonly #reporting = new Set<ShardId>()

  constructor(ports: MemberChangesPorts) {
    this.#ports = ports
  }

  /** Runs at the end of every turn. */
  reconcile(): void {
    const map = this.#ports.map()
    const learners = this.#ports.replicas.get(META_SHARD)?.raft.conf.learners ?? NONE
    if (map !== this.#map || learners !== this.#learners) this.#read(map, learners)
    if (this.#wanted.size === 0) return
    for (const [shard, wanted] of this.#wanted) this.#membershipOf(shard)?.reconcile(wanted)
  }

  #read(map: SlotMap, learners: readonly NodeId[]): void {
    this.#learners = learners
    this.#map = map
    this.#wanted.clear()
    if (map.level < ELASTIC_LEVEL) return
    for (const shard of map.allShards()) {
      const wanted = wantedOf(map, shard, learners)
      if (wanted === null) this.#led.delete(shard.id)
      else this.#wanted.set(shard.id, wanted)
    }
  }

  /** Null: this node does not lead the shard. */
  #membershipOf(shard: ShardId): Membership | null {
    const replica = this.#ports.replicas.get(shard)
    if (replica?.raft.role !== 'leader' || replica.isStopped) {
      this.#led.delete(shard)
      return null
    }
    const known = this.#led.get(shard)
    if (known?.term === replica.raft.term) return known
    const membership = new Membership(replica.raft, {
      ...this.#ports,
      awaitsRepair: () => replica.machine.awaitsRepair === true,
      isCaughtUp: peer => this.#ports.isCaughtUp(peer, shard),
      rank: eligible => successorsOf(this.#ports, replica, eligible),
      handOver: node => replica.transferLeader(node, 'replica-move'),
      report: ({ voters, learners }, index, ended) =>
        this.#report(shard, { voters, learners, index }, ended),
    })
    this.#led.set(shard, membership)
    return membership
  }

  #report(shard: ShardId, members: Members, ended: number): void {
    if (this.#reporting.has(shard)) return
    this.#reporting.add(shard)
    const { ask, clock, logger, map, schedule } = this.#ports
    const before = map().shard(shard)
    const resume = (): void => {
      this.#reporting.delete(shard)
      schedule()
    }
    ask({ kind: 'MEMBERS', shard, members, ended }, outcome => {
      const after = map().shard(shard)
      if (outcome.kind === 'refused')
        logger.warn(
          { shard, reason: outcome.reason },
          'the meta shard refused the members of a shard',
        )
      else if (outcome.kind === 'done' && ended > 0)
        logger.info({ shard, voters: after?.voters.join() }, 'a change of members has ended')
      if (after === before) clock.after(RETRY_MS, resume)
      else resume()
    })
  }
}

/** Null: the members of `shard` stay as they are. */
function wantedOf(
  map: SlotMap,
  { id, members, change }: ShardRecord,
  metaLearners: readonly NodeId[],
): Wanted | null {
  const reported = members.index
  if (id === META_SHARD) {
    const all = [...members.voters, ...members.learners]
    const hasAll = all.length === map.nodes.size && all.every(node => map.nodes.has(node))
    // A node may be removed before its learner was reported.
    const hasStray = metaLearners.some(node => !map.nodes.has(node))
    return hasAll && !hasStray && change === null
      ? null
      : { reported, change, learners: [...map.nodes.keys()], isMoving: false }
  }
  if (change === null) return null
  const learners = change.add === null || change.isCancelled ? [] : [change.add]
  const isMoving = [...map.moves.values()].some(
    ({ from, to, done }) => (from === id || to === id) && !done.includes(id),
  )
  return { reported, change, learners, isMoving }
}
