// Estimates what the commands take that make a set or a sorted set of others: for work.ts, which has the purposes.

import { limits } from '../../base/limits.ts'
import type { AnyValue } from '../keys/value-types.ts'
import { type RangeArgs, selected } from '../zset/commands/zrange.ts'

// Approximate microseconds on one core of a cloud machine.
const LOOK_UP = 0.4
const INSERT = 1.5
/** For each byte of a member, to hash, compare and copy it. */
const BYTE = 0.003
/** Memory of a member in a sorted set beyond that in a plain set. */
const SCORED_BYTES = 32
/** A large sorted set has each member twice, and room for more. */
const BYTES_MAX = limits.combinedBytesMax * 3

/** The most elements and bytes that a key has. `value` is absent if it is not known. */
export type Amount = {
  readonly size: number
  readonly bytes: number
  readonly value?: AnyValue | null
}

/** The most members and bytes of a result, and the microseconds to make it. */
export type Combination = Amount & { readonly micros: number }

export const STORES = [
  'sdiffstore',
  'sinterstore',
  'sunionstore',
  'zdiffstore',
  'zinterstore',
  'zrangestore',
  'zunionstore',
]
export const COMBINING: ReadonlySet<string> = new Set([
  ...STORES,
  'sdiff',
  'sinter',
  'sintercard',
  'sunion',
  'zdiff',
  'zinter',
  'zintercard',
  'zunion',
])

const NOTHING: Amount = { size: 0, bytes: 0 }

function rangeOf({ size, bytes, value }: Amount, args: RangeArgs): Amount {
  const { range, options } = args
  let most = options.limit < 0 ? size : options.limit
  if (value?.type === 'zset') most = selected(value, args).count
  else if ('start' in range && range.start < 0 === range.stop < 0)
    most = range.stop - range.start + 1
  const count = Math.max(0, Math.min(size, most))
  return count === 0 ? NOTHING : { size: count, bytes: (bytes * count) / size }
}

/** The members that the command goes through. */
function visited(name: string, args: unknown, sources: readonly Amount[]): Amount {
  const [first = NOTHING] = sources
  if (name === 'zrangestore') return rangeOf(first, args as RangeArgs)
  if (name.includes('diff')) return first
  if (name.includes('inter')) return sources.reduce((a, b) => (b.size < a.size ? b : a), first)
  return sources.reduce((a, b) => ({ size: a.size + b.size, bytes: a.bytes + b.bytes }), NOTHING)
}

/**
 * @param name one of COMBINING
 * @param args the result of its `parse`
 * @param keys all its keys, in their order
 */
export function combinationOf(name: string, args: unknown, keys: readonly Amount[]): Combination {
  const sources = name.endsWith('store') ? keys.slice(1) : keys
  const amount = visited(name, args, sources)
  // What is beyond the limits is refused at no cost.
  const size = Math.min(amount.size, limits.combinedMembersMax)
  const bytes = Math.min(amount.bytes + size * SCORED_BYTES, BYTES_MAX)
  const rounds = name.includes('union') ? 1 : sources.length
  const looks = Math.min(size * rounds, limits.combinedMembersMax)
  const micros = looks * LOOK_UP + size * INSERT + Math.min(bytes * rounds, BYTES_MAX) * BYTE
  return { size, bytes, micros }
}
