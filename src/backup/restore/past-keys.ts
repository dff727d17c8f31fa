// Walks the keys of a replayed shard that a restore wants.

import type { Database } from '../../base/database.ts'
import { SLOT_COUNT } from '../../base/slot.ts'
import type { Ranges } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import type { Glob } from '../../machine/glob.ts'
import { isDeadAt, type KeyRecord, NOWHERE } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { Machine } from '../../machine/machine.ts'
import { deadLetterKeysOf, laterKeyOf } from '../../machine/stream/delivery/companions.ts'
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
}

/** In the order in which the keys were made, which is the same in each replay. */
export function* pastKeys(
  machine: Machine,
  ranges: Ranges,
  { time, patterns }: KeyFilter,
): Generator<PastKey> {
  const slots = new Uint8Array(SLOT_COUNT)
  for (const { first, last } of ranges) slots.fill(1, first, last + 1)
  const matches = (key: string): boolean => patterns?.some(glob => glob.matches(key)) ?? true
  for (const keyspace of machine.keyspace.databases) {
    const parents = patterns === null ? null : parentsIn(keyspace, matches)
    for (const record of recordsIn(keyspace)) {
      const parent = parents?.get(record.key) ?? null
      if (slots[record.slot] === 1 && !isDeadAt(record, time) && (parent || matches(record.key)))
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
