// Restores a table of members from the parts that member-table-cut.ts wrote.

import type { Reader } from '../../base/bytes.ts'
import { halfSip } from './half-sip.ts'
import {
  countMembers,
  memberBytes,
  PAGE_MEMBERS_MAX,
  Page,
  type VisitMember,
} from './member-page.ts'
import { MemberTable } from './member-table.ts'
import type { TableFacts } from './member-table-cut.ts'
import { type Builder, flawAtEnd } from './part.ts'

/** Fewest bytes of an item. */
const ITEM_BYTES_MIN = 3
const HASHES = 2 ** 32

export class MemberTableBuilder implements Builder<MemberTable> {
  readonly #hasValues: boolean
  readonly #isWary: boolean
  readonly #visit: VisitMember | null
  /** The lowest hash of the next page. */
  #nextHash = 0
  #facts: TableFacts | null = null
  #pageCount = 0
  readonly #pages: Page[] = []
  /** Entries of the last page whose long values are still to come, the next one last. */
  readonly #awaited: number[] = []

  /** @param isWary see `Builder` @param visit sees each member and its value once they are checked */
  constructor(hasValues: boolean, isWary = false, visit: VisitMember | null = null) {
    this.#hasValues = hasValues
    this.#isWary = isWary
    this.#visit = visit
  }

  /** The byte that the owner gave to `cut`; 0 before the first part. */
  get tag(): number {
    return this.#facts?.tag ?? 0
  }

  /** Whether the last part was read. */
  get isComplete(): boolean {
    const hasPages = this.#facts !== null && this.#pages.length === this.#pageCount
    return hasPages && this.#awaited.length === 0
  }

  read(reader: Reader): string | null {
    if (this.#facts === null) {
      const key0 = reader.u32()
      const key1 = reader.u32()
      this.#facts = { key0, key1, tag: reader.u8() }
      this.#pageCount = reader.count()
    }
    for (let left = reader.things32(ITEM_BYTES_MIN); left > 0; left -= 1) {
      const at = this.#awaited.pop()
      const flaw = at === undefined ? this.#readPage(reader) : this.#readLongValue(reader, at)
      if (flaw !== null) return flaw
      if (this.#visit !== null && this.#awaited.length === 0) this.#pages.at(-1)?.each(this.#visit)
    }
    return flawAtEnd(reader)
  }

  #readPage(reader: Reader): string | null {
    const depth = reader.u8()
    const count = reader.count()
    const bytes = reader.bytes()
    if (countMembers(bytes, this.#hasValues) !== count)
      return 'a page has as many members as it says'
    const page = new Page(bytes, depth, 0, this.#hasValues)
    page.used = bytes.length
    page.count = count
    if (this.#isWary && !this.#isSound(page))
      return 'a page has a few distinct members of its hashes'
    this.#pages.push(page)
    for (let at = 0; this.#hasValues && at < page.used; at = page.endOf(at))
      if (page.longLength(at) > 0) this.#awaited.push(at)
    this.#awaited.reverse()
    return null
  }

  /** Whether a lookup finds each member of `page`, which is the next one. */
  #isSound(page: Page): boolean {
    const { key0, key1 } = this.#facts as TableFacts
    const { bytes } = page
    const lowest = this.#nextHash
    this.#nextHash += HASHES / 2 ** page.depth
    if (page.count > PAGE_MEMBERS_MAX) return false
    for (let at = 0; at < page.used; at = page.endOf(at)) {
      const from = page.memberAt(at)
      const to = from + memberBytes
      const hash = halfSip(key0, key1, bytes, from, to) >>> 0
      if (hash < lowest || hash >= this.#nextHash) return false
      if (page.find(hash, bytes, from, to) !== at) return false
    }
    return true
  }

  #readLongValue(reader: Reader, at: number): string | null {
    const page = this.#pages.at(-1) as Page
    const value = reader.bytes()
    if (value.length !== page.longLength(at)) return 'a value has as many bytes as its page says'
    page.keepLong(at, value)
    return null
  }

  finish(): MemberTable | string {
    return this.finishAs((key0, key1) => new MemberTable(key0, key1, this.#hasValues))
  }

  /** As `finish`, for the empty table that `create` makes for the hash key. */
  finishAs<T extends MemberTable>(create: (key0: number, key1: number) => T): T | string {
    if (this.#facts === null) return 'a table has a head'
    if (!this.isComplete) return 'a table has all its pages and values'
    const table = create(this.#facts.key0, this.#facts.key1)
    return table.adopt(this.#pages) ? table : 'the pages of a table cover all hashes'
  }
}
