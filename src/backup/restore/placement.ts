// Decides what becomes of each key in the target, which may have a key of that name.

import type { Database } from '../../base/database.ts'
import { JOIN_LEVEL, PARTITIONS_LEVEL } from '../../base/level.ts'
import type { Executor } from '../../client/executor.ts'
import { ask, streamFacts } from '../../load/target.ts'
import type { TargetState } from '../../load/target-state.ts'
import type { IfExists } from '../../machine/load/frames.ts'
import { companionOf } from '../../machine/stream/delivery/companions.ts'
import { type JoinFacts, planJoin } from '../../machine/stream/join-plan.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { equalIds, MIN_ID } from '../../machine/stream/stream-id.ts'
import { inOrder } from '../store/in-order.ts'
import { type LiveQueues, misfitOf, otherCountText } from './live-queues.ts'
import { foreseeMerge, obstacleText, passedGroups } from './merge-check.ts'
import { isList, type PastKey, type PastQueue } from './past-keys.ts'

const QUESTIONS_AT_ONCE = 256
const NO_JOINS = `below cluster version ${JOIN_LEVEL}, a stream that exists gets no jobs back. --replace restores it, and drops its newer entries`
const NO_RENAME =
  "a partitioned queue cannot be renamed, since its keys follow from its name. Leave out --rename, or copy only its partitions with --keys 'NAME:*'"
const NOT_REPLACED =
  'a restore that goes on replaces no partitioned queue, which may have new jobs by now. To replace it, run the command once more'

/** What is done with a key that the target has. A name has `%k` in place of the key. */
export type Conflict = 'keep' | 'replace' | 'merge' | { readonly rename: string }

export type Target = TargetState & {
  /** Connects once for each database. */
  readonly database: (database: Database) => Promise<Executor>
  readonly queues: LiveQueues
}

export type Placed = PastKey & {
  /** In the target, as latin1 text. */
  readonly name: string
  readonly fate: 'restored' | 'kept' | 'renamed' | 'replaced' | 'merged'
  /** The target has a stream of this name that has never had an entry. Without `--keys`: of any name. */
  readonly meetsBlank?: boolean
  /** Of a merged stream: how many come back. */
  readonly entries?: number
  /** A merged stream was trimmed, and not made again. */
  readonly isTrimmed?: boolean
  /** Why the entries that a kept stream has lost cannot come back. */
  readonly obstacle?: string
  readonly warning?: string | undefined
  /** Why nothing at all may be restored. */
  readonly refusal?: string | null
  /** The target has the list of its partitioned queue. */
  readonly isListed?: boolean
}

/** For the load. A client may make a key after it was asked for, so only the shard decides. */
export function ifExistsOf(
  { fate, parent, queue }: Placed,
  { hasJoins }: Target,
  conflict: Conflict,
): IfExists {
  if (conflict === 'replace' && queue !== null && fate !== 'replaced') return 'join'
  if (conflict === 'replace' || (conflict === 'merge' && parent === null)) return conflict
  return hasJoins && fate !== 'renamed' ? 'join' : 'keep'
}

/** @param conflict null: the target is empty */
export function placed(
  keys: Iterable<PastKey>,
  target: Target,
  conflict: Conflict | null,
): Iterable<Placed> | AsyncIterable<Placed> {
  if (conflict === null) return allRestored(keys, target.keys > 0)
  return inOrder(keys, QUESTIONS_AT_ONCE, key => place(key, target, conflict))
}

function* allRestored(keys: Iterable<PastKey>, meetsBlank: boolean): Generator<Placed> {
  for (const key of keys) yield { ...fated(key, 'restored'), meetsBlank }
}

function fated(key: PastKey, fate: Placed['fate'], name = key.record.key): Placed {
  const { database, record, parent, queue } = key
  return { database, record, parent, queue, name, fate }
}

function place(key: PastKey, target: Target, conflict: Conflict): Promise<Placed> {
  // Such a key is refused later.
  if (target.hasSlots && key.database !== 0) return Promise.resolve(fated(key, 'restored'))
  return key.queue === null
    ? placeKey(key, target, conflict)
    : placeInQueue(key, key.queue, target, conflict)
}

async function placeInQueue(
  key: PastKey,
  { name, count }: PastQueue,
  target: Target,
  conflict: Conflict,
): Promise<Placed> {
  const live = await target.queues.atCheck(key.database, name)
  const isListed = live.count === count
  // What a lost queue has by now are new jobs. An earlier attempt may have found it lost.
  const isSpared = conflict === 'replace' && (!isListed || target.load?.state === 'open')
  const one = { ...(await placeKey(key, target, isSpared ? 'keep' : conflict)), isListed }
  if (!isList(key)) return one
  const refusal = typeof conflict === 'string' ? misfitOf(live, count) : NO_RENAME
  return { ...one, refusal, warning: isSpared && isListed ? NOT_REPLACED : undefined }
}

async function placeKey(key: PastKey, target: Target, conflict: Conflict): Promise<Placed> {
  const executor = await target.database(key.database)
  const typeOf = async (name: string): Promise<string> => {
    const bytes = Buffer.from(name, 'latin1')
    return String(await ask(executor, ['TYPE', bytes], bytes))
  }
  const type = await typeOf(key.record.key)
  if (type === 'none') return fated(key, 'restored')
  if (type === 'list' && target.level >= PARTITIONS_LEVEL && wouldDisturbQueue(key, conflict)) {
    const count = await target.queues.countIn(key.database, key.record.key)
    if (count > 0) return { ...fated(key, 'kept'), refusal: otherCountText(count, 0) }
  }
  const isAsked = type === 'stream' && target.hasJoins
  const live = isAsked ? await streamFacts(executor, target, key.database, key.record.key) : null
  if (live?.isBlank === true) return { ...fated(key, 'restored'), meetsBlank: true }
  if (conflict === 'replace') return fated(key, 'replaced')
  if (typeof conflict === 'string') {
    if (type !== 'stream' || !(key.record.value instanceof Stream)) return fated(key, 'kept')
    // Entries leave a companion when they arrive or are redriven, and must not come back.
    return placeStream(key, executor, live, conflict === 'merge' && key.parent === null)
  }
  const name = renamed(key, conflict.rename)
  return fated(key, (await typeOf(name)) === 'none' ? 'renamed' : 'kept', name)
}

/** Partitions would lose their list, or the jobs of a plain queue would have no stream. */
function wouldDisturbQueue({ queue, record }: PastKey, conflict: Conflict): boolean {
  if (queue !== null || typeof conflict !== 'string') return false
  return conflict === 'replace' || record.value instanceof Stream
}

/** @param live null: the target has no joins */
async function placeStream(
  key: PastKey,
  executor: Executor,
  live: JoinFacts | null,
  undoesTrim: boolean,
): Promise<Placed> {
  const name = Buffer.from(key.record.key, 'latin1')
  const old = key.record.value as Stream
  const [kept, merged] = [fated(key, 'kept'), fated(key, 'merged')]
  const plan = live && planJoin(live, old, undoesTrim, Date.now())
  if (plan !== null)
    return 'why' in plan
      ? { ...kept, obstacle: obstacleText(name, plan) }
      : { ...merged, entries: (plan.isAnew ? old : plan.front).length, isTrimmed: !plan.isAnew }
  if (!undoesTrim) return live === null ? { ...kept, warning: NO_JOINS } : kept
  // Such a queue lacks only what its groups have finished.
  const isIntact = live?.retention.policy === 'acked' && !equalIds(live.origin, MIN_ID)
  const entries = await foreseeMerge(executor, name, old)
  if (typeof entries === 'string') return isIntact ? kept : { ...kept, obstacle: entries }
  return entries === 0
    ? kept
    : { ...merged, entries, isTrimmed: true, warning: await passedGroups(executor, name, old) }
}

/** A companion gets the name that it would have beside its renamed stream. */
function renamed({ record: { key }, parent }: PastKey, pattern: string): string {
  const rename = (name: string): string => pattern.replaceAll('%k', () => name)
  const prefix = parent === null ? null : companionOf(parent, '')
  if (parent === null || prefix === null || !key.startsWith(prefix)) return rename(key)
  return companionOf(rename(parent), key.slice(prefix.length)) ?? rename(key)
}
