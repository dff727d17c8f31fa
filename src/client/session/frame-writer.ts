// Writes frames of CommandService.Session by hand: the arguments of a call are copied once, from where the application
// has them into the frame.

import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { Call, Word } from './call.ts'

/** More than the fields of a call take without its arguments and its producer ID. */
const CALL_OVERHEAD_BYTES = 64
/** Tag and length of an argument: of a short one, and of any. */
const HEAD_BYTES = 2
const HEAD_BYTES_MAX = 6
/** More than a number takes in decimal. */
const NUMBER_BYTES = 24

/** Size at which a frame is sent, so that the node can begin with the first batches. One large call may exceed it. */
export const FRAME_BYTES_SOFT_MAX = 256 * 1024
/** A frame that begins with so many bytes is written into a spare buffer. */
const LARGE_BYTES = 16 * 1024
const SPARE_BYTES = FRAME_BYTES_SOFT_MAX + LARGE_BYTES
const SPARES_MAX = 4
const EMPTY = Buffer.alloc(0)

/** Large frames reuse their memory. New buffers would make V8 collect a small heap in full ten times a second. */
const spares: Buffer[] = []

/** Writes an argument of a call. */
function writeWord(writer: ProtobufWriter, word: Word): void {
  if (typeof word === 'object') writer.bytes(2, word, true)
  else writer.text(2, typeof word === 'string' ? word : String(word))
}

export class FrameWriter {
  readonly #writer = new ProtobufWriter()
  /** ID and epoch of the producer as they stand in nearly all calls. */
  #producer: Buffer = Buffer.alloc(0)
  #producerId = ''
  /** The spare buffer in which the current frame has begun. */
  #spare: Buffer | null = null
  /** The spare buffers of the frames that gRPC has not copied yet. */
  readonly #lent = new Map<Buffer, Buffer>()

  /** Bytes since the last `take`. */
  get length(): number {
    return this.#writer.length
  }

  /** @param producerId of the call's producer session, if it has one */
  add(call: Call, tag: number, producerId: string, epoch: number): void {
    const hasProducer = call.sequence > 0
    if (hasProducer && this.#producerId !== producerId) this.#prepareProducer(producerId, epoch)
    const writer = this.#writer
    // About as many as it takes, and as many more as text may take that is not ASCII.
    let bytes = CALL_OVERHEAD_BYTES + (hasProducer ? this.#producer.length : 0)
    bytes += call.batch?.bytes ?? 0
    let more = 0
    for (const word of call.args) {
      const length =
        typeof word === 'object' || typeof word === 'string' ? word.length : NUMBER_BYTES
      bytes += length + HEAD_BYTES
      more += typeof word === 'object' ? HEAD_BYTES_MAX : length * 2 + HEAD_BYTES_MAX
    }
    if (writer.length === 0 && bytes >= LARGE_BYTES && bytes + more <= SPARE_BYTES) {
      this.#spare = spares.pop() ?? Buffer.allocUnsafeSlow(SPARE_BYTES)
      writer.begin(this.#spare)
    }
    writer.reserve(bytes + more)
    const at = writer.open(1, bytes)
    writer.uint(1, tag)
    for (const word of call.args) writeWord(writer, word)
    call.batch?.writeEntries(writer)
    if (hasProducer) {
      const producer = writer.open(3)
      writer.raw(this.#producer)
      writer.uint(3, call.sequence)
      writer.close(producer)
    }
    writer.close(at)
  }

  /** What was written since the last call. Its bytes are not touched again before `release`. */
  take(): Buffer {
    const frame = this.#writer.take()
    if (this.#spare === null) return frame
    this.#lent.set(frame, this.#spare)
    this.#spare = null
    this.#writer.begin(EMPTY)
    return frame
  }

  /** Nothing reads `frame` any more. */
  release(frame: Buffer): void {
    const spare = this.#lent.size === 0 ? undefined : this.#lent.get(frame)
    if (spare === undefined) return
    this.#lent.delete(frame)
    if (spares.length < SPARES_MAX) spares.push(spare)
  }

  #prepareProducer(producerId: string, epoch: number): void {
    const writer = new ProtobufWriter(Buffer.alloc(producerId.length + CALL_OVERHEAD_BYTES))
    writer.text(1, producerId)
    writer.uint(2, epoch)
    this.#producer = writer.take()
    this.#producerId = producerId
  }
}
