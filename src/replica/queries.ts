// Runs the reads of one replica after their round: a leader's (reads.ts) and a follower's (follower-reads.ts). A read
// that finds nothing may become a waiter.

import type { Clock } from '../base/clock.ts'
import { PendingFetch } from '../base/extent.ts'
import type { Index, Ms } from '../base/types.ts'
import { Wait } from '../base/wait.ts'
import type { Raft } from '../raft/raft.ts'
import type { Waiters } from './blocking/waiters.ts'
import { type DeferredRead, DeferredReads } from './deferred-reads.ts'
import { FollowerReads } from './follower-reads.ts'
import type { Host } from './loop/host.ts'
import type { Query, ReplicaRefusal, Requester, StateMachine } from './ports.ts'
import { idIn, type PendingRead, Reads } from './reads.ts'
import type { ReplicaOptions } from './replica-options.ts'
import type { SlotGate } from './slot-gate.ts'

/** A waiter costs memory only, so there may be more waiters than reads. */
const WAITERS_PER_READ = 10
/** No further read begins after this time. One ZUNION may take a second, and a pipeline may have thousands. */
const SLICE_MS: Ms = 20

/**
 * Writes that are not applied yet, while a key has expired. They run at the time in their entries, at which the key may
 * still live, and they may renew it. So a read must not find it expired before them.
 */
export type EarlierWrites = { readonly firstTime: Ms; readonly lastIndex: Index }

export class ReplicaQueries<R> {
  readonly rounds = new Reads<R>()
  readonly follower: FollowerReads<R>
  readonly deferred = new DeferredReads<R>()
  readonly #machine: StateMachine<R>
  readonly #raft: Raft
  readonly #waiters: Waiters<R>
  readonly #slots: SlotGate
  readonly #clock: Clock
  readonly #openMax: number
  /** Whether this turn has used its slice. It may have more rounds. */
  #isSliceOver = false

  constructor(
    host: Host,
    options: ReplicaOptions,
    { raft, machine }: { readonly raft: Raft; readonly machine: StateMachine<R> },
    waiters: Waiters<R>,
    slots: SlotGate,
  ) {
    this.follower = new FollowerReads(host, raft, options.inDoubtAfter)
    this.#machine = machine
    this.#raft = raft
    this.#slots = slots
    this.#waiters = waiters
    this.#clock = host.clock
    this.#openMax = options.openReadsMax
  }

  /** Reads that have no answer, and are no waiters. */
  get size(): number {
    return this.rounds.size + this.follower.size + this.deferred.size
  }

  /** Whether a read would be one too many. */
  get isCrowded(): boolean {
    return this.size >= this.#openMax || this.#waiters.count >= this.#openMax * WAITERS_PER_READ
  }

  /** Takes a linearizable read for the next round. */
  add(
    requester: Requester<R>,
    tag: number,
    query: Query<R>,
    afterWrites: boolean,
  ): ReplicaRefusal | null {
    if (this.isCrowded) return 'overloaded'
    this.rounds.add({ requester, tag, query }, afterWrites)
    return null
  }

  /** Takes a read of a follower's copy. If it waits for data, it is served when a change is applied here. */
  addAtFollower(requester: Requester<R>, tag: number, query: Query<R>): ReplicaRefusal | null {
    if (this.isCrowded) return 'overloaded'
    this.follower.add({ requester, tag, query })
    return null
  }

  beginTurn(): void {
    this.#isSliceOver = false
    this.follower.submit()
  }

  /** Raft confirmed the round of `context`: its reads are served once `index` is applied. */
  confirm(context: Uint8Array, index: Index): void {
    const id = idIn(context)
    if (id < 0) this.follower.confirm(id, index)
    else this.rounds.confirm(context, index)
  }

  /** Answers the reads whose index is confirmed and applied. @returns false: some are left for the next turn */
  serve(applied: Index, earlierThan: (now: Ms) => EarlierWrites | null): boolean {
    if (this.#isSliceOver || !this.#serveDeferred()) return false
    const reads = this.rounds.takeServable(applied)
    if (reads === null) return true
    const present = this.#clock.now()
    const earlier = earlierThan(present)
    // Writes that a postponed read has not waited for came after it, so their time is one at which it was open.
    const now = earlier?.firstTime ?? present
    const until = this.#clock.monotonic() + SLICE_MS
    for (let i = 0; i < reads.length; i += 1) {
      if (i > 0 && this.#clock.monotonic() > until) {
        this.rounds.giveBack(reads.slice(i))
        this.#isSliceOver = true
        return false
      }
      const { requester, tag, query, isPostponed } = reads[i] as PendingRead<R>
      if (earlier !== null && !isPostponed) {
        this.rounds.postpone(reads.slice(i), earlier.lastIndex)
        return true
      }
      if (requester.closed) continue
      const { slot = -1 } = query
      if (slot >= 0 && !this.#slots.owns(slot)) requester.fail(tag, 'slot-moved')
      else this.#run(requester, tag, query, now, false)
    }
    return true
  }

  /** Answers a follower's reads whose index is applied. @returns false: some are left for the next turn */
  serveAtFollower(applied: Index): boolean {
    const reads = this.follower
    if (!reads.hasServable(applied)) return true
    const until = this.#clock.monotonic() + SLICE_MS
    while (reads.hasServable(applied)) {
      if (this.#isSliceOver) return false
      const { isNextUnconfirmed } = reads
      const { requester, tag, query } = reads.take()
      if (requester.closed) continue
      const { slot = -1 } = query
      if (isNextUnconfirmed && query.needsLeader === true) requester.fail(tag, 'lagging')
      // The next owner of a fenced slot may have taken writes already.
      else if (slot < 0 || (isNextUnconfirmed ? this.#slots.has(slot) : this.#slots.owns(slot)))
        this.#run(requester, tag, query, this.#clock.now(), true)
      else requester.fail(tag, 'slot-moved')
      this.#isSliceOver = this.#clock.monotonic() > until
    }
    return true
  }

  /** Runs the reads whose blocks have come. @returns false: some are left for the next turn */
  #serveDeferred(): boolean {
    if (this.deferred.size === 0) return true
    const until = this.#clock.monotonic() + SLICE_MS
    const hasTime = (): boolean => this.#clock.monotonic() <= until
    this.#isSliceOver = !this.deferred.serve(read => this.#runAgain(read), hasTime)
    return !this.#isSliceOver
  }

  #runAgain(read: DeferredRead<R>): boolean {
    const { requester, tag, query, fetch } = read
    const { slot = -1 } = query
    if (!requester.closed && (slot < 0 || this.#slots.has(slot))) return this.#try(read)
    fetch?.release()
    if (!requester.closed) requester.fail(tag, 'slot-moved')
    return true
  }

  #run(requester: Requester<R>, tag: number, query: Query<R>, now: Ms, isStale: boolean): void {
    const isHeld = this.deferred.holdsUp(requester)
    if (isHeld || this.#machine.mayDefer === true) {
      const read = { requester, tag, query, now, isStale, fetch: null }
      if (isHeld || !this.#try(read)) this.deferred.add(read)
      return
    }
    const outcome = query.run(now)
    if (outcome instanceof Wait) this.#waiters.add(requester, tag, outcome, query, isStale)
    else requester.answer(tag, outcome)
  }

  /** @returns false: it lacks blocks, which are on their way */
  #try(read: DeferredRead<R>): boolean {
    const { requester, tag, query, now, isStale } = read
    const run = (): R | Wait => query.run(now)
    const outcome =
      this.#machine.tryRead === undefined ? run() : this.#machine.tryRead(run, read.fetch)
    if (outcome instanceof PendingFetch) {
      read.fetch = outcome
      return false
    }
    if (!(outcome instanceof Wait)) requester.answer(tag, outcome)
    else if (isStale || this.#raft.role === 'leader')
      this.#waiters.add(requester, tag, outcome, query, isStale)
    else requester.fail(tag, 'moved')
    return true
  }
}
