import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LeaderRetry } from '../../../../src/broker/forwarding/leader-retry.ts'
import { FakeClock } from '../../../support/clock.ts'

test('only a redirect that begins a search is followed without a pause', () => {
  const clock = new FakeClock()
  const retry = new LeaderRetry(clock)
  const attempts: string[] = []
  retry.schedule(() => attempts.push('first'), true)
  clock.advance(0)
  retry.schedule(() => attempts.push('second'), true)
  clock.advance(49)
  assert.deepEqual(attempts, ['first'])
  clock.advance(1)
  assert.deepEqual(attempts, ['first', 'second'])
})

test('a search ends after three seconds, is stale three seconds later, and begins anew after a reset', () => {
  const clock = new FakeClock()
  const retry = new LeaderRetry(clock)
  const goesOn = (): boolean => {
    const isScheduled = retry.schedule(() => assert.fail('a cancelled attempt ran'))
    retry.cancel()
    return isScheduled
  }
  assert.ok(goesOn())
  clock.advance(2_999)
  assert.ok(goesOn())
  clock.advance(1)
  assert.ok(!goesOn())
  clock.advance(3_000)
  assert.ok(!retry.isStale)
  clock.advance(1)
  assert.ok(retry.isStale)
  retry.reset()
  assert.ok(!retry.isStale && goesOn())
})
