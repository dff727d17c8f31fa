import assert from 'node:assert/strict'
import { test } from 'node:test'
import { attempts, retryClock } from '../../../src/system/retry.ts'
import { skippingClock } from '../../support/skipping-clock.ts'

test('the last attempt is at the deadline', async () => {
  for (const [policy, takesMs, expected] of [
    [{ deadlineMs: 100, pauseMs: 40 }, 0, [0, 40, 80, 100]],
    [{ deadlineMs: 0, pauseMs: 40 }, 0, [0]],
    [{ deadlineMs: 60, pauseMs: (n: number) => 10 * n }, 0, [0, 10, 30, 60]],
    [{ deadlineMs: 100, pauseMs: 40 }, 500, [0]],
    [{ deadlineMs: 100, pauseMs: 40, startsAtFailure: true }, 500, [0, 540]],
  ] as const) {
    const clock = skippingClock()
    const times = []
    for await (const _ of attempts(clock, policy)) {
      times.push(clock.time)
      clock.time += takesMs
    }
    assert.deepEqual(times, expected)
  }
})

test('a signal ends a pause with its reason', { timeout: 60_000 }, async () => {
  const controller = new AbortController()
  const loop = attempts(retryClock, { deadlineMs: 1e6, pauseMs: 1e6, signal: controller.signal })
  await loop.next()
  setImmediate(() => controller.abort(new Error('stopped')))
  await assert.rejects(loop.next(), /stopped/)
})
