// The appends to one peer that no commit waits for. They are delayed for a moment, and joined with the next ones.
//
// They are those to a spare follower (fast-followers.ts), and those without entries, which tell the commit index only.
// Joining them saves messages, their answers, and writes. The outbox's next envelope to the peer takes them along.

import type { Clock, Timer } from '../../base/clock.ts'
import { type Index, META_SHARD, type Ms, type ShardId } from '../../base/types.ts'
import { payloadBytes } from '../../raft/entry-size.ts'
import type { Entry, Message } from '../../raft/message.ts'
import type { Pace } from '../fast-followers.ts'

/** While entries are rare, and for a follower that serves reads. */
const DELAY_MS: Ms = 2
/** The delay while entries come at shorter intervals than this. */
export const BUSY_DELAY_MS: Ms = 25
/** An entry that is not committed after so long leaves, because a fast follower may have stalled. */
const OVERDUE_MS: Ms = 10
/** A larger append is not delayed, since that would save little more. */
const DELAYED_BYTES_MAX = 256 * 1024
export const DELAYED_ENTRIES_MAX = 16

type Ports = {
  readonly clock: Pick<Clock, 'after' | 'monotonic'>
  /** Puts an append into the next envelope. */
  send(shard: ShardId, append: Message): void
  /** The delay is over, so an envelope has to leave. */
  flush(): void
}

type Append = {
  readonly shard: ShardId
  message: Message
  /** Monotonic, like all times here. */
  dueAt: Ms
  /** It leaves at `overdueAt` if this entry is not committed by then. */
  awaited: Index
  overdueAt: Ms
}

export class DelayedAppends {
  readonly #ports: Ports
  /** At most one for each shard. */
  #appends: Append[] = []
  #timer: Timer | null = null
  #wakesAt: Ms = Infinity
  /** When the last two appends with entries came. */
  #lastAt: Ms = -Infinity
  #beforeLastAt: Ms = -Infinity

  constructor(ports: Ports) {
    this.#ports = ports
  }

  get isEmpty(): boolean {
    return this.#appends.length === 0
  }

  /** Removes all, for an envelope that leaves. */
  take(): readonly Append[] {
    const appends = this.#appends
    this.#appends = []
    return appends
  }

  /** Delays `append` or sends it, in either case after the one before. */
  add(shard: ShardId, append: Message, pace: Pace): void {
    // Each step of a move waits until other nodes have applied the map, so its entries are no load and never wait.
    const isData = shard !== META_SHARD
    const now = this.#ports.clock.monotonic()
    if (isData && append.entries.length > 0) {
      this.#beforeLastAt = this.#lastAt
      this.#lastAt = now
    }
    const before = this.#appends.find(each => each.shard === shard)
    const message = before === undefined ? append : this.#join(before, append)
    const { entries, index, commit } = message
    if (entries.length > 0 && !(isData && pace === 'spare' && isSmall(entries))) {
      if (before !== undefined) this.#appends = this.#appends.filter(each => each !== before)
      this.#ports.send(shard, message)
      return
    }
    const isBusy = isData && pace !== 'reader' && now - this.#beforeLastAt < BUSY_DELAY_MS
    const dueAt = now + (isBusy ? BUSY_DELAY_MS : DELAY_MS)
    const delayed = before ?? { shard, message, dueAt, awaited: 0, overdueAt: Infinity }
    if (before === undefined) this.#appends.push(delayed)
    delayed.message = message
    if (commit >= delayed.awaited) {
      delayed.awaited = entries.length > 0 ? index + entries.length : 0
      delayed.overdueAt = commit < delayed.awaited ? now + OVERDUE_MS : Infinity
    }
    this.#wakeBy(leavesAt(delayed), now)
  }

  #join({ shard, message: before }: Append, append: Message): Message {
    // One without entries is replaced, since the new one has a commit index that is no older.
    if (before.entries.length === 0) return append
    if (continues(append, before))
      return { ...before, entries: before.entries.concat(append.entries), commit: append.commit }
    this.#ports.send(shard, before)
    return append
  }

  #wakeBy(at: Ms, now: Ms): void {
    if (at >= this.#wakesAt) return
    this.#timer?.cancel()
    this.#wakesAt = at
    this.#timer = this.#ports.clock.after(Math.max(0, Math.round(at - now)), this.#onTimer)
  }

  readonly #onTimer = (): void => {
    this.#timer = null
    this.#wakesAt = Infinity
    // The timer may have been set for appends that have left.
    const at = this.#appends.reduce((first, each) => Math.min(first, leavesAt(each)), Infinity)
    const now = this.#ports.clock.monotonic()
    if (at - now >= 1) this.#wakeBy(at, now)
    else this.#ports.flush()
  }
}

function leavesAt({ dueAt, overdueAt }: Append): Ms {
  return Math.min(dueAt, overdueAt)
}

/** Whether `append` begins where `before` ends, in the log of one leader. */
function continues(append: Message, before: Message): boolean {
  const isSameLink = append.term === before.term && append.to === before.to
  return isSameLink && append.index === before.index + before.entries.length
}

function isSmall(entries: readonly Entry[]): boolean {
  return entries.length <= DELAYED_ENTRIES_MAX && payloadBytes(entries) <= DELAYED_BYTES_MAX
}
