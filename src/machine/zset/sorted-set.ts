// A sorted set: members with scores, ordered by score and then by their bytes. A rank counts from 0 at the lowest.
//
// A small set is the bytes of one block, kept as a string, because a Buffer takes 200 bytes more. Each operation reads
// them into one block that all small sets share. So a visitor must not use another sorted set.
//
// A large set has its order in many blocks, and a table from members to scores. As in Redis, it stays large.

import { found, type VisitMember } from '../encoding/member-page.ts'
import { MemberTable } from '../encoding/member-table.ts'
import type { Cut } from '../encoding/part.ts'
import type { Value } from '../keys/value.ts'
import type { Prng } from '../prng.ts'
import { ScoredBlock } from './scored-block.ts'
import { Probe, type VisitScored } from './scored-entry.ts'
import { ScoredOrder } from './scored-order.ts'
import { cutOfLarge, cutOfSmall } from './sorted-set-cut.ts'

/** Redis' zset-max-listpack-entries and zset-max-listpack-value. */
export const SMALL_MEMBERS_MAX = 128
export const SMALL_MEMBER_BYTES_MAX = 64
/** Each entry has at most two bytes of lengths and eight of its score. */
export const SMALL_BYTES_MAX = SMALL_MEMBERS_MAX * (SMALL_MEMBER_BYTES_MAX + 10)
/** Approximate memory of a set besides its entries, its blocks and its table. */
const SMALL_OVERHEAD_BYTES = 64
const LARGE_OVERHEAD_BYTES = 320
export const SCORE_BYTES = 8
/** From so many members, and 1 / SWEPT_SHARE of a set, one pass over it is faster. They decide the state. */
const SWEPT_MIN = 1024
const SWEPT_SHARE = 12

type Large = { readonly table: MemberTable; readonly order: ScoredOrder }

const probe = new Probe()
/** A score as the table has it. */
const scoreBytes = Buffer.alloc(SCORE_BYTES)
const shared = new ScoredBlock(Buffer.allocUnsafeSlow(SMALL_BYTES_MAX), 0, 0)
/** What `shared` holds. */
let sharedText = ''

function withScore(visit: VisitScored): VisitMember {
  return (bytes, from, to, value, valueFrom) =>
    visit(bytes, from, to, value.readDoubleLE(valueFrom))
}

/** A function that compares a member with the one of `rank`. Negative: it is before that one. */
function comparer(order: ScoredOrder, rank: number): (...entry: Parameters<VisitScored>) => number {
  const edge = new Probe()
  order.visit(rank, 1, false, (bytes, from, to, score) => edge.atEntry(score, bytes, from, to))
  return (bytes, from, to, score) => {
    if (score === edge.score) return edge.compareMember(bytes, from, to)
    return score < edge.score ? -1 : 1
  }
}

export class SortedSet implements Value {
  #content: string | Large
  #size: number

  /** @param content of a small set: its `size` entries, one character per byte */
  constructor(content: string | Large = '', size = 0) {
    this.#content = content
    this.#size = size
  }

  /** Not a field, which each set would have to store. */
  get type(): 'zset' {
    return 'zset'
  }

  get size(): number {
    return this.#size
  }

  /** What the constructor takes for a small set; null: it is large. */
  get entries(): string | null {
    return typeof this.#content === 'string' ? this.#content : null
  }

  get encoding(): string {
    return typeof this.#content === 'string' ? 'listpack' : 'skiplist'
  }

  get #used(): number {
    const content = this.#content
    return typeof content === 'string' ? content.length : content.order.used
  }

  /** Approximate bytes of `count` members with their scores. */
  bytesOf(count: number): number {
    return this.#size === 0 ? 0 : (this.#used * count) / this.#size
  }

  #open(text: string): ScoredBlock {
    if (text !== sharedText) {
      shared.used = shared.bytes.write(text, 'latin1')
      shared.count = this.#size
      shared.last = -1
      sharedText = text
    }
    return shared
  }

  /** Keeps the shared block, which was changed. */
  #close(): void {
    sharedText = shared.bytes.latin1Slice(0, shared.used)
    this.#content = sharedText
    this.#size = shared.count
  }

  get #order(): ScoredBlock | ScoredOrder {
    const content = this.#content
    return typeof content === 'string' ? this.#open(content) : content.order
  }

  /** The score of the member in bytes [from, to); NaN: there is no such member. */
  score(bytes: Buffer, from: number, to: number): number {
    const content = this.#content
    if (typeof content === 'string') return this.#open(content).score(bytes, from, to)
    return content.table.get(bytes, from, to) ? found.bytes.readDoubleLE(found.from) : Number.NaN
  }

  /**
   * Adds the member in bytes [from, to), which must be new.
   *
   * @param score not NaN; -0 becomes 0
   * @param prng  source of the table's hash key, if the set becomes large
   */
  add(bytes: Buffer, from: number, to: number, score: number, prng: Prng): void {
    const isLarge = this.#size >= SMALL_MEMBERS_MAX || to - from > SMALL_MEMBER_BYTES_MAX
    if (isLarge && typeof this.#content === 'string') this.#enlarge(prng)
    this.#put(bytes, from, to, score)
  }

  /** Gives the member in bytes [from, to), which has the score `old`, a new one. */
  move(bytes: Buffer, from: number, to: number, old: number, score: number): void {
    const content = this.#content
    probe.atEntry(old, bytes, from, to)
    if (typeof content === 'string') {
      this.#open(content).remove(shared.seek(probe), 1)
      shared.insert(shared.seek(probe.atEntry(score, bytes, from, to)), probe)
      this.#close()
      return
    }
    content.order.remove(probe)
    this.#put(bytes, from, to, score)
  }

  #put(bytes: Buffer, from: number, to: number, score: number): void {
    const content = this.#content
    probe.atEntry(score, bytes, from, to)
    if (typeof content === 'string') {
      this.#open(content).insert(shared.seek(probe), probe)
      this.#close()
      return
    }
    scoreBytes.writeDoubleLE(score + 0)
    content.table.set(bytes, from, to, scoreBytes, 0, SCORE_BYTES)
    content.order.insert(probe)
    this.#size = content.order.size
  }

  #enlarge(prng: Prng): void {
    const small = this.#order
    this.#content = {
      table: new MemberTable(prng.next(), prng.next(), true),
      order: new ScoredOrder(),
    }
    small.visit(0, this.#size, false, (bytes, from, to, score) => this.#put(bytes, from, to, score))
  }

  /** Removes the member in bytes [from, to). @returns false: it did not exist */
  remove(bytes: Buffer, from: number, to: number): boolean {
    const score = this.score(bytes, from, to)
    if (Number.isNaN(score)) return false
    const content = this.#content
    probe.atEntry(score, bytes, from, to)
    if (typeof content === 'string') {
      shared.remove(shared.seek(probe), 1)
      this.#close()
      return true
    }
    content.table.remove(bytes, from, to)
    content.order.remove(probe)
    this.#size -= 1
    return true
  }

  /**
   * Removes `count` members from the one of rank `first` on. They must exist.
   *
   * @param maySweep whether many may be removed in one pass over the table, which can join other pages
   */
  removeRange(first: number, count: number, maySweep = false): void {
    const content = this.#content
    if (typeof content === 'string') {
      this.#open(content).remove(shared.skip(0, first), count)
      this.#close()
      return
    }
    const { table, order } = content
    if (maySweep && count >= SWEPT_MIN && count * SWEPT_SHARE >= this.#size) {
      const low = comparer(order, first)
      const high = comparer(order, first + count - 1)
      const swept = table.filter((bytes, from, to, value, valueFrom) => {
        const score = value.readDoubleLE(valueFrom)
        return low(bytes, from, to, score) >= 0 && high(bytes, from, to, score) <= 0
      })
      table.removeAll(swept)
    } else order.visit(first, count, false, (bytes, from, to) => table.remove(bytes, from, to))
    order.removeRange(first, count)
    this.#size -= count
  }

  /** The rank of the member in bytes [from, to), which has `score`. */
  rank(bytes: Buffer, from: number, to: number, score: number): number {
    return this.#order.rank(probe.atEntry(score, bytes, from, to))
  }

  /** Number of members with a lower score; `orEqual`: or with this one. */
  countBelow(score: number, orEqual: boolean): number {
    return this.#order.rank(probe.atScore(score, orEqual))
  }

  /** Like `countBelow`, by the bytes of members. It has a meaning only if all scores are equal. */
  countBefore(member: Buffer, orEqual: boolean): number {
    return this.#order.rank(probe.atMember(member, orEqual))
  }

  /** Visits `count` members from the one of rank `first` on, which must exist; `isReverse`: the last of them first. */
  visit(first: number, count: number, isReverse: boolean, visit: VisitScored): void {
    this.#order.visit(first, count, isReverse, visit)
  }

  each(visit: VisitScored): void {
    this.visit(0, this.#size, false, visit)
  }

  /** As `MemberTable.scan`. A small set is visited as a whole, as in Redis. */
  scan(from: number, count: number, visit: VisitScored): number {
    const content = this.#content
    if (typeof content !== 'string') return content.table.scan(from, count, withScore(visit))
    this.each(visit)
    return 0
  }

  /** As `MemberTable.drawer`. The set must not be empty. */
  drawer(count: number, prng: Prng, visit: VisitScored): () => void {
    const content = this.#content
    if (typeof content !== 'string') return content.table.drawer(count, prng, withScore(visit))
    return () => this.visit(prng.below(this.#size), 1, false, visit)
  }

  /** Visits `count` different random members. The set must have more. */
  choose(count: number, prng: Prng, visit: VisitScored): void {
    const content = this.#content
    if (typeof content !== 'string') {
      content.table.choose(count, prng, withScore(visit))
      return
    }
    // Selection sampling (Fan et al., 1962).
    let unseen = this.#size
    let left = count
    this.each((bytes, from, to, score) => {
      if (prng.below(unseen) < left) {
        visit(bytes, from, to, score)
        left -= 1
      }
      unseen -= 1
    })
  }

  memoryBytes(): number {
    const content = this.#content
    if (typeof content === 'string') return SMALL_OVERHEAD_BYTES + content.length
    return LARGE_OVERHEAD_BYTES + content.table.memoryBytes() + content.order.memoryBytes()
  }

  copy(): SortedSet {
    const content = this.#content
    if (typeof content === 'string') return new SortedSet(content, this.#size)
    return new SortedSet({ table: content.table.copy(), order: content.order.copy() }, this.#size)
  }

  /** See value.ts. */
  fork(): SortedSet {
    const content = this.#content
    if (typeof content === 'string') return new SortedSet(content, this.#size)
    return new SortedSet({ table: content.table.fork(), order: content.order.fork() }, this.#size)
  }

  cut(): Cut {
    const content = this.#content
    if (typeof content === 'string') return cutOfSmall(content)
    return cutOfLarge(content.order.share(), content.table.cut(0))
  }
}
