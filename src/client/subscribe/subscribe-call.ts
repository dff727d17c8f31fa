// One PubSubService.Subscribe to one node. It sends subscriptions, gathered for a turn, and receives messages.

import type { ServiceError } from '@grpc/grpc-js'
import {
  type SubscribeRequest,
  type SubscribeResponse,
  type SubscriptionChange,
  SubscriptionKind,
} from '../../gen/slotcast/v1/pubsub.ts'
import { PubSubServiceService } from '../../gen/slotcast/v1/pubsub_service.ts'
import { durationOf } from '../consume/duration.ts'
import type { Credentials } from '../credentials.ts'
import { coalesced } from '../session/end-of-turn.ts'
import { HeartbeatCall } from '../session/heartbeat-call.ts'
import type { ChannelKind } from './message.ts'

/** About the most bytes of names in one frame. Nodes accept messages of some MiB. */
const FRAME_BYTES_MAX = 512 * 1024

const KINDS = {
  channel: SubscriptionKind.SUBSCRIPTION_KIND_CHANNEL,
  pattern: SubscriptionKind.SUBSCRIPTION_KIND_PATTERN,
  sharded: SubscriptionKind.SUBSCRIPTION_KIND_SHARDED,
} as const

/** What a node is asked to listen to. */
export type SubscribedName = {
  readonly kind: ChannelKind
  readonly bytes: Buffer
  /** Made of kind and bytes. */
  readonly key: string
}

export interface SubscribeCallHost<T extends SubscribedName> {
  received(call: SubscribeCall<T>, frame: SubscribeResponse): void
  /** Called once. */
  broke(call: SubscribeCall<T>, reason: Error): void
}

export class SubscribeCall<T extends SubscribedName> {
  readonly address: string
  /** Topics that are subscribed to on this call, or requested. */
  readonly topics = new Set<T>()
  /** The first frame of the node has arrived. */
  isOpen = false
  readonly #call: HeartbeatCall<SubscribeRequest, SubscribeResponse>
  /** The number of missing answers for each name. Only the last one counts. */
  readonly #replies = new Map<string, number>()
  #changes: SubscriptionChange[] = []
  #bytes = 0
  readonly #schedule = coalesced(() => this.#flush())

  constructor(
    address: string,
    host: SubscribeCallHost<T>,
    heartbeatMs: number,
    secrets: Credentials,
  ) {
    this.address = address
    this.#call = new HeartbeatCall(address, secrets, PubSubServiceService.subscribe, heartbeatMs, {
      received: frame => {
        this.isOpen = true
        host.received(this, frame)
      },
      broke: reason => host.broke(this, reason),
    })
    this.#call.write({ open: { heartbeat: durationOf(heartbeatMs) }, changes: [] })
  }

  get isOver(): boolean {
    return this.#call.isOver
  }

  subscribe(topic: T): void {
    this.topics.add(topic)
    this.#changeOf(topic, true).subscribe.push(topic.bytes)
  }

  unsubscribe(topic: T): void {
    if (!this.topics.delete(topic) || this.isOver) return
    this.#changeOf(topic, false).unsubscribe.push(topic.bytes)
  }

  /** An answer about a name has arrived. @returns whether it is the last one */
  answered(key: string): boolean {
    const replies = (this.#replies.get(key) ?? 1) - 1
    if (replies > 0) this.#replies.set(key, replies)
    else this.#replies.delete(key)
    return replies <= 0
  }

  /** Stops reading, so that HTTP/2 holds the node back. */
  pause(): void {
    this.#call.pause()
  }

  resume(): void {
    this.#call.resume()
  }

  close(): void {
    this.#call.close()
  }

  #changeOf(topic: T, begins: boolean): SubscriptionChange {
    this.#replies.set(topic.key, (this.#replies.get(topic.key) ?? 0) + 1)
    this.#bytes += topic.bytes.length
    if (this.#bytes > FRAME_BYTES_MAX) this.#flush()
    this.#schedule()
    const kind = KINDS[topic.kind]
    const last = this.#changes.at(-1)
    // The node does all subscriptions of a change before it ends any.
    const fits = last?.kind === kind && (begins ? last.unsubscribe : last.subscribe).length === 0
    if (last !== undefined && fits) return last
    const change = { kind, subscribe: [], unsubscribe: [] }
    this.#changes.push(change)
    return change
  }

  #flush(): void {
    if (this.isOver || this.#changes.length === 0) return
    this.#call.write({ open: undefined, changes: this.#changes })
    this.#changes = []
    this.#bytes = 0
  }
}

/** The gRPC status with which a call broke, or null. */
export function statusOf(reason: Error): number | null {
  return (reason as Partial<ServiceError>).code ?? null
}
