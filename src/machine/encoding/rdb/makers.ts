// Builds strings, lists, sets, hashes and sorted sets from their words.
//
// A score is a text. An expiring field has a third word: its expiry in Unix ms, or 0.
//
// The words come from clients and files, so empty values and repeated members or fields are refused.

import { ExpiringHash, FIELD_EXPIRY_MAX } from '../../hash/expiring-hash.ts'
import { Hash } from '../../hash/hash.ts'
import type { AnyValue } from '../../keys/value-types.ts'
import { List } from '../../list/list.ts'
import type { Prng } from '../../prng.ts'
import { MemberSet } from '../../set/member-set.ts'
import { contentFrom, Text } from '../../string/text.ts'
import { scoreOfText } from '../../zset/score-text.ts'
import { SortedSet } from '../../zset/sorted-set.ts'
import type { TakeWord } from './packs.ts'

/** The order never changes, because logs contain the numbers. */
export const WORDS_KINDS = ['string', 'list', 'set', 'hash', 'zset', 'expiring-hash'] as const

export type WordsKind = (typeof WORDS_KINDS)[number]

/**
 * `take` keeps a view of an element's first word until its last one. `finish` returns null if the words are no whole
 * value.
 */
type Maker = (prng: Prng) => { readonly take: TakeWord; finish(): AnyValue | null }

const EXPIRY_TEXT = /^(0|[1-9]\d{0,13})$/
const EXPIRY_DIGITS_MAX = 14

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

const makeExpiringHash: Maker = prng => {
  const hash = new ExpiringHash(new Hash())
  let field: Buffer = Buffer.alloc(0)
  let count = 0
  const take: TakeWord = (bytes, from, to) => {
    count += 1
    if (count % 3 === 1) {
      field = bytes.subarray(from, to)
      return true
    }
    if (count % 3 === 2) return hash.set(field, 0, field.length, bytes, from, to, prng)
    const text = to - from > EXPIRY_DIGITS_MAX ? '' : bytes.latin1Slice(from, to)
    if (!EXPIRY_TEXT.test(text) || Number(text) > FIELD_EXPIRY_MAX) return false
    if (text !== '0') hash.setExpiry(field, Number(text), prng)
    return true
  }
  const finish = (): Hash | null => {
    if (count === 0 || count % 3 !== 0) return null
    return hash.expiring > 0 ? hash : hash.plain()
  }
  return { take, finish }
}

export const MAKERS: Readonly<Record<WordsKind, Maker>> = {
  string: makeText,
  list: makeList,
  set: makeSet,
  hash: makeHash,
  zset: makeSortedSet,
  'expiring-hash': makeExpiringHash,
}
