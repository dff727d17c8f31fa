// Restores a sorted set from the parts that sorted-set-cut.ts wrote.

import type { Reader } from '../../base/bytes.ts'
import { MemberTableBuilder } from '../encoding/member-table-builder.ts'
import { type Builder, flawAtEnd } from '../encoding/part.ts'
import { ScoredBlock } from './scored-block.ts'
import { countEntries } from './scored-entry.ts'
import { ScoredOrder } from './scored-order.ts'
import { SMALL_BYTES_MAX, SMALL_MEMBERS_MAX, SortedSet } from './sorted-set.ts'
import { type JudgeEntry, SortedSetCheck } from './sorted-set-check.ts'
import { LARGE, SMALL } from './sorted-set-cut.ts'

/** Fewest bytes of a block. */
const BLOCK_BYTES_MIN = 4

export class SortedSetBuilder implements Builder<SortedSet> {
  #small: SortedSet | null = null
  /** Blocks that are still to come; -1: the first part is. */
  #awaited = -1
  readonly #rows: ScoredBlock[][] = []
  #madeOrder: ScoredOrder | null = null
  readonly #table: MemberTableBuilder
  readonly #check: SortedSetCheck | null

  /** @param judge is asked only by a wary builder */
  constructor(isWary = false, judge: JudgeEntry = () => null) {
    const check = isWary ? new SortedSetCheck(judge) : null
    this.#check = check
    this.#table = new MemberTableBuilder(
      true,
      isWary,
      check?.members(() => this.#order),
    )
  }

  /** Only for after the last block. */
  get #order(): ScoredOrder {
    this.#madeOrder ??= new ScoredOrder(this.#rows)
    return this.#madeOrder
  }

  read(reader: Reader): string | null {
    return this.#read(reader) ?? this.#check?.flaw ?? null
  }

  #read(reader: Reader): string | null {
    if (this.#small !== null) return 'a small sorted set has one part'
    if (this.#awaited === 0) return this.#table.read(reader)
    if (this.#awaited < 0) {
      const kind = reader.u8()
      if (kind === SMALL) return this.#readSmall(reader)
      if (kind !== LARGE) return `a sorted set of kind ${kind} is unknown`
      this.#awaited = reader.count()
    }
    const count = reader.things32(BLOCK_BYTES_MIN)
    if (count > this.#awaited) return 'a sorted set has as many blocks as it says'
    this.#awaited -= count
    for (let left = count; left > 0; left -= 1) {
      if (reader.u8() === 1) this.#rows.push([])
      const bytes = reader.bytes()
      const entries = countEntries(bytes)
      const row = this.#rows.at(-1)
      if (entries < 1 || row === undefined) return 'a block has whole entries, and a row'
      this.#check?.block(bytes)
      row.push(new ScoredBlock(bytes, entries, 0))
    }
    return flawAtEnd(reader)
  }

  #readSmall(reader: Reader): string | null {
    const bytes = reader.bytes()
    const size = countEntries(bytes)
    if (size < 1 || size > SMALL_MEMBERS_MAX || bytes.length > SMALL_BYTES_MAX)
      return 'a small sorted set has a few whole entries'
    this.#check?.small(bytes)
    this.#small = new SortedSet(bytes.latin1Slice(), size)
    return flawAtEnd(reader)
  }

  finish(): SortedSet | string {
    if (this.#small !== null) return this.#small
    const table = this.#table.finish()
    if (typeof table === 'string') return table
    const order = this.#order
    if (order.size !== table.size)
      return 'the order and the table of a sorted set have the same size'
    return new SortedSet({ table, order }, order.size)
  }
}
