// The keys of one database of a shard: their values, their slots, and which of them may end a wait.
//
// Keys are in the order of their creation, each with a number that only rises. SCAN's cursor is such
// a number, so a scan can continue after a failover and returns every key that is not deleted exactly
// once. Snapshots preserve numbers and order.
//
// A snapshot cuts a key's value when it comes to the key, or earlier, before a command can change it:
// `value`, `stream` and the like are the only access to values, and tell the cuts first. No record
// changes before the cuts were told.
//
// Small values are packed between commands, and between the lookups of a read (`pack`). So nobody keeps a string, hash
// or sorted set beyond one command.
//
// For WATCH, each key has the index of the entry that changed it last. A command that changes a value
// calls `touch` if the change may serve or end a wait, else `noteChange`. Of removed keys only a hash
// is remembered (removals.ts).
//
// A key whose expiry has come is dead: `shared.begin` sets the time, and no lookup finds the key from then
// on. While an entry is applied, the first lookup removes it. The leader proposes the removal of the
// others (`due`, `expireDue`). Queries remove nothing. A hash whose fields have all expired is dead too. Of other
// hashes `expireDue` removes the expired fields, a few at a time. The record of an unfinished job is the exception:
// only `expireDue` removes it, once the job is gone (stream/jobs/record-expiry.ts).
//
// Keys of slots that are imported or swept are hidden from counts and scans. Lookups do not check the slot.

import { assert } from '../../base/assert.ts'
import { type Database, isDatabase, qualifiedKey } from '../../base/database.ts'
import type { Index, Ms, Slot } from '../../base/types.ts'
import { ExpiringHash } from '../hash/expiring-hash.ts'
import type { Prng } from '../prng.ts'
import type { QueueChanges } from '../queue-monitor/queue-changes.ts'
import { type ErrorReply, fail, wrongType } from '../replies/reply.ts'
import { SlotStates } from '../slot-states.ts'
import type { Alarms } from '../stream/delivery/alarms.ts'
import { isUnfinishedRecord, RENEWAL_MS_MIN } from '../stream/jobs/record.ts'
import { Stream } from '../stream/stream.ts'
import { EVENT } from './key-events.ts'
import type { KeyGuards } from './key-guards.ts'
import { KeyHistory } from './key-history.ts'
import { isDeadAt, type KeyRecord, type Location, NO_SLOT, NOWHERE } from './key-record.ts'
import type { KeyStore } from './key-store.ts'
import { KeyTable } from './key-table.ts'
import { KeyspaceShared } from './keyspace-shared.ts'
import { packer } from './packed-value.ts'
import type { Value, ValueType } from './value.ts'
import type { AnyValue, ValueByType } from './value-types.ts'

/** With more keys than this, practically every bucket in removals.ts has one. */
const CLEARED_SINGLY_MAX = 1 << 16
/** Expired fields that one `expireDue` removes. It decides the state, so it changes only with a level. */
const EXPIRED_FIELDS_STEP = 64

const tableOfIds = fail(
  "WRONGTYPE this stream is a queue's table of ids or of cells, which only the broker changes",
)

export class Keyspace {
  readonly number: Database
  readonly shared: KeyspaceShared
  /** All databases of the shard that this node has used so far, by rising number. */
  readonly databases: Keyspace[]
  #keys = new KeyTable()
  history = new KeyHistory()
  states = new SlotStates()
  /** Notes changes of streams and lists; null: this node does not lead. Not part of the state. */
  queues: QueueChanges | null = null
  /** Slot of the last key that was found or created. Not part of the state. */
  lastSlot: Slot = NO_SLOT
  /** Called before all keys are removed. */
  onClear: (() => void) | null = null

  /** Makes database 0 of a new shard. `database` makes the others. */
  constructor(number: Database = 0, sibling: Keyspace | null = null) {
    this.number = number
    this.shared = sibling?.shared ?? new KeyspaceShared()
    this.databases = sibling?.databases ?? []
    this.databases.push(this)
    this.databases.sort((a, b) => a.number - b.number)
    this.shared.savepoint?.addDatabase(number)
  }

  /** Database `number` of the same shard. It is always the same object. */
  database(number: Database): Keyspace {
    for (const keyspace of this.databases) if (keyspace.number === number) return keyspace
    assert(isDatabase(number), () => `database ${number} is unknown`)
    return new Keyspace(number, this)
  }

  /** All keys, expired and hidden ones included, for walks. After `clear` it is another one. */
  get store(): KeyStore {
    return this.#keys.store
  }

  /** Packs recently used keys of all databases, if they are many. Values found before must not be changed. */
  pack(): void {
    for (const keyspace of this.databases) keyspace.#keys.store.pack(this.shared.hasRoom)
  }

  /** After SWAPDB it is another one. */
  get table(): KeyTable {
    return this.#keys
  }

  get guards(): KeyGuards {
    return this.#keys.guards
  }

  get alarms(): Alarms {
    return this.#keys.alarms
  }

  /** Number of keys, including hidden ones. */
  get stored(): number {
    return this.store.size
  }

  /** Number of keys, including expired ones that are not removed yet. */
  get size(): number {
    return this.states.countVisible(this.stored, this.store.slots)
  }

  /** Number of keys with an expiry. */
  get expiring(): number {
    return this.states.countVisible(this.store.expiries.size, this.store.expiries)
  }

  /** Sends a keyspace event. @param eventClass one of EVENT */
  notify(eventClass: number, event: string, key: string): void {
    const { listener, heldEvents } = this.shared
    if (listener === null || (listener.classes & eventClass) === 0) return
    if (heldEvents === null) listener.onEvent(event, key, this.number, eventClass)
    else heldEvents.add(listener, event, key, this.number, eventClass)
  }

  /**
   * Counts a read of `key` as a hit or a miss, and sends the event of a miss. Lookups of values in queries do so
   * themselves.
   *
   * @returns whether the key exists
   */
  noteRead(key: string): boolean {
    const isThere = this.has(key)
    this.#count(key, isThere)
    return isThere
  }

  /** Counts the read part of a write as a hit or a miss. Does nothing in a query, whose lookup has counted. */
  noteReadInWrite(key: string): void {
    if (this.shared.applies) this.noteRead(key)
  }

  #count(key: string, isThere: boolean): void {
    const { isAsked, lookups } = this.shared
    if (!isThere) this.notify(EVENT.MISS, 'keymiss', key)
    if (!isAsked) return
    if (isThere) lookups.keyHits += 1
    else lookups.keyMisses += 1
  }

  /** The number of the next new key. */
  get nextNumber(): number {
    return this.#keys.nextNumber
  }

  /** The record of `key`, or null if there is none or it is dead. Repeated lookups of one key are cheap. */
  #find(key: string): KeyRecord | null {
    // A read changes no value, so it may keep stale ones. One read can name a million keys.
    if (!this.shared.applies) this.store.pack(this.shared.hasRoom)
    const record = this.store.get(key)
    if (record === null) return null
    this.lastSlot = record.slot
    const mayDie = record.expiry !== 0 || record.value instanceof ExpiringHash
    return mayDie && this.#isDead(record) ? null : record
  }

  #isDead(record: KeyRecord): boolean {
    if (!isDeadAt(record, this.shared.expiryNow)) return false
    const { shared } = this
    if (!this.#outlivesExpiry(record)) {
      if (shared.applies) this.#removeDead(record)
      return true
    }
    // The command may give the key another value, which must not die at its next lookup.
    if (shared.applies) {
      shared.prolonged += 1
      this.#setExpiryOf(record, shared.now + RENEWAL_MS_MIN)
    }
    return false
  }

  #outlivesExpiry(record: KeyRecord): boolean {
    return this.shared.keepsRecords && isUnfinishedRecord(record)
  }

  #removeDead(record: KeyRecord): void {
    this.shared.expired += 1
    this.history.noteRemoval(record, this.shared)
    this.#remove(record)
    this.#notifyDeath(record)
  }

  #notifyDeath({ key, expiry }: KeyRecord): void {
    if (expiry !== 0 && expiry <= this.shared.now) {
      this.notify(EVENT.EXPIRED, 'expired', key)
      return
    }
    this.notify(EVENT.HASH, 'hexpired', key)
    this.notify(EVENT.GENERIC, 'del', key)
  }

  /** The record of `key` for a command that may change it or its value. */
  #reach(key: string): KeyRecord | null {
    const record = this.#find(key)
    if (!this.shared.applies) this.#count(key, record !== null)
    if (record === null) return null
    if (this.shared.applies) this.#keys.beforeChange(record)
    // A read changes no small value, and a cut would keep a copy of it.
    else if (this.guards.isActive && !packer.take(record.value)) this.guards.beforeChange(record)
    if (!this.shared.quiet) record.used = this.shared.age
    return record
  }

  /** The value at `key`, null if there is no key, or WRONGTYPE. */
  typed<T extends ValueType>(key: string, type: T): ValueByType[T] | ErrorReply | null {
    const record = this.#reach(key)
    if (record === null) return null
    return record.value.type === type ? (record.value as ValueByType[T]) : wrongType
  }

  /** The value at `key` (latin1), of whatever type, or null. */
  value(key: string): Value | null {
    return this.#reach(key)?.value ?? null
  }

  /** The value at `key`, which the caller must not change. Does not update the last-access time. */
  peek(key: string): AnyValue | null {
    return (this.#find(key)?.value ?? null) as AnyValue | null
  }

  /** The same, also if the key has expired. `peek` would remove such a key while an entry is applied. */
  inspect(key: string): AnyValue | null {
    return (this.store.peek(key)?.value ?? null) as AnyValue | null
  }

  /** The record of `key`, also if it has expired or is hidden. The caller must not change it. */
  recordOf(key: string): KeyRecord | null {
    return this.store.peek(key)
  }

  /** The stream at `key`, null if there is no key, or WRONGTYPE. No write gets a queue's table of ids. */
  stream(key: string): ValueByType['stream'] | ErrorReply | null {
    const stream = this.typed(key, 'stream')
    if (!this.shared.applies || !(stream instanceof Stream)) return stream
    if (stream.jobIndex !== null) return tableOfIds
    this.queues?.reach(key, stream)
    return stream
  }

  list(key: string): ValueByType['list'] | ErrorReply | null {
    return this.typed(key, 'list')
  }

  set(key: string): ValueByType['set'] | ErrorReply | null {
    return this.typed(key, 'set')
  }

  text(key: string): ValueByType['string'] | ErrorReply | null {
    return this.typed(key, 'string')
  }

  has(key: string): boolean {
    return this.#find(key) !== null
  }

  /** Unix ms at which `key` expires; 0: never, or there is no such key. */
  expiry(key: string): Ms {
    return this.#find(key)?.expiry ?? 0
  }

  /** Sets when `key`, which must exist, expires; 0: never. */
  setExpiry(key: string, expiry: Ms): void {
    const record = this.#find(key)
    if (record !== null && record.expiry !== expiry) this.#setExpiryOf(record, expiry)
  }

  #setExpiryOf(record: KeyRecord, expiry: Ms): void {
    this.#keys.beforeChange(record)
    record.changed = this.shared.index
    this.store.setExpiry(record, expiry)
  }

  /** At most `count` keys of owned slots that are dead at `now` and not removed yet. */
  due(now: Ms, count: number): readonly string[] {
    const due = this.store.expiries.due(now, count, slot => this.states.of(slot) !== 'owned')
    return due.map(location => this.store.keyAt(location))
  }

  /** Hashes of owned slots with expired fields, each as often as it needs `expireDue`; at most `count` in all. */
  dueFields(now: Ms, count: number): readonly string[] {
    const { fieldAlarms } = this.store
    const steps: string[] = []
    if (fieldAlarms.next > now) return steps
    const spares = (slot: Slot): boolean => this.states.of(slot) !== 'owned'
    for (const key of fieldAlarms.due(now, count, spares)) {
      const hash = this.inspect(key)
      assert(hash instanceof ExpiringHash, 'an alarm for fields has its hash')
      const needed = hash.isOverAt(now) ? 1 : hash.countExpired(now) / EXPIRED_FIELDS_STEP
      for (let i = 0; i < needed && steps.length < count; i += 1) steps.push(key)
    }
    return steps
  }

  /**
   * In an owned slot, removes `key` if it is dead and ends the waits on it, or else removes some expired fields.
   *
   * @param renewalOf gives the expired record of an unfinished job its next expiry; null: it is removed
   * @returns whether it has removed fields. The caller sends their event
   */
  expireDue(key: string, renewalOf: (record: KeyRecord) => Ms | null): boolean {
    const stored = this.store.get(key)
    if (stored === null) return false
    if (!this.shared.isAsSource && this.states.of(stored.slot) !== 'owned') return false
    if (isDeadAt(stored, this.shared.expiryNow) && this.#outlivesExpiry(stored)) {
      const expiry = renewalOf(stored)
      if (expiry === null) this.#removeDead(stored)
      else this.#setExpiryOf(stored, expiry)
      return false
    }
    const record = this.#find(key)
    const { now } = this.shared
    if (!(record?.value instanceof ExpiringHash) || record.value.nextExpiry > now) return false
    this.#keys.beforeChange(record)
    record.value.removeExpired(now, EXPIRED_FIELDS_STEP)
    this.noteChange(key)
    return true
  }

  /** Ms since the last access to the value at `key`; null: there is no such key. */
  idle(key: string): Ms | null {
    const record = this.#find(key)
    if (record === null) return null
    // Snapshots do not contain access times, so restored keys have 0.
    return Math.max(0, this.shared.age - record.used)
  }

  /** Sets the last access to `key` to `idle` ms ago. */
  leaveIdle(key: string, idle: Ms): void {
    const record = this.#find(key)
    if (record !== null) record.used = this.shared.age - idle
  }

  /** Creates `key`, which must not exist, without an expiry. */
  put(key: string, value: Value): void {
    this.#find(key)
    this.adopt(key, value, this.#keys.nextNumber, 0, this.shared.index)
    this.notify(EVENT.NEW, 'new', key)
  }

  /** Creates `key`, in place of any that exists. Commands that wait on it run again. */
  place(key: string, value: Value, expiry: Ms): void {
    this.delete(key)
    this.put(key, value)
    this.setExpiry(key, expiry)
    this.touch(key)
  }

  /**
   * Sets the value of `key`, whether it exists or not. An existing key keeps its place in the order and
   * its expiry. If the type changes, waits on the key end.
   */
  replace(key: string, value: Value): void {
    const record = this.#reach(key)
    if (record === null) {
      this.put(key, value)
      return
    }
    if (record.value.type !== value.type) this.wake(key)
    this.queues?.keys.count(record, -1)
    record.value = value
    this.store.noteFields(record)
    this.queues?.keys.count(record, 1)
    record.changed = this.shared.index
  }

  /** Creates `key` with the metadata from a snapshot. Numbers must rise from call to call. */
  adopt(key: string, value: Value, number: number, expiry: Ms, changed: Index): void {
    const record = this.#keys.add(key, value, number, expiry, changed, this.shared.age)
    this.queues?.keys.count(record, 1)
    this.lastSlot = record.slot
  }

  /** The next new key gets `number` or a higher one. */
  skipTo(number: number): void {
    this.#keys.nextNumber = Math.max(this.#keys.nextNumber, number)
  }

  /** Removes `key` and ends the waits on it. @returns whether it existed */
  delete(key: string): boolean {
    const record = this.#find(key)
    if (record === null) return false
    this.history.noteRemoval(record, this.shared)
    this.#remove(record)
    return true
  }

  /** Removes the oldest key of a hidden slot, without an event. @returns false: it has none */
  sweepOne(slot: Slot): boolean {
    const [key] = this.store.keysIn(slot, 1)
    if (key !== undefined) this.#remove(this.store.get(key) as KeyRecord)
    return key !== undefined
  }

  #remove(record: KeyRecord): void {
    this.#keys.remove(record)
    this.queues?.keys.count(record, -1)
    this.wake(record.key)
  }

  /** Removes all keys and ends the waits on them. If there are many, it does not visit them one by one. */
  clear(): void {
    this.onClear?.()
    if (this.stored > CLEARED_SINGLY_MAX) {
      this.history.removals.noteAll(this.shared.index)
      this.shared.wakeAll()
    } else
      this.#keys.each(record => {
        this.history.noteRemoval(record, this.shared)
        this.wake(record.key)
      })
    this.#keys.clear()
    this.take(this.#keys)
  }

  /** Exchanges all keys with `other`. Commands that wait and keys that are watched stay with their database. */
  swap(other: Keyspace): void {
    const [own, theirs] = [this.#keys, other.#keys]
    this.history.noteSwap(own, theirs, this.shared)
    other.history.noteSwap(theirs, own, this.shared)
    this.take(theirs)
    other.take(own)
    this.shared.wakeAll()
  }

  /** Makes `keys` those of this database. */
  take(keys: KeyTable): void {
    this.#keys = keys
    this.queues?.keys.reset()
  }

  /** Reports a change of `key` that may serve or end a wait. */
  touch(key: string): void {
    this.noteChange(key)
    this.wake(key)
  }

  /** Reports a change of `key`, which must exist: transactions that watch it fail. */
  noteChange(key: string): void {
    const record = this.#find(key)
    if (record === null) return
    if (record.value instanceof ExpiringHash) this.store.noteFields(record)
    if (record.changed === this.shared.index) return
    this.#keys.beforeChange(record)
    record.changed = this.shared.index
  }

  /** Lets commands that wait on `key` run again. */
  wake(key: string): void {
    this.shared.touched.add(qualifiedKey(this.number, key), this.shared.changeNumber)
  }

  countInSlot(slot: Slot): number {
    return this.states.hides(slot) ? 0 : this.store.slots.count(slot)
  }

  /** At most `count` keys of `slot`, oldest first. */
  keysInSlot(slot: Slot, count: number): string[] {
    return this.states.hides(slot) ? [] : this.store.keysIn(slot, count)
  }

  /**
   * Visits the living keys among the next `count` ones whose number is at least `from`, in order.
   *
   * @returns the number to continue from; 0: the end
   */
  scan(from: number, count: number, visit: (key: string, type: ValueType) => void): number {
    const { store } = this
    return store.order.scan(from, count, location => {
      if (this.#isSeen(location)) visit(store.keyAt(location), store.typeOf(location))
    })
  }

  /** See `KeyOrder.scanBack`. A key that has expired or is hidden is null. */
  scanBack(below: number, visit: (number: number, key: string | null) => boolean): void {
    const { store } = this
    store.order.scanBack(below, (location, number) =>
      visit(number, this.#isSeen(location) ? store.keyAt(location) : null),
    )
  }

  readonly #isSeen = (location: Location): boolean => {
    const { store } = this
    const now = this.shared.expiryNow
    const expiry = store.expiryOf(location)
    if ((expiry !== 0 && expiry <= now) || this.states.hides(store.slotOf(location))) return false
    const record = store.fieldAlarms.next > now ? null : store.openAt(location)
    return record === null || !isDeadAt(record, now)
  }

  /** A random key, or null if there is none. @param alike as for `KeyOrder.draw` */
  random(prng: Prng, alike: boolean): string | null {
    const { store } = this
    let drawn = store.order.draw(this.stored, prng, alike, this.#isSeen)
    // The draws also fail if nearly all keys are hidden.
    if (drawn === NOWHERE && !alike && store.size > 0) drawn = store.slots.find(this.#isSeen)
    return drawn === NOWHERE ? null : store.keyAt(drawn)
  }

  /** Takes over all databases of `other`, a restored snapshot, which is not used any more. */
  become(other: Keyspace): void {
    this.shared.savepoint?.release()
    for (const { number } of other.databases) this.database(number)
    for (const own of this.databases) {
      const theirs = other.database(own.number)
      own.history = theirs.history
      own.states = theirs.states
      own.take(theirs.#keys)
    }
    this.shared.blockEntries = other.shared.blockEntries
    this.shared.scriptTime = other.shared.scriptTime
    this.shared.since = 0
    this.shared.age = 0
  }
}
