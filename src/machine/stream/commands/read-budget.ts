// MAXCOUNT and MAXSIZE: limits for the whole reply to XREAD and XREADGROUP. COUNT is per stream.
//
// MAXSIZE counts bytes as in RESP2, whatever protocol the client uses, because the state of a group depends
// on the result. The limit is checked before each entry except the first, so a reader always makes
// progress.

import { digitsOf } from '../../list/element.ts'
import type { ReplyRoom } from '../../replies/reply-room.ts'
import type { BlockSlice, EntryOutline } from '../block.ts'
import { formatId, type StreamId } from '../stream-id.ts'
import type { ReadArgs } from './read-options.ts'

/** `*2`, `*n` and their line ends. */
const HEADS_BYTES = 4 + 4
/** No entry takes less. */
const ENTRY_BYTES_MIN = 16

/** `$` and two line ends. */
const BULK_FRAME_BYTES = 1 + 2 + 2

function bulkBytes(length: number): number {
  return BULK_FRAME_BYTES + digitsOf(length) + length
}

function idLength(id: StreamId): number {
  const { ms, seq } = id
  return typeof ms === 'number' && typeof seq === 'number'
    ? digitsOf(ms) + 1 + digitsOf(seq)
    : formatId(id).length
}

/** The bytes of all IDs of `slice`, each as a bulk. */
function idsBytes({ ms, seq, count }: BlockSlice): number {
  let bytes = 0
  for (let from = seq; from < seq + count;) {
    const digits = digitsOf(from)
    const to = Math.min(seq + count, 10 ** digits)
    bytes += (to - from) * bulkBytes(digitsOf(ms) + 1 + digits)
    from = to
  }
  return bytes
}

/** The rest of both limits while one reply is built. */
export class ReadBudget {
  entriesLeft: number
  /** A new entry was not delivered, because memory has no room for it among the pending ones. */
  lacksMemory = false
  readonly #maxSize: number
  readonly #room: ReplyRoom | null
  #bytes = HEADS_BYTES / 2
  #entries = 0

  /** @param room limit for the reply, if all replicas must stop at the same entry; null: the caller checks it */
  constructor(
    { maxCount, maxSize }: Pick<ReadArgs<unknown>, 'maxCount' | 'maxSize'>,
    room: ReplyRoom | null = null,
  ) {
    this.#room = room
    this.entriesLeft = maxCount
    this.#maxSize = maxSize
  }

  /** Whether no more entries may be added. */
  get isSpent(): boolean {
    if (this.#room?.isSpent === true) return true
    return this.entriesLeft <= 0 || (this.#entries > 0 && this.#bytes >= this.#maxSize)
  }

  /** Entries that were added so far. */
  get entries(): number {
    return this.#entries
  }

  /** The most entries that both limits may still allow. */
  get entriesMax(): number {
    return Math.min(this.entriesLeft, Math.ceil(this.#maxSize / ENTRY_BYTES_MIN))
  }

  /** Adds a stream's key. */
  beginStream(key: string): void {
    if (this.#maxSize !== Number.POSITIVE_INFINITY)
      this.#bytes += HEADS_BYTES + bulkBytes(key.length)
  }

  /** Like `add` for each entry of `slice`. @returns false: a limit on bytes may end it early, so nothing was added */
  tryAddSlice(slice: BlockSlice, extra: number): boolean {
    const { count, wordBytes, lengthDigits } = slice
    const words = count * slice.names.length
    const frames = count * (HEADS_BYTES + extra) + words * BULK_FRAME_BYTES + lengthDigits
    const bytes = this.#bytes + frames + idsBytes(slice) + wordBytes
    if (bytes >= this.#maxSize || this.#room?.tryEntries(count, words, wordBytes) === false)
      return false
    this.#bytes = bytes
    this.entriesLeft -= count
    this.#entries += count
    return true
  }

  /** Like `add`, for an entry that this node does not return. */
  addUnread(id: StreamId, entry: EntryOutline, extra: number): void {
    const { wordCount, wordBytes } = entry
    this.entriesLeft -= 1
    this.#entries += 1
    this.#room?.entryOf(wordCount, wordBytes)
    if (this.#maxSize === Number.POSITIVE_INFINITY) return
    const words = wordCount * BULK_FRAME_BYTES + entry.lengthDigits + wordBytes
    this.#bytes += HEADS_BYTES + bulkBytes(idLength(id)) + extra + words
  }

  /**
   * Adds an entry.
   *
   * @param bounds of its fields and values; null: the entry was deleted
   * @param extra  bytes of the numbers after it
   */
  add(id: StreamId, bounds: readonly number[] | null, extra = 0): void {
    this.entriesLeft -= 1
    this.#entries += 1
    this.#room?.entry(bounds ?? [])
    if (this.#maxSize === Number.POSITIVE_INFINITY) return
    let bytes = HEADS_BYTES + bulkBytes(idLength(id)) + extra
    for (let i = 0; bounds !== null && i < bounds.length; i += 2)
      bytes += bulkBytes((bounds[i + 1] as number) - (bounds[i] as number))
    this.#bytes += bytes
  }
}
