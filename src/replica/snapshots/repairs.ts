// Repairs damaged replicas with a snapshot from their leaders (raft.md 8).
//
// The damaged replica asks its leader for a snapshot at or after the last index that the leader's log has at that time.
// Such a snapshot covers everything that the replica can ever have acknowledged. With an older one it could help to
// elect a leader that lacks a committed entry. NATS lost data that way (nats#7549).
//
// A replica whose next entry needs a lost extent asks too. It keeps acknowledging entries, so its snapshot is not
// marked as a repair.

import { assert } from '../../base/assert.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import type { ReplicaId } from '../../base/replica-id.ts'
import {
  type Index,
  type Ms,
  NO_NODE,
  type NodeId,
  type ShardId,
  type Term,
} from '../../base/types.ts'
import type { Message } from '../../raft/message.ts'
import type { Storage } from '../../storage/storage.ts'
import type { KnownLeaders } from '../known-leaders.ts'
import type { Outbox } from '../loop/outbox.ts'
import { REPAIR_CONTEXT, type SnapshotAck } from '../ports.ts'
import type { Replica } from '../replica.ts'
import type { SnapshotSender } from './snapshot-sender.ts'
import type { SnapshotTaker } from './snapshot-taker.ts'

type Damaged = Pick<Replica<unknown>, 'shard' | 'damage' | 'repairState' | 'lacksExtent'>
type Source = Pick<
  Replica<unknown>,
  'shard' | 'isLeader' | 'applied' | 'raft' | 'term' | 'memberOn'
>

/** A peer waits for a snapshot of this node. */
type Request = {
  readonly shard: ShardId
  readonly peer: NodeId
  /** The damaged replica on `peer`. */
  readonly to: ReplicaId
  /** The snapshot must be at or after this entry. */
  readonly beyond: Index
  /** The term in which this node was asked. In another one there may be another entry at `beyond`. */
  readonly term: Term
  /** False: its log is intact. */
  readonly isDamaged: boolean
}

export type RepairPorts = {
  readonly clock: Clock
  readonly storage: Storage
  readonly outbox: Outbox
  readonly leaders: KnownLeaders
  readonly logger: Logger
  readonly taker: SnapshotTaker
  readonly sender: SnapshotSender
  readonly self: NodeId
}

const ASK_EVERY_MS: Ms = 1_000
const NOTHING = new Uint8Array(0)

/** Whether `ack` is a request: no snapshot has index 0. `failed` then says that the log is damaged. */
export function isRepairRequest(ack: SnapshotAck): boolean {
  return ack.index === 0
}

export class Repairs {
  readonly #ports: RepairPorts
  readonly #replicas: ReadonlyMap<ShardId, Damaged & Source>
  readonly #requests: Request[] = []
  /** When the leaders of damaged replicas here were last asked. Monotonic. */
  #askedAt: Ms

  constructor(ports: RepairPorts, replicas: ReadonlyMap<ShardId, Damaged & Source>) {
    this.#ports = ports
    this.#replicas = replicas
    this.#askedAt = ports.clock.monotonic() - ASK_EVERY_MS
  }

  /** Runs once a turn. */
  slice(): void {
    this.#ask()
    for (const request of [...this.#requests]) this.#serve(request)
  }

  /** The replica on `peer` asks this node for a snapshot, because it takes it for the leader. */
  onRequest(peer: NodeId, { shard, failed: isDamaged }: SnapshotAck): void {
    const source = this.#replicas.get(shard)
    if (source === undefined || !source.isLeader || source.damage !== null) return
    if (this.#requests.some(each => each.shard === shard && each.peer === peer)) return
    if (this.#ports.sender.isSending(shard, peer)) return
    const to = source.memberOn(peer)
    if (to === NO_NODE || source.raft.isSuspended(to)) return
    // With an empty entry more, the snapshot is also newer than everything that the peer has applied. The peer may
    // have the whole log, and Raft accepts only a newer snapshot.
    if (source.raft.propose([NOTHING]) !== null) return
    this.#ports.logger.warn({ shard, peer }, 'a peer lost part of its data and asks for a snapshot')
    const { lastIndex, term } = source.raft
    this.#requests.push({ shard, peer, to, beyond: lastIndex, term, isDamaged })
  }

  /** Replaces this leader's snapshot at `index`, which a peer waits for. A quiet shard would never take another. */
  onUnreadable(shard: ShardId, index: Index): void {
    const source = this.#replicas.get(shard)
    if (source?.isLeader !== true) return
    // The new file needs a later index for its name. The next attempt to send fails too, and finds that entry applied.
    if (source.applied > index) this.#ports.taker.want(shard)
    else source.raft.propose([NOTHING])
  }

  /** Asks the leaders of damaged replicas on this node. */
  #ask(): void {
    const now = this.#ports.clock.monotonic()
    if (now - this.#askedAt < ASK_EVERY_MS) return
    this.#askedAt = now
    for (const { shard, repairState, lacksExtent } of this.#replicas.values()) {
      if (!repairState.wantsRepair && !lacksExtent) continue
      const leader = this.#ports.leaders.of(shard)
      if (leader === NO_NODE || leader === this.#ports.self) continue
      const ack = { shard, index: 0, term: 0, offset: 0, failed: !lacksExtent }
      this.#ports.outbox.to(leader).acks.push(ack)
    }
  }

  /** Sends a snapshot, or has one taken if there is none that is new enough. */
  #serve(request: Request): void {
    const { shard, to, beyond } = request
    const source = this.#replicas.get(shard)
    if (source === undefined || !source.isLeader || source.raft.term !== request.term) {
      this.#drop(request)
      return
    }
    if (source.applied < beyond) return
    const newest = this.#ports.storage.shard(shard).snapshot()
    if (typeof newest === 'string' || newest.index < beyond) {
      this.#ports.taker.want(shard)
      return
    }
    this.#drop(request)
    const message: Message = {
      type: 'snapshot',
      from: source.raft.id,
      to,
      term: source.term,
      logTerm: 0,
      index: 0,
      entries: [],
      commit: 0,
      commitTerm: 0,
      vote: 0,
      reject: false,
      rejectHint: 0,
      snapshot: newest,
      context: request.isDamaged ? REPAIR_CONTEXT : null,
      responses: [],
    }
    this.#ports.sender.send(shard, message)
  }

  #drop(request: Request): void {
    const at = this.#requests.indexOf(request)
    assert(at >= 0, 'a request for repair ends once')
    this.#requests.splice(at, 1)
  }
}
