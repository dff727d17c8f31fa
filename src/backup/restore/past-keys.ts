// Walks the keys of a replayed shard that a restore wants.

import type { Database } from '../../base/database.ts'
import { SLOT_COUNT } from '../../base/slot.ts'
import type { Ranges } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import type { Glob } from '../../machine/glob.ts'
import { isDeadAt, type KeyRecord, NOWHERE } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { Machine } from '../../machine/machine.ts'
import {
  companionOf,
  deadLetterKeysOf,
  laterKeyOf,
} from '../../machine/stream/delivery/companions.ts'
import { Stream } from '../../machine/stream/stream.ts'

export type PastKey = {
  readonly database: Database
  readonly record: KeyRecord
  /** The stream with which it comes along, as a companion; null: none. */
  readonly parent: string | null
}

export type KeyFilter = {
  /** Keys that had expired by then are left out. */
  readonly time: Ms
  /** Null: all keys. */
  readonly patterns: readonly Glob[] | null
  /** Gets those of them that have found a key. */
  readonly matched?: Set<Glob>
}

/** In the order in which the keys were made, which is the same in each replay. */
export function* pastKeys(
  machine: Machine,
  ranges: Ranges,
  { time, patterns, matched }: KeyFilter,
): Generator<PastKey> {
  const slots = new Uint8Array(SLOT_COUNT)
  for (const { first, last } of ranges) slots.fill(1, first, last + 1)
  const matches = (key: string): boolean => {
    const globs = patterns?.filter(glob => glob.matches(key))
    for (const glob of globs ?? []) matched?.add(glob)
    return globs?.length !== 0
  }
  for (const keyspace of machine.keyspace.databases) {
    const parents = patterns === null ? null : parentsIn(keyspace, matches)
    for (const record of recordsIn(keyspace)) {
      const parent = parents && (parents.get(record.key) ?? queueOf(keyspace, record.key, matches))
      if (slots[record.slot] === 1 && !isDeadAt(record, time) && (matches(record.key) || parent))
        yield { database: keyspace.number, record, parent }
    }
  }
}

function* recordsIn({ store }: Keyspace): Generator<KeyRecord> {
  for (let at = store.order.from(0); at !== NOWHERE; ) {
    const record = store.read(at)
    yield record
    at = store.order.from(record.number + 1)
  }
}

/** The streams that match, by the names of their companions. */
function parentsIn(keyspace: Keyspace, matches: (key: string) => boolean): Map<string, string> {
  const parents = new Map<string, string>()
  for (const { key, value } of recordsIn(keyspace)) {
    if (!(value instanceof Stream) || !matches(key)) continue
    for (const companion of [laterKeyOf(key), ...deadLetterKeysOf(key, value)])
      if (companion !== null && keyspace.recordOf(companion) !== null) parents.set(companion, key)
  }
  return parents
}

/** The matching queue of which `key` has a job's `id` or record, or the delayed jobs. Those may be all it has. */
function queueOf(
  keyspace: Keyspace,
  key: string,
  matches: (key: string) => boolean,
): string | null {
  const isStream = (name: string | null): boolean =>
    name !== null && keyspace.inspect(name) instanceof Stream
  for (const { index } of key.matchAll(/:(?=id:|job:|later$)/g))
    for (const name of [key.slice(1, index - 1), key.slice(0, index)]) {
      const isOwn = companionOf(name, key.slice(index + 1)) === key
      if (isOwn && (isStream(name) || isStream(laterKeyOf(name))) && matches(name)) return name
    }
  return null
}
