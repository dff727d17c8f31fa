// Reads the frames of CommandService.Session in place, one call at a time. Arguments are copied once, from the frame
// into the command's wire form. A request of Execute is read in the same way.
//
// The generated decoder makes a message, an array and a Buffer for each argument. For 64 calls of 5 arguments that
// costs more than everything else the door does (bench/grpc.ts).

import { ProtobufError, ProtobufReader } from '../../base/protobuf-reader.ts'
import type { ProducerMark } from '../../broker/ports.ts'
import type { ArgvBuilder } from './argv-builder.ts'
import { producerFault } from './producer.ts'

// Tags (number << 3 | wire type) of SessionRequest, Call, ExecuteRequest and Producer.
const FRAME_CALLS = 0x0a
const CALL = { tag: 0x08, argv: 0x12, producer: 0x1a }
const EXECUTE = { tag: -1, argv: 0x0a, producer: 0x12 }
const PRODUCER_ID = 0x0a
const PRODUCER_EPOCH = 0x10
const PRODUCER_SEQUENCE = 0x18

/** Most fields of a frame that are skipped. */
const SKIPPED_MAX = 1 << 20

export class SessionReader {
  readonly #args: ArgvBuilder
  readonly #fields = new ProtobufReader()
  #skipped = 0
  /** The producer id of the last call. It is nearly always the same, so its text is made once. */
  #producerId = ''

  /** The tag of the call that `next` read. */
  tag = 0
  /** Its place in a producer session; null if it has none. */
  producer: ProducerMark | null = null
  /** What is wrong with the call. null: its arguments are in `args.argv`. */
  fault: string | null = null

  constructor(args: ArgvBuilder) {
    this.#args = args
  }

  /** Starts to read a frame. The one before must have been read to its end. */
  begin(frame: Buffer): void {
    this.#fields.begin(frame)
    this.#skipped = 0
  }

  /** There may be another call in the frame. */
  get hasMore(): boolean {
    return this.#fields.position < this.#fields.end
  }

  /**
   * Reads the next call of the frame.
   *
   * @returns false at the end of the frame
   * @throws ProtobufError when the frame is malformed or a tag is too large. The stream cannot go on.
   */
  next(): boolean {
    const fields = this.#fields
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag !== FRAME_CALLS) {
        this.#skip(tag)
        continue
      }
      const outer = fields.open()
      this.#call(CALL)
      fields.close(outer)
      return true
    }
    fields.begin(EMPTY)
    return false
  }

  /**
   * Reads a request of Execute.
   *
   * @throws ProtobufError
   */
  execute(request: Buffer): void {
    this.begin(request)
    this.#call(EXECUTE)
    this.#fields.begin(EMPTY)
  }

  #call(tags: typeof CALL): void {
    const fields = this.#fields
    const { source } = fields
    const args = this.#args
    args.begin()
    this.tag = 0
    this.producer = null
    this.fault = null
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag === tags.argv && !args.isOver) {
        const from = fields.passBytes()
        args.slice(source, from, fields.position)
      } else if (tag === tags.tag) {
        this.tag = fields.varint()
        if (!Number.isSafeInteger(this.tag)) throw new ProtobufError('a tag is above 2^53 - 1')
      } else if (tag === tags.producer) {
        const outer = fields.open()
        this.#producer()
        fields.close(outer)
      } else {
        this.#skip(tag)
      }
    }
    const fault = args.finish() ?? (args.count === 0 ? 'argv is empty' : null)
    this.fault = fault ?? this.fault
  }

  #producer(): void {
    const fields = this.#fields
    let id = ''
    let epoch = 0
    let sequence = 0
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag === PRODUCER_ID) id = this.#idText()
      else if (tag === PRODUCER_EPOCH) epoch = fields.varint()
      else if (tag === PRODUCER_SEQUENCE) sequence = fields.varint()
      else this.#skip(tag)
    }
    this.producer = { id, epoch, sequence }
    this.fault ??= producerFault(this.producer)
  }

  #idText(): string {
    const { source } = this.#fields
    const known = this.#producerId
    const from = this.#fields.passBytes()
    const to = this.#fields.position
    let same = known.length === to - from
    for (let i = 0; same && i < known.length; i += 1)
      same = source[from + i] === known.charCodeAt(i)
    if (!same) this.#producerId = source.latin1Slice(from, to)
    return this.#producerId
  }

  /** Moves past a field that this build does not know, or an argument too many. */
  #skip(tag: number): void {
    this.#skipped += 1
    if (this.#skipped > SKIPPED_MAX) throw new ProtobufError(`over ${SKIPPED_MAX} fields too many`)
    this.#fields.skip(tag)
  }
}

const EMPTY = Buffer.alloc(0)
