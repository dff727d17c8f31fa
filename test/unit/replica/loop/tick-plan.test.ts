// The delays of the turn's timer: under load, at rest, and on an idle node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TickPlan } from '../../../../src/replica/loop/tick-plan.ts'

const TICK_MS = 50
const heard = (): number => 0

/** A plan after `ms` without work. No tick is lost on the way. */
function rested(electionTicks: number, ms: number) {
  const plan = new TickPlan(TICK_MS, electionTicks, 0)
  let now = 0
  let ticks = 0
  while (now < ms) {
    now += plan.next(ticks, true, heard)
    ticks += plan.fired(now).due
  }
  assert.equal(ticks * TICK_MS, now)
  return { plan, now, delay: plan.next(ticks, true, heard) }
}

test('an idle node wakes twice in an election timeout, until there is work', () => {
  assert.equal(rested(20, 2_000).delay, 100)
  const { plan, delay } = rested(20, 4_000)
  assert.equal(delay, 500)
  assert.equal(
    plan.next(0, false, () => Number.POSITIVE_INFINITY),
    50,
  )
  plan.worked()
  assert.equal(plan.next(0, true, heard), 100)
})

test('a short election timeout allows no longer sleep, and a long one no more than ten ticks', () => {
  const delays = [4, 10, 12, 200].map(ticks => rested(ticks, 60_000).delay)
  assert.deepEqual(delays, [100, 250, 300, 500])
})

test('after a pause an idle node gets two ticks, not all that it missed', () => {
  const { plan, now } = rested(20, 4_000)
  assert.equal(plan.passed(now + 10_000), 0)
  assert.equal(plan.fired(now + 10_000).due, 2)
})

test('a sleep ends before a replica may campaign', () => {
  const { plan } = rested(20, 4_000)
  const delays = [10, 14, 18].map(silence => plan.next(0, false, () => silence))
  assert.deepEqual(delays, [500, 300, 50])
})

test('each tick of a sleep is given once, and the last one by the timer', () => {
  const { plan, now } = rested(20, 4_000)
  const given = [120, 140, 320, 500].map(ms => plan.passed(now + ms))
  assert.deepEqual([...given, plan.fired(now + 500).due], [2, 0, 4, 3, 1])
})

test('the first work ends a sleep at the next tick', () => {
  const { plan, now } = rested(20, 4_000)
  assert.deepEqual([plan.worked(), plan.wake(now + 220), plan.worked()], [true, 30, false])
  assert.equal(plan.fired(now + 250).due, 5)
})
