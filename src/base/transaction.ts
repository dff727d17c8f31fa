// A transaction in a log entry. The batch counts it as one command; the machine executes each of its commands.
//
//   '&' | u8 version | u16 watches | u32 commands | u32 bytes of what follows   (little-endian)
//   watches  x ( u8 database * 2 + whether the key existed | f64 index | u32 length | key )
//   commands x command in wire format, after the mark of its database if that is not 0
//
// A watch holds the state of a key after entry `index`. Every replica checks whether the key has changed
// since when it applies the transaction. In a payload a transaction takes the place of a command, after
// the mark of a producer session if it has one.

import { assert } from './assert.ts'
import { bareKey, databaseOf, qualifiedKey } from './database.ts'
import type { Index } from './types.ts'

/** First byte of a transaction. */
export const TRANSACTION_MARK = 0x26
const VERSION = 1
const HEAD_BYTES = 12
/** Size of one watch without its key. */
export const WATCH_FIXED_BYTES = 13

/** State of a watched key, as the session saw it. */
export type Watched = {
  /** As latin1, qualified (database.ts). */
  readonly key: string
  /** The last entry that was applied at that time. */
  readonly index: Index
  readonly existed: boolean
}

export function writeTransaction(
  watches: readonly Watched[],
  count: number,
  commands: Uint8Array,
): Buffer {
  let watchBytes = 0
  for (const { key } of watches) watchBytes += WATCH_FIXED_BYTES + bareKey(key).length
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + watchBytes + commands.length)
  bytes[0] = TRANSACTION_MARK
  bytes[1] = VERSION
  bytes.writeUInt16LE(watches.length, 2)
  bytes.writeUInt32LE(count, 4)
  bytes.writeUInt32LE(watchBytes + commands.length, 8)
  let at = HEAD_BYTES
  for (const { key: qualified, index, existed } of watches) {
    const key = bareKey(qualified)
    bytes[at] = databaseOf(qualified) * 2 + (existed ? 1 : 0)
    bytes.writeDoubleLE(index, at + 1)
    bytes.writeUInt32LE(key.length, at + 9)
    bytes.write(key, at + WATCH_FIXED_BYTES, 'latin1')
    at += WATCH_FIXED_BYTES + key.length
  }
  bytes.set(commands, at)
  return bytes
}

export type TransactionHead = {
  readonly watches: readonly Watched[]
  readonly count: number
  /** Position of the first command. */
  readonly start: number
  /** Position after the last command. */
  readonly end: number
}

/** Reads a transaction up to its first command. */
export function readTransaction(payload: Buffer, from: number): TransactionHead {
  assert(payload[from + 1] === VERSION, () => `transaction version ${payload[from + 1]} is unknown`)
  const end = from + HEAD_BYTES + payload.readUInt32LE(from + 8)
  assert(end <= payload.length, 'a transaction is whole')
  const watches: Watched[] = []
  let at = from + HEAD_BYTES
  for (let left = payload.readUInt16LE(from + 2); left > 0; left -= 1) {
    const keyAt = at + WATCH_FIXED_BYTES
    const keyEnd = keyAt + payload.readUInt32LE(at + 9)
    const flags = payload[at] as number
    watches.push({
      key: qualifiedKey(flags >> 1, payload.latin1Slice(keyAt, keyEnd)),
      index: payload.readDoubleLE(at + 1),
      existed: (flags & 1) === 1,
    })
    at = keyEnd
  }
  return { watches, count: payload.readUInt32LE(from + 4), start: at, end }
}
