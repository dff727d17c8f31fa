import type { Ms } from '../../../base/types.ts'
import type { HashView } from '../../hash/hash.ts'
import { PayloadWriter } from './payload.ts'

const EXPIRING_TABLE_TYPE = 24
const VERSION_WRITTEN = 12
const TWO_32 = 2 ** 32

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
