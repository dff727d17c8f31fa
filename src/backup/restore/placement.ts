// Decides what becomes of each key in the target, which may have a key of that name.

import type { Database } from '../../base/database.ts'
import type { Executor } from '../../client/executor.ts'
import { ask } from '../../load/target.ts'
import type { IfExists } from '../../machine/load/frames.ts'
import { companionOf } from '../../machine/stream/delivery/companions.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { inOrder } from '../store/in-order.ts'
import type { PastKey } from './past-keys.ts'

const QUESTIONS_AT_ONCE = 256

/** What is done with a key that the target has. A name has `%k` in place of the key. */
export type Conflict = 'keep' | 'replace' | 'merge' | { readonly rename: string }

export type Target = {
  /** Connects once for each database. */
  readonly database: (database: Database) => Promise<Executor>
  readonly hasSlots: boolean
}

export type Placed = PastKey & {
  /** In the target, as latin1 text. */
  readonly name: string
  readonly fate: 'restored' | 'kept' | 'renamed' | 'replaced' | 'merged'
}

/** For the load. A client may make a key after it was asked for, so only the shard decides. */
export function ifExistsOf(conflict: Conflict | null): IfExists {
  return conflict === null ? 'fail' : typeof conflict === 'string' ? conflict : 'keep'
}

/** @param conflict null: the target is empty */
export function placed(
  keys: Iterable<PastKey>,
  target: Target,
  conflict: Conflict | null,
): Iterable<Placed> | AsyncIterable<Placed> {
  if (conflict === null) return allRestored(keys)
  return inOrder(keys, QUESTIONS_AT_ONCE, key => place(key, target, conflict))
}

function* allRestored(keys: Iterable<PastKey>): Generator<Placed> {
  for (const key of keys) yield fated(key, 'restored')
}

function fated(key: PastKey, fate: Placed['fate'], name = key.record.key): Placed {
  return { database: key.database, record: key.record, parent: key.parent, name, fate }
}

async function place(key: PastKey, target: Target, conflict: Conflict): Promise<Placed> {
  // Such a key is refused later.
  if (target.hasSlots && key.database !== 0) return fated(key, 'restored')
  const executor = await target.database(key.database)
  const typeOf = async (name: string): Promise<string> => {
    const bytes = Buffer.from(name, 'latin1')
    return String(await ask(executor, ['TYPE', bytes], bytes))
  }
  const type = await typeOf(key.record.key)
  if (type === 'none') return fated(key, 'restored')
  if (conflict === 'replace') return fated(key, 'replaced')
  // Entries leave a companion when they arrive or are redriven, and must not come back.
  if (conflict === 'keep' || (conflict === 'merge' && key.parent !== null))
    return fated(key, 'kept')
  if (conflict === 'merge')
    return fated(key, type === 'stream' && key.record.value instanceof Stream ? 'merged' : 'kept')
  const name = renamed(key, conflict.rename)
  return fated(key, (await typeOf(name)) === 'none' ? 'renamed' : 'kept', name)
}

/** A companion gets the name that it would have beside its renamed stream. */
function renamed({ record: { key }, parent }: PastKey, pattern: string): string {
  const rename = (name: string): string => pattern.replaceAll('%k', () => name)
  const prefix = parent === null ? null : companionOf(parent, '')
  if (parent === null || prefix === null || !key.startsWith(prefix)) return rename(key)
  return companionOf(rename(parent), key.slice(prefix.length)) ?? rename(key)
}
