// Reads of a follower's copy, after READONLY (raft.md 7).
//
// The follower asks its leader for a read index, and serves the reads once it has applied that entry. One round is
// under way at a time, for all reads that came before it began. Without a leader, reads get the copy as it is.
//
// Reads are served in the order in which they came.

import { assert } from '../base/assert.ts'
import type { Timer } from '../base/clock.ts'
import type { Index, Ms } from '../base/types.ts'
import type { Raft } from '../raft/raft.ts'
import type { Host } from './loop/host.ts'
import type { FailureReason } from './ports.ts'
import { contextOf, type PendingRead } from './reads.ts'

type Round<R> = {
  readonly id: number
  readonly reads: readonly PendingRead<R>[]
  /** How many of `reads` are served. */
  taken: number
  /** When the first of `reads` came. Monotonic. */
  readonly since: Ms
  /** The reads are served when this entry is applied; null: the leader has not answered. */
  index: Index | null
}

/** The index of a round that no leader confirms. */
const AS_IT_IS: Index = 0
/** The first id is random, so that an answer meant for an earlier process of this node confirms nothing. */
const ID_BYTES = 6

// Times, in election timeouts.
/** How often waiting reads are looked at. An unanswered request is then sent again. */
const CHECK_EVERY = 0.1
/** How long after the loss of a leader reads wait for the next one. A planned handover takes less. */
const HANDOVER = 0.25
/** How long reads wait for a follower that has a leader. */
const READ_TIMEOUT = 3

export class FollowerReads<R> {
  readonly #host: Pick<Host, 'clock' | 'random' | 'schedule'>
  readonly #raft: Pick<Raft, 'readIndex' | 'hearsLeader' | 'applied'>
  readonly #electionMs: Ms
  /** Oldest first. Only the last one may lack its index. */
  #rounds: Round<R>[] = []
  /** Reads without a round. */
  #fresh: PendingRead<R>[] = []
  /** When the first read in `#fresh` came. Monotonic. */
  #freshSince: Ms = 0
  /** Negative and falling, whereas the ids of a leader's own rounds (reads.ts) are positive. 0: there was none. */
  #lastId = 0
  #hasLeader = false
  /** Until when reads wait for the next leader. Monotonic. */
  #handoverEnd: Ms = Number.NEGATIVE_INFINITY
  #timer: Timer | null = null
  /** The next turn checks the rounds. */
  #isCheckDue = false
  /** Reads that have no answer yet. */
  size = 0
  /** The replica gets no entries, so it serves no reads. */
  isPaused = false

  constructor(
    host: Pick<Host, 'clock' | 'random' | 'schedule'>,
    raft: Pick<Raft, 'readIndex' | 'hearsLeader' | 'applied'>,
    electionMs: Ms,
  ) {
    this.#host = host
    this.#raft = raft
    this.#electionMs = electionMs
  }

  /** Whether a turn has something to do here. */
  get isReady(): boolean {
    if (this.size === 0) return false
    return this.#isCheckDue || this.#mayBegin || this.#servable(this.#raft.applied) !== null
  }

  get #mayBegin(): boolean {
    return this.#fresh.length > 0 && this.#rounds.at(-1)?.index !== null
  }

  /** The first round, if `applied` is enough for it. */
  #servable(applied: Index): Round<R> | null {
    const first = this.#rounds[0]
    return first !== undefined && first.index !== null && first.index <= applied ? first : null
  }

  add(read: PendingRead<R>): void {
    if (this.#fresh.length === 0) this.#freshSince = this.#host.clock.monotonic()
    this.#fresh.push(read)
    this.size += 1
    if (this.#mayBegin) this.#host.schedule()
  }

  /** The leader or the term has changed. Raft has dropped the request that was under way. */
  leaderChanged(isKnown: boolean): void {
    if (this.#hasLeader && !isKnown)
      this.#handoverEnd = this.#host.clock.monotonic() + HANDOVER * this.#electionMs
    this.#hasLeader = isKnown
    if (this.size === 0) return
    this.#isCheckDue = true
    this.#host.schedule()
  }

  /** Once in a turn: asks the leader for the reads that need it, and ends the waits that lead nowhere. */
  submit(): void {
    if (this.isPaused) this.failAll('lagging')
    if (this.size === 0) return
    const now = this.#host.clock.monotonic()
    const isCheckDue = this.#isCheckDue
    this.#isCheckDue = false
    if (!this.#raft.hearsLeader && now >= this.#handoverEnd) {
      if (this.#fresh.length > 0) this.#begin()
      for (const round of this.#rounds) round.index = AS_IT_IS
      return
    }
    if (isCheckDue) this.#giveUp(now - READ_TIMEOUT * this.#electionMs)
    const last = this.#rounds.at(-1)
    // All reads of a round came before its first request, so the answer to any of its requests will do.
    if (this.#mayBegin) this.#ask(this.#begin())
    else if (isCheckDue && last?.index === null) this.#ask(last)
    this.#timer ??= this.#host.clock.after(CHECK_EVERY * this.#electionMs, () => {
      this.#timer = null
      this.#isCheckDue = this.size > 0
      if (this.#isCheckDue) this.#host.schedule()
    })
  }

  #begin(): Round<R> {
    this.#lastId ||= -Buffer.from(this.#host.random.bytes(ID_BYTES)).readUIntLE(0, ID_BYTES)
    this.#lastId -= 1
    const round = {
      id: this.#lastId,
      reads: this.#fresh,
      taken: 0,
      since: this.#freshSince,
      index: null,
    }
    this.#fresh = []
    this.#rounds.push(round)
    return round
  }

  #ask({ id }: Round<R>): void {
    this.#raft.readIndex(contextOf(id))
  }

  /** Fails the rounds that have waited since `time` and still cannot be served. */
  #giveUp(time: Ms): void {
    for (let first = this.#rounds[0]; first !== undefined; first = this.#rounds[0]) {
      if (first.since > time || this.#servable(this.#raft.applied) !== null) return
      this.#rounds.shift()
      this.#fail(first.reads.slice(first.taken), 'lagging')
    }
  }

  /** The leader has answered a request with `index`. Answers that come late or twice are ignored. */
  confirm(id: number, index: Index): void {
    const last = this.#rounds.at(-1)
    if (last?.id !== id || last.index !== null) return
    last.index = index
    if (this.#mayBegin) this.#host.schedule()
  }

  /** Whether the next read may be served now that `applied` is applied. */
  hasServable(applied: Index): boolean {
    return this.#servable(applied) !== null
  }

  /** Whether the next read gets the copy as it is, because there is no leader. */
  get isNextUnconfirmed(): boolean {
    return this.#rounds[0]?.index === AS_IT_IS
  }

  /** Removes the next read. Call it only if `hasServable`. */
  take(): PendingRead<R> {
    const first = this.#rounds[0]
    assert(
      first !== undefined && first.index !== null,
      'a read is served only once it has an index',
    )
    first.taken += 1
    if (first.taken === first.reads.length) this.#rounds.shift()
    this.size -= 1
    return first.reads[first.taken - 1] as PendingRead<R>
  }

  /** The replica stops, or cannot be trusted any more. */
  failAll(why: FailureReason = 'moved'): void {
    const open = this.#rounds.flatMap(({ reads, taken }) => reads.slice(taken)).concat(this.#fresh)
    this.#rounds = []
    this.#fresh = []
    this.#fail(open, why)
  }

  #fail(reads: readonly PendingRead<R>[], why: FailureReason): void {
    this.size -= reads.length
    for (const { requester, tag } of reads) requester.fail(tag, why)
  }
}
