// The records of one database, with their indexes: by name, by number, by slot and by expiry.
//
// SWAPDB exchanges two tables, and a snapshot replaces them. A cut keeps reading the table that it began with.

import { assert } from '../base/assert.ts'
import { slotOfKey } from '../base/slot.ts'
import type { Index, Ms } from '../base/types.ts'
import { Alarms } from './delivery/alarms.ts'
import { Expiries, NO_PLACE } from './expiries.ts'
import { KeyGuards } from './key-guards.ts'
import { KeyMap } from './key-map.ts'
import { KeyOrder } from './key-order.ts'
import type { KeyRecord } from './key-record.ts'
import { SlotKeys } from './slot-keys.ts'
import { Stream } from './types/stream.ts'
import type { Value } from './types/value.ts'

export class KeyTable {
  records = new KeyMap<KeyRecord>()
  order = new KeyOrder()
  slots = new SlotKeys()
  expiries = new Expiries()
  /** Not part of the state. */
  alarms = new Alarms()
  readonly guards = new KeyGuards()
  /** The number of the next new key. */
  nextNumber = 1

  /** Adds a key that is not here. Numbers must rise from call to call. */
  add(key: string, value: Value, number: number, expiry: Ms, changed: Index, used: Ms): KeyRecord {
    assert(!this.records.has(key), 'the key is free')
    assert(number >= this.nextNumber, 'numbers of keys rise')
    const record: KeyRecord = {
      key,
      value,
      number,
      slot: slotOfKey(key),
      expiry,
      changed,
      place: NO_PLACE,
      used,
      died: 0,
      before: null,
      after: null,
    }
    this.nextNumber = number + 1
    this.records.set(key, record)
    this.order.push(record)
    this.slots.add(record)
    if (expiry !== 0) this.expiries.put(record)
    if (value instanceof Stream && !value.isPlain) this.alarms.adopt(key)
    return record
  }

  remove(record: KeyRecord): void {
    this.guards.beforeRemoval(record)
    this.records.delete(record.key)
    this.slots.remove(record)
    this.expiries.remove(record)
    this.alarms.remove(record.key)
    record.died = this.guards.begun + 1
    this.order.noteDeath(record)
  }

  /** Removes all keys without a visit to any. Their numbers are not used again. */
  clear(): void {
    this.records = new KeyMap()
    this.slots = new SlotKeys()
    this.expiries = new Expiries()
    this.alarms = new Alarms()
    this.order = new KeyOrder()
  }

  /** Visits all keys, also the expired and the hidden ones, in order. */
  each(visit: (record: KeyRecord) => void): void {
    this.order.scan(0, Number.POSITIVE_INFINITY, visit)
  }
}
