// Turns a payload in Redis' dump format into a value, and back.
//
// Clients can forge payloads with a valid checksum, so a value is built anew from its words or parts.

import { Reader } from '../../../base/bytes.ts'
import { FIRST_LEVEL, type Level, REDIS_8_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import type { AnyValue } from '../../keys/value-types.ts'
import type { Prng } from '../../prng.ts'
import { StreamBuilder } from '../../stream/stream-builder.ts'
import { PART_GROUP_NAME } from '../../stream/stream-cut.ts'
import { MAKERS } from './makers.ts'
import { PayloadReader, PayloadWriter, versionOf } from './payload.ts'
import { type RdbType, rdbType, readValue, skipValue, type ValueSink } from './types.ts'
import { oldestVersionOf, typeNumberOf, writeValue } from './value-writer.ts'

/** The types that are read below REDIS_8_LEVEL. */
const FIRST_TYPES = new Set([0, 1, 2, 3, 4, 5, 11, 12, 13, 14, 16, 17, 18, 20])

/** A group takes 8 bytes of a payload, and a hundred times as much memory. */
const GROUPS_MAX = 200_000

function typeOf(bytes: Buffer, reader: PayloadReader, level: Level): RdbType | null {
  const number = reader.u8()
  reader.knowsShortEnds = level >= REDIS_8_LEVEL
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
  let groups = 0
  const part = (next: Buffer): boolean => {
    if (next[0] === PART_GROUP_NAME) groups += 1
    return groups <= GROUPS_MAX && builder.read(new Reader(next, 0, next.length, true)) === null
  }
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

/** `value` at the time `now` as a payload, or null if that has more than `bytesMax` bytes or too many groups. */
export function payloadOf(value: AnyValue, bytesMax: number, now: Ms): Buffer | null {
  // No table has twice as many bytes in memory as in its payload.
  if ('bytesOf' in value && 'size' in value && value.bytesOf(value.size) > bytesMax * 2) return null
  if (value.type === 'stream' && value.groups.size > GROUPS_MAX) return null
  const version = oldestVersionOf(value, now)
  const writer = new PayloadWriter(typeNumberOf(value, version, now))
  for (const _ of writeValue(writer, value, version, now)) if (writer.length > bytesMax) return null
  return writer.finish(bytesMax, version)
}
