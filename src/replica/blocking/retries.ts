// Commands that wait are tried again when there may be something for them.
//
// A read is run again as soon as a change is applied. A write is proposed again, in one of two ways:
//
// 1. Together with the command that feeds it (`follow`). BLPOP is proposed right after the RPUSH, in the same entry,
//    so that no other command can take the element between the two. The same holds for the first XREADGROUP of
//    each group when an XADD comes.
// 2. After the change is applied (`run`), if the first way did not serve it. Only as many are proposed at a time as
//    can be served.
//
// One change may concern a hundred thousand waiters. Each turn serves as many as its time allows, in order.

import type { Argv } from '../../base/argv.ts'
import type { Ms } from '../../base/types.ts'
import { Wait } from '../../base/wait.ts'
import type { BlockingCommands, Feed } from '../ports.ts'
import type { ProposalBuffer } from '../proposal-buffer.ts'
import type { BlockedWrite } from './blocked-write.ts'
import type { Hints } from './hints.ts'
import type { WaitQueue } from './wait-queue.ts'
import type { Waiter, Waiters } from './waiters.ts'

/** Queues on one key that are asked for a waiter when it is fed: a stream may have any number of groups. */
const QUEUES_ASKED_MAX = 128

export class Retries<R> {
  readonly #waiters: Waiters<R>
  /** Null: no command of this machine waits. */
  readonly #blocking: BlockingCommands<R> | null
  readonly #buffer: ProposalBuffer<R>
  readonly #hints: Hints<R> | null
  /** Since the last turn a waiter was proposed together with a command that feeds it. */
  #hasFollowed = false
  #isHeld = false
  readonly #isServed: (key: string) => boolean
  /** Queues that were not tried because their slot was closed or fenced. */
  readonly #postponed = new Set<WaitQueue<Waiter<R>>>()

  /** @param isServed whether writes to a key may be proposed now */
  constructor(
    waiters: Waiters<R>,
    blocking: BlockingCommands<R> | null,
    buffer: ProposalBuffer<R>,
    isServed: (key: string) => boolean = always,
    hints: Hints<R> | null = null,
  ) {
    this.#hints = hints
    this.#isServed = isServed
    this.#waiters = waiters
    this.#blocking = blocking
    this.#buffer = buffer
  }

  /** Whether `run` has something left to do: its time was over, or a waiter made room for another. */
  get hasReady(): boolean {
    return this.#waiters.queues.ready.size > 0
  }

  /** Whether the batch was held back in the last turn (`maySeal`). */
  get isHeld(): boolean {
    return this.#isHeld
  }

  /**
   * Entries were applied: tries the waiters that they may serve.
   *
   * @param leads    whether writes may be proposed
   * @param hasTime  is asked after each waiter
   * @returns whether waiters are left
   */
  run(now: Ms, leads: boolean, hasTime: () => boolean = always): boolean {
    if (this.#blocking === null) return false
    const keys = this.#blocking.takeReadyKeys()
    if (this.#waiters.count === 0) return false
    const { queues } = this.#waiters
    for (const key of keys === 'all' ? queues.keys() : keys)
      for (const queue of queues.on(key)) {
        queue.changed(this.#blocking.changedAt(key))
        queues.ready.add(queue)
      }
    for (const queue of queues.ready) {
      const { name } = queue
      if (this.#hints?.covers(queue)) this.#hints.changed(queue, now)
      else
        while (
          name === null
            ? runNext(queue, now)
            : leads && this.#proposeNext(queue, this.#blocking.servable(queue.key, name, now))
        )
          if (!hasTime()) return true
      queues.ready.delete(queue)
    }
    return false
  }

  /** A snapshot replaced the state, and it is not known what changed: every waiter is tried again. */
  restored(): void {
    this.#blocking?.takeReadyKeys()
    const { queues } = this.#waiters
    for (const queue of queues.all()) {
      queue.changed(Number.POSITIVE_INFINITY)
      queues.ready.add(queue)
    }
  }

  /** Slots may be served again: their waiters are tried by the next `run`. */
  resume(): void {
    for (const queue of this.#postponed) if (queue.count > 0) this.#waiters.queues.ready.add(queue)
    this.#postponed.clear()
  }

  /** Proposes the next write of a queue. @returns false: `most` are in flight, or all were tried */
  #proposeNext(queue: WaitQueue<Waiter<R>>, most: number): boolean {
    if (!this.#isServed(queue.key)) {
      this.#postponed.add(queue)
      return false
    }
    if (queue.inFlight >= most) return false
    const waiter = queue.nextUntried()
    if (waiter?.write && this.#blocking?.withholds(queue.key, waiter.write.argv) !== true)
      this.#propose(waiter, waiter.write)
    return waiter !== null
  }

  /** The time has come that may serve `waiter` (`Wait.dueAt`). @returns whether it was proposed */
  proposeDue(waiter: Waiter<R>): boolean {
    if (waiter.write === null || waiter.inFlight) return false
    this.#propose(waiter, waiter.write)
    return true
  }

  #propose(waiter: Waiter<R>, write: BlockedWrite): void {
    waiter.proposed()
    this.#buffer.addAgain(waiter, waiter.tag, write.argv, write.producer)
  }

  /**
   * Whether the batch may be sealed in this turn. A batch with a waiter that followed its feed is held back for one
   * turn. Sockets are read one after the other, so the end of the waiter's connection may still be unread although it
   * came before the push. After one more turn it is read, and the waiter is left out of the batch.
   */
  maySeal(): boolean {
    this.#isHeld = this.#hasFollowed && !this.#isHeld
    this.#hasFollowed = false
    return !this.#isHeld
  }

  /**
   * `argv` joined the batch: proposes the waiters that it may serve right after it. These may feed others in turn
   * (BLMOVE), which follow as well.
   */
  follow(argv: Argv): void {
    const blocking = this.#blocking
    if (blocking === null || this.#waiters.count === 0) return
    const feeds = [...blocking.feeds(argv)]
    for (const feed of feeds)
      for (const queue of this.#fedBy(feed))
        for (let left = feed.count; left > 0 && !this.#buffer.isFull; left -= 1) {
          const waiter = queue.firstIdle()
          if (!waiter?.write) break
          this.#propose(waiter, waiter.write)
          this.#hasFollowed = true
          for (const next of blocking.feeds(waiter.write.argv)) feeds.push(next)
        }
  }

  /** It also passes the feed on to queues that take hints. */
  #fedBy({ key, queue: name }: Feed): readonly WaitQueue<Waiter<R>>[] {
    if (!this.#isServed(key)) return []
    const { queues } = this.#waiters
    if (typeof name === 'string') {
      const queue = queues.find(key, name)
      return queue === null ? [] : [queue]
    }
    const fed: WaitQueue<Waiter<R>>[] = []
    let left = QUEUES_ASKED_MAX
    for (const queue of queues.on(key)) {
      if (left === 0) break
      left -= 1
      if (queue.name === null || queue.inFlight === queue.count || !name(queue.name)) continue
      if (this.#hints?.covers(queue)) this.#hints.fed(queue)
      else fed.push(queue)
    }
    return fed
  }
}

const always = (): boolean => true

/** Runs the next read of a queue, and answers it if there is something for it. @returns false: all were tried */
function runNext<R>(queue: WaitQueue<Waiter<R>>, now: Ms): boolean {
  const waiter = queue.nextUntried()
  if (waiter === null) return false
  const outcome = waiter.query?.run(now)
  if (outcome instanceof Wait) waiter.seen = Math.max(waiter.seen, outcome.seen)
  else if (outcome !== undefined) waiter.answer(waiter.tag, outcome)
  return true
}
