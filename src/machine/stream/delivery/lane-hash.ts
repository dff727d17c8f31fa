// The hash by which a group compares ordering keys (lanes.ts).
//
// It has two words. Below OWN_KEYS_LEVEL only the first was stored, so a lane of that time is *narrow*: its second
// word is 0, and it takes every entry with its first word until it is empty. That keeps the order of its keys.

import { furtherBits, halfSip, halfSipOfText } from '../../encoding/half-sip.ts'
import { type EntryFields, findValue } from './notes.ts'

export type Lane = { readonly hash: number; readonly rest: number }
export type LaneSecret = readonly [number, number]

/** The second word of a narrow lane. */
export const NARROW = 0

/** Tests keep fewer bits of the first word, for all replicas alike, so that keys share it. */
export const laneLimits = { hashMask: 0xffff_ffff }

function wideLane(hash: number, rest: number): Lane {
  return { hash: (hash & laneLimits.hashMask) >>> 0, rest: rest >>> 0 || 1 }
}

/** An ordering key belongs to its tenant. @returns null: the entry has no such field, and so no order */
export function hashOfKey(
  secret: LaneSecret,
  entry: EntryFields,
  orderBy: string,
  tenant: string,
): Lane | null {
  const at = findValue(entry, orderBy)
  if (at < 0) return null
  const { bytes, bounds } = entry
  const order = halfSip(secret[0], secret[1], bytes, bounds[at] as number, bounds[at + 1] as number)
  const rest = furtherBits
  if (tenant === '') return wideLane(order, rest)
  // The XOR of both hashes would be 0 for every tenant whose ordering key is its name.
  const hash = halfSipOfText(secret[0] ^ order, secret[1], tenant)
  return wideLane(hash, rest ^ furtherBits)
}
