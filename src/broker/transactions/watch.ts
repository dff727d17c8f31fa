// The keys that a session watches, with what WATCH found.

import { limits } from '../../base/limits.ts'
import { WATCH_FIXED_BYTES, type Watched } from '../../base/transaction.ts'
import type { ShardId } from '../../base/types.ts'
import { joinSlots, NO_KEYS } from '../../topology/route.ts'

export class Watch {
  readonly #known = new Map<string, Watched>()
  /** WATCH commands that were sent to a replica. */
  #asked = 0
  /** WATCH commands that ran. A replica may lose some, and then EXEC must fail. */
  #noted = 0
  #bytes = 0
  /** The shards that were asked. */
  readonly #shards = new Set<ShardId>()
  /** The slot of all keys, or NO_KEYS, or CROSS_SLOT. */
  slot: number = NO_KEYS

  get count(): number {
    return this.#known.size
  }

  /** Memory for the keys and for what is known of them, roughly. */
  get bytes(): number {
    return this.#bytes
  }

  get all(): readonly Watched[] {
    return [...this.#known.values()]
  }

  /** Whether every WATCH ran. */
  get isSure(): boolean {
    return this.#asked === this.#noted
  }

  /** Whether every WATCH asked `shard`. What it found are indexes of a log, which mean nothing in another one. */
  isOf(shard: ShardId): boolean {
    return this.#shards.size === 1 && this.#shards.has(shard)
  }

  /** A WATCH of keys in `slot` is sent to `shard`. `note` follows, unless the replica loses the command. */
  expect(slot: number, shard: ShardId): void {
    this.#shards.add(shard)
    this.#asked += 1
    this.slot = joinSlots(this.slot, slot)
  }

  /**
   * Adds what one WATCH found. If a key is watched already, the older state counts.
   *
   * @returns false: there are too many keys, and none of these is watched
   */
  note(watched: Iterable<Watched>): boolean {
    this.#noted += 1
    const added: Watched[] = []
    for (const one of watched) {
      if (!this.#known.has(one.key)) added.push(one)
      if (this.#known.size + added.length > limits.watchedKeysMax) return false
    }
    const bytes = added.reduce((sum, { key }) => sum + WATCH_FIXED_BYTES + key.length, this.#bytes)
    if (bytes > limits.watchedBytesMax) return false
    for (const one of added) this.#known.set(one.key, one)
    this.#bytes = bytes
    return true
  }
}
