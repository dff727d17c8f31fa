// Keyspace notifications: events of keys, published on channels of this node.
//
// Each node publishes the events of the shards that it leads, to its own subscribers only, as Redis Cluster does.
// Without slots a follower publishes them too, as a Redis replica does.
// Events are collected while a turn applies entries and published at its end. So a client that changes a key it listens
// to gets the event after its reply. If the setting is off, none of this code runs.
//
// A turn keeps a bounded number of events. A subscriber of a later one gets those before, and is then closed.

import type { Database } from '../../base/database.ts'
import type { Index, ShardId } from '../../base/types.ts'
import {
  EVENT,
  EVENT_KEYS_BYTES_MAX,
  EVENTS_MAX,
  type KeyListener,
  UNASKED_EVENTS_MAX,
} from '../../machine/keys/key-events.ts'
import type { Shard } from '../ports.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import { bothOf } from './both-listeners.ts'
import type { PubSub } from './pubsub.ts'
import type { PubSubChannel } from './subscriber.ts'

const KEYSPACE = 1 << 0
const KEYEVENT = 1 << 1
const EVICTED = 1 << 9
const MODULE = 1 << 13

/** In Redis' order. Missing data types have no events. */
const CLASSES: readonly (readonly [string, number])[] = [
  ['g', EVENT.GENERIC],
  ['$', EVENT.STRING],
  ['l', EVENT.LIST],
  ['s', EVENT.SET],
  ['h', EVENT.HASH],
  ['z', EVENT.ZSET],
  ['x', EVENT.EXPIRED],
  ['e', EVICTED],
  ['t', EVENT.STREAM],
  ['d', MODULE],
]
const ALL = CLASSES.reduce((flags, [, bit]) => flags | bit, 0)
const WAYS: readonly (readonly [string, number])[] = [
  ['K', KEYSPACE],
  ['E', KEYEVENT],
  ['m', EVENT.MISS],
]
const BITS = new Map<string, number>([...CLASSES, ...WAYS, ['n', EVENT.NEW], ['A', ALL]])

/** Reads `notify-keyspace-events`. @returns its bits, or the error in Redis' words */
export function readKeyEvents(value: string): number | string {
  let flags = 0
  for (const letter of value) {
    const bit = BITS.get(letter)
    if (bit === undefined) return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."
    flags |= bit
  }
  return flags
}

/** The setting as Redis writes it, without `n` after `A`. */
export function showKeyEvents(flags: number): string {
  const named = (classes: typeof CLASSES) =>
    classes.map(([letter, bit]) => ((flags & bit) === 0 ? '' : letter)).join('')
  const all = (flags & ALL) === ALL
  const classes = all ? 'A' : named([...CLASSES, ['n', EVENT.NEW]])
  return classes + named(WAYS)
}

type KeyEvent = { readonly event: string; readonly key: string; readonly database: Database }

function keyspaceChannel({ database, key }: KeyEvent): string {
  return `__keyspace@${database}__:${key}`
}

function keyeventChannel({ database, event }: KeyEvent): string {
  return `__keyevent@${database}__:${event}`
}

export class KeyspaceEvents {
  readonly #pubsub: PubSub
  readonly #settings: RuntimeSettings
  readonly #shards = new Set<Shard>()
  /** The entry at which the last replica of a shard has stopped. A replay must not publish earlier ones again. */
  readonly #stoppedAt = new Map<ShardId, Index>()
  readonly #atFollowers: boolean
  #otherOf: ((shard: Shard) => KeyListener) | null = null
  flags = 0
  #gathered: KeyEvent[] = []
  #keysBytes = 0
  /** The channels and patterns of events that were not kept. */
  #missed = new Set<PubSubChannel>()

  constructor(pubsub: PubSub, settings: RuntimeSettings, atFollowers = false) {
    this.#atFollowers = atFollowers
    this.#pubsub = pubsub
    this.#settings = settings
    this.flags = settings.keyEvents
    settings.onChange(() => this.#changed())
  }

  /** This node has a replica of `shard` from now on. */
  attach(shard: Shard): void {
    this.#shards.add(shard)
    this.#listen(shard)
  }

  /** Gives the events of each shard to a second listener, whatever the setting is. @param otherOf null: ends that */
  share(otherOf: ((shard: Shard) => KeyListener) | null): void {
    this.#otherOf = otherOf
    for (const shard of this.#shards) this.#listen(shard)
  }

  #listen(shard: Shard): void {
    const own = this.flags === 0 ? null : this.#listenerOf(shard)
    const other = this.#otherOf?.(shard) ?? null
    shard.machine.keyspace.shared.listener = own && other ? bothOf(own, other) : (own ?? other)
  }

  detach(shard: Shard): void {
    const { shard: id, applied } = shard.replica
    this.#stoppedAt.set(id, Math.max(applied, this.#stoppedAt.get(id) ?? 0))
    this.#shards.delete(shard)
  }

  /** Collects the events of one shard. */
  #listenerOf(shard: Shard): KeyListener {
    const { channels, patterns } = this.#pubsub.subscriptions
    const from = this.#stoppedAt.size > 0 ? this.#stoppedAt.get(shard.replica.shard) : undefined
    const hasSubscribers = () =>
      (channels.size > 0 || patterns.size > 0) &&
      (this.#atFollowers || shard.replica.isLeader) &&
      (from === undefined || shard.replica.applied >= from)
    return {
      classes: this.flags,
      onEvent: (event, key, database) => {
        if (hasSubscribers()) this.#gather({ event, key, database })
      },
      isWanted: (event, key, database) =>
        hasSubscribers() && this.#channelsOf({ event, key, database }).length > 0,
      missed: (event, key, database) => {
        for (const channel of this.#channelsOf({ event, key, database })) this.#missed.add(channel)
      },
    }
  }

  #gather(event: KeyEvent): void {
    const { length } = this.#gathered
    const receivers = length < UNASKED_EVENTS_MAX ? null : this.#channelsOf(event)
    if (receivers?.length === 0) return
    if (receivers === null || (length < EVENTS_MAX && this.#keysBytes < EVENT_KEYS_BYTES_MAX)) {
      this.#gathered.push(event)
      this.#keysBytes += event.key.length
    } else for (const channel of receivers) this.#missed.add(channel)
  }

  #channelsOf(event: KeyEvent): PubSubChannel[] {
    const pubsub = this.#pubsub
    const ofKey = (this.flags & KEYSPACE) === 0 ? [] : pubsub.channelsOf(keyspaceChannel(event))
    if ((this.flags & KEYEVENT) === 0) return ofKey
    return ofKey.concat(pubsub.channelsOf(keyeventChannel(event)))
  }

  /** Publishes the collected events. */
  flush(): void {
    if (this.#gathered.length === 0 && this.#missed.size === 0) return
    const gathered = this.#gathered
    this.#gathered = []
    this.#keysBytes = 0
    for (const each of gathered) {
      if ((this.flags & KEYSPACE) !== 0) this.#pubsub.publishHere(keyspaceChannel(each), each.event)
      if ((this.flags & KEYEVENT) !== 0) this.#pubsub.publishHere(keyeventChannel(each), each.key)
    }
    if (this.#missed.size === 0) return
    const missed = this.#missed
    this.#missed = new Set()
    this.#pubsub.cutOff(missed, 'too many keyspace events at once')
  }

  #changed(): void {
    const { keyEvents } = this.#settings
    if (keyEvents === this.flags) return
    this.flags = keyEvents
    for (const shard of this.#shards) this.#listen(shard)
  }
}
