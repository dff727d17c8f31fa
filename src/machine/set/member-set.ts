// A set: a table of members without values, and the encoding that Redis would report for it.

import type { Reader } from '../../base/bytes.ts'
import { MemberTable } from '../encoding/member-table.ts'
import { MemberTableBuilder } from '../encoding/member-table-builder.ts'
import type { Builder, Cut } from '../encoding/part.ts'
import { integerOf } from '../integers.ts'
import type { Value } from '../keys/value.ts'

/** The encoding that Redis would use. As in Redis, it only changes to the right. */
const ENCODINGS = ['intset', 'listpack', 'hashtable'] as const
const INTSET = 0
const LISTPACK = 1
const HASHTABLE = 2
/** Redis' set-max-intset-entries, set-max-listpack-entries and set-max-listpack-value. */
const INTSET_MAX = 512
const LISTPACK_MAX = 128
const LISTPACK_BYTES_MAX = 64

/** Whether the bytes are a 64-bit integer in normal form. */
function isInteger(bytes: Buffer, from: number, to: number): boolean {
  const length = to - from
  if (length === 0 || length > 20) return false
  const first = bytes[from] as number
  if (first !== 0x2d && (first < 0x30 || first > 0x39)) return false
  return integerOf(bytes.latin1Slice(from, to)) !== null
}

export class MemberSet extends MemberTable implements Value {
  readonly type = 'set'
  #encoding: number

  /** An empty set. The hash key must be random, so that clients cannot predict hashes. */
  constructor(key0: number, key1: number, encoding = INTSET) {
    super(key0, key1, false)
    this.#encoding = encoding
  }

  get encoding(): string {
    return ENCODINGS[this.#encoding] as string
  }

  /** Whether Redis would return the whole set for any SSCAN. */
  get isSmall(): boolean {
    return this.#encoding !== HASHTABLE
  }

  /** Adds the member in bytes [from, to). @returns false: it exists already */
  add(bytes: Buffer, from: number, to: number): boolean {
    if (!this.set(bytes, from, to, bytes, 0, 0)) return false
    if (this.#encoding !== HASHTABLE) this.#convert(bytes, from, to)
    return true
  }

  #convert(bytes: Buffer, from: number, to: number): void {
    if (this.#encoding === INTSET && !isInteger(bytes, from, to)) this.#encoding = LISTPACK
    const isTooLarge =
      this.#encoding === INTSET
        ? this.size > INTSET_MAX
        : this.size > LISTPACK_MAX || to - from > LISTPACK_BYTES_MAX
    if (isTooLarge) this.#encoding = HASHTABLE
  }

  override copy(): MemberSet {
    return this.copyTo((key0, key1) => new MemberSet(key0, key1, this.#encoding))
  }

  override fork(): MemberSet {
    return this.forkTo((key0, key1) => new MemberSet(key0, key1, this.#encoding))
  }

  override cut(): Cut {
    return super.cut(this.#encoding)
  }
}

/** Restores a set from the parts of its cut. */
export class MemberSetBuilder implements Builder<MemberSet> {
  readonly #table: MemberTableBuilder

  constructor(isWary = false) {
    this.#table = new MemberTableBuilder(false, isWary)
  }

  read(reader: Reader): string | null {
    return this.#table.read(reader)
  }

  finish(): MemberSet | string {
    const { tag } = this.#table
    if (tag > HASHTABLE) return `a set of encoding ${tag} is unknown`
    return this.#table.finishAs((key0, key1) => new MemberSet(key0, key1, tag))
  }
}
