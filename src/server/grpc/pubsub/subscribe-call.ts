// One PubSubService.Subscribe: the subscriptions of one client on this node.
//
// Subscriptions are commands of a session at the broker, so they are listed and end like those of RESP clients.
// Messages are queued as shared bytes while they are being published, and sent at the end of the turn. When the queue
// exceeds the output limit of the class pubsub, the stream ends, so that a client that does not read holds nothing up.

import { status as codes } from '@grpc/grpc-js'
import type { NodeId, Slot } from '../../../base/types.ts'
import type { PeerWait } from '../../../broker/pubsub/confirmations.ts'
import type { Publication } from '../../../broker/pubsub/publication.ts'
import type { Moved } from '../../../broker/pubsub/subscriber.ts'
import { OutputGauge } from '../../../broker/sessions/output-limits.ts'
import type { SessionClient } from '../../../broker/sessions/session-client.ts'
import {
  type SubscribeEvent,
  type SubscribeRequest,
  SubscribeResponse,
  SubscriptionKind,
} from '../../../gen/slotcast/v1/pubsub.ts'
import type { SlotMoved } from '../../../gen/slotcast/v1/topology.ts'
import { internalError, type Reply } from '../../../machine/replies/reply.ts'
import type { ServerCall } from '../call.ts'
import type { ClientStream, StreamTools } from '../client-stream.ts'
import { failureOf } from '../failure.ts'
import { heartbeatOf } from '../heartbeat.ts'
import * as read from '../mapping/reading.ts'
import { slotMoved } from '../topology.ts'
import { encodePublication } from './publications.ts'
import { type SubscribeCommand, subscribeCommandsOf, writeSubscribeCommand } from './request.ts'
import { SubscriberQueue } from './subscriber-queue.ts'

/** Largest queue if CONFIG sets no limit. */
const WAITING_BYTES_MAX = 256 * 1024 * 1024
/** How long sending a frame may take: as long as a write in RESP. */
const WRITE_STALL_MS = 60_000

export class SubscribeCall implements SessionClient, ClientStream {
  readonly #channel: ServerCall<SubscribeRequest, Buffer>
  readonly #tools: StreamTools
  readonly #session: unknown
  readonly #queue: SubscriberQueue
  readonly #gauge = new OutputGauge()
  #heartbeat: NodeJS.Timeout | null = null
  #opened = false
  /** Frames were sent since the last beat. */
  #sent = false
  /** When a heartbeat first found the current frame still being sent; 0: none is. */
  #stalledSince = 0
  /** Commands that the broker has not taken yet, in order, from `#nextCommand` on. */
  #commands: SubscribeCommand[] = []
  #nextCommand = 0
  readonly #replies = new Map<number, SubscribeCommand>()
  #tag = 0
  #held = false
  /** Subscriptions: to channels and patterns, and to sharded channels. */
  #names = 0
  #shardedNames = 0
  #peerWait: PeerWait | null = null
  #isGathered = false
  /** The client has sent its last frame. */
  #halfClosed = false
  /** The last frame is queued. The call ends when it is sent. */
  #leaving = false
  /** Queued bytes that are not shared with other clients. */
  #unread = 0
  #ended = false

  constructor(
    channel: ServerCall<SubscribeRequest, Buffer>,
    tools: StreamTools,
    localAddress: string,
  ) {
    this.#channel = channel
    this.#tools = tools
    this.#queue = new SubscriberQueue(channel, () => this.flush())
    const { address, listener, account, certificateUser } = channel
    const client = { address, listener, localAddress, account, certificateUser }
    this.#session = tools.broker.connect(this, { server: 'grpc', ordered: false, ...client })
    channel.on('data', frame => this.#receive(frame))
    channel.on('end', () => {
      this.#halfClosed = true
      this.#gather()
      this.flush()
    })
    channel.on('close', () => this.#leave())
  }

  /** Ends all subscriptions, and the call once the queue is sent. */
  finish(reason: string): void {
    if (this.#leaving || this.#ended) return
    this.#leaving = true
    this.#tools.broker.disconnect(this.#session)
    this.#push({ events: [], opened: undefined, goAway: { reason } })
    this.flush()
  }

  /** Ends the call with a status. The queue is dropped. */
  fail(code: codes, details: string): void {
    if (this.#ended) return
    this.#leave()
    this.#channel.end({ code, details })
  }

  // What the client sends.

  #receive(frame: SubscribeRequest): void {
    if (this.#ended || this.#leaving) return
    const fault = this.#open(frame)
    const commands = fault ?? subscribeCommandsOf(frame.changes)
    if (typeof commands === 'string') {
      this.fail(codes.INVALID_ARGUMENT, commands)
      return
    }
    for (const command of commands) this.#commands.push(command)
    this.#operate()
    // Immediate answers need not wait for the end of the turn.
    this.flush()
  }

  #open({ open }: SubscribeRequest): string | null {
    if (open === undefined) return this.#opened ? null : 'the first frame has no open'
    if (this.#opened) return 'a frame that is not the first has open'
    const heartbeatMs = heartbeatOf(open.heartbeat)
    if (typeof heartbeatMs === 'string') return heartbeatMs
    this.#opened = true
    this.#heartbeat = setInterval(() => this.#beat(), heartbeatMs / 2)
    this.#heartbeat.unref()
    const heartbeat = read.durationOf(BigInt(heartbeatMs))
    const opened = { nodeId: this.#tools.nodeName, heartbeat }
    this.#push({ events: [], opened, goAway: undefined })
    return null
  }

  /** Hands commands to the broker until it takes no more. */
  #operate(): void {
    const { broker, args } = this.#tools
    while (!this.#held && !this.#ended && !this.#leaving) {
      const command = this.#commands[this.#nextCommand]
      if (command === undefined) {
        this.#commands = []
        this.#nextCommand = 0
        break
      }
      this.#nextCommand += 1
      this.#tag += 1
      this.#replies.set(this.#tag, command)
      const fault = writeSubscribeCommand(args, command)
      if (fault !== null) this.answer(this.#tag, { kind: 'error', text: `ERR ${fault}` })
      else if (!broker.execute(this.#session, args.argv, this.#tag, null)) this.#held = true
    }
    if (this.#ended) return
    // The client is held back until its commands are done.
    if (this.#held) this.#channel.pause()
    else this.#channel.resume()
  }

  // Calls from the broker.

  answer(tag: number, reply: Reply): void {
    const command = this.#replies.get(tag)
    this.#replies.delete(tag)
    if (command === undefined || this.#leaving || this.#ended) return
    const { kind, begins, name } = command
    if (reply.kind === 'error') {
      this.#sendEvent({
        $case: 'refused',
        value: { kind, name, reason: failureOf(this.#tools.broker, this.#channel.listener, reply) },
      })
      return
    }
    const count = reply.kind === 'pushes' ? reply.pushes[0]?.[2] : undefined
    const subscriptions = read.count(count ?? { kind: 'integer', value: 0 })
    if (kind === SubscriptionKind.SUBSCRIPTION_KIND_SHARDED)
      this.#shardedNames = Number(subscriptions)
    else this.#names = Number(subscriptions)
    if (begins && kind !== SubscriptionKind.SUBSCRIPTION_KIND_SHARDED) this.#awaitPeers()
    this.#sendEvent({ $case: begins ? 'started' : 'ended', value: { kind, name, subscriptions } })
  }

  /** Holds the next frames back until the other nodes forward their messages for the subscriptions here. */
  #awaitPeers(): void {
    const wait = this.#tools.broker.untilSubscriptionsKnown()
    if (wait === null || wait === this.#peerWait) return
    this.#peerWait = wait
    this.#queue.hold()
    wait.waiters.push(() => {
      this.#queue.release()
      this.#gather()
    })
  }

  broken(): void {
    this.fail(codes.INTERNAL, internalError.text)
  }

  resume(): void {
    this.#held = false
    this.#operate()
    this.#gather()
  }

  close(reason: string): void {
    this.finish(reason)
  }

  deliver(publication: Publication): void {
    if (this.#leaving || this.#ended) return
    if (publication.grpc.length === 0)
      publication.grpc = encodePublication(publication, this.#nameOf(publication.origin))
    this.#queue.push(publication.grpc)
    // All subscribers share the encoded bytes.
    this.#countUnread(Math.ceil(publication.grpc.length / publication.receivers))
    this.#gather()
    this.#checkLimit()
  }

  moved({ channel, slot, left }: Moved): void {
    if (this.#leaving || this.#ended) return
    this.#shardedNames = left
    const name = Buffer.from(channel, 'latin1')
    this.#sendEvent({ $case: 'moved', value: { channel: name, moved: this.#placeOf(slot) } })
  }

  cut(reason: string): void {
    this.#cut(reason)
  }

  /** Reports how much the client has not read. */
  #countUnread(more: number): void {
    const bytes = Math.min(this.#unread + more, this.#queue.bytes)
    if (bytes === this.#unread) return
    this.#unread = bytes
    this.#tools.broker.setUnreadBytes(this.#session, bytes)
  }

  buffers(): { readonly input: number; readonly output: number } {
    return { input: 0, output: this.#queue.bytes }
  }

  #nameOf(node: NodeId): string {
    return this.#tools.broker.map().nodes.get(node)?.name ?? ''
  }

  /**
   * Where `slot` is now. If this node is named as the leader, none is known: it does not serve the slot any more, or
   * not yet.
   */
  #placeOf(slot: Slot): SlotMoved | undefined {
    const { broker, nodeName } = this.#tools
    const map = broker.map()
    for (const shard of map.shards.values()) {
      if (!shard.ranges.some(({ first, last }) => first <= slot && slot <= last)) continue
      const known = broker.leaderOf(shard.id)
      const leader = this.#nameOf(known) === nodeName ? 0 : known
      return slotMoved(broker, this.#channel.listener, {
        kind: 'MOVED',
        slot,
        epoch: map.epoch,
        shard: shard.id,
        leader,
      })
    }
    return undefined
  }

  // Frames to the client.

  #sendEvent(event: SubscribeEvent['event']): void {
    this.#push({ events: [{ event }], opened: undefined, goAway: undefined })
    this.#checkLimit()
  }

  #push(frame: SubscribeResponse): void {
    const bytes = SubscribeResponse.encode(frame).finish()
    this.#queue.push(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
    this.#gather()
  }

  #gather(): void {
    if (this.#isGathered || this.#ended) return
    this.#isGathered = true
    this.#tools.gathered(this)
  }

  /** Sends the queue as far as the client takes it. */
  flush(): void {
    this.#isGathered = false
    if (this.#ended) return
    if (this.#queue.flush()) this.#sent = true
    this.#countUnread(0)
    this.#endIfDone()
  }

  #beat(): void {
    if (!this.#checkLimit()) return
    const now = this.#tools.now()
    if (!this.#queue.isWriting) this.#stalledSince = 0
    else if (this.#sent || this.#stalledSince === 0) this.#stalledSince = now
    else if (now - this.#stalledSince > WRITE_STALL_MS) {
      this.#cut('a frame was under way for too long')
      return
    }
    if (!this.#sent) this.#queue.sendHeartbeat()
    this.#sent = false
  }

  /** Whether the queue is within its limits. If not, the client is cut off. */
  #checkLimit(): boolean {
    const { bytes } = this.#queue
    const reason =
      bytes > WAITING_BYTES_MAX
        ? `more than any client may have (${WAITING_BYTES_MAX})`
        : this.#gauge.excess(
            this.#tools.broker.settings.outputLimits.pubsub,
            bytes,
            this.#tools.now,
          )
    if (reason === null) return true
    this.#cut(`messages piled up: ${bytes} bytes wait, ${reason}`)
    return false
  }

  #cut(reason: string): void {
    if (this.#ended) return
    this.#tools.slow(this.#channel.address, reason)
    this.fail(codes.RESOURCE_EXHAUSTED, `the client does not read: ${reason}`)
  }

  #endIfDone(): void {
    const isOwed = this.#replies.size > 0 || this.#commands.length > 0
    const isDeaf = this.#names + this.#shardedNames === 0
    if (this.#halfClosed && isDeaf && !isOwed) this.#leaving = true
    if (!this.#leaving || !this.#queue.isEmpty) return
    this.#leave()
    this.#channel.end()
  }

  #leave(): void {
    if (this.#ended) return
    this.#ended = true
    if (this.#heartbeat !== null) clearInterval(this.#heartbeat)
    this.#queue.clear()
    this.#tools.broker.disconnect(this.#session)
  }
}
