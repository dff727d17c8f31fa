// The appends to one stream, in the order of their calls: those that wait, and the batches that have no result.

import { BATCH_LEVEL } from '../../base/level.ts'
import { slotOfKey } from '../key-slot.ts'
import { Call, type Word } from '../session/call.ts'
import { Fifo } from '../session/fifo.ts'
import type { Append } from './append.ts'
import { BATCH_BYTES_MAX, BATCH_ENTRIES_MAX, Batch, type Cluster } from './batch.ts'

export const UNKNOWN_VERSION = -1
/**
 * A stream remembers a hundred idempotent IDs of a producer. Up to twice this many, less one, may come between an
 * append and its repetition (session/window.ts).
 */
export const DEDUPE_WINDOW = 50

export class Lane {
  /** The key as latin1 text. */
  readonly name: string
  readonly key: Word
  readonly slot: number
  readonly cluster: Cluster
  /** Another command on the key waits here if an append before it has to. */
  readonly waiting = new Fifo<Append | Call>()
  oldest: Batch | null = null
  newest: Batch | null = null
  /** How many appends with an idempotent ID it has sent. */
  dedupes = 0
  /** When a batch was last stored, by `performance.now()`. */
  storedAt = 0
  /** It is looked at when this turn ends. */
  isDue = false
  /** Why the last batch that was given up had not been stored. */
  #refusal: Error | null = null
  /** The `order` of each job that was sent without a link to the one before it. */
  #orders: Set<string> | null = null

  constructor(name: string, key: Word, cluster: Cluster) {
    this.name = name
    this.cluster = cluster
    this.key = typeof key === 'object' ? Buffer.from(key) : key
    this.slot = slotOfKey(key)
  }

  get isIdle(): boolean {
    return this.oldest === null && this.waiting.length === 0
  }

  /** The error that holds up all of its appends. */
  get lastError(): Error | null {
    return this.oldest?.call.lastError ?? this.#refusal
  }

  /** Removes and returns the next batch or other command. @returns null: none can be sent now */
  take(version: number): Batch | Call | null {
    const { waiting } = this
    while (waiting.peek()?.isSettled === true) waiting.shift()
    const next = waiting.peek()
    if (next === undefined) return null
    if (next instanceof Call) return waiting.shift() as Call
    if (!this.#mustWait(next, version)) return this.#takeBatch(next, version >= BATCH_LEVEL)
    const waitsForOrder =
      version !== UNKNOWN_VERSION && version < BATCH_LEVEL && next.order !== undefined
    return waitsForOrder && this.#passWaitingOrders() ? this.take(version) : null
  }

  /**
   * Without batches, a job waits until the last one of its `order` is stored. This moves the other jobs ahead of it, up
   * to the first append or command that is no job.
   *
   * @returns whether there were any
   */
  #passWaitingOrders(): boolean {
    const busy = new Set(this.#orders)
    const free: Append[] = []
    const held: (Append | Call)[] = []
    let isBarred = false
    for (const each of this.waiting.drain()) {
      if (each.isSettled) continue
      isBarred ||= each instanceof Call || each.receiver.isJob !== true
      if (isBarred || each instanceof Call || busy.has(each.order as string)) held.push(each)
      else {
        free.push(each)
        if (each.order !== undefined) busy.add(each.order)
      }
    }
    for (const each of [...free, ...held]) this.waiting.push(each)
    return free.length > 0
  }

  /** `batch` has a result, or was given up. */
  remove(batch: Batch, isAnswered: boolean): void {
    const { earlier, later, order } = batch
    if (earlier === null) this.#refusal = isAnswered ? null : this.lastError
    if (earlier === null) this.oldest = later
    else earlier.later = later
    if (later === null) this.newest = earlier
    else later.earlier = earlier
    batch.earlier = null
    batch.later = null
    if (order !== undefined) this.#orders?.delete(order)
  }

  #mustWait({ head, order }: Append, version: number): boolean {
    const { oldest, newest } = this
    if (oldest === null || newest === null) return false
    if (head[0] === 'IDMP' && this.dedupes - oldest.dedupesBefore >= DEDUPE_WINDOW) return true
    if (version >= BATCH_LEVEL) return newest.isLoose
    return version === UNKNOWN_VERSION || (order !== undefined && this.#orders?.has(order) === true)
  }

  #takeBatch(first: Append, canChain: boolean): Batch {
    const { waiting } = this
    // An idempotent ID names one entry, so a batch cannot have it twice.
    const most = canChain && first.head[0] !== 'IDMP' ? BATCH_ENTRIES_MAX : 1
    const appends = [waiting.shift() as Append]
    let bytes = first.bytes
    for (let next = waiting.peek(); next && appends.length < most; next = waiting.peek()) {
      if (!next.isSettled) {
        if (next instanceof Call || !next.hasHeadOf(first)) break
        if (bytes + next.bytes > BATCH_BYTES_MAX) break
        bytes += next.bytes
        appends.push(next)
      }
      waiting.shift()
    }
    const batch = new Batch(this, appends, bytes, canChain)
    for (const append of appends) append.call = batch.call
    if (this.newest === null) this.oldest = batch
    else this.newest.later = batch
    this.newest = batch
    if (first.head[0] === 'IDMP') this.dedupes += 1
    if (!canChain && first.order !== undefined) {
      this.#orders ??= new Set()
      this.#orders.add(first.order)
    }
    return batch
  }
}
