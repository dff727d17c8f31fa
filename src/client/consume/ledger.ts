// Acks, nacks and renewals without a result. They are gathered by stream for a turn, and sent on the call that serves
// the stream. They are sent again when that call breaks or the result is in doubt. Repeating them is safe.

import { getOrMake } from '../../base/get-or-make.ts'
import type { ConsumeSettled } from '../../gen/slotcast/v1/consume.ts'
import { ClosedError, ReplyError } from '../errors.ts'
import type { AckAction, Failure } from './delivery.ts'
import { msOf } from './duration.ts'
import type { Stream } from './stream.ts'

/** Delay before something that a node refused is sent again. */
const AGAIN_MS = 50
/** Most IDs of one item, which is one command at the node. */
const IDS_MAX = 256
const NO_FAILURE: Failure = {}

export type Renewed = {
  /** Entries that the consumer does not have any more. */
  readonly lostIds: readonly string[]
  /** The group's lease now. null: the group is plain. */
  readonly leaseMs: number | null
}

export type Batch = {
  readonly stream: Stream
  readonly action: AckAction
  readonly failure: Failure
  readonly ids: string[]
  readonly resolve: ((done: boolean, settled: ConsumeSettled) => void)[]
  readonly reject: ((error: Error) => void)[]
  /** Milliseconds of `performance.now()`. */
  dueAt: number
}

export class Ledger {
  /** Each stream's batches that were not sent yet, in the order of the calls. */
  readonly #unsent = new Map<Stream, Batch[]>()
  readonly #sent = new Map<bigint, Batch>()
  #tag = 0n
  /** Acks that removed an entry from the pending list. */
  acked = 0

  get isEmpty(): boolean {
    return this.#unsent.size === 0 && this.#sent.size === 0
  }

  get hasUnsent(): boolean {
    return this.#unsent.size > 0
  }

  add(stream: Stream, action: AckAction, id: string, failure = NO_FAILURE): Promise<boolean> {
    let batch = this.#unsent.get(stream)?.at(-1)
    if (
      batch === undefined ||
      batch.action !== action ||
      batch.failure.delayMs !== failure.delayMs ||
      batch.failure.reason !== failure.reason ||
      batch.dueAt > 0 ||
      batch.ids.length >= IDS_MAX
    )
      batch = this.#begin(stream, action, failure, [])
    const { ids, resolve, reject } = batch
    ids.push(id)
    if (action !== 'touch' && stream.isManaged) stream.ending.add(id)
    const settled = new Promise<boolean>((done, failed) => {
      resolve.push(done)
      reject.push(error => (error instanceof ClosedError ? done(false) : failed(error)))
    })
    // The application need not wait for the promise.
    settled.catch(() => {})
    return settled
  }

  /**
   * Renews leases.
   *
   * @param ids at least one
   * @param done called once, while the frame with the last result is read. An error: the node has refused, or the
   *   consumer has ended.
   */
  renew(stream: Stream, ids: readonly string[], done: (result: Renewed | Error) => void): void {
    const lostIds: string[] = []
    let open = Math.ceil(ids.length / IDS_MAX)
    for (let from = 0; from < ids.length; from += IDS_MAX) {
      const batch = this.#begin(stream, 'touch', NO_FAILURE, ids.slice(from, from + IDS_MAX))
      batch.resolve.push((_done, { lostIds: some, lease }) => {
        for (const id of some) lostIds.push(id)
        open -= 1
        if (open === 0) done({ lostIds, leaseMs: lease === undefined ? null : msOf(lease) })
      })
      batch.reject.push(error => {
        if (open > 0) done(error)
        open = 0
      })
    }
  }

  #begin(stream: Stream, action: AckAction, failure: Failure, ids: string[]): Batch {
    const batch = { stream, action, failure, ids, resolve: [], reject: [], dueAt: 0 }
    this.#of(stream).push(batch)
    stream.call?.schedule()
    return batch
  }

  /** Takes the due items of a stream, to send them under tags. */
  take(stream: Stream, now: number): { readonly tag: bigint; readonly batch: Batch }[] {
    const batches = this.#unsent.get(stream) ?? []
    const due = batches.filter(batch => batch.dueAt <= now)
    const rest = batches.filter(batch => batch.dueAt > now)
    if (rest.length === 0) this.#unsent.delete(stream)
    else this.#unsent.set(stream, rest)
    return due.map(batch => {
      this.#tag += 1n
      this.#sent.set(this.#tag, batch)
      return { tag: this.#tag, batch }
    })
  }

  /** @returns the stream of an item that the node could not serve, and that will be sent again; else null */
  settle(settled: ConsumeSettled): Stream | null {
    const { tag, outcome } = settled
    const batch = this.#sent.get(tag)
    if (batch === undefined || outcome === undefined) return null
    if (outcome.$case === 'count') {
      this.#close(tag, batch)
      const count = Number(outcome.value)
      if (batch.action === 'ack') this.acked += count
      // If only some of the IDs were pending, the answer does not say which.
      for (const resolve of batch.resolve) resolve(count === batch.ids.length, settled)
      return null
    }
    const again = outcome.$case === 'redirect' || isPassing(outcome.value)
    if (again) this.repeat(tag, performance.now() + AGAIN_MS)
    else {
      this.#close(tag, batch)
      const error = new ReplyError(outcome.value.text)
      for (const reject of batch.reject) reject(error)
    }
    return again ? batch.stream : null
  }

  #close(tag: bigint, { stream, action, ids }: Batch): void {
    this.#sent.delete(tag)
    if (action !== 'touch' && stream.ending.size > 0) for (const id of ids) stream.ending.delete(id)
  }

  isNack(tag: bigint): boolean {
    return this.#sent.get(tag)?.action.startsWith('nack') === true
  }

  /** The call on which an item was sent has ended. */
  repeat(tag: bigint, dueAt: number): void {
    const batch = this.#sent.get(tag)
    if (batch === undefined) return
    this.#sent.delete(tag)
    batch.dueAt = dueAt
    this.#of(batch.stream).unshift(batch)
  }

  /** Ends all items without a result. */
  abandon(error: Error): void {
    const all = [...this.#sent.values(), ...[...this.#unsent.values()].flat()]
    this.#sent.clear()
    this.#unsent.clear()
    for (const { reject } of all) for (const failed of reject) failed(error)
  }

  #of(stream: Stream): Batch[] {
    return getOrMake(this.#unsent, stream, () => [])
  }
}

function isPassing({ code, retryDelay }: { code: string; retryDelay: unknown }): boolean {
  return retryDelay !== undefined || code === 'INDOUBT'
}
