// The subscriptions of other nodes, and the batches that are sent to them.
//
// Each node tells its peers every channel (by hash) and every pattern that has subscribers on it: all of them when a
// link comes up, then the changes. Changes are counted, and the count is sent every second. Links may lose batches, so
// a peer that missed a change asks for everything again. A message is sent once to each node that has subscribers for
// it, in the batch of the turn. If a peer reads nothing, its batch fills up, and further messages for it are dropped
// and counted. Nothing waits for it.

import { getOrMake } from '../../base/get-or-make.ts'
import type { Counter, Metrics } from '../../base/metrics.ts'
import type { Ms, NodeId } from '../../base/types.ts'
import { channelHash } from './channel-hash.ts'
import { Confirmations, type PeerWait } from './confirmations.ts'
import type { MatchTime } from './match-time.ts'
import { PatternIndex } from './pattern-index.ts'
import type { Publication } from './publication.ts'
import { PubSubBatch, type SubscriptionUpdate } from './pubsub-batch.ts'
import type { SharedKind, SubscriptionTable } from './subscription-table.ts'

/** Most bytes of messages that one turn gathers for one peer. */
export const PUBSUB_BATCH_BYTES_MAX = 8 * 1024 * 1024

/** How often the count of changes is sent to peers while nothing changes. */
const SEND_VERSION_EVERY_MS: Ms = 1_000

/** What pub/sub knows of a peer. */
export class Peer {
  readonly id: NodeId
  readonly pubSubBatch = new PubSubBatch()
  /** Hashes of the channels that have subscribers there. */
  readonly channels = new Set<number>()
  readonly patterns = new PatternIndex<true>()
  up = false
  /** The peer may not know the subscriptions of this node, so all of them must be sent. */
  needsUpdate = false
  /** A change of the peer's subscriptions was missed, so all of them must be requested. */
  mustAsk = false
  /** Version of the peer's subscriptions that was received last; -1 if none. */
  known = -1
  /** The peer has to be told `known`, since its new subscribers wait for that. */
  mustConfirm = false
  /** What the peer has told of this node's version (confirmations.ts). */
  confirmed: number | null = null

  constructor(id: NodeId) {
    this.id = id
  }

  wants(name: string, hash: number, time: MatchTime): boolean {
    return this.channels.has(hash) || this.patterns.mayMatch(name, time)
  }
}

export class Peers {
  readonly #subscriptions: SubscriptionTable
  readonly #peers = new Map<NodeId, Peer>()
  readonly #confirmations = new Confirmations(this.#peers)
  /** How many channels of this node have a hash: two may share one. */
  readonly #hashes = new Map<number, number>()
  /** What changed since the last turn, and whether it has subscribers now. */
  readonly #changedChannels = new Map<number, boolean>()
  readonly #changedPatterns = new Map<string, boolean>()
  /** Counts the changes of the subscriptions here. */
  #version: number
  /** When the version was last sent to all peers. */
  #versionSentAt: Ms
  readonly #sentMessages: Counter
  readonly #sentBytes: Counter
  readonly #subscriptionUpdateBytes: Counter
  readonly #dropped: Counter

  /** @param version where counting starts: a random number, so that peers notice a restart of this node */
  constructor(subscriptions: SubscriptionTable, metrics: Metrics, version: number, now: Ms) {
    this.#subscriptions = subscriptions
    this.#version = version
    this.#versionSentAt = now
    this.#sentMessages = metrics.counter(
      'pubsub_peer_sent_messages_total',
      'Pub/sub messages sent to peers that have subscribers.',
    )
    this.#sentBytes = metrics.counter(
      'pubsub_peer_sent_bytes_total',
      'Bytes of pub/sub messages sent to peers.',
    )
    this.#subscriptionUpdateBytes = metrics.counter(
      'pubsub_peer_interest_bytes_total',
      'Bytes of subscription updates sent to peers.',
    )
    this.#dropped = metrics.counter(
      'pubsub_peer_dropped_messages_total',
      'Pub/sub messages that were not sent to a peer because its link was down or slow.',
    )
  }

  all(): IterableIterator<Peer> {
    return this.#peers.values()
  }

  peer(id: NodeId): Peer {
    return getOrMake(this.#peers, id, () => new Peer(id))
  }

  /** The link to `peer` broke. If the peer is `gone`, it has no subscriptions until it sends some. */
  lost(peer: Peer, gone: boolean): void {
    peer.up = false
    peer.confirmed = null
    this.#drop(peer)
    if (!gone) return
    peer.channels.clear()
    peer.patterns.clear()
    peer.known = -1
  }

  #drop({ pubSubBatch }: Peer): void {
    this.#dropped.add(pubSubBatch.publications)
    pubSubBatch.clear()
  }

  /** A name got its first subscriber here, or lost its last one. */
  changed(kind: SharedKind, name: string, here: boolean): void {
    if (kind === 'patterns') {
      this.#changedPatterns.set(name, here)
      return
    }
    const hash = channelHash(name)
    const before = this.#hashes.get(hash) ?? 0
    const now = here ? before + 1 : before - 1
    if (now === 0) this.#hashes.delete(hash)
    else this.#hashes.set(hash, now)
    if ((before === 0) !== (now === 0)) this.#changedChannels.set(hash, now > 0)
  }

  /** Takes over what a peer sent about its subscriptions. @returns whether anything changed */
  update(peer: Peer, subscriptionUpdate: SubscriptionUpdate): boolean {
    const { anew, channels, leftChannels, patterns, leftPatterns, version, base } =
      subscriptionUpdate
    if (anew) {
      peer.channels.clear()
      peer.patterns.clear()
    } else if (base !== peer.known) {
      peer.mustAsk = true
      return false
    } else if (base === version) return false
    peer.known = version
    peer.mustConfirm = true
    for (const hash of channels) peer.channels.add(hash)
    for (const hash of leftChannels) peer.channels.delete(hash)
    for (const pattern of patterns) peer.patterns.set(pattern, true)
    for (const pattern of leftPatterns) peer.patterns.delete(pattern)
    return true
  }

  /** @returns null: the peers know all that has subscribers here */
  untilKnown(now: Ms): PeerWait | null {
    return this.#confirmations.waitFor(this.#version + Number(this.#hasChanged), now)
  }

  get #hasChanged(): boolean {
    return this.#changedChannels.size > 0 || this.#changedPatterns.size > 0
  }

  /** Adds a message to the batch of `peer`, unless that is full. */
  publish(peer: Peer, message: Publication): void {
    const { pubSubBatch } = peer
    // An empty batch takes a message of any size.
    const isFull =
      pubSubBatch.length > 0 &&
      pubSubBatch.length + message.payloadTo - message.payloadFrom > PUBSUB_BATCH_BYTES_MAX
    if (!peer.up || isFull) this.#dropped.add()
    else pubSubBatch.publish(message)
  }

  /**
   * The end of a turn: sends the batches.
   *
   * @param room bytes that the link to a peer has left for pub/sub
   */
  collect(now: Ms, room: (to: NodeId) => number, send: (to: NodeId, bytes: Buffer) => void): void {
    this.#confirmations.settle(now)
    const change = this.#takeChange(now)
    for (const peer of this.#peers.values()) {
      if (!peer.up) continue
      const { pubSubBatch, needsUpdate, mustAsk } = peer
      const confirms = peer.mustConfirm || change !== null
      if (pubSubBatch.length === 0 && !confirms && !needsUpdate && !mustAsk) continue
      const left = room(peer.id)
      // The link is idle, so it has copied what was sent before.
      if (left === Number.POSITIVE_INFINITY) pubSubBatch.reclaim()
      if (pubSubBatch.length > left || left === 0) {
        this.#drop(peer)
        if (change !== null) peer.needsUpdate = true
        continue
      }
      this.#sentMessages.add(pubSubBatch.publications)
      this.#sentBytes.add(pubSubBatch.length)
      const before = pubSubBatch.length
      if (mustAsk) pubSubBatch.requestSubscriptions()
      if (needsUpdate) pubSubBatch.subscriptionUpdate(this.#everything())
      else if (change !== null) pubSubBatch.subscriptionUpdate(change)
      if (confirms && peer.known > 0) pubSubBatch.confirm(peer.known)
      peer.mustConfirm = false
      peer.mustAsk = false
      peer.needsUpdate = false
      this.#subscriptionUpdateBytes.add(pubSubBatch.length - before)
      send(peer.id, pubSubBatch.take())
    }
  }

  /** A batch was not sent. Its subscription updates are sent again, its messages are not. */
  undelivered(id: NodeId): void {
    const peer = this.peer(id)
    peer.needsUpdate = true
    peer.mustAsk = true
  }

  /** What changed since the last turn; only the version when it is due; or null. */
  #takeChange(now: Ms): SubscriptionUpdate | null {
    const base = this.#version
    if (this.#hasChanged) this.#version += 1
    else if (now - this.#versionSentAt < SEND_VERSION_EVERY_MS) return null
    this.#versionSentAt = now
    const change = {
      anew: false,
      channels: namesOf(this.#changedChannels, true),
      leftChannels: namesOf(this.#changedChannels, false),
      patterns: namesOf(this.#changedPatterns, true),
      leftPatterns: namesOf(this.#changedPatterns, false),
      version: this.#version,
      base,
    }
    this.#changedChannels.clear()
    this.#changedPatterns.clear()
    return change
  }

  #everything(): SubscriptionUpdate {
    return {
      anew: true,
      channels: [...this.#hashes.keys()],
      leftChannels: [],
      patterns: [...this.#subscriptions.patterns.patterns()],
      leftPatterns: [],
      version: this.#version,
      base: 0,
    }
  }
}

function namesOf<T>(changes: ReadonlyMap<T, boolean>, here: boolean): T[] {
  const names: T[] = []
  for (const [name, isHere] of changes) if (isHere === here) names.push(name)
  return names
}
