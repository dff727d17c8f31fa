// The frames of a load's PUT (docs/internals/load.md), in the envelope of encoding/frames.ts. No frame spans two PUTs.
//
//   KEY      u8 database, u8 kind (KEY_KINDS), u8 what to do if it exists (IF_EXISTS), varint expiry or 0, key
//   WORDS    ( varint length, bytes ) x n      words of the open key (encoding/rdb/makers.ts)
//   PART     a part of the open key, as in a snapshot: for the kind `stream`, and the stored ones
//   PIECE    the next bytes of a part that is too large for one PUT. A PART has its last ones
//   KEY_END  u8 1: the key appears; 0: it is dropped
//   WRITE    a command as in the log           (base/database.ts)
//   CLEAR    u8 database or ALL_DATABASES, ranges; without ranges all slots
//   SCRIPT   SHA-1 as 40 digits, text
//   OFFSET   source, replication id, varint offset, varint database; an empty id forgets the source
//   SERVE    u8 1: clients may read; 0: they may not

import type { Reader, Writer } from '../../base/bytes.ts'
import { WORDS_KINDS } from '../encoding/rdb/makers.ts'
import { VALUE_TYPES, type ValueType } from '../keys/value.ts'

export const FRAME = {
  KEY: 1,
  WORDS: 2,
  PART: 3,
  KEY_END: 4,
  WRITE: 5,
  CLEAR: 6,
  SCRIPT: 7,
  OFFSET: 8,
  SERVE: 9,
  PIECE: 10,
} as const

export const FRAME_HEAD_BYTES = 5

const STORED_KINDS = VALUE_TYPES.map(type => `stored ${type}` as const)

/** By their numbers in the log. */
export const KEY_KINDS = ['stream', ...WORDS_KINDS, ...STORED_KINDS] as const
export type KeyKind = (typeof KEY_KINDS)[number]

/** The type of a kind that comes in PARTs; undefined: it comes in WORDS. */
export function typeOfParts(kind: KeyKind): ValueType | undefined {
  return kind === 'stream' ? kind : VALUE_TYPES[(STORED_KINDS as readonly KeyKind[]).indexOf(kind)]
}

/** By their numbers in the log. `join` needs JOIN_LEVEL. */
export const IF_EXISTS = ['fail', 'keep', 'replace', 'merge', 'join'] as const
export type IfExists = (typeof IF_EXISTS)[number]

/** A load whose name begins so has checked that it fits, and may go somewhat beyond `maxmemory`. */
export const RESTORE_PREFIX = 'restore-'

export const ALL_DATABASES = 255

/** How much of a source's replication stream a shard has applied. */
export type Position = {
  readonly replid: string
  readonly offset: number
  /** The one that is selected there. A stream that is taken up again does not repeat its SELECT. */
  readonly database: number
}

export function writePosition(writer: Writer, source: string, position: Position): void {
  writer.latin1(source)
  writer.latin1(position.replid)
  writer.varint(position.offset)
  writer.varint(position.database)
}

export function readPosition(reader: Reader): readonly [source: string, Position] {
  return [
    reader.latin1(),
    { replid: reader.latin1(), offset: reader.count(), database: reader.count() },
  ]
}

const FREEING: readonly number[] = [FRAME.CLEAR, FRAME.OFFSET, FRAME.SERVE]

/** Whether `bytes` have a frame that may add data. */
export function addsData(bytes: Buffer): boolean {
  let at = 0
  while (at + FRAME_HEAD_BYTES <= bytes.length && FREEING.includes(bytes[at] as number))
    at += FRAME_HEAD_BYTES + bytes.readUInt32LE(at + 1)
  return at !== bytes.length
}
