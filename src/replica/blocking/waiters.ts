// Commands that wait (blocked clients), first come, first served.
//
// A waiter stands in a queue on each of its keys until it is answered (wait-queue.ts). When a key changed, a read is
// run again, and a write is proposed again (retries.ts). While its proposal is in flight a write keeps its place: if
// another command was faster, applying it answers `Wait` again. A write that time alone may serve (XREADGROUP with
// CLAIM) is also proposed when its time has come. Waiters are not replicated.
//
// A hundred thousand waits may end at once, because their time is over or leadership was lost. All leave their
// queues at once, and are told a few at a time, so that other work goes on in between.

import { assert } from '../../base/assert.ts'
import type { Clock, Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import { Wait } from '../../base/wait.ts'
import type { FailureReason, Query, Requester } from '../ports.ts'
import type { BlockedWrite } from './blocked-write.ts'
import type { WaitQueue } from './wait-queue.ts'
import { WaitQueues } from './wait-queues.ts'

/** The longest sleep until a wall-clock time: the wall clock may jump meanwhile. */
const ALARM_MAX: Ms = 1000

/** Longer waits take several timers, because Node's timers count milliseconds in 31 bits. */
const TIMER_MS_MAX = 0x7fff_ffff
/** A timer that is earlier than this is set again, since a client may check that it has waited for long enough. */
const ROUNDING_MS: Ms = 0.01

/** Waiters that are told in a row that their waits ended: some milliseconds of work. */
const TOLD_AT_ONCE = 1_000
const NO_QUEUES: readonly never[] = []

/** One command that waits. It is also the requester of its own repeated proposals. */
export class Waiter<R> implements Requester<R> {
  readonly requester: Requester<R>
  readonly tag: number
  readonly keys: readonly string[]
  /** Null for a write. */
  readonly query: Query<R> | null
  /** Null for a read. */
  readonly write: BlockedWrite | null
  /** A read that any copy may answer, however old. It waits on when leadership is lost. */
  readonly stale: boolean
  /** Changes up to this one are known to have brought it nothing (`Wait.seen`). */
  seen: number
  /** Rises from waiter to waiter. */
  readonly arrival: number
  /** The queue on each key; none once the waiter has left. */
  queues: readonly WaitQueue<Waiter<R>>[] = NO_QUEUES
  /** The wait timed out while its proposal was in flight: what applying answers next is final. */
  expired = false
  /** The command has not run yet (untried-waits.ts), or not at a confirmed leader (early-reads.ts). */
  isUntried = false
  /** Ends the wait by its timeout. */
  timer: Timer | null = null
  /** When the wait times out, monotonic; 0: never. */
  endsAt: Ms = 0
  /** Proposes the write at `Wait.dueAt`. */
  alarm: Timer | null = null
  readonly #table: Waiters<R>
  #inFlight = false

  constructor(
    table: Waiters<R>,
    requester: Requester<R>,
    tag: number,
    wait: Wait,
    work: Query<R> | BlockedWrite,
    stale: boolean,
    arrival: number,
  ) {
    this.arrival = arrival
    this.#table = table
    this.stale = stale
    this.requester = requester
    this.tag = tag
    this.keys = wait.keys
    this.seen = wait.seen
    this.query = 'run' in work ? work : null
    this.write = 'run' in work ? null : work
  }

  get closed(): boolean {
    return this.requester.closed
  }

  /** The write is proposed and not applied yet. */
  get inFlight(): boolean {
    return this.#inFlight
  }

  /** The write joins the batch. */
  proposed(): void {
    assert(!this.#inFlight, 'a waiter is proposed once at a time')
    this.#inFlight = true
    for (const queue of this.queues) queue.proposed()
  }

  /** The write was applied, or the read was run, with this reply. */
  answer(_tag: number, reply: R): void {
    this.#table.remove(this)
    this.requester.answer(this.tag, reply)
  }

  fail(_tag: number, why: FailureReason): void {
    this.#table.remove(this)
    this.requester.fail(this.tag, why)
  }

  /** The write was applied, and there was nothing for it. */
  stillWaits(wait: Wait): void {
    // It left while its proposal was in flight.
    if (this.queues.length === 0) return
    this.seen = wait.seen
    this.isUntried = false
    this.#inFlight = false
    for (const queue of this.queues) {
      queue.returned(this)
      this.#table.queues.ready.add(queue)
    }
    if (this.expired) this.fail(this.tag, 'timeout')
    else this.#table.setAlarm(this, wait.dueAt)
  }
}

export class Waiters<R> {
  readonly queues = new WaitQueues<Waiter<R>>()
  readonly #clock: Clock
  /** Most requesters have one waiter. */
  readonly #byRequester = new Map<Requester<R>, Waiter<R> | Set<Waiter<R>>>()
  readonly #serveDue: (waiter: Waiter<R>) => void
  readonly #timeOutUntried: (waiter: Waiter<R>) => void
  /** Waiters in `#byRequester`. */
  #count = 0
  /** Arrival of the newest waiter; 0: there was none. */
  #arrivals = 0
  /** Waits that have ended and whose requesters are yet to be told. */
  #ended: Ended<R>[] = []
  /** Requesters told since the last pause. Invariant: <= TOLD_AT_ONCE. */
  #told = 0
  /** Waits that ended with the leadership, until the next leader is known; null: none is awaited. */
  #orphans: Ended<R>['waiter'][] | null = null
  /** What a wait that ends with the leadership is told while no leader is awaited. */
  #deposedWhy: FailureReason = 'unblocked'

  /** @param serveDue is called when the time has come that may serve a write; it may be in flight already */
  constructor(clock: Clock, serveDue: (waiter: Waiter<R>) => void, timeOutUntried = serveDue) {
    this.#timeOutUntried = timeOutUntried
    this.#clock = clock
    this.#serveDue = serveDue
  }

  get count(): number {
    return this.#count
  }

  /**
   * Keys on which commands wait, and how many of them have a write that is also answered when the key is gone.
   *
   * @param endsWithKey says so of a queue, by its name
   */
  keys(endsWithKey: (queue: string) => boolean): {
    readonly all: number
    readonly onNoKey: number
  } {
    let onNoKey = 0
    for (const key of this.queues.keys())
      for (const { name } of this.queues.on(key)) {
        if (name === null || !endsWithKey(name)) continue
        onNoKey += 1
        break
      }
    return { all: this.queues.keyCount, onNoKey }
  }

  /**
   * Registers a command that has to wait.
   *
   * @param stale it is a read that any copy may answer
   * @returns null: its client is gone
   */
  add(
    requester: Requester<R>,
    tag: number,
    wait: Wait,
    work: Query<R> | BlockedWrite,
    stale = false,
  ): Waiter<R> | null {
    if (requester.closed) return null
    this.#arrivals += 1
    const waiter = new Waiter(this, requester, tag, wait, work, stale, this.#arrivals)
    const { keys } = wait
    const name = waiter.write === null ? null : wait.queue
    const queues = (keys.length === 1 ? keys : [...new Set(keys)]).map(key =>
      this.queues.open(key, name),
    )
    for (const queue of queues) queue.add(waiter)
    waiter.queues = queues
    this.#attach(waiter)
    this.#count += 1
    requester.blocks?.(tag)
    if (wait.timeout > 0) {
      waiter.endsAt = this.#clock.monotonic() + wait.timeout
      this.#arm(waiter, wait.timeout)
    }
    if (waiter.write !== null) this.setAlarm(waiter, wait.dueAt)
    return waiter
  }

  #attach(waiter: Waiter<R>): void {
    const others = this.#byRequester.get(waiter.requester)
    if (others instanceof Set) others.add(waiter)
    else this.#byRequester.set(waiter.requester, others ? new Set([others, waiter]) : waiter)
  }

  /** @returns whether it was there */
  #detach(waiter: Waiter<R>): boolean {
    const own = this.#byRequester.get(waiter.requester)
    if (own instanceof Set ? !own.delete(waiter) : own !== waiter) return false
    if (!(own instanceof Set) || own.size === 0) this.#byRequester.delete(waiter.requester)
    return true
  }

  #of(requester: Requester<R>): Iterable<Waiter<R>> {
    const own = this.#byRequester.get(requester) ?? []
    return own instanceof Waiter ? [own] : own
  }

  #arm(waiter: Waiter<R>, timeout: Ms): void {
    waiter.timer = this.#clock.after(Math.min(timeout, TIMER_MS_MAX), () => {
      const left = waiter.endsAt - this.#clock.monotonic()
      if (left > ROUNDING_MS) this.#arm(waiter, Math.ceil(left))
      else if (waiter.isUntried && !waiter.inFlight) this.#timeOutUntried(waiter)
      else this.expire(waiter)
    })
  }

  /** Calls `serveDue` at `dueAt`, Unix ms, unless the waiter is answered before; 0: never. */
  setAlarm(waiter: Waiter<R>, dueAt: Ms): void {
    waiter.alarm?.cancel()
    waiter.alarm = null
    if (dueAt === 0) return
    const delay = Math.min(Math.max(1, dueAt - this.#clock.now()), ALARM_MAX)
    waiter.alarm = this.#clock.after(delay, () => {
      waiter.alarm = null
      if (this.#clock.now() < dueAt) this.setAlarm(waiter, dueAt)
      else this.#serveDue(waiter)
    })
  }

  /** Removes a waiter from all its queues. Does nothing if it has left before. */
  remove(waiter: Waiter<R>): void {
    if (!this.#detach(waiter)) return
    for (const queue of waiter.queues) this.queues.leave(queue, waiter)
    waiter.queues = NO_QUEUES
    this.#count -= 1
    waiter.timer?.cancel()
    waiter.timer = null
    waiter.alarm?.cancel()
    waiter.alarm = null
  }

  /** The client is gone: its waits end without an answer. */
  forget(requester: Requester<R>): void {
    for (const waiter of [...this.#of(requester)]) this.remove(waiter)
  }

  /** Ends one wait as if its time were over. @returns false: there is none */
  unblock(requester: Requester<R>, tag: number): boolean {
    const waiter = this.find(requester, tag)
    if (waiter === undefined) return false
    this.expire(waiter)
    return true
  }

  /** The waiter of one request; undefined: it does not wait. */
  find(requester: Requester<R>, tag: number): Waiter<R> | undefined {
    for (const waiter of this.#of(requester)) if (waiter.tag === tag) return waiter
    return undefined
  }

  /** Every waiter, once. */
  all(): readonly Waiter<R>[] {
    return [...this.#byRequester.keys()].flatMap(requester => [...this.#of(requester)])
  }

  /** Leadership was lost. Reads that any copy may answer wait on. The others are told by `leaderKnown`. */
  failLed(): void {
    this.#orphans ??= []
    for (const waiter of this.all()) if (!waiter.stale) this.#fail(waiter)
  }

  /** @param isOther another node leads, so the waits that have ended are redirected */
  leaderKnown(isOther: boolean): void {
    const orphans = this.#orphans ?? []
    this.#orphans = null
    this.#deposedWhy = isOther ? 'moved' : 'unblocked'
    for (const orphan of orphans) this.depose(orphan)
  }

  /** Ends a request that is in no queue and cannot wait, because this replica does not lead. */
  depose(waiter: Ended<R>['waiter']): void {
    if (this.#orphans === null) this.#report(waiter, this.#deposedWhy)
    else this.#orphans.push(waiter)
  }

  /** Keys have left the shard. Their waiters go on at another shard of this node, or are redirected. */
  release(isGone: (key: string) => boolean): void {
    const gone = new Set<Waiter<R>>()
    for (const key of this.queues.keys())
      if (isGone(key))
        for (const queue of this.queues.on(key)) for (const waiter of queue.all()) gone.add(waiter)
    // A write in flight is refused when it is applied.
    for (const waiter of gone) if (!waiter.inFlight) this.#release(waiter)
  }

  #release(waiter: Waiter<R>): void {
    const { requester, tag, keys, endsAt, queues } = waiter
    const left = endsAt === 0 ? 0 : Math.max(1, endsAt - this.#clock.monotonic())
    const wait = new Wait(keys, left, queues[0]?.name ?? '')
    const work = waiter.write ?? waiter.query
    if (work !== null && requester.follows?.(tag, { wait, work }) === true) this.remove(waiter)
    else this.#end(waiter, 'slot-moved')
  }

  failAll(): void {
    for (const waiter of this.all()) this.#fail(waiter)
  }

  #fail(waiter: Waiter<R>): void {
    // A write in flight is answered by the fate of its proposal.
    if (waiter.inFlight) return
    this.remove(waiter)
    this.depose(waiter)
  }

  /** The time of `waiter` is over. If it is in flight, its outcome counts. */
  expire(waiter: Waiter<R>): void {
    waiter.expired = true
    if (!waiter.inFlight) this.#end(waiter, 'timeout')
  }

  #end(waiter: Waiter<R>, why: FailureReason): void {
    this.remove(waiter)
    this.#report(waiter, why)
  }

  #report(waiter: Ended<R>['waiter'], why: FailureReason): void {
    this.#ended.push({ waiter, why })
    if (this.#told < TOLD_AT_ONCE) this.#notifyEnded()
  }

  /** Tells the requesters of ended waits, at most TOLD_AT_ONCE before the next pause. */
  #notifyEnded(): void {
    const isFirst = this.#told === 0
    const ended = this.#ended.splice(0, TOLD_AT_ONCE - this.#told)
    this.#told += ended.length
    for (const { waiter, why } of ended) waiter.requester.fail(waiter.tag, why)
    if (isFirst) this.#clock.soon(() => this.#resume())
  }

  #resume(): void {
    this.#told = 0
    if (this.#ended.length > 0) this.#notifyEnded()
  }
}

type Ended<R> = {
  readonly waiter: Pick<Waiter<R>, 'requester' | 'tag'>
  readonly why: FailureReason
}
