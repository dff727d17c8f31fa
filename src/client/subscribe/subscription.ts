// A subscription to channels, patterns and sharded channels: an async iterable that continues when nodes fail.
//
// One node, any that works, serves the channels and patterns. The leaders of their slots serve the sharded channels.
// There is one call to each of these nodes. A topic that loses its node is subscribed to again. Then the application
// gets a gap: messages may be missing before it, and all later ones arrive.

import { status } from '@grpc/grpc-js'
import {
  type ChannelMoved,
  type PublishedMessage,
  type SubscribeEvent,
  type SubscribeResponse,
  SubscriptionKind,
  type SubscriptionRefused,
  type SubscriptionStarted,
} from '../../gen/slotcast/v1/pubsub.ts'
import { msOf } from '../consume/duration.ts'
import {
  AbortedError,
  ClosedError,
  ProtocolError,
  type RefusedError,
  ReplyError,
  SlowSubscriberError,
  UsageError,
} from '../errors.ts'
import { slotOfKey } from '../key-slot.ts'
import type { ClientSettings } from '../options.ts'
import { fullJitter } from '../routes/backoff.ts'
import type { ClusterMap } from '../routes/cluster-map.ts'
import { Refusals } from '../routes/refusals.ts'
import { NO_SLOT } from '../session/call.ts'
import { refusalOf } from '../session/refused.ts'
import { Inbox, type Next } from './inbox.ts'
import { type ChannelKind, type Gap, type GapReason, Message } from './message.ts'
import { NodeBackoff } from './node-backoff.ts'
import {
  type Channels,
  NAMES_MAX,
  namesOf,
  type SubscribeNotice,
  type SubscribeOptions,
  type SubscribePlan,
  subscribePlanOf,
} from './options.ts'
import { COMPLETE, RESTARTED } from './sequences.ts'
import { SubscribeCall, type SubscribeCallHost, statusOf } from './subscribe-call.ts'
import { keyOf, Topic } from './topic.ts'
import { TopicGroup } from './topic-group.ts'

const TICK_MS = 25
const AGAIN_BASE_MS = 50
const AGAIN_CAP_MS = 1_000

type Settings = Pick<ClientSettings, 'credentials' | 'deadlineMs'>

/**
 * A subscription to channels, which {@link Client.subscribe} returns. Iterate over it with `for await` to get its
 * messages and gaps. It keeps going when a node fails, and stops when you leave the loop.
 */
export class Subscription implements AsyncIterable<Message | Gap>, SubscribeCallHost<Topic> {
  readonly #clusterMap: ClusterMap
  readonly #settings: Settings
  readonly #refusals: Refusals
  readonly #plan: SubscribePlan
  readonly #onEvent: (event: SubscribeNotice) => void
  readonly #topics = new Map<string, Topic>()
  /** Topics that are not subscribed to on any call. */
  readonly #idle = new Set<Topic>()
  readonly #calls = new Map<string, SubscribeCall<Topic>>()
  readonly #nodeBackoff = new NodeBackoff()
  readonly #inbox: Inbox
  readonly #timer: NodeJS.Timeout
  readonly #unlisten: () => void
  readonly #ended: () => void
  readonly #signal: AbortSignal | null
  readonly #onAbort = (): void => void this.stop()
  readonly #first: TopicGroup
  /** The call for channels and patterns. */
  #home: SubscribeCall<Topic> | null = null
  #isFull = false
  #isClosed = false

  /** Use `client.subscribe` to create a subscription. @internal */
  constructor(
    clusterMap: ClusterMap,
    settings: Settings,
    options: SubscribeOptions,
    ended: () => void,
  ) {
    this.#clusterMap = clusterMap
    this.#settings = settings
    this.#refusals = new Refusals(settings.deadlineMs)
    this.#plan = subscribePlanOf(options)
    this.#onEvent = options.onEvent ?? (() => {})
    this.#ended = ended
    this.#signal = options.signal ?? null
    this.#inbox = new Inbox(this.#plan.maxQueuedBytes, () => this.#drained())
    this.#first = this.#add(options)
    this.#timer = setInterval(() => this.#assign(), TICK_MS)
    this.#unlisten = clusterMap.onTopology(() => this.#replace())
    this.#signal?.addEventListener('abort', this.#onAbort, { once: true })
    this.#assign()
    if (this.#signal?.aborted === true) void this.stop()
  }

  /**
   * A promise that resolves once the subscription is active for all its initial channels. It rejects if one is refused.
   */
  get ready(): Promise<void> {
    return this.#first.done
  }

  /** Lets `for await` iterate over the messages and gaps. Leaving the loop stops the subscription. */
  [Symbol.asyncIterator](): AsyncIterator<Message | Gap, void, void> {
    return {
      next: () => this.next(),
      return: async () => {
        await this.stop()
        return { done: true, value: undefined }
      },
    }
  }

  /** Waits for the next message or gap. Several loops may call it at the same time. */
  next(): Promise<Next> {
    return this.#inbox.next()
  }

  /** Subscribes to more channels or patterns, and waits until the subscription is active for them. */
  async add(channels: Channels): Promise<void> {
    if (this.#isClosed) throw new ClosedError('the subscription')
    const group = this.#add(channels)
    this.#assign()
    await group.done
  }

  /** Unsubscribes from channels or patterns. You get no more of their messages, not even buffered ones. */
  remove(channels: Channels): void {
    for (const { kind, bytes } of namesOf(channels)) {
      const topic = this.#topics.get(keyOf(kind, bytes))
      if (topic !== undefined) this.#drop(topic)
    }
  }

  /** Ends the subscription and its iteration. Buffered messages are dropped. */
  async stop(): Promise<void> {
    if (!this.#close(this.#reasonOfEnd())) return
    this.#inbox.end()
  }

  #reasonOfEnd(): Error {
    return this.#signal?.aborted === true
      ? new AbortedError(this.#signal.reason)
      : new ClosedError('the subscription')
  }

  #fail(error: Error): void {
    if (this.#close(error)) this.#inbox.fail(error)
  }

  #close(reason: Error): boolean {
    if (this.#isClosed) return false
    this.#isClosed = true
    clearInterval(this.#timer)
    this.#unlisten()
    this.#signal?.removeEventListener('abort', this.#onAbort)
    for (const call of this.#calls.values()) call.close()
    for (const topic of this.#topics.values()) topic.refuse(reason)
    this.#ended()
    return true
  }

  #add(channels: Channels): TopicGroup {
    const names = new Map(
      namesOf(channels).map(({ kind, bytes }) => [keyOf(kind, bytes), { kind, bytes }]),
    )
    const fresh = [...names].filter(([key]) => !this.#topics.has(key))
    if (this.#topics.size + fresh.length > NAMES_MAX)
      throw new UsageError(`a subscription may have ${NAMES_MAX} names`)
    for (const [key, { kind, bytes }] of fresh) {
      const slot = kind === 'sharded' ? slotOfKey(bytes) : NO_SLOT
      const topic = new Topic(kind, bytes, slot)
      this.#topics.set(key, topic)
      this.#idle.add(topic)
    }
    // An earlier call may have asked for a name that is not active yet, or its node may have failed.
    const inactive = [...names.keys()]
      .map(key => this.#topics.get(key) as Topic)
      .filter(topic => !topic.isSubscribed)
    const group = new TopicGroup(inactive.length)
    for (const topic of inactive) topic.groups.push(group)
    return group
  }

  #drop(topic: Topic): void {
    topic.isRemoved = true
    this.#topics.delete(topic.key)
    this.#idle.delete(topic)
    topic.settle()
    const { call } = topic
    if (call === null) return
    call.unsubscribe(topic)
    this.#closeIfIdle(call)
  }

  // Topics and their nodes.

  /** Subscribes to topics without a call, at the right nodes. */
  #assign(): void {
    if (this.#isClosed || this.#isFull || this.#idle.size === 0) return
    if (this.#isRefused('', this.#clusterMap.refusal())) return
    const now = performance.now()
    for (const topic of this.#idle) {
      if (topic.dueAt > now) continue
      const address = topic.isSharded ? this.#leaderOf(topic.slot, now) : this.#homeAddress(now)
      if (address === '') continue
      const call = this.#callTo(address)
      if (!topic.isSharded) this.#home = call
      this.#idle.delete(topic)
      topic.call = call
      call.subscribe(topic)
    }
  }

  /**
   * The node at `address` has answered a call. If it has refused the user for too long, the subscription fails.
   *
   * @param refusal null: the call began, or failed for another reason
   */
  #isRefused(address: string, refusal: RefusedError | null): boolean {
    const last = this.#refusals.record(address, refusal)
    if (last !== null) this.#fail(last)
    return last !== null
  }

  /** Empty: no node is available now. */
  #leaderOf(slot: number, now: number): string {
    const address = this.#clusterMap.leaderOf(slot)
    if (address !== '' && !this.#nodeBackoff.has(address, now)) return address
    this.#clusterMap.refresh()
    return ''
  }

  /** Any node that works, chosen at random and kept, so that the clients of a failed node spread over the others. */
  #homeAddress(now: number): string {
    if (this.#home !== null) return this.#home.address
    const well = this.#clusterMap
      .addresses()
      .filter(address => !this.#nodeBackoff.has(address, now))
    return well[Math.floor(Math.random() * well.length)] ?? ''
  }

  #callTo(address: string): SubscribeCall<Topic> {
    let call = this.#calls.get(address)
    if (call === undefined) {
      call = new SubscribeCall(address, this, this.#plan.heartbeatMs, this.#settings.credentials)
      this.#calls.set(address, call)
    }
    return call
  }

  /** The map has changed: gives up calls that were not answered by a former leader, and asks the new one at once. */
  #replace(): void {
    for (const call of this.#calls.values()) {
      if (call.isOpen) continue
      for (const topic of call.topics) {
        if (!topic.isSharded || this.#clusterMap.leaderOf(topic.slot) === call.address) continue
        call.unsubscribe(topic)
        this.#lost(topic, 'broken', 0)
      }
      this.#closeIfIdle(call)
    }
    this.#assign()
  }

  /** @param dueAt when the topic may be subscribed to again */
  #lost(topic: Topic, reason: GapReason, dueAt: number): void {
    topic.lost(reason)
    topic.dueAt = dueAt
    this.#idle.add(topic)
  }

  #closeIfIdle(call: SubscribeCall<Topic>): void {
    if (call.topics.size > 0 || call.isOver) return
    this.#forget(call)
    call.close()
  }

  #forget(call: SubscribeCall<Topic>): void {
    if (this.#calls.get(call.address) === call) this.#calls.delete(call.address)
    if (this.#home === call) this.#home = null
  }

  // Frames of nodes.

  /** Only the library uses this member. @internal */
  received(call: SubscribeCall<Topic>, frame: SubscribeResponse): void {
    if (frame.opened !== undefined) {
      this.#clusterMap.reached(call.address)
      this.#nodeBackoff.clear(call.address)
      this.#refusals.record(call.address, null)
    }
    for (const { event } of frame.events) {
      if (this.#isClosed) return
      this.#take(call, event)
    }
    if (frame.goAway !== undefined) {
      call.close()
      this.broke(call, new Error(frame.goAway.reason))
    } else this.#closeIfIdle(call)
    this.#assign()
  }

  /** Only the library uses this member. @internal */
  broke(call: SubscribeCall<Topic>, reason: Error): void {
    this.#forget(call)
    const code = statusOf(reason)
    // A node refuses a malformed frame without its trailer, but gRPC turns no answer of a proxy into this status.
    if (code === status.INVALID_ARGUMENT) {
      this.#fail(new ProtocolError(`${call.address}: ${reason.message}`))
      return
    }
    this.#onEvent({ type: 'broken', node: call.address, reason: reason.message })
    const refusal = refusalOf(reason)
    if (this.#isRefused(call.address, refusal)) return
    const isSlow = code === status.RESOURCE_EXHAUSTED
    const now = performance.now()
    if (!isSlow) {
      this.#nodeBackoff.add(call.address, now)
      if (refusal === null) this.#clusterMap.suspect(call.address, reason)
      this.#clusterMap.refresh()
    }
    const dueAt = now + fullJitter(0, AGAIN_BASE_MS, AGAIN_CAP_MS, Math.random)
    for (const topic of call.topics) this.#lost(topic, isSlow ? 'slow' : 'broken', dueAt)
    call.topics.clear()
  }

  #take(call: SubscribeCall<Topic>, event: SubscribeEvent['event']): void {
    switch (event?.$case) {
      case 'message':
        this.#message(call, event.value)
        break
      case 'started':
        this.#started(call, event.value)
        break
      case 'ended':
        call.answered(keyOf(kindOf(event.value.kind), event.value.name))
        break
      case 'refused':
        this.#refused(call, event.value)
        break
      case 'moved':
        this.#moved(call, event.value)
        break
      case undefined:
        // An event of a later version.
        break
    }
  }

  #message(call: SubscribeCall<Topic>, message: PublishedMessage): void {
    const { channel, payload, pattern, sharded, origin, sequence } = message
    const isPattern = pattern.length > 0
    const kind = isPattern ? 'pattern' : sharded ? 'sharded' : 'channel'
    const topic = this.#topics.get(keyOf(kind, isPattern ? pattern : channel))
    if (topic === undefined || topic.call !== call || !topic.isSubscribed) return
    const missed = topic.sequences.take(channel, origin, sequence)
    if (missed === RESTARTED) this.#gap(topic, 'restarted', null)
    else if (missed !== COMPLETE) this.#gap(topic, 'skipped', missed)
    const name = isPattern ? topic.name : null
    const hasRoom = this.#inbox.push(topic, new Message(kind, channel, name, payload, origin))
    if (!hasRoom) this.#full()
  }

  #started(call: SubscribeCall<Topic>, { kind, name }: SubscriptionStarted): void {
    const topic = this.#answered(call, kind, name)
    if (topic === null || topic.isSubscribed) return
    topic.isSubscribed = true
    topic.failures = 0
    const { lostBy } = topic
    topic.lostBy = null
    this.#onEvent({
      ...{ type: 'subscribed', kind: topic.kind, name: topic.name },
      ...{ node: call.address, again: lostBy !== null },
    })
    if (lostBy !== null) this.#gap(topic, lostBy, null)
    topic.settle()
  }

  #refused(call: SubscribeCall<Topic>, { kind, name, reason }: SubscriptionRefused): void {
    const topic = this.#answered(call, kind, name)
    if (topic === null) return
    call.topics.delete(topic)
    if (reason?.$case === 'redirect') {
      this.#elsewhere(topic, this.#clusterMap.redirect(reason.value.moved), 'moved')
      return
    }
    const {
      retryDelay,
      reason: why,
      text = 'ERR the subscription was refused',
    } = reason?.value ?? {}
    if (retryDelay === undefined) {
      const error = new ReplyError(text, false, why)
      // An error ends the subscription if the topic worked before or was one of the initial ones.
      const hasWorked = topic.isSubscribed || topic.lostBy !== null
      if (hasWorked || topic.groups.includes(this.#first)) this.#fail(error)
      topic.refuse(error)
      topic.call = null
      this.#drop(topic)
      return
    }
    const leastMs = msOf(retryDelay)
    this.#lost(topic, 'broken', performance.now() + Math.max(leastMs, this.#waitOf(topic)))
    if (topic.isSharded) this.#clusterMap.refresh()
    else if (this.#home === call) this.#home = null
  }

  #moved(call: SubscribeCall<Topic>, { channel, moved }: ChannelMoved): void {
    const topic = this.#topics.get(keyOf('sharded', channel))
    if (topic === undefined || topic.call !== call) return
    call.topics.delete(topic)
    this.#onEvent({ type: 'moved', name: topic.name, from: call.address })
    this.#elsewhere(topic, this.#clusterMap.redirect(moved), 'moved')
  }

  #elsewhere(topic: Topic, isNews: boolean, reason: GapReason): void {
    const isFirst = topic.failures === 0
    const wait = this.#waitOf(topic)
    if (!isNews) this.#clusterMap.refresh()
    this.#lost(topic, reason, isNews && isFirst ? 0 : performance.now() + wait)
  }

  #waitOf(topic: Topic): number {
    topic.failures += 1
    return fullJitter(topic.failures - 1, AGAIN_BASE_MS, AGAIN_CAP_MS, Math.random)
  }

  /** null: the answer is not the last about the name, or not of interest any more. */
  #answered(call: SubscribeCall<Topic>, kind: SubscriptionKind, name: Buffer): Topic | null {
    const key = keyOf(kindOf(kind), name)
    const isLast = call.answered(key)
    const topic = this.#topics.get(key)
    return isLast && topic?.call === call ? topic : null
  }

  #gap(topic: Topic, reason: GapReason, missed: number | null): void {
    const { kind, name, queuedGap } = topic
    // The application reads its data again after the earlier gap, which covers both.
    if (missed === null && queuedGap !== null) return
    const gap: Gap = { type: 'gap', kind, name, reason, missed }
    if (missed === null) topic.queuedGap = gap
    this.#inbox.push(topic, gap)
  }

  // Limits.

  #full(): void {
    if (this.#isFull || this.#isClosed) return
    if (!this.#plan.isWaiting) {
      this.#fail(new SlowSubscriberError(this.#plan.maxQueuedBytes))
      return
    }
    this.#isFull = true
    for (const call of this.#calls.values()) call.pause()
  }

  #drained(): void {
    this.#isFull = false
    for (const call of this.#calls.values()) call.resume()
    this.#assign()
  }
}

function kindOf(kind: SubscriptionKind): ChannelKind {
  if (kind === SubscriptionKind.SUBSCRIPTION_KIND_PATTERN) return 'pattern'
  return kind === SubscriptionKind.SUBSCRIPTION_KIND_SHARDED ? 'sharded' : 'channel'
}
