// The keys of one database, with their indexes: by name, by number, by slot and by expiry.
//
// A key is open or packed (key-page.ts). A lookup by name opens it, so commands see only records and values. `pack`
// turns the small ones among the keys that were used into bytes again. A change of a record or a value that was
// found before `pack` would be lost, so it is never called within a write that holds one.
//
// Walks read keys by their locations and open none. A location is valid until a key is removed.

import { assert } from '../../base/assert.ts'
import { slotOf, slotOfKey } from '../../base/slot.ts'
import type { Index, Ms, Slot } from '../../base/types.ts'
import { ExpiringHash } from '../hash/expiring-hash.ts'
import { NO_PLACE } from '../heap.ts'
import { Alarms } from '../stream/delivery/alarms.ts'
import { Stream } from '../stream/stream.ts'
import { BusyKeys } from './busy-keys.ts'
import { Expiries, type Expiring } from './expiries.ts'
import { KeyIndex } from './key-index.ts'
import { KeyOrder, placeOf } from './key-order.ts'
import { type KeyRecord, type Location, NOWHERE } from './key-record.ts'
import { keySettings } from './key-settings.ts'
import { writeText } from './packed-value.ts'
import { SlotKeys } from './slot-keys.ts'
import type { Value, ValueType } from './value.ts'

/** V8's Map grows by hashing all its keys again, which takes some milliseconds with so many. */
const REPEATED_MAX = 1 << 17

/** The estimates of a transaction may look at a million keys without a `pack` in between. */
const LOOKED_MAX = 4096

const nameBytes = Buffer.allocUnsafeSlow(1024)

/** As `slotOfKey`, without a new buffer for most keys. */
function slotOfName(key: string): Slot {
  if (key.length > nameBytes.length) return slotOfKey(key)
  return slotOf(nameBytes, 0, writeText(nameBytes, 0, key))
}

function recordOf(key: string, value: Value, number: number, changed: Index, used: Ms): KeyRecord {
  return {
    key,
    value,
    number,
    slot: slotOfName(key),
    expiry: 0,
    changed,
    used,
    location: NOWHERE,
    recent: NO_PLACE,
    busy: NO_PLACE,
    isUsed: true,
  }
}

type RemovedKey = Pick<KeyRecord, 'key' | 'number' | 'changed' | 'used' | 'location'>

export class KeyStore implements Expiring<Location> {
  readonly order = new KeyOrder((from, to) => this.#move(from, to))
  readonly slots = new SlotKeys(this.order)
  readonly expiries = new Expiries<Location>(this)
  /** The earliest expiry of a field, for each hash that has one. Derived from the values by `noteFields`. */
  readonly fieldAlarms = new Alarms()
  readonly #index = new KeyIndex(this)
  /** The records that were found or added since the last `pack`; null: the key was removed. */
  #recent: (KeyRecord | null)[] = []
  readonly #busy = new BusyKeys()
  /** Recent and busy records that were found again, by name. V8 finds a name faster than the index does. */
  readonly #repeated = new Map<string, KeyRecord>()
  /** The last record found: consecutive commands on one key skip the index. */
  #last: KeyRecord | null = null
  /** A name that has no key, and its hash. A command that creates a key looks for it several times. */
  #missing: string | null = null
  #missingHash = 0

  /** Number of keys. */
  get size(): number {
    return this.#index.size
  }

  /** The record of `key` (latin1), or null. It is the same object until `pack`. */
  get(key: string): KeyRecord | null {
    const last = this.#last
    if (last !== null && last.key === key) return last
    if (this.#missing !== null && this.#missing === key) return null
    const repeated = this.#repeated.size === 0 ? undefined : this.#repeated.get(key)
    if (repeated === undefined) return this.#find(key)
    this.#missing = null
    this.#last = repeated
    repeated.isUsed = true
    return repeated
  }

  /** Like `get`, for a caller that changes nothing. After many lookups it opens no more keys, and returns copies. */
  peek(key: string): KeyRecord | null {
    if (this.#recent.length < LOOKED_MAX) return this.get(key)
    const location = this.#index.find(this.#index.hashOf(key), key)
    return location === NOWHERE ? null : this.read(location)
  }

  /** Of the key whose name is in `bytes`, for `likelyRecords`. */
  hashOf(bytes: Buffer, from: number, to: number): number {
    return this.#index.hashOfBytes(bytes, from, to)
  }

  /** The open keys with these hashes. Names are not compared, and it does not count as a use. */
  likelyRecords(hashes: readonly number[]): KeyRecord[] {
    const records: KeyRecord[] = []
    for (const location of hashes.map(hash => this.#index.find(hash, null))) {
      const record = location === NOWHERE ? null : this.openAt(location)
      if (record !== null) records.push(record)
    }
    return records
  }

  #find(key: string): KeyRecord | null {
    const hash = this.#index.hashOf(key)
    const location = this.#index.find(hash, key)
    if (location === NOWHERE) {
      this.#missing = key
      this.#missingHash = hash
      return null
    }
    this.#missing = null
    const page = this.order.pageOf(location)
    const record = page.record(placeOf(location)) ?? page.open(placeOf(location), key)
    if (this.size > keySettings.recentMax && record.value instanceof Stream) {
      // `pack` would fetch it into the CPU's cache again, only to find that it cannot be packed.
      this.#last = record
      return record
    }
    const isAgain = record.recent !== NO_PLACE || record.busy !== NO_PLACE
    if (isAgain && this.#repeated.size < REPEATED_MAX) this.#repeated.set(key, record)
    record.isUsed = true
    return this.#use(record)
  }

  #use(record: KeyRecord): KeyRecord {
    if (record.recent === NO_PLACE && record.busy === NO_PLACE)
      record.recent = this.#recent.push(record) - 1
    this.#last = record
    return record
  }

  /**
   * Packs the keys that were used, if they are many. Nobody may use a record or a small value from before.
   *
   * @param hasRoom whether keys that are used often may stay open
   */
  pack(hasRoom: boolean): void {
    if (this.#recent.length > keySettings.recentMax) this.#packRecent(hasRoom)
  }

  /** Packs keys that are not busy any more, with the same condition. The parameters are those of `BusyKeys.review`. */
  review(now: Ms, hasRoom: boolean, most: number): void {
    // The next command on the last key must count as a use.
    this.#last = null
    this.#busy.review(now, hasRoom, most, record => this.#use(record))
    this.pack(hasRoom)
  }

  #packRecent(hasRoom: boolean): void {
    const recent = this.#recent
    this.#recent = []
    this.#last = null
    for (const record of recent) {
      if (record === null) continue
      record.recent = NO_PLACE
      const page = this.order.pageOf(record.location)
      const place = placeOf(record.location)
      if (hasRoom && record.isUsed && page.noteUse(place)) {
        this.#busy.add(record)
        continue
      }
      if (this.#repeated.size > 0) this.#repeated.delete(record.key)
      page.pack(place, this.order.isLast(page))
    }
    for (const record of recent) {
      const page = record === null ? null : this.order.pageOf(record.location)
      page?.trim(this.order.isLast(page))
    }
  }

  /** Adds a key that is not here, without an expiry. Numbers must rise from call to call. */
  add(key: string, value: Value, number: number, changed: Index, used: Ms): KeyRecord {
    const found = this.get(key)
    assert(found === null, 'the key is free')
    this.#missing = null
    const record = recordOf(key, value, number, changed, used)
    this.order.push(record)
    this.#index.add(this.#missingHash, record.location)
    this.slots.add(record.slot, record.location)
    if (value instanceof ExpiringHash) this.noteFields(record)
    return this.#use(record)
  }

  /**
   * Puts a removed key back, without an expiry. The order must be pinned since its removal, all keys that were removed
   * after it must be back, and those from `nextNumber` on must be gone.
   */
  revive(facts: RemovedKey, value: Value, nextNumber: number): KeyRecord {
    const { key, number, changed, used, location } = facts
    const record = recordOf(key, value, number, changed, used)
    record.location = location
    this.#missing = null
    this.order.pageOf(location).revive(record)
    this.#index.add(this.#index.hashOf(key), location)
    this.slots.revive(record.slot, location, after => this.numberOf(after) >= nextNumber)
    return this.#use(record)
  }

  /** @param record from `get` or `add` @param expiry Unix ms; 0: never */
  setExpiry(record: KeyRecord, expiry: Ms): void {
    const { location } = record
    record.expiry = expiry
    this.order.pageOf(location).setExpiry(placeOf(location), expiry)
    if (expiry === 0) this.expiries.remove(location)
    else this.expiries.put(location)
  }

  /** To be called after `record` has got another value, or its ExpiringHash has changed. */
  noteFields(record: KeyRecord): void {
    const { key, value } = record
    if (value instanceof ExpiringHash && value.expiring > 0) {
      this.fieldAlarms.set(key, value.nextExpiry)
      return
    }
    this.fieldAlarms.remove(key)
    if (value instanceof ExpiringHash) record.value = value.plain()
  }

  /** @param record from `get` or `add` */
  remove(record: KeyRecord): void {
    const { location } = record
    assert(this.openAt(location) === record, 'a record that is removed is the one of its key')
    this.#index.remove(this.#index.hashOf(record.key), location)
    this.slots.remove(record.slot, location)
    this.expiries.remove(location)
    this.fieldAlarms.remove(record.key)
    if (record.recent !== NO_PLACE) this.#recent[record.recent] = null
    if (this.#repeated.size > 0) this.#repeated.delete(record.key)
    this.#busy.remove(record)
    if (this.#last === record) this.#last = null
    this.order.remove(location)
  }

  #move(from: Location, to: Location): void {
    this.#index.move(this.#index.hashOf(this.keyAt(to)), from, to)
    this.slots.move(this.slotOf(to), to)
    if (this.placeOf(to) !== NO_PLACE) this.expiries.put(to)
  }

  /** The record of the key at `location`; null: it is packed. Streams, lists and sets never are. */
  openAt(location: Location): KeyRecord | null {
    return this.order.pageOf(location).record(placeOf(location))
  }

  /** The record of the key at `location`, or a copy if it is packed. The caller must not change it. */
  read(location: Location): KeyRecord {
    const page = this.order.pageOf(location)
    const place = placeOf(location)
    return page.record(place) ?? page.unpack(place, page.key(place))
  }

  keyAt(location: Location): string {
    return this.order.pageOf(location).key(placeOf(location))
  }

  hasKeyAt(location: Location, key: string): boolean {
    return this.order.pageOf(location).hasKey(placeOf(location), key)
  }

  typeOf(location: Location): ValueType {
    return this.order.pageOf(location).type(placeOf(location))
  }

  numberOf(location: Location): number {
    return this.order.pageOf(location).number(placeOf(location))
  }

  slotOf(location: Location): Slot {
    return this.order.pageOf(location).slot(placeOf(location))
  }

  expiryOf(location: Location): Ms {
    return this.order.pageOf(location).expiry(placeOf(location))
  }

  /** The place of a key in the heap of expiries. */
  placeOf(location: Location): number {
    return this.order.pageOf(location).heapPlace(placeOf(location))
  }

  setPlace(location: Location, place: number): void {
    this.order.pageOf(location).setHeapPlace(placeOf(location), place)
  }

  /** At most `count` keys of `slot`, oldest first. */
  keysIn(slot: Slot, count: number): string[] {
    const keys: string[] = []
    const { slots } = this
    for (let at = slots.oldest(slot); at !== NOWHERE && keys.length < count; at = slots.after(at))
      keys.push(this.keyAt(at))
    return keys
  }
}
