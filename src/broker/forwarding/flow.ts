// The messages of forwarding between this node and one peer, with flow control.
//
// They share the link with Raft. So bodies leave in parts, and at most a window of bytes is on its way: a message of
// Raft waits behind no more. Bodies take turns, so a small one does not wait for a large one. Nothing is sent twice.

import {
  type ForwardBatch,
  type ForwardPart,
  NO_BYTES,
  PART_BYTES,
  type PartKind,
} from './batch.ts'

/** Bytes that the peer has not acknowledged. A link of 1 Gbit/s carries them in 4 ms. */
export const WINDOW_BYTES = 512 * 1024
const PART_BYTES_MAX = 64 * 1024
/** After so many bytes an acknowledgement leaves by itself. Before, it waits for another message. */
const ACKNOWLEDGE_BYTES = WINDOW_BYTES / 4

/** A request or a reply that is being sent. */
export type Outgoing = {
  readonly kind: 'request' | 'reply'
  readonly id: number
  readonly body: Buffer
  /** Bytes that have left. */
  offset: number
  /** Called when the last part leaves. */
  readonly left?: () => void
}

export class PeerFlow {
  readonly #run: number
  readonly #wake: () => void
  /** The next one to send is the first. */
  readonly #bodies = new Set<Outgoing>()
  #signals: ForwardPart[] = []
  /** Positions. Each part that was sent counts with its bytes and PART_BYTES. */
  #sent = 0
  #acknowledged = 0
  #peerRun = 0
  #received = 0
  /** The last `#received` that was sent. */
  #receivedReported = 0
  /** The window was full at the last `look`, and nothing was acknowledged since. */
  #isStalled = false

  /**
   * @param run  of this process
   * @param wake asks for a call of `take`
   */
  constructor(run: number, wake: () => void) {
    this.#run = run
    this.#wake = wake
  }

  send(outgoing: Outgoing): void {
    this.#bodies.add(outgoing)
    this.#wake()
  }

  /** What has not left of `outgoing` never will. */
  withdraw(outgoing: Outgoing): void {
    this.#bodies.delete(outgoing)
  }

  /** Sends a message without a body. It does not wait for the window. */
  signal(kind: Exclude<PartKind, Outgoing['kind']>, id: number): void {
    this.#signals.push({ kind, id, size: 0, offset: 0, bytes: NO_BYTES })
    this.#wake()
  }

  /** What may leave now, or null. */
  take(): ForwardBatch | null {
    const parts = this.#signals
    this.#signals = []
    this.#sent += parts.length * PART_BYTES
    for (const outgoing of this.#bodies) {
      if (this.#sent - this.#acknowledged >= WINDOW_BYTES) break
      const { kind, id, body, offset } = outgoing
      const bytes = body.subarray(offset, offset + PART_BYTES_MAX)
      parts.push({ kind, id, size: body.length, offset, bytes })
      this.#sent += PART_BYTES + bytes.length
      outgoing.offset += bytes.length
      this.#bodies.delete(outgoing)
      // This loop comes to it again, after the others.
      if (outgoing.offset < body.length) this.#bodies.add(outgoing)
      else outgoing.left?.()
    }
    if (parts.length === 0 && this.#received - this.#receivedReported < ACKNOWLEDGE_BYTES)
      return null
    this.#receivedReported = this.#received
    return { run: this.#run, sent: this.#sent, received: this.#received, parts }
  }

  /** @returns the parts of `batch`; none if it came before, or after a later one on a new connection */
  receive({ run, sent, received, parts }: ForwardBatch): readonly ForwardPart[] {
    if (run !== this.#peerRun) {
      this.#peerRun = run
      this.#received = 0
      this.#receivedReported = 0
    }
    if (received > this.#acknowledged && received <= this.#sent) this.#open(received)
    if (sent <= this.#received) return []
    this.#received = sent
    if (sent - this.#receivedReported >= ACKNOWLEDGE_BYTES) this.#wake()
    return parts
  }

  /** Call it at intervals. It opens a window that lost envelopes have left full. */
  reopenIfStalled(): void {
    if (this.#isStalled) this.forgetSent()
    else this.#isStalled = this.#sent - this.#acknowledged >= WINDOW_BYTES
  }

  /** What was sent is not on its way any more. */
  forgetSent(): void {
    this.#open(this.#sent)
  }

  #open(position: number): void {
    this.#acknowledged = position
    this.#isStalled = false
    if (this.#bodies.size > 0) this.#wake()
  }
}
