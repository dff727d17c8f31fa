// How many ticks one timer of the turn stands for. A node without work spends most of its CPU time on waking up.

import type { Ms } from '../../base/types.ts'

/** At rest a whole turn runs once in so many ticks, and they come at once. */
export const REST_TICKS = 2
/** An idle node wakes at least so often in an election timeout, and at least once in so many ticks. */
const IDLE_WAKES = 2
export const IDLE_TICKS_MAX = 10
/** A node is idle when it has had nothing for its log for so many election timeouts. */
const IDLE_AFTER = 3
/** Timers may run this much too early. */
const EARLY_MS: Ms = 1

export class TickPlan {
  readonly #tickMs: Ms
  readonly #electionTicks: number
  readonly #idleTicks: number
  /** Ticks between the last timer and the next. */
  #planned = 1
  /** Those of them that `passed` has given. */
  #given = 0
  #ticksWithoutWork = 0
  /** Monotonic. */
  #firedAt: Ms

  constructor(tickMs: Ms, electionTicks: number, now: Ms) {
    this.#tickMs = tickMs
    this.#electionTicks = electionTicks
    this.#idleTicks = Math.min(Math.floor(electionTicks / IDLE_WAKES), IDLE_TICKS_MAX)
    this.#firedAt = now
  }

  /** Whether the node is idle, and its timer stands for many ticks. */
  get isAsleep(): boolean {
    return this.#planned > REST_TICKS
  }

  /** A replica has something for the log. @returns true: that ends a sleep, so `wake` must follow */
  worked(): boolean {
    const isFirst = this.#ticksWithoutWork > 0
    this.#ticksWithoutWork = 0
    return isFirst && this.isAsleep
  }

  /** Ends a sleep at the next tick. @returns the new delay of the timer */
  wake(now: Ms): Ms {
    const elapsed = Math.floor((now - this.#firedAt) / this.#tickMs)
    this.#planned = Math.min(this.#planned, elapsed + 1)
    return Math.max(0, this.#firedAt + this.#planned * this.#tickMs - now)
  }

  /**
   * Ticks of a sleep that have passed until `now`. Each is given once, and the last one is left for the timer. Replicas
   * get them before a message that came at `now`, so that only later ticks count as silence after it.
   */
  passed(now: Ms): number {
    const elapsed = Math.floor((now - this.#firedAt) / this.#tickMs)
    if (this.#isLate(elapsed)) return 0
    const ticks = Math.max(0, Math.min(elapsed, this.#planned - 1) - this.#given)
    this.#given += ticks
    return ticks
  }

  /**
   * The timer has run.
   *
   * @returns the ticks that were `planned` and that have `elapsed`, and those that are `due` for the replicas. A late
   *   timer counts for few, so that no replica campaigns at once after a pause
   */
  fired(now: Ms): { readonly planned: number; readonly elapsed: number; readonly due: number } {
    const planned = this.#planned
    const elapsed = Math.floor((now - this.#firedAt + EARLY_MS) / this.#tickMs)
    const most = this.#isLate(elapsed) ? REST_TICKS : Math.max(planned, REST_TICKS)
    const due = Math.max(Math.min(elapsed, most) - this.#given, 1)
    this.#firedAt = now
    this.#ticksWithoutWork += due + this.#given
    this.#given = 0
    return { planned, elapsed, due }
  }

  #isLate(elapsed: number): boolean {
    return elapsed > this.#planned + REST_TICKS
  }

  /**
   * @param ticks    all ticks up to now
   * @param isAtRest nothing needs the next tick at its time
   * @param silence  the most ticks since a replica heard its leader; infinite: the node must not sleep
   * @returns the delay of the next timer. A sleep ends before any replica may campaign
   */
  next(ticks: number, isAtRest: boolean, silence: () => number): Ms {
    const isIdle = this.#ticksWithoutWork >= IDLE_AFTER * this.#electionTicks
    const sleep = isIdle ? Math.min(this.#idleTicks, this.#electionTicks - silence()) : 0
    if (sleep > REST_TICKS) this.#planned = sleep
    else this.#planned = isAtRest ? REST_TICKS - (ticks % REST_TICKS) : 1
    return this.#planned * this.#tickMs
  }
}
