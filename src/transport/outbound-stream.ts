// The sending end of a stream that a peer opened here, with a bounded buffer.
//
// All envelopes that wait are written at once, as soon as the write before is done. Until then they are not copied:
// their entries are those of the log's cache.

import type { Hello } from '../gen/slotcast/peer/v1/peer.ts'
import { PREFIX_BYTES, writePrefix } from '../grpc/grpc-message.ts'
import { EMPTY_ENVELOPE } from '../replica/loop/envelope.ts'
import type { Envelope } from '../replica/ports.ts'
import { envelopeBytesMax, messageBytesMax, writeEnvelopeFrame } from './codec.ts'
import { FRAME_BYTES_SOFT_MAX, type FrameStream } from './frames.ts'

/** Buffer for messages that may be lost (pub/sub), as a share of the buffer for Raft's. */
const LOSSY_SHARE = 0.5
/** Size of the buffer that all writes use, one after the other. A larger envelope gets a buffer of its own. */
const WRITE_BYTES = 1024 * 1024
/** How long a peer may take to read the rest of a stream that has ended. */
const END_MS = 1_000

export class OutboundStream {
  readonly #stream: FrameStream
  readonly #bufferBytesMax: number
  readonly #buffer = Buffer.allocUnsafeSlow(WRITE_BYTES)
  /** Envelopes that are not written yet, in order, and an upper bound of the bytes of each. */
  #waiting: { readonly envelope: Envelope; readonly bytes: number }[] = []
  /** Bytes of all envelopes that the connection has not taken. */
  #waitingBytes = 0
  /** The part of `#waitingBytes` that may be lost. It takes no room from Raft's messages. */
  #lossyBytes = 0
  /** The parts of `#waitingBytes` and `#lossyBytes` that are being written. */
  #writtenBytes = 0
  #writtenLossyBytes = 0
  /** A write is in progress, or is due. */
  #isWriting = false
  /** A write begins with the next `flush`, or at the end of this turn. */
  #isDue = false
  #isOpen = true
  #isGone = false
  /** A goodbye follows the last envelope. */
  #saysGoodbye = false

  /** Sends `hello`. @param onClose runs once, when the peer or the connection ends the stream */
  constructor(stream: FrameStream, hello: Hello, bufferBytesMax: number, onClose: () => void) {
    this.#stream = stream
    this.#bufferBytesMax = bufferBytesMax
    stream.once('close', () => {
      const isClosedByPeer = this.#isOpen
      this.#isOpen = false
      this.#isGone = true
      this.#waiting.length = 0
      if (isClosedByPeer) onClose()
    })
    stream.write({ content: { $case: 'welcome', value: hello } })
  }

  /** Bytes that the buffer still takes for messages that may be lost. */
  get room(): number {
    if (this.#waitingBytes === 0) return Number.POSITIVE_INFINITY
    // An empty buffer takes one message of any size. Otherwise a large one would never be sent.
    if (this.#lossyBytes === 0) return Number.MAX_SAFE_INTEGER
    return Math.max(0, this.#bufferBytesMax * LOSSY_SHARE - this.#lossyBytes)
  }

  /** @returns the bytes that were taken, or 0 when the envelope is dropped */
  send(envelope: Envelope): number {
    const bytes = envelopeBytesMax(envelope)
    if (!this.#isOpen) return 0
    // An empty buffer takes an envelope of any size. Otherwise a large one would never be sent.
    const kept = this.#waitingBytes - this.#lossyBytes
    if (kept > 0 && kept + bytes - envelope.pubsub.length > this.#bufferBytesMax) return 0
    if (bytes <= FRAME_BYTES_SOFT_MAX) this.#add(envelope, bytes)
    else this.#addInParts(envelope)
    return bytes
  }

  /** Tells the peer that this node is stopping, and ends the stream. */
  goodbye(): void {
    this.#saysGoodbye ||= this.#isOpen
    this.end()
  }

  /** Ends the stream after the envelopes that were taken. */
  end(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    const timer = setTimeout(() => this.#stream.cut(), END_MS).unref()
    this.#stream.once('close', () => clearTimeout(timer))
    this.#writeSoon()
  }

  #add(envelope: Envelope, bytes = envelopeBytesMax(envelope)): void {
    this.#waitingBytes += bytes
    this.#lossyBytes += envelope.pubsub.length
    this.#waiting.push({ envelope, bytes })
    this.#writeSoon()
  }

  /** Sends what waits before this turn goes on, unless another write is in progress. */
  flush(): void {
    if (!this.#isDue) return
    this.#write()
    this.#stream.flush()
  }

  readonly #writeIfDue = (): void => {
    if (this.#isDue) this.#write()
  }

  #writeSoon(): void {
    if (this.#isWriting) return
    this.#isWriting = true
    this.#isDue = true
    process.nextTick(this.#writeIfDue)
  }

  /** Writes what waits, up to the size of the buffer. */
  readonly #write = (): void => {
    this.#isDue = false
    if (this.#isGone) return
    let buffer = this.#buffer
    let end = 0
    let count = 0
    for (const { envelope, bytes } of this.#waiting) {
      const start = end + PREFIX_BYTES
      if (start + bytes > buffer.length) {
        if (count > 0) break
        buffer = Buffer.allocUnsafeSlow(start + bytes)
      }
      const next = writeEnvelopeFrame(envelope, buffer, start, bytes)
      writePrefix(buffer, end, next - start)
      end = next
      count += 1
      this.#writtenBytes += bytes
      this.#writtenLossyBytes += envelope.pubsub.length
    }
    if (count > 0) {
      this.#waiting = count === this.#waiting.length ? [] : this.#waiting.slice(count)
      this.#stream.writePrefixed(buffer.subarray(0, end), this.#written)
      return
    }
    this.#isWriting = false
    if (this.#isOpen) return
    if (this.#saysGoodbye) this.#stream.write({ content: { $case: 'goodbye', value: {} } })
    this.#stream.end()
  }

  /** The kernel has taken the bytes. */
  readonly #written = (): void => {
    this.#waitingBytes -= this.#writtenBytes
    this.#lossyBytes -= this.#writtenLossyBytes
    this.#writtenBytes = 0
    this.#writtenLossyBytes = 0
    this.#write()
  }

  /** Splits an envelope into frames that the receiver's limit allows. Its messages keep their order. */
  #addInParts(envelope: Envelope): void {
    const rest: Envelope = { ...envelope, messages: [], chunks: [], pubsub: EMPTY_ENVELOPE.pubsub }
    for (const chunk of envelope.chunks) this.#add({ ...EMPTY_ENVELOPE, chunks: [chunk] })
    let from = 0
    let bytes = 0
    for (const [i, { message }] of envelope.messages.entries()) {
      const more = messageBytesMax(message)
      if (i > from && bytes + more > FRAME_BYTES_SOFT_MAX) {
        this.#add({ ...EMPTY_ENVELOPE, messages: envelope.messages.slice(from, i) })
        from = i
        bytes = 0
      }
      bytes += more
    }
    this.#add({ ...rest, messages: envelope.messages.slice(from) })
    const { pubsub } = envelope
    if (pubsub.length > 0) this.#add({ ...EMPTY_ENVELOPE, pubsub })
  }
}
