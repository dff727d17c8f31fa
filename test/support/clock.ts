// A clock that a test moves by hand. The simulator has its own (test/sim/host.ts).

import type { Clock, Timer } from '../../src/base/clock.ts'

/** Time stands still until `advance`. Callbacks of `soon` run in `turn`. */
export class FakeClock implements Clock {
  /** Both the wall clock and the monotonic time, in ms. */
  time: number
  #soon: (() => void)[] = []
  #timers: { readonly at: number; readonly callback: () => void }[] = []

  constructor(time = 1_700_000_000_000) {
    this.time = time
  }

  now(): number {
    return this.time
  }

  monotonic(): number {
    return this.time
  }

  after(delay: number, callback: () => void): Timer {
    const timer = { at: this.time + delay, callback }
    this.#timers.push(timer)
    return {
      cancel: () => {
        this.#timers = this.#timers.filter(other => other !== timer)
      },
    }
  }

  soon(callback: () => void): void {
    this.#soon.push(callback)
  }

  /** Runs the callbacks of `soon`, including those that they add. */
  turn(): void {
    while (this.#soon.length > 0) for (const callback of this.#soon.splice(0)) callback()
  }

  /** Fires the timers that become due, each at most once, and then runs `turn`. */
  advance(ms: number): void {
    this.time += ms
    const due = this.#timers.filter(timer => timer.at <= this.time)
    this.#timers = this.#timers.filter(timer => timer.at > this.time)
    for (const timer of due) timer.callback()
    this.turn()
  }
}
