// A hash in which some fields expire. A sorted set has these fields, with their expiries in Unix ms as scores.
//
//   part of a snapshot := u8 2, part of the hash (hash.ts)
//                       | u8 3, part of the sorted set (sorted-set-cut.ts)            (after all of the hash)
//
// An expired field stays until an entry removes it, so the methods of `Hash` still see it. Readers use `at`. Once no
// field has an expiry, the key gets a plain hash again (`KeyStore.noteFields`).

import type { Argv } from '../../base/argv.ts'
import type { Reader } from '../../base/bytes.ts'
import type { Ms } from '../../base/types.ts'
import type { Builder, Cut } from '../encoding/part.ts'
import type { Prng } from '../prng.ts'
import { SortedSet } from '../zset/sorted-set.ts'
import { SortedSetBuilder } from '../zset/sorted-set-builder.ts'
import { Hash, HashBuilder, type HashView } from './hash.ts'
import { LivingFields } from './living-fields.ts'

/** The latest expiry of a field, as in Redis: in the year 4199. */
export const FIELD_EXPIRY_MAX: Ms = 2 ** 46 - 1

const FIELDS_PART = 2
const EXPIRIES_PART = 3
const NEVER = Number.POSITIVE_INFINITY

export class ExpiringHash extends Hash {
  readonly #expiries: SortedSet
  /** The first of `#expiries`, which each lookup asks for; null: not known. */
  #next: Ms | null = null

  /** Takes over the fields of `hash`, which must not be used any more. */
  constructor(hash: Hash, expiries = new SortedSet()) {
    super(hash.keptFields, hash.content)
    this.#expiries = expiries
  }

  /** The opposite of the constructor. */
  plain(): Hash {
    return new Hash(this.keptFields, this.content)
  }

  override get encoding(): string {
    return super.encoding === 'listpack' ? 'listpackex' : super.encoding
  }

  /** A page of keys has no form for expiries, so this hash is never packed into one. */
  override get keptValues(): null {
    return null
  }

  /** Number of fields with an expiry. */
  get expiring(): number {
    return this.#expiries.size
  }

  /** The earliest expiry; Infinity: there is none. */
  get nextExpiry(): Ms {
    if (this.#next !== null) return this.#next
    let next = NEVER
    if (this.expiring > 0)
      this.#expiries.visit(0, 1, false, (_bytes, _from, _to, expiry) => {
        next = expiry
      })
    this.#next = next
    return next
  }

  /** The earliest expiry after `now`; Infinity: there is none. */
  expiryAfter(now: Ms): Ms {
    const expired = this.countExpired(now)
    let next = NEVER
    if (expired < this.expiring)
      this.#expiries.visit(expired, 1, false, (_bytes, _from, _to, expiry) => {
        next = expiry
      })
    return next
  }

  /** Number of fields that have expired at `now`. */
  countExpired(now: Ms): number {
    return this.nextExpiry > now ? 0 : this.#expiries.countBelow(now, true)
  }

  /** Whether no field is left at `now`. */
  isOverAt(now: Ms): boolean {
    return this.nextExpiry <= now && this.countExpired(now) === this.size
  }

  override at(now: Ms): HashView {
    return this.nextExpiry > now ? this : new LivingFields(this, now)
  }

  override expiryOf(bytes: Buffer, from = 0, to: number = bytes.length): Ms {
    return this.#expiries.score(bytes, from, to) || 0
  }

  /** Whether the field in bytes [from, to) is here and has expired. */
  hasExpired(now: Ms, bytes: Buffer, from = 0, to: number = bytes.length): boolean {
    return this.#expiries.score(bytes, from, to) <= now
  }

  /** @param field must exist @param expiry above 0 @param prng source of a hash key */
  setExpiry(field: Buffer, expiry: Ms, prng: Prng): void {
    const old = this.expiryOf(field)
    if (old === 0) this.#expiries.add(field, 0, field.length, expiry, prng)
    else if (old !== expiry) this.#expiries.move(field, 0, field.length, old, expiry)
    this.#next = null
  }

  /** @returns false: the field had no expiry */
  persist(bytes: Buffer, from = 0, to: number = bytes.length): boolean {
    this.#next = null
    return this.#expiries.remove(bytes, from, to)
  }

  override removeAll(argv: Argv, first: number, prng: Prng): number {
    for (let i = first; i < argv.count; i += 1) this.persist(argv.buffer, argv.from(i), argv.to(i))
    return super.removeAll(argv, first, prng)
  }

  override removeFields(fields: readonly Buffer[]): void {
    for (const field of fields) this.persist(field)
    super.removeFields(fields)
  }

  /** Removes at most `most` fields that have expired at `now`, the earliest first. */
  removeExpired(now: Ms, most: number): void {
    const count = Math.min(this.countExpired(now), most)
    if (count === 0) return
    const fields: Buffer[] = []
    this.#expiries.visit(0, count, false, (bytes, from, to) => {
      fields.push(Buffer.from(bytes.subarray(from, to)))
    })
    this.#expiries.removeRange(0, count)
    this.#next = null
    super.removeFields(fields)
  }

  override memoryBytes(): number {
    return super.memoryBytes() + this.#expiries.memoryBytes()
  }

  override copy(): ExpiringHash {
    return new ExpiringHash(super.copy(), this.#expiries.copy())
  }

  override fork(): ExpiringHash {
    return new ExpiringHash(super.fork(), this.#expiries.fork())
  }

  override cut(): Cut {
    const fields = super.cut()
    const expiries = this.#expiries.cut()
    let hasFields = true
    return {
      write(writer, bytesMax) {
        writer.u8(hasFields ? FIELDS_PART : EXPIRIES_PART)
        if (!hasFields) return expiries.write(writer, bytesMax)
        hasFields = !fields.write(writer, bytesMax)
        return false
      },
    }
  }
}

/** Restores a hash of either kind from the parts of its cut. */
export class AnyHashBuilder implements Builder<Hash> {
  readonly #fields: HashBuilder
  readonly #isWary: boolean
  /** The result of `#fields`, from the first part of the expiries on. */
  #hash: Hash | string | null = null
  /** Null: the hash is plain. */
  #expiries: SortedSetBuilder | null = null
  #isBegun = false

  constructor(isWary = false) {
    this.#fields = new HashBuilder(isWary)
    this.#isWary = isWary
  }

  read(reader: Reader): string | null {
    if (this.#isBegun && this.#expiries === null) return this.#fields.read(reader)
    const form = reader.u8()
    if (!this.#isBegun) {
      this.#isBegun = true
      if (form !== FIELDS_PART) return this.#fields.readFirst(form, reader)
    }
    this.#expiries ??= new SortedSetBuilder(this.#isWary, this.#flawOfExpiry.bind(this))
    if (form === FIELDS_PART && this.#hash === null) return this.#fields.read(reader)
    if (form !== EXPIRIES_PART) return `part ${form} of a hash is unknown`
    this.#hash ??= this.#fields.finish()
    return typeof this.#hash === 'string' ? this.#hash : this.#expiries.read(reader)
  }

  #flawOfExpiry(bytes: Buffer, from: number, to: number, expiry: number): string | null {
    const isTime = Number.isInteger(expiry) && expiry > 0 && expiry <= FIELD_EXPIRY_MAX
    return isTime && (this.#hash as Hash).get(bytes, from, to)
      ? null
      : 'an expiry is a time, and has its field'
  }

  finish(): Hash | string {
    const hash = this.#hash ?? this.#fields.finish()
    if (typeof hash === 'string' || this.#expiries === null) return hash
    const expiries = this.#expiries.finish()
    if (typeof expiries === 'string') return expiries
    if (expiries.size === 0) return 'an expiring hash has an expiry'
    if (expiries.size > hash.size) return 'a hash has no more expiries than fields'
    return new ExpiringHash(hash, expiries)
  }
}
