// The windows of one producer: one for each shard (window.ts).

import type { SlotCache } from '../routes/slot-cache.ts'
import type { Call } from './call.ts'
import { SHARD_WINDOW, Window } from './window.ts'

type Owners = Pick<SlotCache, 'shardOf' | 'ownerChanges'>

export class Windows {
  readonly #cache: Owners
  readonly #send: (call: Call) => void
  readonly #ofShards = new Map<number, Window>()
  #ownerChanges = 0

  /** @param send called for each call that had to wait, when it may be sent */
  constructor(cache: Owners, send: (call: Call) => void) {
    this.#cache = cache
    this.#send = send
  }

  /** @returns false: it waits for earlier calls, and is sent after them */
  enter(call: Call): boolean {
    this.#followSlots()
    return this.#assignWindow(call).enter(call)
  }

  /** `call` has a result, so the calls that waited for it may be sent. */
  settled({ window }: Call): void {
    this.#followSlots()
    window?.settled()
  }

  /** Gives `call` the window of the shard that has its slot now. */
  #assignWindow(call: Call): Window {
    const shard = this.#cache.shardOf(call.slot)
    let window = this.#ofShards.get(shard)
    if (window === undefined) {
      window = new Window(SHARD_WINDOW, this.#send)
      this.#ofShards.set(shard, window)
    }
    call.window = window
    return window
  }

  /**
   * The calls of a slot that has moved change to the window of its new shard, before later calls enter it. Calls that
   * were sent do so too: the new shard gets their repetitions.
   */
  #followSlots(): void {
    if (this.#ownerChanges === this.#cache.ownerChanges) return
    this.#ownerChanges = this.#cache.ownerChanges
    const waiting = [...this.#ofShards.values()].flatMap(window => window.takeWaiting())
    for (const [shard, window] of [...this.#ofShards])
      for (const call of window.takeEntered(({ slot }) => this.#cache.shardOf(slot) !== shard))
        this.#assignWindow(call).adopt(call)
    waiting.sort((a, b) => a.order - b.order)
    for (const call of waiting) if (!call.isSettled && this.enter(call)) this.#send(call)
  }
}
