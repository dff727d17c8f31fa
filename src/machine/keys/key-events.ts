// Keyspace events (notify-keyspace-events).
//
// Each event has a class, which is a bit, and a name, both as in Redis. Commands report what they did
// through `Keyspace.notify`. The listener is set from outside and is not part of the state.

import type { Database } from '../../base/database.ts'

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

/** The key has one character per byte (latin1). */
type KeyEvent = [event: string, key: string, database: Database, eventClass: number]

export interface KeyListener {
  /** The classes that it listens to, as a bit set. */
  readonly classes: number
  onEvent(...event: KeyEvent): void
  /** Whether anybody listens to it. Absent: somebody does. */
  isWanted?(...event: KeyEvent): boolean
  /** There is no room to keep it, and those who listen have to learn that. */
  missed?(...event: KeyEvent): void
}

/** The most events that are kept at once, and the bytes of their keys. No subscriber's buffer would hold more. */
export const EVENTS_MAX = 1_000_000
export const EVENT_KEYS_BYTES_MAX = 64 * 1024 * 1024
/** Beyond so many events, only those are kept that somebody listens to. That costs a second lookup for each. */
export const UNASKED_EVENTS_MAX = 1_024

/** The events of a script, until it is certain that its writes stay. */
export class HeldEvents {
  readonly #events: KeyEvent[] = []
  #keysBytes = 0

  add(
    listener: KeyListener,
    event: string,
    key: string,
    database: Database,
    eventClass: number,
  ): void {
    const { length } = this.#events
    if (
      length >= UNASKED_EVENTS_MAX &&
      listener.isWanted?.(event, key, database, eventClass) === false
    )
      return
    this.#keysBytes += key.length
    const fits = length < EVENTS_MAX && this.#keysBytes < EVENT_KEYS_BYTES_MAX
    if (fits) this.#events.push([event, key, database, eventClass])
    else listener.missed?.(event, key, database, eventClass)
  }

  release(listener: KeyListener | null): void {
    for (const [event, key, database, eventClass] of this.#events)
      listener?.onEvent(event, key, database, eventClass)
  }
}
