// The options of SORT and SORT_RO, and the keys that they name.

import type { Argv } from '../../../base/argv.ts'
import { slotOfKey } from '../../../base/slot.ts'
import { clampToSafe, parseInteger } from '../../integers.ts'
import { type ErrorReply, fail, notInteger, syntaxError } from '../../replies/reply.ts'

/** With `before` and `after` around it, an element names a key. All texts are latin1. */
export type KeyPattern = {
  readonly before: string
  readonly after: string
  /** The field of the hash at that key; null: the string at it. */
  readonly field: Buffer | null
}

/** What GET returns: the value of a key, the element itself (`#`), or nothing (a pattern without `*`). */
export type Getter = KeyPattern | 'element' | 'nothing'

export type SortArgs = {
  readonly key: string
  /** False: BY has a pattern without `*`. */
  sorts: boolean
  isAlpha: boolean
  isDescending: boolean
  by: KeyPattern | null
  readonly getters: Getter[]
  offset: number
  /** Negative: all. */
  count: number
  destination: string | null
}

/** Number of words behind the option at word i, or 0 if they are missing. */
function operandsOf(argv: Argv, i: number): number {
  const isWithOne = argv.is(i, 'BY') || argv.is(i, 'GET') || argv.is(i, 'STORE')
  const count = isWithOne ? 1 : argv.is(i, 'LIMIT') ? 2 : 0
  return i + count < argv.count ? count : 0
}

/** Positions of the words behind the options for which `isWanted` holds. */
function operandsWhere(argv: Argv, isWanted: (i: number) => boolean): number[] {
  const words: number[] = []
  for (let i = 2; i < argv.count; i += 1) {
    const count = operandsOf(argv, i)
    if (count > 0 && isWanted(i)) words.push(i + 1)
    i += count
  }
  return words
}

/** The position of the key of the last STORE, if there is one. */
export function storeWord(argv: Argv): readonly number[] {
  return operandsWhere(argv, i => argv.is(i, 'STORE')).slice(-1)
}

/** Positions of the patterns of GET, and of those of BY that name keys. */
export function patternWords(argv: Argv): readonly number[] {
  return operandsWhere(
    argv,
    i => argv.is(i, 'GET') || (argv.is(i, 'BY') && argv.bytes(i + 1).includes('*')),
  )
}

/** A hash tag that is complete before the first `*`, or a pattern without one. */
const ONE_SLOT = /^(?:[^*{]*\{[^*}]+\}|[^*]*$)/

/** The error if a pattern may name a key in another slot than that of the sorted key. */
export function foreignPattern(argv: Argv): ErrorReply | null {
  const slot = slotOfKey(argv.latin1(1))
  for (const i of patternWords(argv)) {
    const pattern = argv.latin1(i)
    const fixed = ONE_SLOT.exec(pattern)?.[0]
    if (pattern === '#' || (fixed !== undefined && slotOfKey(fixed) === slot)) continue
    return fail(
      `ERR ${argv.upper(i - 1)} option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.`,
    )
  }
  return null
}

function readPattern(text: string): KeyPattern | null {
  const star = text.indexOf('*')
  if (star < 0) return null
  const arrow = text.indexOf('->', star)
  const hasField = arrow >= 0 && arrow + 2 < text.length
  return {
    before: text.slice(0, star),
    after: text.slice(star + 1, hasField ? arrow : text.length),
    field: hasField ? Buffer.from(text.slice(arrow + 2), 'latin1') : null,
  }
}

/** Reads the option at word i, which has its operands. */
function readOption(argv: Argv, i: number, args: SortArgs): ErrorReply | null {
  const word = argv.latin1(i + 1)
  if (argv.is(i, 'LIMIT')) {
    const offset = parseInteger(argv, i + 1)
    const count = parseInteger(argv, i + 2)
    if (offset === null || count === null) return notInteger
    args.offset = Math.max(0, clampToSafe(offset))
    args.count = clampToSafe(count)
  } else if (argv.is(i, 'BY')) {
    args.by = readPattern(word)
    if (args.by === null) args.sorts = false
  } else if (argv.is(i, 'GET')) {
    args.getters.push(word === '#' ? 'element' : (readPattern(word) ?? 'nothing'))
  } else {
    args.destination = word
  }
  return null
}

export function parseSort(argv: Argv, mayStore: boolean): SortArgs | ErrorReply {
  const args: SortArgs = {
    key: argv.latin1(1),
    sorts: true,
    isAlpha: false,
    isDescending: false,
    by: null,
    getters: [],
    offset: 0,
    count: -1,
    destination: null,
  }
  for (let i = 2; i < argv.count; i += 1) {
    const operands = operandsOf(argv, i)
    if (operands > 0 && (mayStore || !argv.is(i, 'STORE'))) {
      const error = readOption(argv, i, args)
      if (error !== null) return error
      i += operands
    } else if (argv.is(i, 'ASC') || argv.is(i, 'DESC')) {
      args.isDescending = argv.is(i, 'DESC')
    } else if (argv.is(i, 'ALPHA')) {
      args.isAlpha = true
    } else {
      return syntaxError
    }
  }
  return args
}
