// The keys of some slots as of one entry, as frames of fill-format.ts.
//
// It follows the list of each slot's keys. A key that is about to change or to be removed is cut early, as for a
// snapshot. So beginning costs nothing per key.

import type { Writer } from '../../base/bytes.ts'
import type { Slot } from '../../base/types.ts'
import { beginFrame, endFrame, type Frames } from '../encoding/frames.ts'
import { type Cut, PART_BYTES } from '../encoding/part.ts'
import { EarlyKeys, type FramesAt } from '../keys/early-keys.ts'
import { type KeyCut, type KeyGuard, type KeyRecord, NOWHERE } from '../keys/key-record.ts'
import type { KeyStore } from '../keys/key-store.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { VALUE_TYPES } from '../keys/value.ts'
import { FRAME } from './fill-format.ts'

export class SlotCut implements Frames, KeyGuard {
  readonly #keyspace: Keyspace
  readonly #store: KeyStore
  /** Keys from this number on were created after the cut. */
  readonly #nextNumber: number
  /** The number of the next key of each slot that has one, by rising slot. */
  readonly #next = new Map<Slot, number>()
  readonly #early = new EarlyKeys(writeAll)
  /** Keys that left their lists before they were written. A small one has only its frames. */
  readonly #removed: (KeyRecord | FramesAt)[] = []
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
    if (this.#isPending(record)) this.#early.keep(record)
  }

  beforeRemoval(record: KeyRecord): void {
    if (!this.#isPending(record)) return
    this.#removed.push(this.#early.keepRemoved(record))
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
    if (this.#current === null) {
      const key = this.#removed.pop() ?? this.#first()
      if (key === undefined) return false
      if (typeof key === 'number') this.#early.write(writer, key)
      else this.#beginKey(writer, key)
    }
    if (this.#current !== null && writePart(writer, this.#current)) this.#current = null
    return true
  }

  #beginKey(writer: Writer, record: KeyRecord): void {
    this.#pass(record)
    const kept = this.#early.take(record)
    if (typeof kept === 'number') this.#early.write(writer, kept)
    else {
      writeHead(writer, record, kept)
      this.#current = kept.cut
    }
  }

  close(): void {
    this.#current?.close?.()
    this.#early.close()
    this.#keyspace.guards.remove(this)
  }
}

function writeHead(writer: Writer, { key }: KeyRecord, { type, expiry }: KeyCut): void {
  const from = beginFrame(writer, FRAME.KEY)
  writer.latin1(key)
  writer.u8(VALUE_TYPES.indexOf(type))
  writer.varint(expiry)
  endFrame(writer, from)
}

/** @returns whether it was the last one, which ends the key */
function writePart(writer: Writer, cut: Cut): boolean {
  const from = beginFrame(writer, FRAME.PART)
  const isLast = cut.write(writer, PART_BYTES)
  endFrame(writer, from)
  if (isLast) endFrame(writer, beginFrame(writer, FRAME.KEY_END))
  return isLast
}

function writeAll(writer: Writer, record: KeyRecord, key: KeyCut): void {
  writeHead(writer, record, key)
  while (!writePart(writer, key.cut));
}
