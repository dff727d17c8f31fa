// Commands of a replication stream that Slotcast must get in other words.

import { Argv } from '../../base/argv.ts'
import type { Ms } from '../../base/types.ts'
import { FIELD_EXPIRY_MAX } from '../../machine/hash/expiring-hash.ts'

type Word = Buffer | string

/** @param now when the command has come @returns null: it stays as it is */
type Rewrite = (argv: Argv, now: () => Ms) => readonly (readonly Word[])[] | null

/** The source has found them true, or it would not have sent the command. */
const COMPARISONS = ['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE']

export function wordsOf(argv: Argv, from = 0, to: number = argv.count): Word[] {
  return Array.from({ length: to - from }, (_, i) => argv.bytes(from + i))
}

/** Redis 6.2 sends times to live as it got them. They may be too large for a number. */
function absolute(argv: Argv, i: number, unitMs: number, now: Ms): string {
  const text = argv.latin1(i)
  if (!/^-?\d{1,19}$/.test(text)) return text
  const time = BigInt(text) * BigInt(unitMs) + BigInt(now)
  return String(time > Number.MAX_SAFE_INTEGER ? Number.MAX_SAFE_INTEGER : time)
}

function expire(unitMs: number): Rewrite {
  return (argv, now) => [
    ['PEXPIREAT', argv.bytes(1), absolute(argv, 2, unitMs, now()), ...wordsOf(argv, 3)],
  ]
}

function setWith(unitMs: number): Rewrite {
  return (argv, now) => [
    ['SET', argv.bytes(1), argv.bytes(3), 'PXAT', absolute(argv, 2, unitMs, now())],
  ]
}

/** The options of SET from word `first` on, with an absolute time and without conditions. */
function setOptions(argv: Argv, first: number, now: () => Ms): Word[] {
  const options: Word[] = []
  for (let i = first; i < argv.count; i += 1) {
    const word = argv.upper(i)
    if (word === 'EX' || word === 'PX') {
      i += 1
      if (i < argv.count) options.push('PXAT', absolute(argv, i, word === 'EX' ? 1000 : 1, now()))
    } else if (COMPARISONS.includes(word)) i += 1
    else if (word !== 'NX' && word !== 'XX' && word !== 'GET') options.push(word)
  }
  return options
}

const set: Rewrite = (argv, now) =>
  argv.count === 3 || (argv.count === 5 && argv.is(3, 'PXAT'))
    ? null
    : [[...wordsOf(argv, 0, 3), ...setOptions(argv, 3, now)]]

function pairs(argv: Argv, first: number, end: number, options: readonly Word[]): Word[][] {
  return Array.from({ length: (end - first) >> 1 }, (_, i) => [
    'SET',
    ...wordsOf(argv, first + 2 * i, first + 2 * i + 2),
    ...options,
  ])
}

const mset: Rewrite = argv => pairs(argv, 1, argv.count, [])

const msetex: Rewrite = (argv, now) => {
  const end = 2 + 2 * Number(argv.latin1(1))
  return end <= argv.count ? pairs(argv, 2, end, setOptions(argv, end, now)) : null
}

const del: Rewrite = argv => (argv.count === 2 ? null : wordsOf(argv, 1).map(key => ['DEL', key]))

const restore: Rewrite = (argv, now) => {
  const options = wordsOf(argv, 4)
  const isAbsolute = argv.latin1(2) === '0' || options.some(word => /^absttl$/i.test(`${word}`))
  const time = isAbsolute ? argv.bytes(2) : absolute(argv, 2, 1, now())
  return [
    ['RESTORE', argv.bytes(1), time, argv.bytes(3), ...options, ...(isAbsolute ? [] : ['ABSTTL'])],
  ]
}

/** Valkey allows later expiries of fields than Slotcast. They become the latest one. */
function withFieldExpiry(argv: Argv, at: number): ReturnType<Rewrite> {
  const isLater = Number(argv.latin1(at)) > FIELD_EXPIRY_MAX
  return isLater ? [wordsOf(argv).with(at, `${FIELD_EXPIRY_MAX}`)] : null
}

const hpexpireat: Rewrite = argv => withFieldExpiry(argv, 2)

const hsetex: Rewrite = argv => {
  for (let i = 2; i < argv.count - 1 && !argv.is(i, 'FIELDS'); i += 1)
    if (argv.is(i, 'PXAT')) return withFieldExpiry(argv, i + 1)
  return null
}

/** Words that an option of XADD and XTRIM has after its name, beside `=`. */
const STREAM_OPTIONS: Readonly<Record<string, number>> = {
  NOMKSTREAM: 0,
  KEEPREF: 0,
  DELREF: 0,
  ACKED: 0,
  MAXLEN: 1,
  MINID: 1,
  IDMPAUTO: 1,
  IDMP: 2,
}

/** A trim with `~` comes as an exact one that keeps its LIMIT, which a replica ignores. */
const withoutLimit: Rewrite = argv => {
  for (let i = 2; i < argv.count - 1;) {
    const word = argv.length(i) > 'NOMKSTREAM'.length ? '' : argv.upper(i)
    if (word === 'LIMIT') return [[...wordsOf(argv, 0, i), ...wordsOf(argv, i + 2)]]
    const more = STREAM_OPTIONS[word]
    if (more === undefined) break
    i += 1 + more + Number(word.startsWith('M') && argv.is(i + 1, '='))
  }
  return null
}

/** By name, with the fewest words. Those with several keys are split, since their slots may differ. */
const REWRITES: ReadonlyMap<string, readonly [number, Rewrite]> = new Map([
  ['SET', [3, set]],
  ['SETEX', [4, setWith(1000)]],
  ['PSETEX', [4, setWith(1)]],
  ['EXPIRE', [3, expire(1000)]],
  ['PEXPIRE', [3, expire(1)]],
  ['HPEXPIREAT', [3, hpexpireat]],
  ['HSETEX', [4, hsetex]],
  ['MSET', [3, mset]],
  ['MSETNX', [3, mset]],
  ['MSETEX', [4, msetex]],
  ['DEL', [2, del]],
  ['UNLINK', [2, del]],
  ['RESTORE', [4, restore]],
  ['RESTORE-ASKING', [4, restore]],
  ['XADD', [5, withoutLimit]],
  ['XTRIM', [4, withoutLimit]],
])

/** The commands that have the effect of `argv`. @param name its first word in capitals */
export function rewritten(name: string, argv: Argv, now: () => Ms): readonly Argv[] {
  const [wordsMin = 0, rewrite] = REWRITES.get(name) ?? []
  const commands = argv.count < wordsMin ? null : rewrite?.(argv, now)
  return commands?.map(words => Argv.from(words)) ?? [argv]
}
