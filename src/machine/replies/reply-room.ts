// Limits the size of a reply while a command builds it.
//
// Commands whose replies can have any size take room for each item before they add it, and stop when
// there is none left. All replies of a transaction share one room, and its time for patterns.

import { limits } from '../../base/limits.ts'
import { failAtLimit, type Reply } from './reply.ts'

/** The default, and the limit for replies that become part of the state. */
export const REPLY_BYTES_MAX = 64 * 1024 * 1024
/** Approximate memory of an item besides its bytes. */
const ITEM_BYTES = 192
/** Approximate memory, besides its bytes, of an item that shares its buffer with others. */
const WORD_BYTES = 24
/** Approximate memory of a stream entry with its ID and fields, besides their bytes. */
export const ENTRY_BYTES = 384

export const replyTooLarge = failAtLimit(
  'ERR the reply is too large for this node (half of cluster.limits.unread_bytes_max): ask for less at a time',
)

export class ReplyRoom {
  /** See `MatchBudget`. */
  matchLeft: number = limits.matchWorkMax
  #left = REPLY_BYTES_MAX

  /** Starts anew with room for `bytes`. */
  begin(bytes: number): void {
    this.#left = bytes
    this.matchLeft = limits.matchWorkMax
  }

  /** Bytes that are left; negative: it is spent. */
  get left(): number {
    return this.#left
  }

  /** Whether something did not fit: then the reply is discarded. */
  get isSpent(): boolean {
    return this.#left < 0
  }

  /** Takes room for an item of `bytes`. @returns false: there was not enough, so nothing more may be added */
  item(bytes: number): boolean {
    this.#left -= bytes + ITEM_BYTES
    return this.#left >= 0
  }

  /** Takes room for an item of `bytes` in a shared buffer. @returns as `item` does */
  word(bytes: number): boolean {
    this.#left -= bytes + WORD_BYTES
    return this.#left >= 0
  }

  /** Takes room for a stream entry whose words have these `bounds`. @returns as `item` does */
  entry(bounds: readonly number[]): boolean {
    this.#left -= entryBytes(bounds)
    return this.#left >= 0
  }

  /** As `entry`, for `count` words of `bytes` in total. */
  entryOf(count: number, bytes: number): boolean {
    this.#left -= ENTRY_BYTES + count * WORD_BYTES + bytes
    return this.#left >= 0
  }

  /** Takes room for `count` entries with `words` words of `bytes` in total, but only if all fit. */
  tryEntries(count: number, words: number, bytes: number): boolean {
    const left = this.#left - (count * ENTRY_BYTES + words * WORD_BYTES + bytes)
    if (left >= 0) this.#left = left
    return left >= 0
  }

  /** Whether `count` words may fit. If not, building the reply would be useless. */
  mayHave(count: number): boolean {
    return this.#left >= count * WORD_BYTES
  }

  /** Whether one more entry fits. */
  hasFor(bounds: readonly number[]): boolean {
    return this.#left >= entryBytes(bounds)
  }

  /** Takes room for a reply that is complete already. */
  made(reply: Reply): void {
    this.#left -= replyBytes(reply)
  }
}

/** Approximate memory of a reply. */
export function replyBytes(reply: Reply): number {
  switch (reply.kind) {
    case 'bulk':
      return ITEM_BYTES + reply.bytes.length
    case 'bulks':
      return ITEM_BYTES + (reply.framedBytes ?? entryBytes(reply.bounds))
    case 'simple':
    case 'error':
    case 'text':
    case 'double':
    case 'big-number':
    case 'verbatim':
      return ITEM_BYTES + reply.text.length
    case 'array':
    case 'map':
    case 'pairs':
    case 'set': {
      if (reply.kind === 'array' && reply.size !== undefined) return reply.size.bytes
      let bytes = ITEM_BYTES
      for (const item of reply.items) bytes += replyBytes(item)
      return bytes
    }
    default:
      return WORD_BYTES
  }
}

/** The sum of `replyBytes` for `count` stream entries. @param words their names, values and further numbers */
export function entryRepliesBytes(count: number, words: number, bytes: number): number {
  return count * (2 * ITEM_BYTES + ENTRY_BYTES + WORD_BYTES) + words * WORD_BYTES + bytes
}

/** An entry may have a million words, all of them empty: each has its bounds, and its frame on the wire. */
function entryBytes(bounds: ArrayLike<number>): number {
  let bytes = ENTRY_BYTES + (bounds.length / 2) * WORD_BYTES
  for (let i = 0; i < bounds.length; i += 2)
    bytes += (bounds[i + 1] as number) - (bounds[i] as number)
  return bytes
}
