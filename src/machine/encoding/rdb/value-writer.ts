// Writes a value in Redis' format (types.ts), in steps.
//
// Collections get the types without packs. Every version reads them, and Redis packs small ones while it loads.

import type { Ms } from '../../../base/types.ts'
import { ExpiringHash } from '../../hash/expiring-hash.ts'
import type { Hash } from '../../hash/hash.ts'
import type { AnyValue } from '../../keys/value-types.ts'
import { wordAt } from '../../list/element.ts'
import type { List } from '../../list/list.ts'
import type { SortedSet } from '../../zset/sorted-set.ts'
import type { VisitMember } from '../member-page.ts'
import { oldestFormOf, writeStream } from './stream-writer.ts'
import { VALKEY_VERSION } from './types.ts'
import type { RdbWriter, WriteSteps } from './writer.ts'

/** Redis 5 and all later versions read it. */
const OLDEST_VERSION = 9
/** The first version in which fields expire: that of Redis 7.4. */
export const FIELD_EXPIRY_VERSION = 12
/** The first version with all that a stream without settings can have: that of Redis 8.8. */
export const WHOLE_STREAM_VERSION = 14

const PLAIN_TYPES = { string: 0, list: 1, set: 2, hash: 4, zset: 5 } as const
const EXPIRING_TYPE = 24
const VALKEY_EXPIRING_TYPE = 22
/** By form. */
const STREAM_TYPES = { 2: 19, 3: 21, 5: 27 } as const
const STREAM_VERSIONS = { 2: 10, 3: 11, 5: WHOLE_STREAM_VERSION } as const
/** Elements between two pauses. */
const STEP_ELEMENTS = 256

/** The earliest expiry of a field that lives at `now`; Infinity: there is none. */
export function earliestExpiry(value: AnyValue, now: Ms): Ms {
  return value instanceof ExpiringHash ? value.expiryAfter(now) : Number.POSITIVE_INFINITY
}

/** The oldest version that holds `value`. More servers read it than a newer one. */
export function oldestVersionOf(value: AnyValue, now: Ms): number {
  if (value.type === 'stream') return STREAM_VERSIONS[oldestFormOf(value)]
  return Number.isFinite(earliestExpiry(value, now)) ? FIELD_EXPIRY_VERSION : OLDEST_VERSION
}

export function streamFormOf(version: number): 2 | 3 | 5 {
  if (version === WHOLE_STREAM_VERSION) return 5
  return version === STREAM_VERSIONS[2] ? 2 : 3
}

export function streamTypeOf(version: number): number {
  return STREAM_TYPES[streamFormOf(version)]
}

/** The number of the type as which `value` is written in that version. */
export function typeNumberOf(value: AnyValue, version: number, now: Ms): number {
  if (value.type === 'stream') return streamTypeOf(version)
  if (version < FIELD_EXPIRY_VERSION || !Number.isFinite(earliestExpiry(value, now)))
    return PLAIN_TYPES[value.type]
  return version === VALKEY_VERSION ? VALKEY_EXPIRING_TYPE : EXPIRING_TYPE
}

/**
 * Writes `value` as of `now`, without its type. What the version cannot hold is left out.
 *
 * @param value must not change until the last step
 */
export function* writeValue(
  writer: RdbWriter,
  value: AnyValue,
  version: number,
  now: Ms,
): WriteSteps {
  if (value.type === 'string') writer.word(value.bytes())
  else if (value.type === 'list') yield* writeList(writer, value)
  else if (value.type === 'zset') yield* writeSortedSet(writer, value)
  else if (value.type === 'stream')
    yield* writeStream(writer, value, streamFormOf(version), version >= WHOLE_STREAM_VERSION, now)
  else if (value.type === 'hash') yield* writeHash(writer, value, version, now)
  else yield* writeTable(writer, value, (bytes, from, to) => writer.word(bytes, from, to))
}

function* writeList(writer: RdbWriter, list: List): WriteSteps {
  writer.count(list.length)
  // Each step seeks its first element, so a long list gets fewer and longer ones.
  const step = Math.max(STEP_ELEMENTS, Math.ceil(Math.sqrt(list.length)))
  for (let index = 0; index < list.length;) {
    let bytesLeft = step * STEP_ELEMENTS
    list.forwards(index, step, (bytes, at) => {
      const word = wordAt(bytes, at)
      writer.word(word)
      index += 1
      bytesLeft -= word.length
      return bytesLeft > 0
    })
    yield
  }
}

type Table = {
  readonly size: number
  scan(cursor: number, count: number, visit: VisitMember): number
}

function* writeTable(writer: RdbWriter, table: Table, write: VisitMember): WriteSteps {
  writer.count(table.size)
  for (let cursor = table.scan(0, 1, write); cursor !== 0; cursor = table.scan(cursor, 1, write))
    yield
}

function writeHash(writer: RdbWriter, whole: Hash, version: number, now: Ms): WriteSteps {
  const hash = whole.at(now)
  const type = typeNumberOf(whole, version, now)
  const earliest = earliestExpiry(whole, now)
  if (type === EXPIRING_TYPE) writer.time(earliest)
  return writeTable(writer, hash, (bytes, from, to, value, valueFrom, valueTo) => {
    const expiry = type === PLAIN_TYPES.hash ? 0 : hash.expiryOf(bytes, from, to)
    if (type === EXPIRING_TYPE) writer.count(expiry === 0 ? 0 : expiry - earliest + 1)
    writer.word(bytes, from, to)
    writer.word(value, valueFrom, valueTo)
    if (type === VALKEY_EXPIRING_TYPE) writer.time(expiry === 0 ? -1 : expiry)
  })
}

/** The highest first, as Redis writes them: its skip list takes that order fastest. */
function* writeSortedSet(writer: RdbWriter, set: SortedSet): WriteSteps {
  writer.count(set.size)
  for (let left = set.size; left > 0; left -= STEP_ELEMENTS) {
    const count = Math.min(left, STEP_ELEMENTS)
    set.visit(left - count, count, true, (bytes, from, to, score) => {
      writer.word(bytes, from, to)
      writer.f64(score)
    })
    yield
  }
}
