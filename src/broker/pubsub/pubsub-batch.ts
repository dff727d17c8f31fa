// What brokers tell each other about pub/sub, as bytes: the message PubSub of peer.proto.
//
// A batch gathers what one turn has for one peer. Messages are written into it as they are published, so they need
// no objects on the way. The peer transport carries the bytes in its envelope without reading them.

import { BYTES, ProtobufError, ProtobufReader, VARINT } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { Publication } from './publication.ts'

/** Larger buffers are not used again. */
const KEPT_BYTES_MAX = 1024 * 1024
/** More than tags, lengths and numbers of a message take. */
const OVERHEAD_BYTES = 64
/** More than the tag and length of a pattern take. */
const FIELD_OVERHEAD_BYTES = 8
const HASH_BYTES = 8
const HIGH_SCALE = 0x1_0000_0000
const EMPTY: Buffer = Buffer.alloc(0)

/** The subscriptions of a node, or a change of them. */
export type SubscriptionUpdate = {
  /** This is all of them: what was sent before is void. */
  readonly anew: boolean
  /** Hashes (channel-hash.ts) of channels that got their first subscriber, and of those that lost the last one. */
  readonly channels: readonly number[]
  readonly leftChannels: readonly number[]
  /** Patterns, as latin1 text. */
  readonly patterns: readonly string[]
  readonly leftPatterns: readonly string[]
  /** Number of this change. It applies to the version `base`, unless it is `anew`. */
  readonly version: number
  readonly base: number
}

export class PubSubBatch {
  readonly #writer = new ProtobufWriter()
  /** The messages in it. */
  publications = 0
  /** The buffer that `take` handed out last: it may still be read. */
  #taken = EMPTY
  /** A buffer that can be written to again. */
  #spare = EMPTY

  get length(): number {
    return this.#writer.length
  }

  publish(message: Publication): void {
    const { source, channelFrom, channelTo, payloadFrom, payloadTo, sequence } = message
    const writer = this.#writer
    const bytes = channelTo - channelFrom + payloadTo - payloadFrom
    writer.reserve(bytes + OVERHEAD_BYTES)
    const at = writer.open(2, bytes)
    writer.slice(1, source, channelFrom, channelTo)
    writer.slice(2, source, payloadFrom, payloadTo)
    writer.uint(3, sequence)
    writer.close(at)
    this.publications += 1
  }

  subscriptionUpdate(update: SubscriptionUpdate): void {
    const writer = this.#writer
    const { channels, leftChannels, patterns, leftPatterns } = update
    let bytes = OVERHEAD_BYTES + (channels.length + leftChannels.length) * HASH_BYTES
    for (const pattern of patterns) bytes += FIELD_OVERHEAD_BYTES + pattern.length
    for (const pattern of leftPatterns) bytes += FIELD_OVERHEAD_BYTES + pattern.length
    writer.reserve(bytes)
    const at = writer.open(1, bytes)
    writer.flag(1, update.anew)
    writer.bytes(2, hashBytes(channels))
    writer.bytes(3, hashBytes(leftChannels))
    for (const pattern of patterns) writer.bytes(4, Buffer.from(pattern, 'latin1'), true)
    for (const pattern of leftPatterns) writer.bytes(5, Buffer.from(pattern, 'latin1'), true)
    writer.uint(6, update.version)
    writer.uint(7, update.base)
    writer.close(at)
  }

  /** Asks the peer for all of its subscriptions. */
  requestSubscriptions(): void {
    this.#writer.reserve(OVERHEAD_BYTES)
    this.#writer.flag(3, true)
  }

  /** Tells the peer which version of its subscriptions this node knows. */
  confirm(version: number): void {
    this.#writer.reserve(OVERHEAD_BYTES)
    this.#writer.uint(4, version)
  }

  /** The bytes so far, valid until `reclaim` and the `take` after it. The batch is empty again. */
  take(): Buffer {
    const { buffer } = this.#writer
    const taken = this.#writer.take()
    this.#taken = buffer.length > KEPT_BYTES_MAX ? EMPTY : buffer
    this.#writer.begin(this.#spare)
    this.#spare = EMPTY
    this.publications = 0
    return taken
  }

  /** What was taken is not read any more, so its buffer can be used again. */
  reclaim(): void {
    if (this.#taken.length === 0) return
    this.#spare = this.#taken
    this.#taken = EMPTY
  }

  clear(): void {
    this.#writer.begin(this.#writer.buffer)
    this.publications = 0
  }
}

function hashBytes(hashes: readonly number[]): Buffer {
  if (hashes.length === 0) return EMPTY
  const bytes = Buffer.allocUnsafe(hashes.length * HASH_BYTES)
  let at = 0
  for (const hash of hashes) {
    at = bytes.writeUInt32LE(hash % HIGH_SCALE, at)
    at = bytes.writeUInt32LE(Math.floor(hash / HIGH_SCALE), at)
  }
  return bytes
}

/** Takes what a batch contains. */
export interface PubSubBatchReader {
  /** `message` is valid until the call returns. */
  publication(message: Publication): void
  subscriptionUpdate(subscriptionUpdate: SubscriptionUpdate): void
  /** The sender asks for all subscriptions of this node. */
  subscriptionsRequested(): void
  /** The sender knows this version of the subscriptions of this node. */
  subscriptionsConfirmed(version: number): void
}

/**
 * @param message filled again for each message in the batch
 * @returns false when the bytes are malformed. What stood before the error was told to `reader`.
 */
export function readPubSubBatch(
  bytes: Buffer,
  message: Publication,
  reader: PubSubBatchReader,
): boolean {
  const fields = new ProtobufReader(bytes)
  try {
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag === ((1 << 3) | BYTES)) reader.subscriptionUpdate(readSubscriptionUpdate(fields))
      else if (tag === ((2 << 3) | BYTES)) {
        readPublication(fields, message)
        reader.publication(message)
      } else if (tag === ((4 << 3) | VARINT)) reader.subscriptionsConfirmed(fields.uint())
      else if (tag !== ((3 << 3) | VARINT)) fields.skip(tag)
      else if (fields.flag()) reader.subscriptionsRequested()
    }
  } catch (error) {
    if (error instanceof ProtobufError) return false
    throw error
  }
  return true
}

function readPublication(fields: ProtobufReader, message: Publication): void {
  message.clear()
  message.source = fields.source
  const outer = fields.open()
  for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
    if (tag === ((1 << 3) | BYTES)) {
      message.channelFrom = fields.passBytes()
      message.channelTo = fields.position
    } else if (tag === ((2 << 3) | BYTES)) {
      message.payloadFrom = fields.passBytes()
      message.payloadTo = fields.position
    } else if (tag === ((3 << 3) | VARINT)) message.sequence = fields.uint()
    else fields.skip(tag)
  }
  fields.close(outer)
}

function readSubscriptionUpdate(fields: ProtobufReader): SubscriptionUpdate {
  let anew = false
  let version = 0
  let base = 0
  const channels: number[] = []
  const leftChannels: number[] = []
  const patterns: string[] = []
  const leftPatterns: string[] = []
  const outer = fields.open()
  for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
    if (tag === ((1 << 3) | VARINT)) anew = fields.flag()
    else if (tag === ((2 << 3) | BYTES)) readHashes(fields, channels)
    else if (tag === ((3 << 3) | BYTES)) readHashes(fields, leftChannels)
    else if (tag === ((4 << 3) | BYTES)) patterns.push(fields.bytes().latin1Slice())
    else if (tag === ((5 << 3) | BYTES)) leftPatterns.push(fields.bytes().latin1Slice())
    else if (tag === ((6 << 3) | VARINT)) version = fields.uint()
    else if (tag === ((7 << 3) | VARINT)) base = fields.uint()
    else fields.skip(tag)
  }
  fields.close(outer)
  return { anew, channels, leftChannels, patterns, leftPatterns, version, base }
}

function readHashes(fields: ProtobufReader, hashes: number[]): void {
  const { source } = fields
  for (let at = fields.passBytes(); at + HASH_BYTES <= fields.position; at += HASH_BYTES) {
    hashes.push(source.readUInt32LE(at) + source.readUInt32LE(at + 4) * HIGH_SCALE)
  }
}
