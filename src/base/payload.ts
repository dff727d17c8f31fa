// The payload of a Raft entry: a header, and the commands that one turn gathered for one shard.
//
//   level 1:       u8 level | u24 KiB of replies | u32 count | f64 now                (little-endian, 16 bytes)
//   from level 2:  u8 level | u24 KiB of replies | u24 count | u24 stamp | u48 now
//   from level 7:  the upper seven bits of `count` are the entry's grant of memory (grant.ts)
//   count x command
//
// `level` is that of the cluster when the entry was sealed. `stamp` names the ownership of slots for which the leader
// routed the commands (slot-ownership.ts), 0: none.
//
// `now` is the cluster's time in Unix ms (replica/cluster-clock.ts). The state machine has no other clock.
//
// `KiB of replies` limits the reply of a command that removes data, 0: the machine's default. The node
// disconnects a client whose reply is too large, and then the removed data would be lost. At level 1, 0 marks
// an entry of the first release (machine/first-release.ts).
//
// A command is in its wire form (multibulk.ts), so that a client's bytes need not be converted. A command of a
// producer session comes after the session (semantics.md 6):
//
//   '=' | u8 length of the producer id | producer id | u32 epoch | u64 sequence | command
//
// A transaction counts as one command (transaction.ts).
//
// A command that has waited and runs again comes after `~`. It keeps waiting where a first run would fail
// because of a key of another type.
//
// From level 5 on, the mark of a database (database.ts) may stand last, directly before the wire form.
//
// The meta shard uses the same header with its own commands.

import { isTextAt } from './ascii.ts'
import { assert } from './assert.ts'
import { type Grant, grantCode, grantOf, UNBOUNDED } from './grant.ts'
import { FIRST_LEVEL, LEVELS, UNDO_LEVEL } from './level.ts'
import type { Ms } from './types.ts'

export const PAYLOAD_HEADER_BYTES = 16
/** First byte of a command that belongs to a producer session. */
export const PRODUCER_MARK = 0x3d
/** First byte of a command that has waited and runs again. */
export const AGAIN_MARK = 0x7e

const KiB = 1024
const U24_MAX = 0xff_ffff
const U48_MAX = 0xffff_ffff_ffff
const COUNT_BITS = 17
const COUNT_MAX = 2 ** COUNT_BITS - 1
export const STAMP_MAX = U24_MAX

/** Writes the header into the first PAYLOAD_HEADER_BYTES of `target`. Level 1 has no stamp. */
export function writePayloadHeader(
  target: Buffer,
  now: Ms,
  count: number,
  replyBytes = 0,
  level = FIRST_LEVEL,
  stamp = 0,
  grant = UNBOUNDED,
): void {
  target[0] = level
  target.writeUIntLE(Math.min(Math.ceil(replyBytes / KiB), U24_MAX), 1, 3)
  if (level === FIRST_LEVEL) {
    target.writeUInt32LE(count, 4)
    target.writeDoubleLE(now, 8)
    return
  }
  assert(level < UNDO_LEVEL || count <= COUNT_MAX, 'the number of commands leaves room for a grant')
  target.writeUIntLE(level < UNDO_LEVEL ? count : count | (grantCode(grant) << COUNT_BITS), 4, 3)
  target.writeUIntLE(stamp, 7, 3)
  target.writeUIntLE(Math.min(Math.max(0, Math.floor(now)), U48_MAX), 10, 6)
}

/** Changes the time and the number of commands of a payload that is not proposed yet. */
export function rewritePayloadHeader(payload: Buffer, now: Ms, count: number): void {
  const [level, stamp] = [payloadLevel(payload), payloadStamp(payload)]
  writePayloadHeader(
    payload,
    now,
    count,
    payloadReplyBytes(payload),
    level,
    stamp,
    payloadGrant(payload),
  )
}

/** The level of `payload`; refuses one that this build does not know. */
export function payloadLevel(payload: Buffer): number {
  const level = payload[0] as number
  assert(level >= FIRST_LEVEL && level <= LEVELS.max, () => `payload version ${level} is unknown`)
  return level
}

/** Number of commands in `payload`; refuses a level that this build does not know. */
export function payloadCount(payload: Buffer): number {
  const level = payloadLevel(payload)
  const count = payload.readUIntLE(4, level === FIRST_LEVEL ? 4 : 3)
  return level < UNDO_LEVEL ? count : count & COUNT_MAX
}

/** The memory that delivery may take in `payload`. */
export function payloadGrant(payload: Buffer): Grant {
  if (payloadLevel(payload) < UNDO_LEVEL) return UNBOUNDED
  return grantOf(payload.readUIntLE(4, 3) >> COUNT_BITS)
}

/** The ownership stamp of `payload`; 0: none. */
export function payloadStamp(payload: Buffer): number {
  return payload[0] === FIRST_LEVEL ? 0 : payload.readUIntLE(7, 3)
}

/** Most bytes of the reply to a command that removes data; 0: the machine's default. */
export function payloadReplyBytes(payload: Buffer): number {
  return payload.readUIntLE(1, 3) * KiB
}

/** The cluster's time when the leader sealed `payload`. */
export function payloadNow(payload: Buffer): Ms {
  return payload[0] === FIRST_LEVEL ? payload.readDoubleLE(8) : payload.readUIntLE(10, 6)
}

/** Where a command's producer session stands, and what it says. One object, filled again by each call. */
export type PayloadMark = {
  /** The producer's id, one character a byte. */
  id: string
  epoch: number
  /** -1: beyond 2^53 - 1, which no producer of ours sends. */
  sequence: number
  /** Where the command begins. */
  end: number
}

const mark: PayloadMark = { id: '', epoch: 0, sequence: 0, end: 0 }
const EPOCH_BYTES = 4
const SEQUENCE_BYTES = 8
const TWO_32 = 0x1_0000_0000
const HIGH_MAX = 0x1f_ffff

/** Reads the producer session whose mark stands at `from`. What it returns is valid until the next call. */
export function readProducerMark(payload: Buffer, from: number): PayloadMark {
  const idFrom = from + 2
  const idTo = idFrom + (payload[from + 1] as number)
  const sequenceAt = idTo + EPOCH_BYTES
  assert(sequenceAt + SEQUENCE_BYTES <= payload.length, 'a producer session is whole')
  const low = payload.readUInt32LE(sequenceAt)
  const high = payload.readUInt32LE(sequenceAt + 4)
  // Most commands of an entry have the same producer, and a new text would have to be hashed again.
  if (!isTextAt(mark.id, payload, idFrom, idTo)) mark.id = payload.latin1Slice(idFrom, idTo)
  mark.epoch = payload.readUInt32LE(idTo)
  mark.sequence = high > HIGH_MAX ? -1 : high * TWO_32 + low
  mark.end = sequenceAt + SEQUENCE_BYTES
  return mark
}
