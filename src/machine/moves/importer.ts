// The target's side of one attempt of a move: turns fills (fill-format.ts) into hidden keys and ledgers.
//
// It is replicated state. A value that has arrived in part is kept twice: in its builder, and as frames for snapshots.

import { assert } from '../../base/assert.ts'
import { type Reader, Writer } from '../../base/bytes.ts'
import { crc32c } from '../../base/crc32c.ts'
import {
  type Importing,
  type ImportPhase,
  type Ranges,
  readRanges,
  slotsIn,
  writeRanges,
} from '../../base/slot-ownership.ts'
import type { Index, Ms } from '../../base/types.ts'
import { FrameReader } from '../encoding/frames.ts'
import type { Builder } from '../encoding/part.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Value } from '../keys/value.ts'
import { builderOf } from '../keys/value-types.ts'
import { readProducer } from '../producers/sessions.ts'
import { type Extent, readFacts } from '../stream/extents/extent.ts'
import { repeatOutcome, repeatWrite } from './changes.ts'
import { CHECKSUM_BYTES, FILL_HEAD_BYTES, FRAME, firstChecksum } from './fill-format.ts'
import { Ledger, Ledgers } from './ledgers.ts'

/** By their numbers in snapshots. */
const PHASES: readonly ImportPhase[] = ['sweeping', 'copying', 'whole', 'broken']

type OpenKey = {
  readonly key: string
  readonly expiry: Ms
  readonly builder: Builder<Value>
  readonly frames: Buffer[]
}

export class Importer implements Importing {
  readonly move: number
  readonly attempt: number
  readonly ranges: Ranges
  readonly ledgers = new Ledgers()
  /** Those that have arrived for the keys, in order. */
  readonly extents: Extent[] = []
  phase: ImportPhase = 'sweeping'
  fills = 0
  bytes = 0
  #checksum: number
  readonly #frames = new FrameReader()
  #open: OpenKey | null = null

  constructor(move: number, attempt: number, ranges: Ranges) {
    this.move = move
    this.attempt = attempt
    this.ranges = ranges
    this.#checksum = firstChecksum(this)
  }

  /**
   * Applies the next fill, whose bytes must not change any more.
   *
   * @returns false: it does not follow the fills before, and the attempt is broken
   */
  fill(bytes: Uint8Array, keyspace: Keyspace, index: Index): boolean {
    const fill = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    const checksum = crc32c(fill.subarray(CHECKSUM_BYTES), this.#checksum)
    if (fill.length < FILL_HEAD_BYTES || fill.readUInt32LE() !== checksum) {
      this.phase = 'broken'
      return false
    }
    this.#checksum = checksum
    this.fills += 1
    this.bytes += fill.length
    this.readFrames(fill.subarray(FILL_HEAD_BYTES), keyspace, index)
    if (fill[CHECKSUM_BYTES] === 1) this.phase = 'whole'
    return true
  }

  /** Reads more of the stream: a part of a fill, or of what `pending` returned. */
  readFrames(bytes: Buffer, keyspace: Keyspace, index: Index): void {
    this.#frames.read(bytes, (type, reader, frame) => {
      if (type === FRAME.KEY) this.#beginKey(reader, frame)
      else if (type === FRAME.PART) this.#readPart(reader, frame, keyspace)
      else if (type === FRAME.EXTENT) this.#readExtent(reader, keyspace)
      else if (type === FRAME.KEY_END) this.#endKey(keyspace, index)
      else if (type === FRAME.WRITE) repeatWrite(reader, frame, keyspace)
      else if (type === FRAME.OUTCOME) repeatOutcome(reader, this.ledgers)
      else if (type === FRAME.LEDGER) this.ledgers.add(new Ledger(slotsIn(readRanges(reader))))
      else if (type === FRAME.PRODUCER)
        this.ledgers.all.at(-1)?.sessions.adopt(readProducer(reader, true, true, true))
      else if (type === FRAME.BUDGET) this.ledgers.all.at(-1)?.sessions.setBudget(reader.count())
      else if (type === FRAME.TOMBSTONES) this.ledgers.all.at(-1)?.sessions.tombstones.read(reader)
      else assert(type === FRAME.BEGIN, `frame ${type} of a fill is unknown`)
    })
  }

  #beginKey(reader: Reader, frame: Buffer): void {
    const key = reader.latin1()
    const builder = builderOf(reader.u8())
    assert(builder !== null, 'a moving value has a known type')
    this.#open = { key, expiry: reader.count(), builder, frames: [frame] }
  }

  #readExtent(reader: Reader, { shared }: Keyspace): void {
    this.extents.push(shared.extents.adopt(readFacts(reader), reader.raw(reader.left)))
  }

  #readPart(reader: Reader, frame: Buffer, { shared }: Keyspace): void {
    assert(this.#open !== null, 'a part has a key')
    const flaw = this.#open.builder.read(reader, shared.extents)
    assert(flaw === null, () => `a moving value is valid: ${flaw}`)
    this.#open.frames.push(frame)
  }

  #endKey(keyspace: Keyspace, index: Index): void {
    assert(this.#open !== null, 'a key begins before it ends')
    const { key, expiry, builder } = this.#open
    const value = builder.finish()
    assert(typeof value !== 'string', () => `a moving value is valid: ${value}`)
    keyspace.pack()
    keyspace.adopt(key, value, keyspace.nextNumber, expiry, index)
    this.#open = null
  }

  /** The end of the stream that has not changed keys or ledgers yet. */
  pending(): Buffer[] {
    return [...(this.#open?.frames ?? []), this.#frames.rest()]
  }

  /** varint move, varint attempt, ranges, u8 phase, varint fills, varint bytes, u32 checksum. */
  head(): Buffer {
    const writer = new Writer()
    writer.varint(this.move)
    writer.varint(this.attempt)
    writeRanges(writer, this.ranges)
    writer.u8(PHASES.indexOf(this.phase))
    writer.varint(this.fills)
    writer.varint(this.bytes)
    writer.u32(this.#checksum)
    return writer.take()
  }

  static ofHead(reader: Reader): Importer {
    const importer = new Importer(reader.count(), reader.count(), readRanges(reader))
    importer.phase = PHASES[reader.u8()] ?? 'broken'
    importer.fills = reader.count()
    importer.bytes = reader.count()
    importer.#checksum = reader.u32()
    return importer
  }
}
