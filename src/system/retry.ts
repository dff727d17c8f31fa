// The one loop by which the tools try something again.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Ms } from '../base/types.ts'

export type RetryClock = {
  readonly monotonic: () => Ms
  /** May end early, once `signal` is aborted. */
  readonly sleep: (ms: Ms, signal?: AbortSignal) => Promise<void>
}

/** Unlike a node's timers, its pauses keep the process alive. */
export const retryClock: RetryClock = {
  monotonic: () => performance.now(),
  sleep: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => {}),
}

type RetryPolicy = {
  /** An attempt that ends this long after the start is the last one. */
  readonly deadlineMs: Ms
  readonly pauseMs: Ms | ((failures: number) => Ms)
  readonly signal?: AbortSignal | undefined
}

/**
 * Yields 1 at once, and each further number after a pause. The caller leaves the loop on success or on a permanent
 * error, so the code after the loop runs only when the time is up.
 *
 * @throws the reason of `signal`
 */
export async function* attempts(
  clock: RetryClock,
  { deadlineMs, pauseMs, signal }: RetryPolicy,
): AsyncGenerator<number> {
  const end = clock.monotonic() + deadlineMs
  for (let attempt = 1; ; attempt += 1) {
    signal?.throwIfAborted()
    yield attempt
    signal?.throwIfAborted()
    const leftMs = end - clock.monotonic()
    if (leftMs <= 0) return
    const wantedMs = typeof pauseMs === 'number' ? pauseMs : pauseMs(attempt)
    await clock.sleep(Math.min(wantedMs, Math.ceil(leftMs)), signal)
  }
}
