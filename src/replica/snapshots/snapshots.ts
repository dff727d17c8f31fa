// All snapshot work of one node: taking, sending, receiving and repairs. A slice of each runs in every turn.

import { type Index, META_SHARD, type NodeId, type ShardId } from '../../base/types.ts'
import { isMember } from '../../raft/membership.ts'
import type { Message } from '../../raft/message.ts'
import type { Pins } from '../backups/pins.ts'
import type { SnapshotTraffic } from '../loop/channels.ts'
import type { SnapshotAck, SnapshotChunk } from '../ports.ts'
import type { Replica } from '../replica.ts'
import { isRepairRequest, type Repairs } from './repairs.ts'
import type { SnapshotReceiver } from './snapshot-receiver.ts'
import type { SnapshotSender } from './snapshot-sender.ts'
import type { SnapshotTaker, Subject } from './snapshot-taker.ts'

type Held = Subject & Pick<Replica<unknown>, 'id' | 'offerSnapshot' | 'receive' | 'raft' | 'damage'>

export class Snapshots implements SnapshotTraffic {
  readonly #taker: SnapshotTaker
  readonly #sender: SnapshotSender
  readonly #receiver: SnapshotReceiver
  readonly #repairs: Repairs
  readonly #pins: Pins
  readonly #replicas: ReadonlyMap<ShardId, Held>
  readonly #neededFrom = (shard: ShardId): Index =>
    Math.min(this.#sender.neededFrom(shard), this.#pins.neededFrom(shard))
  readonly #isWanted = (shard: ShardId, { from, to, term }: Message): boolean => {
    const raft = this.#replicas.get(shard)?.raft
    return (
      raft?.id === from && raft.term === term && isMember(raft.conf, to) && !raft.isSuspended(to)
    )
  }

  constructor(
    taker: SnapshotTaker,
    sender: SnapshotSender,
    receiver: SnapshotReceiver,
    repairs: Repairs,
    pins: Pins,
    replicas: ReadonlyMap<ShardId, Held>,
  ) {
    this.#taker = taker
    this.#sender = sender
    this.#receiver = receiver
    this.#repairs = repairs
    this.#pins = pins
    this.#replicas = replicas
  }

  /** Whether a snapshot is being written. It keeps in memory what is removed meanwhile. */
  get isTaking(): boolean {
    return this.#taker.isTaking
  }

  get isBusy(): boolean {
    return this.#sender.isBusy
  }

  slice(): void {
    this.#pins.slice()
    this.#taker.slice(this.#replicas, this.#neededFrom)
    this.#sender.keepOnly(this.#isWanted)
    this.#sender.slice()
    this.#repairs.slice()
  }

  /** For a disk that is short of space. @param keptAfter the entries after this index stay for late followers */
  dropTails(keptAfter: (replica: Subject) => Index): void {
    this.#pins.keepLimit()
    for (const replica of this.#replicas.values())
      this.#taker.dropTail(replica, Math.min(keptAfter(replica), this.#neededFrom(replica.shard)))
  }

  send(shard: ShardId, message: Message): void {
    const isCopy =
      shard !== META_SHARD && this.#replicas.get(shard)?.raft.conf.learners.includes(message.to)
    this.#sender.send(shard, message, isCopy)
  }

  receive(from: NodeId, shard: ShardId, message: Message): void {
    this.#receiver.receive(from, shard, message, this.#replicas.get(shard))
  }

  receiveChunk(from: NodeId, chunk: SnapshotChunk): void {
    this.#receiver.receiveChunk(from, chunk, this.#replicas.get(chunk.shard))
  }

  receiveAck(from: NodeId, ack: SnapshotAck): void {
    if (isRepairRequest(ack)) this.#repairs.onRequest(from, ack)
    else this.#sender.receiveAck(from, ack)
  }

  peerLost(peer: NodeId): void {
    this.#sender.peerLost(peer)
    this.#receiver.peerLost(peer)
  }

  /** The replica of `shard` was removed. @returns false: one of its files is being written, ask again */
  forget(shard: ShardId): boolean {
    return this.#taker.forget(shard) && this.#receiver.forget(shard)
  }
}
