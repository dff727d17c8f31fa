// Turns a payload in Redis' dump format into a value.
//
// Clients can forge payloads with a valid checksum, so a value is built anew from its words or parts.

import { Reader } from '../../../base/bytes.ts'
import { FIRST_LEVEL, type Level, REDIS_8_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { ExpiringHash } from '../../hash/expiring-hash.ts'
import type { Hash } from '../../hash/hash.ts'
import type { AnyValue } from '../../keys/value-types.ts'
import type { Prng } from '../../prng.ts'
import { StreamBuilder } from '../../stream/stream-builder.ts'
import type { SortedSet } from '../../zset/sorted-set.ts'
import { earliestExpiry, payloadWithExpiries } from './expiring-hashes.ts'
import { MAKERS } from './makers.ts'
import { PayloadReader, PayloadWriter, versionOf } from './payload.ts'
import { type RdbType, rdbType, readValue, skipValue, type ValueSink } from './types.ts'

const HASH_TYPE = 4
const SORTED_SET_TYPE = 5
/** The types that are read below REDIS_8_LEVEL. */
const FIRST_TYPES = new Set([0, 1, 2, 3, 4, 5, 11, 12, 13, 14, 16, 17, 18, 20])

function typeOf(bytes: Buffer, reader: PayloadReader, level: Level): RdbType | null {
  const number = reader.u8()
  if (level < REDIS_8_LEVEL && !FIRST_TYPES.has(number)) return null
  return rdbType(versionOf(bytes), number)
}

/** @returns whether the payload had one valid value, and no more */
function readAll(reader: PayloadReader, type: RdbType, sink: ValueSink): boolean {
  const steps = readValue(reader, type, sink)
  while (steps.next().done !== true);
  return reader.flaw === null && reader.oversized === 0 && reader.left === 0
}

/**
 * The value of a payload, with its own memory; null: it is invalid, or of a type that is not read.
 *
 * @param prng source of hash keys
 */
export function valueOfPayload(
  bytes: Buffer,
  prng: Prng,
  level: Level = FIRST_LEVEL,
): AnyValue | null {
  const reader = new PayloadReader(bytes)
  const type = typeOf(bytes, reader, level)
  if (type === null || type.kind === 'foreign') return null
  if (type.kind !== 'stream') {
    const { take, finish } = MAKERS[type.kind](prng)
    return readAll(reader, type, { word: take, part: () => false }) ? finish() : null
  }
  const builder = new StreamBuilder()
  const part = (next: Buffer): boolean =>
    builder.read(new Reader(next, 0, next.length, true)) === null
  const stream = readAll(reader, type, { word: () => false, part }) ? builder.finish() : null
  return typeof stream === 'string' ? null : stream
}

/** The name of a payload's type if Slotcast has no such type, else null. */
export function foreignTypeOf(bytes: Buffer, level: Level): string | null {
  const reader = new PayloadReader(bytes)
  const type = typeOf(bytes, reader, level)
  return type?.kind === 'foreign' ? skipValue(reader, type) : null
}

/** Bytes that the compressed strings of a payload stand for. Nothing is expanded for this. */
export function expandedBytes(bytes: Buffer, level: Level = FIRST_LEVEL): number {
  const reader = new PayloadReader(bytes)
  const type = typeOf(bytes, reader, level)
  if (type !== null && type.kind !== 'foreign') skipValue(reader, type)
  return reader.expanded
}

/** The fields that live at `now` as a payload, or null if that has more than `bytesMax` bytes. */
export function payloadOfHash(whole: Hash, bytesMax: number, now: Ms = 0): Buffer | null {
  // No hash has twice as many bytes in memory as in its payload.
  if (whole.bytesOf(whole.size) > bytesMax * 2) return null
  const hash = whole.at(now)
  const earliest = whole instanceof ExpiringHash ? earliestExpiry(hash) : Number.POSITIVE_INFINITY
  if (Number.isFinite(earliest)) return payloadWithExpiries(hash, earliest, bytesMax)
  const writer = new PayloadWriter(HASH_TYPE)
  writer.count(hash.size)
  hash.each((bytes, from, to, value, valueFrom, valueTo) => {
    writer.word(bytes, from, to)
    writer.word(value, valueFrom, valueTo)
  })
  return writer.finish(bytesMax)
}

/** `set` as a payload, or null if that has more than `bytesMax` bytes. */
export function payloadOfSortedSet(set: SortedSet, bytesMax: number): Buffer | null {
  // No set has twice as many bytes of entries as its payload has.
  if (set.bytesOf(set.size) > bytesMax * 2) return null
  const writer = new PayloadWriter(SORTED_SET_TYPE)
  writer.count(set.size)
  // The highest first, as Redis writes them: its skip list takes that order fastest.
  set.visit(0, set.size, true, (bytes, from, to, score) => {
    writer.word(bytes, from, to)
    writer.f64(score)
  })
  return writer.finish(bytesMax)
}
