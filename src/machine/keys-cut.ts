// The keys of one database as the frames of a snapshot (snapshot.ts): cut at once, and written while they change.
//
// A value is cut when the writer comes to it or before a command can change it, whichever is first, so it is always the
// value as of the cut. A cut shares immutable data and takes microseconds.

import type { Writer } from '../base/bytes.ts'
import { beginFrame, endFrame, type Frames } from './frames.ts'
import { Heap } from './heap.ts'
import type { KeyGuards } from './key-guards.ts'
import { cutOf, type Guard, type KeyCut, type KeyRecord, NOWHERE } from './key-record.ts'
import type { KeyStore } from './key-store.ts'
import type { Keyspace } from './keyspace.ts'
import { type Cut, PART_BYTES } from './types/part.ts'
import { VALUE_TYPES } from './types/value.ts'

export const KEY = 2
export const PART = 3

const BY_NUMBER = {
  isBefore: (a: KeyRecord, b: KeyRecord): boolean => a.number < b.number,
  setPlace: (): void => {},
}

export class KeysCut implements Frames, Guard {
  /** Number of keys that are written. */
  count = 0
  readonly #guards: KeyGuards
  readonly #store: KeyStore
  readonly #nextNumber: number
  /** Keys that were cut early, because they were about to change, by their numbers. */
  readonly #early = new Map<number, KeyCut>()
  /** Keys that left the store before they were written. */
  readonly #removed = new Heap<KeyRecord>(BY_NUMBER)
  /** Keys below this number are written, or being written. */
  #begun = 0
  #current: Cut | null = null

  constructor({ guards, store, nextNumber }: Keyspace) {
    this.#guards = guards
    this.#store = store
    this.#nextNumber = nextNumber
    guards.add(this)
  }

  #isPending({ number }: KeyRecord): boolean {
    return number >= this.#begun && number < this.#nextNumber
  }

  beforeChange(record: KeyRecord): void {
    if (!this.#isPending(record)) return
    if (!this.#early.has(record.number)) this.#early.set(record.number, cutOf(record))
  }

  beforeRemoval(record: KeyRecord): void {
    if (this.#isPending(record)) this.#removed.add(record)
  }

  write(writer: Writer): boolean {
    if (this.#current !== null) {
      const from = beginFrame(writer, PART)
      if (this.#current.write(writer, PART_BYTES)) this.#current = null
      endFrame(writer, from)
      return true
    }
    const record = this.#nextKey()
    if (record === null) this.#begun = this.#nextNumber
    else this.#writeKey(writer, record)
    return record !== null
  }

  close(): void {
    this.#current?.close?.()
    for (const { cut } of this.#early.values()) cut.close?.()
    this.#early.clear()
    this.#guards.remove(this)
  }

  /** The next key, or null at the end. The store may have keys that were added after the cut. */
  #nextKey(): KeyRecord | null {
    const store = this.#store
    const location = store.order.from(this.#begun)
    const number = location === NOWHERE ? this.#nextNumber : store.numberOf(location)
    const removed = this.#removed.at(0)
    if (removed !== undefined && removed.number < number) {
      this.#removed.remove(0)
      return removed
    }
    return number < this.#nextNumber ? store.read(location) : null
  }

  #writeKey(writer: Writer, record: KeyRecord): void {
    const from = beginFrame(writer, KEY)
    writer.varint(record.number)
    writer.latin1(record.key)
    const { type, expiry, changed, cut } = this.#early.get(record.number) ?? cutOf(record)
    writer.u8(VALUE_TYPES.indexOf(type))
    writer.varint(expiry)
    writer.varint(changed)
    endFrame(writer, from)
    this.#current = cut
    this.#early.delete(record.number)
    this.#begun = record.number + 1
    this.count += 1
  }
}
