// A key of a load between its KEY and its KEY_END.
//
// It is kept twice: as the value that is being built, and as its frames, from which a snapshot builds it again.
// Only the blocks of a stream are kept once, and move into extents while more arrive. The index of a table is made from
// those blocks as they come, and is kept once too.

import { Reader, type Writer } from '../../base/bytes.ts'
import { type Database, isDatabase } from '../../base/database.ts'
import { JOIN_LEVEL, LEVELS, type Level, TABLE_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import { SPREAD } from '../command-runner.ts'
import { allFrames, beginFrame, endFrame, type Frames, framesOf } from '../encoding/frames.ts'
import { type Builder, cutOf, PART_BYTES } from '../encoding/part.ts'
import { MAKERS, type WordsKind } from '../encoding/rdb/makers.ts'
import { partsOfCut } from '../encoding/tagged-parts.ts'
import { type AnyValue, waryBuilderOf } from '../keys/value-types.ts'
import { Prng } from '../prng.ts'
import type { ExtentTable } from '../stream/extents/extent-table.ts'
import { indexRecords } from '../stream/jobs/table/indexing.ts'
import { JobIndex } from '../stream/jobs/table/job-index.ts'
import { queueOfTable } from '../stream/jobs/table/table-key.ts'
import type { Runs } from '../stream/runs.ts'
import { StreamBuilder } from '../stream/stream-builder.ts'
import { PART_BLOCKS, PART_JOBS, PART_RUNS, partsOfRuns } from '../stream/stream-cut.ts'
import {
  FRAME,
  FRAME_HEAD_BYTES,
  IF_EXISTS,
  type IfExists,
  KEY_KINDS,
  type KeyKind,
  typeOfParts,
} from './frames.ts'

/** A frame of a snapshot holds no more. */
const PART_BYTES_MAX = 2 ** 32 - 1

const KEPT_ONCE = [PART_BLOCKS, PART_RUNS, PART_JOBS]

type Head = {
  readonly database: Database
  readonly kind: KeyKind
  readonly ifExists: IfExists
  readonly expiry: Ms
  readonly key: string
}

export class OpenKey {
  readonly head: Head
  /** Of the hash keys in its value. */
  readonly seed: number
  /** With their heads, and without the parts that have blocks. Makers keep views of them, so they never change. */
  readonly #frames: Buffer[]
  readonly #builder: Builder<AnyValue> | ReturnType<(typeof MAKERS)['string']>
  #words = 0
  /** Of the part that is arriving. */
  #pieces: Buffer[] = []
  #partBytes = 0

  private constructor(head: Head, seed: number, frame: Buffer) {
    const prng = new Prng()
    prng.seed(seed)
    this.head = head
    this.seed = seed
    this.#frames = [frame]
    const type = typeOfParts(head.kind)
    this.#builder = type === undefined ? MAKERS[head.kind as WordsKind](prng) : waryBuilderOf(type)
  }

  /** @param frame a KEY @returns a text: its flaw */
  static of(frame: Buffer, seed: number, level: Level = JOIN_LEVEL): OpenKey | string {
    const reader = new Reader(frame, FRAME_HEAD_BYTES, frame.length, true)
    const database = reader.u8()
    const kind = KEY_KINDS[reader.u8()]
    const ifExists = IF_EXISTS[reader.u8()]
    const expiry = reader.count()
    const isKnown = ifExists !== undefined && (ifExists !== 'join' || level >= JOIN_LEVEL)
    if (reader.flaw !== null || kind === undefined || !isKnown) return 'a KEY is malformed'
    if (!isDatabase(database)) return `there is no database ${database}`
    if (reader.left > limits.keyBytesMax) return `a key has more than ${limits.keyBytesMax} bytes`
    const key = frame.latin1Slice(reader.at)
    return new OpenKey({ database, kind, ifExists, expiry, key }, seed, frame)
  }

  /** The blocks so far; null: it is no stream. */
  get runs(): Runs | null {
    return this.#builder instanceof StreamBuilder ? this.#builder.runs : null
  }

  /** Its KEY, with its head. */
  get keyFrame(): Buffer {
    return this.#frames[0] as Buffer
  }

  /** The frames from which `add` builds the value so far again, each as the payload of a frame of `type`. */
  cut(type: number): Frames {
    const runs = this.runs?.frozen().filter(({ count }) => count > 0) ?? []
    const index = this.#builder instanceof StreamBuilder ? this.#builder.jobIndex : null
    const cuts = runs.length === 0 ? [] : [cutOf(partsOfRuns(runs))]
    if (index !== null) cuts.push(cutOf(partsOfCut(PART_JOBS, index.cut())))
    const write = (writer: Writer): boolean => {
      const [parts] = cuts
      if (parts === undefined) return false
      const [outer, inner] = [beginFrame(writer, type), beginFrame(writer, FRAME.PART)]
      if (parts.write(writer, PART_BYTES)) cuts.shift()
      endFrame(writer, inner)
      endFrame(writer, outer)
      return true
    }
    return allFrames([{ write }, framesOf(type, this.#frames.slice(1))])
  }

  /**
   * @param frame   WORDS, a PIECE or a PART
   * @param extents of the shard; absent: the frame comes from a client
   * @returns its flaw, or null
   */
  add(frame: Buffer, extents?: ExtentTable, level: Level = LEVELS.max): string | null {
    const builder = this.#builder
    if (builder instanceof StreamBuilder) builder.level = level
    const reader = new Reader(frame, FRAME_HEAD_BYTES, frame.length, true)
    this.#frames.push(frame)
    if ('read' in builder) return this.#addPart(builder, frame, extents)
    if (frame[0] !== FRAME.WORDS) return 'only a stream or a stored value has a PART'
    while (reader.left > 0) {
      const length = reader.count()
      const from = reader.at
      reader.skip(length)
      if (reader.flaw !== null) return 'its WORDS are malformed'
      if (length > limits.valueBytesMax) return `a word has more than ${limits.valueBytesMax} bytes`
      this.#words += 1
      if (this.head.kind === 'string' && this.#words > 1) return 'a string has one word'
      if (!builder.take(frame, from, from + length))
        return `word ${this.#words} is repeated or invalid`
    }
    return null
  }

  #addPart(builder: Builder<AnyValue>, frame: Buffer, extents?: ExtentTable): string | null {
    if (frame[0] === FRAME.WORDS) return `a ${this.head.kind} has no WORDS`
    const bytes = frame.subarray(FRAME_HEAD_BYTES)
    this.#pieces.push(bytes)
    this.#partBytes += bytes.length
    if (this.#partBytes > PART_BYTES_MAX) return `a part has more than ${PART_BYTES_MAX} bytes`
    if (frame[0] === FRAME.PIECE) return null
    const part = this.#pieces.length === 1 ? bytes : Buffer.concat(this.#pieces)
    if (this.runs !== null && KEPT_ONCE.includes(part[0] as number))
      this.#frames.length -= this.#pieces.length
    this.#pieces = []
    this.#partBytes = 0
    const reader = new Reader(part, 0, part.length, true)
    if (!(builder instanceof StreamBuilder) || extents !== undefined)
      return builder.read(reader, extents)
    return part[0] === PART_JOBS
      ? 'the index of a table cannot be loaded'
      : this.#readIndexed(builder, reader)
  }

  /** Reads a client's part of a stream, and gives rows to its records if the stream is a table. */
  #readIndexed(builder: StreamBuilder, reader: Reader): string | null {
    const { runs, level } = builder
    const [isFirst, after] = [runs.length === 0, runs.tail.limit]
    const flaw = builder.read(reader)
    if (flaw !== null || runs.length === 0 || level < TABLE_LEVEL) return flaw
    if (isFirst && queueOfTable(this.head.key) !== null) builder.jobIndex = new JobIndex()
    const seed = [this.seed >>> 0, Math.imul(this.seed, SPREAD) >>> 0] as const
    if (builder.jobIndex && !indexRecords(builder.jobIndex, runs, after, seed))
      builder.jobIndex = null
    return null
  }

  /** @returns a text: why it is no whole value */
  finish(): AnyValue | string {
    if (this.#pieces.length > 0) return 'its last part is incomplete'
    const value = this.#builder.finish()
    if (typeof value === 'string') return value
    return value === null || isEmpty(value) ? 'its value is empty or incomplete' : value
  }
}

/** Only a stream or a string may be empty under a key. */
function isEmpty(value: AnyValue): boolean {
  if (value.type === 'stream' || value.type === 'string') return false
  return (value.type === 'list' ? value.length : value.size) === 0
}
