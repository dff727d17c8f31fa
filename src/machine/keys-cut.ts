// The keys of one database as the frames of a snapshot (snapshot.ts): cut at once, and written while they change.
//
// A value is cut when the writer comes to it or before a command can change it, whichever is first, so it is always the
// value as of the cut. A cut shares immutable data and takes microseconds.

import type { Writer } from '../base/bytes.ts'
import { beginFrame, endFrame, type Frames } from './frames.ts'
import type { KeyGuards } from './key-guards.ts'
import { cutOf, type Guard, type KeyCut, type KeyRecord } from './key-record.ts'
import type { Keyspace } from './keyspace.ts'
import { type Cut, PART_BYTES } from './types/part.ts'
import { VALUE_TYPES } from './types/value.ts'

export const KEY = 2
export const PART = 3

export class KeysCut implements Frames, Guard {
  /** Number of keys that are written. */
  count = 0
  readonly #guards: KeyGuards
  readonly #pages: readonly (readonly KeyRecord[])[]
  readonly #nextNumber: number
  readonly #cutNumber: number
  /** Keys that were cut early, because they were about to change. */
  readonly #early = new Map<KeyRecord, KeyCut>()
  /** Page and place within it of the next key to write. */
  #page = 0
  #place = 0
  /** Keys below this number are written, or being written. */
  #begun = 0
  #current: Cut | null = null

  constructor({ guards, pages, nextNumber }: Keyspace) {
    this.#guards = guards
    this.#pages = pages
    this.#nextNumber = nextNumber
    this.#cutNumber = guards.add(this)
  }

  beforeChange(record: KeyRecord): void {
    if (record.number < this.#begun || record.number >= this.#nextNumber) return
    if (!this.#early.has(record)) this.#early.set(record, cutOf(record))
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

  /** Keys that were dead before the cut are not part of this state. */
  #nextKey(): KeyRecord | null {
    for (let record = this.#here(); record !== null; record = this.#here()) {
      this.#place += 1
      if (record.died === 0 || record.died > this.#cutNumber) return record
    }
    return null
  }

  /** The next key, or null at the end. The last page may contain keys that were added after the cut. */
  #here(): KeyRecord | null {
    for (; this.#page < this.#pages.length; this.#page += 1, this.#place = 0) {
      const record = this.#pages[this.#page]?.[this.#place]
      if (record !== undefined) return record.number < this.#nextNumber ? record : null
    }
    return null
  }

  #writeKey(writer: Writer, record: KeyRecord): void {
    const from = beginFrame(writer, KEY)
    writer.varint(record.number)
    writer.latin1(record.key)
    const { type, expiry, changed, cut } = this.#early.get(record) ?? cutOf(record)
    writer.u8(VALUE_TYPES.indexOf(type))
    writer.varint(expiry)
    writer.varint(changed)
    endFrame(writer, from)
    this.#current = cut
    this.#early.delete(record)
    this.#begun = record.number + 1
    this.count += 1
  }
}
