// SORT and SORT_RO: the elements of a list, a set or a sorted set in another order.
//
// Elements and the values that patterns find are latin1 texts here, which compare byte by byte. The sort is stable and
// begins with an order that is part of the state, so all replicas agree. Everything that is read takes room as a reply
// does. That bounds the memory, also for all commands of a transaction together.

import { limits } from '../../../base/limits.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { scriptingLevelCommand as command } from '../../commands/command-info.ts'
import { found } from '../../encoding/member-page.ts'
import { wordAt, wordLength } from '../../list/element.ts'
import { List } from '../../list/list.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  failAtLimit,
  integer,
  NULL,
  type Reply,
  wrongType,
} from '../../replies/reply.ts'
import { type ReplyRoom, replyTooLarge } from '../../replies/reply-room.ts'
import { parseWeight } from '../../zset/score-text.ts'
import { EVENT } from '../key-events.ts'
import type { Keyspace } from '../keyspace.ts'
import type { AnyValue, ValueByType } from '../value-types.ts'
import { deleteKey } from './deletion.ts'
import {
  foreignPattern,
  type KeyPattern,
  parseSort,
  patternWords,
  type SortArgs,
  storeWord,
} from './sort-options.ts'

type Source = ValueByType['list' | 'set' | 'zset']

const notDoubles = fail("ERR One or more scores can't be converted into double")
const tooMuch = failAtLimit(
  `ERR SORT would read more than ${limits.sortReadsMax} elements and keys: sort less at a time`,
)

/** Positions [from, to) of the result among `size` elements. */
function windowOf({ offset, count }: SortArgs, size: number): readonly [number, number] {
  const from = Math.min(offset, size)
  return [from, count < 0 ? size : Math.min(size, from + count)]
}

/** Most elements and keys that the command reads, if the sorted key has `size` elements. */
export function readsOf(args: SortArgs, size: number, isOrdered = false): number {
  const [from, to] = windowOf(args, size)
  const elements = isOrdered && !args.sorts ? to - from : size
  const weights = args.sorts && args.by !== null ? size : 0
  return elements + weights + (to - from) * args.getters.length
}

/** The elements [from, to) of a list or a sorted set, or all of a set. Fewer: the room is spent. */
function elementsOf(source: Source, from: number, to: number, room: ReplyRoom): string[] {
  const elements: string[] = []
  const take = (bytes: Buffer, begin: number, end: number): void => {
    if (room.word(end - begin)) elements.push(bytes.latin1Slice(begin, end))
  }
  if (source.type === 'zset') source.visit(from, to - from, false, take)
  else if (source.type === 'set') source.each(take)
  else
    source.forwards(from, to - from, (bytes, at) => {
      if (room.word(wordLength(bytes, at))) elements.push(wordAt(bytes, at).latin1Slice())
      return !room.isSpent
    })
  return elements
}

/** The value at `key`. It counts as a hit or a miss, also in a write. */
function read(state: Keyspace, key: string): AnyValue | null {
  state.noteReadInWrite(key)
  return state.value(key) as AnyValue | null
}

/** The value that `pattern` names for `element`; null: there is none, or no room. */
function lookUp(state: Keyspace, pattern: KeyPattern, element: string, room: ReplyRoom) {
  const { before, after, field } = pattern
  if (!room.word(before.length + element.length + after.length + (field?.length ?? 0))) return null
  // Each element may name another key.
  state.pack()
  const value = read(state, before + element + after)
  if (field === null)
    return value?.type === 'string' && room.word(value.length) ? value.latin1() : null
  // The search in a packed hash reads all of it.
  if (value?.type !== 'hash' || !room.word(value.packedBytes >> 4)) return null
  if (!value.at(state.shared.expiryNow).get(field)) return null
  return room.word(found.to - found.from) ? found.bytes.latin1Slice(found.from, found.to) : null
}

function compare<T extends string | number>(a: T, b: T): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}

function sorted(state: Keyspace, args: SortArgs, elements: string[], room: ReplyRoom) {
  const { by, isAlpha } = args
  const sign = args.isDescending ? -1 : 1
  if (isAlpha && by === null) return elements.sort((a, b) => sign * compare(a, b))
  const weights = by === null ? elements : elements.map(each => lookUp(state, by, each, room))
  if (room.isSpent) return replyTooLarge
  const element = (i: number) => elements[i] as string
  const order = elements.map((_, i) => i)
  if (isAlpha) {
    // A missing value comes before all others.
    const missing = (i: number) => (weights[i] === null ? 1 : 0)
    order.sort(
      (a, b) => sign * (missing(b) - missing(a) || compare(weights[a] ?? '', weights[b] ?? '')),
    )
    return order.map(element)
  }
  const scores = Float64Array.from(weights, weight => parseWeight(weight ?? ''))
  if (scores.some(Number.isNaN)) return notDoubles
  const score = (i: number) => scores[i] as number
  order.sort((a, b) => sign * (compare(score(a), score(b)) || compare(element(a), element(b))))
  return order.map(element)
}

/** The elements of the result. */
function chosen(state: Keyspace, args: SortArgs, room: ReplyRoom) {
  const source = read(state, args.key)
  if (source === null) return []
  if (source.type !== 'list' && source.type !== 'set' && source.type !== 'zset') return wrongType
  const isOrdered = source.type !== 'set'
  const size = source.type === 'list' ? source.length : source.size
  if (readsOf(args, size, isOrdered) > limits.sortReadsMax) return tooMuch
  const [from, to] = windowOf(args, size)
  if (!args.sorts && isOrdered && args.isDescending)
    return elementsOf(source, size - to, size - from, room).reverse()
  if (!args.sorts && isOrdered) return elementsOf(source, from, to, room)
  // If BY asks for no order, a set is sorted alphabetically. Redis does so for STORE and in scripts.
  const how = args.sorts ? args : { ...args, isAlpha: true, by: null }
  const all = sorted(state, how, elementsOf(source, 0, size, room), room)
  return isError(all) ? all : all.slice(from, to)
}

/** The words of the result; null among them: GET found no value. */
function resultOf(
  state: Keyspace,
  args: SortArgs,
  room: ReplyRoom,
): readonly (string | null)[] | ErrorReply {
  const elements = chosen(state, args, room)
  if (room.isSpent) return replyTooLarge
  if (isError(elements) || args.getters.length === 0) return elements
  const words: (string | null)[] = []
  for (const element of elements)
    for (const getter of args.getters) {
      if (typeof getter === 'object') words.push(lookUp(state, getter, element, room))
      else words.push(getter === 'element' && room.word(element.length) ? element : null)
    }
  return room.isSpent ? replyTooLarge : words
}

function replyOf(words: readonly (string | null)[] | ErrorReply): Reply {
  if (isError(words)) return words
  return array(words.map(word => (word === null ? NULL : bulk(Buffer.from(word, 'latin1')))))
}

function applySort(state: Keyspace, args: SortArgs, at: ApplyContext): Reply {
  const words = resultOf(state, args, at.taking)
  const { destination } = args
  if (isError(words) || destination === null) return replyOf(words)
  if (words.length === 0) {
    deleteKey(state, destination)
    return integer(0)
  }
  const list = new List()
  for (const word of words) {
    const bytes = Buffer.from(word ?? '', 'latin1')
    list.push(false, bytes, 0, bytes.length)
  }
  state.replace(destination, list)
  state.setExpiry(destination, 0)
  state.touch(destination)
  state.notify(EVENT.LIST, 'sortstore', destination)
  return integer(words.length)
}

const patterns = { withSlots: foreignPattern, keyPatterns: patternWords }

export const sortCommands: readonly CommandSpec[] = [
  command('sort', {
    ...patterns,
    moreKeys: storeWord,
    parse: argv => parseSort(argv, true),
    apply: applySort,
  }),
  command('sort_ro', {
    ...patterns,
    parse: argv => parseSort(argv, false),
    query: (state, args, at) => replyOf(resultOf(state, args, at.room)),
  }),
]
