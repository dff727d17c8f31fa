// The types of Redis' format. Each is a way to store the words of one of our types, or the parts of a stream.
//
// Hashes with expiring fields:
//
//   22 := count, ( length, field, value ) x count                            (0, or Unix ms)
//   23 := listpack of ( field, value, expiry or 0 )
//   24 := time of the earliest expiry, count, ( length, field, value ) x count    (0, or 1 + ms after the earliest)
//   25 := time of the earliest expiry, listpack as in 23
//   22 of Valkey := count, ( field, value, time or -1 ) x count

import { doubleText } from '../../../base/double-text.ts'
import type { Ms } from '../../../base/types.ts'
import { FIELD_EXPIRY_MAX } from '../../hash/expiring-hash.ts'
import { PART_BYTES } from '../part.ts'
import { readModuleName, skipArray, skipModule } from './foreign.ts'
import type { WordsKind } from './makers.ts'
import {
  type ReadPack,
  readIntset,
  readListpack,
  readZiplist,
  readZipmap,
  type TakeWord,
} from './packs.ts'
import type { RdbReader } from './reader.ts'
import { readStream, type TakePart } from './stream-reader.ts'

/** The first version of Valkey's own. From there on, types above 21 differ from those of Redis. */
export const VALKEY_VERSION = 80

/** Gets a value piece by piece: the words for a maker (makers.ts), or the parts for a `StreamBuilder`. */
export type ValueSink = { readonly word: TakeWord; readonly part: TakePart }

type Steps = Generator<void, void, void>

export type RdbType =
  | { readonly kind: WordsKind | 'stream'; read(reader: RdbReader, sink: ValueSink): Steps }
  /** Slotcast has no such type. `skip` returns its name. */
  | { readonly kind: 'foreign'; skip(reader: RdbReader): string }

/** Gives the next words to `take`. */
type Layout = (reader: RdbReader, take: TakeWord) => void

/** Before Redis 4 a score was a text, and these lengths stood for a text. */
const SCORE_NAMES: Readonly<Record<number, string>> = { 253: 'nan', 254: 'inf', 255: '-inf' }
/** What a node of a list holds, since Redis 7. */
const PLAIN_NODE = 1
const PACKED_NODE = 2
const ZIPMAP = 9

const word: Layout = (reader, take) => reader.word(take)

function pack(read: ReadPack): Layout {
  return (reader, take) => reader.pack(read, take)
}

const listNode: Layout = (reader, take) => {
  const kind = reader.length()
  if (kind === PLAIN_NODE) reader.word(take)
  else if (kind === PACKED_NODE) reader.pack(readListpack, take)
  else reader.refuse('a node of a list has an unknown form')
}

const binaryScore: Layout = (reader, take) =>
  reader.give(take, Buffer.from(doubleText(reader.f64())))

const textScore: Layout = (reader, take) => {
  const length = reader.u8()
  const name = SCORE_NAMES[length]
  reader.give(take, name === undefined ? reader.view(length) : Buffer.from(name))
}

function expiringField(earliest: Ms): Layout {
  return (reader, take) => {
    const after = reader.length()
    reader.word(take)
    reader.word(take)
    reader.give(take, Buffer.from(String(after === 0 ? 0 : earliest + after - 1)))
  }
}

const timeOfPack: Layout = reader => reader.skip(8)

/** Valkey allows later expiries than Redis. They become the latest one. */
const valkeyExpiry: Layout = (reader, take) => {
  const time = reader.time()
  reader.give(take, Buffer.from(String(time === -1 ? 0 : Math.min(time || 1, FIELD_EXPIRY_MAX))))
}

/** Reads `count` times all of `layouts`. */
function* elements(
  reader: RdbReader,
  take: TakeWord,
  count: number,
  layouts: readonly Layout[],
): Steps {
  let paused = reader.offset + reader.expanded
  for (let left = count; left > 0 && reader.flaw === null; left -= 1) {
    if (reader.offset + reader.expanded - paused >= PART_BYTES) {
      yield
      paused = reader.offset + reader.expanded
    }
    for (const layout of layouts) layout(reader, take)
  }
}

function once(kind: WordsKind, ...layouts: readonly Layout[]): RdbType {
  return { kind, read: (reader, sink) => elements(reader, sink.word, 1, layouts) }
}

/** A count, and that many times all of `layouts`. */
function many(kind: WordsKind, ...layouts: readonly Layout[]): RdbType {
  return { kind, read: (reader, sink) => elements(reader, sink.word, reader.length(), layouts) }
}

const expiringTable: RdbType = {
  kind: 'expiring-hash',
  read(reader, sink) {
    const field = expiringField(reader.time())
    return elements(reader, sink.word, reader.length(), [field])
  },
}

/** @param form see `readStream` */
function stream(form: number): RdbType {
  return { kind: 'stream', read: (reader, sink) => readStream(reader, form, sink.part) }
}

/** A type whose end cannot be found. */
function impassable(nameOf: (reader: RdbReader) => string): RdbType {
  return {
    kind: 'foreign',
    skip(reader) {
      const name = nameOf(reader)
      reader.refuse(`a value has the type ${name}, which cannot be read or skipped`)
      return name
    },
  }
}

type Types = Readonly<Record<number, RdbType>>

const COMMON_TYPES: Types = {
  0: once('string', word),
  1: many('list', word),
  2: many('set', word),
  3: many('zset', word, textScore),
  4: many('hash', word, word),
  5: many('zset', word, binaryScore),
  6: impassable(readModuleName),
  7: { kind: 'foreign', skip: skipModule },
  [ZIPMAP]: impassable(() => 'zipmap'),
  10: once('list', pack(readZiplist)),
  11: once('set', pack(readIntset)),
  12: once('zset', pack(readZiplist)),
  13: once('hash', pack(readZiplist)),
  14: many('list', pack(readZiplist)),
  15: stream(1),
  16: once('hash', pack(readListpack)),
  17: once('zset', pack(readListpack)),
  18: many('list', listNode),
  19: stream(2),
  20: once('set', pack(readListpack)),
  21: stream(3),
}

const template = impassable(() => 'hash template')

const REDIS_TYPES: Types = {
  ...COMMON_TYPES,
  22: many('expiring-hash', expiringField(1)),
  23: once('expiring-hash', pack(readListpack)),
  24: expiringTable,
  25: once('expiring-hash', timeOfPack, pack(readListpack)),
  26: stream(4),
  27: stream(5),
  28: { kind: 'foreign', skip: skipArray },
  29: template,
  30: template,
  31: template,
  32: template,
}

const VALKEY_TYPES: Types = {
  ...COMMON_TYPES,
  22: many('expiring-hash', word, word, valkeyExpiry),
}

/** The type with that number in a file or payload of that RDB version; null: it is unknown. */
export function rdbType(version: number, number: number): RdbType | null {
  return (version >= VALKEY_VERSION ? VALKEY_TYPES : REDIS_TYPES)[number] ?? null
}

/** As `rdbType`, with zipmaps. Only files have them: Redis 2.4, the last to write them, had no DUMP. */
export function rdbTypeInFile(version: number, number: number): RdbType | null {
  return number === ZIPMAP ? once('hash', pack(readZipmap)) : rdbType(version, number)
}

/**
 * Gives the next value to `sink`, and yields after about 64 KiB. The value is whole if the reader has neither `flaw`
 * nor `oversized` afterwards.
 */
export function readValue(reader: RdbReader, type: RdbType, sink: ValueSink): Steps {
  reader.oversized = 0
  if (type.kind !== 'foreign') return type.read(reader, sink)
  reader.refuse(`Slotcast has no type ${type.skip(reader)}`)
  return elements(reader, sink.word, 0, [])
}

const NO_SINK: ValueSink = { word: () => true, part: () => true }

/** Passes over the next value, without expanding or checking it. @returns the name of its type */
export function skipValue(reader: RdbReader, type: RdbType): string {
  if (type.kind === 'foreign') return type.skip(reader)
  const { isMeasuring } = reader
  reader.isMeasuring = true
  const steps = readValue(reader, type, NO_SINK)
  while (steps.next().done !== true);
  reader.isMeasuring = isMeasuring
  return type.kind === 'expiring-hash' ? 'hash' : type.kind
}
