// Writes the frames of one PUT (machine/load/frames.ts).

import { Writer } from '../base/bytes.ts'
import { DATABASE_MARK, type Database } from '../base/database.ts'
import { type Ranges, writeRanges } from '../base/slot-ownership.ts'
import type { Ms } from '../base/types.ts'
import { beginFrame, endFrame } from '../machine/encoding/frames.ts'
import {
  ALL_DATABASES,
  FRAME,
  IF_EXISTS,
  type IfExists,
  KEY_KINDS,
  type KeyKind,
  type Position,
  writePosition,
} from '../machine/load/frames.ts'

/** A writer that has grown beyond this for a large value gives its memory up. */
const KEPT_BYTES_MAX = 1024 * 1024
const CRLF = Buffer.from('\r\n')
const STAR = 0x2a
const DOLLAR = 0x24

/** Which keys a CLEAR removes. Null: of all slots, or of all databases. */
export type Scope = { readonly ranges: Ranges | null; readonly database: Database | null }

export class FrameWriter {
  readonly #writer = new Writer()
  /** Where the last frame begins. Its length is written when the next one does. */
  #from = -1
  #type = 0

  get length(): number {
    return this.#writer.length
  }

  key(database: Database, key: Uint8Array, kind: KeyKind, expiry: Ms, ifExists: IfExists): void {
    const writer = this.#begin(FRAME.KEY)
    writer.u8(database)
    writer.u8(KEY_KINDS.indexOf(kind))
    writer.u8(IF_EXISTS.indexOf(ifExists))
    writer.varint(expiry)
    writer.raw(key)
  }

  word(bytes: Uint8Array, from = 0, to: number = bytes.length): void {
    const writer = this.#type === FRAME.WORDS ? this.#writer : this.#begin(FRAME.WORDS)
    writer.varint(to - from)
    writer.raw(bytes, from, to)
  }

  part(bytes: Uint8Array): void {
    this.#begin(FRAME.PART).raw(bytes)
  }

  piece(bytes: Uint8Array): void {
    this.#begin(FRAME.PIECE).raw(bytes)
  }

  endKey(appears = true): void {
    this.#begin(FRAME.KEY_END).u8(Number(appears))
  }

  /** @param command its words, or its wire form */
  write(database: Database, command: readonly (Uint8Array | string)[] | Uint8Array): void {
    const writer = this.#begin(FRAME.WRITE)
    if (database !== 0) writer.raw(Uint8Array.of(DATABASE_MARK, database))
    if (command instanceof Uint8Array) {
      writer.raw(command)
      return
    }
    this.#line(STAR, command.length)
    for (const word of command) {
      const bytes = typeof word === 'string' ? Buffer.from(word) : word
      this.#line(DOLLAR, bytes.length)
      writer.raw(bytes)
      writer.raw(CRLF)
    }
  }

  clear({ ranges, database }: Scope): void {
    const writer = this.#begin(FRAME.CLEAR)
    writer.u8(database ?? ALL_DATABASES)
    writeRanges(writer, ranges ?? [])
  }

  script(sha: string, text: Uint8Array): void {
    const writer = this.#begin(FRAME.SCRIPT)
    writer.raw(Buffer.from(sha))
    writer.raw(text)
  }

  /** @param position null: the shard forgets the source */
  offset(source: string, position: Position | null): void {
    const forgotten = { replid: '', offset: 0, database: 0 }
    writePosition(this.#begin(FRAME.OFFSET), source, position ?? forgotten)
  }

  serve(servesReads: boolean): void {
    this.#begin(FRAME.SERVE).u8(Number(servesReads))
  }

  /** Hands the frames over, and begins anew. */
  take(): Buffer {
    const writer = this.#writer
    this.#end()
    if (writer.length > KEPT_BYTES_MAX) return writer.take()
    const bytes = Buffer.from(writer.view(0, writer.length))
    writer.clear()
    return bytes
  }

  #line(mark: number, count: number): void {
    const writer = this.#writer
    const digits = String(count)
    writer.u8(mark)
    for (let i = 0; i < digits.length; i += 1) writer.u8(digits.charCodeAt(i))
    writer.raw(CRLF)
  }

  #begin(type: number): Writer {
    this.#end()
    this.#from = beginFrame(this.#writer, type)
    this.#type = type
    return this.#writer
  }

  #end(): void {
    if (this.#type !== 0) endFrame(this.#writer, this.#from)
    this.#type = 0
  }
}
