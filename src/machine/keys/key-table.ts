// The keys of one database, with their alarms and the cuts that read them.
//
// SWAPDB exchanges two tables, and a snapshot replaces them. A cut keeps reading the store that it began with.

import { assert } from '../../base/assert.ts'
import type { Index, Ms } from '../../base/types.ts'
import { Alarms } from '../stream/delivery/alarms.ts'
import { LongStreams } from '../stream/extents/long-streams.ts'
import { Stream } from '../stream/stream.ts'
import { BacklogKeys } from '../stream/tenants/backlog-keys.ts'
import { KeyGuards } from './key-guards.ts'
import { placeOf } from './key-order.ts'
import type { KeyFacts, KeyGuard, KeyRecord } from './key-record.ts'
import { KeyStore } from './key-store.ts'
import type { Value } from './value.ts'

export class KeyTable {
  store = new KeyStore()
  /** Not part of the state. */
  alarms = new Alarms()
  longStreams = new LongStreams()
  backlogs = new BacklogKeys()
  readonly guards = new KeyGuards()
  savepoint: Required<Omit<KeyGuard, 'afterReturn'>> | null = null
  /** The number of the next new key. */
  nextNumber = 1

  /** Adds a key that is not here. Numbers must rise from call to call. */
  add(key: string, value: Value, number: number, expiry: Ms, changed: Index, used: Ms): KeyRecord {
    assert(number >= this.nextNumber, 'numbers of keys rise')
    const record = this.store.add(key, value, number, changed, used)
    this.nextNumber = number + 1
    if (expiry !== 0) this.store.setExpiry(record, expiry)
    if (!(value instanceof Stream)) return record
    if (this.backlogs.note(key) || value.needsAlarm) this.alarms.adopt(key)
    this.longStreams.note(key, value)
    return record
  }

  /** To be called before a write can change `record` or its value. */
  beforeChange(record: KeyRecord): void {
    this.guards.beforeChange(record)
    this.savepoint?.beforeChange(record)
    if (record.value instanceof Stream) this.longStreams.touch(record.key)
  }

  remove(record: KeyRecord): void {
    this.guards.beforeRemoval(record)
    this.savepoint?.beforeRemoval(record)
    this.store.remove(record)
    this.alarms.remove(record.key)
    this.longStreams.remove(record.key)
    this.backlogs.remove(record.key)
  }

  /** Removes all keys without a visit to any. Their numbers are not used again. */
  clear(): void {
    this.store = new KeyStore()
    this.alarms = new Alarms()
    this.longStreams = new LongStreams()
    this.backlogs = new BacklogKeys()
  }

  /** Visits all keys, also the expired and the hidden ones, in order. */
  each(visit: (facts: KeyFacts) => void): void {
    const { order } = this.store
    order.scan(0, Number.POSITIVE_INFINITY, at => visit(order.pageOf(at).read(placeOf(at))))
  }
}
