// The trimming options of XADD and XTRIM: MAXLEN, MINID, LIMIT and the reference policy (semantics.md 7.2).

import type { Argv } from '../../../base/argv.ts'
import { GONE_ENTRIES_LEVEL, type Level } from '../../../base/level.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import { type ErrorReply, fail, invalidStreamId, notInteger } from '../../replies/reply.ts'
import { foreseeTrim, foreseeTrimByReferences } from '../extents/look-ahead.ts'
import type { RefPolicy } from '../groups/references.ts'
import { parseId } from '../id-text.ts'
import type { Stream } from '../stream.ts'
import { MIN_ID, type StreamId } from '../stream-id.ts'

const twoStrategies = fail(
  'ERR syntax error, MAXLEN and MINID options at the same time are not compatible',
)
const negativeMaxLength = fail('ERR The MAXLEN argument must be >= 0.')
const negativeLimit = fail('ERR The LIMIT argument must be >= 0.')
const limitWithoutStrategy = fail(
  'ERR syntax error, LIMIT cannot be used without specifying a trimming strategy',
)
const limitWithoutTilde = fail(
  'ERR syntax error, LIMIT cannot be used without the special ~ option',
)
/** As in Redis, `~` without LIMIT removes at most this many full blocks, or entries if blocks are unlimited. */
const LIMIT_BLOCKS = 100
const LIMIT_UNBOUND = 10_000
const LIMIT_MAX = 1_000_000
const TILDE = 0x7e
const EQUALS = 0x3d

/** The reference policy in word i; null: it is another word. */
export function refPolicyAt(argv: Argv, i: number): RefPolicy | null {
  const length = argv.length(i)
  if (length === 7) return argv.is(i, 'KEEPREF') ? 'keep' : null
  if (length === 6) return argv.is(i, 'DELREF') ? 'drop' : null
  return length === 5 && argv.is(i, 'ACKED') ? 'acked' : null
}

/** The trimming options of one command. Reused for each XADD. */
export class Trim {
  strategy: 'none' | 'maxlen' | 'minid' = 'none'
  approximate = false
  maxLength = 0
  minId: StreamId = MIN_ID
  /** The value of LIMIT; 0: no limit. */
  limit = 0
  #limitGiven = false
  /** null: not given, which means KEEPREF. */
  #policy: RefPolicy | null = null

  /** Whether any of the options was given. */
  get isGiven(): boolean {
    return this.strategy !== 'none' || this.#policy !== null || this.#limitGiven
  }

  get policy(): RefPolicy {
    return this.#policy ?? 'keep'
  }

  reset(): void {
    this.strategy = 'none'
    this.approximate = false
    this.limit = 0
    this.#limitGiven = false
    this.#policy = null
  }

  /**
   * Parses the option at word i if it is one of these.
   *
   * @returns the position after it; 0: it is another word
   */
  parse(argv: Argv, i: number): number | ErrorReply {
    const policy = refPolicyAt(argv, i)
    if (policy !== null) {
      if (this.#policy !== null) return 0
      this.#policy = policy
      return i + 1
    }
    if (i + 1 >= argv.count) return 0
    if (argv.is(i, 'MAXLEN')) return this.#parseThreshold(argv, i, 'maxlen')
    if (argv.is(i, 'MINID')) return this.#parseThreshold(argv, i, 'minid')
    if (!argv.is(i, 'LIMIT')) return 0
    const limit = parseInteger(argv, i + 1)
    if (limit === null) return notInteger
    if (limit < 0) return negativeLimit
    this.limit = clampToSafe(limit)
    this.#limitGiven = true
    return i + 2
  }

  #parseThreshold(argv: Argv, i: number, strategy: 'maxlen' | 'minid'): number | ErrorReply {
    if (this.strategy !== 'none') return twoStrategies
    let word = i + 1
    this.approximate = false
    if (i + 2 < argv.count && argv.length(word) === 1) {
      const sign = argv.buffer[argv.from(word)]
      this.approximate = sign === TILDE
      if (sign === TILDE || sign === EQUALS) word += 1
    }
    if (strategy === 'maxlen') {
      const max = parseInteger(argv, word)
      if (max === null) return notInteger
      if (max < 0) return negativeMaxLength
      this.maxLength = clampToSafe(max)
    } else {
      const id = parseId(argv, word)
      if (id === null) return invalidStreamId
      this.minId = id
    }
    this.strategy = strategy
    return word + 1
  }

  /**
   * Checks the combination of all options.
   *
   * @param required the error without MAXLEN and MINID; null: they are optional
   */
  finish(required: ErrorReply | null): ErrorReply | null {
    if (this.strategy === 'none') {
      if (this.limit > 0) return limitWithoutStrategy
      if (required !== null) return required
    }
    return this.#limitGiven && !this.approximate ? limitWithoutTilde : null
  }

  /** Most entries to remove; 0: no limit. A batch raises it by its further entries, or it would outgrow its trims. */
  #limitOf(blockEntries: number, added: number): number {
    const usual =
      blockEntries === 0 ? LIMIT_UNBOUND : Math.min(LIMIT_BLOCKS * blockEntries, LIMIT_MAX)
    const limit = this.#limitGiven || !this.approximate ? this.limit : usual
    return limit > 0 && added > 1 ? limit + added - 1 : limit
  }

  /** Asks for what `apply` will read of extents. @param added entries that the stream gets before */
  foresee(stream: Stream, blockEntries: number, added: number): void {
    if (this.strategy === 'none') return
    const minId = this.strategy === 'minid' ? this.minId : null
    const { policy } = this
    const { approximate } = this
    const bounds = {
      max: this.maxLength - added,
      minId,
      approximate,
      limit: this.#limitOf(blockEntries, added),
    }
    if (policy === 'keep' || stream.groups.size === 0) foreseeTrim(stream.runs, bounds)
    else foreseeTrimByReferences(stream.runs, bounds, stream.groups, policy)
  }

  /**
   * @param blockEntries most entries of a stream block; 0: no limit
   * @param added        entries that the command has appended
   * @returns how many entries were removed
   */
  apply(stream: Stream, level: Level, blockEntries: number, added = 0): number {
    if (this.strategy === 'none') return 0
    const limit = this.#limitOf(blockEntries, added)
    const { policy } = this
    const minId = this.strategy === 'minid' ? this.minId : null
    // Without groups there are no references, and whole blocks can be removed at once.
    return policy !== 'keep' && stream.groups.size > 0
      ? stream.trimByReferences(
          this.maxLength,
          minId,
          this.approximate,
          limit,
          policy,
          level < GONE_ENTRIES_LEVEL,
        )
      : stream.trim(this.maxLength, minId, this.approximate, limit)
  }
}
