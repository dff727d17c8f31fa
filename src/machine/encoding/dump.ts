// A value as bytes for clients: the result of DUMP, and the input of RESTORE.
//
//   dump   := "SLD", u8 version, u8 type (VALUE_TYPES), value, u32 CRC-32C of all before
//   string := its bytes
//   list   := varint count, word x count
//   set    := varint count, word x count             (in any order)
//   stream := ( u32 length, part ) x n               (stream-cut.ts; from SHARED_QUEUES_LEVEL on with a queue's pins)
//   word   := varint length, bytes
//
// Hashes and sorted sets have Redis' format instead (rdb/). From REDIS_8_LEVEL on so have all values, but for streams
// with settings, and for values that are within the limit only in this format.
//
// Clients can forge dumps with a valid checksum. So everything is checked or computed again. A restored
// set gets a new hash key; dumps never contain the old one.

import { unreachable } from '../../base/assert.ts'
import { Reader, Writer } from '../../base/bytes.ts'
import { crc32c } from '../../base/crc32c.ts'
import {
  EXTENTS_LEVEL,
  FIRST_LEVEL,
  type Level,
  OWN_KEYS_LEVEL,
  REDIS_8_LEVEL,
  SHARED_QUEUES_LEVEL,
  TENANTS_LEVEL,
} from '../../base/level.ts'
import type { Ms } from '../../base/types.ts'
import { VALUE_TYPES, type Value, type ValueType } from '../keys/value.ts'
import type { AnyValue } from '../keys/value-types.ts'
import { wordLength, writeWord } from '../list/element.ts'
import { List } from '../list/list.ts'
import type { Prng } from '../prng.ts'
import { MemberSet } from '../set/member-set.ts'
import type { Stream } from '../stream/stream.ts'
import { StreamBuilder } from '../stream/stream-builder.ts'
import { PART_QUEUE } from '../stream/stream-cut.ts'
import { MIN_ID } from '../stream/stream-id.ts'
import { contentFrom, Text } from '../string/text.ts'
import { type Cut, cutOf } from './part.ts'
import { payloadOf } from './rdb/values.ts'
import { partsOfCut } from './tagged-parts.ts'

const MAGIC = Buffer.from('SLD')
const VERSION = 1
const HEAD_BYTES = MAGIC.length + 2
const CHECKSUM_BYTES = 4
const PART_BYTES = 64 * 1024
const WORD_BYTES_MIN = 1
const PART_HEAD_BYTES = 4
/** Redis' format has numbers in binary, and even a stream of nothing else does not shrink by this factor. */
const SHRINKS_MAX = 3

/** `value` at the time `now` as bytes, or null if they are more than `bytesMax`. */
export function dump(
  value: Value,
  bytesMax: number,
  now: Ms = 0,
  level: Level = FIRST_LEVEL,
): Buffer | null {
  const any = value as AnyValue
  if (any.type === 'hash' || any.type === 'zset') return payloadOf(any, bytesMax, now)
  if (any.type === 'stream') {
    if (any.storedBytes > bytesMax * SHRINKS_MAX) return null
    any.foresee({ from: MIN_ID, count: any.length, bytesMax: any.bytes })
  }
  const isForRedis = level >= REDIS_8_LEVEL && (any.type !== 'stream' || any.isPlain)
  return (isForRedis ? payloadOf(any, bytesMax, now) : null) ?? ownDump(any, bytesMax, level)
}

function ownDump(value: AnyValue, bytesMax: number, level: Level): Buffer | null {
  const writer = new Writer()
  writer.raw(MAGIC)
  writer.u8(VERSION)
  writer.u8(VALUE_TYPES.indexOf(value.type))
  if (!writeValue(writer, value, bytesMax - CHECKSUM_BYTES, level)) return null
  writer.u32(crc32c(writer.view(0, writer.length)))
  return writer.take()
}

/** @returns false: the value does not fit before `end` */
function writeValue(writer: Writer, value: AnyValue, end: number, level: Level): boolean {
  if (value.type === 'string') writer.raw(value.bytes())
  else if (value.type === 'list') writeList(writer, value, end)
  else if (value.type === 'set') writeSet(writer, value)
  else if (value.type === 'stream') writeStream(writer, value, end, level)
  return writer.length <= end
}

function writeList(writer: Writer, list: List, end: number): void {
  writer.varint(list.length)
  let word = Buffer.allocUnsafe(0)
  list.forwards(0, list.length, (bytes, at) => {
    const length = wordLength(bytes, at)
    if (length > word.length) word = Buffer.allocUnsafe(length * 2)
    writeWord(bytes, at, length, word, 0)
    writer.varint(length)
    writer.raw(word, 0, length)
    return writer.length <= end
  })
}

function writeSet(writer: Writer, set: MemberSet): void {
  writer.varint(set.size)
  set.each((bytes, from, to) => {
    writer.varint(to - from)
    writer.raw(bytes, from, to)
  })
}

function writeStream(writer: Writer, stream: Stream, end: number, level: Level): void {
  const cut = stream.cut(EXTENTS_LEVEL)
  const queue = level >= SHARED_QUEUES_LEVEL ? stream.queue?.definition(stream.groups) : null
  cut.inline?.()
  writeParts(writer, cut, end)
  if (queue) writeParts(writer, cutOf(partsOfCut(PART_QUEUE, queue.cut())), end)
}

function writeParts(writer: Writer, cut: Cut, end: number): void {
  try {
    for (let last = false; !last && writer.length <= end;) {
      const at = writer.length
      writer.u32(0)
      last = cut.write(writer, PART_BYTES)
      writer.patchU32(at, writer.length - at - PART_HEAD_BYTES)
    }
  } finally {
    cut.close?.()
  }
}

/** Whether `bytes` are a complete dump of a known version. */
export function isDump(bytes: Buffer): boolean {
  const end = bytes.length - CHECKSUM_BYTES
  if (end < HEAD_BYTES || bytes[MAGIC.length] !== VERSION) return false
  if (MAGIC.compare(bytes, 0, MAGIC.length) !== 0) return false
  return bytes.readUInt32LE(end) === crc32c(bytes.subarray(0, end))
}

/**
 * The value of a dump, with its own memory; null: the bytes are invalid.
 *
 * @param prng source of the hash key of a set
 */
export function undump(bytes: Buffer, prng: Prng, level: Level = FIRST_LEVEL): Value | null {
  const reader = new Reader(bytes, MAGIC.length + 1, bytes.length - CHECKSUM_BYTES, true)
  const type = VALUE_TYPES[reader.u8()]
  if (type === undefined) return null
  const value = readValue(reader, type, bytes, prng, level)
  return reader.flaw === null && reader.left === 0 ? value : null
}

function readValue(
  reader: Reader,
  type: ValueType,
  bytes: Buffer,
  prng: Prng,
  level: Level,
): AnyValue | null {
  switch (type) {
    case 'string':
      return readText(reader, bytes)
    case 'list':
      return readList(reader, bytes)
    case 'set':
      return readSet(reader, bytes, new MemberSet(prng.next(), prng.next()))
    case 'stream':
      return readStream(reader, level)
    case 'hash':
    case 'zset':
      return null
    default:
      return unreachable(type)
  }
}

function readText(reader: Reader, bytes: Buffer): Text {
  const from = reader.at
  reader.skip(reader.left)
  return new Text(contentFrom(bytes, from, reader.at))
}

/** Reads a count and that many words. @returns false: there are none, or `take` refused one */
function readWords(reader: Reader, take: (from: number, to: number) => boolean): boolean {
  const count = reader.things(WORD_BYTES_MIN)
  for (let left = count; left > 0; left -= 1) {
    const length = reader.count()
    const from = reader.at
    reader.skip(length)
    if (reader.flaw !== null || !take(from, from + length)) return false
  }
  return count > 0
}

function readList(reader: Reader, bytes: Buffer): List | null {
  const list = new List()
  const isWhole = readWords(reader, (from, to) => {
    list.push(false, bytes, from, to)
    return true
  })
  return isWhole ? list : null
}

function readSet(reader: Reader, bytes: Buffer, set: MemberSet): MemberSet | null {
  return readWords(reader, (from, to) => set.add(bytes, from, to)) ? set : null
}

function readStream(reader: Reader, level: Level): Stream | null {
  const builder = new StreamBuilder()
  builder.level = EXTENTS_LEVEL
  builder.takesQueue = level >= SHARED_QUEUES_LEVEL
  builder.takesTenants = level >= TENANTS_LEVEL
  builder.takesOwnKeys = level >= OWN_KEYS_LEVEL
  while (reader.left > 0) {
    const part = reader.inner(reader.u32())
    if (reader.flaw !== null || builder.read(part) !== null) return null
  }
  const stream = builder.finish()
  if (typeof stream === 'string') return null
  // A forged dump may have counts, or the options of groups that it lacks.
  stream.queue = stream.queue?.definition(stream.groups) ?? null
  return stream
}
