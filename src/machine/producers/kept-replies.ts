// The replies that a shard remembers of one producer, oldest first.
//
// Most numbers are higher than all before, so they are new without a search. A Map would need more time: to find its
// oldest key, it passes the places of all keys that were removed since it last grew.

import { Reader, Writer } from '../../base/bytes.ts'
import type { Slot } from '../../base/types.ts'
import { NO_SLOT } from '../keys/key-record.ts'
import type { Reply } from '../replies/reply.ts'
import { readReply, writeReply } from '../replies/reply-codec.ts'

/** Approximate memory per reply besides its encoded bytes. */
const REPLY_FIXED_BYTES = 96
/** Kind and length of an encoded status such as OK. */
const SIMPLE_BYTES = 2
/** What the first release counted for an ID, a number or a null. */
const SMALL_REPLY_BYTES = 16
/** Shorter replies are kept as strings, which need less memory than Buffers. */
const BUFFER_BYTES_MIN = 4096
/** Fewer removed replies than this are not worth shorter lists. */
const CUT = 16

/** Small replies as they are, others encoded: those would keep a stream's buffers or Node's pool alive. */
type Kept = Reply | string | Buffer

export type SlotFilter = { has(slot: Slot): boolean }

function isEncoded(kept: Kept): kept is string | Buffer {
  return typeof kept === 'string' || Buffer.isBuffer(kept)
}

function keptBytes(kept: Kept): number {
  if (isEncoded(kept)) return REPLY_FIXED_BYTES + kept.length
  return REPLY_FIXED_BYTES + (kept.kind === 'simple' ? SIMPLE_BYTES + kept.text.length : 0)
}

function keep(reply: Reply): Kept {
  const { kind } = reply
  if (kind === 'id' || kind === 'simple' || kind === 'null' || kind === 'null-array') return reply
  if (kind === 'integer' && typeof reply.value === 'number') return reply
  const writer = new Writer()
  writeReply(writer, reply)
  const bytes = writer.take()
  if (bytes.length < BUFFER_BYTES_MIN) return bytes.latin1Slice()
  const own = Buffer.allocUnsafeSlow(bytes.length)
  own.set(bytes)
  return own
}

/** The bytes of an encoded reply. */
function bytesOf(kept: string | Buffer): Buffer {
  return typeof kept === 'string' ? Buffer.from(kept, 'latin1') : kept
}

export class KeptReplies {
  #sequences: number[] = []
  #replies: (Kept | null)[] = []
  #slots: Slot[] = []
  /** Position of the oldest reply. Those before it were removed. */
  #first = 0
  #highest = -1

  get size(): number {
    return this.#sequences.length - this.#first
  }

  /** The highest number that it has had; -1: none. */
  get highest(): number {
    return this.#highest
  }

  has(sequence: number): boolean {
    return sequence <= this.#highest && this.#sequences.lastIndexOf(sequence) >= this.#first
  }

  /** @returns null: none is kept under this number */
  get(sequence: number): Reply | null {
    if (sequence > this.#highest) return null
    const at = this.#sequences.lastIndexOf(sequence)
    if (at < this.#first) return null
    const kept = this.#replies[at] as Kept
    return isEncoded(kept) ? readReply(new Reader(bytesOf(kept))) : kept
  }

  /** The size of all replies as the first release counted it. */
  firstReleaseBytes(): number {
    let bytes = 0
    for (let i = this.#first; i < this.#replies.length; i += 1)
      bytes += keptBytes(this.#replies[i] as Kept) - REPLY_FIXED_BYTES || SMALL_REPLY_BYTES
    return bytes
  }

  hasAbove(sequence: number): boolean {
    return this.#sequences.findLastIndex(one => one > sequence) >= this.#first
  }

  /** Keeps a reply under a number that has none. @returns the memory that it takes, in bytes */
  add(sequence: number, reply: Reply, slot: Slot = NO_SLOT): number {
    return this.#push(sequence, keep(reply), slot)
  }

  #push(sequence: number, kept: Kept, slot: Slot): number {
    this.#slots.push(slot)
    this.#sequences.push(sequence)
    this.#replies.push(kept)
    if (sequence > this.#highest) this.#highest = sequence
    return keptBytes(kept)
  }

  /** Number of the oldest reply. */
  get oldest(): number {
    return this.#sequences[this.#first] as number
  }

  /** Removes the oldest reply. @returns the memory that it took, in bytes */
  shift(): number {
    const kept = this.#replies[this.#first] as Kept
    this.#replies[this.#first] = null
    this.#first += 1
    if (this.#first >= CUT && this.#first * 2 >= this.#sequences.length) {
      this.#sequences = this.#sequences.slice(this.#first)
      this.#replies = this.#replies.slice(this.#first)
      this.#slots = this.#slots.slice(this.#first)
      this.#first = 0
    }
    return keptBytes(kept)
  }

  /** Fills an empty list with the replies of two, by rising number and each number once. @returns their bytes */
  addBoth(a: KeptReplies, b: KeptReplies): number {
    const ofA = a.#byNumber()
    const ofB = b.#byNumber()
    let bytes = 0
    for (let i = 0, k = 0; i < ofA.length || k < ofB.length;) {
      const isOfA =
        k === ofB.length ||
        (i < ofA.length && a.#numberAt(ofA[i] as number) <= b.#numberAt(ofB[k] as number))
      const source = isOfA ? a : b
      const at = (isOfA ? ofA[i++] : ofB[k++]) as number
      const sequence = source.#numberAt(at)
      if (sequence > this.#highest)
        bytes += this.#push(sequence, source.#replies[at] as Kept, source.#slots[at] as Slot)
    }
    return bytes
  }

  #numberAt(position: number): number {
    return this.#sequences[position] as number
  }

  /** Positions of all replies, by rising number. Usually they are in that order. */
  #byNumber(): number[] {
    const places = this.#places(null)
    for (let at = this.#first + 1; at < this.#sequences.length; at += 1)
      if (this.#numberAt(at) < this.#numberAt(at - 1))
        return places.sort((a, b) => this.#numberAt(a) - this.#numberAt(b))
    return places
  }

  /** Positions of the replies that may be for `slots`; null: of all. */
  #places(slots: SlotFilter | null): number[] {
    const places: number[] = []
    for (let i = this.#first; i < this.#slots.length; i += 1) {
      const slot = this.#slots[i] as Slot
      if (slots === null || slot === NO_SLOT || slots.has(slot)) places.push(i)
    }
    return places
  }

  /** @param slots as for `writeProducer` */
  write(writer: Writer, slots: SlotFilter | null = null): void {
    const places = this.#places(slots)
    writer.varint(places.length)
    for (const i of places) {
      writer.varint(this.#sequences[i] as number)
      if (slots !== null) writer.signed(this.#slots[i] as Slot)
      const kept = this.#replies[i] as Kept
      if (isEncoded(kept)) writer.raw(bytesOf(kept))
      else writeReply(writer, kept)
    }
  }
}
