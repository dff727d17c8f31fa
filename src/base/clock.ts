// The port for time. Production passes the system's clocks, the simulator its own.

import type { Ms } from './types.ts'

/** A pending timer. `cancel` has no effect after it fired. */
export interface Timer {
  cancel(): void
}

export interface Clock {
  /** Wall-clock Unix time in ms. It may jump in both directions. Use it for timestamps only. */
  now(): Ms
  /** Monotonic ms since an arbitrary start, with fractions. For durations and timeouts. */
  monotonic(): Ms
  /** Runs `callback` once, after `delay` ms. Node counts whole ms, so it can be up to one early. */
  after(delay: Ms, callback: () => void): Timer
  /** Runs `callback` after the pending input has been handled (Node: setImmediate). */
  soon(callback: () => void): void
}

/** `time` (Unix time in ms) as ISO 8601 in UTC, for logs and messages. */
export function isoTime(time: Ms): string {
  // biome-ignore lint/style/noRestrictedGlobals: formats a given time, does not read the clock
  return new Date(time).toISOString()
}
