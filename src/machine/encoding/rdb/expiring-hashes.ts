// Hashes with expiring fields in Redis' dump format.
//
//   type 24 := u64 earliest expiry, count, ( length, field, value ) x count       (0, or 1 + ms after the earliest)
//   type 25 := u64 earliest expiry, listpack of ( field, value, expiry or 0 )
//
// The first number is little-endian. Expiries are Unix ms.

import type { Ms } from '../../../base/types.ts'
import { ExpiringHash, FIELD_EXPIRY_MAX } from '../../hash/expiring-hash.ts'
import { Hash, type HashView } from '../../hash/hash.ts'
import type { Prng } from '../../prng.ts'
import { readListpack, type TakeWord } from './packs.ts'
import { type PayloadReader, PayloadWriter } from './payload.ts'

export const EXPIRING_TABLE_TYPE = 24
export const EXPIRING_PACK_TYPE = 25
/** That of Redis 7.4, the first with these types. */
const VERSION_WRITTEN = 12
const TWO_32 = 2 ** 32
const EXPIRY_TEXT = /^(0|[1-9]\d{0,13})$/
const EXPIRY_DIGITS_MAX = 14

function readTime(reader: PayloadReader): Ms {
  return reader.u32() + reader.u32() * TWO_32
}

/** Gives the field, value and expiry of each field to `take`. */
export function expiringTable(reader: PayloadReader, take: TakeWord): void {
  const earliest = readTime(reader)
  reader.repeat(() => {
    const after = reader.length()
    reader.word(take)
    reader.word(take)
    const expiry = Buffer.from(String(after === 0 ? 0 : earliest + after - 1))
    if (!take(expiry, 0, expiry.length)) reader.refuse()
  })
}

/** The same. */
export function expiringPack(reader: PayloadReader, take: TakeWord): void {
  readTime(reader)
  reader.pack(readListpack, take)
}

/** Builds a hash from such words. `finish` returns null if they are no whole hash. */
export function makeExpiringHash(prng: Prng): { take: TakeWord; finish(): Hash | null } {
  const hash = new ExpiringHash(new Hash())
  let field: Buffer = Buffer.alloc(0)
  let count = 0
  const take: TakeWord = (bytes, from, to) => {
    count += 1
    if (count % 3 === 1) {
      field = bytes.subarray(from, to)
      return true
    }
    if (count % 3 === 2) return hash.set(field, 0, field.length, bytes, from, to, prng)
    const text = to - from > EXPIRY_DIGITS_MAX ? '' : bytes.latin1Slice(from, to)
    if (!EXPIRY_TEXT.test(text) || Number(text) > FIELD_EXPIRY_MAX) return false
    if (text !== '0') hash.setExpiry(field, Number(text), prng)
    return true
  }
  const finish = (): Hash | null => {
    if (count === 0 || count % 3 !== 0) return null
    return hash.expiring > 0 ? hash : hash.plain()
  }
  return { take, finish }
}

/** The earliest expiry of the fields; Infinity: none has one. */
export function earliestExpiry(hash: HashView): Ms {
  let earliest = Number.POSITIVE_INFINITY
  hash.each((bytes, from, to) => {
    earliest = Math.min(earliest, hash.expiryOf(bytes, from, to) || earliest)
  })
  return earliest
}

/** `hash` as a payload, or null if that has more than `bytesMax` bytes. */
export function payloadWithExpiries(hash: HashView, earliest: Ms, bytesMax: number): Buffer | null {
  const writer = new PayloadWriter(EXPIRING_TABLE_TYPE)
  writer.u32(earliest % TWO_32)
  writer.u32(Math.floor(earliest / TWO_32))
  writer.count(hash.size)
  hash.each((bytes, from, to, value, valueFrom, valueTo) => {
    const expiry = hash.expiryOf(bytes, from, to)
    writer.count(expiry === 0 ? 0 : expiry - earliest + 1)
    writer.word(bytes, from, to)
    writer.word(value, valueFrom, valueTo)
  })
  return writer.finish(bytesMax, VERSION_WRITTEN)
}
