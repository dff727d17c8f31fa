// Reads an RDB file from its start to its end, one item at a time. machine/encoding/rdb reads the values.
//
//   file := header, ( opcode with its operands | type, key, value ) ..., 0xff, CRC-64 of all before
//
// The opcodes for expiry, idle time, frequency and metadata belong to the key that follows them.

import { readdirSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { Refused } from '../../base/errors.ts'
import { escapeHidden, grouped, spellBytes, spellKey } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import { crc64 } from '../../machine/encoding/rdb/crc64.ts'
import { skipModule, skipModuleItems } from '../../machine/encoding/rdb/foreign.ts'
import { type ByteSource, RdbReader, TRUNCATED } from '../../machine/encoding/rdb/reader.ts'
import {
  type RdbType,
  rdbTypeInFile,
  readValue,
  skipValue,
  type ValueSink,
} from '../../machine/encoding/rdb/types.ts'
import { HEADER_BYTES, HOW_TO_SAVE, type RdbFile } from './file.ts'

/** In Valkey this number marks slots that are being imported. */
const KEY_METADATA = 243
const SLOT_INFO = 244
const FUNCTION = 245
const MODULE_AUX = 247
const IDLE = 248
const FREQUENCY = 249
const AUX = 250
const RESIZE = 251
const EXPIRY_MS = 252
const EXPIRY_SECONDS = 253
const SELECT = 254
const END = 255

const CHECKSUM_BYTES = 8
const FIRST_VERSION_WITH_CHECKSUM = 5
const FIRST_VERSION_WITH_METADATA = 13
const METADATA_CLASS_BYTES = 4
const KEPT_AUX = /^(redis-ver|valkey-ver|ctime|repl-id|aof-base)$/
const AUX_BYTES_MAX = 64
/** What `redis-cli --rdb -` and a shell may leave after the checksum: the mark of a diskless transfer, a line end. */
const HARMLESS_REST = /^([0-9a-f]{40})?\r?\n?$/

export type RdbKey = {
  readonly kind: 'key'
  readonly database: number
  readonly key: Buffer
  /** 0: none. */
  readonly expiry: Ms
  readonly type: RdbType
  /** A module has attached something to the key. */
  readonly hasMetadata: boolean
}

export type RdbItem =
  | RdbKey
  | { readonly kind: 'library' | 'script'; readonly code: Buffer }
  | { readonly kind: 'module'; readonly name: string }

/** The bytes of a file in order, with their checksum. */
class FileSource implements ByteSource {
  readonly #file: RdbFile
  /** The reader reads ahead, so the bytes of its last read are not in `#sum` yet. */
  #last: Buffer = Buffer.alloc(0)
  #lastOffset = 0
  #sum: Buffer | null

  constructor(file: RdbFile, hasSum: boolean) {
    this.#file = file
    this.#sum = hasSum ? Buffer.alloc(CHECKSUM_BYTES) : null
  }

  get left(): number {
    return this.#file.size - this.#lastOffset - this.#last.length
  }

  read(target: Buffer, from: number): void {
    this.#sum &&= crc64(this.#last, this.#sum)
    this.#lastOffset += this.#last.length
    this.#last = target.subarray(from)
    this.#file.fill(this.#last, this.#lastOffset)
  }

  /** The checksum of the bytes before `offset`, which lies in the last read. */
  sumBefore(offset: number): Buffer | null {
    return this.#sum && crc64(this.#last.subarray(0, offset - this.#lastOffset), this.#sum)
  }
}

/** Its methods throw `Refused`, with the file, the offset and the key, for anything that cannot be read. */
export class RdbScanner {
  /** Some of the fields in which the server has described itself. */
  readonly aux = new Map<string, string>()
  /** Known at the end. Redis writes 0 with `rdbchecksum no`. */
  hasChecksum = false
  /** Known at the end: it is the base of an append-only directory, and the other files are not beside it. */
  isLoneBase = false
  readonly #file: RdbFile
  readonly #source: FileSource
  readonly #reader: RdbReader
  #database = 0
  /** The last key that was read. */
  #key: Buffer | null = null
  /** The type of its value, until that is read too. */
  #unread: RdbType | null = null

  /** @param checksSum false for a file that was checked before */
  constructor(file: RdbFile, checksSum = true) {
    this.#file = file
    this.#source = new FileSource(file, checksSum)
    this.#reader = new RdbReader(Buffer.alloc(0), this.#source)
    this.#reader.skip(HEADER_BYTES)
  }

  get offset(): number {
    return this.#reader.offset
  }

  /** The size of a string above the limit in the value that was just read, which was left out; else 0. */
  get oversized(): number {
    return this.#reader.oversized
  }

  /** Passes the value of the last key if it was not read. @returns null at the end, which is then checked */
  next(): RdbItem | null {
    if (this.#unread !== null) this.skip()
    const reader = this.#reader
    let expiry = 0
    let hasMetadata = false
    for (;;) {
      const opcode = reader.u8()
      this.#check()
      if (opcode < KEY_METADATA) return this.#readKey(opcode, expiry, hasMetadata)
      if (opcode === END) return this.#end()
      // A time that is not positive has passed like any other.
      if (opcode === EXPIRY_MS) expiry = Math.max(1, reader.time())
      else if (opcode === EXPIRY_SECONDS) expiry = Math.max(1, (reader.u32() | 0) * 1000)
      else if (opcode === KEY_METADATA) hasMetadata = this.#skipMetadata()
      else {
        const item = this.#readOther(opcode)
        this.#check()
        if (item !== null) return item
      }
    }
  }

  /** Gives the value of the last key to `sink`, and pauses after about each 64 KiB. */
  *read(sink: ValueSink): Generator<void> {
    yield* readValue(this.#reader, this.#unread as RdbType, sink)
    const { flaw, flawOffset } = this.#reader
    if (flaw !== null && flaw !== TRUNCATED && !this.#file.isNewer) this.failValue(flaw, flawOffset)
    this.#check()
  }

  /** Passes the value of the last key. @returns the name of its type, such as `ReJSON-RL` */
  skip(): string {
    const name = skipValue(this.#reader, this.#unread as RdbType)
    this.#check()
    this.#unread = null
    return name
  }

  /** Call it after `read`, once the value is accepted. */
  finishValue(): void {
    this.#unread = null
  }

  /** Refuses an invalid value. Redis checks less, so it may hold the value, and would save it again. */
  failValue(why: string, offset = this.offset): never {
    this.#refuse(
      `${why}. Leave the key out with --skip-keys PATTERN, or write it anew at the source`,
      offset,
    )
  }

  /** Refuses the file as damaged. */
  fail(why: string, offset = this.offset): never {
    const { isNewer, header } = this.#file
    const remedy = isNewer
      ? `${header} is newer than this Slotcast knows: use a newer one`
      : "Copy the file again, or run SAVE and take the server's own file"
    this.#refuse(`${why}. ${remedy}`, offset)
  }

  #refuse(text: string, offset: number): never {
    const key = this.#key === null ? null : spellKey(this.#key)
    const place =
      key === null ? 'before the first key' : `${this.#unread ? 'in' : 'after'} the key ${key}`
    throw new Refused(`${this.#file.path}, offset ${offset}, ${place}: ${text}`)
  }

  #check(): void {
    const { flaw, flawOffset } = this.#reader
    if (flaw !== null) this.fail(flaw, flawOffset)
  }

  #readKey(number: number, expiry: Ms, hasMetadata: boolean): RdbKey {
    const type = rdbTypeInFile(this.#file.version, number)
    if (type === null) this.#failUnknown(number)
    const key = this.#string('a key')
    this.#key = key
    this.#unread = type
    return { kind: 'key', database: this.#database, key, expiry, type, hasMetadata }
  }

  #failUnknown(number: number): never {
    const offset = this.offset - 1
    // If it is a type, a key follows.
    const key = this.#reader.string()
    const name = this.#reader.flaw === null && key.length > 0 ? ` before ${spellKey(key)}` : ''
    this.fail(`the type or opcode ${number}${name} is unknown`, offset)
  }

  #readOther(opcode: number): RdbItem | null {
    const reader = this.#reader
    if (opcode === AUX) return this.#readAux()
    if (opcode === FUNCTION) return { kind: 'library', code: this.#string('a library') }
    if (opcode === MODULE_AUX) return { kind: 'module', name: skipModule(reader) }
    if (opcode === SELECT) this.#database = reader.length()
    else if (opcode === FREQUENCY) reader.u8()
    else if (opcode === IDLE) this.#skipLengths(1)
    else if (opcode === RESIZE) this.#skipLengths(2)
    else if (opcode === SLOT_INFO) this.#skipLengths(3)
    else this.#failUnknown(opcode)
    return null
  }

  #readAux(): RdbItem | null {
    const name = this.#reader.string().latin1Slice()
    // Before Redis 7, a file with a replication offset has the script cache.
    if (name === 'lua') return { kind: 'script', code: this.#string('a script') }
    const value = this.#reader.string()
    if (KEPT_AUX.test(name))
      this.aux.set(name, escapeHidden(value.subarray(0, AUX_BYTES_MAX).latin1Slice()))
    return null
  }

  #skipLengths(count: number): void {
    for (let left = count; left > 0; left -= 1) this.#reader.length()
  }

  #skipMetadata(): true {
    const reader = this.#reader
    if (this.#file.isValkey)
      this.#refuse(
        'the node was importing slots, and has only some of their keys. Save it again when the migration has ended',
        this.offset - 1,
      )
    if (this.#file.version < FIRST_VERSION_WITH_METADATA) this.#failUnknown(KEY_METADATA)
    for (let left = reader.length(); left > 0 && reader.flaw === null; left -= 1) {
      reader.skip(METADATA_CLASS_BYTES)
      skipModuleItems(reader, 'metadata')
    }
    return true
  }

  #string(what: string): Buffer {
    const reader = this.#reader
    const { offset } = reader
    reader.oversized = 0
    const bytes = reader.string()
    this.#check()
    if (reader.oversized > 0)
      this.#refuse(`${what} has ${spellBytes(reader.oversized)}, which is too long to read`, offset)
    return bytes
  }

  #end(): null {
    const { offset } = this
    if (this.#file.version >= FIRST_VERSION_WITH_CHECKSUM) {
      const computed = this.#source.sumBefore(offset)
      const stored = this.#reader.view(CHECKSUM_BYTES)
      this.#check()
      this.hasChecksum = stored.some(byte => byte !== 0)
      if (this.hasChecksum && computed?.equals(stored) === false)
        this.#refuse('the checksum is wrong, so some bytes have changed. Copy it again', offset)
    }
    this.#checkRest()
    if (this.aux.get('aof-base') === '1') this.#checkIncrements()
    return null
  }

  #checkRest(): void {
    const { offset } = this
    const rest = this.#file.bytesAt(offset, AUX_BYTES_MAX).latin1Slice()
    if (HARMLESS_REST.test(rest)) return
    const size = `${grouped(this.#file.size - offset)} bytes`
    if (/^[*#]/.test(rest))
      this.#refuse(`${size} of commands follow, as in an append-only file: ${HOW_TO_SAVE}`, offset)
    if (/^(REDIS|VALKEY)/.test(rest))
      this.#refuse('another RDB file follows. Name the files one by one', offset)
    this.fail(`${size} follow the end of the data`)
  }

  /** The base of an append-only directory lacks the writes that are in the files beside it. */
  #checkIncrements(): void {
    const { path } = this.#file
    const prefix = basename(path).replace(/\d+\.base\.rdb$/, '')
    const increments = readdirSync(dirname(path)).filter(
      name => name.startsWith(prefix) && name.endsWith('.incr.aof'),
    )
    this.isLoneBase = increments.length === 0
    const newer = increments.find(name => statSync(join(dirname(path), name)).size > 0)
    if (newer !== undefined)
      throw new Refused(`${path} lacks the newer writes that are in ${newer}: ${HOW_TO_SAVE}`)
  }
}
