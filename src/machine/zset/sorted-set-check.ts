// What a wary builder checks of a sorted set, block by block and member by member.

import type { VisitMember } from '../encoding/member-page.ts'
import { memberFrom, Probe, readEntry, scoreOfEntry, type VisitScored } from './scored-entry.ts'
import type { ScoredOrder } from './scored-order.ts'
import { SCORE_BYTES, SMALL_MEMBER_BYTES_MAX } from './sorted-set.ts'

/** @returns what the owner of the set finds wrong with an entry, or null */
export type JudgeEntry = (...entry: Parameters<VisitScored>) => string | null

export class SortedSetCheck {
  /** The first thing that was found wrong. */
  flaw: string | null = null
  readonly #judge: JudgeEntry
  /** At the entry that was checked last. */
  readonly #probe = new Probe()

  constructor(judge: JudgeEntry) {
    this.#judge = judge
  }

  /** @param bytes the whole entries of the next block */
  block(bytes: Buffer, judge = this.#judge): void {
    const probe = this.#probe
    for (let at = 0; at < bytes.length && this.flaw === null;) {
      const end = readEntry(bytes, at)
      const from = memberFrom
      const score = scoreOfEntry(bytes)
      const rises = !probe.isOrdered || probe.compare(bytes, end) > 0
      probe.atEntry(score, bytes, from, end)
      const isNormal = probe.entryBytes === end - at && probe.compare(bytes, end) === 0
      if (Number.isNaN(score) || !isNormal) this.flaw = 'a score is a number in normal form'
      else this.flaw = rises ? judge(bytes, from, end, score) : 'the entries of a sorted set rise'
      at = end
    }
  }

  /** @param bytes the whole entries of a small set */
  small(bytes: Buffer): void {
    const members = new Set<string>()
    this.block(bytes, (_bytes, from, to, score) => {
      const member = bytes.latin1Slice(from, to)
      if (members.has(member) || member.length > SMALL_MEMBER_BYTES_MAX)
        return 'a small sorted set has short and distinct members'
      members.add(member)
      return this.#judge(bytes, from, to, score)
    })
  }

  /** Checks the members of the table, after all blocks. If the sizes are equal too, both have the same entries. */
  members(order: () => ScoredOrder): VisitMember {
    return (bytes, from, to, value, valueFrom, valueTo) => {
      const score = valueTo - valueFrom === SCORE_BYTES ? value.readDoubleLE(valueFrom) : Number.NaN
      if (Number.isNaN(score) || !order().has(this.#probe.atEntry(score, bytes, from, to)))
        this.flaw ??= 'the order and the table of a sorted set have the same entries'
    }
  }
}
