// What a shard keeps of retired producers: enough to refuse a command that it may have applied, in 40 bytes each.
//
// A shard cannot tell a late retry from the next command of a client that was idle, unless it knows the highest number
// that it has answered. A tombstone has that number, the epoch, and the commands that were still waiting.
//
//   row := owner (two words), hash of the id (two), kind (two), epoch or slot, minute, floor + 1 (two)
//
// The kind is 0 for a producer's first row. Each waiting command follows in a row whose kind is its number plus one.
// The owner is part of the key because the hash is not cryptographic, and one user must not affect another's producers.

import type { Reader } from '../../base/bytes.ts'
import { hash128, hashWords } from '../../base/hash128.ts'
import { limits } from '../../base/limits.ts'
import { ownerOf } from '../../base/producer-mark.ts'
import type { Ms, Slot } from '../../base/types.ts'
import { beginFrame, endFrame, type Frames } from '../encoding/frames.ts'
import { NO_SLOT } from '../keys/key-record.ts'
import { halfAt, highWord, lowWord, Rows, TIMED_WORDS } from '../stream/rows.ts'
import type { Half } from '../stream/stream-id.ts'
import type { SlotFilter } from './kept-replies.ts'

const HASH = 2
const KIND = 4
const EPOCH = TIMED_WORDS
/** A waiting command has its slot plus one here. */
const SLOT = EPOCH
const MINUTE = EPOCH + 1
const FLOOR = MINUTE + 1
const WORDS = FLOOR + 2
/** Memory of a row, in chunks that are two thirds full. */
export const TOMBSTONE_BYTES = 64
const MINUTE_MS: Ms = 60_000
/** The last minute that fits a word. */
const MINUTE_MAX = 0xffff_ffff
const FRAME_ROWS = 512

export type TombstoneKey = { readonly owner: Half; readonly hash: Half }

export type Tombstone = {
  readonly epoch: number
  /** The highest number that was answered; -1: none was. */
  readonly floor: number
  /** The time of the producer's last command. It is rounded up to a minute when it is stored. */
  readonly lastSeenAt: Ms
  /** Numbers and slots of the commands that had to wait. */
  readonly waiting: ReadonlyMap<number, Slot>
}

/** @param id as in the log */
export function tombstoneKey(id: string): TombstoneKey {
  const bytes = Buffer.from(id, 'latin1')
  hash128(bytes, 0, bytes.length, false)
  const hash = halfAt(hashWords, 0)
  return { owner: Number.parseInt(ownerOf(id).slice(0, 13), 16) || 0, hash }
}

function minuteOf(time: Ms): number {
  return Math.min(Math.ceil(time / MINUTE_MS), MINUTE_MAX)
}

export class Tombstones {
  readonly #rows = new Rows(WORDS, true)
  // No row is outside these minutes. Replicas may differ in them, so they only spare scans that would change nothing.
  #oldest = Number.POSITIVE_INFINITY
  #newest = 0

  /** The number of rows. */
  get size(): number {
    return this.#rows.size
  }

  get(key: TombstoneKey): Tombstone | null {
    return this.#seek(key) ? this.#readHere() : null
  }

  /** Adds the tombstone of a producer that has none. */
  add(key: TombstoneKey, { epoch, floor, lastSeenAt, waiting }: Tombstone): void {
    const minute = minuteOf(lastSeenAt)
    this.#addRow(key, 0, epoch, minute, floor + 1)
    for (const [sequence, slot] of waiting) this.#addRow(key, sequence + 1, slot + 1, minute, 0)
  }

  /** Removes a tombstone. @returns it; null: there was none */
  take(key: TombstoneKey): Tombstone | null {
    const tombstone = this.get(key)
    if (tombstone === null) return null
    this.#seek(key)
    this.#rows.removeMany(1 + tombstone.waiting.size)
    return tombstone
  }

  /** The tombstones must not be used in another way meanwhile. */
  *all(): Generator<readonly [TombstoneKey, Tombstone]> {
    const rows = this.#rows
    for (rows.first(); rows.valid;)
      yield [{ owner: rows.wide(0), hash: rows.wide(HASH) }, this.#readHere()]
  }

  /** Whether any producer was last seen at `time` or before. */
  hasUntil(time: Ms): boolean {
    const last = Math.floor(time / MINUTE_MS)
    if (this.#oldest <= last) this.#scan(minute => minute)
    return this.#oldest <= last
  }

  /** Drops the tombstones of producers that were last seen at `time` or before. */
  dropUntil(time: Ms): void {
    const last = Math.floor(time / MINUTE_MS)
    if (this.#oldest <= last) this.#scan(minute => (minute <= last ? null : minute))
  }

  /** Drops the oldest tombstones, in whole minutes, until `size` rows are left. Those after `time` stay in any case. */
  shrink(size: number, time: Ms): void {
    if (this.size <= size || !this.hasUntil(time)) return
    const rows = this.#rows
    const minutes = new Uint32Array(rows.size)
    rows.first()
    for (let i = 0; rows.valid; rows.next()) minutes[i++] = rows.word(MINUTE)
    const last = minutes.sort()[minutes.length - size - 1] as number
    this.dropUntil(Math.min(time, last * MINUTE_MS))
  }

  /** Gives the time `now` to those that a wrong clock has stamped, which would otherwise never be the oldest. */
  restamp(now: Ms): void {
    const last = minuteOf(now + limits.futureMsMax)
    if (this.#newest > last) this.#scan(minute => (minute > last ? minuteOf(now) : minute))
  }

  /** Changes the minute of each row, or removes the row if `change` returns null. */
  #scan(change: (minute: number) => number | null): void {
    const rows = this.#rows
    this.#oldest = Number.POSITIVE_INFINITY
    this.#newest = 0
    for (rows.first(); rows.valid;) {
      const before = rows.word(MINUTE)
      const minute = change(before)
      if (minute === null) {
        rows.remove()
        continue
      }
      if (minute !== before) rows.setWord(MINUTE, minute)
      this.#noteMinute(minute)
      rows.next()
    }
  }

  #noteMinute(minute: number): void {
    this.#oldest = Math.min(this.#oldest, minute)
    this.#newest = Math.max(this.#newest, minute)
  }

  #seek({ owner, hash }: TombstoneKey): boolean {
    return this.#rows.seekTimed(highWord(owner), lowWord(owner), { ms: hash, seq: 0 })
  }

  /** Reads the tombstone under the cursor, and moves the cursor to the next one. */
  #readHere(): Tombstone {
    const rows = this.#rows
    const tombstone = {
      epoch: rows.word(EPOCH),
      floor: Number(rows.wide(FLOOR)) - 1,
      lastSeenAt: rows.word(MINUTE) * MINUTE_MS,
      waiting: new Map<number, Slot>(),
    }
    for (rows.next(); rows.valid && rows.wide(KIND) !== 0; rows.next())
      tombstone.waiting.set(Number(rows.wide(KIND)) - 1, rows.word(SLOT) - 1)
    return tombstone
  }

  #addRow(key: TombstoneKey, kind: number, word: number, minute: number, floor: number): void {
    const rows = this.#rows
    rows.placeTimed(highWord(key.owner), lowWord(key.owner), { ms: key.hash, seq: kind })
    rows.setWord(EPOCH, word)
    rows.setWord(MINUTE, minute)
    rows.setWide(FLOOR, floor)
    this.#noteMinute(minute)
  }

  /**
   * The rows as of now, in frames of FRAME_ROWS rows. A row is written as its ten words.
   *
   * @param slots only the waiting commands for these are written; null: all are
   */
  cut(type: number, slots: SlotFilter | null): Frames {
    const { chunks } = this.#rows.cut()
    const rows = (function* (): Generator<Uint32Array> {
      for (const { words, from, to } of chunks)
        for (let at = from * WORDS; at < to * WORDS; at += WORDS) {
          const slot = halfAt(words, at + KIND) === 0 ? NO_SLOT : (words[at + SLOT] as number) - 1
          if (slot === NO_SLOT || (slots?.has(slot) ?? true)) yield words.subarray(at, at + WORDS)
        }
    })()
    let next = rows.next()
    return {
      write(writer) {
        if (next.done) return false
        const from = beginFrame(writer, type)
        for (let left = FRAME_ROWS; left > 0 && !next.done; left -= 1, next = rows.next())
          for (const word of next.value) writer.u32(word)
        endFrame(writer, from)
        return true
      },
    }
  }

  /** Adds the rows of a frame of `cut`. */
  read(reader: Reader): void {
    const row = new Uint32Array(WORDS)
    while (reader.left > 0) {
      for (let k = 0; k < WORDS; k += 1) row[k] = reader.u32()
      this.#addRow(
        { owner: halfAt(row, 0), hash: halfAt(row, HASH) },
        Number(halfAt(row, KIND)),
        row[EPOCH] as number,
        row[MINUTE] as number,
        Number(halfAt(row, FLOOR)),
      )
    }
  }
}
