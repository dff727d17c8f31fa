// A member of a sorted set with its score, as bytes.
//
//   entry := varint (8 x bytes of the member + bytes of the score - 1), score, member
//   score := 2^63 plus or minus the 63 bits of the double without its sign; big-endian, without zeros at the end
//
// Scores in this form compare byte by byte, and small whole numbers take two or three bytes. -0 becomes 0.

import { Reader, readVarint, varintBytes, varintEnd, writeVarint } from '../../base/bytes.ts'
import { LOOP_BYTES_MAX } from '../list/element.ts'

const SCORE_BYTES_MAX = 8
const SIGN = 0x8000_0000
const NO_BYTES = Buffer.alloc(0)

/** Sees the member in bytes [from, to), which are valid until it returns. */
export type VisitScored = (bytes: Buffer, from: number, to: number, score: number) => void

/** Positions of the entry that `readEntry` read last. */
export let scoreFrom = 0
export let memberFrom = 0

/** Reads the entry at `at`, and sets `scoreFrom` and `memberFrom`. @returns where it ends */
export function readEntry(bytes: Uint8Array, at: number): number {
  let head = bytes[at] as number
  let from = at + 1
  if (head >= 0x80) {
    head = readVarint(bytes, at) as number
    from = varintEnd
  }
  scoreFrom = from
  memberFrom = from + (head & 7) + 1
  return memberFrom + (head >>> 3)
}

const decoded = new Uint8Array(SCORE_BYTES_MAX)
const decodedView = new DataView(decoded.buffer)

/** Converts the bits of a double to those of a score, or back. */
function convert(view: DataView, isNegative: boolean): void {
  const high = view.getUint32(0)
  const low = view.getUint32(4)
  // For a negative double, which has its sign bit, 2^63 minus its size is 2^64 minus all its bits.
  view.setUint32(0, isNegative ? -high - (low === 0 ? 0 : 1) : high ^ SIGN)
  if (isNegative) view.setUint32(4, -low)
}

/** The score of the entry that `readEntry` read last. */
export function scoreOfEntry(bytes: Uint8Array): number {
  const length = memberFrom - scoreFrom
  for (let k = 0; k < SCORE_BYTES_MAX; k += 1)
    decoded[k] = k < length ? (bytes[scoreFrom + k] as number) : 0
  convert(decodedView, (decoded[0] as number) < 0x80)
  return decodedView.getFloat64(0)
}

/** Number of entries in `bytes`, or -1 if the bytes are invalid. */
export function countEntries(bytes: Buffer): number {
  const reader = new Reader(bytes, 0, bytes.length, true)
  let count = 0
  for (; reader.left > 0; count += 1) {
    const head = reader.count()
    reader.skip((head % 8) + 1 + Math.floor(head / 8))
  }
  return reader.flaw === null ? count : -1
}

/** A place in the order of entries: that of one entry, or one before or after all with a score or a member. */
export class Probe {
  /** NaN: scores do not count. */
  score = Number.NaN
  readonly #encoded = new Uint8Array(SCORE_BYTES_MAX)
  readonly #view = new DataView(this.#encoded.buffer)
  /** 0: scores do not count. */
  #scoreBytes = 0
  #member: Buffer = NO_BYTES
  #from = 0
  /** -1: members do not count. */
  #length = -1
  /** What `compare` answers for an entry that is equal in what counts. */
  #tie = 0

  /** The place of an entry. `bytes` must not change while the probe is used. */
  atEntry(score: number, bytes: Buffer, from: number, to: number): this {
    this.#setScore(score)
    this.#setMember(bytes, from, to - from, 0)
    return this
  }

  atScore(score: number, isAfter: boolean): this {
    this.#setScore(score)
    this.#setMember(NO_BYTES, 0, -1, isAfter ? -1 : 1)
    return this
  }

  /** Has a meaning only where all scores are equal. */
  atMember(member: Buffer, isAfter: boolean): this {
    this.score = Number.NaN
    this.#scoreBytes = 0
    this.#setMember(member, 0, member.length, isAfter ? -1 : 1)
    return this
  }

  /** Whether the place divides all entries in two. That of `atMember` does not among different scores. */
  get isOrdered(): boolean {
    return this.#scoreBytes > 0
  }

  #setScore(score: number): void {
    this.score = score
    this.#view.setFloat64(0, score + 0)
    convert(this.#view, score < 0)
    let length = SCORE_BYTES_MAX
    while (this.#encoded[length - 1] === 0) length -= 1
    this.#scoreBytes = length
  }

  #setMember(bytes: Buffer, from: number, length: number, tie: number): void {
    this.#member = bytes
    this.#from = from
    this.#length = length
    this.#tie = tie
  }

  /** Compares with the entry that `readEntry` read last, which ends at `end`. Negative: the entry is before. */
  compare(bytes: Buffer, end: number): number {
    if (this.#scoreBytes > 0) {
      const score = this.#encoded
      const from = scoreFrom
      const length = memberFrom - from
      for (let k = 0; k < length; k += 1) {
        const difference = (bytes[from + k] as number) - (score[k] as number)
        if (difference !== 0) return difference
      }
      if (length < this.#scoreBytes) return -1
    }
    return this.#length < 0 ? this.#tie : this.compareMember(bytes, memberFrom, end) || this.#tie
  }

  /** The same for the member in bytes [from, to) alone. */
  compareMember(bytes: Buffer, from: number, to: number): number {
    const member = this.#member
    const own = this.#from
    const common = Math.min(to - from, this.#length)
    if (common > LOOP_BYTES_MAX) return bytes.compare(member, own, own + this.#length, from, to)
    for (let k = 0; k < common; k += 1) {
      const difference = (bytes[from + k] as number) - (member[own + k] as number)
      if (difference !== 0) return difference
    }
    return to - from - this.#length
  }

  get #head(): number {
    return this.#length * 8 + this.#scoreBytes - 1
  }

  /** Size of the entry of `atEntry`. */
  get entryBytes(): number {
    return varintBytes(this.#head) + this.#scoreBytes + this.#length
  }

  /** Writes the entry of `atEntry`. */
  write(target: Buffer, at: number): void {
    const body = writeVarint(target, at, this.#head) + this.#scoreBytes
    for (let k = this.#scoreBytes; k > 0; k -= 1)
      target[body - k] = this.#encoded[this.#scoreBytes - k] as number
    const member = this.#member
    const from = this.#from
    const length = this.#length
    if (length > LOOP_BYTES_MAX) member.copy(target, body, from, from + length)
    else for (let k = 0; k < length; k += 1) target[body + k] = member[from + k] as number
  }
}
