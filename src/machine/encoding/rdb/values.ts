// Values in Redis' dump format. Each of Redis' types is a way to store the words of one of ours.
//
// Clients can forge payloads with a valid checksum, so a value is built anew from its words. Empty values and
// repeated members or fields are refused. Streams and modules are not read.

import { doubleText } from '../../../base/double-text.ts'
import { FIRST_LEVEL, type Level, REDIS_8_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { ExpiringHash } from '../../hash/expiring-hash.ts'
import { Hash } from '../../hash/hash.ts'
import type { AnyValue } from '../../keys/value-types.ts'
import { List } from '../../list/list.ts'
import type { Prng } from '../../prng.ts'
import { MemberSet } from '../../set/member-set.ts'
import { contentFrom, Text } from '../../string/text.ts'
import { scoreOfText } from '../../zset/score-text.ts'
import { SortedSet } from '../../zset/sorted-set.ts'
import {
  EXPIRING_PACK_TYPE,
  EXPIRING_TABLE_TYPE,
  earliestExpiry,
  expiringPack,
  expiringTable,
  makeExpiringHash,
  payloadWithExpiries,
} from './expiring-hashes.ts'
import { type ReadPack, readIntset, readListpack, readZiplist, type TakeWord } from './packs.ts'
import { PayloadReader, PayloadWriter } from './payload.ts'

/** Gives the words of a payload's value to `take`. */
type Layout = (reader: PayloadReader, take: TakeWord) => void

/** Builds a value from words. `finish` returns null if they are no whole value. */
type Maker = (prng: Prng) => { readonly take: TakeWord; finish(): AnyValue | null }

const HASH_TYPE = 4
const SORTED_SET_TYPE = 5
/** Before Redis 4 a score was a text, and these lengths stood for a text. */
const SCORE_NAMES: Readonly<Record<number, string>> = { 253: 'nan', 254: 'inf', 255: '-inf' }
/** What a node of a list holds, since Redis 7. */
const PLAIN_NODE = 1
const PACKED_NODE = 2

const word: Layout = (reader, take) => reader.word(take)

function pack(read: ReadPack): Layout {
  return (reader, take) => reader.pack(read, take)
}

/** A count, and that many times all of `layouts`. */
function many(...layouts: readonly Layout[]): Layout {
  return (reader, take) =>
    reader.repeat(() => {
      for (const layout of layouts) layout(reader, take)
    })
}

const listNode: Layout = (reader, take) => {
  const kind = reader.length()
  if (kind === PLAIN_NODE) reader.word(take)
  else if (kind === PACKED_NODE) reader.pack(readListpack, take)
  else reader.refuse()
}

const binaryScore: Layout = (reader, take) => {
  const text = Buffer.from(doubleText(reader.f64()))
  if (!take(text, 0, text.length)) reader.refuse()
}

const textScore: Layout = (reader, take) => {
  const length = reader.u8()
  const name = SCORE_NAMES[length]
  const text = name === undefined ? reader.raw(length) : Buffer.from(name)
  if (!take(text, 0, text.length)) reader.refuse()
}

const makeText: Maker = () => {
  let text: Text | null = null
  const take: TakeWord = (bytes, from, to) => {
    text = new Text(contentFrom(bytes, from, to))
    return true
  }
  return { take, finish: () => text }
}

const makeList: Maker = () => {
  const list = new List()
  const take: TakeWord = (bytes, from, to) => {
    list.push(false, bytes, from, to)
    return true
  }
  return { take, finish: () => (list.length > 0 ? list : null) }
}

const makeSet: Maker = prng => {
  const set = new MemberSet(prng.next(), prng.next())
  return { take: set.add.bind(set), finish: () => (set.size > 0 ? set : null) }
}

const makeHash: Maker = prng => {
  const hash = new Hash()
  let field: Buffer | null = null
  const take: TakeWord = (bytes, from, to) => {
    const isTaken = field === null || hash.set(field, 0, field.length, bytes, from, to, prng)
    field = field === null ? bytes.subarray(from, to) : null
    return isTaken
  }
  return { take, finish: () => (field === null && hash.size > 0 ? hash : null) }
}

const makeSortedSet: Maker = prng => {
  const set = new SortedSet()
  let member: Buffer | null = null
  const take: TakeWord = (bytes, from, to) => {
    if (member === null) {
      member = bytes.subarray(from, to)
      return Number.isNaN(set.score(bytes, from, to))
    }
    const score = scoreOfText(bytes.latin1Slice(from, to))
    if (Number.isNaN(score)) return false
    set.add(member, 0, member.length, score, prng)
    member = null
    return true
  }
  return { take, finish: () => (member === null && set.size > 0 ? set : null) }
}

/** By the number of Redis' type. */
const TYPES: Readonly<Record<number, readonly [Maker, Layout]>> = {
  0: [makeText, word],
  1: [makeList, many(word)],
  2: [makeSet, many(word)],
  3: [makeSortedSet, many(word, textScore)],
  [HASH_TYPE]: [makeHash, many(word, word)],
  [SORTED_SET_TYPE]: [makeSortedSet, many(word, binaryScore)],
  11: [makeSet, pack(readIntset)],
  12: [makeSortedSet, pack(readZiplist)],
  13: [makeHash, pack(readZiplist)],
  14: [makeList, many(pack(readZiplist))],
  16: [makeHash, pack(readListpack)],
  17: [makeSortedSet, pack(readListpack)],
  18: [makeList, many(listNode)],
  20: [makeSet, pack(readListpack)],
}

const REDIS_8_TYPES: typeof TYPES = {
  ...TYPES,
  [EXPIRING_TABLE_TYPE]: [makeExpiringHash, expiringTable],
  [EXPIRING_PACK_TYPE]: [makeExpiringHash, expiringPack],
}

function typesAt(level: Level): typeof TYPES {
  return level >= REDIS_8_LEVEL ? REDIS_8_TYPES : TYPES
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
  const type = typesAt(level)[reader.u8()]
  if (type === undefined) return null
  const { take, finish } = type[0](prng)
  type[1](reader, take)
  return reader.flaw === null && reader.left === 0 ? finish() : null
}

/** Bytes that the compressed strings of a payload stand for. Nothing is expanded for this. */
export function expandedBytes(bytes: Buffer, level: Level = FIRST_LEVEL): number {
  const reader = new PayloadReader(bytes, true)
  typesAt(level)[reader.u8()]?.[1](reader, () => true)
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
