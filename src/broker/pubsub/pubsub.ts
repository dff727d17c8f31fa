// Publish and subscribe, on this node and between nodes.
//
// A message goes to the subscribers of this node at once, and to each peer with subscribers in the batch of the turn.
// So the messages of one publisher on a channel stay in order everywhere. Nothing is written to a log: a client that is
// not subscribed misses the message.
//
// Where the messages of a channel go is computed once and kept as its route, until a name gets its first subscriber or
// loses its last one on any node.

import type { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import type { Counter, Metrics } from '../../base/metrics.ts'
import type { Random } from '../../base/random.ts'
import type { NodeId, Slot } from '../../base/types.ts'
import { channelHash } from './channel-hash.ts'
import type { PeerWait } from './confirmations.ts'
import { MatchTime } from './match-time.ts'
import { type Peer, Peers } from './peers.ts'
import { Publication } from './publication.ts'
import { type PubSubBatchReader, readPubSubBatch, type SubscriptionUpdate } from './pubsub-batch.ts'
import type { PubSubChannel, Subscriber } from './subscriber.ts'
import { SubscriptionTable } from './subscription-table.ts'

export type PubSubPorts = {
  readonly self: NodeId
  readonly logger: Logger
  readonly metrics: Metrics
  /** There is something to send to a peer: a turn should end soon. */
  readonly schedule: () => void
  readonly clock: Pick<Clock, 'monotonic'>
  readonly random: Pick<Random, 'below'>
}

/** Where the messages of one channel go. */
type Route = {
  /** The version of all subscriptions that this route was computed for. */
  version: number
  channel: PubSubChannel | null
  patterns: readonly PubSubChannel[]
  peers: readonly Peer[]
  /** Messages published on this node since the route was made. */
  sequence: number
}

/** Most routes that are kept. Beyond it all are dropped, and sequences start again at 1. */
const ROUTES_MAX = 65_536
const ROUTE_NAMES_BYTES_MAX = 8 * 1024 * 1024
/** The count of changes starts at a random number below this, so that it differs after a restart. */
const FIRST_VERSION_MAX = 2 ** 40
const NO_PEERS: readonly Peer[] = []

export class PubSub implements PubSubBatchReader {
  readonly subscriptions: SubscriptionTable
  /** For PUBSUB CHANNELS, which must not take the time of subscribers. */
  readonly listingTime: MatchTime
  readonly #matchTime: MatchTime
  readonly #ports: PubSubPorts
  readonly #peers: Peers
  readonly #routes = new Map<string, Route>()
  #routeNamesBytes = 0
  /** Incremented with each change of the subscriptions of any node. */
  #version = 1
  readonly #publication = new Publication()
  /** The peer whose batch is being read. */
  #from: Peer | null = null
  readonly #published: Counter
  readonly #delivered: Counter
  readonly #received: Counter
  readonly #receivedBytes: Counter
  readonly #moved: Counter

  constructor(ports: PubSubPorts) {
    this.#ports = ports
    const { clock, metrics, random } = ports
    this.listingTime = new MatchTime(clock)
    this.#matchTime = new MatchTime(clock)
    this.subscriptions = new SubscriptionTable((kind, name, here) => {
      this.#version += 1
      this.#peers.changed(kind, name, here)
      ports.schedule()
    })
    this.#peers = new Peers(
      this.subscriptions,
      metrics,
      1 + random.below(FIRST_VERSION_MAX),
      clock.monotonic(),
    )
    this.#published = metrics.counter(
      'pubsub_published_total',
      'Messages that clients of this node published.',
    )
    this.#delivered = metrics.counter(
      'pubsub_delivered_total',
      'Messages delivered to subscribers of this node, once for each subscription.',
    )
    this.#received = metrics.counter(
      'pubsub_peer_received_messages_total',
      'Pub/sub messages received from peers.',
    )
    this.#receivedBytes = metrics.counter(
      'pubsub_peer_received_bytes_total',
      'Bytes of pub/sub messages and channel names received from peers.',
    )
    this.#moved = metrics.counter(
      'pubsub_moved_total',
      'Subscriptions to sharded channels that ended because another node became the leader.',
    )
    const { subscriptions } = this
    const { channels, patterns, shardChannels } = subscriptions
    const gauge = (name: string, help: string, read: () => number): void =>
      metrics.gauge({ name, help, read })
    gauge('pubsub_channels', 'Channels with subscribers on this node.', () => channels.size)
    gauge('pubsub_patterns', 'Patterns with subscribers on this node.', () => patterns.size)
    gauge(
      'pubsub_shard_channels',
      'Sharded channels with subscribers on this node.',
      () => shardChannels.size,
    )
    gauge(
      'pubsub_subscribers',
      'Clients of this node with subscriptions.',
      () => subscriptions.subscribers,
    )
  }

  /** Sends the message of a PUBLISH to every node. @returns how many subscriptions of this node got it */
  publish(argv: Argv): number {
    this.#published.add()
    const route = this.#route(argv.key(1))
    route.sequence += 1
    const publication = this.#begin(route.sequence)
    publication.fill(argv)
    if (route.peers.length > 0) {
      for (const peer of route.peers) this.#peers.publish(peer, publication)
      this.#ports.schedule()
    }
    return this.#deliver(route)
  }

  /**
   * Publishes on this node only, for keyspace events and those of Sentinel. Both are latin1 text.
   *
   * @param only the subscribers that may get it; absent: all
   * @param isSame it is the last message again, for other subscribers. A new number would look like a loss
   */
  publishHere(name: string, payload: string, only?: ReadonlySet<Subscriber>, isSame = false): void {
    const route = this.#route(name)
    if (route.channel === null && route.patterns.length === 0) return
    if (!isSame) route.sequence += 1
    const publication = this.#begin(route.sequence)
    publication.source = Buffer.from(name + payload, 'latin1')
    publication.channelTo = name.length
    publication.payloadFrom = name.length
    publication.payloadTo = publication.source.length
    this.#deliver(route, only)
  }

  /** The channel and the patterns of this node that get a message on `name`, or may get it. */
  channelsOf(name: string): PubSubChannel[] {
    const { channels, patterns } = this.subscriptions
    const channel = channels.get(name)
    const all = channel === undefined ? [] : [channel]
    return patterns.size === 0 ? all : patterns.matching(name, this.#matchTime, all).concat(all)
  }

  /** Closes the subscribers of `channels`, which miss a message. */
  cutOff(channels: Iterable<PubSubChannel>, reason: string): void {
    for (const { subscribers } of channels)
      for (const client of [...subscribers]) {
        this.#ports.logger.warn({ reason }, 'a subscriber misses a message, and is closed')
        this.subscriptions.leave(client)
        client.subscriber.close(reason)
      }
  }

  /** Delivers the message of an SPUBLISH, whose channel is led here. @returns how many subscriptions got it */
  publishSharded(argv: Argv): number {
    this.#published.add()
    const channel = this.subscriptions.shardChannels.get(argv.key(1))
    if (channel === undefined) return 0
    channel.sequence += 1
    const publication = this.#begin(channel.sequence)
    publication.fill(argv)
    const count = this.#deliverTo(channel, publication.as('smessage'))
    publication.clear()
    this.#delivered.add(count)
    return count
  }

  /** Begins a message of this node. */
  #begin(sequence: number): Publication {
    this.#publication.origin = this.#ports.self
    this.#publication.sequence = sequence
    return this.#publication
  }

  /** Leaders or slots changed: ends subscriptions to sharded channels that this node no longer leads. */
  moveShards(stays: (slot: Slot) => boolean): void {
    const moved = this.subscriptions.moveShards(stays)
    if (moved > 0) this.#moved.add(moved)
  }

  // ── other nodes ─────────────────────────────────────────────────────────────

  /** A link to the peer is up. It may be a new one, so what was sent on the old one may be lost in both directions. */
  up(id: NodeId): void {
    const peer = this.#peers.peer(id)
    peer.up = true
    peer.mustAsk = true
    peer.needsUpdate = true
    this.#ports.schedule()
  }

  /** The link broke, or the peer is `gone`. It sends its subscriptions when it comes back. */
  down(id: NodeId, gone: boolean): void {
    this.#peers.lost(this.#peers.peer(id), gone)
    if (gone) this.#version += 1
  }

  /** @returns null: the other nodes know all channels and patterns that have subscribers here */
  untilKnown(): PeerWait | null {
    return this.#peers.untilKnown(this.#ports.clock.monotonic())
  }

  receive(from: NodeId, bytes: Buffer): void {
    this.#from = this.#peers.peer(from)
    try {
      if (readPubSubBatch(bytes, this.#publication, this)) return
    } finally {
      this.#from = null
    }
    this.#ports.logger.error({ from, bytes: bytes.length }, 'a peer sent unreadable pub/sub bytes')
  }

  /** The end of a turn: sends each peer its batch. */
  collect(room: (to: NodeId) => number, send: (to: NodeId, bytes: Buffer) => void): void {
    this.#peers.collect(this.#ports.clock.monotonic(), room, send)
  }

  undelivered(id: NodeId): void {
    this.#peers.undelivered(id)
  }

  /** From a batch: a message that was published on another node. */
  publication(message: Publication): void {
    const { source, channelFrom, channelTo, payloadFrom, payloadTo } = message
    this.#received.add()
    this.#receivedBytes.add(channelTo - channelFrom + payloadTo - payloadFrom)
    message.origin = this.#from?.id ?? 0
    this.#deliver(this.#route(source.latin1Slice(channelFrom, channelTo)))
  }

  /** From a batch: the subscriptions of another node. */
  subscriptionUpdate(subscriptionUpdate: SubscriptionUpdate): void {
    if (this.#from === null) return
    if (!this.#peers.update(this.#from, subscriptionUpdate)) return
    this.#version += 1
    this.#ports.schedule()
  }

  /** From a batch: another node knows this version of the subscriptions here. */
  subscriptionsConfirmed(version: number): void {
    if (this.#from === null || this.#from.confirmed === version) return
    this.#from.confirmed = version
    this.#ports.schedule()
  }

  /** From a batch: another node asks for all subscriptions of this one. */
  subscriptionsRequested(): void {
    if (this.#from === null) return
    this.#from.needsUpdate = true
    this.#ports.schedule()
  }

  // ── routes ────────────────────────────────────────────────────────────────────

  #route(name: string): Route {
    let route = this.#routes.get(name)
    if (route === undefined) {
      this.#routeNamesBytes += name.length
      if (this.#routes.size >= ROUTES_MAX || this.#routeNamesBytes > ROUTE_NAMES_BYTES_MAX) {
        this.#routes.clear()
        this.#routeNamesBytes = name.length
      }
      route = { version: 0, channel: null, patterns: [], peers: NO_PEERS, sequence: 0 }
      this.#routes.set(name, route)
    }
    if (route.version !== this.#version) this.#compute(name, route)
    return route
  }

  #compute(name: string, route: Route): void {
    route.version = this.#version
    route.channel = this.subscriptions.channels.get(name) ?? null
    const unknown: PubSubChannel[] = []
    route.patterns = this.subscriptions.patterns.matching(name, this.#matchTime, unknown)
    this.cutOff(unknown, 'its pattern takes too long to match')
    let peers: Peer[] | null = null
    let hash = -1
    for (const peer of this.#peers.all()) {
      if (peer.channels.size === 0 && peer.patterns.size === 0) continue
      if (hash < 0) hash = channelHash(name)
      if (!peer.wants(name, hash, this.#matchTime)) continue
      peers ??= []
      peers.push(peer)
    }
    route.peers = peers ?? NO_PEERS
  }

  /** Delivers `#publication` to the subscribers of this node. */
  #deliver(route: Route, only?: ReadonlySet<Subscriber>): number {
    const publication = this.#publication
    let count = 0
    if (route.channel !== null)
      count += this.#deliverTo(route.channel, publication.as('message'), only)
    for (const pattern of route.patterns)
      count += this.#deliverTo(pattern, publication.as('pmessage', pattern.bytes), only)
    publication.clear()
    this.#delivered.add(count)
    return count
  }

  #deliverTo(
    { subscribers }: PubSubChannel,
    publication: Publication,
    only?: ReadonlySet<Subscriber>,
  ): number {
    const count = subscribers.size
    publication.receivers = count
    for (const { subscriber } of subscribers)
      if (only === undefined || only.has(subscriber)) subscriber.deliver(publication)
    return count
  }
}
