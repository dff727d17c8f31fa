// Sorted sets as priority queues and schedules.

import { doubleOfText, doubleText } from '../../base/double-text.ts'
import { itemsOf } from '../entry.ts'
import type { CallOptions, Executor } from '../executor.ts'
import { OptionNames } from '../option-names.ts'
import type { Word } from '../session/call.ts'
import type { Value } from '../session/value.ts'
import { waitOf } from './lists.ts'

const MS_PER_SECOND = 1_000

export type ScoredMember = { readonly member: Buffer; readonly score: number }

/** A range of scores that includes both ends. A missing end is infinite. */
export type ScoreRange = { readonly min?: number; readonly max?: number }

function scoredOf([member, score]: readonly Value[]): ScoredMember {
  return { member: member as Buffer, score: doubleOfText(String(score)) }
}

const RANGE_NAMES = new OptionNames<ScoreRange & { readonly limit?: number }>('a range of scores', {
  min: true,
  max: true,
  limit: true,
})

function endsOf(range: ScoreRange): string[] {
  RANGE_NAMES.warn(range)
  const { min, max } = range
  return [min === undefined ? '-inf' : doubleText(min), max === undefined ? 'inf' : doubleText(max)]
}

export class SortedSets {
  readonly #executor: Executor

  constructor(executor: Executor) {
    this.#executor = executor
  }

  /** Adds members with their scores, or changes their scores. @returns how many were new */
  add(
    key: Word,
    members: readonly (readonly [member: Word, score: number])[],
    options: CallOptions = {},
  ): Promise<number> {
    const words = members.flatMap(([member, score]) => [doubleText(score), member])
    return this.#executor.execute(['ZADD', key, ...words], options) as Promise<number>
  }

  /** A new member begins at 0. @returns the new score */
  async increment(key: Word, member: Word, by = 1, options: CallOptions = {}): Promise<number> {
    const args = ['ZINCRBY', key, doubleText(by), member]
    return doubleOfText(String(await this.#executor.execute(args, options)))
  }

  /** @returns how many existed */
  remove(key: Word, members: readonly Word[], options: CallOptions = {}): Promise<number> {
    return this.#executor.execute(['ZREM', key, ...members], options) as Promise<number>
  }

  /** @returns null: there is no such member */
  async score(key: Word, member: Word, options: CallOptions = {}): Promise<number | null> {
    const score = await this.#executor.execute(['ZSCORE', key, member], options)
    return score === null ? null : doubleOfText(String(score))
  }

  /** The number of members with scores in `range`. */
  count(key: Word, range: ScoreRange = {}, options: CallOptions = {}): Promise<number> {
    return this.#executor.execute(['ZCOUNT', key, ...endsOf(range)], options) as Promise<number>
  }

  /** The members with scores in `range`, lowest first, and at most `limit` of them. */
  range(
    key: Word,
    range: ScoreRange & { readonly limit?: number } = {},
    options: CallOptions = {},
  ): Promise<ScoredMember[]> {
    const limit = ['LIMIT', 0, range.limit ?? -1]
    return this.#members(['ZRANGEBYSCORE', key, ...endsOf(range), 'WITHSCORES', ...limit], options)
  }

  /** Removes and returns at most `count` members from one end. */
  pop(
    key: Word,
    end: 'lowest' | 'highest',
    count = 1,
    options: CallOptions = {},
  ): Promise<ScoredMember[]> {
    return this.#members([end === 'lowest' ? 'ZPOPMIN' : 'ZPOPMAX', key, count], options)
  }

  /** Waits for a member as `Lists.waitPop` waits for an element. @returns null: the time is over */
  async waitPop(
    key: Word,
    end: 'lowest' | 'highest',
    waitMs: number,
    options: CallOptions = {},
  ): Promise<ScoredMember | null> {
    const args = [end === 'lowest' ? 'BZPOPMIN' : 'BZPOPMAX', key, waitMs / MS_PER_SECOND]
    const found = await this.#executor.execute(args, { ...options, ...waitOf(waitMs, options) })
    return found === null ? null : scoredOf(itemsOf(found).slice(1))
  }

  async #members(args: readonly Word[], options: CallOptions): Promise<ScoredMember[]> {
    const pairs = await this.#executor.execute(args, { ...options, as: 'bytes' })
    return itemsOf(pairs).map(pair => scoredOf(itemsOf(pair)))
  }
}
