// Up to 1,024 keys that were created one after the other. Each has a row of numbers, and a record or packed bytes.
//
//   row    := f64 number, f64 last access, i32 key before it in its slot, i32 key after it, i32 offset, i32 facts
//   packed := u8 length, key, u8 points for uses, varint index of its last change, value (packed-value.ts)
//
// An open key has a record, which alone has its value, its last change and its last access. Its bytes from an earlier
// time are kept only so that it can be packed into the same place. Bytes that no key uses are reclaimed when the
// buffer is full or half of it is such garbage. That copies one page, at most 1.3 MB.

import { readVarint, varintBytes, varintEnd, writeVarint } from '../../base/bytes.ts'
import type { Ms, Slot } from '../../base/types.ts'
import { NO_PLACE } from '../heap.ts'
import { type KeyFacts, type KeyRecord, type Location, NOWHERE } from './key-record.ts'
import { packer, type SharedFields, typeOf, unpack, writeText } from './packed-value.ts'
import type { ValueType } from './value.ts'

/** With a million keys, a rank is found in a thousand steps over pages and a thousand within one. */
export const PLACE_BITS = 10
export const PAGE_PLACES = 1 << PLACE_BITS
const PLACES_MIN = 8

/** A row has 32 bytes. These are the positions of its fields, in doubles and in words. */
const DOUBLES = 4
const NUMBER = 0
const USED = 1
const WORDS = 8
export const BEFORE = 4
export const AFTER = 5
const OFFSET = 6
const FACTS = 7
export type SlotLink = typeof BEFORE | typeof AFTER

/** The facts, from the lowest bit: 14 bits of slot, 11 of packed bytes (0: none), 3 of form, and whether it is dead. */
const SLOT_MASK = (1 << 14) - 1
const SIZE_SHIFT = 14
const SIZE_MASK = (1 << 11) - 1
const FORM_SHIFT = 25
const FORM_MASK = 7
const DEAD = 1 << 28

/**
 * A key gets points each time that it was opened, and loses them when it grows. It is busy after 3 reads or 9 writes.
 * So a client makes no key busy if it fills hashes field by field, or checks all its data twice.
 */
const READ_POINTS = 3
const WRITE_POINTS = 1
const BUSY_POINTS = 9
/** The length of the key, and the points. */
const HEAD_BYTES = 2

/** A longer key stays open. */
const KEY_BYTES_MAX = 255
/** Spare bytes of a new buffer, as a part of the used ones: while keys are added, and if values change their size. */
const SPARE_ADDING = 1 / 64
const SPARE_CHANGING = 1 / 4
/** With a larger part of garbage, values count as changing. It is less than any spare part. */
const GARBAGE_RARE = SPARE_ADDING / 4
/** A buffer grows at most by this factor for keys that are still to be packed. */
const GROWTH_MAX = 8
/** The room for keys that did not come may stay up to this part of the used bytes. */
const UNUSED_MAX = 1 / 16

const POINTER_BYTES = 8
const NO_BYTES = Buffer.alloc(0)
/** Holds the bytes of a page while they are rearranged. It grows to the largest page. */
let scratch = NO_BYTES

export class KeyPage {
  /** The location of its first place. */
  readonly base: Location
  /** Places in use, by living and by dead keys. */
  length = 0
  living = 0
  #doubles: Float64Array
  #words: Int32Array
  /** By place: the record of an open key, or what a packed one shares. */
  #held: (KeyRecord | SharedFields)[]
  /** By place: the expiry, and the place in the heap of expiries. Both are made for the first key that expires. */
  #expiries: Float64Array | null = null
  #heapPlaces: Int32Array | null = null
  #bytes = NO_BYTES
  /** The bytes from here on are free. */
  #end = 0
  /** Bytes before `#end` that no key uses. */
  #garbage = 0
  /** Whether the buffer has room for keys that were expected. */
  #isAwaiting = false

  /** @param isFilled whether it will probably get all its keys */
  constructor(base: Location, isFilled: boolean) {
    const places = isFilled ? PAGE_PLACES : PLACES_MIN
    this.base = base
    this.#doubles = new Float64Array(places * DOUBLES)
    this.#words = new Int32Array(this.#doubles.buffer)
    this.#held = new Array<KeyRecord | SharedFields>(places).fill(null)
  }

  /** Its rows and packed keys, without the records of open ones. */
  get memoryBytes(): number {
    const expiries = (this.#expiries?.byteLength ?? 0) + (this.#heapPlaces?.byteLength ?? 0)
    return (
      this.#doubles.byteLength + this.#held.length * POINTER_BYTES + expiries + this.#bytes.length
    )
  }

  #facts(place: number): number {
    return this.#words[place * WORDS + FACTS] as number
  }

  #offset(place: number): number {
    return this.#words[place * WORDS + OFFSET] as number
  }

  #size(place: number): number {
    return (this.#facts(place) >> SIZE_SHIFT) & SIZE_MASK
  }

  isDead(place: number): boolean {
    return (this.#facts(place) & DEAD) !== 0
  }

  /** A dead key keeps its number. */
  number(place: number): number {
    return this.#doubles[place * DOUBLES + NUMBER] as number
  }

  slot(place: number): Slot {
    return this.#facts(place) & SLOT_MASK
  }

  link(place: number, link: SlotLink): Location {
    return this.#words[place * WORDS + link] as Location
  }

  setLink(place: number, link: SlotLink, to: Location): void {
    this.#words[place * WORDS + link] = to
  }

  /** Unix ms; 0: never. */
  expiry(place: number): Ms {
    return this.#expiries === null ? 0 : (this.#expiries[place] as Ms)
  }

  setExpiry(place: number, expiry: Ms): void {
    if (this.#expiries === null) {
      if (expiry === 0) return
      this.#expiries = new Float64Array(this.#held.length)
      this.#heapPlaces = new Int32Array(this.#held.length).fill(NO_PLACE)
    }
    this.#expiries[place] = expiry
  }

  heapPlace(place: number): number {
    return this.#heapPlaces === null ? NO_PLACE : (this.#heapPlaces[place] as number)
  }

  setHeapPlace(place: number, heapPlace: number): void {
    if (this.#heapPlaces !== null) this.#heapPlaces[place] = heapPlace
  }

  /** The record of an open key; null: it is packed. */
  record(place: number): KeyRecord | null {
    // A flag in the row would cost one more cache miss.
    const held = this.#held[place] ?? null
    return typeof held === 'object' && held !== null && 'location' in held ? held : null
  }

  key(place: number): string {
    const record = this.record(place)
    if (record !== null) return record.key
    const from = this.#offset(place) + 1
    return this.#bytes.latin1Slice(from, from + (this.#bytes[from - 1] as number))
  }

  hasKey(place: number, key: string): boolean {
    const record = this.record(place)
    if (record !== null) return record.key === key
    const bytes = this.#bytes
    const from = this.#offset(place) + 1
    if (bytes[from - 1] !== key.length) return false
    for (let i = 0; i < key.length; i += 1) if (bytes[from + i] !== key.charCodeAt(i)) return false
    return true
  }

  type(place: number): ValueType {
    return this.record(place)?.value.type ?? typeOf((this.#facts(place) >> FORM_SHIFT) & FORM_MASK)
  }

  /** Reads a key without its value. */
  read(place: number): KeyFacts {
    const record = this.record(place)
    if (record !== null) return record
    const key = this.key(place)
    const changed = Number(readVarint(this.#bytes, this.#offset(place) + HEAD_BYTES + key.length))
    return { key, expiry: this.expiry(place), changed }
  }

  /** A new record with the content of a packed key, which is called `key`. The page does not know of it. */
  unpack(place: number, key: string): KeyRecord {
    const bytes = this.#bytes
    const from = this.#offset(place)
    const facts = this.#facts(place)
    const changed = Number(readVarint(bytes, from + HEAD_BYTES + key.length))
    const form = (facts >> FORM_SHIFT) & FORM_MASK
    return {
      key,
      value: unpack(
        form,
        this.#held[place] as SharedFields,
        bytes,
        varintEnd,
        from + this.#size(place),
      ),
      number: this.number(place),
      slot: facts & SLOT_MASK,
      expiry: this.expiry(place),
      changed,
      used: this.#doubles[place * DOUBLES + USED] as Ms,
      location: this.base + place,
      recent: NO_PLACE,
      busy: NO_PLACE,
      isUsed: true,
    }
  }

  /** Opens a packed key, which is called `key`. */
  open(place: number, key: string): KeyRecord {
    const record = this.unpack(place, key)
    this.#held[place] = record
    return record
  }

  /** Counts that an open key was used, if it was packed before. @returns whether it is busy */
  noteUse(place: number): boolean {
    if (this.#size(place) === 0) return false
    const { key, changed } = this.#held[place] as KeyRecord
    const bytes = this.#bytes
    const at = this.#offset(place) + 1 + key.length
    const isRead = readVarint(bytes, at + 1) === changed
    const points = (bytes[at] as number) + (isRead ? READ_POINTS : WRITE_POINTS)
    bytes[at] = points < BUSY_POINTS ? points : 0
    return points >= BUSY_POINTS
  }

  /**
   * Packs an open key, if it is small. Its record is not used any more then.
   *
   * @param isLast whether new keys are added to this page
   */
  pack(place: number, isLast: boolean): void {
    const { key, value, slot, changed, used } = this.#held[place] as KeyRecord
    if (key.length > KEY_BYTES_MAX || !packer.take(value)) {
      this.#release(place)
      return
    }
    const size = HEAD_BYTES + key.length + varintBytes(changed) + packer.size
    const old = this.#size(place)
    if (size > old) {
      this.#release(place)
      if (this.#end + size > this.#bytes.length) this.#refit(size, this.#awaited(isLast))
      this.#words[place * WORDS + OFFSET] = this.#end
      this.#bytes[this.#end] = key.length
      this.#bytes[writeText(this.#bytes, this.#end + 1, key)] = 0
      this.#end += size
    }
    const bytes = this.#bytes
    packer.write(bytes, writeVarint(bytes, this.#offset(place) + HEAD_BYTES + key.length, changed))
    this.#doubles[place * DOUBLES + USED] = used
    this.#words[place * WORDS + FACTS] = slot | (size << SIZE_SHIFT) | (packer.form << FORM_SHIFT)
    this.#held[place] = packer.shared
    if (size < old) this.#discard(old - size)
  }

  /** Gives up the room for keys that were expected and did not come. @param isLast as for `pack` */
  trim(isLast: boolean): void {
    if (!this.#isAwaiting || (isLast && this.length < PAGE_PLACES)) return
    this.#isAwaiting = false
    if (this.#bytes.length > this.#end * (1 + UNUSED_MAX)) this.#refit(0, 1)
  }

  /** Gives up the bytes of a key, if it has any. */
  #release(place: number): void {
    const size = this.#size(place)
    if (size === 0) return
    this.#words[place * WORDS + FACTS] = this.#facts(place) & ~(SIZE_MASK << SIZE_SHIFT)
    this.#discard(size)
  }

  #discard(size: number): void {
    this.#garbage += size
    if (this.#garbage * 2 > this.#bytes.length || this.#garbage === this.#end) this.#refit(0, 1)
  }

  /** The factor by which the number of keys with bytes will probably grow, once the one at hand has got its own. */
  #awaited(isLast: boolean): number {
    let packed = 1
    let more = isLast ? this.#held.length - this.length : 0
    for (let place = 0; place < this.length; place += 1) {
      if (this.#size(place) > 0) packed += 1
      else if ((this.record(place)?.recent ?? NO_PLACE) !== NO_PLACE) more += 1
    }
    return Math.min(GROWTH_MAX, 1 + more / packed)
  }

  /** Removes the garbage, and leaves room for `more` bytes. @param growth as `#awaited` returns it */
  #refit(more: number, growth: number): void {
    const used = this.#end - this.#garbage + more
    const spare = this.#garbage > used * GARBAGE_RARE ? SPARE_CHANGING : SPARE_ADDING
    const wanted = Math.ceil(used * Math.max(1 + spare, growth + SPARE_ADDING))
    this.#isAwaiting = growth > 1
    let source = this.#bytes
    // A new buffer for each change would be much garbage, which only a full collection frees.
    if (source.length >= used * (1 + spare / 2) && source.length <= wanted * (1 + spare)) {
      if (scratch.length < this.#end) scratch = Buffer.allocUnsafeSlow(source.length)
      source.copy(scratch, 0, 0, this.#end)
      source = scratch
    } else this.#bytes = wanted === 0 ? NO_BYTES : Buffer.allocUnsafeSlow(wanted)
    // Keys whose bytes follow each other are copied together: those in [from, to) of the source.
    let [end, from, to] = [0, 0, 0]
    for (let place = 0; place < this.length; place += 1) {
      const size = this.#size(place)
      if (size === 0) continue
      const offset = this.#offset(place)
      if (offset !== to) {
        end += source.copy(this.#bytes, end, from, to)
        from = offset
      }
      to = offset + size
      this.#words[place * WORDS + OFFSET] = end + offset - from
    }
    this.#end = end + source.copy(this.#bytes, end, from, to)
    this.#garbage = 0
  }

  /** Adds an open key without an expiry and without neighbours. The page must have a free place. */
  push(record: KeyRecord): void {
    const place = this.#addPlace()
    this.#doubles[place * DOUBLES + NUMBER] = record.number
    this.setLink(place, BEFORE, NOWHERE)
    this.setLink(place, AFTER, NOWHERE)
    this.#words[place * WORDS + FACTS] = record.slot
    this.#held[place] = record
    this.setExpiry(place, 0)
    this.setHeapPlace(place, NO_PLACE)
    record.location = this.base + place
  }

  #addPlace(): number {
    if (this.length === this.#held.length) this.#resize(Math.min(PAGE_PLACES, this.length * 2))
    this.length += 1
    this.living += 1
    return this.length - 1
  }

  #resize(places: number): void {
    const { length } = this
    const words = new Int32Array(places * WORDS)
    words.set(this.#words.subarray(0, length * WORDS))
    this.#words = words
    this.#doubles = new Float64Array(words.buffer)
    const held = new Array<KeyRecord | SharedFields>(places).fill(null)
    for (let place = 0; place < length; place += 1) held[place] = this.#held[place] ?? null
    this.#held = held
    const [expiries, heapPlaces] = [this.#expiries, this.#heapPlaces]
    if (expiries === null || heapPlaces === null) return
    this.#expiries = new Float64Array(places)
    this.#expiries.set(expiries.subarray(0, length))
    this.#heapPlaces = new Int32Array(places)
    this.#heapPlaces.set(heapPlaces.subarray(0, length))
  }

  /** Removes a key. Its place stays in use until `closeGaps`. */
  remove(place: number): void {
    this.#release(place)
    this.#words[place * WORDS + FACTS] = DEAD
    this.#held[place] = null
    this.living -= 1
  }

  /** Opens the dead key at the location of `record` again, without an expiry. It keeps its number and its links. */
  revive(record: KeyRecord): void {
    const place = record.location - this.base
    this.#words[place * WORDS + FACTS] = record.slot
    this.#held[place] = record
    this.setExpiry(place, 0)
    this.setHeapPlace(place, NO_PLACE)
    this.living += 1
  }

  /** Copies all but the packed bytes of the key at `from` of `source` to the place `to`. */
  #copyRow(source: KeyPage, from: number, to: number): void {
    for (let word = 0; word < WORDS; word += 1)
      this.#words[to * WORDS + word] = source.#words[from * WORDS + word] as number
    this.#held[to] = source.#held[from] ?? null
    source.#held[from] = null
    this.setExpiry(to, source.expiry(from))
    this.setHeapPlace(to, source.heapPlace(from))
    const record = this.record(to)
    if (record !== null) record.location = this.base + to
  }

  /**
   * Moves the living keys to the first places, in their order.
   *
   * @param moved is called after each key that has moved
   * @param isLast as for `pack`. Other pages give up their free places
   */
  closeGaps(moved: (from: Location, to: Location) => void, isLast: boolean): void {
    let to = 0
    for (let from = 0; to < this.living; from += 1) {
      if (this.isDead(from)) continue
      if (from !== to) {
        this.#copyRow(this, from, to)
        moved(this.base + from, this.base + to)
      }
      to += 1
    }
    this.length = to
    if (!isLast) this.#resize(Math.max(PLACES_MIN, to))
  }

  /** Takes the living keys of `next`, which is not used any more. They must fit. @param moved as for `closeGaps` */
  append(next: KeyPage, moved: (from: Location, to: Location) => void): void {
    const more = next.#end - next.#garbage
    if (this.#end + more > this.#bytes.length) this.#refit(more, 1)
    for (let from = 0; from < next.length; from += 1) {
      if (next.isDead(from)) continue
      const to = this.#addPlace()
      this.#copyRow(next, from, to)
      this.#words[to * WORDS + OFFSET] = this.#end
      const offset = next.#offset(from)
      const size = next.#size(from)
      if (size > 0) this.#end += next.#bytes.copy(this.#bytes, this.#end, offset, offset + size)
      moved(next.base + from, this.base + to)
    }
  }
}
