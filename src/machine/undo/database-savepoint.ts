// One database as it was at a savepoint: its table of keys, each key that has changed since, and its history.

import type { Sliced } from '../../base/sliced.ts'
import type { Index, Ms } from '../../base/types.ts'
import { type KeyRecord, type Location, NOWHERE } from '../keys/key-record.ts'
import type { KeyStore } from '../keys/key-store.ts'
import type { KeyTable } from '../keys/key-table.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Value } from '../keys/value.ts'
import type { AnyValue } from '../keys/value-types.ts'
import type { Alarms } from '../stream/delivery/alarms.ts'
import type { LongStreams } from '../stream/extents/long-streams.ts'
import { Stream } from '../stream/stream.ts'
import { StreamSavepoint } from '../stream/stream-savepoint.ts'
import type { BacklogKeys } from '../stream/tenants/backlog-keys.ts'

/** Keys that are restored between two pauses. */
const SLICE_KEYS = 2048

type SavedKey = {
  readonly key: string
  readonly number: number
  readonly value: Value | StreamSavepoint
  readonly expiry: Ms
  readonly changed: Index
  readonly used: Ms
  /** Where it was when it was removed; NOWHERE: it was not. */
  location: Location
}

export class DatabaseSavepoint {
  readonly #keyspace: Keyspace
  /** SWAPDB gives the database another table, and FLUSHDB gives the table another store. */
  readonly #table: KeyTable
  readonly #store: KeyStore
  readonly #alarms: Alarms
  readonly #longStreams: LongStreams
  readonly #backlogs: BacklogKeys
  /** Keys from this number on are new. */
  readonly #nextNumber: number
  readonly #swapped: Index
  /** By number. */
  readonly #saved = new Map<number, SavedKey>()
  readonly #removed: SavedKey[] = []
  readonly #streams: StreamSavepoint[] = []
  /** The number of the key that was kept last. A command reaches its key several times. */
  #last = 0

  constructor(keyspace: Keyspace) {
    const { table, history } = keyspace
    this.#keyspace = keyspace
    this.#table = table
    this.#store = table.store
    this.#alarms = table.alarms
    this.#longStreams = table.longStreams
    this.#backlogs = table.backlogs
    this.#nextNumber = table.nextNumber
    this.#swapped = history.swapped
    table.savepoint = this
    table.store.order.pin()
    history.removals.save()
  }

  beforeChange(record: KeyRecord): void {
    const { number } = record
    if (number >= this.#nextNumber || number === this.#last) return
    this.#last = number
    if (this.#saved.has(number)) return
    const { key, expiry, changed, used } = record
    const value = this.#savedValue(record.value as AnyValue)
    this.#saved.set(number, { key, number, value, expiry, changed, used, location: NOWHERE })
  }

  #savedValue(value: AnyValue): SavedKey['value'] {
    if (!(value instanceof Stream)) return value.fork()
    const saved = new StreamSavepoint(value)
    this.#streams.push(saved)
    return saved
  }

  beforeRemoval(record: KeyRecord): void {
    if (record.number >= this.#nextNumber) return
    this.beforeChange(record)
    const saved = this.#saved.get(record.number) as SavedKey
    saved.location = record.location
    this.#removed.push(saved)
  }

  release(): void {
    for (const stream of this.#streams) stream.release()
    this.#table.savepoint = null
    this.#store.order.unpin()
    this.#keyspace.history.removals.release()
  }

  /** The first step of an undo. It comes for all databases before `restoreKeys` of any. */
  takeTableBack(): void {
    const table = this.#table
    const { history } = this.#keyspace
    history.swapped = this.#swapped
    history.removals.restore()
    if (this.#keyspace.table === table && table.store === this.#store) return
    table.store = this.#store
    table.alarms = this.#alarms
    table.longStreams = this.#longStreams
    table.backlogs = this.#backlogs
    this.#keyspace.take(table)
    this.#keyspace.shared.wakeAll()
  }

  *restoreKeys(): Sliced {
    let count = 0
    for (const _ of this.#steps()) {
      count += 1
      if (count % SLICE_KEYS !== 0) continue
      this.#keyspace.pack()
      yield
    }
  }

  /** Yields after each key. */
  *#steps(): Sliced {
    const [table, store, keyspace] = [this.#table, this.#store, this.#keyspace]
    for (let at = store.order.from(this.#nextNumber); at !== NOWHERE;) {
      const record = store.get(store.keyAt(at)) as KeyRecord
      table.remove(record)
      keyspace.queues?.keys.count(record, -1)
      at = store.order.from(record.number + 1)
      yield
    }
    // Each key finds its neighbours in its slot as it has left them.
    for (const saved of this.#removed.toReversed()) {
      const record = store.revive(saved, restored(saved), this.#nextNumber)
      table.guards.afterReturn(record)
      yield this.#finish(record, saved)
    }
    store.order.dropFrom(this.#nextNumber)
    table.nextNumber = this.#nextNumber
    for (const saved of this.#saved.values()) {
      if (saved.location !== NOWHERE) continue
      const record = store.get(saved.key) as KeyRecord
      keyspace.queues?.keys.count(record, -1)
      record.value = restored(saved)
      record.changed = saved.changed
      yield this.#finish(record, saved)
    }
  }

  #finish(record: KeyRecord, { key, expiry }: SavedKey): void {
    this.#store.setExpiry(record, expiry)
    this.#store.noteFields(record)
    if (record.value instanceof Stream && (this.#backlogs.note(key) || record.value.needsAlarm))
      this.#alarms.adopt(key)
    else this.#alarms.remove(key)
    if (record.value instanceof Stream) this.#longStreams.note(key, record.value)
    this.#keyspace.queues?.keys.count(record, 1)
    // A waiting command may have found the key empty during a pause.
    this.#keyspace.wake(key)
  }
}

function restored({ value }: SavedKey): Value {
  return value instanceof StreamSavepoint ? value.restore() : value
}
