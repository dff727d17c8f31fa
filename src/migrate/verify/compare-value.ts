// Compares the value of one key on both sides, page by page. Each function returns the first difference, or null.

import { isDeepStrictEqual } from 'node:util'
import { spellKey } from '../../base/readable.ts'
import { FIELD_EXPIRY_MAX } from '../../machine/hash/expiring-hash.ts'
import { ReplyError } from '../source/reply-parser.ts'
import { bytesOf, type KeyReads, listOf, type Plain } from './sides.ts'

/** A quick comparison reads only both ends of a value with more elements. */
export const QUICK_ELEMENTS_MAX = 10_000
const PAGE_BYTES = 1024 * 1024
const PIECE_BYTES = 4 * PAGE_BYTES
const PAGE_ELEMENTS_MAX = 1000
/** Redis 6.2 tells only the time that is left, and sends a replica such times too. */
const RELATIVE_EXPIRY_MS = 5_000
const NO_FIELD = -2
/** The header of a HyperLogLog, which ends with a cached count. PFCOUNT writes that on one side only. */
const SKETCH_HEADER = /^(HYLL.{4}).{8}/s

type Extent = {
  /** The memory that the value takes at the source, to choose the size of pages. */
  readonly bytes: number
  readonly isQuick: boolean
}

export type Compare = (reads: KeyReads, extent: Extent) => Promise<string | null>

export function differs(
  what: string,
  source: Plain | undefined,
  target: Plain | undefined,
): string | null {
  if (source === target) return null
  const [here, there] = [source, target].map(value => spellKey(bytesOf(value ?? 'none')))
  return `${what} is ${here} at the source, and ${there} at the target`
}

export function pageSize(count: number, { bytes }: Pick<Extent, 'bytes'>): number {
  return Math.max(1, Math.min(PAGE_ELEMENTS_MAX, Math.floor((PAGE_BYTES * count) / bytes)))
}

function sizeOf(item: Plain): number {
  return typeof item === 'string'
    ? item.length
    : listOf(item).reduce((sum, each) => sum + sizeOf(each), 0)
}

/**
 * Cuts a page of the source into pieces that the target can send. Sized for average elements, it may be huge.
 *
 * @param width the items that make one element
 */
export function* piecesOf(page: Plain | undefined, width = 1): Generator<readonly Plain[]> {
  const items = listOf(page)
  let first = 0
  let bytes = 0
  for (let end = 1; end <= items.length; end += 1) {
    bytes += sizeOf(items[end - 1] ?? null)
    if (end < items.length && (bytes < PIECE_BYTES || end % width !== 0)) continue
    yield items.slice(first, end)
    first = end
    bytes = 0
  }
}

/** Undefined if the source is too old for the command. */
function ifKnown(reply: Promise<Plain>): Promise<Plain | undefined> {
  return reply.catch((error: unknown) => {
    if (error instanceof ReplyError && error.message.includes('unknown command')) return undefined
    throw error
  })
}

export async function compareExpiry({ key, source, target }: KeyReads): Promise<string | null> {
  const [here, there] = await Promise.all([
    ifKnown(source(['PEXPIRETIME', key])),
    target(['PEXPIRETIME', key]),
  ])
  const held = (time: number): number => Math.min(time, Number.MAX_SAFE_INTEGER)
  if (here !== undefined)
    return held(Number(here)) === Number(there) ? null : differs('the expiry', here, there)
  const left = Number(await source(['PTTL', key]))
  const time = left < 0 ? left : held(Date.now() + left)
  const isNear = Math.abs(time - Number(there)) <= (left < 0 ? 0 : RELATIVE_EXPIRY_MS)
  return isNear ? null : differs('the expiry', `${time}`, there)
}

export const compareString: Compare = async ({ key, both }) => {
  const [here, there] = (await both(['GET', key])).map(
    text => text && `${text}`.replace(SKETCH_HEADER, '$1'),
  )
  return here === there ? null : 'the strings differ'
}

/** For values whose elements have positions. */
function byRanges(
  length: string,
  range: string,
  width: number,
  form: (reply: Plain) => unknown,
  ...flags: string[]
): Compare {
  return async ({ key, source, target, both }, extent) => {
    const [here, there] = await both([length, key])
    if (here !== there) return differs('the length', here, there)
    const count = Number(here)
    const page = pageSize(count, extent)
    const isCut = extent.isQuick && count > QUICK_ELEMENTS_MAX
    for (let first = 0; first < count; first = isCut && first === 0 ? count - page : first + page) {
      const last = Math.min(first + page, count) - 1
      const difference = `the elements ${first} to ${last} differ`
      let next = first
      for (const piece of piecesOf(await source([range, key, first, last, ...flags]), width)) {
        const end = next + piece.length / width
        const other = await target([range, key, next, end - 1, ...flags])
        if (!isDeepStrictEqual(form(piece), form(other))) return difference
        next = end
      }
      if (next <= last) return difference
    }
    return null
  }
}

export const compareList = byRanges('LLEN', 'LRANGE', 1, reply => reply)

/** Servers spell scores in different ways, and RESP3 puts each with its member. Adding 0 makes -0 equal to 0. */
function scored(reply: Plain): unknown {
  const score = (text: Plain): number => Number(`${text}`.replace(/inf$/, 'Infinity')) + 0
  const items: readonly Plain[] = listOf(reply).flatMap(item => item)
  return items.map((item, i) => (i % 2 === 0 ? item : score(item)))
}

export const compareSortedSet = byRanges('ZCARD', 'ZRANGE', 2, scored, 'WITHSCORES')

/** For values without an order: both have one length, and the target has each element of the source. */
function byScan(
  length: string,
  scan: string,
  width: number,
  comparePage: (reads: KeyReads, items: readonly Plain[]) => Promise<string | null>,
): Compare {
  return async (reads, extent) => {
    const { key, source, both } = reads
    const [here, there] = await both([length, key])
    if (here !== there) return differs('the length', here, there)
    const page = pageSize(Number(here), extent)
    const isCut = extent.isQuick && Number(here) > QUICK_ELEMENTS_MAX
    let cursor = '0'
    do {
      const [next, items] = listOf(await source([scan, key, cursor, 'COUNT', page]))
      for (const piece of piecesOf(items, width)) {
        const difference = await comparePage(reads, piece)
        if (difference !== null) return difference
      }
      cursor = `${next}`
    } while (cursor !== '0' && !isCut)
    return null
  }
}

export const compareSet = byScan('SCARD', 'SSCAN', 1, async ({ key, target }, members) => {
  const missing = listOf(await target(['SMISMEMBER', key, ...members.map(bytesOf)])).indexOf('0')
  return missing < 0 ? null : `the target lacks the member ${spellKey(bytesOf(members[missing]))}`
})

/** A field that has expired at the source stays in the target until the source removes it. */
function isSameExpiry(here: number, there: number): boolean {
  return here === NO_FIELD ? there > 0 : Math.min(here, FIELD_EXPIRY_MAX) === there
}

export const compareHash = byScan('HLEN', 'HSCAN', 2, async ({ key, source, target }, items) => {
  const fields = items.filter((_, i) => i % 2 === 0).map(bytesOf)
  const expiries = ['HPEXPIRETIME', key, 'FIELDS', fields.length, ...fields]
  const [values, here] = await Promise.all([
    target(['HMGET', key, ...fields]),
    ifKnown(source(expiries)),
  ])
  const changed = fields.find((_, i) => listOf(values)[i] !== items[i * 2 + 1])
  if (changed !== undefined) return `the field ${spellKey(changed)} differs`
  if (here === undefined) return null
  const there = listOf(await target(expiries))
  const i = listOf(here).findIndex((expiry, at) => !isSameExpiry(Number(expiry), Number(there[at])))
  const field = fields[i]
  return field
    ? differs(`the expiry of the field ${spellKey(field)}`, listOf(here)[i], there[i])
    : null
})
