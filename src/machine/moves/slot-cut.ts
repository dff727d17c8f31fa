// The keys of some slots as of one entry, as frames of fill-format.ts.
//
// It follows the list of each slot's keys. A key that is about to change or to be removed is cut early, as for a
// snapshot. So beginning costs nothing per key.

import type { Writer } from '../../base/bytes.ts'
import type { Slot } from '../../base/types.ts'
import { beginFrame, endFrame, type Frames } from '../frames.ts'
import { cutOf, type Guard, type KeyCut, type KeyRecord, NOWHERE } from '../key-record.ts'
import type { KeyStore } from '../key-store.ts'
import type { Keyspace } from '../keyspace.ts'
import { type Cut, PART_BYTES } from '../types/part.ts'
import { VALUE_TYPES } from '../types/value.ts'
import { FRAME } from './fill-format.ts'

export class SlotCut implements Frames, Guard {
  readonly #keyspace: Keyspace
  readonly #store: KeyStore
  /** Keys from this number on were created after the cut. */
  readonly #nextNumber: number
  /** The number of the next key of each slot that has one, by rising slot. */
  readonly #next = new Map<Slot, number>()
  /** By the numbers of the keys. */
  readonly #early = new Map<number, KeyCut>()
  /** Keys that left their lists before they were written. */
  readonly #removed: KeyRecord[] = []
  #current: Cut | null = null

  constructor(keyspace: Keyspace, slots: Iterable<Slot>) {
    this.#keyspace = keyspace
    this.#store = keyspace.store
    this.#nextNumber = keyspace.nextNumber
    for (const slot of slots) {
      const oldest = this.#store.slots.oldest(slot)
      if (oldest !== NOWHERE) this.#next.set(slot, this.#store.numberOf(oldest))
    }
    keyspace.guards.add(this)
  }

  #isPending({ slot, number }: KeyRecord): boolean {
    const next = this.#next.get(slot)
    return next !== undefined && number >= next && number < this.#nextNumber
  }

  beforeChange(record: KeyRecord): void {
    if (this.#isPending(record) && !this.#early.has(record.number))
      this.#early.set(record.number, cutOf(record))
  }

  beforeRemoval(record: KeyRecord): void {
    if (!this.#isPending(record)) return
    this.#removed.push(record)
    this.#pass(record)
  }

  /** Goes on to the key after `record`, if that is the next of its slot. */
  #pass({ slot, number, location }: KeyRecord): void {
    if (this.#next.get(slot) !== number) return
    const after = this.#store.slots.after(location)
    const next = after === NOWHERE ? this.#nextNumber : this.#store.numberOf(after)
    if (next >= this.#nextNumber) this.#next.delete(slot)
    else this.#next.set(slot, next)
  }

  /** The next key of the first slot that has one. */
  #first(): KeyRecord | undefined {
    const number = this.#next.values().next().value
    return number === undefined ? undefined : this.#store.read(this.#store.order.from(number))
  }

  /** Writes one part of a value, with the frames before the first and after the last. */
  write(writer: Writer): boolean {
    this.#current ??= this.#beginKey(writer)
    if (this.#current === null) return false
    const from = beginFrame(writer, FRAME.PART)
    const isLast = this.#current.write(writer, PART_BYTES)
    endFrame(writer, from)
    if (isLast) {
      endFrame(writer, beginFrame(writer, FRAME.KEY_END))
      this.#current = null
    }
    return true
  }

  #beginKey(writer: Writer): Cut | null {
    const record = this.#removed.pop() ?? this.#first()
    if (record === undefined) return null
    this.#pass(record)
    const { type, expiry, cut } = this.#early.get(record.number) ?? cutOf(record)
    this.#early.delete(record.number)
    const from = beginFrame(writer, FRAME.KEY)
    writer.latin1(record.key)
    writer.u8(VALUE_TYPES.indexOf(type))
    writer.varint(expiry)
    endFrame(writer, from)
    return cut
  }

  close(): void {
    this.#current?.close?.()
    for (const { cut } of this.#early.values()) cut.close?.()
    this.#early.clear()
    this.#keyspace.guards.remove(this)
  }
}
