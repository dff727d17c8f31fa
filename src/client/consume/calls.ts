// The calls of a consumer: one to each node that leads some of its streams.
//
// When a stream loses its node, it is resumed at the next leader with its token, and acks without a result are sent
// again there. Entries that the application has are not affected.

import type { ConsumeEnded, ConsumeSettled } from '../../gen/slotcast/v1/consume.ts'
import { type RefusedError, ReplyError } from '../errors.ts'
import type { ClientSettings } from '../options.ts'
import { fullJitter } from '../routes/backoff.ts'
import type { ClusterMap } from '../routes/cluster-map.ts'
import { Refusals } from '../routes/refusals.ts'
import { refusalOf } from '../session/refused.ts'
import { ConsumeCall, type ConsumeCallHost } from './consume-call.ts'
import { bytesOf, grantCredit } from './credit.ts'
import { msOf } from './duration.ts'
import type { Consumed, ConsumeFrame } from './frame-reader.ts'
import type { Ledger } from './ledger.ts'
import type { ConsumeEvent, ConsumePlan } from './options.ts'
import type { Stream } from './stream.ts'

const AGAIN_BASE_MS = 50
const AGAIN_CAP_MS = 1_000

export interface CallsHost {
  deliver(stream: Stream, entries: readonly Consumed[]): void
  fail(error: Error): void
  onEvent(event: ConsumeEvent): void
}

export class Calls implements ConsumeCallHost {
  readonly #clusterMap: ClusterMap
  readonly #settings: ClientSettings
  readonly #plan: ConsumePlan
  readonly #ledger: Ledger
  readonly #host: CallsHost
  /** The consumer's streams, by the bytes of their keys as Latin-1. */
  readonly #streams = new Map<string, Stream>()
  readonly #calls = new Map<string, ConsumeCall>()
  /** Calls that only wait for the results of acks. */
  readonly #leaving = new Set<ConsumeCall>()
  readonly #refusals: Refusals
  #isReading = true
  /** The consumer has ended, or the nodes refuse the user for good. */
  #isOver = false

  constructor(
    clusterMap: ClusterMap,
    settings: ClientSettings,
    plan: ConsumePlan,
    streams: Iterable<Stream>,
    ledger: Ledger,
    host: CallsHost,
  ) {
    this.#clusterMap = clusterMap
    this.#settings = settings
    this.#plan = plan
    this.#ledger = ledger
    this.#host = host
    this.#refusals = new Refusals(settings.deadlineMs)
    for (const stream of streams) this.#streams.set(stream.key.toString('latin1'), stream)
  }

  get isReading(): boolean {
    return this.#isReading
  }

  /** false: the calls only carry acks, nacks and renewals. */
  set isReading(isReading: boolean) {
    this.#isReading = isReading
    if (isReading) this.assign()
    else for (const stream of this.#streams.values()) stream.endReading()
  }

  /** Opens streams without a call at their leaders, and sends what is queued. */
  assign(): void {
    const now = performance.now()
    for (const stream of this.#streams.values()) {
      if (this.#isOver) return
      if (stream.call === null && stream.dueAt <= now) this.#serve(stream)
      if (stream.call === null || stream.isRead || !this.#isReading) continue
      stream.isRead = true
      stream.call.add(stream)
    }
    if (this.#ledger.hasUnsent) for (const call of this.#calls.values()) call.schedule()
  }

  close(): void {
    this.#isOver = true
    for (const call of this.#allCalls) call.close()
  }

  #serve(stream: Stream): void {
    const address = this.#clusterMap.leaderOf(stream.slot)
    if (address === '') {
      this.#noteRefusal('', this.#clusterMap.refusal())
      this.#clusterMap.refresh()
      return
    }
    // A call that is ending takes no streams. Its successor is opened once the node has let it go.
    if (this.#calls.get(address)?.isEnding) return
    stream.call = this.#callTo(address)
    stream.call.streams.add(stream)
    // Its leases went on while it had no node.
    stream.renewAt = 0
    const resumed = stream.wasServed
    stream.wasServed = true
    this.#host.onEvent({ type: 'served', stream: stream.name, node: address, resumed })
  }

  #callTo(address: string): ConsumeCall {
    let call = this.#calls.get(address)
    if (call === undefined) {
      const { open, heartbeatMs } = this.#plan
      call = new ConsumeCall(address, this, open, heartbeatMs, this.#settings.credentials)
      this.#calls.set(address, call)
      call.schedule()
    }
    return call
  }

  gather(call: ConsumeCall): void {
    const now = performance.now()
    for (const stream of call.streams)
      for (const { tag, batch } of this.#ledger.take(stream, now))
        call.sendBatch(tag, stream.key, batch)
    if (call.isLeaving || !this.#isReading) return
    grantCredit(this.#plan, this.#streams, this.#allCalls, call)
  }

  /** An entry is finished, so any call may have room again. */
  refill(): void {
    for (const call of this.#calls.values()) call.schedule()
  }

  get #allCalls(): ConsumeCall[] {
    return [...this.#calls.values(), ...this.#leaving]
  }

  received(call: ConsumeCall, frame: ConsumeFrame): void {
    if (frame.opened !== undefined) {
      call.takesSeries = frame.opened.takesSeries
      this.#clusterMap.reached(call.address)
      this.#noteRefusal(call.address, null)
    }
    // An entry can follow its nack in one frame. It can only precede its ack.
    const others: ConsumeSettled[] = []
    for (const settled of frame.settled) {
      if (this.#ledger.isNack(settled.tag)) this.#settle(call, settled)
      else others.push(settled)
    }
    for (const { key, entries, resumeToken } of frame.entries) {
      const stream = this.#served(call, key)
      call.unspent.entries -= entries.length
      for (const { entry } of entries) call.unspent.bytes -= bytesOf(this.#plan, entry.fields)
      // If the call does not serve the stream any more, its next call delivers the entries again.
      if (stream === null) this.refill()
      else {
        stream.token = resumeToken
        stream.failures = 0
        this.#host.deliver(stream, entries)
      }
    }
    for (const settled of others) this.#settle(call, settled)
    for (const ended of frame.ended) this.#end(call, ended)
    if (frame.goAway !== undefined) this.#leave(call)
  }

  broke(call: ConsumeCall, reason: Error): void {
    const isExpected = call.isEnding && call.isLeaving
    if (!isExpected)
      this.#host.onEvent({ type: 'broken', node: call.address, reason: reason.message })
    this.#leave(call)
    this.#leaving.delete(call)
    for (const tag of call.replies) this.#ledger.repeat(tag, 0)
    call.replies.clear()
    if (isExpected) return
    const refusal = refusalOf(reason)
    this.#noteRefusal(call.address, refusal)
    if (refusal === null) this.#clusterMap.suspect(call.address, reason)
    this.#clusterMap.refresh()
  }

  /** The stream with `key`, if `call` serves it. */
  #served(call: ConsumeCall, key: Buffer): Stream | null {
    const stream = this.#streams.get(key.toString('latin1'))
    return stream?.call === call ? stream : null
  }

  #settle(call: ConsumeCall, settled: ConsumeSettled): void {
    call.replies.delete(settled.tag)
    if (settled.outcome?.$case === 'redirect')
      this.#clusterMap.redirect(settled.outcome.value.moved)
    const refused = this.#ledger.settle(settled)
    if (refused?.call !== call) return
    // A stream without credit is not read, so only its renewals find that it has another leader.
    const leader = this.#clusterMap.leaderOf(refused.slot)
    if (leader === '' || leader === call.address) {
      this.#clusterMap.refresh()
      return
    }
    refused.endReading()
    this.#lost(refused, 0)
    refused.dueAt = 0
    this.#host.onEvent({ type: 'moved', stream: refused.name, from: call.address })
  }

  /** @param refusal null: the node has let a call begin, or failed for another reason */
  #noteRefusal(address: string, refusal: RefusedError | null): void {
    const last = this.#refusals.record(address, refusal)
    if (last === null) return
    this.#isOver = true
    this.#host.fail(last)
  }

  /** The node delivers no more entries, so its streams are opened at other nodes. */
  #leave(call: ConsumeCall): void {
    if (!call.isLeaving) {
      call.isLeaving = true
      this.#leaving.add(call)
      if (this.#calls.get(call.address) === call) this.#calls.delete(call.address)
    }
    for (const stream of call.streams) this.#lost(stream, 0)
    this.refill()
  }

  #end(call: ConsumeCall, { key, reason }: ConsumeEnded): void {
    const stream = this.#served(call, key)
    if (stream === null) return
    if (reason?.$case === 'redirect') {
      const isNews = this.#clusterMap.redirect(reason.value.moved)
      this.#host.onEvent({ type: 'moved', stream: stream.name, from: call.address })
      this.#lost(stream, 0)
      if (isNews && stream.failures === 1) stream.dueAt = 0
      if (!isNews) this.#clusterMap.refresh()
      return
    }
    const { code, retryDelay, reason: why, text = 'ERR the stream ended' } = reason?.value ?? {}
    if (code === 'CLUSTERDOWN') this.#clusterMap.refresh()
    if (retryDelay === undefined) this.#host.fail(new ReplyError(text, false, why))
    else this.#lost(stream, msOf(retryDelay))
  }

  #lost(stream: Stream, leastMs: number): void {
    const wait = fullJitter(stream.failures, AGAIN_BASE_MS, AGAIN_CAP_MS, Math.random)
    stream.call?.streams.delete(stream)
    stream.call = null
    stream.isRead = false
    stream.failures += 1
    stream.dueAt = performance.now() + Math.max(leastMs, wait)
  }
}
