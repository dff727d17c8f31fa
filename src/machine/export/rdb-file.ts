// Turns the frames of an export (export-frames.ts) into an RDB file, piece by piece.
//
//   file := "REDIS" and four digits | "VALKEY080", item x n, 0xff, CRC-64 of all before
//   item := 0xf5, string of a library | 0xfe, length: the database | [0xfc, time of expiry] u8 type, key, value
//
// It holds one value at a time, which it builds from its parts. The blocks of a stream are written as they come.

import { Reader } from '../../base/bytes.ts'
import { OperationalError } from '../../base/errors.ts'
import { SLOT_COUNT, slotOf } from '../../base/slot.ts'
import { type Ranges, readRanges } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import { FrameReader } from '../encoding/frames.ts'
import type { Builder } from '../encoding/part.ts'
import { crc64 } from '../encoding/rdb/crc64.ts'
import { hasDisputedWord, writeAfterNodes, writeNodes } from '../encoding/rdb/stream-writer.ts'
import { VALKEY_VERSION } from '../encoding/rdb/types.ts'
import {
  streamFormOf,
  streamTypeOf,
  typeNumberOf,
  WHOLE_STREAM_VERSION,
  writeValue,
} from '../encoding/rdb/value-writer.ts'
import { COPIED_BYTES_MAX, RdbWriter, type WriteSteps } from '../encoding/rdb/writer.ts'
import { isDeadAt } from '../keys/key-record.ts'
import type { Value } from '../keys/value.ts'
import { type AnyValue, builderOf } from '../keys/value-types.ts'
import { ALL_SLOTS } from '../slot-states.ts'
import type { Stream } from '../stream/stream.ts'
import { StreamBuilder } from '../stream/stream-builder.ts'
import { MIN_ID, type StreamId } from '../stream/stream-id.ts'
import { EXPORT_FRAME } from './export-frames.ts'
import { Losses } from './losses.ts'

const LIBRARY = 0xf5
const EXPIRY = 0xfc
const DATABASE = 0xfe
const END = 0xff
const PIECE_BYTES = 128 * 1024

/** Pieces of the file, which never change. Each takes a few milliseconds at most to make. */
export type Pieces = Generator<Buffer, void, void>

/** Keeps long words where they are, so that no step copies or sums up much. */
class PieceWriter extends RdbWriter {
  #before: Uint8Array[] = []
  #checksum: Buffer = Buffer.alloc(8)

  get isFull(): boolean {
    return this.#before.length > 0 || this.length >= PIECE_BYTES
  }

  /** Of all pieces so far. */
  get checksum(): Buffer {
    return this.#checksum
  }

  override raw(bytes: Uint8Array, from = 0, to: number = bytes.length): void {
    if (to - from <= COPIED_BYTES_MAX) super.raw(bytes, from, to)
    else this.#before.push(this.take(), bytes.subarray(from, to))
  }

  *pieces(): Pieces {
    const parts = [...this.#before, this.take()]
    this.#before = []
    for (const part of parts)
      for (let at = 0; at < part.length; at += PIECE_BYTES) {
        const length = Math.min(PIECE_BYTES, part.length - at)
        const piece = Buffer.from(part.buffer, part.byteOffset + at, length)
        this.#checksum = crc64(piece, this.#checksum)
        yield piece
      }
  }
}

type OpenKey = { readonly key: Buffer; readonly expiry: Ms; readonly builder: Builder<Value> }

/** What is written of the blocks of a stream. */
type Nodes = { length: number; firstId: StreamId; isDisputed: boolean }

function maskOf(ranges: Ranges): Uint8Array {
  const mask = new Uint8Array(SLOT_COUNT)
  for (const { first, last } of ranges) mask.fill(1, first, last + 1)
  return mask
}

function unreadable(why: string): OperationalError {
  return new OperationalError('PEER', `the data of a node cannot be read by this build: ${why}`)
}

export class RdbFileWriter {
  readonly losses = new Losses()
  /** Of those that are written. */
  keys = 0
  libraries = 0
  /** Nodes whose frames have ended. */
  nodes = 0
  /** Bytes of the parts of the value that is held. */
  heldBytes = 0
  readonly #version: number
  readonly #wanted: Uint8Array
  readonly #frames = new FrameReader()
  readonly #writer = new PieceWriter()
  /** Of the shard whose keys come now. */
  #slots = maskOf([])
  #now: Ms = 0
  #database = 0
  #selected = -1
  /** null: the parts that come are not wanted. */
  #open: OpenKey | null = null
  /** Null: the open key is no stream, or its head has not come yet. */
  #nodes: Nodes | null = null

  /** @param slots the keys of other slots are left out */
  constructor(version: number, slots: Ranges = ALL_SLOTS) {
    this.#version = version
    this.#wanted = maskOf(slots)
    const [name, digits] = version === VALKEY_VERSION ? ['VALKEY', 3] : ['REDIS', 4]
    this.#writer.raw(Buffer.from(name + String(version).padStart(digits, '0')))
  }

  /**
   * Takes the next bytes of a node's frames. The nodes come one after the other.
   *
   * @param chunk must not change
   * @throws OperationalError if they are not understood
   */
  *write(chunk: Uint8Array): Pieces {
    const frames: Buffer[] = []
    this.#frames.read(chunk, (_type, _payload, frame) => frames.push(frame))
    for (const frame of frames) {
      const reader = new Reader(frame, 0, frame.length, true)
      const type = reader.u8()
      reader.u32()
      if (type !== EXPORT_FRAME.PART && this.#open !== null) yield* this.#writeKey(this.#open)
      const flaw = this.#read(type, reader) ?? reader.flaw
      if (flaw !== null) throw unreadable(flaw)
      if (type === EXPORT_FRAME.PART && this.#open?.builder instanceof StreamBuilder)
        yield* this.#writeBlocks(this.#open, this.#open.builder)
      if (this.#writer.isFull) yield* this.#writer.pieces()
    }
  }

  /** The rest of the file, after the frames of the last node. */
  *finish(): Pieces {
    this.#writer.u8(END)
    yield* this.#writer.pieces()
    yield this.#writer.checksum
  }

  /** @returns what is wrong with the frame, or null */
  #read(type: number, reader: Reader): string | null {
    if (type === EXPORT_FRAME.KEY) return this.#readKey(reader)
    if (type === EXPORT_FRAME.PART) {
      this.heldBytes += this.#open === null ? 0 : reader.left
      return this.#open?.builder.read(reader) ?? null
    }
    if (type === EXPORT_FRAME.SHARD) {
      this.#now = reader.count()
      this.#slots = maskOf(readRanges(reader))
    } else if (type === EXPORT_FRAME.DATABASE) this.#database = reader.u8()
    else if (type === EXPORT_FRAME.LIBRARY) this.#writeLibrary(reader.raw(reader.left))
    else if (type === EXPORT_FRAME.END) this.nodes += 1
    else return `frame ${type} is unknown`
    return null
  }

  #writeLibrary(code: Buffer): void {
    // Every node has all libraries.
    if (this.nodes > 0) return
    this.#writer.u8(LIBRARY)
    this.#writer.word(code)
    this.libraries += 1
  }

  #readKey(reader: Reader): string | null {
    reader.count()
    const key = Buffer.from(reader.latin1(), 'latin1')
    const builder = builderOf(reader.u8())
    const expiry = reader.count()
    if (builder === null) return 'the type of a key is unknown'
    // Nothing but its time ends a stream, and it is written before it is whole.
    if (builder instanceof StreamBuilder && expiry !== 0 && expiry <= this.#now) return null
    const slot = slotOf(key, 0, key.length)
    if (this.#slots[slot] === 1 && this.#wanted[slot] === 1) this.#open = { key, expiry, builder }
    return null
  }

  *#writeBlocks({ key, expiry }: OpenKey, builder: StreamBuilder): Pieces {
    const writer = this.#writer
    if (this.#nodes === null) {
      this.#writeHead(expiry, streamTypeOf(this.#version), key)
      writer.count(builder.blockCount)
      this.#nodes = { length: 0, firstId: MIN_ID, isDisputed: false }
    }
    const nodes = this.#nodes
    const blocks = builder.takeBlocks()
    if (blocks[0] === undefined) return
    if (nodes.length === 0) nodes.firstId = blocks[0].first
    for (const { count } of blocks) nodes.length += count
    nodes.isDisputed ||= hasDisputedWord(blocks)
    yield* this.#piecesOf(writeNodes(writer, blocks, this.#version >= WHOLE_STREAM_VERSION))
    this.heldBytes = 0
  }

  *#endStream(key: Buffer, stream: Stream, nodes: Nodes): Pieces {
    const [version, now] = [this.#version, this.#now]
    yield* this.#piecesOf(writeAfterNodes(this.#writer, stream, nodes, streamFormOf(version), now))
    this.losses.noteStream(key, stream, nodes.isDisputed, version, now)
    this.keys += 1
  }

  *#piecesOf(steps: WriteSteps): Pieces {
    for (const _ of steps) if (this.#writer.isFull) yield* this.#writer.pieces()
  }

  *#writeKey({ key, expiry, builder }: OpenKey): Pieces {
    const value = builder.finish() as AnyValue | string
    if (typeof value === 'string') throw unreadable(value)
    const writer = this.#writer
    const version = this.#version
    const now = this.#now
    if (this.#nodes !== null) yield* this.#endStream(key, value as Stream, this.#nodes)
    else if (!isDeadAt({ key: '', value, expiry, changed: 0 }, now)) {
      this.#writeHead(expiry, typeNumberOf(value, version, now), key)
      yield* this.#piecesOf(writeValue(writer, value, version, now))
      this.losses.note(key, value, version, now)
      this.keys += 1
    }
    this.#open = null
    this.#nodes = null
    this.heldBytes = 0
  }

  #writeHead(expiry: Ms, type: number, key: Buffer): void {
    const writer = this.#writer
    if (this.#selected !== this.#database) {
      this.#selected = this.#database
      writer.u8(DATABASE)
      writer.count(this.#database)
    }
    if (expiry !== 0) {
      writer.u8(EXPIRY)
      writer.time(expiry)
    }
    writer.u8(type)
    writer.word(key)
  }
}
