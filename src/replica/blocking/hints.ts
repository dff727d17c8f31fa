// Answers waiters that take nothing and only ask when there may be something (XREADGROUP PEEK).
//
// A hint promises nothing, so it needs no log entry, and leaves as soon as the command that feeds it is proposed. Each
// node may have such a waiter. One gets a head start, or all would race for the same few entries.

import type { Clock } from '../../base/clock.ts'
import type { Index, Ms } from '../../base/types.ts'
import type { BlockingCommands } from '../ports.ts'
import type { WaitQueue } from './wait-queue.ts'
import type { Waiter } from './waiters.ts'

const HEAD_START_MS: Ms = 10
/** In a busy shard it also lasts until so many further entries are applied, since reads take longer there. */
const HEAD_START_ENTRIES = 3

export type HintPorts<R> = {
  readonly clock: Clock
  readonly blocking: BlockingCommands<R>
  readonly log: { readonly applied: Index; readonly lastIndex: Index }
  /** Leads to a call of `changed`. */
  recheck(queue: WaitQueue<Waiter<R>>): void
}

/** It also ends when another waiter arrives, which has found nothing left. */
type HeadStart = { readonly lastArrival: number; readonly untilIndex: Index }

export class Hints<R> {
  readonly #ports: HintPorts<R>
  readonly #fed = new Map<WaitQueue<Waiter<R>>, number>()
  readonly #headStarts = new Map<WaitQueue<Waiter<R>>, HeadStart>()

  constructor(ports: HintPorts<R>) {
    this.#ports = ports
  }

  covers({ name }: WaitQueue<Waiter<R>>): boolean {
    return name !== null && this.#ports.blocking.takesHints(name)
  }

  /** Another client's command is being dispatched, so the answer comes after it. */
  fed(queue: WaitQueue<Waiter<R>>): void {
    if (this.#isQuiet(queue)) return
    if (this.#fed.size === 0) this.#ports.clock.soon(() => this.#tellFed())
    this.#fed.set(queue, (this.#fed.get(queue) ?? 0) + 1)
  }

  changed(queue: WaitQueue<Waiter<R>>, now: Ms): void {
    if (this.#isQuiet(queue)) return
    const count = this.#ports.blocking.servable(queue.key, queue.name as string, now)
    if (count > 0) this.#tell(queue, count)
  }

  #isQuiet(queue: WaitQueue<Waiter<R>>): boolean {
    return this.#headStarts.get(queue)?.lastArrival === queue.lastArrival
  }

  #tellFed(): void {
    const fed = [...this.#fed]
    this.#fed.clear()
    for (const [queue, count] of fed) if (!this.#isQuiet(queue)) this.#tell(queue, count)
  }

  #tell(queue: WaitQueue<Waiter<R>>, count: number): void {
    const { blocking, log } = this.#ports
    const waiter = queue.firstIdle()
    waiter?.answer(waiter.tag, blocking.hint(queue.key, count))
    if (queue.count === 0) return
    const start = { lastArrival: queue.lastArrival, untilIndex: log.lastIndex + HEAD_START_ENTRIES }
    this.#headStarts.set(queue, start)
    this.#await(queue, start)
  }

  #await(queue: WaitQueue<Waiter<R>>, start: HeadStart): void {
    const { clock, log, recheck } = this.#ports
    clock.after(HEAD_START_MS, () => {
      if (this.#headStarts.get(queue) !== start) return
      const isEarly = log.applied < Math.min(start.untilIndex, log.lastIndex)
      if (isEarly && queue.count > 0) return this.#await(queue, start)
      this.#headStarts.delete(queue)
      if (queue.count > 0) recheck(queue)
    })
  }
}
