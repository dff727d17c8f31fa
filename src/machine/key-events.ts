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
