// A subscriber: the port that a door's client implements, and what the subscription table keeps of it.

import type { Slot } from '../../base/types.ts'
import { globBytes } from '../../machine/glob.ts'
import { bulk, integer, type Reply, text } from '../../machine/replies/reply.ts'
import type { Publication } from './publication.ts'

/** Another node leads a sharded channel now. Its subscriptions here have ended. */
export type Moved = {
  /** As latin1 text. */
  readonly channel: string
  readonly slot: Slot
  /** Sharded channels that the client still has here. */
  readonly left: number
}

/**
 * A door's end of a subscription. It is called while a message is being delivered: it copies what it needs and
 * returns. It may end its subscriptions, but not subscribe.
 */
export interface Subscriber {
  /** The publication and the bytes it points to are valid until the call returns. */
  deliver(publication: Publication): void
  /** The subscription to a sharded channel has ended. Messages may have been missed already. */
  moved(notice: Moved): void
  /** It misses a message, and must learn of that: its client is closed after what it has got so far. */
  close(reason: string): void
}

/** About how much memory a subscription takes, without its name. */
const SUBSCRIPTION_BYTES = 256

/** About how much memory a subscription to `name` takes. */
export function bytesOf(name: string, isPattern: boolean): number {
  return SUBSCRIPTION_BYTES + name.length + (isPattern ? globBytes(name) : 0)
}

/** A channel or pattern with subscribers on this node. */
export class PubSubChannel {
  /** As latin1 text. */
  readonly name: string
  readonly bytes: Buffer
  readonly subscribers = new Set<Subscriptions>()
  /** Number of messages so far. Only sharded channels count them here. */
  sequence = 0

  constructor(name: string) {
    this.name = name
    this.bytes = Buffer.from(name, 'latin1')
  }
}

/** All subscriptions of one subscriber. Only the subscription table changes the sets. */
export class Subscriptions {
  readonly subscriber: Subscriber
  readonly channels = new Set<PubSubChannel>()
  readonly patterns = new Set<PubSubChannel>()
  readonly shardChannels = new Set<PubSubChannel>()
  /** About how much memory its subscriptions take. */
  memoryBytes = 0

  constructor(subscriber: Subscriber) {
    this.subscriber = subscriber
  }

  /** Channels and patterns, without sharded channels: what Redis counts in its confirmations. */
  get count(): number {
    return this.channels.size + this.patterns.size
  }

  get total(): number {
    return this.count + this.shardChannels.size
  }
}

/** What Redis sends when a sharded channel moves to another node. */
export function sunsubscribed({ channel, left }: Moved): Reply {
  const name = bulk(Buffer.from(channel, 'latin1'))
  return { kind: 'pushes', pushes: [[text('sunsubscribe'), name, integer(left)]] }
}
