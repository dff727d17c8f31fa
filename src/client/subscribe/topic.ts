// One topic of a subscription: a channel, a pattern or a sharded channel, with its state.

import { NO_SLOT } from '../session/call.ts'
import type { ChannelKind, Gap, GapReason } from './message.ts'
import { Sequences } from './sequences.ts'
import type { SubscribeCall } from './subscribe-call.ts'
import type { TopicGroup } from './topic-group.ts'

export class Topic {
  readonly kind: ChannelKind
  readonly bytes: Buffer
  readonly key: string
  /** The slot of a sharded channel; otherwise NO_SLOT. */
  readonly slot: number
  readonly sequences = new Sequences()
  /** The calls of `add` that wait until it is subscribed to. */
  readonly groups: TopicGroup[] = []
  /** The call on which it is subscribed to, or requested. */
  call: SubscribeCall<Topic> | null = null
  isSubscribed = false
  isRemoved = false
  /** Why its subscription was lost. A gap comes before its next message. */
  lostBy: GapReason | null = null
  /** A gap that the application has not taken yet. Later ones of the same kind are merged into it. */
  queuedGap: Gap | null = null
  /** Earliest time for the next request, by `performance.now()`. */
  dueAt = 0
  /** Consecutive refusals. */
  failures = 0

  constructor(kind: ChannelKind, bytes: Buffer, slot: number) {
    this.kind = kind
    this.bytes = bytes
    this.slot = slot
    this.key = keyOf(kind, bytes)
  }

  get name(): string {
    return this.bytes.toString()
  }

  get isSharded(): boolean {
    return this.slot !== NO_SLOT
  }

  /** It is subscribed to or removed, so no call of `add` waits for it any more. */
  settle(): void {
    for (const group of this.groups.splice(0)) group.settleOne()
  }

  /** Fails the calls of `add` that wait for it. */
  refuse(error: Error): void {
    for (const group of this.groups.splice(0)) group.refused(error)
  }

  /** The subscription to it has ended. */
  lost(reason: GapReason): void {
    if (this.isSubscribed) this.lostBy ??= reason
    this.isSubscribed = false
    this.call = null
    this.sequences.clear()
  }
}

export function keyOf(kind: ChannelKind, bytes: Buffer): string {
  return `${kind}:${bytes.latin1Slice()}`
}
