// The entries that wait for the application: the highest priority first, and within a priority the oldest.

import { Fifo } from '../session/fifo.ts'
import type { Held } from './stream.ts'

export class DeliveryQueue {
  /** One queue for each priority, the highest first. */
  readonly #levels = new Map<number, Fifo<Held>>()

  constructor(priorities: readonly number[]) {
    for (const priority of priorities.toSorted((a, b) => b - a))
      this.#levels.set(priority, new Fifo())
  }

  /** @param priority one of those that the queue was made with */
  push(priority: number, held: Held): void {
    this.#levels.get(priority)?.push(held)
  }

  shift(): Held | undefined {
    for (const level of this.#levels.values()) if (level.length > 0) return level.shift()
    return undefined
  }

  /** Removes and returns the entries that `leave`. */
  take(leave: (held: Held) => boolean): Held[] {
    const taken: Held[] = []
    for (const level of this.#levels.values())
      for (const held of level.drain()) {
        if (leave(held)) taken.push(held)
        else level.push(held)
      }
    return taken
  }
}
