// Waits for a condition in tests with real time.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

type Condition = () => boolean | Promise<boolean>

/** Waits until `holds`. Fails with `what` after `withinMs`. */
export async function until(
  holds: Condition,
  what = 'the condition',
  withinMs = 5_000,
  everyMs = 5,
): Promise<void> {
  const end = performance.now() + withinMs
  while (!(await holds())) {
    assert.ok(performance.now() < end, `${what}: not within ${withinMs} ms`)
    await sleep(everyMs)
  }
}

/** Waits until `holds`, or until the test's own timeout. */
export async function eventually(holds: Condition): Promise<void> {
  while (!(await holds())) await sleep(20)
}
