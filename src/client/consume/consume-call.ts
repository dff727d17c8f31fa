// One GroupService.Consume to one node. It sends streams and acks, gathered for a turn, and receives entries and
// results.

import { type FoldedIds, SERIES_MIN } from '../../base/id-series.ts'
import {
  type ConsumeAck,
  type ConsumeOpen,
  ConsumeRequest,
  NackMode,
} from '../../gen/slotcast/v1/consume.ts'
import { GroupServiceService } from '../../gen/slotcast/v1/group_service.ts'
import type { Credentials } from '../credentials.ts'
import { coalesced } from '../session/end-of-turn.ts'
import { HeartbeatCall } from '../session/heartbeat-call.ts'
import { durationOf } from './duration.ts'
import { type ConsumeFrame, readFrame } from './frame-reader.ts'
import { writeFrame } from './frame-writer.ts'
import type { Batch } from './ledger.ts'
import type { Stream, StreamCall } from './stream.ts'

const METHOD = {
  ...GroupServiceService.consume,
  requestSerialize: writeFrame,
  responseDeserialize: readFrame,
}

export interface ConsumeCallHost {
  /** The end of a turn: streams and acks may be added to the frame. */
  gather(call: ConsumeCall): void
  received(call: ConsumeCall, frame: ConsumeFrame): void
  /** Called once. */
  broke(call: ConsumeCall, reason: Error): void
}

export class ConsumeCall implements StreamCall {
  readonly address: string
  /** Streams whose acks are sent on this call. They are read only after `add`. */
  readonly streams = new Set<Stream>()
  /** Tags of acks, nacks and claims without a result. */
  readonly replies = new Set<bigint>()
  /** The credit that the node still has. Its last entry may take the bytes below zero. */
  readonly unspent = { entries: 0, bytes: 0 }
  /** The node limits bytes only once it has been granted some. */
  limitsBytes = false
  /** This client has asked the node to end the call, and writes nothing more. */
  isEnding = false
  /** The node delivers no more entries. */
  isLeaving = false
  /** The node has said that it accepts acks of series. */
  takesSeries = false
  readonly #host: ConsumeCallHost
  readonly #call: HeartbeatCall<ConsumeRequest, ConsumeFrame>
  #frame: ConsumeRequest
  #isDirty = true

  constructor(
    address: string,
    host: ConsumeCallHost,
    open: ConsumeOpen,
    heartbeatMs: number,
    secrets: Credentials,
  ) {
    this.address = address
    this.#host = host
    this.#call = new HeartbeatCall(address, secrets, METHOD, heartbeatMs, {
      received: frame => host.received(this, frame),
      broke: reason => host.broke(this, reason),
    })
    this.#frame = { ...ConsumeRequest.fromPartial({}), open }
  }

  /** Begins to read a stream. */
  add({ key, token, priority }: Stream): void {
    // The node adds the streams of a frame before it removes any.
    if (this.#frame.remove.includes(key)) this.#write()
    this.#frame.add.push({ key, resumeToken: token, onlyNew: false, priority })
    this.touch()
  }

  /** Ends reading a stream. */
  remove({ key }: Stream): void {
    this.#frame.remove.push(key)
    this.touch()
  }

  grant(entries: number, bytes: number): void {
    this.unspent.entries += entries
    this.unspent.bytes += bytes
    this.limitsBytes ||= bytes > 0
    const before = this.#frame.credit
    this.#frame.credit = {
      entries: (before?.entries ?? 0n) + BigInt(entries),
      bytes: (before?.bytes ?? 0n) + BigInt(bytes),
    }
    this.#isDirty = true
  }

  sendBatch(tag: bigint, key: Buffer, { action, ids, folded, failure }: Batch): void {
    this.replies.add(tag)
    this.#isDirty = true
    if (action === 'ack') this.#frame.acks.push({ tag, key, ...this.#shortFormOf(ids, folded) })
    else if (action === 'touch')
      this.#frame.claims.push({ tag, key, ids, minIdle: undefined, renew: true })
    else {
      const { delayMs, reason = '' } = failure
      const delay = delayMs === undefined ? undefined : durationOf(delayMs)
      this.#frame.nacks.push({ tag, key, ids, mode: MODES[action], delay, reason })
    }
  }

  #shortFormOf(ids: string[], folded: FoldedIds | undefined): Pick<ConsumeAck, 'ids' | 'counts'> {
    const isShorter =
      folded !== undefined && ids.length >= Math.max(SERIES_MIN, 2 * folded.ids.length)
    return this.takesSeries && isShorter ? folded : { ids, counts: [] }
  }

  /** Takes back the node's credit, which only the end of a call does. The node answers with `goAway`. */
  end(): void {
    if (this.isEnding) return
    if (this.#isDirty) this.#write()
    this.isEnding = true
    this.#call.halfClose()
  }

  /** There is something to send at the end of the turn. */
  touch(): void {
    this.#isDirty = true
    this.schedule()
  }

  readonly schedule = coalesced(() => {
    if (this.#call.isOver || this.isEnding) return
    this.#host.gather(this)
    if (this.#isDirty) this.#write()
  })

  #write(): void {
    if (!this.isEnding) this.#call.write(this.#frame)
    this.#frame = ConsumeRequest.fromPartial({}) as ConsumeRequest
    this.#isDirty = false
  }

  close(): void {
    this.#call.close()
  }
}

const MODES = {
  'nack-silent': NackMode.NACK_MODE_SILENT,
  'nack-fail': NackMode.NACK_MODE_FAIL,
  'nack-fatal': NackMode.NACK_MODE_FATAL,
} as const
