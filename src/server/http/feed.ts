// The commands of an event stream, and how their replies become events. In one kind of feed all clients see all
// entries. In the other each entry goes to one consumer of a group.

import type { Arg } from '../../api/value.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { entriesOf, firstIdOf, type JsonEntry } from './entry-json.ts'

/** An entry as an event. */
export type FeedEvent = JsonEntry & {
  /** It may have been delivered before. */
  readonly redelivered?: true
}

export interface EventFeed {
  /** Commands to run first, in order. Their errors become the status of the response. */
  readonly opening: readonly (readonly Arg[])[]
  /** The reply to the last of them. */
  opened(reply: Reply): void
  /** The next command; null: none now, ask again after `poke` or in a while. */
  next(): readonly Arg[] | null
  /** Entries of a reply. */
  take(reply: Reply): readonly FeedEvent[]
  /** Entries of the group were acknowledged. */
  poke(): void
}

/** Entries and bytes of one reply. */
const BATCH = 100
const BYTES_MAX = 1024 * 1024
/** IDs of XREAD. */
const NEW_ONES = '$'
const LAST_ENTRY = '+'

/** All entries after an ID, for every client. */
export class StreamFeed implements EventFeed {
  readonly opening: readonly (readonly Arg[])[]
  readonly #key: Buffer
  #after: string

  /** @param after an ID, or `$` for entries from now on */
  constructor(key: Buffer, after: string) {
    this.#key = key
    this.#after = after
    // It fails if the stream is elsewhere, if the key is no stream, and if the ID is wrong.
    this.opening = [
      ['XLEN', key],
      ['XREAD', 'COUNT', '1', 'STREAMS', key, after === NEW_ONES ? LAST_ENTRY : after],
    ]
  }

  /** `$` would mean a later moment in each read, and entries that arrive before the first one would be skipped. */
  opened(reply: Reply): void {
    if (this.#after === NEW_ONES) this.#after = firstIdOf(reply) ?? '0'
  }

  next(): readonly Arg[] {
    const bounds = ['COUNT', String(BATCH), 'MAXSIZE', String(BYTES_MAX)]
    return ['XREAD', ...bounds, 'BLOCK', '0', 'STREAMS', this.#key, this.#after]
  }

  take(reply: Reply): readonly FeedEvent[] {
    const entries = entriesOf(reply)
    this.#after = entries.at(-1)?.id ?? this.#after
    return entries
  }

  poke(): void {}
}

export type GroupOptions = {
  readonly key: Buffer
  readonly group: Buffer
  readonly consumer: Buffer
  /** The most pending entries of this consumer. */
  readonly prefetch: number
  /** Claims entries that have been pending for this many milliseconds; null: none. */
  readonly claimMinIdle: number | null
  /** Creates a missing group, which begins after this ID; null: a missing group is an error. */
  readonly create: string | null
  /** Pending entries of this consumer up to this ID are not sent again; `0`: all are. */
  readonly after: string
}

type Step = 'replay' | 'live' | 'count'

/** The entries for one consumer of a group. */
export class GroupFeed implements EventFeed {
  readonly opening: readonly (readonly Arg[])[]
  readonly #options: GroupOptions
  /** Which command the next reply belongs to. */
  #asked: Step = 'replay'
  #isReplaying = true
  #cursor: string
  /** Upper bound on the consumer's pending entries. */
  #pending = 0
  /** `#pending` may be too high by now. */
  #isStale = true

  constructor(options: GroupOptions) {
    this.#options = options
    this.#cursor = options.after
    const { key, group, create } = options
    this.opening = [
      ...(create === null ? [] : [['XGROUP', 'CREATE', key, group, create, 'MKSTREAM']]),
      ['XPENDING', key, group],
    ]
  }

  opened(): void {}

  next(): readonly Arg[] | null {
    const { key, group, consumer, prefetch, claimMinIdle } = this.#options
    const room = prefetch - this.#pending
    if (room <= 0) {
      if (!this.#isStale) return null
      this.#asked = 'count'
      this.#isStale = false
      return ['XPENDING', key, group, '-', '+', String(prefetch), consumer]
    }
    const bounds = ['COUNT', String(Math.min(room, BATCH)), 'MAXSIZE', String(BYTES_MAX)]
    const read = ['XREADGROUP', 'GROUP', group, consumer, ...bounds]
    if (this.#isReplaying) {
      this.#asked = 'replay'
      return [...read, 'STREAMS', key, this.#cursor]
    }
    this.#asked = 'live'
    const claim = claimMinIdle === null ? [] : ['CLAIM', String(claimMinIdle)]
    return [...read, 'BLOCK', '0', ...claim, 'STREAMS', key, '>']
  }

  take(reply: Reply): readonly FeedEvent[] {
    if (this.#asked === 'count') {
      this.#pending = 'items' in reply ? reply.items.length : 0
      return []
    }
    const entries = entriesOf(reply)
    this.#pending += entries.length
    if (this.#asked === 'live') {
      // With CLAIM, an entry also has its idle time and its number of deliveries.
      return entries.map(entry => (entry.deliveries ? { ...entry, redelivered: true } : entry))
    }
    const last = entries.at(-1)
    if (last === undefined) this.#isReplaying = false
    else this.#cursor = last.id
    return entries.map(entry => ({ ...entry, redelivered: true }))
  }

  poke(): void {
    this.#isStale = true
  }
}
