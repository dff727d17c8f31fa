// Arguments of SCAN, and of the commands that scan one value.

import type { Argv } from '../../base/argv.ts'
import { UNDO_LEVEL } from '../../base/level.ts'
import { type ApplyContext, isError } from '../command.ts'
import { type Glob, matchingTooLong, readGlob } from '../glob.ts'
import { type MatchBudget, UNLIMITED } from '../glob-piece.ts'
import { clampToSafe, parseInteger } from '../integers.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { KeyspaceShared } from '../keys/keyspace-shared.ts'
import {
  array,
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  notInteger,
  type Reply,
  syntaxError,
  text,
} from '../replies/reply.ts'

const COUNT_DEFAULT = 10
/** Nanoseconds to make a text of a byte of a long member. */
const COPIED_BYTE = 0.25
const COPIED_FREE_BYTES = 4096
const CURSOR = /^[0-9]{1,20}$/
const CURSOR_MAX = (1n << 64n) - 1n

const invalidCursor = fail('ERR invalid cursor')
/** The reply for a key that does not exist. */
export const SCANNED_NONE = array([text('0'), EMPTY_ARRAY])

export type ScanOptions = {
  readonly count: number
  /** null: all. */
  readonly pattern: Glob | null
  /** TYPE in lower case; null: any. */
  readonly type: string | null
  /** Whether members are returned without their values. */
  readonly isBare: boolean
}

/**
 * The options from word `first` on.
 *
 * @param takesType whether TYPE is one of them
 * @param bare the option that leaves out the values, such as NOVALUES; null: there is none
 */
export function parseScanOptions(
  argv: Argv,
  first: number,
  takesType: boolean,
  bare: string | null = null,
): ScanOptions | ErrorReply {
  let count = COUNT_DEFAULT
  let word = '*'
  let type: string | null = null
  let isBare = false
  for (let i = first; i < argv.count; i += 2) {
    if (bare !== null && argv.is(i, bare)) {
      isBare = true
      i -= 1
    } else if (i + 1 >= argv.count) {
      return syntaxError
    } else if (argv.is(i, 'COUNT')) {
      const value = parseInteger(argv, i + 1)
      if (value === null) return notInteger
      if (value < 1) return syntaxError
      count = clampToSafe(value)
    } else if (argv.is(i, 'MATCH')) {
      word = argv.latin1(i + 1)
    } else if (takesType && argv.is(i, 'TYPE')) {
      type = argv.latin1(i + 1).toLowerCase()
    } else {
      return syntaxError
    }
  }
  // Only the last pattern is read, since each may take a while.
  const pattern = word === '*' ? null : readGlob(word)
  return isError(pattern) ? pattern : { count, pattern, type, isBare }
}

/** The pattern of one command that visits keys or members. A script counts the work. */
export class Matcher {
  readonly #shared: KeyspaceShared
  readonly #pattern: Glob | null
  readonly #budget: MatchBudget
  #hasGivenUp = false

  /** @param pattern null: all fit */
  constructor({ shared }: Keyspace, pattern: Glob | null, at: ApplyContext) {
    this.#shared = shared
    this.#pattern = pattern
    this.#budget = at.level >= UNDO_LEVEL ? at.room : UNLIMITED
  }

  fitsKey(key: string): boolean {
    const pattern = this.#pattern
    if (pattern === null) return true
    if (this.#hasGivenUp || !this.#shared.spend(pattern.work(key.length))) return false
    const fits = pattern.matchesWithin(key, this.#budget)
    this.#hasGivenUp = fits === null
    return fits === true
  }

  /** The same for the member in bytes [from, to). */
  fitsMember(bytes: Buffer, from: number, to: number): boolean {
    if (this.#pattern === null) return true
    if (this.#hasGivenUp || !this.#shared.spend(to - from)) return false
    if (to - from > COPIED_FREE_BYTES) {
      this.#budget.matchLeft -= (to - from) * COPIED_BYTE
      this.#hasGivenUp = this.#budget.matchLeft < 0
    }
    return !this.#hasGivenUp && this.fitsKey(bytes.latin1Slice(from, to))
  }

  /** `reply`, or an error if it may lack something. */
  checked(reply: Reply): Reply {
    return this.#hasGivenUp ? matchingTooLong : reply
  }
}

export type MemberScan = {
  readonly key: string
  readonly cursor: number
  /** An error in the options is returned only if the key exists, as in Redis. */
  readonly options: ScanOptions | ErrorReply
}

/** Parses `key cursor [options]`. @param bare as for `parseScanOptions` */
export function parseMemberScan(argv: Argv, bare: string | null): MemberScan | ErrorReply {
  const word = argv.latin1(2)
  if (!CURSOR.test(word) || BigInt(word) > CURSOR_MAX) return invalidCursor
  const options = parseScanOptions(argv, 3, false, bare)
  return { key: argv.latin1(1), cursor: Number(word), options }
}
