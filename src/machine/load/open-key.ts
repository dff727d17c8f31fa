// A key of a load between its KEY and its KEY_END.
//
// It is kept twice: as the value that is being built, and as its frames, from which a snapshot builds it again.

import { Reader } from '../../base/bytes.ts'
import { type Database, isDatabase } from '../../base/database.ts'
import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import type { Builder } from '../encoding/part.ts'
import { MAKERS, type WordsKind } from '../encoding/rdb/makers.ts'
import { type AnyValue, waryBuilderOf } from '../keys/value-types.ts'
import { Prng } from '../prng.ts'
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
  /** With their heads. Makers keep views of them, so they must never change. */
  readonly frames: Buffer[]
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
    this.frames = [frame]
    const type = typeOfParts(head.kind)
    this.#builder = type === undefined ? MAKERS[head.kind as WordsKind](prng) : waryBuilderOf(type)
  }

  /** @param frame a KEY @returns a text: its flaw */
  static of(frame: Buffer, seed: number): OpenKey | string {
    const reader = new Reader(frame, FRAME_HEAD_BYTES, frame.length, true)
    const database = reader.u8()
    const kind = KEY_KINDS[reader.u8()]
    const ifExists = IF_EXISTS[reader.u8()]
    const expiry = reader.count()
    if (reader.flaw !== null || kind === undefined || ifExists === undefined)
      return 'a KEY is malformed'
    if (!isDatabase(database)) return `there is no database ${database}`
    if (reader.left > limits.keyBytesMax) return `a key has more than ${limits.keyBytesMax} bytes`
    const key = frame.latin1Slice(reader.at)
    return new OpenKey({ database, kind, ifExists, expiry, key }, seed, frame)
  }

  /** @param frame WORDS, a PIECE or a PART @returns its flaw, or null */
  add(frame: Buffer): string | null {
    const builder = this.#builder
    const reader = new Reader(frame, FRAME_HEAD_BYTES, frame.length, true)
    this.frames.push(frame)
    if ('read' in builder) return this.#addPart(builder, frame)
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

  #addPart(builder: Builder<AnyValue>, frame: Buffer): string | null {
    if (frame[0] === FRAME.WORDS) return `a ${this.head.kind} has no WORDS`
    const bytes = frame.subarray(FRAME_HEAD_BYTES)
    this.#pieces.push(bytes)
    this.#partBytes += bytes.length
    if (this.#partBytes > PART_BYTES_MAX) return `a part has more than ${PART_BYTES_MAX} bytes`
    if (frame[0] === FRAME.PIECE) return null
    const part = this.#pieces.length === 1 ? bytes : Buffer.concat(this.#pieces)
    this.#pieces = []
    this.#partBytes = 0
    return builder.read(new Reader(part, 0, part.length, true))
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
