// Keyspace notifications: events of keys, published on channels of this node.
//
// Each node publishes the events of the shards that it leads, to its own subscribers only, as Redis Cluster does.
// Without slots a follower publishes them too, as a Redis replica does.
// Events are collected while a turn applies entries and published at its end. So a client that changes a key it listens
// to gets the event after its reply. If the setting is off, none of this code runs.

import type { Database } from '../base/database.ts'
import { EVENT, type KeyListener } from '../machine/key-events.ts'
import type { Shard } from './ports.ts'
import type { PubSub } from './pubsub/pubsub.ts'
import type { RuntimeSettings } from './runtime-settings.ts'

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

/** The most events of one turn. A script can cause many millions, which no subscriber's buffer would hold. */
const GATHERED_MAX = 1_000_000

export class KeyspaceEvents {
  readonly #pubsub: PubSub
  readonly #settings: RuntimeSettings
  readonly #shards = new Set<Shard>()
  readonly #atFollowers: boolean
  flags = 0
  #gathered: { readonly event: string; readonly key: string; readonly database: Database }[] = []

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
    if (this.flags !== 0) shard.machine.keyspace.shared.listener = this.#listenerOf(shard)
  }

  detach(shard: Shard): void {
    this.#shards.delete(shard)
  }

  /** Collects the events of one shard. */
  #listenerOf(shard: Shard): KeyListener {
    const { channels, patterns } = this.#pubsub.subscriptions
    return {
      classes: this.flags,
      heard: (event, key, database) => {
        const isWanted =
          (channels.size > 0 || patterns.size > 0) && this.#gathered.length < GATHERED_MAX
        if (isWanted && (this.#atFollowers || shard.replica.isLeader))
          this.#gathered.push({ event, key, database })
      },
    }
  }

  /** Publishes the collected events. */
  flush(): void {
    if (this.#gathered.length === 0) return
    const gathered = this.#gathered
    this.#gathered = []
    for (const { event, key, database } of gathered) {
      if ((this.flags & KEYSPACE) !== 0)
        this.#pubsub.publishHere(`__keyspace@${database}__:${key}`, event)
      if ((this.flags & KEYEVENT) !== 0)
        this.#pubsub.publishHere(`__keyevent@${database}__:${event}`, key)
    }
  }

  #changed(): void {
    const { keyEvents } = this.#settings
    if (keyEvents === this.flags) return
    this.flags = keyEvents
    for (const shard of this.#shards)
      shard.machine.keyspace.shared.listener = keyEvents === 0 ? null : this.#listenerOf(shard)
  }
}
