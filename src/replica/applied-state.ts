// The state of one replica: its machine, and the entry up to which the log is applied to it.
//
// The state advances in two ways. Committed entries are applied one after the other, or a snapshot of the leader
// replaces everything up to its index.

import { assert } from '../base/assert.ts'
import type { Clock } from '../base/clock.ts'
import { payloadCount } from '../base/payload.ts'
import type { Index, Ms, ShardId, Term } from '../base/types.ts'
import { confChangeOf } from '../raft/conf-change.ts'
import type { Entry, LogStorage, Message, SnapshotMeta } from '../raft/message.ts'
import type { Raft } from '../raft/raft.ts'
import { Applier, type ApplierHost } from './applier.ts'
import { Digests } from './digests.ts'
import type { OpenRequests } from './open-requests.ts'
import type { Requester, StateMachine } from './ports.ts'

type Ports<R> = {
  readonly shard: ShardId
  readonly machine: StateMachine<R>
  readonly raft: Raft
  /** What the disk has. Raft's own log may reach farther. */
  readonly log: LogStorage
  readonly clock: Pick<Clock, 'monotonic'>
  readonly requests: OpenRequests<R>
}

export class AppliedState<R> {
  /** Commands that were applied since the start. */
  commands = 0
  readonly #ports: Ports<R>
  readonly #applier: Applier<R>
  readonly #digests = new Digests()
  #index: Index
  /** Term of entry `index`; 0: none was applied since the start. Never falls. */
  #term: Term = 0
  #bytesSinceSnapshot = 0
  /** The applier's `spentMs` at the last snapshot. */
  #spentAtSnapshot: Ms = 0
  #installed: Index = 0
  /** A snapshot that is offered to Raft. `finish` replaces the machine's state, if Raft accepts it. */
  #offer: { readonly meta: SnapshotMeta; finish(): void } | null = null

  /**
   * @param index entry up to which the machine has the state; 0: none
   * @param msMax how long entries are applied in one turn
   */
  constructor(ports: Ports<R>, index: Index, msMax: Ms) {
    const { shard, machine, raft, clock, requests } = ports
    this.#ports = ports
    this.#index = index
    this.#applier = new Applier(machine, clock, msMax, {
      shard,
      begin: entry => this.#begin(entry),
      settle: (batch, outcomes) => requests.settle(batch, outcomes),
      applied: applied => this.#digests.note(applied, machine.digest()),
      respond: message => raft.step(message),
    })
  }

  /** The last entry that was given to the machine. Invariant: at most the commit index, and the last durable entry. */
  get index(): Index {
    return this.#index
  }

  /** Whether entry `index` is applied in part only. */
  get isApplying(): boolean {
    return this.#applier.isApplying
  }

  /** See `Applier.author`. */
  get author(): Requester<R> | null {
    return this.#applier.author
  }

  /** Payload bytes applied since the state was last written as a snapshot. */
  get bytesSinceSnapshot(): number {
    return this.#bytesSinceSnapshot
  }

  /** How long all entries since the start took to apply. */
  get applyMs(): Ms {
    return this.#applier.spentMs
  }

  /** How long the entries since the last snapshot took to apply. */
  get msSinceSnapshot(): Ms {
    return this.#applier.spentMs - this.#spentAtSnapshot
  }

  /** Index of the last snapshot that was installed from a leader; 0: none since the start. */
  get installed(): Index {
    return this.#installed
  }

  /** The digest of the state after entry `index`; null: it is not known any more. */
  digestAt(index: Index): number | null {
    return this.#digests.at(index)
  }

  /** A snapshot of the state as of now begins to be written. */
  snapshotBegun(): void {
    this.#bytesSinceSnapshot = 0
    this.#spentAtSnapshot = this.#applier.spentMs
  }

  /** Raft hands over committed entries. */
  add(work: Message): void {
    this.#applier.add(work)
  }

  get hasWork(): boolean {
    return this.#applier.hasWork
  }

  /** See `Applier.isReady`. */
  get isReady(): boolean {
    return this.#applier.isReady
  }

  /** Applies entries until none is left or the time is over. @returns whether none is left */
  run(): boolean {
    return this.#applier.run()
  }

  /** The replica stops: fails the requests of the entry that is applied in part. */
  stop(): void {
    this.#applier.fail()
  }

  /** A snapshot was received whole and is on disk. Raft decides whether it is installed. */
  offer(meta: SnapshotMeta, finish: () => void): void {
    this.#offer = { meta, finish }
  }

  /** Raft has accepted the snapshot that was offered. */
  install({ index, term }: SnapshotMeta): void {
    const offer = this.#offer
    const { shard, requests } = this.#ports
    assert(
      offer !== null && offer.meta.index === index && offer.meta.term === term,
      () => `shard ${shard} took a snapshot at ${index} that it was not offered`,
    )
    this.#offer = null
    this.#applier.finish()
    assert(index > this.#index, () => `shard ${shard}: snapshot ${index} after ${this.#index}`)
    offer.finish()
    this.#index = index
    this.#term = term
    this.#installed = index
    this.snapshotBegun()
    requests.restored(index)
  }

  /** The replica is about to be loaded again from a leader's snapshot at `index`. */
  discard(index: Index): void {
    this.#offer = null
    this.#installed = index
    this.#ports.machine.discard?.()
  }

  /** Entries are applied one after the other, once, and not before they are committed and durable. */
  #begin(entry: Entry): ReturnType<ApplierHost<R>['begin']> {
    const { index, term, data } = entry
    const { shard, raft, log, requests } = this.#ports
    assert(
      index === this.#index + 1 && term >= this.#term,
      () => `shard ${shard}: ${index} of term ${term} applied after ${this.#index}`,
    )
    assert(
      index <= raft.committed && index <= log.lastIndex(),
      () =>
        `shard ${shard}: ${index} applied, ${raft.committed} committed, ${log.lastIndex()} durable`,
    )
    this.#index = index
    this.#term = term
    const batch = requests.take(index, term)
    const change = confChangeOf(entry)
    if (change !== null) {
      raft.applyConfChange(change)
      // A new member has heard no mark.
      requests.pops?.repeat()
    }
    if (change !== null || data.length === 0) return null
    this.#bytesSinceSnapshot += data.length
    const payload = Buffer.isBuffer(data)
      ? data
      : Buffer.from(data.buffer, data.byteOffset, data.length)
    this.commands += payloadCount(payload)
    return { payload, batch }
  }
}
