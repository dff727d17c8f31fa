// One GroupService.Consume to one node. It sends streams and acks, gathered for a turn, and receives entries and
// results.

import type { ChannelCredentials } from '@grpc/grpc-js'
import {
  type ConsumeOpen,
  ConsumeRequest,
  type ConsumeResponse,
  NackMode,
} from '../../gen/slotcast/v1/consume.ts'
import { GroupServiceService } from '../../gen/slotcast/v1/group_service.ts'
import { BeatingCall } from '../session/beating-call.ts'
import type { Batch } from './ledger.ts'

export interface ConsumeCallHost {
  /** The end of a turn: streams and acks may be added to the frame. */
  gather(call: ConsumeCall): void
  received(call: ConsumeCall, frame: ConsumeResponse): void
  /** Called once. */
  broke(call: ConsumeCall, reason: Error): void
}

export class ConsumeCall {
  readonly address: string
  /** Streams that this call serves. */
  readonly streams = new Set<string>()
  /** Tags of acks, nacks and claims without a result. */
  readonly replies = new Set<bigint>()
  /** Entries that the node may send, and those that the application has not finished. */
  granted = 0
  /** The same in bytes, if bytes are counted. */
  grantedBytes = 0
  /** The node delivers no more entries. */
  isLeaving = false
  readonly #host: ConsumeCallHost
  readonly #call: BeatingCall<ConsumeRequest, ConsumeResponse>
  #frame: ConsumeRequest
  #isDirty = true
  #isScheduled = false

  constructor(
    address: string,
    host: ConsumeCallHost,
    open: ConsumeOpen,
    heartbeatMs: number,
    secrets: ChannelCredentials | null,
  ) {
    this.address = address
    this.#host = host
    this.#call = new BeatingCall(address, secrets, GroupServiceService.consume, heartbeatMs, {
      received: frame => host.received(this, frame),
      broke: reason => host.broke(this, reason),
    })
    this.#frame = { ...ConsumeRequest.fromPartial({}), open }
  }

  add(stream: string, key: Buffer, resumeToken: Buffer): void {
    this.streams.add(stream)
    this.#frame.add.push({ key, resumeToken, onlyNew: false, priority: 0 })
    this.touch()
  }

  grant(entries: number, bytes: number): void {
    this.granted += entries
    this.grantedBytes += bytes
    const before = this.#frame.credit
    this.#frame.credit = {
      entries: (before?.entries ?? 0n) + BigInt(entries),
      bytes: (before?.bytes ?? 0n) + BigInt(bytes),
    }
    this.#isDirty = true
  }

  tell(tag: bigint, key: Buffer, { action, ids }: Batch): void {
    this.replies.add(tag)
    this.#isDirty = true
    if (action === 'ack') this.#frame.acks.push({ tag, key, ids })
    else if (action === 'touch')
      this.#frame.claims.push({ tag, key, ids, minIdle: undefined, renew: false })
    else
      this.#frame.nacks.push({ tag, key, ids, mode: MODES[action], delay: undefined, reason: '' })
  }

  /** The application has finished an entry, or never got it. */
  giveBack(bytes: number): void {
    this.granted -= 1
    this.grantedBytes -= bytes
    this.schedule()
  }

  /** There is something to send at the end of the turn. */
  touch(): void {
    this.#isDirty = true
    this.schedule()
  }

  schedule(): void {
    if (this.#isScheduled || this.#call.isOver) return
    this.#isScheduled = true
    setImmediate(() => {
      this.#isScheduled = false
      if (this.#call.isOver) return
      this.#host.gather(this)
      if (!this.#isDirty) return
      this.#call.write(this.#frame)
      this.#frame = ConsumeRequest.fromPartial({}) as ConsumeRequest
      this.#isDirty = false
    })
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
