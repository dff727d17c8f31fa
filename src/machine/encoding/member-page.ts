// A page of a table: the members of one range of hashes, in one buffer.
//
//   entry := u8 low byte of its hash, varint length, member, [value]     (in the order of their insertion)
//   value := varint length, bytes                                        (a long value has no bytes here)
//
// A page has few members, so a lookup reads only some cache lines. The byte of the hash and the length rule
// out nearly all other members. A long value has a buffer of its own, so that other changes do not move it.

import { Reader, readVarint, varintBytes, varintEnd, writeVarint } from '../../base/bytes.ts'

/** A page with more members is divided. */
export const PAGE_MEMBERS_MAX = 64
/** Longer values are long. Snapshots depend on this number. */
const INLINE_BYTES_MAX = 1024
/** Approximate memory of a long value besides its bytes. */
const LONG_OVERHEAD_BYTES = 256
const GROWTH_BYTES_MIN = 16
/** A page may leave 1 / SLACK_SHARE of its buffer unused. */
const SLACK_SHARE = 4
/** Below this many bytes, a loop is faster than a call into native code. */
const LOOP_BYTES = 32

/** Sees a member and its value, which is empty in a table without values. It must not change or keep them. */
export type VisitMember = (
  bytes: Buffer,
  from: number,
  to: number,
  value: Buffer,
  valueFrom: number,
  valueTo: number,
) => void

/** The value of the last lookup: bytes [from, to). Valid until the next lookup or change, and only to be read. */
export const found: { bytes: Buffer; from: number; to: number } = {
  bytes: Buffer.alloc(0),
  from: 0,
  to: 0,
}

/** Length of the member of the last `memberAt`. */
export let memberBytes = 0

/** Copies bytes [from, to) of `source` to `at`. @returns the position after them */
export function copyBytes(
  target: Uint8Array,
  at: number,
  source: Uint8Array,
  from: number,
  to: number,
): number {
  const length = to - from
  if (length >= LOOP_BYTES) target.set(source.subarray(from, to), at)
  else for (let k = 0; k < length; k += 1) target[at + k] = source[from + k] as number
  return at + length
}

function ownCopy(source: Uint8Array, from: number, to: number): Buffer {
  const copy = Buffer.allocUnsafeSlow(to - from)
  copyBytes(copy, 0, source, from, to)
  return copy
}

/** The bytes of `found` for a reply. Later changes do not affect them. */
export function foundBytes(): Buffer {
  const { bytes, from, to } = found
  // Only a long value has no length in front of it, and it never changes.
  if (from === 0) return bytes
  const copy = Buffer.allocUnsafe(to - from)
  copyBytes(copy, 0, bytes, from, to)
  return copy
}

/** Bytes that a value of `length` takes in a page. */
function valueRoom(length: number): number {
  return varintBytes(length) + (length > INLINE_BYTES_MAX ? 0 : length)
}

/** Where the value that begins at `at` ends. */
function valueEnd(bytes: Buffer, at: number): number {
  const first = bytes[at] as number
  if (first < 0x80) return at + 1 + first
  const length = readVarint(bytes, at) as number
  return varintEnd + (length > INLINE_BYTES_MAX ? 0 : length)
}

export class Page {
  bytes: Buffer
  /** Bytes in use. */
  used = 0
  count = 0
  /** The hashes of its members have their highest `depth` bits in common. */
  readonly depth: number
  /** Number of cuts of the table when the page was created. If there were cuts since, they share the page. */
  readonly epoch: number
  readonly hasValues: boolean
  /** Long values by their member as latin1 text. They are replaced and never changed, so pages may share them. */
  #long: Map<string, Buffer> | null = null
  #longBytes = 0

  constructor(bytes: Buffer, depth: number, epoch: number, hasValues: boolean) {
    this.bytes = bytes
    this.depth = depth
    this.epoch = epoch
    this.hasValues = hasValues
  }

  /** Bytes of all members and values. */
  get contentBytes(): number {
    return this.used + this.#longBytes
  }

  /** A copy that can be changed. It shares the long values. */
  copy(epoch: number): Page {
    const bytes = Buffer.allocUnsafeSlow(this.bytes.length)
    const page = new Page(bytes, this.depth, epoch, this.hasValues)
    page.take(this, 0, this.used, this.count)
    return page
  }

  /** Replaces the long values with copies. */
  ownLongValues(): this {
    for (const [member, value] of this.#long ?? [])
      this.#long?.set(member, ownCopy(value, 0, value.length))
    return this
  }

  /** Position of the member that equals bytes [from, to) of `source`, or -1. */
  find(hash: number, source: Uint8Array, from: number, to: number): number {
    const { bytes, used, hasValues } = this
    const print = hash & 0xff
    const length = to - from
    for (let at = 0; at < used;) {
      let size = bytes[at + 1] as number
      let body = at + 2
      if (size >= 0x80) {
        size = readVarint(bytes, at + 1) as number
        body = varintEnd
      }
      if (bytes[at] === print && size === length) {
        let k = 0
        while (k < length && bytes[body + k] === source[from + k]) k += 1
        if (k === length) return at
      }
      at = hasValues ? valueEnd(bytes, body + size) : body + size
    }
    return -1
  }

  append(
    hash: number,
    source: Uint8Array,
    from: number,
    to: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
  ): void {
    const at = this.used
    const length = to - from
    const room = this.hasValues ? valueRoom(valueTo - valueFrom) : 0
    this.#extend(at + 1 + varintBytes(length) + length + room)
    const { bytes } = this
    bytes[at] = hash & 0xff
    const end = copyBytes(bytes, writeVarint(bytes, at + 1, length), source, from, to)
    if (this.hasValues) this.#writeValue(at, end, value, valueFrom, valueTo)
    this.count += 1
  }

  /** Appends the `count` entries in bytes [from, to) of `other`. */
  take(other: Page, from: number, to: number, count: number): void {
    const at = this.used
    this.#extend(at + to - from)
    copyBytes(this.bytes, at, other.bytes, from, to)
    this.count += count
    if (other.#long === null) return
    for (let entry = from; entry < to; entry = other.endOf(entry)) {
      const value = other.#longAt(entry)
      if (value !== null) this.keepLong(at + entry - from, value)
    }
  }

  /** Gives the entry at `at` another value. The entries behind it move only if the length changes. */
  replace(at: number, value: Uint8Array, from: number, to: number): void {
    this.#dropLong(at)
    const begin = this.memberAt(at) + memberBytes
    const end = valueEnd(this.bytes, begin)
    const growth = valueRoom(to - from) - (end - begin)
    if (growth !== 0) {
      const { used } = this
      this.#extend(used + growth)
      this.bytes.copyWithin(end + growth, end, used)
    }
    this.#writeValue(at, begin, value, from, to)
    if (growth < 0) this.#tighten()
  }

  #writeValue(entry: number, at: number, value: Uint8Array, from: number, to: number): void {
    const body = writeVarint(this.bytes, at, to - from)
    if (to - from > INLINE_BYTES_MAX) this.keepLong(entry, ownCopy(value, from, to))
    else copyBytes(this.bytes, body, value, from, to)
  }

  remove(at: number): void {
    this.#dropLong(at)
    const end = this.endOf(at)
    this.bytes.copyWithin(at, end, this.used)
    this.used -= end - at
    this.count -= 1
    this.#tighten()
  }

  /** Removes the entries at `places`, which must rise and not be empty. */
  removeAll(places: readonly number[]): void {
    let end = places[0] as number
    for (let i = 0; i < places.length; i += 1) {
      this.#dropLong(places[i] as number)
      const from = this.endOf(places[i] as number)
      const to = places[i + 1] ?? this.used
      if (from < to) this.bytes.copyWithin(end, from, to)
      end += to - from
    }
    this.used = end
    this.count -= places.length
    this.#tighten()
  }

  /** @returns where the member of the entry at `at` begins; `memberBytes` is then its length */
  memberAt(at: number): number {
    memberBytes = readVarint(this.bytes, at + 1) as number
    return varintEnd
  }

  /** Where the entry at `at` ends. */
  endOf(at: number): number {
    const end = this.memberAt(at) + memberBytes
    return this.hasValues ? valueEnd(this.bytes, end) : end
  }

  /** Position of entry i. */
  nth(i: number): number {
    let at = 0
    for (let left = i; left > 0; left -= 1) at = this.endOf(at)
    return at
  }

  /** Sets `found` to the value of the entry at `at`. */
  valueAt(at: number): void {
    const length = readVarint(this.bytes, this.memberAt(at) + memberBytes) as number
    const isLong = length > INLINE_BYTES_MAX
    found.from = isLong ? 0 : varintEnd
    found.to = found.from + length
    found.bytes = isLong ? (this.#longAt(at) as Buffer) : this.bytes
  }

  /** Visits the entry at `at`. @returns where it ends */
  visit(at: number, visit: VisitMember): number {
    const { bytes } = this
    const body = this.memberAt(at)
    const end = body + memberBytes
    if (!this.hasValues) {
      visit(bytes, body, end, bytes, end, end)
      return end
    }
    this.valueAt(at)
    visit(bytes, body, end, found.bytes, found.from, found.to)
    return valueEnd(bytes, end)
  }

  each(visit: VisitMember): void {
    for (let at = 0; at < this.used;) at = this.visit(at, visit)
  }

  /** Length of the value of the entry at `at` if it is long, else 0. */
  longLength(at: number): number {
    const length = readVarint(this.bytes, this.memberAt(at) + memberBytes) as number
    return length > INLINE_BYTES_MAX ? length : 0
  }

  /** The long values, in the order of their entries. */
  *longValues(): Generator<Buffer> {
    for (let at = 0; this.#long !== null && at < this.used; at = this.endOf(at)) {
      const value = this.#longAt(at)
      if (value !== null) yield value
    }
  }

  /** Takes over `value` as the long value of the entry at `at`, which has none. */
  keepLong(at: number, value: Buffer): void {
    this.#long ??= new Map()
    this.#long.set(this.#memberText(at), value)
    this.#longBytes += value.length + LONG_OVERHEAD_BYTES
  }

  #longAt(at: number): Buffer | null {
    return this.longLength(at) === 0 ? null : (this.#long?.get(this.#memberText(at)) ?? null)
  }

  #dropLong(at: number): void {
    const length = this.#long === null ? 0 : this.longLength(at)
    if (length === 0) return
    this.#long?.delete(this.#memberText(at))
    this.#longBytes -= length + LONG_OVERHEAD_BYTES
    if (this.#longBytes === 0) this.#long = null
  }

  #memberText(at: number): string {
    const body = this.memberAt(at)
    return this.bytes.latin1Slice(body, body + memberBytes)
  }

  /** Sets `used`, with a larger buffer if that is necessary. */
  #extend(used: number): void {
    if (used > this.bytes.length) this.#resize(used + Math.max(GROWTH_BYTES_MIN, used >> 2))
    this.used = used
  }

  /** Shrinks the buffer if much of it is unused. */
  #tighten(): void {
    const { length } = this.bytes
    if (length - this.used > length / SLACK_SHARE + GROWTH_BYTES_MIN * 2)
      this.#resize(this.used + (this.used >> 3))
  }

  #resize(capacity: number): void {
    const bytes = Buffer.allocUnsafeSlow(capacity)
    this.bytes.copy(bytes, 0, 0, this.used)
    this.bytes = bytes
  }
}

/** Number of entries in `bytes`, or -1 if the bytes are invalid. */
export function countMembers(bytes: Buffer, hasValues: boolean): number {
  const reader = new Reader(bytes, 0, bytes.length, true)
  let count = 0
  for (; reader.left > 0; count += 1) {
    reader.u8()
    reader.skip(reader.count())
    const length = hasValues ? reader.count() : 0
    if (length <= INLINE_BYTES_MAX) reader.skip(length)
  }
  return reader.flaw === null ? count : -1
}
