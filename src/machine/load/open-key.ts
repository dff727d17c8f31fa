// A key of a load between its KEY and its KEY_END.
//
// It is kept twice: as the value that is being built, and as its frames, from which a snapshot builds it again.

import { Reader } from '../../base/bytes.ts'
import { type Database, isDatabase } from '../../base/database.ts'
import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import { MAKERS } from '../encoding/rdb/makers.ts'
import type { Value } from '../keys/value.ts'
import { Prng } from '../prng.ts'
import { StreamBuilder } from '../stream/stream-builder.ts'
import {
  FRAME,
  FRAME_HEAD_BYTES,
  IF_EXISTS,
  type IfExists,
  KEY_KINDS,
  type KeyKind,
} from './frames.ts'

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
  readonly #builder: StreamBuilder | ReturnType<(typeof MAKERS)['string']>
  #words = 0

  private constructor(head: Head, seed: number, frame: Buffer) {
    const prng = new Prng()
    prng.seed(seed)
    this.head = head
    this.seed = seed
    this.frames = [frame]
    this.#builder = head.kind === 'stream' ? new StreamBuilder() : MAKERS[head.kind](prng)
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

  /** @param frame WORDS or a PART @returns its flaw, or null */
  add(frame: Buffer): string | null {
    const builder = this.#builder
    const reader = new Reader(frame, FRAME_HEAD_BYTES, frame.length, true)
    this.frames.push(frame)
    if (builder instanceof StreamBuilder)
      return frame[0] === FRAME.PART ? builder.read(reader) : 'a stream has no WORDS'
    if (frame[0] !== FRAME.WORDS) return 'only a stream has a PART'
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

  /** @returns a text: why it is no whole value */
  finish(): Value | string {
    return this.#builder.finish() ?? 'its value is empty or incomplete'
  }
}
