// Log entries as nodes send them to the backup agent, and as a store keeps them. The bytes never change.
//
//   entry := u64 term, u8 kind, u32 length, data          (little-endian)

import type { Index } from '../../base/types.ts'
import type { Entry } from '../../raft/message.ts'

export const ENTRY_HEAD_BYTES = 13

export function entryHead({ term, kind, data }: Entry): Buffer {
  const head = Buffer.allocUnsafe(ENTRY_HEAD_BYTES)
  head.writeBigUInt64LE(BigInt(term))
  head[8] = kind === 'normal' ? 0 : 1
  head.writeUInt32LE(data.length, 9)
  return head
}

/** Where the entry that begins at `at` ends, which may be beyond `bytes`. */
export function entryEnd(bytes: Buffer, at: number): number {
  return at + ENTRY_HEAD_BYTES + bytes.readUInt32LE(at + 9)
}

export type LoggedEntry = {
  readonly index: Index
  readonly term: number
  /** Null: it has no commands. */
  readonly payload: Buffer | null
}

/** @param first the index of the first entry */
export function* entriesIn(bytes: Buffer, first: Index): Generator<LoggedEntry> {
  for (let at = 0, index = first; at < bytes.length; at = entryEnd(bytes, at), index += 1) {
    const data = bytes.subarray(at + ENTRY_HEAD_BYTES, entryEnd(bytes, at))
    const payload = bytes[at + 8] === 0 && data.length > 0 ? data : null
    yield { index, term: Number(bytes.readBigUInt64LE(at)), payload }
  }
}
