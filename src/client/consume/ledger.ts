// Acks, nacks and renewals without a result. They are gathered by stream for a turn, and sent on the call that serves
// the stream. They are sent again when that call breaks or the result is in doubt. Repeating them is safe.

import { getOrMake } from '../../base/get-or-make.ts'
import { FoldedIds, type IdSeries } from '../../base/id-series.ts'
import type { ConsumeSettled } from '../../gen/slotcast/v1/consume.ts'
import { ClosedError, ReplyError } from '../errors.ts'
import type { AckAction, Failure } from './delivery.ts'
import { msOf } from './duration.ts'
import type { Stream } from './stream.ts'

/** Delay before something that a node refused is sent again. */
const AGAIN_MS = 50
/** Most IDs of one item, which is one command at the node. */
const IDS_MAX = 1_024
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
  /** Only a batch of acks has this short form of `ids`, in which consecutive IDs are one series. */
  folded?: FoldedIds
  readonly resolve: (done: boolean, settled: ConsumeSettled) => void
  readonly reject: (error: Error) => void
  /** What `add` returns for each of its IDs. Absent: it is a renewal, and takes no more. */
  promise?: Promise<boolean>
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

  /** @param place `id` as numbers, if the caller has them */
  add(
    stream: Stream,
    action: AckAction,
    id: string,
    failure = NO_FAILURE,
    place?: IdSeries | null,
  ): Promise<boolean> {
    if (action !== 'touch' && stream.isManaged) stream.ending.add(id)
    const last = this.#unsent.get(stream)?.at(-1)
    if (
      last?.promise !== undefined &&
      last.action === action &&
      last.failure.delayMs === failure.delayMs &&
      last.failure.reason === failure.reason &&
      last.dueAt === 0 &&
      last.ids.length < IDS_MAX
    ) {
      last.ids.push(id)
      last.folded?.add(id, 1, place)
      return last.promise
    }
    const promise = new Promise<boolean>((resolve, fail) => {
      const reject = (error: Error): void =>
        error instanceof ClosedError ? resolve(false) : fail(error)
      this.#begin({ stream, action, failure, ids: [id], resolve, reject, dueAt: 0 })
    })
    const begun = this.#of(stream).at(-1) as Batch
    begun.promise = promise
    if (action === 'ack') begun.folded = new FoldedIds()
    begun.folded?.add(id, 1, place)
    // The application need not wait for the promise.
    promise.catch(() => {})
    return promise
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
    const resolve: Batch['resolve'] = (_done, { lostIds: some, lease }) => {
      for (const id of some) lostIds.push(id)
      open -= 1
      if (open === 0) done({ lostIds, leaseMs: lease === undefined ? null : msOf(lease) })
    }
    const reject = (error: Error): void => {
      if (open > 0) done(error)
      open = 0
    }
    const renewal = { stream, action: 'touch', failure: NO_FAILURE, resolve, reject } as const
    for (let from = 0; from < ids.length; from += IDS_MAX)
      this.#begin({ ...renewal, ids: ids.slice(from, from + IDS_MAX), dueAt: 0 })
  }

  #begin(batch: Batch): void {
    this.#of(batch.stream).push(batch)
    batch.stream.call?.schedule()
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
      batch.resolve(count === batch.ids.length, settled)
      return null
    }
    const again = outcome.$case === 'redirect' || isPassing(outcome.value)
    if (again) this.repeat(tag, performance.now() + AGAIN_MS)
    else {
      this.#close(tag, batch)
      batch.reject(new ReplyError(outcome.value.text, false, outcome.value.reason))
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
    for (const { reject } of all) reject(error)
  }

  #of(stream: Stream): Batch[] {
    return getOrMake(this.#unsent, stream, () => [])
  }
}

function isPassing({ code, retryDelay }: { code: string; retryDelay: unknown }): boolean {
  return retryDelay !== undefined || code === 'INDOUBT'
}
