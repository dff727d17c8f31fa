// Answers waiters that take nothing and only ask when there may be something (XREADGROUP PEEK).
//
// A hint promises nothing, so it needs no log entry, and leaves as soon as the command that feeds it is proposed. Each
// node may have such a waiter. They take turns, or all would race for the same few entries. That of the leader's
// own node goes first, since its reads and acks need no forwarding.

import type { Clock } from '../../base/clock.ts'
import type { Index, Ms } from '../../base/types.ts'
import type { BlockingCommands } from '../ports.ts'
import type { WaitQueue } from './wait-queue.ts'
import type { WaitQueues } from './wait-queues.ts'
import type { Waiter } from './waiters.ts'

const HEAD_START_MS: Ms = 10
/** In a busy shard it also lasts until so many further entries are applied, since reads take longer there. */
const HEAD_START_ENTRIES = 4

export type HintPorts<R> = {
  readonly host: { readonly clock: Clock; schedule(): void }
  readonly blocking: BlockingCommands<R>
  readonly queues: WaitQueues<Waiter<R>>
  readonly log: { readonly applied: Index; readonly lastIndex: Index }
}

/** It ends early when the `command` that was answered comes again. */
type HeadStart = { readonly command: Buffer; readonly untilIndex: Index }

export class Hints<R> {
  readonly #ports: HintPorts<R>
  readonly #fed = new Map<WaitQueue<Waiter<R>>, number>()
  /** By `idOf`, since a queue ends with its last waiter. */
  readonly #headStarts = new Map<string, HeadStart>()
  readonly #local = new WeakMap<WaitQueue<Waiter<R>>, Waiter<R>>()

  constructor(ports: HintPorts<R>) {
    this.#ports = ports
  }

  covers({ name }: WaitQueue<Waiter<R>>): boolean {
    return name !== null && this.#ports.blocking.takesHints(name)
  }

  /** `waiter` has joined its queue without a look at the key. */
  arrived(waiter: Waiter<R>, isLocal: boolean): void {
    const { queues, write } = waiter
    for (const queue of queues) {
      if (isLocal) this.#local.set(queue, waiter)
      const start = this.#headStarts.get(idOf(queue))
      if (start === undefined || write?.argv.buffer.equals(start.command)) this.#endHeadStart(queue)
    }
  }

  /** Another client's command is being dispatched, so the answer comes after it. */
  fed(queue: WaitQueue<Waiter<R>>): void {
    if (this.#fed.size === 0) this.#ports.host.clock.soon(() => this.#tellFed())
    this.#fed.set(queue, (this.#fed.get(queue) ?? 0) + 1)
  }

  changed(queue: WaitQueue<Waiter<R>>, now: Ms): void {
    if (this.#headStarts.has(idOf(queue))) return
    const count = this.#ports.blocking.servable(queue.key, queue.name as string, now)
    if (count > 0) this.#tell(queue, count)
  }

  #tellFed(): void {
    const fed = [...this.#fed]
    this.#fed.clear()
    for (const [queue, count] of fed)
      if (!this.#headStarts.has(idOf(queue))) this.#tell(queue, count)
  }

  #tell(queue: WaitQueue<Waiter<R>>, count: number): void {
    const { blocking, log } = this.#ports
    const local = this.#local.get(queue)
    const waiter = local?.queues.includes(queue) ? local : queue.firstIdle()
    if (!waiter?.write) return
    const start = {
      command: waiter.write.argv.buffer,
      untilIndex: log.lastIndex + HEAD_START_ENTRIES,
    }
    this.#headStarts.set(idOf(queue), start)
    this.#await(queue, start)
    waiter.answer(waiter.tag, blocking.hint(queue.key, count))
  }

  #await(queue: WaitQueue<Waiter<R>>, start: HeadStart): void {
    const { host, log, queues } = this.#ports
    host.clock.after(HEAD_START_MS, () => {
      if (this.#headStarts.get(idOf(queue)) !== start) return
      const isEarly = log.applied < Math.min(start.untilIndex, log.lastIndex)
      // A deposed leader has no waiters, and may never apply its entries.
      if (isEarly && queues.keyCount > 0) this.#await(queue, start)
      else this.#endHeadStart(queue)
    })
  }

  /** The next turn calls `changed`. */
  #endHeadStart(named: WaitQueue<Waiter<R>>): void {
    const { host, queues } = this.#ports
    const queue = queues.find(named.key, named.name)
    this.#headStarts.delete(idOf(named))
    if (queue === null) return
    queues.ready.add(queue)
    host.schedule()
  }
}

function idOf({ key, name }: { readonly key: string; readonly name: string | null }): string {
  return `${key.length} ${key}${name}`
}
