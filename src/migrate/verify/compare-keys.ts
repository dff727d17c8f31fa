// Compares many keys on both sides, with a bounded number of keys and bytes on their way.

import { ReplyError as TargetError } from '../../client/errors.ts'
import { ReplyError } from '../source/reply-parser.ts'
import { scanKeys } from '../source/scan.ts'
import { compareEntries, compareGroups, type Drift } from './compare-stream.ts'
import {
  type Compare,
  compareExpiry,
  compareHash,
  compareList,
  compareSet,
  compareSortedSet,
  compareString,
  differs,
} from './compare-value.ts'
import { type KeyId, type KeyReads, keyId, type Sides } from './sides.ts'

const BATCH_KEYS = 500
/** Values with more memory than this, taken together, are compared one after the other. */
const BATCH_BYTES = 8 * 1024 * 1024
/** For a source that forbids MEMORY USAGE. */
const GUESSED_BYTES = 64 * 1024
/** What a read answers if the key has changed since its type was read. */
const CHANGED = /^(WRONGTYPE|NOGROUP|ERR no such key)/

const BY_TYPE: Readonly<Record<string, Compare>> = {
  string: compareString,
  list: compareList,
  set: compareSet,
  hash: compareHash,
  zset: compareSortedSet,
  stream: compareEntries,
}

/** What differs, by key. */
export type Differences = Map<KeyId, string>

export type CompareOptions = {
  /** Of a large value, only the length, the ends and the groups are compared. */
  readonly isQuick?: boolean
  /** Of a stream, only the groups are compared. */
  readonly isForGroups?: boolean
  /** Absent: drifts are ignored. */
  readonly onDrift?: (id: KeyId, drift: Drift) => void
  /** Gets each key that is a stream at the source. */
  readonly onStream?: (id: KeyId) => void
  readonly signal?: AbortSignal | undefined
}

type Head = {
  readonly id: KeyId
  readonly reads: KeyReads
  readonly type: string
  readonly bytes: number
  readonly difference: string | null
}

export async function compareKeys(
  sides: Sides,
  ids: Iterable<KeyId>,
  options: CompareOptions = {},
): Promise<Differences> {
  const differences: Differences = new Map()
  const compare = async (head: Head): Promise<void> => {
    if (head.type === 'stream') options.onStream?.(head.id)
    const difference = head.difference ?? (await compareValue(head, options).catch(asDifference))
    if (difference !== null) differences.set(head.id, difference)
  }
  const all = [...ids]
  for (let first = 0; first < all.length; first += BATCH_KEYS) {
    options.signal?.throwIfAborted()
    const heads = await Promise.all(
      all.slice(first, first + BATCH_KEYS).map(id => headOf(sides, id)),
    )
    let bytes = 0
    let running: Promise<void>[] = []
    for (const head of heads) {
      running.push(compare(head))
      bytes += head.bytes
      if (bytes < BATCH_BYTES) continue
      await Promise.all(running)
      running = []
      bytes = 0
    }
    await Promise.all(running)
  }
  return differences
}

async function headOf(sides: Sides, id: KeyId): Promise<Head> {
  const reads = await sides.readsOf(id)
  const { key } = reads
  const [[type, otherType], usage, expiry] = await Promise.all([
    reads.both(['TYPE', key]),
    reads.source(['MEMORY', 'USAGE', key]).catch(() => null),
    compareExpiry(reads),
  ])
  let difference = differs('the type', type, otherType) ?? expiry
  if (type !== otherType && type === 'none') difference = 'only the target has it'
  if (type !== otherType && otherType === 'none') difference = 'the target lacks it'
  const bytes = type === 'none' ? 0 : Number(usage ?? GUESSED_BYTES)
  return { id, reads, type: `${type}`, bytes, difference }
}

async function compareValue(
  { id, reads, type, bytes }: Head,
  { isQuick = false, isForGroups = false, onDrift }: CompareOptions,
): Promise<string | null> {
  const difference = isForGroups ? null : await BY_TYPE[type]?.(reads, { bytes, isQuick })
  if (difference || type !== 'stream') return difference ?? null
  return compareGroups(reads, drift => onDrift?.(id, drift))
}

function asDifference(error: unknown): string {
  const isReply = error instanceof ReplyError || error instanceof TargetError
  if (isReply && CHANGED.test(error.message)) return 'it has changed while it was read'
  throw error
}

/** The keys of the source that come along, in batches, each with the share of all keys that is done with it. */
export async function* sourceKeys(
  sides: Sides,
  type?: string,
): AsyncGenerator<{ readonly ids: readonly KeyId[]; readonly done: number }> {
  const places: { address: string; database: number }[] = []
  let total = 0
  for (const { address } of sides.primaries)
    for (const [database, count] of await sides.keyCounts(address)) {
      places.push({ address, database })
      total += count
    }
  let seen = 0
  for (const { address, database } of places)
    for await (const keys of scanKeys(sides.server(address, database), type)) {
      seen += keys.length
      const ids = keys.filter(key => !sides.selection.skips(key)).map(key => keyId(database, key))
      yield { ids, done: Math.min(1, seen / total) }
    }
}
