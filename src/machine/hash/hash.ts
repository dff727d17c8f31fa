// A hash: fields with values. A small one is two texts (packed-fields.ts), in the order of insertion. When it outgrows
// them, it becomes a table (member-table.ts) and stays one.
//
//   first part of a snapshot := u8 0, varint length, fields, varint length, values
//                             | u8 1, first part of the table                        (member-table-cut.ts)
//
// expiring-hash.ts has the hash in which fields expire.

import type { Argv } from '../../base/argv.ts'
import type { Reader } from '../../base/bytes.ts'
import type { Ms } from '../../base/types.ts'
import type { VisitMember } from '../encoding/member-page.ts'
import { MemberTable } from '../encoding/member-table.ts'
import { MemberTableBuilder } from '../encoding/member-table-builder.ts'
import { type Builder, type Cut, flawAtEnd } from '../encoding/part.ts'
import type { Value } from '../keys/value.ts'
import type { Prng } from '../prng.ts'
import { fieldsOf, type HashSample, keep, valuesLength, valuesOf } from './alike-hashes.ts'
import {
  arePacked,
  areSound,
  countOf,
  isListpack,
  LISTPACK_MAX,
  NO_FIELDS,
  packed,
} from './packed-fields.ts'

const PACKED = 0
const TABLE = 1
/** Memory of the object and the heads of its texts. */
const HASH_BYTES = 72
/** For more lookups than this, it is faster to put packed fields into a table first. */
const SEARCHES_MAX = 256

/** Lookups of fields. After a hit, `found` (member-page.ts) is the value. */
export type FieldLookup = { get(bytes: Buffer, from: number, to: number): boolean }

/** What a read needs of a hash. */
export type HashView = Pick<
  Hash,
  'size' | 'hidden' | 'bytesOf' | 'expiryOf' | 'fieldsFor' | 'each' | 'scan' | 'choose' | 'drawer'
> & { get(bytes: Buffer, from?: number, to?: number): boolean }

/** The unpacked fields as a table with a new hash key. */
function tableOfPacked(prng: Prng): MemberTable {
  const table = new MemberTable(prng.next(), prng.next(), true)
  packed.each(table.set.bind(table))
  return table
}

/** Sets a field in `table` or, if that is null, in the unpacked fields. @returns the table by now */
function put(
  table: MemberTable | null,
  bytes: Uint8Array,
  from: number,
  to: number,
  value: Uint8Array,
  valueFrom: number,
  valueTo: number,
  prng: Prng,
): MemberTable | null {
  if (table === null && packed.set(bytes, from, to, value, valueFrom, valueTo)) return null
  const target = table ?? tableOfPacked(prng)
  target.set(bytes, from, to, value, valueFrom, valueTo)
  return target
}

/** A visitor must not use another hash, because only one is unpacked at a time. */
export class Hash implements Value {
  /** Not used with a table. */
  #fields: string | HashSample
  #values: string | MemberTable

  constructor(fields: string | HashSample = NO_FIELDS, values: string | MemberTable = '') {
    this.#fields = fields
    this.#values = values
  }

  /** A getter, because a property would take eight bytes in each hash. */
  get type(): 'hash' {
    return 'hash'
  }

  /** Number of fields. */
  get size(): number {
    return typeof this.#values === 'string' ? countOf(fieldsOf(this.#fields)) : this.#values.size
  }

  get encoding(): string {
    return typeof this.#values === 'string' && isListpack(fieldsOf(this.#fields))
      ? 'listpack'
      : 'hashtable'
  }

  /** With `keptValues`, what the constructor takes for a small hash. */
  get keptFields(): string | HashSample {
    return this.#fields
  }

  /** Null: the hash is a table. */
  get keptValues(): string | null {
    return typeof this.#values === 'string' ? this.#values : null
  }

  /** With `keptFields`, what the constructor takes for any hash. */
  get content(): string | MemberTable {
    return this.#values
  }

  /** The fields that have not expired at the given time. */
  at(_now: Ms): HashView {
    return this
  }

  /** Number of fields that a walk passes without a visit. */
  get hidden(): number {
    return 0
  }

  /** Unix ms at which the field in bytes [from, to) expires; 0: never, or there is no such field. */
  expiryOf(_bytes: Buffer, _from?: number, _to?: number): Ms {
    return 0
  }

  /** Bytes that a lookup has to unpack. */
  get packedBytes(): number {
    if (typeof this.#values !== 'string') return 0
    return fieldsOf(this.#fields).length + valuesLength(this.#fields, this.#values)
  }

  /** Approximate bytes of `count` fields with their values. */
  bytesOf(count: number): number {
    const values = this.#values
    if (typeof values !== 'string') return values.bytesOf(count)
    return (this.packedBytes * count) / this.size
  }

  // With methods named `#open` and `#close`, V8 would add eight bytes to each hash.

  /** The table; null: the hash is small, and `packed` has it now. */
  private open(): MemberTable | null {
    const values = this.#values
    if (typeof values !== 'string') return values
    packed.unpack(fieldsOf(this.#fields), valuesOf(this.#fields, values))
    return null
  }

  /** Ends a change of what `open` gave. Only a change of fields looks for what other hashes have in common. */
  private close(table: MemberTable | null): void {
    if (table !== null) {
      this.#fields = NO_FIELDS
      this.#values = table
      return
    }
    const old = fieldsOf(this.#fields)
    const fields = packed.packFields()
    const values = packed.packValues()
    const kept = fields === old ? { fields: old, values } : keep(fields, values)
    this.#fields = kept.fields
    this.#values = kept.values
  }

  /** Whether the field in bytes [from, to) exists. Then `found` (member-page.ts) is its value. */
  get(bytes: Uint8Array, from = 0, to: number = bytes.length): boolean {
    return (this.open() ?? packed).get(bytes, from, to)
  }

  /** The fastest way to look up `count` fields as they are now. @param prng source of a hash key */
  fieldsFor(count: number, prng: Prng): FieldLookup {
    return count <= SEARCHES_MAX ? this : (this.open() ?? tableOfPacked(prng))
  }

  /**
   * Sets the field in bytes [from, to) to the bytes [valueFrom, valueTo) of `value`.
   *
   * @param prng source of the hash key, if the hash becomes a table
   * @returns whether the field is new
   */
  set(
    bytes: Uint8Array,
    from: number,
    to: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
    prng: Prng,
  ): boolean {
    const { size } = this
    this.close(put(this.open(), bytes, from, to, value, valueFrom, valueTo, prng))
    return this.size > size
  }

  /** Sets the fields and values that are the words [first, end). @returns how many fields are new */
  setAll(argv: Argv, first: number, prng: Prng, end: number = argv.count): number {
    const { size } = this
    let table = this.open()
    // As in Redis since 7.2, repeated fields count here. So the time for searching is bounded.
    if (end - first > LISTPACK_MAX * 2) table ??= tableOfPacked(prng)
    const { buffer } = argv
    for (let i = first; i < end; i += 2) {
      const valueFrom = argv.from(i + 1)
      table = put(table, buffer, argv.from(i), argv.to(i), buffer, valueFrom, argv.to(i + 1), prng)
    }
    this.close(table)
    return this.size - size
  }

  /** Removes the fields that are the words from `first` on. @returns how many existed */
  removeAll(argv: Argv, first: number, prng: Prng): number {
    const index = this.fieldsFor(argv.count - first, prng)
    const table = this.open()
    const { buffer } = argv
    let removed = 0
    for (let i = first; i < argv.count; i += 1) {
      const isCopy = table === null && index instanceof MemberTable
      if (isCopy && !index.remove(buffer, argv.from(i), argv.to(i))) continue
      if ((table ?? packed).remove(buffer, argv.from(i), argv.to(i))) removed += 1
    }
    if (removed > 0) this.close(table)
    return removed
  }

  /** Removes `fields`, which must exist and differ. */
  removeFields(fields: readonly Buffer[]): void {
    const table = this.open()
    for (const field of fields) (table ?? packed).remove(field, 0, field.length)
    this.close(table)
  }

  each(visit: VisitMember): void {
    const fields = this.open() ?? packed
    fields.each(visit)
  }

  /** As `MemberTable.scan`. A packed hash is visited as a whole, whatever the cursor. */
  scan(cursor: number, count: number, visit: VisitMember): number {
    if (typeof this.#values !== 'string') return this.#values.scan(cursor, count, visit)
    this.each(visit)
    return 0
  }

  /** Visits `count` different random fields. The hash must have more. */
  choose(count: number, prng: Prng, visit: VisitMember): void {
    const table = this.open()
    if (table !== null) {
      table.choose(count, prng, visit)
      return
    }
    const visitNth = packed.byIndex(visit)
    // Selection sampling, as in a table.
    for (let i = 0, left = count; left > 0; i += 1) {
      if (prng.below(this.size - i) >= left) continue
      visitNth(i)
      left -= 1
    }
  }

  /** A function that visits one random field with each call. Valid until any hash is used otherwise. */
  drawer(count: number, prng: Prng, visit: VisitMember): () => void {
    const table = this.open()
    if (table !== null) return table.drawer(count, prng, visit)
    const visitNth = packed.byIndex(visit)
    return () => visitNth(prng.below(this.size))
  }

  /** Counts what is shared with other hashes, too, so that all replicas agree. */
  memoryBytes(): number {
    const values = this.#values
    if (typeof values !== 'string') return HASH_BYTES + values.memoryBytes()
    return HASH_BYTES + this.packedBytes
  }

  copy(): Hash {
    const values = this.#values
    if (typeof values !== 'string') return new Hash(NO_FIELDS, values.copy())
    return new Hash(this.#fields, Buffer.from(values, 'latin1').latin1Slice())
  }

  /** See value.ts. */
  fork(): Hash {
    const values = this.#values
    return new Hash(this.#fields, typeof values === 'string' ? values : values.fork())
  }

  cut(): Cut {
    const fields = this.#fields
    const values = this.#values
    if (typeof values === 'string')
      return {
        write(writer) {
          writer.u8(PACKED)
          writer.latin1(fieldsOf(fields))
          writer.latin1(valuesOf(fields, values))
          return true
        },
      }
    const cut = values.cut(0)
    let isFirst = true
    return {
      write(writer, bytesMax) {
        if (isFirst) writer.u8(TABLE)
        isFirst = false
        return cut.write(writer, bytesMax)
      },
    }
  }
}

/** Restores a hash from the parts of its cut. */
export class HashBuilder implements Builder<Hash> {
  #made: Hash | MemberTableBuilder | null = null
  readonly #isWary: boolean

  constructor(isWary = false) {
    this.#isWary = isWary
  }

  read(reader: Reader): string | null {
    if (this.#made instanceof Hash) return 'a packed hash has one part'
    return this.#made === null ? this.readFirst(reader.u8(), reader) : this.#made.read(reader)
  }

  /** Reads the first part after its first byte, which is `form`. */
  readFirst(form: number, reader: Reader): string | null {
    if (form === PACKED) return this.#readPacked(reader)
    if (form !== TABLE) return `a hash of form ${form} is unknown`
    this.#made = new MemberTableBuilder(true, this.#isWary)
    return this.#made.read(reader)
  }

  #readPacked(reader: Reader): string | null {
    const fields = reader.latin1()
    const values = reader.latin1()
    if (!arePacked(fields, values)) return 'a hash has as many fields and values as it says'
    if (this.#isWary && !areSound(fields, values))
      return 'a packed hash has distinct fields, and is within its limits'
    const kept = keep(fields, values)
    this.#made = new Hash(kept.fields, kept.values)
    return flawAtEnd(reader)
  }

  finish(): Hash | string {
    if (!(this.#made instanceof MemberTableBuilder)) return this.#made ?? 'a hash has a part'
    const table = this.#made.finish()
    return typeof table === 'string' ? table : new Hash(NO_FIELDS, table)
  }
}
