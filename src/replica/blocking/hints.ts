// Answers waiters that take nothing and only ask when there may be something (XREADGROUP PEEK).
//
// A hint promises nothing, so it needs no log entry, and leaves as soon as the command that feeds it is proposed. Each
// node may have such a waiter, so only as many are told as there is work for.

import type { Clock } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { BlockingCommands } from '../ports.ts'
import type { WaitQueue } from './wait-queue.ts'
import type { Waiter } from './waiters.ts'

/** Those that were told have this long to take the work. Then the next ones are told. */
const HEAD_START_MS: Ms = 10
const TOLD_MAX = 1_000

export class Hints<R> {
  readonly #clock: Clock
  readonly #blocking: BlockingCommands<R>
  readonly #recheck: (queue: WaitQueue<Waiter<R>>) => void
  readonly #fed = new Map<WaitQueue<Waiter<R>>, number>()
  readonly #quiet = new Set<WaitQueue<Waiter<R>>>()

  /** @param recheck leads to a call of `changed` */
  constructor(
    clock: Clock,
    blocking: BlockingCommands<R>,
    recheck: (queue: WaitQueue<Waiter<R>>) => void,
  ) {
    this.#clock = clock
    this.#blocking = blocking
    this.#recheck = recheck
  }

  covers({ name }: WaitQueue<Waiter<R>>): boolean {
    return name !== null && this.#blocking.takesHints(name)
  }

  /** Another client's command is being dispatched, so the answer comes after it. */
  fed(queue: WaitQueue<Waiter<R>>): void {
    if (this.#fed.size === 0) this.#clock.soon(() => this.#tellFed())
    this.#fed.set(queue, (this.#fed.get(queue) ?? 0) + 1)
  }

  changed(queue: WaitQueue<Waiter<R>>, now: Ms): void {
    if (!this.#quiet.has(queue))
      this.#tell(queue, this.#blocking.servable(queue.key, queue.name as string, now))
  }

  #tellFed(): void {
    const fed = [...this.#fed]
    this.#fed.clear()
    for (const [queue, count] of fed) this.#tell(queue, count)
  }

  #tell(queue: WaitQueue<Waiter<R>>, count: number): void {
    for (let left = Math.min(count, queue.count, TOLD_MAX); left > 0; left -= 1) {
      const waiter = queue.firstIdle()
      waiter?.answer(waiter.tag, this.#blocking.hint(queue.key, count))
    }
    if (count === 0 || queue.count === 0 || this.#quiet.has(queue)) return
    this.#quiet.add(queue)
    this.#clock.after(HEAD_START_MS, () => {
      this.#quiet.delete(queue)
      if (queue.count > 0) this.#recheck(queue)
    })
  }
}
