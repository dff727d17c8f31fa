// The appends to one peer that no commit waits for. They are delayed for a moment, and joined with the next ones.
//
// They are those to a spare follower (fast-followers.ts), and those without entries, which tell the commit index only.
// Joining them saves messages, their answers, and writes. The outbox's next envelope to the peer takes them along.

import type { Clock } from '../../base/clock.ts'
import { META_SHARD, type Ms, type ShardId } from '../../base/types.ts'
import { payloadBytes } from '../../raft/entry-size.ts'
import type { Entry, Message } from '../../raft/message.ts'

/** While nothing else is sent, followers apply that much later. */
const DELAY_MS: Ms = 2
/** The delay while entries keep coming. A commit may wait that long when a fast follower stalls. */
const BUSY_DELAY_MS: Ms = 10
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

type Append = { readonly shard: ShardId; message: Message }

export class DelayedAppends {
  readonly #ports: Ports
  /** At most one for each shard. */
  #appends: Append[] = []
  /** When the oldest of them is due. Monotonic. */
  #dueAt: Ms = 0
  #isTimed = false
  /** Entries have joined an append since `#dueAt` was set. */
  #isBusy = false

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

  /** Delays `append` or sends it, in either case after the one before. @param isSpare no commit waits for it */
  add(shard: ShardId, append: Message, isSpare: boolean): void {
    // Each step of a move waits until other nodes have applied the map, so its entries are no load and never wait.
    const isData = shard !== META_SHARD
    const before = this.#appends.find(each => each.shard === shard)
    if (isData && append.entries.length > 0 && before !== undefined) this.#isBusy = true
    const message = before === undefined ? append : this.#join(before, append)
    if (message.entries.length > 0 && !(isData && isSpare && isSmall(message.entries))) {
      if (before !== undefined) this.#appends = this.#appends.filter(each => each !== before)
      this.#ports.send(shard, message)
    } else if (before === undefined) {
      if (this.isEmpty) this.#begin()
      this.#appends.push({ shard, message })
    } else before.message = message
  }

  #join({ shard, message: before }: Append, append: Message): Message {
    // One without entries is replaced, since the new one has a commit index that is no older.
    if (before.entries.length === 0) return append
    if (continues(append, before))
      return { ...before, entries: before.entries.concat(append.entries), commit: append.commit }
    this.#ports.send(shard, before)
    return append
  }

  #begin(): void {
    const delay = this.#isBusy ? BUSY_DELAY_MS : DELAY_MS
    this.#isBusy = false
    this.#dueAt = this.#ports.clock.monotonic() + delay
    if (!this.#isTimed) this.#wake(delay)
  }

  #wake(delay: Ms): void {
    const { clock, flush } = this.#ports
    this.#isTimed = true
    clock.after(delay, () => {
      this.#isTimed = false
      if (this.isEmpty) return
      // The timer may have been set for appends that have left.
      const left = this.#dueAt - clock.monotonic()
      if (left >= 1) this.#wake(left)
      else flush()
    })
  }
}

/** Whether `append` begins where `before` ends, in the log of one leader. */
function continues(append: Message, before: Message): boolean {
  const isSameLink = append.term === before.term && append.to === before.to
  return isSameLink && append.index === before.index + before.entries.length
}

function isSmall(entries: readonly Entry[]): boolean {
  return entries.length <= DELAYED_ENTRIES_MAX && payloadBytes(entries) <= DELAYED_BYTES_MAX
}
