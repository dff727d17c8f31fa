// Commands that were taken from clients and are not in Raft's log yet. If they fail, they are surely not done.
//
// A batch is sealed when it need not wait any longer (batch-linger.ts), or when it is large enough for an entry. Sealed
// batches stay here while Raft takes no proposals: during a transfer of leadership, and after leadership was lost. Then
// the batches are orphaned until a leader is known. If that is this replica again, it proposes them; if not, their
// requesters are redirected.

import type { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import type { Clock } from '../base/clock.ts'
import type { BatchScreen } from '../base/extent.ts'
import type { Grants } from '../base/grant.ts'
import { rewritePayloadHeader } from '../base/payload.ts'
import type { ProducerMark } from '../base/producer-mark.ts'
import { batchWithout, ProposalBatch, type SealedBatch } from './batch.ts'
import type { Requester } from './ports.ts'
import { failBatch } from './proposals.ts'

/** What the header of an entry says of the cluster and the shard (base/payload.ts). */
type Header = { level(): number; stamp(): number; grants?(): Grants | null | undefined }

const FIRST_LEVEL: Header = { level: () => 1, stamp: () => 0 }

export class ProposalBuffer<R> {
  readonly #clock: Pick<Clock, 'now'>
  /** Gathers commands. */
  readonly #batch = new ProposalBatch<R>()
  /** Batches to be proposed, in order. */
  #sealed: SealedBatch<R>[] = []
  /** Payload bytes of `#sealed`. */
  #sealedBytes = 0
  #isOrphaned = false
  readonly #replyBytesMax: () => number
  readonly #header: Header
  /** The stamp as of the first command of the batch. The machine notices any later change of ownership. */
  #stamp = 0
  /** Whether a command of the batch may need a large grant. */
  #copies = false

  /** @param replyBytesMax the bound of this node, which all replicas then apply; 0: there is none */
  constructor(
    clock: Pick<Clock, 'now'>,
    replyBytesMax: () => number = () => 0,
    header = FIRST_LEVEL,
  ) {
    this.#header = header
    this.#clock = clock
    this.#replyBytesMax = replyBytesMax
  }

  /** Commands that are being gathered, plus sealed batches. 0: nothing is left to propose. */
  get size(): number {
    return this.#batch.count + this.#sealed.length
  }

  /** Commands that are being gathered. */
  get count(): number {
    return this.#batch.count
  }

  /** Payload bytes of all commands here. */
  get bytes(): number {
    return this.#sealedBytes + this.#batch.bytes
  }

  /** Whether leadership was lost and no leader is known yet. */
  get isOrphaned(): boolean {
    return this.#isOrphaned
  }

  /** Takes a command. Its bytes are copied before this returns, unless they last (`Argv.isLasting`). */
  add(requester: Requester<R>, tag: number, argv: Argv, producer: ProducerMark | null): void {
    this.#makeRoom()
    this.#copies ||= this.#header.grants?.()?.copies(argv) === true
    this.#batch.add(requester, tag, argv, producer)
  }

  /** Takes a command that has waited and is to be run again. */
  addAgain(requester: Requester<R>, tag: number, argv: Argv, producer: ProducerMark | null): void {
    this.#makeRoom()
    this.#batch.addAgain(requester, tag, argv, producer)
  }

  #makeRoom(): void {
    if (this.#batch.full) this.seal()
    if (this.#batch.count === 0) this.#stamp = this.#header.stamp()
  }

  /** The slot of the last command was not checked, so the machine has to check the whole batch. */
  unstamp(): void {
    this.#stamp = 0
  }

  /** Whether the next command begins another entry. */
  get isFull(): boolean {
    return this.#batch.full
  }

  /** Ends the batch that is being gathered, unless it is empty, and stamps it with the time. */
  seal(): void {
    if (this.#batch.count === 0) return
    const sealed = this.#batch.seal(
      this.#clock.now(),
      this.#replyBytesMax(),
      this.#header.level(),
      this.#stamp,
      this.#header.grants?.()?.open(this.#copies) ?? null,
    )
    this.#copies = false
    this.#sealed.push(sealed)
    this.#sealedBytes += sealed.payload.length
  }

  /** The next batch to propose, or null. It stays here until `proposed` is called. */
  next(): SealedBatch<R> | null {
    return this.#sealed[0] ?? null
  }

  /** The next batch, without the commands that `screen` refuses, which are answered. Null: it has to wait. */
  screenNext(screen: BatchScreen<R>, isCaughtUp: boolean): SealedBatch<R> | null {
    const batch = this.#sealed[0] as SealedBatch<R>
    // Reads that were served while it waited have seen a later time.
    rewritePayloadHeader(batch.payload, this.#clock.now(), batch.tags.length)
    const refusals = screen.check(batch, isCaughtUp)
    if (refusals === null) return null
    if (refusals.size === 0) return batch
    const rest = batchWithout(batch, refusals)
    this.#sealed[0] = rest
    this.#sealedBytes -= batch.payload.length - rest.payload.length
    for (const [i, reply] of refusals) batch.requesters[i]?.answer(batch.tags[i] as number, reply)
    return rest
  }

  /** Raft has taken the batch that `next` returned. */
  proposed(): void {
    const batch = this.#sealed.shift()
    assert(batch !== undefined, 'only a sealed batch is proposed')
    this.#sealedBytes -= batch.payload.length
  }

  /** Leadership was lost: the batches wait for `adopt`. */
  orphan(): void {
    this.#isOrphaned = true
  }

  /** A leader is known, or was unknown for too long. @param isOurs this replica leads, and keeps the batches */
  adopt(isOurs: boolean): void {
    this.#isOrphaned = false
    if (!isOurs) this.failAll()
  }

  /** Fails all commands: they are surely not done. */
  failAll(): void {
    this.seal()
    const lost = this.#sealed
    this.#sealed = []
    this.#sealedBytes = 0
    for (const batch of lost) failBatch(batch, 'moved')
  }
}
