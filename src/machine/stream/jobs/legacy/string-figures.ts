// Estimates how many ids a queue has as strings, and their memory. Commands keep no counters for it.
//
// All strings of a queue are in one slot, and the number of keys in a slot is known. A sample of those keys tells which
// part of them are the queue's. A slot with few keys is counted exactly.

import { getOrMake } from '../../../../base/get-or-make.ts'
import { slotOfKey } from '../../../../base/slot.ts'
import type { Index, Ms, Slot } from '../../../../base/types.ts'
import { type Location, NOWHERE } from '../../../keys/key-record.ts'
import type { KeyStore } from '../../../keys/key-store.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { Prng } from '../../../prng.ts'
import type { Text } from '../../../string/text.ts'
import { companionOf } from '../../delivery/companions.ts'
import { holdsLocation } from '../new-job.ts'
import { decodeRecordHead, ownedRecordOf, recordKeyOf } from '../record.ts'

/** The oldest keys of a slot that are looked at. */
export const WALKED_MAX = 128
/** The keys of a slot that are searched for any id. This decides the state, so only a level changes it. */
const SEARCHED_MAX = 20_000
/** Keys that are drawn from a whole database, in a few milliseconds. */
const DRAWS = 2048
const DRAWN_VALID_MS: Ms = 2_000
/** What a packed key with an expiry takes beside its name and its value, as measured. */
const KEY_BYTES = 88
const ID_KEY = /^([^{]*\{[^}]+\}.*?):id:/s

export type StringFigures = { readonly count: number; readonly memoryBytes: number }

type Tally = { ids: number; records: number; bytes: number; owners: Set<string> }

/** Some keys of one slot. */
class Sample {
  size = 0
  /** By what the keys of a queue begin with. `q` and `{q}` share their ids, so they have one tally. */
  readonly tallies = new Map<string, Tally>()

  add(store: KeyStore, location: Location): void {
    this.size += 1
    if (store.expiryOf(location) === 0 || store.typeOf(location) !== 'string') return
    const { key, value } = store.read(location)
    const owned = ownedRecordOf(key, value)
    const name = owned?.queue ?? (holdsLocation(value) ? ID_KEY.exec(key)?.[1] : undefined)
    const prefix = name === undefined ? null : companionOf(name, '')
    if (prefix === null) return
    const tally = getOrMake(this.tallies, prefix, () => ({
      ids: 0,
      records: 0,
      bytes: 0,
      owners: new Set(),
    }))
    if (owned !== null) tally.owners.add(owned.queue)
    tally[owned === null ? 'ids' : 'records'] += 1
    tally.bytes += KEY_BYTES + key.length + (value as Text).length
  }

  /** @param keys how many the slot has */
  figuresOf(queue: string, keys: number): StringFigures {
    const tally = this.tallies.get(companionOf(queue, '') ?? '')
    const isOfTwin = tally !== undefined && tally.owners.size > 0 && !tally.owners.has(queue)
    const { ids = 0, records = 0, bytes = 0 } = (isOfTwin ? undefined : tally) ?? {}
    const scale = keys / Math.max(1, this.size)
    // Most ids have both keys. If the two numbers differ only by chance, their mean is the better estimate.
    const isChance = keys > this.size && (ids - records) ** 2 < 9 * (ids + records)
    return {
      count: Math.round((isChance ? (ids + records) / 2 : Math.max(ids, records)) * scale),
      memoryBytes: Math.round(bytes * scale),
    }
  }
}

type Drawn = { readonly index: Index; readonly at: Ms; readonly bySlot: Map<Slot, Sample> }

const drawn = new WeakMap<KeyStore, Drawn>()

function drawnIn({ store, shared }: Keyspace): ReadonlyMap<Slot, Sample> {
  const { index, now } = shared
  const last = drawn.get(store)
  const isRecent = last !== undefined && Math.abs(now - last.at) < DRAWN_VALID_MS
  if (last !== undefined && (last.index === index || (isRecent && store.size > DRAWS)))
    return last.bySlot
  const bySlot = new Map<Slot, Sample>()
  const add = (location: Location): void => {
    if (location !== NOWHERE)
      getOrMake(bySlot, store.slotOf(location), () => new Sample()).add(store, location)
  }
  const prng = new Prng()
  if (store.size <= DRAWS) store.order.scan(0, DRAWS, add)
  else for (let i = 0; i < DRAWS; i += 1) add(store.order.any(prng))
  drawn.set(store, { index, at: now, bySlot })
  return bySlot
}

function oldestIn(store: KeyStore, slot: Slot): Sample {
  const sample = new Sample()
  let location = store.slots.oldest(slot)
  for (; location !== NOWHERE && sample.size < WALKED_MAX; location = store.slots.after(location))
    sample.add(store, location)
  return sample
}

/** The stream of the queue need not exist. */
export function stringFiguresOf(state: Keyspace, queue: string): StringFigures {
  const slot = slotOfKey(queue)
  const keys = state.countInSlot(slot)
  // Draws differ between replicas, and a reply within an entry must not.
  const own = keys > WALKED_MAX && !state.shared.applies ? drawnIn(state).get(slot) : undefined
  const sample = own !== undefined && own.size >= WALKED_MAX ? own : oldestIn(state.store, slot)
  return sample.figuresOf(queue, keys)
}

/** Whether `queue` remembers an id or a result in a string. Null: its slot has too many keys to tell. */
export function mayHaveStringIds(state: Keyspace, queue: string): boolean | null {
  const { store, shared } = state
  const [records, ids] = [recordKeyOf(queue, ''), companionOf(queue, 'id:')]
  if (records === null || ids === null) return false
  let location = store.slots.oldest(slotOfKey(queue))
  for (let left = SEARCHED_MAX; location !== NOWHERE; location = store.slots.after(location)) {
    if (left-- === 0) return null
    if (store.expiryOf(location) <= shared.now || store.typeOf(location) !== 'string') continue
    const { key, value } = store.read(location)
    if (key.startsWith(records) && decodeRecordHead(queue, value) !== null) return true
    if (key.startsWith(ids) && holdsLocation(value)) {
      const recordKey = records + key.slice(ids.length)
      // Clients of 0.3 write no record.
      if ((ownedRecordOf(recordKey, state.inspect(recordKey))?.queue ?? queue) === queue)
        return true
    }
  }
  return false
}

/** The queues whose strings are a noticeable part of the database, with rougher figures. */
export function* queuesWithStrings(state: Keyspace): Generator<[string, StringFigures]> {
  for (const [slot, sample] of drawnIn(state))
    for (const [prefix, { owners }] of sample.tallies) {
      const [owner] = owners
      const queue = owner ?? queueWith(state, prefix)
      yield [queue, sample.figuresOf(queue, state.countInSlot(slot))]
    }
}

function queueWith(state: Keyspace, prefix: string): string {
  const tagged = prefix.slice(0, -1)
  const bare = tagged.slice(1, -1)
  const isBare = companionOf(bare, '') === prefix
  return isBare && (state.inspect(bare) !== null || state.inspect(tagged) === null) ? bare : tagged
}
