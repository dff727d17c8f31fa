// The subscriptions of this node's clients to channels, patterns and sharded channels.
//
// It knows nothing of other nodes. It reports when a name gets its first subscriber here and when it loses the last
// one.

import { limits } from '../../base/limits.ts'
import { slotOf } from '../../base/slot.ts'
import type { Slot } from '../../base/types.ts'
import { patternTooLong } from '../../machine/glob.ts'
import { channelTooLong } from '../../machine/replies/refusals.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { PatternIndex } from './pattern-index.ts'
import { bytesOf, PubSubChannel, type Subscriptions } from './subscriber.ts'

/** The three kinds of names that clients subscribe to. */
export type NameKind = SharedKind | 'shardChannels'
/** Kinds whose messages come from all nodes. */
export type SharedKind = 'channels' | 'patterns'

const KINDS: readonly NameKind[] = ['channels', 'patterns', 'shardChannels']

const tooMany = fail(
  `ERR a client has at most ${limits.subscriptionsPerClientMax} subscriptions, a node ${limits.subscribedNamesMax} channels and patterns`,
)

export class SubscriptionTable {
  readonly channels = new Map<string, PubSubChannel>()
  readonly patterns = new PatternIndex<PubSubChannel>()
  readonly shardChannels = new Map<string, PubSubChannel>()
  readonly #slots = new Map<Slot, Set<PubSubChannel>>()
  readonly #onChange: (kind: SharedKind, name: string, here: boolean) => void
  /** Subscribers with any subscription. */
  subscribers = 0

  /** @param onChange a name got its first subscriber here (`here`), or lost its last one */
  constructor(onChange: (kind: SharedKind, name: string, here: boolean) => void) {
    this.#onChange = onChange
  }

  /** Number of distinct names, of all kinds. */
  get names(): number {
    return this.channels.size + this.patterns.size + this.shardChannels.size
  }

  /** Why `client` may not subscribe to `added` more names, the longest of `longestBytes`; null if it may. */
  refusal(
    kind: NameKind,
    client: Subscriptions,
    added: number,
    longestBytes: number,
  ): ErrorReply | null {
    if (kind === 'patterns' && longestBytes > limits.patternBytesMax) return patternTooLong
    if (kind !== 'patterns' && longestBytes > limits.channelBytesMax) return channelTooLong
    const isTooMany =
      client.total + added > limits.subscriptionsPerClientMax ||
      this.names + added > limits.subscribedNamesMax
    return isTooMany ? tooMany : null
  }

  subscribe(kind: NameKind, client: Subscriptions, name: string): void {
    let channel = this[kind].get(name)
    if (channel === undefined) {
      channel = new PubSubChannel(name)
      this[kind].set(name, channel)
      this.#changed(kind, channel, true)
    }
    const own = client[kind]
    if (own.has(channel)) return
    if (client.total === 0) this.subscribers += 1
    own.add(channel)
    channel.subscribers.add(client)
    client.memoryBytes += bytesOf(name, kind === 'patterns')
  }

  unsubscribe(kind: NameKind, client: Subscriptions, name: string): void {
    const channel = this[kind].get(name)
    if (channel === undefined || !client[kind].delete(channel)) return
    if (client.total === 0) this.subscribers -= 1
    channel.subscribers.delete(client)
    client.memoryBytes -= bytesOf(name, kind === 'patterns')
    if (channel.subscribers.size > 0) return
    this[kind].delete(name)
    this.#changed(kind, channel, false)
  }

  /** Ends all subscriptions of `client`. */
  leave(client: Subscriptions): void {
    for (const kind of KINDS)
      for (const { name } of client[kind]) this.unsubscribe(kind, client, name)
  }

  /**
   * Ends the subscriptions to sharded channels of slots for which `stays` does not hold.
   *
   * @returns how many
   */
  moveShards(stays: (slot: Slot) => boolean): number {
    let moved = 0
    for (const [slot, channels] of [...this.#slots]) {
      if (stays(slot)) continue
      for (const { name, subscribers } of channels) {
        for (const client of subscribers) {
          this.unsubscribe('shardChannels', client, name)
          moved += 1
          const left = client.shardChannels.size
          client.subscriber.moved({ channel: name, slot, left })
        }
      }
    }
    return moved
  }

  /** `channel` got its first subscriber here, or lost the last one. */
  #changed(kind: NameKind, channel: PubSubChannel, here: boolean): void {
    if (kind !== 'shardChannels') {
      this.#onChange(kind, channel.name, here)
      return
    }
    const slot = slotOf(channel.bytes)
    const others = this.#slots.get(slot) ?? new Set()
    if (here) this.#slots.set(slot, others.add(channel))
    else if (others.delete(channel) && others.size === 0) this.#slots.delete(slot)
  }
}
