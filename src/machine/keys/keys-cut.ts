// The keys of one database as the frames of a snapshot (snapshot.ts): cut at once, and written while they change.
//
// A value is cut when the writer comes to it or before a command can change it, whichever is first, so it is always the
// value as of the cut. A cut shares immutable data and takes microseconds.

import type { Writer } from '../../base/bytes.ts'
import { beginFrame, endFrame, type Frames } from '../encoding/frames.ts'
import { type Cut, PART_BYTES } from '../encoding/part.ts'
import { Heap } from '../heap.ts'
import { EarlyKeys, type FramesAt } from './early-keys.ts'
import type { KeyGuards } from './key-guards.ts'
import { type KeyCut, type KeyGuard, type KeyRecord, NOWHERE } from './key-record.ts'
import type { KeyStore } from './key-store.ts'
import type { Keyspace } from './keyspace.ts'
import { VALUE_TYPES } from './value.ts'

export const KEY = 2
export const PART = 3

/** A key that is not written yet. A small one that was removed has only its frames. */
type Pending = KeyRecord | { readonly number: number; readonly frames: FramesAt }

const BY_NUMBER = {
  isBefore: (a: Pending, b: Pending): boolean => a.number < b.number,
  setPlace: (): void => {},
}

export class KeysCut implements Frames, KeyGuard {
  /** Number of keys that are written. */
  count = 0
  readonly #guards: KeyGuards
  readonly #store: KeyStore
  readonly #nextNumber: number
  readonly #isInlined: boolean
  readonly #early = new EarlyKeys(writeAll)
  /** Keys that left the store before they were written. */
  readonly #removed = new Heap<Pending>(BY_NUMBER)
  /** The numbers of those that an undo has put back. They are written as they were at their removal. */
  readonly #returned = new Set<number>()
  /** Keys below this number are written, or being written. */
  #begun = 0
  #current: Cut | null = null

  /** @param isInlined see `Cut.inline` */
  constructor({ guards, store, nextNumber }: Keyspace, isInlined = false) {
    this.#isInlined = isInlined
    this.#guards = guards
    this.#store = store
    this.#nextNumber = nextNumber
    guards.add(this)
  }

  #isPending({ number }: KeyRecord): boolean {
    return number >= this.#begun && number < this.#nextNumber && !this.#returned.has(number)
  }

  afterReturn(record: KeyRecord): void {
    if (this.#isPending(record)) this.#returned.add(record.number)
  }

  beforeChange(record: KeyRecord): void {
    if (this.#isPending(record)) this.#early.keep(record)
  }

  beforeRemoval(record: KeyRecord): void {
    if (!this.#isPending(record)) return
    const kept = this.#early.keepRemoved(record)
    this.#removed.add(typeof kept === 'number' ? { number: record.number, frames: kept } : kept)
  }

  write(writer: Writer): boolean {
    if (this.#current !== null) {
      if (writePart(writer, this.#current)) this.#current = null
      return true
    }
    const key = this.#nextKey()
    if (key === null) this.#begun = this.#nextNumber
    else this.#writeKey(writer, key)
    return key !== null
  }

  /** Asks for the blocks of the next frame. */
  foresee(): void {
    this.#current?.foresee?.(PART_BYTES)
  }

  close(): void {
    this.#current?.close?.()
    this.#early.close()
    this.#guards.remove(this)
  }

  /** The next key, or null at the end. The store may have keys that were added after the cut. */
  #nextKey(): Pending | null {
    const store = this.#store
    const location = store.order.from(this.#begun)
    const number = location === NOWHERE ? this.#nextNumber : store.numberOf(location)
    const removed = this.#removed.at(0)
    if (removed !== undefined && removed.number <= number) {
      this.#removed.remove(0)
      return removed
    }
    return number < this.#nextNumber ? store.read(location) : null
  }

  #writeKey(writer: Writer, key: Pending): void {
    const kept = 'frames' in key ? key.frames : this.#early.take(key)
    if (typeof kept === 'number') this.#early.write(writer, kept)
    else {
      writeHead(writer, key as KeyRecord, kept)
      this.#current = kept.cut
      if (this.#isInlined) kept.cut.inline?.()
    }
    this.#begun = key.number + 1
    this.count += 1
  }
}

export function writeHead(
  writer: Writer,
  { number, key }: KeyRecord,
  { type, expiry, changed }: KeyCut,
): void {
  const from = beginFrame(writer, KEY)
  writer.varint(number)
  writer.latin1(key)
  writer.u8(VALUE_TYPES.indexOf(type))
  writer.varint(expiry)
  writer.varint(changed)
  endFrame(writer, from)
}

/** @returns whether it was the last one */
export function writePart(writer: Writer, cut: Cut): boolean {
  const from = beginFrame(writer, PART)
  const isLast = cut.write(writer, PART_BYTES)
  endFrame(writer, from)
  return isLast
}

function writeAll(writer: Writer, record: KeyRecord, key: KeyCut): void {
  writeHead(writer, record, key)
  while (!writePart(writer, key.cut));
}
