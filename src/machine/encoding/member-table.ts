// Members in pages, found by their hash (extendible hashing, Fagin et al., 1979). A set is such a table. In the
// table of a hash or a sorted set, each member has a value.
//
// The highest `bits` bits of a hash select a place in the directory, which refers to a page. A full page is
// divided in two by the next bit. The directory doubles when a page needs more bits than it has. So each
// step moves only one page. Pages are in the order of hashes: a scan that continues at a hash misses no
// member, even if pages were divided or joined in the meantime.
//
// A cut shares the pages. After a cut, a page is copied before its first change.

import type { Prng } from '../prng.ts'
import { halfSip } from './half-sip.ts'
import { drawerOf } from './member-drawer.ts'
import { memberBytes, PAGE_MEMBERS_MAX, Page, type VisitMember } from './member-page.ts'
import { cutOfTable } from './member-table-cut.ts'
import type { Cut } from './part.ts'

/** Two neighbours with fewer members are joined. Far below a full page, so that it is not divided again soon. */
const JOINED_MEMBERS_MAX = PAGE_MEMBERS_MAX / 4
const JOINED_BYTES_MAX = 2048
/** Most bits of the directory: 4 million places. In larger tables the pages grow. */
const BITS_MAX = 22
const HASH_BITS = 32
const TWO_32 = 0x1_0000_0000
const NO_BYTES = Buffer.alloc(0)

/** Members visited in the time of one random draw, in a table that fits CPU caches and in a larger one. */
const WALKED_SHARE_CACHED = 32
const WALKED_SHARE = 256
const CACHED_MAX = 100_000
/** Members that are indexed in the time that the index saves one draw. */
const INDEXED_SHARE = 8
const INDEXED_DRAWS_MIN = 1024

/** Approximate memory of a table, of a place in its directory and of a page, besides members. */
const TABLE_OVERHEAD_BYTES = 128
const PLACE_BYTES = 8
const PAGE_OVERHEAD_BYTES = 256

/** Chosen members of one page, which contains `hash`. `places` are their rising positions. */
export type Choice = { readonly page: Page; readonly hash: number; readonly places: number[] }

export class MemberTable {
  #size = 0
  /** Bytes of all members and values. */
  #bytes = 0
  readonly #key0: number
  readonly #key1: number
  /** Pages by the highest bits of a hash: 2^bits places. */
  #directory: Page[]
  #bits = 0
  #pageCount = 1
  /** Number of pages whose depth is `#bits`. */
  #deepest = 1
  #epoch = 0

  /** An empty table. The hash key must be random, so that clients cannot predict hashes. */
  constructor(key0: number, key1: number, hasValues: boolean) {
    this.#key0 = key0
    this.#key1 = key1
    this.#directory = [new Page(NO_BYTES, 0, 0, hasValues)]
  }

  /**
   * Takes over `pages`, which are in the order of hashes. The table must be new.
   *
   * @returns false: they do not cover each hash exactly once
   */
  adopt(pages: readonly Page[]): boolean {
    let covered = 0
    for (const { depth } of pages) {
      // Each page must begin at a multiple of its width.
      if (depth > BITS_MAX || covered % 2 ** (BITS_MAX - depth) !== 0) return false
      covered += 2 ** (BITS_MAX - depth)
    }
    if (covered !== 2 ** BITS_MAX) return false
    this.#bits = pages.reduce((bits, page) => Math.max(bits, page.depth), 0)
    this.#directory = []
    this.#deepest = 0
    this.#pageCount = pages.length
    for (const page of pages) {
      const places = 2 ** (this.#bits - page.depth)
      for (let i = 0; i < places; i += 1) this.#directory.push(page)
      this.#size += page.count
      this.#bytes += page.contentBytes
      if (page.depth === this.#bits) this.#deepest += 1
    }
    return true
  }

  get size(): number {
    return this.#size
  }

  /** Approximate bytes of `count` members with their values. */
  bytesOf(count: number): number {
    return (this.#bytes * count) / this.#size
  }

  #hash(bytes: Uint8Array, from: number, to: number): number {
    return halfSip(this.#key0, this.#key1, bytes, from, to)
  }

  #firstHash(place: number): number {
    return place * 2 ** (HASH_BITS - this.#bits)
  }

  #place(hash: number): number {
    return this.#bits === 0 ? 0 : hash >>> (HASH_BITS - this.#bits)
  }

  has(bytes: Uint8Array, from = 0, to: number = bytes.length): boolean {
    const hash = this.#hash(bytes, from, to)
    return (this.#directory[this.#place(hash)] as Page).find(hash, bytes, from, to) >= 0
  }

  /** Whether the member in bytes [from, to) exists. Then `found` (member-page.ts) is its value. */
  get(bytes: Uint8Array, from: number, to: number): boolean {
    const hash = this.#hash(bytes, from, to)
    const page = this.#directory[this.#place(hash)] as Page
    const at = page.find(hash, bytes, from, to)
    if (at >= 0) page.valueAt(at)
    return at >= 0
  }

  /**
   * Adds the member in bytes [from, to), or replaces its value. The value is copied from [valueFrom, valueTo) of
   * `value`, which must not be memory of this table. A table without values ignores it.
   *
   * @returns whether the member is new
   */
  set(
    bytes: Uint8Array,
    from: number,
    to: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
  ): boolean {
    const hash = this.#hash(bytes, from, to)
    let page = this.#directory[this.#place(hash)] as Page
    const at = page.find(hash, bytes, from, to)
    if (at >= 0 && !page.hasValues) return false
    while (at < 0 && page.count >= PAGE_MEMBERS_MAX && page.depth < BITS_MAX) {
      this.#divide(page, this.#place(hash))
      page = this.#directory[this.#place(hash)] as Page
    }
    page = this.#owned(page, this.#place(hash))
    this.#bytes -= page.contentBytes
    if (at < 0) page.append(hash, bytes, from, to, value, valueFrom, valueTo)
    else page.replace(at, value, valueFrom, valueTo)
    this.#bytes += page.contentBytes
    if (at < 0) this.#size += 1
    return at < 0
  }

  /** Removes the member in bytes [from, to). @returns false: it did not exist */
  remove(bytes: Uint8Array, from: number, to: number): boolean {
    const hash = this.#hash(bytes, from, to)
    const place = this.#place(hash)
    const page = this.#directory[place] as Page
    const at = page.find(hash, bytes, from, to)
    if (at < 0) return false
    this.#removeAt(page, place, at)
    return true
  }

  #removeAt(page: Page, place: number, at: number): void {
    const owned = this.#owned(page, place)
    this.#bytes -= owned.contentBytes
    owned.remove(at)
    this.#bytes += owned.contentBytes
    this.#size -= 1
    this.#join(owned, place)
  }

  /** `page`, which is at `place`, or a new copy at that place if a cut shares the page. */
  #owned(page: Page, place: number): Page {
    if (page.epoch === this.#epoch) return page
    const copy = page.copy(this.#epoch)
    this.#put(copy, place)
    return copy
  }

  /** Puts `page` at all places of its range, which contains `place`. */
  #put(page: Page, place: number): void {
    const places = 2 ** (this.#bits - page.depth)
    const first = place - (place % places)
    for (let i = first; i < first + places; i += 1) this.#directory[i] = page
  }

  /** Divides `page`, which is at `place`, by one more bit. */
  #divide(page: Page, place: number): void {
    let at = place
    if (page.depth === this.#bits) {
      this.#directory = this.#directory.flatMap(each => [each, each])
      this.#bits += 1
      this.#deepest = 0
      at *= 2
    }
    const depth = page.depth + 1
    const room = page.used >> 1
    const low = new Page(Buffer.allocUnsafeSlow(room), depth, this.#epoch, page.hasValues)
    const high = new Page(Buffer.allocUnsafeSlow(room), depth, this.#epoch, page.hasValues)
    const bit = HASH_BITS - depth
    for (let from = 0; from < page.used;) {
      const body = page.memberAt(from)
      const hash = this.#hash(page.bytes, body, body + memberBytes)
      const half = (hash >>> bit) & 1 ? high : low
      const end = page.endOf(from)
      half.take(page, from, end, 1)
      from = end
    }
    const places = 2 ** (this.#bits - depth)
    const first = at - (at % (places * 2))
    this.#put(low, first)
    this.#put(high, first + places)
    if (depth === this.#bits) this.#deepest += 2
    this.#pageCount += 1
  }

  /** Joins `page`, which is at `place`, with its neighbour as long as both are nearly empty. */
  #join(page: Page, place: number): void {
    let joined = page
    while (joined.depth > 0 && joined.count < JOINED_MEMBERS_MAX) {
      const places = 2 ** (this.#bits - joined.depth)
      const first = place - (place % (places * 2))
      const low = this.#directory[first] as Page
      const high = this.#directory[first + places] as Page
      if (low.depth !== high.depth || low.count + high.count > JOINED_MEMBERS_MAX) break
      if (low.used + high.used > JOINED_BYTES_MAX) break
      const { depth } = joined
      const bytes = Buffer.allocUnsafeSlow(low.used + high.used)
      joined = new Page(bytes, depth - 1, this.#epoch, low.hasValues)
      joined.take(low, 0, low.used, low.count)
      joined.take(high, 0, high.used, high.count)
      this.#put(joined, place)
      if (depth === this.#bits) this.#deepest -= 2
      this.#pageCount -= 1
    }
    if (this.#deepest === 0) this.#shrink()
  }

  /** Shrinks the directory to the bits that pages need. */
  #shrink(): void {
    let depth = 0
    for (const page of this.#pages()) depth = Math.max(depth, page.depth)
    const step = 2 ** (this.#bits - depth)
    this.#directory = this.#directory.filter((_, i) => i % step === 0)
    this.#bits = depth
    for (const page of this.#pages()) if (page.depth === depth) this.#deepest += 1
  }

  /** All pages, in the order of hashes. */
  *#pages(): Generator<Page> {
    for (let i = 0; i < this.#directory.length;) {
      const page = this.#directory[i] as Page
      yield page
      i += 2 ** (this.#bits - page.depth)
    }
  }

  /**
   * Visits about `count` members by whole pages, from the one of hash `from` on.
   *
   * @returns the hash to continue from; 0: the end
   */
  scan(from: number, count: number, visit: VisitMember): number {
    if (from >= TWO_32) return 0
    let hash = from
    for (let left = count; left > 0;) {
      const place = this.#place(hash)
      const page = this.#directory[place] as Page
      page.each(visit)
      // Empty pages take time as well.
      left -= Math.max(1, page.count)
      const places = 2 ** (this.#bits - page.depth)
      const next = place - (place % places) + places
      if (next === this.#directory.length) return 0
      hash = this.#firstHash(next)
    }
    return hash
  }

  each(visit: VisitMember): void {
    for (const page of this.#pages()) page.each(visit)
  }

  /** Sets `picked` to a random member, all with equal probability. The table must not be empty. */
  #pick(prng: Prng): void {
    for (;;) {
      const place = this.#place(prng.next())
      const page = this.#directory[place] as Page
      // A page with a wider range is selected more often, so more of its draws must fail.
      const width = this.#bits - page.depth
      const tags = this.#bits === 0 ? page.count : PAGE_MEMBERS_MAX * 2 ** width
      const i = prng.below(Math.min(tags, TWO_32))
      if (i >= page.count) continue
      picked.page = page
      picked.place = place
      picked.at = page.nth(i)
      return
    }
  }

  /** A function that does what `random` does, for about `count` calls. The table must not change meanwhile. */
  drawer(count: number, prng: Prng, visit: VisitMember): () => void {
    const isMany = count >= INDEXED_DRAWS_MIN && count * INDEXED_SHARE >= this.#size
    if (!isMany || this.#bits === 0) return () => this.random(prng, visit)
    return drawerOf(this.#directory, this.#bits, this.#size, prng, visit)
  }

  /** Visits a random member. The table must not be empty. */
  random(prng: Prng, visit: VisitMember): void {
    this.#pick(prng)
    picked.page.visit(picked.at, visit)
  }

  /**
   * Removes a random member. The table must not be empty.
   *
   * @param visit sees it first, and returns whether to remove it
   */
  pop(prng: Prng, visit: (bytes: Buffer, from: number, to: number) => boolean): boolean {
    this.#pick(prng)
    const { page, place, at } = picked
    const body = page.memberAt(at)
    const goes = visit(page.bytes, body, body + memberBytes)
    if (goes) this.#removeAt(page, place, at)
    return goes
  }

  /** Visits `count` different random members. The table must have more. @returns which ones */
  choose(count: number, prng: Prng, visit: VisitMember): readonly Choice[] {
    const share = this.#size > CACHED_MAX ? WALKED_SHARE : WALKED_SHARE_CACHED
    const isWalked = count * share > this.#size
    return isWalked ? this.#walk(count, prng, visit) : this.#draw(count, prng, visit)
  }

  /** Visits all members in order: selection sampling (Fan et al., 1962). */
  #walk(count: number, prng: Prng, visit: VisitMember): Choice[] {
    const choices: Choice[] = []
    let unseen = this.#size
    let left = count
    for (let hash = 0; left > 0;) {
      const page = this.#directory[this.#place(hash)] as Page
      const places: number[] = []
      for (let at = 0; at < page.used; unseen -= 1) {
        if (prng.below(unseen) < left) {
          page.visit(at, visit)
          places.push(at)
          left -= 1
        }
        at = page.endOf(at)
      }
      if (places.length > 0) choices.push({ page, hash, places })
      hash += 2 ** (HASH_BITS - page.depth)
    }
    return choices
  }

  #draw(count: number, prng: Prng, visit: VisitMember): Choice[] {
    const choices = new Map<Page, Choice>()
    for (let left = count; left > 0;) {
      this.#pick(prng)
      const { page, place, at } = picked
      const choice = choices.get(page) ?? { page, hash: this.#firstHash(place), places: [] }
      if (choice.places.includes(at)) continue
      page.visit(at, visit)
      choice.places.push(at)
      choices.set(page, choice)
      left -= 1
    }
    for (const { places } of choices.values()) places.sort((a, b) => a - b)
    return [...choices.values()]
  }

  /** The members for which `holds` is true. It sees all of them. */
  filter(holds: (...member: Parameters<VisitMember>) => boolean): readonly Choice[] {
    const choices: Choice[] = []
    let [hash, at] = [0, 0]
    let places: number[] = []
    const note: VisitMember = (bytes, from, to, value, valueFrom, valueTo) => {
      if (holds(bytes, from, to, value, valueFrom, valueTo)) places.push(at)
    }
    for (const page of this.#pages()) {
      places = []
      for (at = 0; at < page.used;) at = page.visit(at, note)
      if (places.length > 0) choices.push({ page, hash, places })
      hash += 2 ** (HASH_BITS - page.depth)
    }
    return choices
  }

  /** Removes the members that `choose` or `filter` has just returned. */
  removeAll(choices: readonly Choice[]): void {
    for (const { page, hash, places } of choices) {
      const owned = this.#owned(page, this.#place(hash))
      this.#bytes -= owned.contentBytes
      owned.removeAll(places)
      this.#bytes += owned.contentBytes
      this.#size -= places.length
    }
    for (const { hash } of choices) {
      const place = this.#place(hash)
      this.#join(this.#directory[place] as Page, place)
    }
  }

  memoryBytes(): number {
    const pages = this.#pageCount * PAGE_OVERHEAD_BYTES + this.#directory.length * PLACE_BYTES
    return TABLE_OVERHEAD_BYTES + pages + this.#bytes
  }

  /** An equal table with its own memory. */
  copy(): MemberTable {
    const { hasValues } = this.#directory[0] as Page
    return this.copyTo((key0, key1) => new MemberTable(key0, key1, hasValues))
  }

  /** Fills the table that `create` makes for this hash key with copies of the pages. */
  protected copyTo<T extends MemberTable>(create: (key0: number, key1: number) => T): T {
    const copy = create(this.#key0, this.#key1)
    copy.adopt(Array.from(this.#pages(), page => page.copy(0).ownLongValues()))
    return copy
  }

  /** An equal table that shares the pages, as a cut does. */
  fork(): MemberTable {
    return this.forkTo((key0, key1) => new MemberTable(key0, key1, false))
  }

  /** Makes a fork of the table that `create` makes for this hash key. */
  protected forkTo<T extends MemberTable>(create: (key0: number, key1: number) => T): T {
    const table = create(this.#key0, this.#key1)
    this.#epoch += 1
    table.#epoch = this.#epoch
    table.#directory = this.#directory.slice()
    table.#size = this.#size
    table.#bytes = this.#bytes
    table.#bits = this.#bits
    table.#pageCount = this.#pageCount
    table.#deepest = this.#deepest
    return table
  }

  /** @param tag one byte for the owner of the table, which the builder returns */
  cut(tag: number): Cut {
    this.#epoch += 1
    return cutOfTable({ key0: this.#key0, key1: this.#key1, tag }, [...this.#pages()])
  }
}

/** Result of the last `#pick`. */
const picked = { page: new Page(NO_BYTES, 0, 0, false), place: 0, at: 0 }
