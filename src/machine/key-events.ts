// Keyspace events (notify-keyspace-events).
//
// Each event has a class, which is a bit, and a name, both as in Redis. Commands report what they did
// through `Keyspace.notify`. The listener is set from outside and is not part of the state.

import type { Database } from '../base/database.ts'

/** Event classes. Each is a letter of the setting. */
export const EVENT = {
  GENERIC: 1 << 2,
  STRING: 1 << 3,
  LIST: 1 << 4,
  SET: 1 << 5,
  HASH: 1 << 6,
  ZSET: 1 << 7,
  EXPIRED: 1 << 8,
  STREAM: 1 << 10,
  /** A read found no such key. */
  MISS: 1 << 11,
  /** A key was created. */
  NEW: 1 << 14,
} as const

export interface KeyListener {
  /** The classes that it listens to, as a bit set. */
  readonly classes: number
  /** @param key one character per byte (latin1) */
  heard(event: string, key: string, database: Database): void
}

/** No subscriber's buffer would hold more events than this. */
const HELD_MAX = 1_000_000

/** The events of a script, until it is certain that its writes stay. */
export class HeldEvents implements Pick<KeyListener, 'heard'> {
  readonly #events: Parameters<KeyListener['heard']>[] = []

  heard(event: string, key: string, database: Database): void {
    if (this.#events.length <= HELD_MAX) this.#events.push([event, key, database])
  }

  release(listener: KeyListener | null): void {
    for (const event of this.#events) listener?.heard(...event)
  }
}
