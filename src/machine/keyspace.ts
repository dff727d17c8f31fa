// The keys of one shard: their values, their slots, and which of them may end a wait.
//
// Keys are in the order of their creation, each with a number that only rises. SCAN's cursor is such
// a number, so a scan can continue after a failover and returns every key that is not deleted exactly
// once. Snapshots preserve numbers and order.
//
// A snapshot cuts a key's value when it comes to the key, or earlier, before a command can change it:
// `value`, `stream` and the like are the only access to values, and tell the cuts first. No record
// changes before the cuts were told.
//
// For WATCH, each key has the index of the entry that changed it last. A command that changes a value
// calls `touch` if the change may serve or end a wait, else `noteChange`. Of removed keys only a hash
// is remembered (removals.ts).
//
// A key whose expiry has come is dead: `begin` sets the time, and no lookup finds the key from then
// on. While an entry is applied, the first lookup removes it. The leader proposes the removal of the
// others (`due`, `expireDue`). Queries remove nothing.
//
// Keys of slots that are imported or swept are hidden from counts and scans. Lookups do not check the slot.

import { assert } from '../base/assert.ts'
import { slotOfKey } from '../base/slot.ts'
import type { Index, Ms, Slot } from '../base/types.ts'
import { Alarms } from './delivery/alarms.ts'
import { Expiries, NO_PLACE } from './expiries.ts'
import { EVENT, type KeyListener } from './key-events.ts'
import { KeyMap } from './key-map.ts'
import { KeyOrder } from './key-order.ts'
import { type Guard, type KeyRecord, NO_SLOT } from './key-record.ts'
import type { Prng } from './prng.ts'
import { Removals } from './removals.ts'
import { type ErrorReply, wrongType } from './reply.ts'
import { SlotKeys } from './slot-keys.ts'
import { SlotStates } from './slot-states.ts'
import { TouchedKeys } from './touched-keys.ts'
import { BLOCK_ENTRIES, Stream } from './types/stream.ts'
import type { Value, ValueType } from './types/value.ts'
import type { AnyValue, Values } from './types/value-types.ts'

/** With more keys than this, practically every hash in removals.ts has one. */
const CLEARED_SINGLY_MAX = 1 << 16

export class Keyspace {
  #records = new KeyMap<KeyRecord>()
  #order = new KeyOrder()
  #nextNumber = 1
  #slots = new SlotKeys()
  #expiries = new Expiries()
  #expired = 0
  /** The time of the entry or the query. */
  #now: Ms = 0
  /**
   * Since when this node knows about accesses: the first `begin` after its state was created or
   * restored; 0: not yet.
   */
  #since: Ms = 0
  /** Whether an entry is being applied: only then dead keys may be removed. */
  #applies = false
  /** CLIENT NO-TOUCH: reads do not update the key's last-access time. */
  #quiet = false
  /** Most entries of a new stream block; 0: only its bytes are limited. */
  blockEntries = BLOCK_ENTRIES
  /** The keys that changed in a way that may end a wait. */
  readonly touched = new TouchedKeys()
  /** Number of writes that this node's machine has run. Orders changes and waits. Not part of the state. */
  changeNumber = 0
  /** Gets keyspace events; null: none. Not part of the state. */
  listener: KeyListener | null = null
  readonly #guards: Guard[] = []
  #cuts = 0
  /** The last record found: consecutive commands on one key skip the map. */
  #last: KeyRecord | null = null
  /** Index of the entry that is being applied. */
  #index: Index = 0
  removals = new Removals()
  states = new SlotStates()
  /** Not part of the state. */
  alarms = new Alarms()
  /** Slot of the last key that was found or created. Not part of the state. */
  lastSlot: Slot = NO_SLOT
  /** Called before all keys are removed. */
  onClear: (() => void) | null = null
  #isAsSource = false

  /** Number of keys, including hidden ones. */
  get stored(): number {
    return this.#records.size
  }

  /** Number of keys, including expired ones that are not removed yet. */
  get size(): number {
    return this.states.countVisible(this.stored, this.#slots)
  }

  /** Number of keys with an expiry. */
  get expiring(): number {
    return this.states.countVisible(this.#expiries.size, this.#expiries)
  }

  /** Number of keys that this node has removed because they expired. */
  get expired(): number {
    return this.#expired
  }

  /**
   * Sets the time for the commands that follow.
   *
   * @param entry index of their log entry; null: they only read
   * @param quiet reads do not update the key's last-access time (CLIENT NO-TOUCH)
   */
  begin(now: Ms, entry: Index | null, quiet = false): void {
    this.#now = now
    if (this.#since === 0) this.#since = now
    this.#quiet = quiet
    this.#applies = entry !== null
    if (entry !== null) this.#index = entry
  }

  /** Runs a write on imported keys with the time and the setting that their source had, and without events. */
  asSource(now: Ms, blockEntries: number, write: () => void): void {
    const own = [this.#now, this.blockEntries, this.listener, this.#expired] as const
    this.#now = now
    this.blockEntries = blockEntries
    this.listener = null
    this.#isAsSource = true
    write()
    this.#isAsSource = false
    ;[this.#now, this.blockEntries, this.listener, this.#expired] = own
  }

  /** Sends a keyspace event. @param eventClass one of EVENT */
  notify(eventClass: number, event: string, key: string): void {
    const { listener } = this
    if (listener !== null && (listener.classes & eventClass) !== 0) listener.heard(event, key)
  }

  /** Reports that a read found no `key`. Lookups of values in queries do so themselves. */
  miss(key: string): void {
    this.notify(EVENT.MISS, 'keymiss', key)
  }

  /** Reports that the read part of a write found no `key`. Does nothing in a query, which has reported it. */
  missInWrite(key: string): void {
    if (this.#applies) this.miss(key)
  }

  /** The number of the next new key. */
  get nextNumber(): number {
    return this.#nextNumber
  }

  /** Ends the entry. Lookups from now on remove nothing, because they do not happen on all replicas. */
  rest(): void {
    this.#applies = false
  }

  /** The record of `key`, or null if there is none or it is dead. Repeated lookups of one key are cheap. */
  #find(key: string): KeyRecord | null {
    let record = this.#last
    if (record === null || record.key !== key) {
      const found = this.#records.get(key)
      if (found === undefined) return null
      record = found
      this.#last = found
    }
    this.lastSlot = record.slot
    return record.expiry !== 0 && this.#isDead(record) ? null : record
  }

  #isDead(record: KeyRecord): boolean {
    if (record.expiry === 0 || record.expiry > this.#now) return false
    if (this.#applies) {
      this.#expired += 1
      // For a WATCH that found it dead already, its removal is no change.
      this.removals.note(record.key, record.changed)
      this.#remove(record)
      this.notify(EVENT.EXPIRED, 'expired', record.key)
    }
    return true
  }

  #tell(record: KeyRecord): void {
    if (this.#guards.length > 0) for (const guard of this.#guards) guard.beforeChange(record)
  }

  /** The record of `key` for a command that may change it or its value. */
  #reach(key: string): KeyRecord | null {
    const record = this.#find(key)
    if (record === null) {
      if (!this.#applies) this.miss(key)
      return null
    }
    this.#tell(record)
    if (!this.#quiet) record.used = this.#now
    return record
  }

  #typed<T extends ValueType>(key: string, type: T): Values[T] | ErrorReply | null {
    const record = this.#reach(key)
    if (record === null) return null
    return record.value.type === type ? (record.value as Values[T]) : wrongType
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
    return (this.#records.get(key)?.value ?? null) as AnyValue | null
  }

  /** The stream at `key`, null if there is no key, or WRONGTYPE. */
  stream(key: string): Values['stream'] | ErrorReply | null {
    return this.#typed(key, 'stream')
  }

  list(key: string): Values['list'] | ErrorReply | null {
    return this.#typed(key, 'list')
  }

  set(key: string): Values['set'] | ErrorReply | null {
    return this.#typed(key, 'set')
  }

  text(key: string): Values['string'] | ErrorReply | null {
    return this.#typed(key, 'string')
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
    if (record === null || record.expiry === expiry) return
    this.#tell(record)
    record.expiry = expiry
    record.changed = this.#index
    if (expiry === 0) this.#expiries.remove(record)
    else this.#expiries.put(record)
  }

  /** At most `count` keys of owned slots that are dead at `now` and not removed yet. */
  due(now: Ms, count: number): readonly string[] {
    return this.#expiries.due(now, count, slot => this.states.of(slot) !== 'owned')
  }

  /** Removes `key` if it has expired and its slot is owned, and ends the waits on it. */
  expireDue(key: string): void {
    const slot = this.#records.get(key)?.slot ?? NO_SLOT
    if (this.#isAsSource || this.states.of(slot) === 'owned') this.#find(key)
  }

  /** Ms since the last access to the value at `key`; null: there is no such key. */
  idle(key: string): Ms | null {
    const record = this.#find(key)
    if (record === null) return null
    // Snapshots do not contain access times.
    return Math.max(0, this.#now - (record.used === 0 ? this.#since : record.used))
  }

  /** Sets the last access to `key` to `idle` ms ago. */
  leaveIdle(key: string, idle: Ms): void {
    const record = this.#find(key)
    if (record !== null) record.used = this.#now - idle
  }

  /** Updates the last-access time of `key`. @returns whether it exists */
  use(key: string): boolean {
    const record = this.#find(key)
    if (record !== null) record.used = this.#now
    return record !== null
  }

  /** Creates `key`, which must not exist, without an expiry. */
  put(key: string, value: Value): void {
    this.#find(key)
    this.adopt(key, value, this.#nextNumber, 0, this.#index)
    this.notify(EVENT.NEW, 'new', key)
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
    record.value = value
    record.changed = this.#index
  }

  /** Creates `key` with the metadata from a snapshot. Numbers must rise from call to call. */
  adopt(key: string, value: Value, number: number, expiry: Ms, changed: Index): void {
    assert(!this.#records.has(key), 'the key is free')
    assert(number >= this.#nextNumber, 'numbers of keys rise')
    const slot = slotOfKey(key)
    const record: KeyRecord = {
      key,
      value,
      number,
      slot,
      expiry,
      changed,
      place: NO_PLACE,
      used: this.#now,
      died: 0,
      before: null,
      after: null,
    }
    this.#nextNumber = number + 1
    this.#records.set(key, record)
    this.#order.push(record)
    this.#slots.add(record)
    if (expiry !== 0) this.#expiries.put(record)
    if (value instanceof Stream && !value.isPlain) this.alarms.adopt(key, value)
    this.#last = record
    this.lastSlot = slot
  }

  /** The next new key gets `number` or a higher one. */
  skipTo(number: number): void {
    this.#nextNumber = Math.max(this.#nextNumber, number)
  }

  /** Removes `key` and ends the waits on it. @returns whether it existed */
  delete(key: string): boolean {
    const record = this.#find(key)
    if (record === null) return false
    this.removals.note(key, this.#index)
    this.#remove(record)
    return true
  }

  /** Removes the oldest key of a hidden slot, without an event. @returns false: it has none */
  sweepOne(slot: Slot): boolean {
    const record = this.#slots.oldest(slot)
    if (record !== null) this.#remove(record)
    return record !== null
  }

  #remove(record: KeyRecord): void {
    if (this.#guards.length > 0) for (const guard of this.#guards) guard.beforeRemoval?.(record)
    this.#records.delete(record.key)
    this.#slots.remove(record)
    this.#expiries.remove(record)
    this.alarms.remove(record.key)
    record.died = this.#cuts + 1
    this.#order.noteDeath(record)
    if (this.#last === record) this.#last = null
    this.wake(record.key)
  }

  /** Removes all keys and ends the waits on them. If there are many, it does not visit them one by one. */
  clear(): void {
    this.onClear?.()
    if (this.stored > CLEARED_SINGLY_MAX) {
      this.removals.noteAll(this.#index)
      this.touched.addAll(this.changeNumber)
    } else
      this.#order.scan(0, Number.POSITIVE_INFINITY, ({ key, expiry, changed }) => {
        const isDead = expiry !== 0 && expiry <= this.#now
        this.removals.note(key, isDead ? changed : this.#index)
        this.wake(key)
      })
    this.#records = new KeyMap()
    this.#slots = new SlotKeys()
    this.#expiries = new Expiries()
    this.alarms = new Alarms()
    this.#order = new KeyOrder()
    this.#last = null
  }

  /** Reports a change of `key` that may serve or end a wait. */
  touch(key: string): void {
    this.noteChange(key)
    this.wake(key)
  }

  /** Reports a change of `key`, which must exist: transactions that watch it fail. */
  noteChange(key: string): void {
    const record = this.#find(key)
    if (record === null || record.changed === this.#index) return
    this.#tell(record)
    record.changed = this.#index
  }

  /** Whether `key` exists and has not expired at `now`. Removes nothing. */
  isAlive(key: string, now: Ms): boolean {
    const expiry = this.#records.get(key)?.expiry
    return expiry !== undefined && (expiry === 0 || expiry > now)
  }

  /**
   * Whether a watched key has changed since entry `index` was applied.
   *
   * @param existed whether it existed then
   */
  isChanged(key: string, existed: boolean, index: Index, now: Ms): boolean {
    if (this.isAlive(key, now) !== existed) return true
    // A key that was created since and has expired may still have its record.
    const changed = this.#records.get(key)?.changed ?? 0
    return changed > index || (!existed && this.removals.mayHave(key, index))
  }

  /** Lets commands that wait on `key` run again. */
  wake(key: string): void {
    this.touched.add(key, this.changeNumber)
  }

  countInSlot(slot: Slot): number {
    return this.states.hides(slot) ? 0 : this.#slots.count(slot)
  }

  /** The head of the list of the keys of `slot`, also if they are hidden. */
  oldestInSlot(slot: Slot): KeyRecord | null {
    return this.#slots.oldest(slot)
  }

  /** At most `count` keys of `slot`, oldest first. */
  keysInSlot(slot: Slot, count: number): string[] {
    return this.states.hides(slot) ? [] : this.#slots.first(slot, count)
  }

  /**
   * Visits the living keys among the next `count` ones whose number is at least `from`, in order.
   *
   * @returns the number to continue from; 0: the end
   */
  scan(from: number, count: number, visit: (key: string, record: KeyRecord) => void): number {
    return this.#order.scan(from, count, record => {
      if (this.#isSeen(record)) visit(record.key, record)
    })
  }

  readonly #isSeen = ({ expiry, slot }: KeyRecord): boolean =>
    (expiry === 0 || expiry > this.#now) && !this.states.hides(slot)

  /** A random key, or null if there is none. @param alike as for `KeyOrder.draw` */
  random(prng: Prng, alike: boolean): string | null {
    const drawn = this.#order.draw(this.stored, prng, alike, this.#isSeen)
    // The draws also fail if nearly all keys are hidden.
    return (drawn ?? (alike ? null : this.#slots.find(this.#isSeen)))?.key ?? null
  }

  /** Takes over the state of `other`, a restored snapshot, which is not used any more. */
  become(other: Keyspace): void {
    this.#records = other.#records
    this.#order = other.#order
    this.#nextNumber = other.#nextNumber
    this.#slots = other.#slots
    this.removals = other.removals
    this.states = other.states
    this.alarms = other.alarms
    this.#expiries = other.#expiries
    this.blockEntries = other.blockEntries
    this.#last = null
    this.#since = 0
  }

  /** All records by number, dead ones included, in pages that only grow. For cuts. */
  get pages(): readonly (readonly KeyRecord[])[] {
    return this.#order.pages()
  }

  /**
   * Begins a cut: until `unguard`, `guard` is called before a command can change a record.
   *
   * @returns the cut's number: a record was dead before the cut if `died` is not 0 and at most this
   */
  guard(guard: Guard): number {
    this.#guards.push(guard)
    this.#cuts += 1
    return this.#cuts
  }

  unguard(guard: Guard): void {
    const i = this.#guards.indexOf(guard)
    if (i >= 0) this.#guards.splice(i, 1)
  }
}
