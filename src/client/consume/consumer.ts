// A consumer of a group, for any streams: an async iterable that continues when leaders fail.
//
// This file has the entries between their arrival and their ack. calls.ts has the nodes, and leases.ts the renewal.

import { setMaxListeners } from 'node:events'
import { performance } from 'node:perf_hooks'
import { type IdSeries, seriesOfOne } from '../../base/id-series.ts'
import type { Fields } from '../entry.ts'
import { AbortedError, ClosedError } from '../errors.ts'
import type { CallOptions, Executor } from '../executor.ts'
import type { ClientSettings } from '../options.ts'
import { contextOf } from '../propagator.ts'
import { sendReply } from '../request/reply.ts'
import type { ClusterMap } from '../routes/cluster-map.ts'
import type { Word } from '../session/call.ts'
import { Fifo } from '../session/fifo.ts'
import type { AppendOptions } from '../typed/append-options.ts'
import type { Streams } from '../typed/streams.ts'
import { awaitGroup } from './await-group.ts'
import { Calls } from './calls.ts'
import { bytesOf } from './credit.ts'
import { type AckAction, Delivery, type DeliveryHost, type Failure } from './delivery.ts'
import { DeliveryQueue } from './delivery-queue.ts'
import type { Consumed } from './frame-reader.ts'
import { Leases } from './leases.ts'
import { Ledger } from './ledger.ts'
import { type ConsumeOptions, type ConsumePlan, type LossReason, planOf } from './options.ts'
import { giveBackStrays } from './strays.ts'
import { type Held, Stream } from './stream.ts'

export type { ConsumeEvent, ConsumeOptions } from './options.ts'

const TICK_MS = 25
/** The nack for an entry that the application has not finished when the consumer ends. */
const STOPPED: Failure = { delayMs: 0, reason: 'stopped' }
const LOSSES: Readonly<Record<LossReason, string>> = {
  lease: 'the lease of the entry has expired',
  hold: 'the entry was held for longer than maxHoldMs',
  stop: 'the consumer has stopped',
}

/** The next delivery of a consumer, or `done: true` once the consumer has stopped. @inline */
type Next = IteratorResult<Delivery, void>
type Commands = Executor & { readonly streams: Streams }

/**
 * A member of a consumer group, which {@link Client.consume} returns. Iterate over it with `for await` to get its
 * deliveries. It keeps going when a leader fails, and stops when you leave the loop.
 */
export class Consumer implements AsyncIterable<Delivery>, DeliveryHost {
  readonly #client: Commands
  readonly #settings: ClientSettings
  readonly #options: ConsumeOptions
  readonly #plan: ConsumePlan
  /** The consumer's streams, by name. */
  readonly #streams = new Map<string, Stream>()
  readonly #ledger = new Ledger()
  readonly #calls: Calls
  readonly #leases: Leases
  readonly #queue: DeliveryQueue
  readonly #waiting = new Fifo<{ resolve(next: Next): void; reject(error: Error): void }>()
  readonly #timer: NodeJS.Timeout
  readonly #unlisten: () => void
  readonly #ended: () => void
  readonly #closed = new AbortController()
  #fault: Error | null = null
  /** Streams whose strays are being given back. Reading does not go on before that is done. */
  #sweeps = 0
  #stopped: Promise<void> | null = null
  #ready: Promise<void> | null = null

  /** Use `client.consume` to create a consumer. @internal */
  constructor(
    client: Commands,
    clusterMap: ClusterMap,
    settings: ClientSettings,
    options: ConsumeOptions,
    ended: () => void,
  ) {
    this.#client = client
    this.#settings = settings
    this.#options = { ...options, group: options.group, consumer: options.consumer }
    this.#plan = planOf(options)
    this.#ended = ended
    const priorities = new Map(Object.entries(options.priorities ?? {}))
    const streams = options.streams.map(name => new Stream(name, priorities.get(name) ?? 0))
    for (const stream of streams) this.#streams.set(stream.name, stream)
    // Each stream may have a command for `ready`, and one that gives back strays.
    setMaxListeners(2 * streams.length, this.#closed.signal)
    this.#queue = new DeliveryQueue(streams.map(({ priority }) => priority))
    this.#calls = new Calls(clusterMap, settings, this.#plan, streams, this.#ledger, {
      deliver: (stream, entries) => this.#deliver(stream, entries),
      fail: error => this.#fail(error),
      onEvent: event => options.onEvent?.(event),
    })
    this.#leases = new Leases(
      this.#ledger,
      {
        drop: (stream, entries, reason) => this.#drop(stream, entries, reason),
        stalled: () => this.#stalled(),
        fail: error => this.#fail(error),
      },
      this.#plan.maxHoldMs,
    )
    this.#timer = setInterval(() => this.#tick(), TICK_MS)
    const unlisten = clusterMap.onTopology(() => this.#calls.assign())
    const stop = (): void => void this.stop()
    options.signal?.addEventListener('abort', stop, { once: true })
    this.#unlisten = () => {
      unlisten()
      options.signal?.removeEventListener('abort', stop)
    }
    if (options.signal?.aborted === true) void this.stop()
    else this.#calls.assign()
  }

  /**
   * A promise that resolves once the group exists in every stream, even if the loop has not begun. With
   * `createFrom: '$'`, the group gets every entry that is appended after that. The promise rejects after a permanent
   * error such as `NOGROUP`, or if the consumer stops first.
   */
  get ready(): Promise<void> {
    const { signal } = this.#closed
    this.#ready ??= Promise.all(
      this.#streams
        .values()
        .map(({ key }) => awaitGroup(this.#client, key, this.#plan.open, signal)),
    ).then(() => {})
    return this.#ready
  }

  /**
   * How many pending entries this consumer has acknowledged, including those that it has acknowledged with `forward`.
   */
  get acked(): number {
    return this.#ledger.acked
  }

  /** Lets `for await` iterate over the deliveries. Leaving the loop stops the consumer. */
  [Symbol.asyncIterator](): AsyncIterator<Delivery, void, void> {
    return {
      // A loop does not call `return` after an error of `next`.
      next: () =>
        this.#nextQueued() ??
        this.next().catch(error => this.stop().then(() => Promise.reject(error))),
      return: async () => {
        await this.stop()
        return { done: true, value: undefined }
      },
    }
  }

  /**
   * Waits for the next delivery. To process several entries at a time, call it from several loops. If it throws, you
   * must call `stop`.
   */
  next(): Promise<Next> {
    const queued = this.#nextQueued()
    if (queued !== null) return queued
    if (this.#fault !== null) return Promise.reject(this.#fault)
    if (this.#stopped !== null) return Promise.resolve({ done: true, value: undefined })
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }))
  }

  #nextQueued(): Promise<Next> | null {
    const held = this.#queue.shift()
    return held === undefined ? null : Promise.resolve(this.#handed(held))
  }

  /**
   * Stops the consumer. It takes no more entries, returns the buffered ones to the group, and waits for the answers to
   * its acknowledgements.
   *
   * In a managed group, you have `stopMs` to finish the entries that you are working on. After that they fail with the
   * reason `stopped`, and can be delivered again at once. In a plain group, unacknowledged entries stay pending.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    this.#endReading(() => true)
    for (const { resolve } of this.#waiting.drain()) resolve({ done: true, value: undefined })
    const streams = [...this.#streams.values()]
    const { stopMs } = this.#plan
    await until(stopMs, () => streams.every(({ isManaged, held }) => !isManaged || held.size === 0))
    for (const stream of streams.filter(({ isManaged }) => isManaged)) {
      for (const id of stream.held.ids()) void this.#ledger.add(stream, 'nack-fail', id, STOPPED)
      this.#drop(stream, stream.held.values(), 'stop')
    }
    // Even if jobs may take any time, acks are not awaited for ever from a cluster that is down.
    const settleMs = stopMs === Infinity ? this.#settings.deadlineMs : stopMs
    await until(settleMs, () => this.#ledger.isEmpty && this.#sweeps === 0)
    this.#closed.abort()
    clearInterval(this.#timer)
    this.#unlisten()
    this.#calls.close()
    this.#ledger.abandon(new ClosedError())
    this.#ended()
  }

  #tick(): void {
    const isWanted = this.#waiting.length > 0 && this.#sweeps === 0
    if (isWanted && !this.#calls.isReading) this.#calls.isReading = true
    else this.#calls.assign()
    const now = performance.now()
    for (const stream of this.#streams.values()) this.#leases.check(stream, now)
  }

  #fail(error: Error): void {
    this.#fault ??= error
    for (const { reject } of this.#waiting.drain()) reject(error)
  }

  // Entries that arrive.

  #deliver(stream: Stream, entries: readonly Consumed[]): void {
    const now = performance.now()
    for (const found of entries) {
      const place = found.place ?? seriesOfOne(found.entry.id)
      if (this.#admit(stream, found, place, now)) this.#take(stream, found, place, now)
      else this.#calls.refill()
    }
  }

  /** @returns false: the consumer has the entry already, or does not want it */
  #admit(stream: Stream, found: Consumed, place: IdSeries | null, now: number): boolean {
    const { id } = found.entry
    this.#leases.arrived(stream, found.leaseMs, now)
    // A stream that is resumed sends all pending entries of a managed group again.
    const { ending, lapsing } = stream
    if (ending.size + lapsing.size > 0) {
      if (ending.has(id) || lapsing.get(id) === found.deliveries) return false
      lapsing.delete(id)
    }
    const held = stream.held.isNew(place) ? undefined : stream.held.get(id)
    if (held !== undefined) {
      held.renewal = stream.renewals
      return false
    }
    // Its TTL has ended, or it was trimmed. It has no fields, and would stay pending in a plain group.
    if (found.isDeleted) {
      void this.#ledger.add(stream, 'ack', id)
      return false
    }
    if (this.#stopped === null && (this.#calls.isReading || !stream.isManaged)) return true
    if (!this.#plan.open.noAck) void this.#ledger.add(stream, 'nack-silent', id)
    return false
  }

  #take(stream: Stream, found: Consumed, place: IdSeries | null, now: number): void {
    const { entry, redelivered } = found
    const context = contextOf(this.#settings.propagator, entry)
    const delivery = new Delivery(this, stream.name, entry, found, context)
    const held: Held = {
      id: entry.id,
      place,
      stream,
      delivery,
      since: now,
      isHanded: false,
      forwards: 0,
      renewal: stream.renewals,
      isHeld: false,
      earlier: null,
      later: null,
    }
    Delivery.attach(delivery, held)
    stream.held.add(held)
    stream.heldBytes += bytesOf(this.#plan, entry.fields)
    const waiting = this.#waiting.shift()
    if (waiting === undefined) this.#queue.push(stream.priority, held)
    else waiting.resolve(this.#handed(held))
    if (redelivered)
      this.#options.onEvent?.({ type: 'redelivered', stream: stream.name, id: entry.id })
  }

  #handed(held: Held): Next {
    held.isHanded = true
    if (held.stream.isManaged) held.since = performance.now()
    if (this.#plan.open.noAck) held.delivery.release()
    return { done: false, value: held.delivery }
  }

  // Entries that the application does not finish.

  #drop(stream: Stream, entries: readonly Held[], reason: LossReason): void {
    for (const { delivery } of entries) delivery.release()
    const queued = new Set(entries.filter(({ isHanded }) => !isHanded))
    if (queued.size > 0) this.#queue.take(held => queued.has(held))
    for (const { delivery } of entries.filter(({ isHanded }) => isHanded)) {
      Delivery.abort(delivery, new AbortedError(new Error(LOSSES[reason])))
      this.#options.onEvent?.({ type: 'lost', stream: stream.name, id: delivery.id, reason })
    }
  }

  /** Leaves the entries to other consumers until the application asks for the next one. */
  #stalled(): void {
    if (this.#waiting.length === 0) this.#endReading(({ stream }) => stream.isManaged)
  }

  /** Ends reading, and gives back the queued entries that `leave`, without counting their deliveries. */
  #endReading(leave: (held: Held) => boolean): void {
    const read = [...this.#streams.values()].filter(({ isRead }) => isRead)
    this.#calls.isReading = false
    for (const { delivery } of this.#queue.take(leave)) void delivery.nack('silent')
    if (this.#plan.open.noAck) return
    const { signal } = this.#closed
    for (const stream of read.filter(({ leaseMs }) => leaseMs !== null)) {
      this.#sweeps += 1
      void giveBackStrays(this.#client, this.#ledger, stream, this.#options, signal).finally(() => {
        this.#sweeps -= 1
      })
    }
  }

  // What the application does with an entry.

  /** Only the library uses this member. @internal */
  settle(delivery: Delivery, action: AckAction, failure?: Failure): Promise<boolean> {
    if (this.#closed.signal.aborted)
      return action === 'ack' ? this.#ackLate(delivery) : Promise.resolve(false)
    const held = heldOf(delivery)
    const { stream, id, place } = held
    // The node knows only the consumer's name, so it would apply this to the later delivery.
    if (action !== 'ack' && !held.isHeld && stream.held.get(id) !== undefined)
      return Promise.resolve(false)
    if (action === 'touch') held.since = performance.now()
    return this.#ledger.add(stream, action, id, failure, place)
  }

  /** The consumer has stopped, but the work is done, and need not be repeated while the client is open. */
  async #ackLate({ stream, id }: Delivery): Promise<boolean> {
    const args = ['XACK', stream, this.#options.group, id]
    const count = await this.#client.execute(args).catch(() => 0)
    this.#ledger.acked += Number(count)
    return count === 1
  }

  /** Only the library uses this member. @internal */
  finished(delivery: Delivery): void {
    const held = heldOf(delivery)
    const { stream } = held
    if (!held.isHeld) return
    stream.held.remove(held)
    stream.heldBytes -= bytesOf(this.#plan, delivery.entry.fields)
    this.#calls.refill()
  }

  /** Only the library uses this member. @internal */
  async forward(
    delivery: Delivery,
    key: Word,
    fields: Fields,
    options: AppendOptions,
  ): Promise<string | null> {
    const held = heldOf(delivery)
    const acks = [{ key: delivery.stream, group: this.#options.group, id: delivery.id }]
    held.forwards += 1
    try {
      const id = await this.#client.streams.append(key, fields, { ...options, acks })
      if (id !== null) this.#ledger.acked += 1
      return id
    } finally {
      held.forwards -= 1
    }
  }

  /** Only the library uses this member. @internal */
  reply(delivery: Delivery, fields: Fields, options: CallOptions): Promise<boolean> {
    return sendReply(this.#client, this.#options.group, delivery.entry, fields, options)
  }
}

function heldOf(delivery: Delivery): Held {
  return Delivery.recordOf(delivery) as Held
}

/** Waits until `holds`, for `limitMs` at most. */
async function until(limitMs: number, holds: () => boolean): Promise<void> {
  const end = performance.now() + limitMs
  while (!holds() && performance.now() < end)
    await new Promise(resolve => setTimeout(resolve, TICK_MS / 2))
}
