// All queues of waiting commands, by key and name.

import { type Queued, WaitQueue } from './wait-queue.ts'

const NONE: readonly never[] = []

export class WaitQueues<W extends Queued> {
  /** Most keys have one queue. Those with several have them by name. */
  readonly #byKey = new Map<string, WaitQueue<W> | Map<string | null, WaitQueue<W>>>()
  /** Queues in which a waiter may be served now, in the order in which they are looked at. */
  readonly ready = new Set<WaitQueue<W>>()

  /** Keys that have a queue. */
  get keyCount(): number {
    return this.#byKey.size
  }

  keys(): Iterable<string> {
    return this.#byKey.keys()
  }

  *all(): Generator<WaitQueue<W>> {
    for (const key of this.#byKey.keys()) yield* this.on(key)
  }

  /** All queues on `key`, oldest first. */
  on(key: string): Iterable<WaitQueue<W>> {
    const found = this.#byKey.get(key)
    if (found === undefined) return NONE
    return found instanceof WaitQueue ? [found] : found.values()
  }

  /** The queue `name` on `key`; null: nothing waits in it. */
  find(key: string, name: string | null): WaitQueue<W> | null {
    const found = this.#byKey.get(key)
    if (found === undefined) return null
    if (found instanceof WaitQueue) return found.name === name ? found : null
    return found.get(name) ?? null
  }

  /** The queue `name` on `key`, made if there is none. */
  open(key: string, name: string | null): WaitQueue<W> {
    const found = this.find(key, name)
    if (found !== null) return found
    const queue = new WaitQueue<W>(key, name)
    const others = this.#byKey.get(key)
    if (others === undefined) this.#byKey.set(key, queue)
    else if (others instanceof WaitQueue)
      this.#byKey.set(
        key,
        new Map([
          [others.name, others],
          [name, queue],
        ]),
      )
    else others.set(name, queue)
    return queue
  }

  /** Removes `waiter` from `queue`, and the queue with its last waiter. */
  leave(queue: WaitQueue<W>, waiter: W): void {
    queue.remove(waiter)
    if (queue.count === 0) this.#close(queue)
    // One less is in flight: another may be proposed instead.
    else if (waiter.inFlight) this.ready.add(queue)
  }

  #close(queue: WaitQueue<W>): void {
    this.ready.delete(queue)
    const others = this.#byKey.get(queue.key)
    if (others instanceof Map) others.delete(queue.name)
    if (others === queue || (others instanceof Map && others.size === 0))
      this.#byKey.delete(queue.key)
  }
}
