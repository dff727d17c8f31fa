// The commands that build a large collection piece by piece. As one key of a load, a node would hold it twice.

import type { Ms } from '../../base/types.ts'
import type { VisitMember } from '../../machine/encoding/member-page.ts'
import type { Hash } from '../../machine/hash/hash.ts'
import type { AnyValue } from '../../machine/keys/value-types.ts'
import { wordAt } from '../../machine/list/element.ts'
import type { List } from '../../machine/list/list.ts'
import type { MemberSet } from '../../machine/set/member-set.ts'
import type { SortedSet } from '../../machine/zset/sorted-set.ts'

type Words = (Buffer | string)[]

/** Elements that are read at once. */
const STEP = 256
/** A command is ended at this size. */
const COMMAND_BYTES = 64 * 1024

export type Collection = List | MemberSet | Hash | SortedSet

export function isCollection(value: Pick<AnyValue, 'type'>): value is Collection {
  return value.type !== 'stream' && value.type !== 'string'
}

/** They may be repeated from the first one on. */
export function* commandsOf(key: Buffer, value: Collection, expiry: Ms): Generator<Words> {
  yield ['DEL', key]
  if (value.type === 'list') yield* batched(['RPUSH', key], elementsOf(value))
  else if (value.type === 'zset') yield* batched(['ZADD', key], scoredOf(value))
  else yield* batched([value.type === 'set' ? 'SADD' : 'HSET', key], membersOf(value))
  if (value.type === 'hash')
    for (const [field] of membersOf(value)) {
      const at = value.expiryOf(field, 0, field.length)
      if (at !== 0) yield ['HPEXPIREAT', key, String(at), 'FIELDS', '1', field]
    }
  if (expiry !== 0) yield ['PEXPIREAT', key, String(expiry)]
}

function* batched(head: Words, items: Iterable<Words>): Generator<Words> {
  let words: Words = []
  let bytes = 0
  for (const item of items) {
    const size = item.reduce((sum, word) => sum + word.length, 0)
    if (words.length >= STEP || (words.length > 0 && bytes + size > COMMAND_BYTES)) {
      yield [...head, ...words]
      words = []
      bytes = 0
    }
    for (const word of item) words.push(word)
    bytes += size
  }
  if (words.length > 0) yield [...head, ...words]
}

const copyOf = (bytes: Buffer, from: number, to: number): Buffer =>
  Buffer.from(bytes.subarray(from, to))

function* elementsOf(list: List): Generator<Words> {
  // Each step seeks its first element, so a long list gets longer ones.
  const step = Math.max(STEP, Math.ceil(Math.sqrt(list.length)))
  for (let index = 0; index < list.length; index += step) {
    const items: Words[] = []
    list.forwards(index, step, (bytes, at) => items.push([Buffer.from(wordAt(bytes, at))]) > 0)
    yield* items
  }
}

function* scoredOf(set: SortedSet): Generator<Words> {
  for (let rank = 0; rank < set.size; rank += STEP) {
    const items: Words[] = []
    set.visit(rank, Math.min(STEP, set.size - rank), false, (bytes, from, to, score) => {
      const text = Object.is(score, -0) ? '-0' : String(score).replace('Infinity', 'inf')
      items.push([text, copyOf(bytes, from, to)])
    })
    yield* items
  }
}

function* membersOf(table: MemberSet | Hash): Generator<[Buffer, ...Buffer[]]> {
  const items: [Buffer, ...Buffer[]][] = []
  const visit: VisitMember = (bytes, from, to, value, valueFrom, valueTo) => {
    const member = copyOf(bytes, from, to)
    items.push(table.type === 'set' ? [member] : [member, copyOf(value, valueFrom, valueTo)])
  }
  let cursor = 0
  do {
    cursor = table.scan(cursor, 1, visit)
    yield* items.splice(0)
  } while (cursor !== 0)
}
